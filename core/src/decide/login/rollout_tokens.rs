//! Rollout tokens, which exist only to enroll other tokens.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::{PolicyTarget, is_on, resolve_owner};
use crate::decide::stored::tokens::remove_token;
use crate::decide::usage::limits::scope_paths;
use crate::decision::Stop;
use crate::policy::catalogue::enrollment::PURGE_ROLLOUT_TOKEN;
use crate::record::{InfoValue, TokenV1};
use crate::user::Serial;

/// Deletes the owner's rollout tokens after a login with a regular token, if a policy requires it.
pub(crate) fn purge(cx: &mut Context<'_>, user: Option<&KnownUser>, used: &TokenV1) -> Result<(), Stop> {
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
