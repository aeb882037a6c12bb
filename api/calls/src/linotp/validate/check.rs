//! `ANY /validate/check`.

use std::collections::BTreeMap;
use std::convert::identity;

use tessera_api_http::call::Call;
use tessera_api_http::endpoint_doc::{
    Content, Doc, Flag, Param, QR_PARAMS, Secret, Text, USER, optional, value_with_detail,
};
use tessera_api_http::error::Failure;
use tessera_api_http::reply::Reply;
use tessera_core::decide::login::validate::Check;

use super::detail_schema::DetailSchema;
use super::idempotency::{self, hide_refusal};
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

const CHECK_REPLIES: &[Content] =
    &[value_with_detail::<bool, DetailSchema>(), Content::Other("text/html"), Content::Other("image/png")];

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
         `detail_on_fail` policy, `detail.error` explains a failure and `detail.reason` is its stable \
         code. An unreadable resolver also gives `false`, and an error in the node's log. The `detail` \
         of a forwarded login is passed on unchanged.\n\n\
         An application identifies itself with the header `X-Tessera-Application-Key`.\n\n\
         Spaces are ignored around the username, in and after the OTP, and between PIN and OTP. They \
         count in PINs, in passwords and in anything that another server checks. With `otppin=1`, a \
         space before the OTP belongs to the password.\n\n\
         Accented letters in usernames and PINs match in both NFC and NFD. Input that is not UTF-8 is \
         read as Windows-1252, which the audit log notes. \
         A `pass` that contains U+FFFD is rejected without counting a failure, \
         because the client has lost a character.\n\n\
         `data` is limited to 511 bytes for phones and 2,048 bytes otherwise. LinOTP's app shows it \
         unchanged, because it signs it. An answer to a challenge may omit `realm` only if it comes from \
         the address that opened the challenge. A retry with an `Idempotency-Key` waits until the \
         challenge's message has been sent, and gets no challenge if sending failed. A reply that \
         contains a seed is not kept under an `Idempotency-Key`.\n\n\
         For a passkey, pass `detail.signrequest` (for a U2F key in a browser, `detail.publicKey`) to \
         `navigator.credentials.get`, and send the resulting JSON, at most 64 KiB, as the transaction's \
         `pass`.\n\n\
         An OCRA2 challenge is built from `data` or `challenge`, or is random. `challenge_type` is `raw` \
         (the default), `random` or `hash`, and `ocra_session` holds the session information. The reply \
         includes a signed `lseqr://req` URL. Only suites with a counter or time accept challenge, PIN \
         and response in one request, because others could be replayed. For a `qr` token, `data` is the \
         text that the app shows.",
    )
    .with_params(&[USER, OPTIONS, QR_PARAMS, passkey::ASSERTION])
    .extra_params("an option specific to the token type")
    .idempotent()
    .differs_from_linotp(
        "With `user`, `serial` must be exactly one of that user's tokens, so that one known token cannot \
         log in as anyone. LinOTP rejects stray spaces, NFD and Windows-1252, and counts a failure. A \
         request during a challenge's blocking time gets its own transaction.",
    );

pub(crate) async fn check(mut call: Call) -> Result<Reply, Failure> {
    if call.params.non_empty("credential_id").is_some() {
        return Box::pin(passkey::check(&call)).await;
    }
    let request = read(&mut call);
    let qr = QrOptions::read(&call.params);
    match idempotency::run(&call, request, identity).await {
        Ok(verdict) => Ok(render(&verdict, qr.as_ref())),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

/// Parses the request of the checks by user.
pub(super) fn read(call: &mut Call) -> Check {
    let check = read_all(call);
    let Some(challenge) = call.params.get_owned("challenge") else { return check };
    // If `challenge` is not empty, ignore all other options, including `serial` and `state`.
    let Check { user, pass, idempotency_key, source, .. } = check;
    let options = BTreeMap::from([("challenge".to_owned(), challenge)]);
    Check { user, pass, options, idempotency_key, source, ..Check::default() }
}

pub(super) fn read_all(call: &mut Call) -> Check {
    let pass = call.params.take_secret("pass");
    let params = &call.params;
    Check {
        user: call.user(),
        pass,
        serial: params.get_owned("serial"),
        token_type: params.get_owned("token_type"),
        transaction_id: params.transaction().map(str::to_owned),
        auth_info: params.equals("auth_info", "true"),
        options: options(call),
        idempotency_key: call.idempotency_key.clone(),
        source: source(call),
        ..Check::default()
    }
}

/// Collects the non-reserved parameters, which are passed on to the token type.
pub(super) fn options(call: &Call) -> BTreeMap<String, String> {
    let others = call.params.iter().filter(|(name, _)| !RESERVED_PARAMS.contains(name));
    others.map(|(name, text)| (name.to_owned(), text.to_owned())).collect()
}
