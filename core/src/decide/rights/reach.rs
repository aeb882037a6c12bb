//! The realms in which a token works.

use super::{GrantedRealms, permission_denied};
use crate::context::view::TokenChange;
use crate::decide::prelude::*;

/// No realm name contains a colon, so creating the realm again does not revive its former tokens.
const DELETED_PREFIX: &str = "deleted:";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// Includes realms that are created later, but not that of the administrators. A token stores this as an empty list.
    AllRealms,
    Realms(BTreeSet<RealmName>),
}

impl Reach {
    pub(crate) const NOWHERE: Self = Self::Realms(BTreeSet::new());

    /// Returns where a token works while it is enabled.
    pub(crate) fn of(token: &TokenV1) -> Self {
        Self::of_realms(&token.realms)
    }

    pub(crate) fn of_realms(realms: &[RealmName]) -> Self {
        if realms.is_empty() { Self::AllRealms } else { Self::Realms(realms.iter().cloned().collect()) }
    }

    pub(crate) fn includes(&self, other: &Self) -> bool {
        match other {
            Self::AllRealms => *self == Self::AllRealms,
            Self::Realms(realms) => realms.iter().all(|realm| self.contains(realm)),
        }
    }

    pub(crate) fn contains(&self, realm: &RealmName) -> bool {
        match self {
            Self::AllRealms => realm.as_str() != ADMIN_REALM,
            Self::Realms(realms) => realms.contains(realm),
        }
    }

    pub(crate) fn union(self, other: Self) -> Self {
        let (Self::Realms(mut realms), Self::Realms(others)) = (self, other) else { return Self::AllRealms };
        realms.extend(others);
        Self::Realms(realms)
    }

    /// Fails unless `granted`, the realms in which the caller has the permission `action`, includes all these realms.
    pub(crate) fn require(&self, action: &str, granted: &GrantedRealms, serial: &Serial) -> Result<(), Stop> {
        let missing = match self {
            Self::AllRealms => (*granted != GrantedRealms::Everywhere).then(|| "all realms (*)".to_owned()),
            Self::Realms(realms) => {
                realms.iter().find(|realm| !granted.has_realm(realm)).map(|realm| format!("realm {realm}"))
            }
        };
        missing.map_or(Ok(()), |missing| {
            Err(permission_denied(action, &format!("{missing}, where token {serial} is valid")))
        })
    }
}

/// Returns the name that replaces an assigned token's last realm when that realm is deleted.
pub(crate) fn placeholder_for(deleted: &RealmName) -> RealmName {
    format!("{DELETED_PREFIX}{deleted}").into()
}

pub(crate) fn is_placeholder(realm: &RealmName) -> bool {
    realm.as_str().starts_with(DELETED_PREFIX)
}

/// Rejects writes that widen an assigned token's reach as a side effect, whoever makes them.
pub(crate) fn check_widening(cx: &Context<'_>) -> Result<(), Stop> {
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let Some(after) = after.filter(|token| token.owner.is_some()) else { continue };
        let was_active = before.as_ref().is_some_and(|token| token.active);
        let was_limited = before.is_some_and(|token| token.owner == after.owner && !token.realms.is_empty());
        let problem = if after.active && !was_active && after.realms.iter().any(is_placeholder) {
            text!(error_realm_token_serial_deleted, serial)
        } else if was_limited && after.realms.is_empty() && !may_clear_realms(cx) {
            text!(error_token_serial_would_become, serial)
        } else {
            continue;
        };
        return Err(Refusal::Invalid(problem).into());
    }
    Ok(())
}

fn may_clear_realms(cx: &Context<'_>) -> bool {
    if let Intent::Replacement(replaced) = &cx.intent {
        return cx.view.untracked_state().stored_token(replaced).is_some_and(|token| token.realms.is_empty());
    }
    matches!(cx.intent, Intent::AllRealms | Intent::Undo)
}
