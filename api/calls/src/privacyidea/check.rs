//! `/privacyidea/validate`: login endpoints that need no authentication.

use http::StatusCode;
use http::header::{ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue};
use tessera_api_http::admin_auth::identify_service_account;
use tessera_core::decide::login::ambiguous_encoding::EitherReading;
use tessera_core::decide::login::passkey::CheckPasskey;
use tessera_core::decide::login::privacyidea::{
    Credential, PollTransaction, PrivacyideaCheck, PrivacyideaVerdict,
};
use tessera_core::decide::login::validate::Check;
use tessera_core::text::base64url;

use super::plugin::Plugin;
use super::{ENVELOPE, answer, check_reply, decode_params, normalize, relay, requested_type};
use crate::linotp::validate::passkey::{self, Detail};
use crate::linotp::validate::steps::{self, CALLING_STATION_ID, reused_key, source};
use crate::prelude::*;

pub(super) const TOKEN_FILTER_PARAMS: &[Param] = &[
    optional("serial", Text, "restrict to this serial number"),
    optional("type", Text, "filter by token type"),
    CALLING_STATION_ID,
];

const CREDENTIAL: &[Param] = &[
    optional("pass", Secret, "the PIN, OTP or both"),
    optional("otponly", Flag, "check the OTP of `serial` without the PIN; needs a service account's token"),
];

pub(crate) const CHECK: Doc = Doc::new("Checks a login and replies in privacyIDEA's format.", ENVELOPE)
    .notes(
        "With the `detail_on_fail` policy, `detail.reason` is a stable code for `detail.message`.\n\n\
         In an accepted login, `detail.username` repeats the request's `user`, because ADFS compares the \
         two; without `user` it is the owner's login name. `user-realm` and `user-resolver` say where \
         the user was found, `serial`, `type` and `otplen` describe the token, and the \
         `detail_on_success` policy adds the user's attributes as `user`.\n\n\
         A name is split at `@` only if the suffix is a realm. Some plugins URL-encode names and \
         passwords twice. FreeRADIUS's are always decoded again; those from JSON bodies, `radiuscheck`, \
         Windows and PAM never are. For other callers, a password such as `x%21y` is accepted as sent or \
         decoded again, and a wrong one counts once. A directory or upstream server receives only one \
         reading per login: first the decoded one, unless the `User-Agent` is a common HTTP tool or a \
         plugin that encodes once. If a directory rejects it, the user's next login sends the other, which \
         is then remembered. Forwarded logins and service accounts in a directory have no such fallback, \
         so send JSON for them.\n\n\
         `otponly` consumes the OTP of an HOTP, TOTP, mOTP, YubiKey or `tan` token. It requires the \
         `triggerchallenge` permission for the owner, and is ignored without a service account's token. \
         A passkey's owner must be in the realm that the request names, or else in the default realm.",
    )
    .with_params(&[USER, TOKEN_FILTER_PARAMS, TRANSACTION_PARAMS, CREDENTIAL])
    .extra_params("a field of the passkey assertion")
    .idempotent();

pub(crate) async fn check(call: Call) -> Result<Reply, Failure> {
    let mut call = call.audited_as("validate/check");
    let alternative = decode_params(&mut call);
    let plugin = Plugin::detect(&call);
    let is_probe = call.params.non_empty("pass").is_none() && call.params.transaction().is_none();
    let supports_offline = plugin.supports_offline(read_assertion(&call.params).is_some());
    let credential = read_credential(&mut call).await?;
    let is_passkey = matches!(credential, Credential::Passkey(_));
    let login = match run(&call, PrivacyideaCheck { credential, supports_offline }, alternative).await? {
        Ok(login) => login,
        Err(reply) => return Ok(reply),
    };
    if login.verdict.accepted() {
        check_reply::accepted_reply(&call, plugin, login, is_passkey).await
    } else {
        Ok(check_reply::not_accepted_reply(&call, plugin, &login.verdict, is_probe))
    }
}

pub(crate) const RADIUSCHECK: Doc = Doc {
    summary: "Checks a login and replies with only an HTTP status.",
    notes: "",
    replies: &[Content::Failure],
    ..CHECK
}
.statuses(&[(204, "Accepted."), (400, "Not accepted.")]);

pub(crate) async fn radiuscheck(call: Call) -> Result<Reply, Failure> {
    // No extra decoding is needed: FreeRADIUS's `rest` module does not double-encode parameters, unlike the plugin with
    // the same user agent.
    let mut call = call.audited_as("validate/check");
    let request = PrivacyideaCheck { credential: read_credential(&mut call).await?, supports_offline: false };
    Ok(match run(&call, request, None).await? {
        Ok(login) if login.verdict.accepted() => Reply::empty(StatusCode::NO_CONTENT, ReplyOutcome::Ok),
        Ok(_) => Reply::empty(StatusCode::BAD_REQUEST, ReplyOutcome::Rejected),
        Err(reply) => reply,
    })
}

