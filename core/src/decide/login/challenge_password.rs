//! Ends a challenge when the directory password that opened it changes, because its answer comes without the password.
//!
//! The login that opens it leaves a marker with a keyed hash of what the directory reports about the password.

use super::verdict::Verdict;
use crate::decide::challenge::forwarded;
use crate::decide::prelude::*;
use crate::decide::stored::session_check::{ask_password_version, password_version};
use crate::decision::facts::Answer;
use crate::record::ReplyV1;

/// The keys of real replies are hexadecimal, so no client can ask for this one.
fn marker_key(transaction: &str) -> key::Reply {
    key::Reply(format!("password of {}", forwarded::origin_id(transaction)).into())
}

/// Leaves the marker if the directory has accepted a password, and the verdict is a challenge, here or on another server.
pub(super) fn remember(cx: &mut Context<'_>, verdict: &Verdict) -> Result<(), Stop> {
    let is_accepted = |(question, answer): &(Question, Answer)| {
        matches!((question, answer), (Question::CheckPassword { .. }, Answer::Verdict(true)))
    };
    if !cx.facts.answers.iter().any(is_accepted) {
        return Ok(());
    }
    let own = verdict.challenge.as_ref().map(|challenge| challenge.transaction_id().to_string());
    let Some(transaction) = own.or_else(|| Some(verdict.remote_challenge()?.0)) else { return Ok(()) };
    if let Some((owner, expires_at)) = forwarded::opening_account(cx, &transaction)
        && let Some(version) = password_version(cx, &owner)?
    {
        cx.view.put(marker_key(&transaction), ReplyV1::marker(version, expires_at));
    }
    Ok(())
}

/// Returns false if the transaction's password has changed, or an outage leaves that unknown. The audit row then says so.
pub(super) fn still_holds(cx: &mut Context<'_>, transaction: &str) -> Result<bool, Stop> {
    let Some(marker) = cx.view.get(&marker_key(transaction)) else { return Ok(true) };
    let Some((owner, _)) = forwarded::opening_account(cx, transaction) else { return Ok(true) };
    let Some(current) = ask_password_version(cx, &owner)? else {
        cx.record_failure_reason(FailureReason::ResolverUnavailable);
        return Ok(false);
    };
    // A hash whose key has been retired proves nothing.
    let is_same = cx.facts.keyring.verify_pin(&marker.request, current.expose()).unwrap_or(false);
    if !is_same {
        cx.record_failure_with(FailureReason::UnknownTransaction, transaction);
        cx.note("the password or the directory entry has changed since the challenge");
    }
    Ok(is_same)
}
