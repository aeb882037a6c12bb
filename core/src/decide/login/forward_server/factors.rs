//! Requires both of an application's factors in a forwarded login, whatever the other server is content with.

use super::push::split_answer;
use crate::decide::directory::user::{KnownUser, non_empty, tokens_of};
use crate::decide::enrollment::passkey_standing;
use crate::decide::login::check_request::Check;
use crate::decide::login::grant::Evidence;
use crate::decide::login::verdict::Verdict;
use crate::decide::login::without_pin::effective_token;
use crate::decide::password::{self, OtpFormat, PasswordResult};
use crate::decide::person::account_status::record_password_failure;
use crate::decide::person::factor::is_factor;
use crate::decide::pin::{PinCheck, PinOtpSplit};
use crate::decide::prelude::*;
use crate::policy::value::OtpPinMode;
use crate::record::FirstFactor;

const SINGLE_FACTOR_NOTE: &str =
    "the other server accepted a single factor; if it has asked for a push, add forward_push to its policy";

/// One way to split the input, and what the input then contains.
type Reading<'t> = (PinOtpSplit<'t>, Content);

/// What Tessera itself has found in the input.
pub(super) struct Input {
    content: Content,
    /// The code without the password, if both are known to be correct.
    pub(super) code: Option<SecretText>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Content {
    /// Both factors, the answer to a challenge, anything under LinOTP's rules, or a first factor that a push completes.
    Complete,
    /// The first factor, which may only open a challenge.
    FirstFactor,
    /// Whatever follows a first factor that the application has checked.
    SecondStep,
    /// The other server is asked all the same, because it counts the guesses.
    WrongPin,
}

impl Input {
    /// Returns `None` if the input must not be forwarded. The audit row then says why.
    pub(super) fn read(
        cx: &mut Context<'_>,
        user: &KnownUser,
        (check, pass): (&Check, &SecretText),
        copy: Option<&Serial>,
        pushes: bool,
    ) -> Result<Option<Self>, Stop> {
        let text = pass.expose();
        // OpenID Connect has checked the password in a step of its own.
        let is_web = cx.login.application().is_some_and(|found| found.is_web());
        let first_factor = cx.login_rules().first_factor;
        let content = match first_factor {
            Some(FirstFactor::Password) if cx.is_dry_run() => {
                passes_assumed_password(cx, user, check, text)?.then_some(Content::Complete)
            }
            None => Some(Content::Complete),
            Some(_) if is_web || cx.is_dry_run() => Some(Content::Complete),
            Some(_) if check.cancels_enrollment() => Some(Content::FirstFactor),
            // An application's transactions are opened only after its first factor.
            Some(_) if non_empty(check.transaction_id.as_deref()).is_some() => Some(Content::Complete),
            Some(FirstFactor::Application) if pushes => Some(Content::Complete),
            Some(FirstFactor::Application) => Some(Content::SecondStep),
            Some(FirstFactor::Pin) => {
                let readings = readings(cx, user, (check, text), copy, pushes);
                Some(read_pin(cx, user, readings, copy)?)
            }
            Some(FirstFactor::Password) => {
                let readings = readings(cx, user, (check, text), copy, pushes);
                return read_password(cx, user, text, readings, copy);
            }
        };
        if content.is_none() {
            record_password_failure(cx, user);
        }
        Ok(content.map(|content| Self { content, code: None }))
    }

    /// Rejects what the server has accepted or challenged with a factor missing.
    pub(super) fn judge(
        &self,
        cx: &mut Context<'_>,
        user: &KnownUser,
        pass: &SecretText,
        verdict: Verdict,
    ) -> Result<Verdict, Stop> {
        Ok(match self.content {
            Content::SecondStep => require_second_factor(cx, user, pass, verdict)?,
            Content::FirstFactor if verdict.evidence() == Some(&Evidence::Upstream(None)) => {
                overrule(cx, SINGLE_FACTOR_NOTE, FailureReason::WrongOtp)
            }
            Content::WrongPin if verdict.is_verified() || verdict.remote_challenge().is_some() => overrule(
                cx,
                "the other server accepted a PIN that no token has here",
                FailureReason::WrongPin,
            ),
            Content::Complete | Content::FirstFactor | Content::WrongPin => verdict,
        })
    }
}

/// Returns the ways to read the input as a first factor and a code, the likeliest first.
fn readings<'t>(
    cx: &mut Context<'_>,
    user: &KnownUser,
    (check, text): (&Check, &'t str),
    copy: Option<&Serial>,
    pushes: bool,
) -> Vec<Reading<'t>> {
    let prepends = cx.view.configuration().settings.prepends_pin();
    let mut splits = Vec::new();
    for serial in copy.map_or_else(|| tokens_of(cx, user), |serial| vec![serial.clone()]) {
        let Some(token) = cx.view.token(&serial).map(|token| effective_token(cx, &token)) else { continue };
        let split = token.token_type.rules().split(&token, OtpPinMode::TokenPin, prepends, text);
        splits.extend(OtpFormat::for_token(&token).map(|format| (split, format)));
    }
    // The other server may have a token that is unknown here. With a push, digits without a comma belong to the password.
    for format in OtpFormat::TYPED_FORMATS.into_iter().filter(|_| copy.is_none() && !pushes) {
        splits.push((PinOtpSplit::by_digits(text, format.length(), prepends), format));
    }
    splits.retain(|(split, format)| copy.is_some() || format.matches(split.otp));
    let content = if pushes { Content::Complete } else { Content::FirstFactor };
    let alone = copy.is_none().then_some((PinOtpSplit::pin_only(text), content));
    let with_code = pushes.then(|| split_answer(check, text, prepends)).flatten().into_iter();
    let with_code = with_code.chain(splits.into_iter().map(|(split, _)| split));
    let all = with_code.map(|split| (split, Content::Complete)).chain(alone);
    all.filter(|(split, _)| !split.pin.is_empty() && check.form.allows_password(split.pin)).collect()
}

