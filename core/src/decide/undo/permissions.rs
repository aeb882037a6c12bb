//! Who may see and undo a change.

use crate::decide::prelude::*;
use crate::decide::rights::reach::Reach;
use crate::decide::rights::{GrantedRealms, granted_realms};
use crate::decision::facts::Administrator;
use crate::policy::catalogue::admin;
use crate::record::{UndoAction, UndoEntryV1};

pub(super) struct Permissions {
    caller: Option<Administrator>,
    pub(super) show: GrantedRealms,
    remove: GrantedRealms,
    disable: GrantedRealms,
    enable: GrantedRealms,
    unassign: GrantedRealms,
    assign: GrantedRealms,
    set_realms: GrantedRealms,
    import: GrantedRealms,
}

impl Permissions {
    pub(super) fn load(cx: &mut Context<'_>) -> Result<Self, Stop> {
        Ok(Self {
            caller: cx.facts.caller.administrator.clone(),
            show: granted_realms(cx, &[admin::SHOW.name])?,
            remove: granted_realms(cx, &[admin::REMOVE.name])?,
            disable: granted_realms(cx, &[admin::DISABLE.name])?,
            enable: granted_realms(cx, &[admin::ENABLE.name])?,
            unassign: granted_realms(cx, &[admin::UNASSIGN.name])?,
            assign: granted_realms(cx, &[admin::ASSIGN.name])?,
            set_realms: granted_realms(cx, &[admin::MANAGE_TOKEN.name])?,
            import: granted_realms(cx, &[admin::IMPORT.name])?,
        })
    }

    pub(super) const fn for_action(&self, action: UndoAction) -> &GrantedRealms {
        match action {
            UndoAction::Remove => &self.remove,
            UndoAction::Disable => &self.disable,
            UndoAction::Unassign => &self.unassign,
            UndoAction::Reassign => &self.assign,
            UndoAction::SetRealms => &self.set_realms,
            UndoAction::Replace => &self.import,
        }
    }

    pub(super) fn may_undo_anything(&self) -> bool {
        UndoAction::ALL.into_iter().any(|action| !self.for_action(action).is_empty())
    }

    pub(super) fn may_see(&self, entry: &UndoEntryV1) -> bool {
        self.show.covers_token(&entry.token)
            || (self.is_own(entry) && self.for_action(entry.action).covers_token(&entry.token))
    }

    /// `current` is the token as it is now, unless it was removed.
    pub(super) fn may_undo(&self, entry: &UndoEntryV1, current: Option<&TokenV1>) -> bool {
        let (granted, kept) = (self.for_action(entry.action), &entry.token);
        let covers_move = current.filter(|current| current.realms != kept.realms).is_none_or(|current| {
            granted.covers_token(current)
                && current.realms.iter().chain(&kept.realms).all(|realm| granted.has_realm(realm))
        });
        covers_move && self.required(entry).iter().all(|granted| granted.covers_token(kept))
    }

    /// Returns true if the caller may undo the change in all the realms that this would affect.
    pub(super) fn covers(&self, entry: &UndoEntryV1, affected: &Reach) -> bool {
        self.required(entry)
            .iter()
            .all(|granted| affected.require(entry.action.name(), granted, &entry.serial).is_ok())
    }

    fn required(&self, entry: &UndoEntryV1) -> [&GrantedRealms; 2] {
        let (granted, kept) = (self.for_action(entry.action), &entry.token);
        // Otherwise the permission to take access away would also give back what others have taken away.
        let opposite = match entry.action {
            UndoAction::Disable => &self.enable,
            UndoAction::Remove | UndoAction::Unassign | UndoAction::Replace if kept.owner.is_some() => {
                &self.assign
            }
            UndoAction::Remove
            | UndoAction::Unassign
            | UndoAction::Reassign
            | UndoAction::SetRealms
            | UndoAction::Replace => granted,
        };
        [granted, if self.is_own(entry) { granted } else { opposite }]
    }

    fn is_own(&self, entry: &UndoEntryV1) -> bool {
        let operation = &entry.operation;
        self.caller.as_ref().is_some_and(|caller| {
            *caller.login == *operation.actor && operation.resolver.as_ref() == Some(&caller.resolver)
        })
    }
}
