//! Endpoints for `qr` and `push` token apps: `/validate/pair`, `accept_transaction` and `reject_transaction`.

use tessera_api_http::reply::status_false_reply;
use tessera_core::decide::login::phone_app::{LinotpPushResponse, Pair};

use super::response::login_failed;
use super::steps::hide_refusal;
use crate::prelude::*;

pub(crate) const PAIR: Doc =
    Doc::new("Pairs a token with the calling app.", &[value::<bool>(), Content::FalseStatus])
        .notes(
            "On success, `status` is `true` but `value` is still `false`. If the reply is lost, the app can \
             repeat its pairing request at any node while the QR code is valid, but only with the same key.",
        )
        .with_params(&[&[required("pairing_response", Text, "the app's key, encrypted for the server")]])
        .differs_from_linotp("An unfinished pairing can be repeated, but only with the same key.");

pub(crate) async fn pair(call: Call) -> Result<Reply, Failure> {
    match call.run(Pair { response: call.params.get_owned("pairing_response") }).await {
        Ok(()) => Ok(reply::value(false)),
        Err(failure) => hide_refusal(failure, status_false_reply),
    }
}

const SIGNATURE_PARAMS: &[Param] = &[required("signature", Text, "the app's signature")];

pub(crate) const ACCEPT_TRANSACTION: Doc =
    Doc::new("Confirms a login from the `push` token app.", &[value::<bool>()])
        .with_params(&[TRANSACTION_PARAMS, SIGNATURE_PARAMS]);

pub(crate) async fn accept(call: Call) -> Result<Reply, Failure> {
    decide(&call, true).await
}

pub(crate) const REJECT: Doc = Doc::new("Declines a login from the `push` token app.", &[value::<bool>()])
    .notes("`true` means that the rejection was recorded.")
    .with_params(&[TRANSACTION_PARAMS, SIGNATURE_PARAMS])
    .differs_from_linotp("Declining the first request does not enable the token.");

pub(crate) async fn reject(call: Call) -> Result<Reply, Failure> {
    decide(&call, false).await
}

async fn decide(call: &Call, accepts: bool) -> Result<Reply, Failure> {
    let request = LinotpPushResponse {
        transaction_id: call.params.transaction().map(str::to_owned),
        signature: call.params.get_owned("signature"),
        accepts,
    };
    match call.run(request).await {
        Ok(is_recorded) => Ok(reply::value(is_recorded).rejected_unless(is_recorded)),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}
