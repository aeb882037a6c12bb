//! Decides whether a token may be put back into an earlier state.

use std::collections::BTreeSet;

use super::limits::Limits;
use super::outcome::SkipReason;
use super::permissions::Permissions;
use crate::context::Context;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::rights::reach::is_placeholder;
use crate::decide::rights::token_effects::affected_realms;
use crate::decide::rights::{has_all_rights, protected_owners};
use crate::decide::tokens::undo_journal::entries_of;
use crate::decision::Stop;
use crate::record::token_info::{self, FORWARD_SERIAL};
use crate::record::{IndexKey, TokenType, TokenV1, UndoEntryV1};
use crate::resolver::resolver_name::is_local_admin_resolver;
use crate::state::stored_tokens;
use crate::user::{Owner, Serial};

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
