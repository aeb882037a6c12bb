//! Checks the token limits for a batch of restored tokens, counting those restored earlier in the batch.

use std::collections::{BTreeMap, BTreeSet};

use super::outcome::SkipReason;
use crate::context::Context;
use crate::decide::directory::{UserLookup, resolver_ref, user_by_id};
use crate::decide::enrollment::policies::{EnrollmentScope, check_owner_token_limits, count_active_tokens};
use crate::decide::policy_lookup::value;
use crate::decision::facts::Question;
use crate::decision::{Refusal, Stop};
use crate::policy::Scope;
use crate::policy::catalogue::enrollment::TOKENCOUNT;
use crate::record::{IndexKey, TokenV1};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::state::serials;
use crate::user::{Owner, RealmName, Serial};

const CONCURRENT_LOOKUPS: usize = 16;

pub(super) struct Limits<'a> {
    batch: &'a BTreeSet<Serial>,
    /// The active tokens outside the batch. Counting them reads the whole realm, so it is done once.
    other_active_tokens: BTreeMap<RealmName, usize>,
}

fn has_policies(cx: &mut Context<'_>) -> bool {
    cx.view.configuration().policies.has_active_policy(Scope::Enrollment)
}

impl<'a> Limits<'a> {
    /// Looks up the owners in advance. Otherwise the batch would be decided again after each lookup.
    pub(super) fn load(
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

    pub(super) fn check(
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
