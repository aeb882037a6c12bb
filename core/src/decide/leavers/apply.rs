//! Commits a batch of planned changes.

use super::rules::{Change, Step, confirm};
use crate::audit::AuditRowV1;
use crate::audit::account::account_of;
use crate::decide::directory::departed::Logins;
use crate::decide::person::departure;
use crate::decide::policy_lookup::realm_of_owner;
use crate::decide::prelude::*;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::tokens::revocation::revoke_inactive;
use crate::decide::tokens::undo_journal;
use crate::record::{LeaverMarkV1, OperationV1, UndoAction};

/// Applies the changes that are still due, and returns their number. A login since the planning saves its token.
#[derive(Clone, Debug)]
pub struct ApplyChanges {
    pub as_of: UnixMillis,
    pub changes: Vec<Change>,
}

impl Request for ApplyChanges {
    type Reply = u64;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<u64, Stop> {
        let candidates: Vec<_> = self.changes.iter().map(|change| change.token.clone()).collect();
        let mut count = 0;
        for change in
            confirm(cx, self.as_of, &candidates)?.changes.iter().filter(|due| self.changes.contains(due))
        {
            let serial = &change.token.serial;
            let mark = key::LeaverMark(serial.clone());
            audit(cx, change);
            match change.step {
                Step::Disable => {
                    revoke_inactive(cx, std::slice::from_ref(serial))?;
                    change_token(cx, serial, |token| token.active = false);
                    cx.view.put(mark, LeaverMarkV1::Disabled(cx.facts.now, change.reason));
                }
                Step::Remove => remove_token(cx, serial),
                Step::Keep => cx.view.delete(mark),
            }
            count += 1;
        }
        for (step, action) in [(Step::Disable, UndoAction::Disable), (Step::Remove, UndoAction::Remove)] {
            let id = format!("leavers-{}-{:x}", step.name(), self.as_of.0).into();
            undo_journal::record_as(cx, &OperationV1 { id, actor: "leavers".into(), resolver: None }, action);
        }
        Ok(count)
    }
}

/// Suspends the tokens of deleted accounts, and puts their OpenID Connect subjects in doubt. Returns false if the resolver is unavailable.
#[derive(Clone, Debug)]
pub struct RecordDepartures {
    pub resolver: ResolverSpec,
    pub unlisted: Vec<UserId>,
}

impl Request for RecordDepartures {
    type Reply = bool;

    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;
    const NEEDS_LONG_TIMEOUT: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let ids = self.unlisted.iter().cloned().collect();
        let Availability::Available(logins) = Logins::look_up(cx, &self.resolver, &ids)? else {
            return Ok(false);
        };
        for id in self.unlisted.iter().filter(|id| logins.get(id).is_none()) {
            departure::record(cx, &Owner { resolver: self.resolver.clone(), user_id: id.clone() }, None);
        }
        Ok(true)
    }
}

fn audit(cx: &mut Context<'_>, change: &Change) {
    let (serial, owner) = (&change.token.serial, &change.token.owner);
    let Some(token) = cx.view.token(serial) else { return };
    let realm = realm_of_owner(cx, &token, owner);
    cx.rows.push(AuditRowV1 {
        success: true,
        serial: serial.as_str().into(),
        token_type: token.token_type.stored_name().into(),
        user: change.login.as_deref().or(change.former_login.as_deref()).unwrap_or_default().into(),
        account: account_of(owner),
        realm: realm.as_ref().map_or("", RealmName::as_str).into(),
        action_detail: if change.step == Step::Keep { "the owner is back" } else { change.reason.name() }
            .into(),
        info: format!("user ID {} in resolver {}", owner.user_id, name_of(&owner.resolver)).into(),
        ..AuditRowV1::default()
    });
}
