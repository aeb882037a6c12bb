//! `u2f`: legacy security keys migrated from LinOTP. Enroll new keys as `fido2` instead. Browsers access U2F keys
//! through Web Authentication.

use serde::Deserialize;
use serde_json::{Value, json};

use super::fido2::credential::{LAST_AUTH_AT, format_timestamp};
use super::fido2::{Assertion, domain_of, split_before_json};
use super::{AnsweredChallenge, InfoUpdate};
use crate::algo::u2f::{
    ExpectedClientData, U2fError, challenge_text, from_webauthn, verify_assertion, verify_registration,
};
use crate::decide::pin::{PinCheck, PinOtpSplit};
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::policy::catalogue::enrollment::{U2F_APP_ID, U2F_VALID_FACETS};
use crate::policy::value::OtpPinMode;
use crate::record::token_info::set_text;
use crate::text::base64url;
use crate::token::Attribute;
use crate::token::challenge::{read_data, validity_seconds};
use crate::token::prelude::*;
use crate::user::RealmName;

pub(super) struct U2f;

/// LinOTP's token info keys.
const PHASE_KEY: &str = "phase";
const CHALLENGE: &str = "challenge";
const APP_ID: &str = "appId";
const KEY_HANDLE: &str = "keyHandle";
const PUBLIC_KEY: &str = "publicKey";
const COUNTER: &str = "counter";
const VERSION: &str = "U2F_V2";
/// The OTP length that LinOTP reports for this type, although it has no OTPs.
const DIGITS: u32 = 32;
/// A counter this close to its maximum may wrap around.
const COUNTER_WRAP_MARGIN: u64 = 1000;

impl TokenRules for U2f {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            ignores_whitespace: false,
            pin_triggers_challenge: true,
            binds_transactions: true,
            response_mode: ResponseMode::OptionalPin,
            prompt: "U2F challenge",
            ..Profile::new("u2f", "u2f", "U2F", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        draft.token.digits = DIGITS;
        match request.phase.as_deref() {
            Some("registration1") => begin(cx, request, draft),
            Some("registration2") => finish(cx, request, draft),
            None => Err(Refusal::MissingParameter(PHASE_KEY).into()),
            Some(_) => Err(invalid_param(PHASE_KEY, "expected registration1 or registration2")),
        }
    }

    fn completes_enrollment(&self, request: &Init) -> bool {
        request.phase.as_deref() == Some("registration2")
    }

    fn split<'p>(&self, _: &TokenV1, _: OtpPinMode, _: bool, submitted: &'p str) -> PinOtpSplit<'p> {
        split_before_json(submitted)
    }

    /// Allows only one attempt per challenge.
    fn may_answer(&self, _: &Settings, wrong_answers: u32) -> bool {
        wrong_answers == 0
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let info = &trigger.token.info;
        let registration = token_info::text(info, KEY_HANDLE).zip(token_info::text(info, APP_ID));
        let Some((handle, app_id)) = registration else {
            return Err(Refusal::Conflict("the security key is not registered yet".into()).into());
        };
        let challenge = challenge_text(&cx.random.bytes());
        let settings = cx.view.configuration();
        let request = json!({
            "challenge": challenge, "version": VERSION, "keyHandle": handle, "appId": app_id,
        });
        // Provide the same request in the Web Authentication format.
        let webauthn_request = json!({
            "challenge": challenge.trim_end_matches('='),
            "timeout": validity_seconds(&settings.settings, trigger.token).saturating_mul(1000),
            "rpId": domain_of(app_id),
            "allowCredentials": [{ "type": "public-key", "id": handle }],
            "userVerification": "discouraged",
            "extensions": { "appid": app_id },
        });
        let facets = facets(cx, trigger.token.realms.first())?;
        Ok(NewChallenge {
            message: self.challenge_prompt(&settings.settings),
            data: json!({ "challenge": challenge, "facets": facets, "signrequest": request }).to_string(),
            attributes: vec![
                ("signrequest", Attribute::Json(request.to_string())),
                ("publicKey", Attribute::Json(webauthn_request.to_string())),
            ],
        })
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let Some(answered) = attempt.challenge else { return Ok(Verification::WRONG) };
        let last_counter = stored_counter(attempt.token, attempt.usage)?;
        match verify_response(attempt, answered)? {
            Ok(counter) => Ok(check_counter(attempt, answered, last_counter, counter)),
            Err(error) => Ok(Verification::Rejected { reason: error.to_string(), is_cloned: false }),
        }
    }

    /// Nothing needs to be invalidated: challenges are random and not backed up, so responses cannot be replayed.
    fn invalidate_after_restore(
        &self,
        _: &TokenV1,
        _: &mut UsageV1,
        _: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        Ok(())
    }

    fn has_paired_device(&self, info: &TokenInfo) -> bool {
        info.contains_key(PUBLIC_KEY)
    }

    fn offline_data(&self, token: &TokenV1, usage: &UsageV1) -> Option<Value> {
        Some(json!({
            "public_key": token_info::text(&token.info, PUBLIC_KEY)?,
            "key_handle": token_info::text(&token.info, KEY_HANDLE)?,
            "counter": stored_counter(token, usage).ok()?,
            "app_id": token_info::text(&token.info, APP_ID)?,
        }))
    }
}

