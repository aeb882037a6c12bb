//! Decides whether a token may be put back into an earlier state.

use super::outcome::SkipReason;
use super::permissions::Permissions;
use crate::decide::directory::{UserLookup, resolver_ref, user_by_id};
use crate::decide::enrollment::policies::{
    EnrollmentScope, check_owner_token_limits, count_active_tokens, is_far_from_limit,
};
use crate::decide::policy_lookup::value;
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::rights::reach::is_placeholder;
use crate::decide::rights::token_effects::affected_realms;
use crate::decide::rights::{has_all_rights, protected_owners};
use crate::decide::tokens::undo_journal::entries_of;
use crate::policy::catalogue::enrollment::TOKENCOUNT;
use crate::record::UndoEntryV1;
use crate::record::token_info::FORWARD_SERIAL;
use crate::state::{serials, stored_tokens};

pub(super) struct Eligibility<'a> {
    pub(super) permissions: &'a Permissions,
    batch: &'a BTreeSet<Serial>,
    protected: BTreeSet<Serial>,
    limits: Limits<'a>,
    forwards: ForwardTokens,
}

impl<'a> Eligibility<'a> {
    pub(super) fn load(
        cx: &mut Context<'_>,
        permissions: &'a Permissions,
        batch: &'a BTreeSet<Serial>,
        former_owners: &BTreeSet<Owner>,
    ) -> Result<Self, Stop> {
        let limits = Limits::load(cx, batch, former_owners)?;
        Ok(Self {
            permissions,
            batch,
            protected: protected_serials(cx, batch)?,
            limits,
            forwards: ForwardTokens::default(),
        })
    }

    /// Returns the reason why `current` must not be replaced with `restored`, if there is one.
    pub(super) fn check(
        &mut self,
        cx: &mut Context<'_>,
        entry: &UndoEntryV1,
        current: Option<&TokenV1>,
        restored: &TokenV1,
    ) -> Result<Option<SkipReason>, Stop> {
        let configuration = cx.view.configuration();
        let has_resolver = |owner: &Owner| {
            is_local_admin_resolver(&owner.resolver) || configuration.sources.contains_key(&owner.resolver)
        };
        let granted = self.permissions.for_action(entry.action);
        let affected = affected_realms(cx, &self.forwards, &entry.serial, current, Some(restored));
        let reason = if !self.permissions.may_undo(entry, current)
            || !self.permissions.covers(entry, &affected)
            || cx.view.forward_target(&entry.token).is_some_and(|(_, target)| !granted.covers_token(&target))
        {
            SkipReason::NotAllowed
        } else if self.protected.contains(&entry.serial) {
            SkipReason::ProtectedAccount
        } else if !restored.realms.iter().all(|realm| {
            configuration.realms.contains_key(realm) || (is_placeholder(realm) && !restored.active)
        }) || !restored.owner.as_ref().is_none_or(has_resolver)
        {
            SkipReason::RealmMissing
        } else if current.is_none() && restored.token_type == TokenType::Forward {
            SkipReason::ForwardToken
        } else if current.is_none() && self.is_registered(cx, restored) {
            SkipReason::DuplicatePasskey
        } else {
            return self.limits.check(cx, current, restored);
        };
        Ok(Some(reason))
    }

    fn is_registered(&self, cx: &mut Context<'_>, restored: &TokenV1) -> bool {
        let Some(id) = restored.credential_id() else { return false };
        !cx.view.index(&IndexKey::TokensWithCredential(id.into())).is_empty()
            || self
                .batch
                .iter()
                .filter_map(|serial| cx.view.token(serial))
                .any(|token| token.credential_id() == Some(id))
    }
}

/// Returns the tokens that an administrator who has a permission that the caller lacks can use, or could use before.
///
/// The escalation guard would reject the whole batch because of one such token, and it does not know former owners.
pub(super) fn protected_serials(
    cx: &mut Context<'_>,
    batch: &BTreeSet<Serial>,
) -> Result<BTreeSet<Serial>, Stop> {
    if has_all_rights(cx)? {
        return Ok(BTreeSet::new());
    }
    let mut users: Vec<(Serial, Option<Owner>)> = Vec::new();
    for serial in batch {
        users.push((serial.clone(), cx.view.token(serial).and_then(|token| token.owner.clone())));
        for entry in entries_of(cx, serial) {
            users.push((serial.clone(), entry.token.owner.clone()));
            users.extend(
                cx.view
                    .forward_target(&entry.token)
                    .map(|(_, target)| (serial.clone(), target.owner.clone())),
            );
        }
    }
    for (_, token) in
        stored_tokens(cx.view.untracked_state(), cx.view.index(&IndexKey::TokensOfType(TokenType::Forward)))
    {
        if let Some(target) = token_info::text(&token.info, FORWARD_SERIAL).map(Serial::from)
            && batch.contains(&target)
        {
            users.push((target, token.owner.clone()));
        }
    }
    let owners = users.iter().filter_map(|(_, owner)| owner.clone()).collect();
    let caller = cx.facts.caller;
    let protected = protected_owners(cx, caller.administrator.as_ref(), &owners)?;
    users.retain(|(_, owner)| owner.as_ref().is_some_and(|owner| protected.contains(owner)));
    Ok(users.into_iter().map(|(serial, _)| serial).collect())
}

