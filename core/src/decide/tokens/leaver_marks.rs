//! Restarts a token's idle time when it is assigned, enabled, re-enrolled or restored. Otherwise a token that spent a
//! year in stock would count as unused on its first day, and the leavers job would override an administrator.

use super::revocation::has_new_credential;
use crate::context::view::TokenChange;
use crate::decide::prelude::*;
use crate::decide::usage::idle::stored_mark;
use crate::decide::usage::last_access::precision_seconds;
use crate::record::LeaverMarkV1;

pub(crate) fn update_marks(cx: &mut Context<'_>) {
    let now = cx.facts.now;
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let mark = match (before, after.filter(|token| token.owner.is_some())) {
            (_, None) => None,
            (None, Some(after)) => {
                (after.created_at.seconds() < now.seconds()).then_some(LeaverMarkV1::Imported(now))
            }
            (Some(before), Some(after)) => {
                let is_enabled = after.active && !before.active;
                if !is_enabled
                    && before.owner == after.owner
                    && !has_new_credential(cx, &serial, &before, &after)
                {
                    continue;
                }
                Some(LeaverMarkV1::Issued(now))
            }
        };
        // While logins are not recorded, no mark is needed: idle times start when recording does.
        if let Some(mark) = mark
            && precision_seconds(&cx.view.configuration().settings).is_some()
        {
            cx.view.put(key::LeaverMark(serial), mark);
        } else if stored_mark(cx.view.untracked_state(), serial.as_str()).is_some() {
            cx.view.delete(Key::LeaverMark(serial));
        }
    }
}
