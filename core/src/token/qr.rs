//! `qr`: a phone scans a QR code, displays its message, and responds with a signature or a code for the user to type.

use data_encoding::BASE64;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::challenge::read_data;
use super::phone::endpoint::{self, LINOTP_PAIRING_PATH, QR_RESPONSE_PATH};
use super::phone::pairing::{self, partition_of, server_key};
use super::phone::{
    CHALLENGE_SENT, Callback, KEY_RECEIVED, TOKEN_ID, complete_pairing, display_text, note_challenge,
    phone_refusal, set_state, state, unpaired_copy,
};
use crate::algo::phone::{
    PairedPhone, Pairing, PairingResponse, PhoneTokenType, QrChallenge, QrContent, tan, transaction_number,
};
use crate::policy::catalogue::authentication::{
    QRTOKEN_CHALLENGE_SMS, QRTOKEN_CHALLENGE_URL, QRTOKEN_PAIRING_SMS, QRTOKEN_PAIRING_URL,
};
use crate::record::token_info::set_text;
use crate::secret::{SealError, constant_time_eq};
use crate::text::base64url;
use crate::token::prelude::*;

pub(super) struct Qr;

/// LinOTP's token info key for the phone's public key.
const PUBLIC_KEY: &str = "user_public_key";
/// The initial and final pairing states.
const URL_SENT: &str = "pairing_url_sent";
const PAIRING_COMPLETE: &str = "pairing_complete";
/// The allowed code lengths, in digits.
const DIGITS: std::ops::RangeInclusive<u32> = 6..=12;

/// The data stored with a challenge. Expected responses are stored only as fingerprints, because administrators can
/// view challenges.
#[derive(Serialize, Deserialize)]
struct QrChallengeData {
    message: String,
    /// The phone's signature.
    answer: String,
    /// The code derived from the signature.
    tan: String,
}

