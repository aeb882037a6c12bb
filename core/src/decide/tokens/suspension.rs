//! Ends the suspension of a token that is no longer the leaver's.

use super::revocation::has_new_credential;
use crate::context::Context;
use crate::context::view::TokenChange;
use crate::decide::person::departure;

/// Covers tokens that are removed, given to someone else or enrolled again.
pub(crate) fn follow_writes(cx: &mut Context<'_>) {
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let is_kept = before.zip(after).is_some_and(|(before, after)| {
            (before.owner == after.owner || cx.intent.is_move())
                && !has_new_credential(cx, &serial, &before, &after)
        });
        if !is_kept {
            departure::end(cx, &serial);
        }
    }
}
