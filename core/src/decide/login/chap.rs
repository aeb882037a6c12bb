//! CHAP and MS-CHAPv2 logins.
//!
//! The client sends only a hash of what the user typed. This module hashes each credential that the user could have
//! typed, and passes the matching credential to the usual token check. Only that check decides whether the credential
//! is still valid.

use zeroize::Zeroizing;

use super::authorize::LoginUser;
use super::check_request::{Check, CredentialForm};
use super::forward_server::is_forwarded;
use super::verdict::Verdict;
use crate::algo::chap::ChapResponse;
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::person::factor::is_unverified;
use crate::decide::pin::otp_pin_mode;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decision::Stop;
use crate::policy::catalogue::authentication::{OTP_SEPARATOR, RADIUS_CHAP};
use crate::policy::value::OtpPinMode;
use crate::record::Pin;
use crate::secret::{Purpose, SealError, SecretText};
use crate::token::{Attempt, TokenError, forward};
use crate::user::Serial;
use crate::user::user_input::unicode_forms;

/// Maximum number of OTPs to try on each side of a token's current position.
const WINDOW_MAX: u32 = 100;
/// A placeholder for a wrong credential, so that the failure is counted as usual. No part of it is a valid OTP.
const WRONG_CREDENTIAL: &str = "\0no credential matches the response\0";

/// The PIN and OTP of one possible credential.
struct Candidate {
    pin: Zeroizing<String>,
    otp: SecretText,
}

/// Finds the credential that produced `response`, and returns the request with that credential filled in. Returns
/// `None` if the response cannot be checked against any token, in which case the attempt does not count as a guess.
pub(super) fn decode(
    cx: &mut Context<'_>,
    check: &Check,
    user: Option<&KnownUser>,
    response: &ChapResponse,
) -> Result<Option<Check>, Stop> {
    let Some(user) = user else {
        cx.record_failure_reason(FailureReason::UnknownUser);
        return Ok(None);
    };
    let (target, protocol) = (PolicyTarget::user(user), response.protocol());
    let allowed = value(cx, &RADIUS_CHAP, target)?.unwrap_or_default();
    if !allowed.0.iter().any(|word| **word == *protocol) {
        return Ok(require_pap(cx, &format!("no {} policy allows {protocol}", RADIUS_CHAP.name)));
    }
    let mode = otp_pin_mode(cx, AuthContext::new(cx, &check.source, Some(user)), &[])?;
    if mode == OtpPinMode::Password || is_forwarded(cx, user)? {
        return Ok(require_pap(cx, &format!("{protocol} cannot be checked by a resolver or another server")));
    }
    let (mut tokens, mut candidates) = (Vec::new(), Vec::new());
    for serial in tokens_of(cx, user) {
        match candidates_for(cx, &serial, mode) {
            Ok(found) if found.is_empty() => {}
            Ok(found) => {
                candidates.extend(found);
                tokens.push(serial);
            }
            Err(TokenError::Seal(error @ SealError::UnknownKey(_))) => return Err(error.into()),
            Err(error) => cx.note(&format!("token {serial}: {error}")),
        }
    }
    if tokens.is_empty() {
        return Ok(require_pap(
            cx,
            &format!("{protocol} needs an HOTP or TOTP token whose PIN is not hashed"),
        ));
    }
    cx.note(&format!("protocol {protocol}"));
    let separator = value(cx, &OTP_SEPARATOR, target)?.and_then(|separator| separator.0).map(String::from);
    let pin_first = cx.view.configuration().settings.prepends_pin();
    let (mut pass, mut session) = (SecretText::from(WRONG_CREDENTIAL), None);
    for Candidate { pin, otp } in &candidates {
        let (pin, otp) = (pin.as_str(), otp.expose());
        let plain = SecretText::new(if pin_first { [pin, otp] } else { [otp, pin] }.concat());
        let separated = separator.as_deref().map(|separator| SecretText::new([pin, otp].join(separator)));
        for typed in separated.iter().chain([&plain]).filter(|typed| response.matches(typed.expose())) {
            (pass, session) = (plain.clone(), response.session(typed.expose()).map(Box::new));
        }
    }
    let form = CredentialForm::RecoveredFromHash { tokens, session };
    Ok(Some(Check { pass: Some(pass), transaction_id: None, form, ..check.clone() }))
}

/// Adds the session keys to the stored reply for a retransmitted request. Session keys are never stored, so they are
/// derived again.
pub(super) fn rederive_session_keys(
    cx: &mut Context<'_>,
    check: &Check,
    verdict: Verdict,
) -> Result<Verdict, Stop> {
    let CredentialForm::Chap(response) = &check.form else { return Ok(verdict) };
    if !verdict.accepted() || verdict.ms_chap.is_some() || !matches!(**response, ChapResponse::MsChapV2(_)) {
        return Ok(verdict);
    }
    let login_user = LoginUser::find(cx, &check.user)?;
    let ms_chap =
        decode(cx, check, login_user.as_known_user(), response)?.and_then(|decoded| decoded.form.session());
    cx.audit.success = ms_chap.is_some();
    Ok(if cx.audit.success { Verdict { ms_chap, ..verdict } } else { Verdict::default() })
}

fn require_pap(cx: &mut Context<'_>, cause: &str) -> Option<Check> {
    cx.note(cause);
    cx.record_failure_reason(FailureReason::RadiusPapRequired);
    None
}

/// Lists the token's credentials, including recently used ones. The list is empty if they cannot be computed.
fn candidates_for(
    cx: &mut Context<'_>,
    serial: &Serial,
    mode: OtpPinMode,
) -> Result<Vec<Candidate>, TokenError> {
    let Some(token) = cx.view.token(serial).filter(|token| !is_unverified(&token.info)) else {
        return Ok(Vec::new());
    };
    let mut pins = Vec::new();
    let has_empty_pin = match &token.pin {
        _ if mode == OtpPinMode::OnlyOtp => true,
        Pin::Unset => true,
        Pin::Foreign(_) => false,
        Pin::Hashed(hash) => cx.facts.keyring.verify_pin(hash, "")?,
        Pin::Reversible(sealed) => {
            let pin = cx.facts.keyring.open(Purpose::UserPin, serial.as_str(), sealed)?;
            pins = unicode_forms(&String::from_utf8_lossy(&pin));
            false
        }
    };
    if has_empty_pin || mode == OtpPinMode::IgnorePin {
        pins.push(Zeroizing::default());
    }
    let (serial, token, usage) = match forward::find(cx, &token)? {
        Some(target) => (target.serial, target.token, target.usage),
        None => (serial.clone(), token, cx.view.usage(serial)),
    };
    let configuration = cx.view.configuration();
    let attempt = Attempt::standalone((&serial, &token, &usage), "", &cx.facts, &configuration.settings);
    let otps = token.token_type.rules().nearby_otps(&attempt, token.count_window.min(WINDOW_MAX).into())?;
    Ok(pins
        .iter()
        .flat_map(|pin| otps.iter().map(move |otp| Candidate { pin: pin.clone(), otp: otp.clone() }))
        .collect())
}