fn invalid_param(name: &str, problem: &str) -> Stop {
    Refusal::invalid(name, problem).into()
}

/// Returns the counter from the last login, or else from the registration or the migration.
fn stored_counter(token: &TokenV1, usage: &UsageV1) -> Result<u64, TokenError> {
    let counter = match token_info::integer(&usage.info, COUNTER)? {
        Some(counter) => Some(counter),
        None => token_info::integer(&token.info, COUNTER)?,
    };
    Ok(counter
        .and_then(|counter| u64::try_from(counter).ok())
        .unwrap_or(usage.next_counter.saturating_sub(1)))
}

/// Returns the origins that policies allow for a realm. For a token, pass its first realm.
pub(crate) fn facets(cx: &mut Context<'_>, realm: Option<&RealmName>) -> Result<Vec<String>, Stop> {
    let Some(realm) = realm else { return Ok(Vec::new()) };
    let listed = value(cx, &U2F_VALID_FACETS, PolicyTarget::realm(realm))?.unwrap_or_default();
    Ok(listed.split(';').map(str::trim).filter(|facet| !facet.is_empty()).map(str::to_owned).collect())
}

/// Returns the application ID from the request, or from the policies, which must agree across the token's realms.
fn app_id(cx: &mut Context<'_>, request: &Init, token: &TokenV1) -> Result<String, Stop> {
    if let Some(sent) = request.app_id.as_deref().map(str::trim).filter(|sent| !sent.is_empty()) {
        return Ok(sent.to_owned());
    }
    let mut found: Option<Box<str>> = None;
    for realm in &token.realms {
        let configured =
            value(cx, &U2F_APP_ID, PolicyTarget::realm(realm))?.filter(|text| !text.trim().is_empty());
        match (&found, configured) {
            (Some(one), Some(other)) if *one != other => {
                let text = format!("the token's realms have different values for u2f_app_id: {one}, {other}");
                return Err(Refusal::Conflict(text.into()).into());
            }
            (_, Some(configured)) => found = Some(configured),
            (_, None) => {}
        }
    }
    let missing = || Refusal::Conflict("an enrollment policy must set u2f_app_id".into());
    Ok(found.ok_or_else(missing)?.trim().to_owned())
}

fn begin(cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
    if draft.token.info.contains_key(KEY_HANDLE) {
        let text = format!("token {} already has a key: enroll another token", draft.serial);
        return Err(Refusal::Conflict(text.into()).into());
    }
    let app_id = app_id(cx, request, &draft.token)?;
    let challenge = challenge_text(&cx.random.bytes());
    let options = json!({ "challenge": challenge, "version": VERSION, "appId": app_id });
    for (key, text) in [(PHASE_KEY, "registration"), (CHALLENGE, &challenge), (APP_ID, &app_id)] {
        set_text(&mut draft.token.info, key, text);
    }
    draft.token.active = false;
    draft.detail = vec![("registerrequest", EnrollmentDetail::Json(options.to_string()))];
    Ok(())
}

/// A U2F client's response: base64-encoded fields or an error code.
#[derive(Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
struct ClientResponse {
    registration_data: String,
    client_data: String,
    signature_data: String,
    key_handle: String,
    error_code: u32,
}

impl ClientResponse {
    fn read(text: &str) -> Result<Self, &'static str> {
        let sent: Self = serde_json::from_str(text).map_err(|_| "expected the key's response as JSON")?;
        match sent.error_code {
            0 => Ok(sent),
            1 => Err("unspecified client error"),
            2 => Err("bad request"),
            3 => Err("not supported"),
            4 => Err("the key is not eligible"),
            5 => Err("timeout waiting for the user to touch the key"),
            _ => Err("unknown client error"),
        }
    }
}