impl TokenRules for Qr {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            pin_triggers_challenge: true,
            binds_transactions: true,
            ..Profile::new("qr", "qr", "LSQR", LoginModes::Challenge)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        if !matches!(state(&draft.token.info), "" | URL_SENT) {
            let text = format!("token {} is already paired: unpair it first", draft.serial);
            return Err(Refusal::Conflict(text.into()).into());
        }
        let callback = Callback::from_policies(
            cx,
            &draft.token,
            (&QRTOKEN_PAIRING_URL, Some(LINOTP_PAIRING_PATH)),
            Some(&QRTOKEN_PAIRING_SMS),
        )?;
        endpoint::check(QRTOKEN_PAIRING_URL.name, callback.url.as_deref(), LINOTP_PAIRING_PATH)?;
        // Check the challenge callback now. Without one, the token could be paired but never used.
        challenge_callback(cx, &draft.token)?;
        let settings = cx.view.configuration();
        let digits = request.otplen.unwrap_or_else(|| settings.settings.qr_digits());
        if !DIGITS.contains(&digits) {
            let problem = format!("the code must have {} to {} digits", DIGITS.start(), DIGITS.end());
            return Err(Refusal::invalid("otplen", problem).into());
        }
        let partition = pairing::begin(cx, &mut draft.token)?;
        let key = server_key(cx, partition)?;
        let pairing = Pairing {
            kind: PhoneTokenType::Qr,
            partition,
            serial: draft.serial.as_str(),
            callback_url: callback.url.as_deref(),
            callback_sms: callback.sms.as_deref(),
            digits: u8::try_from(digits).ok(),
        };
        let scheme = settings.settings.app_url_scheme();
        let url = pairing.url(scheme, &key, false).map_err(phone_refusal)?;
        let signed = pairing.url(scheme, &key, true).map_err(phone_refusal)?;
        draft.detail = vec![
            ("pairing_url", EnrollmentDetail::Text(SecretText::new(url.clone()))),
            ("lse_qr_url", EnrollmentDetail::Pairing(0, "QRToken Pairing Url", url)),
            ("lse_qr_cert", EnrollmentDetail::Pairing(1, "QRToken Certificate", signed)),
        ];
        draft.token.digits = digits;
        draft.token.active = false;
        set_state(&mut draft.token.info, URL_SENT);
        Ok(())
    }

    fn pair(&self, _: &mut Context<'_>, token: &TokenV1, paired: &PairingResponse) -> Result<TokenV1, Stop> {
        let is_retry = matches!(state(&token.info), KEY_RECEIVED | CHALLENGE_SENT)
            && phone_id_and_key(token).is_ok_and(|known| known == (paired.token_id, paired.public_key));
        if is_retry {
            return Ok(token.clone());
        }
        if state(&token.info) != URL_SENT {
            return Err(Refusal::Conflict("the token is already paired".into()).into());
        }
        let mut token = token.clone();
        token.info.insert(TOKEN_ID.into(), InfoValue::Integer(paired.token_id.into()));
        set_text(&mut token.info, PUBLIC_KEY, &BASE64.encode(&paired.public_key));
        set_state(&mut token.info, KEY_RECEIVED);
        Ok(token)
    }

    fn unpair(&self, token: &TokenV1) -> Option<TokenV1> {
        let mut token = unpaired_copy(token);
        token.info.remove(TOKEN_ID);
        token.info.remove(PUBLIC_KEY);
        set_state(&mut token.info, URL_SENT);
        Some(token)
    }

    fn may_answer(&self, settings: &Settings, wrong_answers: u32) -> bool {
        wrong_answers <= settings.qr_wrong_answers_max()
    }

    fn issue_challenge(&self, cx: &mut Context<'_>, trigger: &Trigger<'_>) -> Result<NewChallenge, Stop> {
        let (token_id, public_key) = phone_id_and_key(trigger.token)?;
        let callback = challenge_callback(cx, trigger.token)?;
        let is_login = trigger.options.get("content_type").is_some_and(|kind| kind == "2");
        let message = display_text(cx, trigger)?;
        let content = match state(&trigger.token.info) {
            KEY_RECEIVED | CHALLENGE_SENT => QrContent::Pairing(trigger.serial.as_str()),
            _ if is_login && !message.contains('@') => {
                let problem = "expected a login such as alice@vpn.example.com";
                return Err(Refusal::invalid("data", problem).into());
            }
            _ if is_login => QrContent::Login(&message),
            _ => QrContent::FreeText(&message),
        };
        let question = QrChallenge {
            content,
            transaction: transaction_number(trigger.transaction_id.as_str()).unwrap_or_default(),
            callback_url: callback.url.as_deref(),
            callback_sms: callback.sms.as_deref(),
        };
        let key = server_key(cx, partition_of(trigger.token))?;
        let phone = PairedPhone { token_id, public_key: &public_key };
        let settings = cx.view.configuration();
        let encrypted = question
            .encrypt(settings.settings.app_url_scheme(), &key, phone, cx.random.bytes())
            .map_err(phone_refusal)?;
        note_challenge(cx, trigger);
        let keyring = cx.facts.keyring;
        let expected = QrChallengeData {
            message: message.clone(),
            answer: fingerprint(keyring, &base64url::encode(&encrypted.answer))?,
            tan: fingerprint(keyring, &tan(&encrypted.answer, trigger.token.digits))?,
        };
        Ok(NewChallenge { message: encrypted.url, data: json!(expected).to_string(), attributes: Vec::new() })
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let Some(answered) = attempt.challenge else { return Ok(Verification::WRONG) };
        let expected: QrChallengeData = read_data(answered.data)?;
        let sent = fingerprint(attempt.keyring, attempt.otp.trim_end_matches('='))?;
        let is_correct = [&expected.answer, &expected.tan]
            .map(|right| constant_time_eq(right.as_bytes(), sent.as_bytes()));
        Ok(Verification::accept_if(is_correct.contains(&true), Proof::with_counter(1)))
    }

    fn on_success(&self, token: &TokenV1) -> Option<TokenV1> {
        complete_pairing(token, PAIRING_COMPLETE)
    }

    fn pending_state<'t>(&self, info: &'t TokenInfo) -> Option<&'t str> {
        Some(state(info)).filter(|state| *state != PAIRING_COMPLETE)
    }

    fn has_paired_device(&self, info: &TokenInfo) -> bool {
        info.contains_key(PUBLIC_KEY)
    }

    fn offline_data(&self, token: &TokenV1, _: &UsageV1) -> Option<Value> {
        let key = token_info::text(&token.info, PUBLIC_KEY)?;
        let number = token_info::number::<i64>(&token.info, TOKEN_ID)?;
        Some(json!({ "public_key": key, "user_token_id": number }))
    }
}

fn challenge_callback(cx: &mut Context<'_>, token: &TokenV1) -> Result<Callback, Stop> {
    let url = (&QRTOKEN_CHALLENGE_URL, Some(QR_RESPONSE_PATH));
    Callback::from_policies(cx, token, url, Some(&QRTOKEN_CHALLENGE_SMS))
}

fn fingerprint(keyring: &Keyring, answer: &str) -> Result<String, SealError> {
    Ok(base64url::encode(&keyring.fingerprint(answer.as_bytes())?))
}

/// Returns the token's ID on the phone and the phone's public key.
fn phone_id_and_key(token: &TokenV1) -> Result<(u32, [u8; 32]), TokenError> {
    let missing = TokenError::Unusable("the token is not paired with a phone");
    let number = token_info::integer(&token.info, TOKEN_ID)?.and_then(|number| u32::try_from(number).ok());
    let key = token_info::text(&token.info, PUBLIC_KEY).and_then(|text| BASE64.decode(text.as_bytes()).ok());
    let key = key.and_then(|key| <[u8; 32]>::try_from(key).ok());
    number.zip(key).ok_or(missing)
}
