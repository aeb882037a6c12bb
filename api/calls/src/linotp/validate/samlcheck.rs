//! `ANY /validate/samlcheck`: a check that also returns the user's attributes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{Doc, USER, value_with_detail};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::login::validate::{CheckSaml, SamlVerdict};

use super::check::{self, OPTIONS};
use super::detail_schema::DetailSchema;
use super::idempotency::hide_refusal;
use super::push_wait;
use super::response::{login_failed, render_as};

#[derive(Serialize, JsonSchema)]
#[schemars(rename = "SamlCheck")]
struct SamlCheckValue {
    auth: bool,
    attributes: BTreeMap<&'static str, Option<String>>,
}

pub(crate) const SAMLCHECK: Doc = Doc::new(
    "Checks a user's OTP and returns their attributes.",
    &[value_with_detail::<SamlCheckValue, DetailSchema>(), value_with_detail::<bool, DetailSchema>()],
)
.notes(
    "`attributes` is populated when `allowSamlAttributes` is `True` and the login succeeds. They are \
     `username`, `surname`, `givenname`, `email`, `phone` and `mobile`.",
)
.with_params(&[USER, OPTIONS])
.extra_params("an option specific to the token type")
.idempotent()
.differs_from_linotp(
    "If an `authorization` policy rejects a correct OTP, the OTP is consumed and `value` is still an \
     object.",
);

pub(crate) async fn samlcheck(mut call: Call) -> Result<Reply, Failure> {
    let request = CheckSaml(check::read(&mut call));
    match run(&call, request).await {
        Ok(result) => {
            let value = SamlCheckValue { auth: result.verdict.accepted(), attributes: result.attributes };
            Ok(render_as(&value, &result.verdict))
        }
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

async fn run(call: &Call, request: CheckSaml) -> Result<SamlVerdict, Failure> {
    let result = call.run(request).await?;
    match push_wait::await_phone(call, &result.verdict).await? {
        None => Ok(result),
        Some(check) => call.run(CheckSaml(*check)).await,
    }
}
