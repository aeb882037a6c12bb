//! `ANY /validate/samlcheck`: a check that also returns the user's attributes.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::Serialize;
use tessera_api_http::call::Call;
use tessera_api_http::describe::{Anything, Doc, USER, value_with};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Members, Reply};
use tessera_core::decide::login::validate::{CheckSaml, SamlVerdict};

use super::check::{self, OPTIONS};
use super::response::{no, render_as};
use super::wait::{self, Phone};

#[derive(Serialize, JsonSchema)]
struct Value {
    auth: bool,
    attributes: BTreeMap<&'static str, Option<String>>,
}

pub(crate) const SAMLCHECK: Doc = Doc::new(
    "Checks a user's OTP and returns their attributes.",
    &[value_with::<Value, Members<Anything>>(), value_with::<bool, Members<Anything>>()],
)
.notes("`attributes` is filled when `allowSamlAttributes` is `True` and the login succeeds.")
.takes(&[USER, OPTIONS])
.others("an option specific to the token type");

pub(crate) async fn samlcheck(mut call: Call) -> Result<Reply, Failure> {
    let request = CheckSaml(check::read(&mut call));
    match run(&call, request).await {
        Ok(told) => {
            let value = Value { auth: told.verdict.accepted, attributes: told.attributes };
            Ok(render_as(&value, &told.verdict))
        }
        Err(Failure::Refused { .. }) => Ok(no()),
        Err(other) => Err(other),
    }
}

async fn run(call: &Call, request: CheckSaml) -> Result<SamlVerdict, Failure> {
    let told = call.run(request).await?;
    match wait::for_phone(call, &told.verdict).await? {
        Phone::Unasked => Ok(told),
        Phone::Confirmed(check) => call.run(CheckSaml(*check)).await,
        Phone::Unconfirmed => Ok(SamlVerdict::default()),
    }
}
