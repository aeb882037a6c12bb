//! Disables or deletes an expired or used-up token when a login is attempted with it.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, is_on};
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::token_holder::TokenHolder;
use crate::decide::usage::limits::UnusableReason;
use crate::decision::Stop;
use crate::policy::catalogue::Action;
use crate::policy::catalogue::authentication::{
    DELETE_ON_AUTHENTICATION_EXCEED, DISABLE_ON_AUTHENTICATION_EXCEED,
};
use crate::record::TokenV1;
use crate::user::Serial;

/// Disables or deletes an exhausted token if a policy requires it; deletion takes precedence. Returns true if the token
/// was deleted. The token is rejected either way.
pub(crate) fn retire(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serial: &Serial,
    token: &TokenV1,
    reason: UnusableReason,
) -> Result<bool, Stop> {
    match reason {
        UnusableReason::CountExceeded | UnusableReason::SuccessCountExceeded | UnusableReason::Expired => {}
        UnusableReason::RealmMismatch
        | UnusableReason::Inactive
        | UnusableReason::Locked
        | UnusableReason::OutOfScope
        | UnusableReason::NotYetValid => return Ok(false),
    }
    if policy_action_applies(cx, &DELETE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was deleted"));
        remove_token(cx, serial);
        return Ok(true);
    }
    if policy_action_applies(cx, &DISABLE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was disabled"));
        change_token(cx, serial, |token| token.active = false);
    }
    Ok(false)
}

/// Returns true if the action is enabled. Without a user, checks each of the token's realms, or the default realm if it
/// has none.
fn policy_action_applies(
    cx: &mut Context<'_>,
    action: &Action<bool>,
    user: Option<&KnownUser>,
    token: &TokenV1,
) -> Result<bool, Stop> {
    if let Some(user) = user {
        return is_on(cx, action, PolicyTarget::user(user));
    }
    let mut realms = token.realms.clone();
    if realms.is_empty() {
        realms.extend(cx.view.configuration().settings.default_realm());
    }
    let holder = TokenHolder::of(cx, action, token)?;
    for realm in &realms {
        if is_on(cx, action, holder.in_realm(realm))? {
            return Ok(true);
        }
    }
    Ok(false)
}
