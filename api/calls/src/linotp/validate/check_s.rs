//! `ANY /validate/check_s`: check by serial.

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Content, Doc, QR_PARAMS, USER, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, status_false_reply};
use tessera_core::decide::login::validate::CheckSerial;

use super::check::{OPTIONS, read_all};
use super::detail_schema::DetailSchema;
use super::idempotency::{self, hide_refusal};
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
    let request = CheckSerial(read_all(&mut call));
    let qr = QrOptions::read(&call.params);
    match idempotency::run(&call, request, CheckSerial).await {
        Ok(verdict) => Ok(render(&verdict, qr.as_ref())),
        Err(failure) => hide_refusal(failure, status_false_reply),
    }
}
