//! `ANY /validate/check`.

use std::collections::BTreeMap;
use std::convert::identity;

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    AnyJson, Content, Doc, Flag, Param, QR_PARAMS, Secret, Text, USER, optional, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Members, Reply};
use tessera_core::decide::login::validate::Check;

use super::idempotency::{self, CheckOutcome};
use super::login_source::{CALLING_STATION_ID, source};
use super::passkey;
use super::response::{QrOptions, login_failed, render};

/// Parameters that have a dedicated request field.
const RESERVED_PARAMS: [&str; 10] = [
    "user",
    "pass",
    "realm",
    "resConf",
    "serial",
    "token_type",
    "state",
    "transactionid",
    "transaction_id",
    "auth_info",
];

const CHECK_REPLIES: &[Content] = &[
    value_with_detail::<bool, Members<AnyJson>>(),
    Content::Other("text/html"),
    Content::Other("image/png"),
];

/// Parameters shared by all check endpoints, excluding the parameters that identify the user.
pub(super) const OPTIONS: &[Param] = &[
    optional(
        "pass",
        Secret,
        "PIN and OTP, the PIN alone to trigger a challenge, or a challenge response; omit for a passkey",
    ),
    optional("serial", Text, "restrict to this serial number"),
    optional("token_type", Text, "filter by token type"),
    optional("state", Text, "transaction ID of the challenge being answered"),
    optional("transactionid", Text, "alias of `state`"),
    optional("transaction_id", Text, "alias of `state`"),
    optional("data", Text, "text for the challenge"),
    optional("message", Text, "challenge text for an SMS token"),
    optional("challenge", Text, "if not empty, all other options are ignored"),
    optional("auth_info", Flag, "return the PIN and OTP lengths"),
    CALLING_STATION_ID,
];

pub(crate) const CHECK: Doc = Doc::new("Checks a user's OTP.", CHECK_REPLIES)
    .notes(
        "Every failure returns `false`. `detail.transactionid` indicates a challenge. With the \
         `detail_on_fail` policy, `detail.error` explains a failure and `detail.reason` is its stable code.",
    )
    .with_params(&[USER, OPTIONS, QR_PARAMS, passkey::ASSERTION])
    .extra_params("an option specific to the token type")
    .idempotent();

pub(crate) async fn check(mut call: Call) -> Result<Reply, Failure> {
    if call.params.non_empty("credential_id").is_some() {
        return Box::pin(passkey::check(&call)).await;
    }
    let request = Check { idempotency_key: call.idempotency_key.clone(), ..read(&mut call) };
    let qr = QrOptions::read(&call.params);
    Ok(match idempotency::run(&call, request, identity).await? {
        CheckOutcome::Verdict(verdict) => render(&verdict, qr.as_ref()),
        CheckOutcome::Refused => login_failed(),
        CheckOutcome::Reply(reply) => reply,
    })
}

/// Parses the request for `check` and `simplecheck`.
pub(super) fn read(call: &mut Call) -> Check {
    let pass = call.params.take_secret("pass");
    let user = call.user();
    if let Some(challenge) = call.params.get_owned("challenge") {
        // If `challenge` is not empty, ignore all other options, including `serial` and `state`.
        let options = BTreeMap::from([("challenge".to_owned(), challenge)]);
        return Check { user, pass, options, source: source(call), ..Check::default() };
    }
    let params = &call.params;
    Check {
        user,
        pass,
        serial: params.get_owned("serial"),
        token_type: params.get_owned("token_type"),
        transaction_id: params.transaction().map(str::to_owned),
        auth_info: params.text("auth_info").is_some_and(|text| text.eq_ignore_ascii_case("true")),
        options: options(call),
        idempotency_key: None,
        source: source(call),
        ..Check::default()
    }
}

/// Collects the non-reserved parameters, which are passed on to the token type.
pub(super) fn options(call: &Call) -> BTreeMap<String, String> {
    let others = call.params.iter().filter(|(name, _)| !RESERVED_PARAMS.contains(name));
    others.map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
}
