//! Converts alternative credential formats (OpenVPN's static challenge, `password,123456` and CHAP) into the standard
//! format of PIN plus OTP.

use std::borrow::Cow;

use data_encoding::BASE64;
use encoding_rs::WINDOWS_1252;
use zeroize::Zeroizing;

use super::authorize::LoginUser;
use super::check_request::{Check, CredentialForm, METHODS};
use super::forward_server::is_forwarded;
use super::verdict::Verdict;
use super::without_pin::effective_token;
use crate::algo::chap::ChapResponse;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::password::OtpFormat;
use crate::decide::person::factor::is_unverified;
use crate::decide::pin::otp_pin_mode;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::policy::catalogue::authentication::{OTP_SEPARATOR, RADIUS_CHAP};
use crate::policy::value::{OtpPinMode, OtpSeparator};
use crate::secret::SealError;
use crate::token::{Attempt, TokenError, forward};
use crate::user::user_input::unicode_forms;

/// If the account is not allowed to log in to the host, sshd overwrites the password with repetitions of this byte
/// string.
const SSHD_DUMMY_PASSWORD: &[u8] = b"\x08\n\r\x7fINCORRECT";

/// A credential whose two parts the user entered separately.
pub(super) struct CredentialParts {
    password: SecretText,
    /// The user's second-factor input: an OTP, the name of one of the [`METHODS`], or an empty string.
    answer: SecretText,
}

/// Returns the request with its credential decoded into the plain PIN+OTP form. If the request must be rejected without
/// counting as a failed attempt, writes the reason to the audit log and returns `None`.
pub(super) fn decode<'c>(
    cx: &mut Context<'_>,
    check: &'c Check,
    user: Option<&KnownUser>,
) -> Result<Option<Cow<'c, Check>>, Stop> {
    if let CredentialForm::Chap(response) = &check.form {
        return Ok(decode_chap(cx, check, user, response)?.map(Cow::Owned));
    }
    if check.pass.as_ref().is_some_and(|pass| is_sshd_dummy_password(pass.expose())) {
        cx.note("sshd sent its dummy password because the account is not allowed on that host");
        cx.record_failure_reason(FailureReason::UnreadableInput);
        return Ok(None);
    }
    let Some(CredentialParts { password, answer }) = credential_parts(cx, check, user)? else {
        return Ok(Some(Cow::Borrowed(check)));
    };
    let method = find_method(answer.expose());
    let mut pieces = [password.expose(), if method.is_some() { "" } else { answer.expose() }];
    if !cx.view.configuration().settings.prepends_pin() {
        pieces.reverse();
    }
    let pass = Some(SecretText::new(pieces.concat()));
    Ok(Some(Cow::Owned(Check {
        pass,
        chosen_type: method,
        form: CredentialForm::Separate { password },
        ..check.clone()
    })))
}

/// Splits the input into its parts if it is in OpenVPN's static challenge format or contains the separator set by the
/// user's policy.
pub(super) fn credential_parts(
    cx: &mut Context<'_>,
    check: &Check,
    user: Option<&KnownUser>,
) -> Result<Option<CredentialParts>, Stop> {
    let Some(text) = check.pass.as_ref().map(SecretText::expose) else { return Ok(None) };
    if let Some(parts) = parse_static_challenge(text) {
        return Ok(Some(parts));
    }
    let Some(user) = user else { return Ok(None) };
    let separator = match value(cx, &OTP_SEPARATOR, PolicyTarget::user(user))? {
        Some(OtpSeparator(chosen)) => chosen,
        // Not before a code too, which would change the meaning of a password that ends in a comma.
        None => {
            let is_push = text
                .rsplit_once(',')
                .is_some_and(|(_, word)| find_method(word.trim()) == Some(TokenType::Push));
            (is_push && cx.login_rules().push_wait.is_some()).then_some(',')
        }
    };
    let Some(separator) = separator else { return Ok(None) };
    let Some((password, answer)) = text.rsplit_once(separator) else { return Ok(None) };
    let answer = answer.trim();
    // If the text after the separator does not look like an answer, the separator is just part of the password.
    let is_answer = find_method(answer).is_some() || OtpFormat::any_fits(&otp_formats(cx, user), answer);
    Ok(is_answer.then(|| CredentialParts { password: password.into(), answer: answer.into() }))
}

/// Parses `SCRV1:<password>:<answer>`, whose fields are in base64.
fn parse_static_challenge(text: &str) -> Option<CredentialParts> {
    let decode = |field: &str| {
        let bytes = Zeroizing::new(BASE64.decode(field.as_bytes()).ok()?);
        let text = str::from_utf8(&bytes)
            .map_or_else(|_| WINDOWS_1252.decode_without_bom_handling(&bytes).0, Cow::Borrowed);
        Some(SecretText::new(text.into_owned()))
    };
    let (password, answer) = text.strip_prefix("SCRV1:")?.split_once(':')?;
    Some(CredentialParts { password: decode(password)?, answer: decode(answer)?.expose().trim().into() })
}

fn find_method(word: &str) -> Option<TokenType> {
    METHODS.into_iter().find_map(|(name, token_type)| name.eq_ignore_ascii_case(word).then_some(token_type))
}

/// Returns the formats of the user's OTPs. A user with no assigned tokens may still enter an OTP from an unassigned
/// token or from a token on another server.
fn otp_formats(cx: &mut Context<'_>, user: &KnownUser) -> Vec<OtpFormat> {
    let serials = tokens_of(cx, user);
    let mut formats: Vec<OtpFormat> = serials
        .iter()
        .filter_map(|serial| {
            cx.view.token(serial).and_then(|token| OtpFormat::for_token(&effective_token(cx, &token)))
        })
        .collect();
    if formats.is_empty() {
        formats.extend(OtpFormat::COMMON_FORMATS);
    }
    formats
}

fn is_sshd_dummy_password(text: &str) -> bool {
    !text.is_empty()
        && text
            .as_bytes()
            .chunks(SSHD_DUMMY_PASSWORD.len())
            .all(|chunk| SSHD_DUMMY_PASSWORD.starts_with(chunk))
}

/// Maximum number of OTPs to try on each side of a token's current position.
const WINDOW_MAX: u32 = 100;
/// A placeholder for a wrong credential, so that the failure is counted as usual. No part of it is a valid OTP.
const WRONG_CREDENTIAL: &str = "\0no credential matches the response\0";

/// The PIN and OTP of one possible credential.
struct Candidate {
    pin: Zeroizing<String>,
    otp: SecretText,
}

/// A CHAP or MS-CHAPv2 client sends only a hash of what the user typed. This hashes each credential that the user could
/// have typed, and passes the matching one to the usual token check. Only that check decides whether it is still valid.
///
/// Finds the credential that produced `response`, and returns the request with that credential filled in. Returns
/// `None` if the response cannot be checked against any token, in which case the attempt does not count as a guess.
fn decode_chap(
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
    let ms_chap = decode_chap(cx, check, login_user.as_known_user(), response)?
        .and_then(|decoded| decoded.form.session());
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
