//! `/validate/check`, and its variants `check_s`, `samlcheck`, `smspin`, `check_yubikey` and `simplecheck`.

use std::collections::BTreeMap;
use std::convert::identity;

use tessera_api_http::reply::status_false_reply;
use tessera_core::decide::login::validate::{Check, CheckSaml, CheckSerial, SamlVerdict, Verdict};
use tessera_core::decide::login::yubikey::CheckYubikey;

use super::detail::{fields, merge_fields};
use super::detail_schema::DetailSchema;
use super::passkey;
use super::response::{login_failed, prompt, qr_options, render, render_as};
use super::steps::{self, CALLING_STATION_ID, hide_refusal, source};
use crate::prelude::*;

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
const OPTIONS: &[Param] = &[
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
    let qr = qr_options(&call.params);
    match steps::run(&call, request, identity).await {
        Ok(verdict) => Ok(render(&verdict, qr.as_ref())),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

/// Parses the request of the checks by user.
fn read(call: &mut Call) -> Check {
    let check = read_all(call);
    let Some(challenge) = call.params.get_owned("challenge") else { return check };
    // If `challenge` is not empty, ignore all other options, including `serial` and `state`.
    let Check { user, pass, idempotency_key, source, .. } = check;
    let options = BTreeMap::from([("challenge".to_owned(), challenge)]);
    Check { user, pass, options, idempotency_key, source, ..Check::default() }
}

fn read_all(call: &mut Call) -> Check {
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
    let qr = qr_options(&call.params);
    match steps::run(&call, request, CheckSerial).await {
        Ok(verdict) => Ok(render(&verdict, qr.as_ref())),
        Err(failure) => hide_refusal(failure, status_false_reply),
    }
}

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
    let request = CheckSaml(read(&mut call));
    match run_saml(&call, request).await {
        Ok(result) => {
            let value = SamlCheckValue { auth: result.verdict.accepted(), attributes: result.attributes };
            Ok(render_as(&value, &result.verdict))
        }
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

async fn run_saml(call: &Call, request: CheckSaml) -> Result<SamlVerdict, Failure> {
    let result = call.run(request).await?;
    match steps::await_phone(call, &result.verdict).await? {
        None => Ok(result),
        Some(check) => call.run(CheckSaml(*check)).await,
    }
}

pub(crate) const SMSPIN: Doc =
    Doc::new("Sends an OTP by SMS if the PIN is correct.", &[value_with_detail::<bool, DetailSchema>()])
        .notes("`true` means that the SMS is being sent.")
        .with_params(&[USER, OPTIONS])
        .extra_params("an option specific to the token type")
        .differs_from_linotp("The challenge is returned in `detail`, not in `id`.");

pub(crate) async fn smspin(mut call: Call) -> Result<Reply, Failure> {
    let request = Check { token_type: Some("sms".to_owned()), idempotency_key: None, ..read(&mut call) };
    match call.run(request).await {
        // `true` means that the message is on its way, not that the login succeeded.
        Ok(Verdict { challenge: Some(challenge), .. }) => {
            Ok(render_as(&true, &Verdict { challenge: Some(challenge), ..Verdict::default() })
                .outcome(ReplyOutcome::Ok))
        }
        Ok(verdict) if verdict.remote_challenge().is_some() => {
            Ok(render_as(&true, &verdict).outcome(ReplyOutcome::Ok))
        }
        Ok(_) => Ok(login_failed()),
        Err(failure) => hide_refusal(failure, login_failed),
    }
}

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
    let request = CheckYubikey(Check {
        pass,
        options: options(&call),
        idempotency_key: call.idempotency_key.clone(),
        ..Check::default()
    });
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

const ACCEPTED: &str = ":-)";
const REJECTED: &str = ":-(";

pub(crate) const SIMPLECHECK: Doc =
    Doc::new("Checks a user's OTP and returns `:-)` or `:-(`.", &[Content::Other("text/html")])
        .notes("A challenge returns `:-(` followed by the transaction ID and the prompt.")
        .with_params(&[USER, OPTIONS])
        .extra_params("an option specific to the token type")
        .idempotent();

pub(crate) async fn simplecheck(mut call: Call) -> Result<Reply, Failure> {
    let mut request = read(&mut call);
    request.source.is_text_only = true;
    match steps::run(&call, request, identity).await {
        Ok(verdict) => Ok(smiley(&verdict)),
        Err(failure) => hide_refusal(failure, || Reply::html(REJECTED).outcome(ReplyOutcome::Rejected)),
    }
}

/// PAM modules compare this reply byte for byte.
fn smiley(verdict: &Verdict) -> Reply {
    if verdict.accepted() {
        return Reply::html(ACCEPTED);
    }
    let remote = verdict.remote_challenge();
    let remote = remote.as_ref().map(|(transaction, message)| (transaction.as_str(), message.as_str()));
    let text = match verdict.challenge.as_ref().map(prompt).or(remote) {
        None => REJECTED.to_owned(),
        Some((transaction, message)) => format!("{REJECTED} {transaction} {message}").trim_end().to_owned(),
    };
    Reply::html(text).outcome(ReplyOutcome::Rejected)
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::challenge::{ChallengeReply, ChallengedToken};
    use tessera_core::user::{Serial, TransactionId};

    use super::*;

    #[test]
    fn reply_bodies_match_byte_for_byte() {
        assert_eq!(&smiley(&Verdict::default()).body[..], b":-(");
        let one = ChallengedToken {
            transaction_id: TransactionId::from("18318002572596029"),
            message: "Please enter your otp value: ".to_owned(),
            serial: Serial::from("HA"),
            token_type: "HMAC",
            description: String::new(),
            attributes: Vec::new(),
        };
        let challenge = Some(ChallengeReply::One(one.clone()));
        let reply = smiley(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(&reply.body[..], b":-( 18318002572596029 Please enter your otp value:");
        let transaction_id = TransactionId::from("72357964811218");
        let challenge = Some(ChallengeReply::Several { transaction_id, challenges: vec![one.clone(), one] });
        let reply = smiley(&Verdict { challenge, ..Verdict::default() });
        assert_eq!(&reply.body[..], b":-( 72357964811218 Multiple challenges submitted.");
    }
}
