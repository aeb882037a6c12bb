//! Enforces token limits during an import, counting tokens that are not yet in the state.

use std::collections::{BTreeMap, BTreeSet};

use crate::context::Context;
use crate::decide::policies::value;
use crate::decide::tokens::enrollment_policies::{TokenPlace, active_tokens, check_owned, realm_is_full};
use crate::decision::Stop;
use crate::policy::Scope;
use crate::policy::catalogue::enrollment::TOKENCOUNT;
use crate::record::{IndexKey, Key, TokenType};
use crate::user::{Owner, RealmName, Serial};

/// The tokens added by part of an import.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Coming {
    /// Number of active tokens added per realm.
    active: BTreeMap<RealmName, usize>,
    /// Tokens added per owner. Tracked only if a policy could limit them.
    owned: BTreeMap<Owner, BTreeMap<Serial, TokenType>>,
}

impl Coming {
    /// Merges in the tokens of another batch.
    pub fn extend(&mut self, other: Self) {
        for (realm, count) in other.active {
            *self.active.entry(realm).or_default() += count;
        }
        for (owner, tokens) in other.owned {
            self.owned.entry(owner).or_default().extend(tokens);
        }
    }

    /// Returns the number of active tokens added to a realm.
    #[must_use]
    pub fn active_in(&self, realm: &RealmName) -> usize {
        self.active.get(realm).copied().unwrap_or_default()
    }
}

/// A token that a row would add.
pub(super) struct Arrival<'t> {
    pub(super) serial: &'t Serial,
    pub(super) token_type: TokenType,
    pub(super) place: &'t TokenPlace,
    pub(super) owner: Option<&'t Owner>,
    /// The realm to which it adds an active token.
    pub(super) active_in: Option<&'t RealmName>,
}

/// The tokens of an owner, including those added by the batch.
#[derive(Default)]
struct Owned {
    serials: BTreeSet<Serial>,
    of_type: BTreeMap<TokenType, usize>,
}

impl Owned {
    fn add(&mut self, serial: Serial, token_type: TokenType) {
        if self.serials.insert(serial) {
            *self.of_type.entry(token_type).or_default() += 1;
        }
    }
}

/// Tracks limits for one batch. Each realm's and owner's existing tokens are counted only once.
pub(super) struct Limits<'a> {
    before: &'a Coming,
    coming: Coming,
    taken: BTreeMap<RealmName, usize>,
    owned: BTreeMap<Owner, Owned>,
    /// Whether any enrollment policy is active.
    are_possible: bool,
}

impl<'a> Limits<'a> {
    /// Creates a tracker that also counts the unstored tokens in `before`.
    pub(super) fn behind(cx: &mut Context<'_>, before: &'a Coming) -> Self {
        let are_possible = cx.view.configuration().policies.has_active(Scope::Enrollment);
        let (taken, owned) = (BTreeMap::new(), BTreeMap::new());
        Self { before, coming: Coming::default(), taken, owned, are_possible }
    }

    /// Counts a token. Fails if that exceeds a realm or owner limit.
    pub(super) fn add(&mut self, cx: &mut Context<'_>, arrival: &Arrival<'_>) -> Result<(), Stop> {
        if !self.are_possible {
            return Ok(());
        }
        if let Some(realm) = arrival.active_in {
            self.check_realm(cx, arrival.place, realm)?;
        }
        if let Some(owner) = arrival.owner {
            self.check_owner(cx, arrival, owner)?;
            let tokens = self.coming.owned.entry(owner.clone()).or_default();
            tokens.insert(arrival.serial.clone(), arrival.token_type);
            let owned = self.owned.entry(owner.clone()).or_default();
            owned.add(arrival.serial.clone(), arrival.token_type);
        }
        if let Some(realm) = arrival.active_in {
            *self.coming.active.entry(realm.clone()).or_default() += 1;
        }
        Ok(())
    }

    fn check_realm(
        &mut self,
        cx: &mut Context<'_>,
        place: &TokenPlace,
        realm: &RealmName,
    ) -> Result<(), Stop> {
        let Some(most) = value(cx, &TOKENCOUNT, place.who(realm))? else { return Ok(()) };
        let taken = match self.taken.get(realm) {
            Some(taken) => *taken,
            None => {
                let taken = active_tokens(cx, realm, &BTreeSet::new()) + self.before.active_in(realm);
                self.taken.insert(realm.clone(), taken);
                taken
            }
        };
        let count = taken + self.coming.active_in(realm) + 1;
        let is_full = i64::try_from(count).unwrap_or(i64::MAX) > most;
        if is_full { Err(realm_is_full(realm, most).into()) } else { Ok(()) }
    }

    fn check_owner(
        &mut self,
        cx: &mut Context<'_>,
        arrival: &Arrival<'_>,
        owner: &Owner,
    ) -> Result<(), Stop> {
        if !self.owned.contains_key(owner) {
            let mut owned = Owned::default();
            for key in cx.view.index(&IndexKey::TokensOfOwner(owner.clone())) {
                let Key::Token(serial) = key else { continue };
                if let Some(token) = cx.view.token(&serial) {
                    owned.add(serial, token.token_type);
                }
            }
            for (serial, token_type) in self.before.owned.get(owner).into_iter().flatten() {
                owned.add(serial.clone(), *token_type);
            }
            self.owned.insert(owner.clone(), owned);
        }
        let Some(owned) = self.owned.get(owner) else { return Ok(()) };
        let more = usize::from(!owned.serials.contains(arrival.serial));
        let of_type = owned.of_type.get(&arrival.token_type).copied().unwrap_or_default();
        check_owned(cx, arrival.place, owned.serials.len() + more, [(arrival.token_type, of_type + more)])
    }

    /// Returns the tokens added by this batch.
    pub(super) fn coming(self) -> Coming {
        self.coming
    }
}