/// Returns the login's verdict, or else the reply to a misused `Idempotency-Key`.
async fn run(
    call: &Call,
    request: PrivacyideaCheck,
    alternative: Option<SecretText>,
) -> Result<Result<PrivacyideaVerdict, Reply>, Failure> {
    let decide = async |request, alternative| match call.run(EitherReading { request, alternative }).await {
        Err(Failure::Refused { refusal, .. }) => {
            Ok(reused_key(&refusal).map_or_else(|| Ok(PrivacyideaVerdict::default()), Err))
        }
        decided => decided.map(Ok),
    };
    let first = decide(request, alternative).await?;
    let Ok(login) = &first else { return Ok(first) };
    let Some(check) = steps::await_phone(call, &login.verdict).await? else { return Ok(first) };
    decide(PrivacyideaCheck { credential: Credential::UserOrSerial(*check), supports_offline: false }, None)
        .await
}

/// Builds a `Check` request for the user and tokens specified in the call.
pub(super) fn base_check_request(call: &Call) -> Check {
    Check {
        user: call.user(),
        serial: call.params.get_owned("serial"),
        token_type: requested_type(call),
        source: source(call),
        idempotency_key: call.idempotency_key.clone(),
        plugin: Some(Box::new(relay::read_request(call))),
        ..Check::default()
    }
}

async fn read_credential(call: &mut Call) -> Result<Credential, Failure> {
    let is_otp_only = call.params.is_set("otponly") && call.params.non_empty("serial").is_some();
    // Only a service account may check an OTP without the PIN. Any other caller gets an ordinary check.
    if is_otp_only && Box::pin(identify_service_account(call)).await? {
        let pass = call.params.take_secret("pass");
        return Ok(Credential::OtpOnly(Check { pass, ..base_check_request(call) }));
    }
    // eduMFA's usernameless login needs no transaction ID, and its plugins decode the challenge before signing it.
    let signed = signed_challenge(&call.params);
    let is_usernameless = ["user", "serial"].iter().all(|name| call.params.non_empty(name).is_none());
    let transaction_id =
        call.params.transaction().or(signed.as_deref().filter(|_| is_usernameless)).map(str::to_owned);
    let signed_as_text = signed != transaction_id;
    // Challenges from `initialize` are not stored. They can be recognised by their non-numeric transaction ID.
    let is_stored = transaction_id.iter().flat_map(|id| id.chars()).all(|c| c.is_ascii_digit() || c == '.');
    Ok(match read_assertion(&call.params) {
        Some(answer) if !is_stored => {
            let Check { user, serial, idempotency_key, .. } = base_check_request(call);
            Credential::Passkey(CheckPasskey {
                transaction_id,
                answer,
                user,
                serial,
                signed_as_text,
                idempotency_key,
            })
        }
        answer => {
            let pass = answer.or_else(|| call.params.take_secret("pass")).unwrap_or_default();
            Credential::UserOrSerial(Check { pass: Some(pass), transaction_id, ..base_check_request(call) })
        }
    })
}

fn signed_challenge(params: &Params) -> Option<String> {
    let client_data: Value =
        serde_json::from_slice(&base64url::decode(params.non_empty("clientdata")?)?).ok()?;
    client_data.get("challenge")?.as_str().map(str::to_owned)
}

/// Reads the browser's assertion under either set of parameter names. Ignores the user handle: older plugins garble it,
/// and the credential identifies its owner.
fn read_assertion(params: &Params) -> Option<SecretText> {
    let param = |new, old| params.non_empty(new).or_else(|| params.non_empty(old));
    let answer = json!({
        "id": param("credential_id", "credentialid")?,
        "response": {
            "clientDataJSON": param("clientDataJSON", "clientdata"),
            "authenticatorData": param("authenticatorData", "authenticatordata"),
            "signature": param("signature", "signaturedata"),
            "attestationObject": params.non_empty("attestationObject"),
        },
    });
    Some(SecretText::new(answer.to_string()))
}

pub(crate) const INITIALIZE: Doc = Doc { replies: ENVELOPE, ..passkey::INITIALIZE };

pub(crate) async fn initialize(call: Call) -> Result<Reply, Failure> {
    let call = normalize(call, "validate/initialize");
    Ok(answer(&call, false, "CHALLENGE", &json!(Detail::new(&passkey::begin(&call).await?))))
}

pub(crate) const POLL: Doc = Doc::new("Checks whether a phone has answered a challenge.", ENVELOPE)
    .with_params(&[TRANSACTION_PARAMS])
    .notes("Poll at the entry point that opened the challenge. The calling station does not have to match.");

pub(crate) async fn poll(call: Call) -> Result<Reply, Failure> {
    let confirmed =
        call.run(PollTransaction(call.params.transaction().unwrap_or_default().to_owned())).await?;
    let (authentication, status) = match confirmed {
        Some(true) => ("ACCEPT", "accept"),
        Some(false) => ("DECLINED", "declined"),
        None => ("REJECT", "pending"),
    };
    // Login pages on other origins may poll from the browser.
    let reply =
        answer(&call, confirmed == Some(true), authentication, &json!({ "challenge_status": status }));
    Ok(reply.header(ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*")))
}