fn read_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    text: &str,
    readings: Vec<Reading<'_>>,
    copy: Option<&Serial>,
) -> Result<Option<Input>, Stop> {
    // A directory that locks accounts gets one reading per request, and the next attempt gets the next one.
    for (split, content) in readings {
        if password::verify_password_part(cx, user, if split.pin_only { "" } else { text }, split.pin)?
            .is_correct()
        {
            // The password alone verifies nobody.
            cx.verified_subject = None;
            return Ok(Some(Input { content, code: copy.map(|_| split.otp.into()) }));
        }
    }
    record_password_failure(cx, user);
    Ok(None)
}

fn read_pin(
    cx: &mut Context<'_>,
    user: &KnownUser,
    readings: Vec<Reading<'_>>,
    copy: Option<&Serial>,
) -> Result<Content, Stop> {
    let serials = copy.map_or_else(|| tokens_of(cx, user), |serial| vec![serial.clone()]);
    let read = |serial| cx.view.token(serial).filter(|token| is_factor(token)).map(|token| (serial, token));
    let tokens: Vec<_> = serials.iter().filter_map(read).collect();
    let mut pins = PinCheck::new(OtpPinMode::TokenPin, Some(user));
    for (split, content) in readings {
        // Only the other server knows the PIN of a user who has no token here.
        let mut is_correct = tokens.is_empty();
        for (serial, token) in &tokens {
            is_correct = is_correct || pins.accepts(cx, serial, token, split.pin)?;
        }
        if is_correct {
            return Ok(content);
        }
    }
    Ok(Content::WrongPin)
}

/// Stands in for the password in a dry run. OpenID Connect accepts a passkey instead.
fn passes_assumed_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    text: &str,
) -> Result<bool, Stop> {
    let held = cx.assumption().and_then(|assumption| assumption.token.clone());
    let held = held.filter(|_| check.source.entry == EntryPoint::Oidc);
    Ok(held.map_or(Ok(false), |serial| passkey_standing::works_alone(cx, user, &serial))?
        || password::verify(cx, user, text)?.is_correct())
}

/// Rejects a forwarded second step if the server may have accepted a mere password, as its `passthru` policy would.
pub(crate) fn require_second_factor(
    cx: &mut Context<'_>,
    user: &KnownUser,
    submitted: &SecretText,
    verdict: Verdict,
) -> Result<Verdict, Stop> {
    if verdict.evidence() != Some(&Evidence::Upstream(None)) {
        return Ok(verdict);
    }
    let mut reason = FailureReason::WrongOtp;
    if ends_with_otp(submitted) {
        // A password can end in digits too.
        let had_wrong_guess = cx.login.has_wrong_guess;
        let result = password::verify(cx, user, submitted.expose())?;
        cx.login.has_wrong_guess = had_wrong_guess;
        if result == PasswordResult::Unavailable {
            reason = FailureReason::ResolverUnavailable;
        } else if !result.is_correct() {
            return Ok(verdict);
        }
    }
    Ok(overrule(cx, "the other server accepted input that may be only a password", reason))
}

fn overrule(cx: &mut Context<'_>, note: &str, reason: FailureReason) -> Verdict {
    cx.note(note);
    (cx.audit.success, cx.audit.action_detail, cx.verified_subject, cx.login.step) =
        (false, "".into(), None, None);
    Verdict::rejected(cx, reason)
}

pub(super) fn ends_with_otp(pass: &SecretText) -> bool {
    let (pass, is_modhex) =
        (pass.expose().as_bytes(), |byte: &u8| b"cbdefghijklnrtuv".contains(&byte.to_ascii_lowercase()));
    pass.last_chunk::<6>().is_some_and(|end| end.iter().all(u8::is_ascii_digit))
        || pass.last_chunk::<32>().is_some_and(|end| end.iter().all(is_modhex))
}
