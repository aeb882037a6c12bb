//! Notices changes after which a token's earlier changes must no longer be undone.
//!
//! The check looks at the writes of every decision, so that it also covers requests added later.

use crate::context::view::TokenChange;
use crate::decide::prelude::*;
use crate::decide::tokens::owner_notices::has_new_pin;
use crate::decide::tokens::revocation::has_new_credential;
use crate::decide::tokens::undo_journal::{entries_of, supersede, supersede_except_seeds};
use crate::record::UndoAction;

pub(crate) fn supersede_entries(cx: &mut Context<'_>) {
    let changes = cx.view.token_changes();
    if changes.is_empty() {
        return;
    }
    let journaled = journaled_serials(cx);
    for TokenChange { serial, before, after } in changes {
        if journaled.contains(&serial) {
            continue;
        }
        let entries = entries_of(cx, &serial);
        if entries.is_empty() {
            continue;
        }
        let keeps_pin =
            entries.iter().any(|entry| entry.action.changes_owner() || entry.action == UndoAction::Replace);
        let Some((before, after)) = before.zip(after).filter(|(before, after)| {
            (&before.owner, &before.realms) == (&after.owner, &after.realms)
                && !has_new_credential(cx, &serial, before, after)
        }) else {
            supersede(cx, &serial);
            continue;
        };
        let is_new_pin = keeps_pin && has_new_pin(cx, &serial, &before, &after);
        if is_new_pin || before.active != after.active {
            supersede_except_seeds(cx, &serial, is_new_pin);
        }
    }
}

/// Returns the tokens whose change the request has already accounted for, by adding or removing an entry.
fn journaled_serials(cx: &mut Context<'_>) -> BTreeSet<Serial> {
    let (keys, state) = (cx.view.written::<key::Undo>(), cx.view.untracked_state());
    let entries = keys.iter().filter_map(|key| state.stored(key).xor(cx.view.get(key)));
    entries.map(|entry| entry.serial.clone()).collect()
}
