//! Checks a second factor after the password, which makes the PIN unnecessary except for administrators.

use super::attempt::LoginInput;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::KnownUser;
use crate::decide::enrollment::pending;
use crate::decide::login::attempt::check_login_if_decodable;
use crate::decide::login::verdict::Verdict;
use crate::decide::person::factor::awaits_first_code;
use crate::decide::prelude::*;
use crate::decide::stored::tokens::change_token;
use crate::decide::usage::limits::{UsageContext, find_unusable_reason};
use crate::policy::value::OtpPinMode;
use crate::token::forward;

/// Returns the token that verifies OTPs: the forward target if there is one, otherwise `token` itself.
pub(crate) fn effective_token(cx: &mut Context<'_>, token: &Arc<TokenV1>) -> Arc<TokenV1> {
    forward::find(cx, token).ok().flatten().map_or_else(|| token.clone(), |target| target.token)
}

/// Returns true if the user can currently log in with this token.
pub(super) fn is_usable_by(cx: &mut Context<'_>, user: &KnownUser, serial: &Serial) -> bool {
    let usage_context =
        UsageContext { now: cx.facts.now, realm: Some(&user.realm), entry: EntryPoint::Validate };
    cx.view.token(serial).is_some_and(|token| {
        matches!(find_unusable_reason(&token, &cx.view.usage(serial), usage_context), Ok(None))
            && forward::find(cx, &token)
                .is_ok_and(|target| target.is_none_or(|target| !target.has_reached_limit(cx.facts.now)))
    })
}

/// Checks a response against the user's tokens, updating counters as in a normal login. The first valid response
/// activates an unconfirmed token.
///
/// An empty response polls for the transaction's push result.
pub(crate) fn check(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    serials: &[Serial],
    response: &SecretText,
    transaction: Option<&str>,
) -> Result<Verdict, Stop> {
    let login = LoginInput { transaction, is_second_step: true, ..LoginInput::new(auth, response) };
    let [serial] = serials else { return check_login_if_decodable(cx, login, serials) };
    let Some(token) = cx.view.token(serial) else {
        return Ok(Verdict::rejected(cx, FailureReason::NoMatchingToken));
    };
    let needs_pin = auth.entry.rules().needs_pin_after_password;
    let submitted = &if needs_pin { response.clone() } else { strip_pin(cx, &token, response) };
    let is_first_use = awaits_first_code(&token.info);
    if is_first_use {
        change_token(cx, serial, |token| token.active = true);
    }
    let verdict = check_login_if_decodable(cx, LoginInput { submitted, ..login }, serials)?;
    if let Some(user) = auth.user.filter(|_| is_first_use && verdict.is_verified()) {
        pending::finish(cx, user, serial)?;
    } else if is_first_use {
        change_token(cx, serial, |changed| changed.active = token.active);
    }
    Ok(verdict)
}

/// Strips the PIN from the input. The PIN is not required here, but users and LinOTP's frontend often include it.
fn strip_pin(cx: &mut Context<'_>, token: &Arc<TokenV1>, submitted: &SecretText) -> SecretText {
    let (token, prepends) = (effective_token(cx, token), cx.view.configuration().settings.prepends_pin());
    let split = token.token_type.rules().split(&token, OtpPinMode::IgnorePin, prepends, submitted.expose());
    if split.otp.is_empty() { submitted.clone() } else { SecretText::from(split.otp) }
}