fn finish(cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
    let pin = request.pin.as_ref().map_or("", |pin| pin.expose());
    if !PinCheck::new(OtpPinMode::TokenPin, None).accepts(cx, &draft.serial, &draft.token, pin)? {
        return Err(invalid_param("pin", "does not match the PIN from the first step"));
    }
    let answer = request.seed.provided.as_ref().ok_or(Refusal::MissingParameter("otpkey"))?;
    let sent = ClientResponse::read(answer.expose()).map_err(|problem| invalid_param("otpkey", problem))?;
    let info = &draft.token.info;
    let pending = token_info::text(info, CHALLENGE).zip(token_info::text(info, APP_ID));
    let Some((challenge, app_id)) = pending else {
        let text = format!("no registration is pending for token {}", draft.serial);
        return Err(Refusal::Conflict(text.into()).into());
    };
    let facets = facets(cx, draft.token.realms.first())?;
    let refuse = |error: U2fError| invalid_param("otpkey", &error.to_string());
    let client_data = base64url::decode(&sent.client_data).unwrap_or_default();
    let expected = ExpectedClientData { challenge, facets: &facets, app_id };
    expected.check(&client_data, &["navigator.id.finishEnrollment"]).map_err(refuse)?;
    let message = base64url::decode(&sent.registration_data).unwrap_or_default();
    let registration = verify_registration(&message, app_id, &client_data).map_err(refuse)?;
    let info = &mut draft.token.info;
    set_text(info, KEY_HANDLE, &base64url::encode(registration.handle));
    set_text(info, PUBLIC_KEY, &data_encoding::BASE64URL.encode(registration.public_key));
    info.insert(COUNTER.into(), InfoValue::Text("0".into()));
    set_text(info, PHASE_KEY, "authentication");
    info.remove(CHALLENGE);
    draft.token.active = true;
    Ok(())
}

/// Verifies a response and returns its counter. The outer `Err` means that the input could not be parsed, which does
/// not count as a failed attempt.
fn verify_response(
    attempt: &Attempt<'_>,
    answered: AnsweredChallenge<'_>,
) -> Result<Result<u32, U2fError>, TokenError> {
    #[derive(Deserialize)]
    struct ChallengeData {
        challenge: String,
        #[serde(default)]
        facets: Vec<String>,
    }
    let expected: ChallengeData = read_data(answered.data)?;
    let info = &attempt.token.info;
    let app_id = token_info::text(info, APP_ID).unwrap_or_default();
    let handle = token_info::text(info, KEY_HANDLE).and_then(base64url::decode);
    let key = token_info::text(info, PUBLIC_KEY).and_then(base64url::decode);
    let (Some(handle), Some(key)) = (handle, key) else {
        return Err(TokenError::Unusable("the security key is not registered yet"));
    };
    let (client_data, sent_handle, message) = match Assertion::read(attempt.otp) {
        Some(answer) => {
            let message = from_webauthn(app_id, &answer.authenticator_data, &answer.signature);
            (answer.client_data, answer.id, message.unwrap_or_default())
        }
        None => {
            let sent = ClientResponse::read(attempt.otp).map_err(TokenError::Unusable)?;
            let bytes = |text: &str| base64url::decode(text).unwrap_or_default();
            (bytes(&sent.client_data), bytes(&sent.key_handle), bytes(&sent.signature_data))
        }
    };
    if sent_handle != handle {
        return Ok(Err(U2fError::InvalidSignature));
    }
    let client = ExpectedClientData { challenge: &expected.challenge, facets: &expected.facets, app_id };
    let checked = client.check(&client_data, &["navigator.id.getAssertion", "webauthn.get"]);
    Ok(checked.and_then(|()| verify_assertion(&key, app_id, &client_data, &message)))
}

/// Checks that the counter has increased or wrapped around. A stale counter indicates a cloned key, unless responses
/// arrived out of order.
fn check_counter(
    attempt: &Attempt<'_>,
    answered: AnsweredChallenge<'_>,
    last_counter: u64,
    counter: u32,
) -> Verification {
    let has_wrapped = last_counter >= u64::from(u32::MAX) + 1 - COUNTER_WRAP_MARGIN
        && u64::from(counter) <= COUNTER_WRAP_MARGIN;
    if u64::from(counter) <= last_counter && !has_wrapped {
        let last = token_info::text(&attempt.usage.info, LAST_AUTH_AT).unwrap_or_default();
        let was_cloned = *format_timestamp(answered.issued_at) > *last;
        let suffix = if was_cloned { ": the key was cloned, so the token is disabled" } else { "" };
        let reason = format!("the key's counter went from {last_counter} to {counter}{suffix}");
        return Verification::Rejected { reason, is_cloned: was_cloned };
    }
    let updates = vec![
        InfoUpdate { key: COUNTER, value: InfoValue::Integer(counter.into()) },
        InfoUpdate { key: LAST_AUTH_AT, value: InfoValue::Text(format_timestamp(attempt.now).into()) },
    ];
    Verification::Accepted(Proof { info_updates: updates, ..Proof::with_counter(counter.into()) })
}
