//! `otponly`: checks one token's OTP without its PIN.
//!
//! This needs the `triggerchallenge` permission, which already lets a service account log users in without the PIN.

use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, UserParams};
use crate::decide::login::application::may_skip_first_factor;
use crate::decide::login::authorize::LoginUser;
use crate::decide::login::check_request::Check;
use crate::decide::login::forward_relay::forward_for_owner;
use crate::decide::login::grant::Claim;
use crate::decide::login::verdict::Verdict;
use crate::decide::login::without_pin::{self, effective_token, is_usable_by};
use crate::decide::policy_lookup::resolve_owner;
use crate::decide::rights::require_user;
use crate::decision::{Refusal, Stop};
use crate::policy::catalogue::admin::TRIGGER_CHALLENGE;
use crate::record::{TokenType, TokenV1};
use crate::user::Serial;

/// The token types that generate OTPs without a challenge. Types such as `spass` are excluded, because they have only a
/// PIN and no OTP to check.
const SUPPORTED_TYPES: [TokenType; 6] = [
    TokenType::Hmac,
    TokenType::Totp,
    TokenType::Motp,
    TokenType::Tan,
    TokenType::Yubikey,
    TokenType::Yubico,
];

pub(super) fn find(cx: &mut Context<'_>, check: &Check) -> Result<(Claim, (KnownUser, Serial)), Stop> {
    if cx.facts.caller.administrator.is_none() {
        return Err(Refusal::invalid("otponly", "requires a service account").into());
    }
    let serial = Serial::from(check.serial.as_deref().ok_or(Refusal::MissingParameter("serial"))?);
    check.pass.as_ref().ok_or(Refusal::MissingParameter("pass"))?;
    let token = cx.view.token(&serial).ok_or_else(|| Refusal::UnknownSerial(serial.to_string()))?;
    let params = named_or_owner(cx, &check.user, &token)?;
    let login_user = LoginUser::find(cx, &params)?;
    require_user(cx, &TRIGGER_CHALLENGE, &params, &login_user.resolution)?;
    let user = login_user.as_known_user().ok_or(Refusal::UnknownUser(params.user))?.clone();
    login_user.record_login(cx);
    cx.note("otponly");
    Ok((login_user.into(), (user, serial)))
}

pub(super) fn check(
    cx: &mut Context<'_>,
    auth: AuthContext<'_>,
    check: &Check,
    (user, serial): (KnownUser, Serial),
) -> Result<Verdict, Stop> {
    let (Some(otp), Some(token), true) = (&check.pass, cx.view.token(&serial), may_skip_first_factor(cx))
    else {
        return Ok(Verdict::default());
    };
    let is_eligible = SUPPORTED_TYPES.contains(&effective_token(cx, &token).token_type)
        && check.tokens(cx, Some(&user)).contains(&serial)
        && is_usable_by(cx, &user, &serial);
    if !is_eligible {
        return Ok(Verdict::rejected(cx, FailureReason::NoMatchingToken));
    }
    let serials = &[serial];
    forward_for_owner(cx, check, serials)?
        .map_or_else(|| without_pin::check(cx, auth, serials, otp, None), Ok)
}

/// Returns the user whom a service account has named, or else the token's owner.
pub(super) fn named_or_owner(
    cx: &mut Context<'_>,
    params: &UserParams,
    token: &TokenV1,
) -> Result<UserParams, Stop> {
    if !params.user.is_empty() {
        return Ok(params.clone());
    }
    let owner = resolve_owner(cx, token)?.ok_or_else(|| match cx.resolver_unavailable {
        true => Refusal::Unavailable("the resolver is unavailable".into()),
        false => Refusal::MissingParameter("user"),
    })?;
    let realm = cx.login_rules().realm.as_ref().unwrap_or(&owner.realm);
    let realm = params.realm().unwrap_or(realm.as_str()).to_owned();
    Ok(UserParams { user: owner.login, realm: Some(realm), ..params.clone() })
}