const CONCURRENT_LOOKUPS: usize = 16;

/// Checks the token limits, counting the tokens that were restored earlier in the batch.
struct Limits<'a> {
    batch: &'a BTreeSet<Serial>,
    /// The active tokens outside the batch. Counting them reads the whole realm, so it is done once.
    other_active_tokens: BTreeMap<RealmName, usize>,
}

fn has_policies(cx: &mut Context<'_>) -> bool {
    cx.view.configuration().policies.has_active_policy(Scope::Enrollment)
}

impl<'a> Limits<'a> {
    /// Looks up the owners in advance. Otherwise the batch would be decided again after each lookup.
    fn load(
        cx: &mut Context<'_>,
        batch: &'a BTreeSet<Serial>,
        owners: &BTreeSet<Owner>,
    ) -> Result<Self, Stop> {
        if has_policies(cx) {
            let external = owners.iter().filter(|owner| !is_local_admin_resolver(&owner.resolver));
            let question = |owner: &Owner| {
                let resolver = resolver_ref(cx, &owner.resolver)?;
                Some(Question::UserById { resolver, user_id: owner.user_id.clone() })
            };
            let questions: Vec<Question> = external.filter_map(question).collect();
            for chunk in questions.chunks(CONCURRENT_LOOKUPS) {
                cx.ask_all(chunk.to_vec())?;
            }
        }
        Ok(Self { batch, other_active_tokens: BTreeMap::new() })
    }

    fn check(
        &mut self,
        cx: &mut Context<'_>,
        current: Option<&TokenV1>,
        restored: &TokenV1,
    ) -> Result<Option<SkipReason>, Stop> {
        if !has_policies(cx) {
            return Ok(None);
        }
        if let Some(owner) = &restored.owner
            && matches!(user_by_id(cx, owner)?, UserLookup::Unavailable(_))
        {
            return Ok(Some(SkipReason::ResolverUnavailable));
        }
        let scope = EnrollmentScope::for_token(cx, restored)?;
        if let Some(owner) = &restored.owner {
            let is_new_owner = current.is_none_or(|current| current.owner != restored.owner);
            if is_new_owner && self.is_owner_full(cx, &scope, owner, restored)? {
                return Ok(Some(SkipReason::TokenLimit));
            }
        }
        for realm in &restored.realms {
            let is_added = restored.active && !current.is_some_and(|current| is_active_in(current, realm));
            if is_added && self.is_realm_full(cx, &scope, realm)? {
                return Ok(Some(SkipReason::TokenLimit));
            }
        }
        Ok(None)
    }

    fn is_owner_full(
        &self,
        cx: &mut Context<'_>,
        scope: &EnrollmentScope,
        owner: &Owner,
        restored: &TokenV1,
    ) -> Result<bool, Stop> {
        let stored: Vec<_> = serials(cx.view.index(&IndexKey::TokensOfOwner(owner.clone()))).collect();
        let (mut total, mut same_type) = (1, 1);
        for serial in stored.iter().filter(|serial| !self.batch.contains(*serial)).chain(self.batch) {
            if let Some(token) = cx.view.token(serial).filter(|token| token.owner.as_ref() == Some(owner)) {
                total += 1;
                same_type += usize::from(token.token_type == restored.token_type);
            }
        }
        match check_owner_token_limits(cx, scope, total, [(restored.token_type, same_type)]) {
            Err(Stop::Refuse(Refusal::TooManyTokens(_) | Refusal::TooManyTokensOfType(_))) => Ok(true),
            result => result.map(|()| false),
        }
    }

    fn is_realm_full(
        &mut self,
        cx: &mut Context<'_>,
        scope: &EnrollmentScope,
        realm: &RealmName,
    ) -> Result<bool, Stop> {
        let Some(max) = value(cx, &TOKENCOUNT, scope.subject(realm))? else { return Ok(false) };
        let batch = self.batch;
        if is_far_from_limit(cx, realm, batch.len() + 1, max) {
            return Ok(false);
        }
        let others = *self
            .other_active_tokens
            .entry(realm.clone())
            .or_insert_with(|| count_active_tokens(cx, realm, batch));
        let tokens = batch.iter().filter_map(|serial| cx.view.token(serial));
        let count = others + tokens.filter(|token| is_active_in(token, realm)).count();
        Ok(i64::try_from(count).unwrap_or(i64::MAX) >= max)
    }
}

fn is_active_in(token: &TokenV1, realm: &RealmName) -> bool {
    token.active && token.realms.contains(realm)
}
