//! Counts tokens and their owners by state, type and realm.

use crate::policy::NO_REALM;

use crate::decide::prelude::*;
use crate::decide::rights::granted_realms;
use crate::record::{OwnerHead, TokenHead};
use crate::state::stored_tokens;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct TokenStatus {
    /// Count enrolled owners instead of tokens.
    users: bool,
    active: Option<bool>,
    assigned: Option<bool>,
}

impl TokenStatus {
    pub const TOTAL: Self = Self { users: false, active: None, assigned: None };
    pub const USERS: Self = Self { users: true, active: None, assigned: None };

    /// Every state that can be requested.
    pub const ALL: [Self; 10] = [
        Self::TOTAL,
        Self::USERS,
        Self::new(Some(true), None),
        Self::new(Some(false), None),
        Self::new(None, Some(true)),
        Self::new(None, Some(false)),
        Self::new(Some(true), Some(true)),
        Self::new(Some(true), Some(false)),
        Self::new(Some(false), Some(true)),
        Self::new(Some(false), Some(false)),
    ];

    const fn new(active: Option<bool>, assigned: Option<bool>) -> Self {
        Self { users: false, active, assigned }
    }

    /// Parses `total`, `total users`, or one or two of `active`, `inactive`, `assigned`, `unassigned` joined by `&`, in
    /// either order.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let mut words: Vec<&str> = text.split('&').map(str::trim).collect();
        words.sort_by_key(|word| word.ends_with("assigned"));
        let name = words.join("&");
        Self::ALL.into_iter().find(|status| status.name() == name)
    }

    /// Returns true if `text` combines mutually exclusive states, such as `active&inactive`.
    #[must_use]
    pub fn is_contradictory(text: &str) -> bool {
        let words: Vec<&str> = text.split('&').map(str::trim).collect();
        let has = |both: [&str; 2]| both.iter().all(|one| words.contains(one));
        words.iter().all(|word| !word.starts_with("total") && Self::parse(word).is_some())
            && (has(["active", "inactive"]) || has(["assigned", "unassigned"]))
    }

    /// Returns the canonical name, with `active` or `inactive` first.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match (self.users, self.active, self.assigned) {
            (true, _, _) => "total users",
            (false, None, None) => "total",
            (false, Some(true), None) => "active",
            (false, Some(false), None) => "inactive",
            (false, None, Some(true)) => "assigned",
            (false, None, Some(false)) => "unassigned",
            (false, Some(true), Some(true)) => "active&assigned",
            (false, Some(true), Some(false)) => "active&unassigned",
            (false, Some(false), Some(true)) => "inactive&assigned",
            (false, Some(false), Some(false)) => "inactive&unassigned",
        }
    }

    fn matches(self, token: &TokenHead<'_>) -> bool {
        self.active.is_none_or(|active| active == token.active)
            && self.assigned.is_none_or(|assigned| assigned == token.owner.is_some())
    }
}

pub type Counts = BTreeMap<TokenStatus, u64>;

#[derive(Debug, Default)]
pub(crate) struct TokenCounter {
    tokens: Counts,
    owners: BTreeSet<Owner>,
}

impl TokenCounter {
    pub(crate) fn add(
        &mut self,
        statuses: &BTreeSet<TokenStatus>,
        token: &TokenHead<'_>,
        awaits_setup: bool,
    ) {
        for status in statuses {
            if status.users {
                self.owners.extend(token.owner.filter(|_| !awaits_setup).map(OwnerHead::to_owner));
            } else if status.matches(token) {
                *self.tokens.entry(*status).or_default() += 1;
            }
        }
    }

    /// Returns the count for each requested status, including zeros.
    pub(crate) fn counts(self, statuses: &BTreeSet<TokenStatus>) -> Counts {
        let users = u64::try_from(self.owners.len()).unwrap_or(u64::MAX);
        let number = |status: &TokenStatus| {
            if status.users { users } else { self.tokens.get(status).copied().unwrap_or_default() }
        };
        statuses.iter().map(|status| (*status, number(status))).collect()
    }
}

/// Returns true if a token is counted under a realm, or under [`NO_REALM`].
pub(crate) fn is_in_realm(token: &TokenHead<'_>, realm: &RealmName) -> bool {
    token.realms.contains(&realm.as_str().into()) || (token.realms.is_empty() && realm.as_str() == NO_REALM)
}

type TokenVisitor<'a> = &'a mut dyn FnMut(&str, &TokenHead<'_>);

pub(crate) fn for_each_token_in_realm(state: &dyn StateRead, realm: &RealmName, visit: TokenVisitor<'_>) {
    if realm.as_str() == NO_REALM {
        return state.for_each_token(|serial, token| {
            if token.realms.is_empty() {
                visit(serial, token);
            }
        });
    }
    for (serial, token) in stored_tokens(state, state.index(&IndexKey::TokensInRealm(realm.clone())).1) {
        visit(serial.as_str(), &TokenHead::from(&*token));
    }
}

/// Counts the tokens that the administrator may list.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CountTokenTypes;

impl Request for CountTokenTypes {
    type Reply = BTreeMap<TokenType, u64>;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<Self::Reply, Stop> {
        let granted = granted_realms(cx, &[])?;
        let mut counts = BTreeMap::new();
        if !granted.is_empty() {
            cx.view.untracked_state().for_each_token(|_, token| {
                if granted.covers_token_head(token) {
                    *counts.entry(token.token_type).or_default() += 1;
                }
            });
        }
        Ok(counts)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_names_round_trip() {
        for status in TokenStatus::ALL {
            assert_eq!(TokenStatus::parse(status.name()), Some(status));
        }
        assert_eq!(TokenStatus::parse("unassigned&active"), TokenStatus::parse(" active & unassigned "));
        for unknown in ["", "all", "active&inactive", "active&active", "total&active", "Active", "active&"] {
            assert_eq!(TokenStatus::parse(unknown), None, "{unknown}");
        }
    }
}
