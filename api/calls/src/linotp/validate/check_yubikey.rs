//! `ANY /validate/check_yubikey`: checks a Yubico OTP, which identifies the token, so no user or serial is needed.

use serde_json::json;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, Secret, required, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{self, Members, Reply};
use tessera_core::decide::login::yubikey::CheckYubikey;

use super::check::options;
use super::detail::{fields, merge_fields};
use super::detail_schema::DetailSchema;
use super::idempotency::hide_refusal;
use super::response::login_failed;

pub(crate) const CHECK_YUBIKEY: Doc =
    Doc::new("Checks a YubiKey OTP.", &[value_with_detail::<bool, DetailSchema>()])
        .with_params(&[&[required(
            "pass",
            Secret,
            "PIN followed by the YubiKey OTP, which identifies the token",
        )]])
        .extra_params("an option specific to the token type")
        .idempotent()
        .notes(
            "The digits before the OTP select the token `UBAM<digits>`, with an optional suffix `_0`, `_1` \
             or `_2`.",
        );

pub(crate) async fn check_yubikey(mut call: Call) -> Result<Reply, Failure> {
    let pass = call.params.take_secret("pass");
    let request =
        CheckYubikey { pass, options: options(&call), idempotency_key: call.idempotency_key.clone() };
    match call.run(request).await {
        Ok(verdict) => {
            let owner = verdict.owner.as_ref();
            let owner = owner.map(|(user, realm)| fields([("user", json!(user)), ("realm", json!(realm))]));
            let detail = merge_fields(owner.unwrap_or_default(), verdict.detail.as_ref());
            let detail = Some(detail).filter(|Members(members)| !members.is_empty());
            Ok(reply::success(verdict.accepted, 0, detail).rejected_unless(verdict.accepted))
        }
        Err(failure) => hide_refusal(failure, login_failed),
    }
}
