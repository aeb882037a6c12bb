//! Whose policies apply to a token when a request names no user. A policy for one user never affects another's token.

use super::directory::user::KnownUser;
use super::policy_lookup::{PolicyTarget, resolve_owner};
use crate::decide::prelude::*;
use crate::policy::Identity;
use crate::policy::catalogue::Action;

/// The owner of a token, as far as one action's policies care. Without one, only the policies for all users match.
pub(crate) struct TokenHolder(Option<KnownUser>);

impl TokenHolder {
    /// Looks the owner up only if the action depends on the user, so that other logins by serial need no directory.
    pub(crate) fn of<T>(cx: &mut Context<'_>, action: &Action<T>, token: &TokenV1) -> Result<Self, Stop> {
        let depends_on_user = cx.view.configuration().policies.names_users(action.scope, action.name);
        Ok(Self(if depends_on_user { resolve_owner(cx, token)? } else { None }))
    }

    /// The tokens of one login have the same owner.
    pub(crate) fn of_first<T>(
        cx: &mut Context<'_>,
        action: &Action<T>,
        serials: &[Serial],
    ) -> Result<Self, Stop> {
        match serials.first().and_then(|serial| cx.view.token(serial)) {
            Some(token) => Self::of(cx, action, &token),
            None => Ok(Self(None)),
        }
    }

    pub(crate) fn in_realm<'a>(&'a self, realm: &'a RealmName) -> PolicyTarget<'a> {
        let identity = self.0.as_ref().map(KnownUser::identity).unwrap_or_default();
        PolicyTarget { user: Some(Identity { realm: Some(realm.as_str()), ..identity }), realm: Some(realm) }
    }
}

/// Returns true if `lookup` finds the flag on for the user. Without one, any of the token's realms counts, or else the
/// default realm.
pub(crate) fn applies_to_token(
    cx: &mut Context<'_>,
    lookup: fn(&mut Context<'_>, &Action<bool>, PolicyTarget<'_>) -> Result<bool, Stop>,
    action: &Action<bool>,
    user: Option<&KnownUser>,
    token: &TokenV1,
) -> Result<bool, Stop> {
    if let Some(user) = user {
        return lookup(cx, action, PolicyTarget::user(user));
    }
    let holder = TokenHolder::of(cx, action, token)?;
    let default_realm = cx.view.configuration().settings.default_realm().filter(|_| token.realms.is_empty());
    for realm in token.realms.iter().chain(&default_realm) {
        if lookup(cx, action, holder.in_realm(realm))? {
            return Ok(true);
        }
    }
    Ok(false)
}
