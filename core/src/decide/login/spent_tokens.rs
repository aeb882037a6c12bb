//! The tokens that a login disables or deletes: expired and used-up ones, and rollout tokens, which exist only to enroll
//! other tokens.

use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, is_on, resolve_owner};
use crate::decide::prelude::*;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::token_holder::applies_to_token;
use crate::decide::usage::limits::{UnusableReason, scope_paths};
use crate::policy::catalogue::authentication::{
    DELETE_ON_AUTHENTICATION_EXCEED, DISABLE_ON_AUTHENTICATION_EXCEED,
};
use crate::policy::catalogue::enrollment::PURGE_ROLLOUT_TOKEN;
use crate::record::InfoValue;

/// Deletes the owner's rollout tokens after a login with a regular token, if a policy requires it.
pub(crate) fn purge_rollout_tokens(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    used: &TokenV1,
) -> Result<(), Stop> {
    let Some(owner) = used.owner.as_ref().filter(|_| !is_rollout_token(used)) else { return Ok(()) };
    let owned = cx.view.owned_tokens(owner).filter(|(_, token)| is_rollout_token(token));
    let rollout_tokens: Vec<Serial> = owned.map(|(serial, _)| serial).collect();
    if rollout_tokens.is_empty() {
        return Ok(());
    }
    let owner = match user {
        Some(_) => None,
        None => resolve_owner(cx, used)?,
    };
    let Some(owner) = user.or(owner.as_ref()) else { return Ok(()) };
    if is_on(cx, &PURGE_ROLLOUT_TOKEN, PolicyTarget::user(owner))? {
        for serial in &rollout_tokens {
            remove_token(cx, serial);
        }
        let names: Vec<&str> = rollout_tokens.iter().map(Serial::as_str).collect();
        cx.note(&format!("purged rollout tokens:{}", names.join(", ")));
    }
    Ok(())
}

/// Returns true if the token's scope is valid and marks it as a rollout token.
pub(crate) fn is_rollout_token(token: &TokenV1) -> bool {
    let paths = match token.info.get("scope") {
        Some(InfoValue::Json(json) | InfoValue::Text(json)) if !json.is_empty() => scope_paths(json),
        _ => return false,
    };
    paths.is_ok_and(|paths| paths.iter().any(|path| matches!(path.as_str(), "userservice" | "validate")))
}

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
    if applies_to_token(cx, is_on, &DELETE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was deleted"));
        remove_token(cx, serial);
        return Ok(true);
    }
    if applies_to_token(cx, is_on, &DISABLE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was disabled"));
        change_token(cx, serial, |token| token.active = false);
    }
    Ok(false)
}
