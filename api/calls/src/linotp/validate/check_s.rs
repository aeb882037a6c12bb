//! `ANY /validate/check_s`: check by serial.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, QR_PARAMS, USER, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, status_false_reply};
use tessera_core::decide::login::validate::{Check, CheckSerial};

use super::check::{OPTIONS, options};
use super::detail_schema::DetailSchema;
use super::idempotency::{self, CheckOutcome};
use super::login_source::source;
use super::response::{QrOptions, render};

pub(crate) const CHECK_S: Doc = Doc::new(
    "Checks an OTP against a token.",
    &[
        value_with_detail::<bool, DetailSchema>(),
        Content::FalseStatus,
        Content::Other("text/html"),
        Content::Other("image/png"),
    ],
)
.with_params(&[USER, OPTIONS, QR_PARAMS])
.extra_params("an option specific to the token type")
.idempotent()
.differs_from_linotp(
    "With `user`, the reply does not reveal whether the user exists, and another user's `serial` is \
     rejected. An assigned token is also rejected if the user is unknown or ambiguous, or the \
     resolver is down.",
)
.notes("With `data`, an OCRA2 token issues a challenge without its PIN.");

pub(crate) async fn check_s(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass");
    let idempotency_key = call.idempotency_key.clone();
    let params = &call.params;
    let request = CheckSerial(Check {
        user: call.user(),
        serial: params.get_owned("serial"),
        pass,
        token_type: params.get_owned("token_type"),
        transaction_id: params.transaction().map(str::to_owned),
        auth_info: params.equals("auth_info", "true"),
        options: options(&call),
        idempotency_key,
        source: source(&call),
        ..Check::default()
    });
    let qr = QrOptions::read(&call.params);
    Ok(match idempotency::run(&call, request, CheckSerial).await? {
        CheckOutcome::Verdict(verdict) => render(&verdict, qr.as_ref()),
        CheckOutcome::Refused => status_false_reply(),
        CheckOutcome::Reply(reply) => reply,
    })
}
