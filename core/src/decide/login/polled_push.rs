//! Counts a confirmed push as one login, whether the client learns of it by polling, by a final check or by both.
//!
//! A poll must leave the confirmation for the final check. The first poll that sees it therefore stores a marker.

use crate::decide::challenge;
use crate::decide::prelude::*;
use crate::record::ReplyV1;
use crate::token::PhoneStatus;

/// The keys of real replies are hexadecimal, so no client can ask for this one.
fn marker_key(id: &TransactionId) -> key::Reply {
    key::Reply(format!("polled {id}").into())
}

pub(super) fn was_reported(cx: &mut Context<'_>, id: &TransactionId) -> bool {
    cx.view.get(&marker_key(id)).is_some()
}

/// Returns true if the challenge is a confirmed push that no poll or check has reported yet.
pub(super) fn report(cx: &mut Context<'_>, id: &TransactionId) -> Result<bool, Stop> {
    let Some(found) = challenge::find_by_transaction(cx, id.as_str()).pop() else { return Ok(false) };
    let status = TokenType::Push.rules().poll_phone(cx.facts.keyring, &found.record, "");
    if !matches!(status, Ok(PhoneStatus::Accepted(_))) || was_reported(cx, id) {
        return Ok(false);
    }
    let request = cx.facts.keyring.hash_pin(id.as_str(), cx.random.bytes())?;
    cx.view.put(marker_key(id), ReplyV1::marker(request, found.record.expires_at));
    Ok(true)
}
