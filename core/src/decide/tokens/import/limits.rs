//! Enforces token limits during an import, counting tokens that are not yet in the state.

use crate::decide::enrollment::policies::{
    EnrollmentScope, check_owner_token_limits, count_active_tokens, is_far_from_limit, realm_full_error,
};
use crate::decide::policy_lookup::value;
use crate::decide::prelude::*;
use crate::policy::catalogue::enrollment::TOKENCOUNT;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AddedTokens {
    /// Number of active tokens added per realm.
    active: BTreeMap<RealmName, usize>,
    /// Tokens added per owner. Tracked only if a policy might limit the number of tokens per user.
    tokens_by_owner: BTreeMap<Owner, BTreeMap<Serial, TokenType>>,
}

impl AddedTokens {
    pub fn extend(&mut self, other: Self) {
        for (realm, count) in other.active {
            *self.active.entry(realm).or_default() += count;
        }
        for (owner, tokens) in other.tokens_by_owner {
            self.tokens_by_owner.entry(owner).or_default().extend(tokens);
        }
    }

    #[must_use]
    pub fn active_count(&self, realm: &RealmName) -> usize {
        self.active.get(realm).copied().unwrap_or_default()
    }
}

pub(super) struct IncomingToken<'t> {
    pub(super) serial: &'t Serial,
    pub(super) token_type: TokenType,
    pub(super) policy_scope: &'t EnrollmentScope,
    pub(super) owner: Option<&'t Owner>,
    pub(super) active_realm: Option<&'t RealmName>,
}

/// The tokens of an owner, including those added by the batch.
#[derive(Default)]
struct OwnerTokens {
    serials: BTreeSet<Serial>,
    type_counts: BTreeMap<TokenType, usize>,
}

impl OwnerTokens {
    fn add(&mut self, serial: Serial, token_type: TokenType) {
        if self.serials.insert(serial) {
            *self.type_counts.entry(token_type).or_default() += 1;
        }
    }
}

/// Tracks limits for one batch. Each realm's and owner's existing tokens are counted only once.
pub(super) struct Limits<'a> {
    added_by_earlier_batches: &'a AddedTokens,
    added: AddedTokens,
    existing_counts: BTreeMap<RealmName, usize>,
    tokens_by_owner: BTreeMap<Owner, OwnerTokens>,
    /// Whether any enrollment policy is active.
    has_policies: bool,
}

impl<'a> Limits<'a> {
    /// Creates a tracker. `before` holds tokens from earlier batches that count toward the limits but are not stored.
    pub(super) fn new(cx: &mut Context<'_>, before: &'a AddedTokens) -> Self {
        let has_policies = cx.view.configuration().policies.has_active_policy(Scope::Enrollment);
        Self {
            added_by_earlier_batches: before,
            added: AddedTokens::default(),
            existing_counts: BTreeMap::new(),
            tokens_by_owner: BTreeMap::new(),
            has_policies,
        }
    }

    /// Counts a token. Fails if that exceeds a realm or owner limit.
    pub(super) fn add(&mut self, cx: &mut Context<'_>, incoming: &IncomingToken<'_>) -> Result<(), Stop> {
        if !self.has_policies {
            return Ok(());
        }
        if let Some(realm) = incoming.active_realm {
            self.check_realm(cx, incoming.policy_scope, realm)?;
        }
        if let Some(owner) = incoming.owner {
            self.check_owner(cx, incoming, owner)?;
            let tokens = self.added.tokens_by_owner.entry(owner.clone()).or_default();
            tokens.insert(incoming.serial.clone(), incoming.token_type);
            let owned = self.tokens_by_owner.entry(owner.clone()).or_default();
            owned.add(incoming.serial.clone(), incoming.token_type);
        }
        if let Some(realm) = incoming.active_realm {
            *self.added.active.entry(realm.clone()).or_default() += 1;
        }
        Ok(())
    }

    fn check_realm(
        &mut self,
        cx: &mut Context<'_>,
        policy_scope: &EnrollmentScope,
        realm: &RealmName,
    ) -> Result<(), Stop> {
        let Some(max) = value(cx, &TOKENCOUNT, policy_scope.subject(realm))? else { return Ok(()) };
        let added = self.added_by_earlier_batches.active_count(realm) + self.added.active_count(realm) + 1;
        if is_far_from_limit(cx, realm, added, max) {
            return Ok(());
        }
        let existing = self.existing_counts.entry(realm.clone());
        let count = *existing.or_insert_with(|| count_active_tokens(cx, realm, &BTreeSet::new())) + added;
        let is_full = i64::try_from(count).unwrap_or(i64::MAX) > max;
        if is_full { Err(realm_full_error(realm, max).into()) } else { Ok(()) }
    }

    fn check_owner(
        &mut self,
        cx: &mut Context<'_>,
        incoming: &IncomingToken<'_>,
        owner: &Owner,
    ) -> Result<(), Stop> {
        let owned = self.tokens_by_owner.entry(owner.clone()).or_insert_with(|| {
            let mut owned = OwnerTokens::default();
            cx.view.owned_tokens(owner).for_each(|(serial, token)| owned.add(serial, token.token_type));
            let earlier = self.added_by_earlier_batches.tokens_by_owner.get(owner).into_iter().flatten();
            earlier.for_each(|(serial, token_type)| owned.add(serial.clone(), *token_type));
            owned
        });
        let extra = usize::from(!owned.serials.contains(incoming.serial));
        let type_count = owned.type_counts.get(&incoming.token_type).copied().unwrap_or_default();
        check_owner_token_limits(
            cx,
            incoming.policy_scope,
            owned.serials.len() + extra,
            [(incoming.token_type, type_count + extra)],
        )
    }

    pub(super) fn into_added_tokens(self) -> AddedTokens {
        self.added
    }
}
