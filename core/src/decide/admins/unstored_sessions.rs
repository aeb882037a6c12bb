//! The gate that lets administrators work on every node during a rolling upgrade. The next release deletes it.
//!
//! The previous release does not store their sessions. It stores only markers for those that have ended, so both sides
//! write and respect these until the format level rises. A marker outlasts the rise, because it may name a stored session.

use crate::decide::prelude::*;
use crate::decision::facts::AdminSession;
use crate::record::{RevocationV1, SignedOutV1};
use crate::state::is_level_current;

/// The longest lifetime that a session can be configured to have.
pub const SESSION_SECONDS_MAX: u64 = 365 * 86_400;
/// Above this, a marker covers a whole resolver, so that the transaction fits in a log entry.
const MARKERS_MAX: usize = 1000;

/// Names the marker that spares one session from a sign-out at the same time.
fn exemption(session: &AdminSession) -> String {
    format!("session {}", session.id)
}

fn marked_at(state: &dyn StateRead, name: &str) -> Option<UnixMillis> {
    state.stored(&key::SignedOut(name.into())).map(|marker| marker.at)
}

fn mark(cx: &mut Context<'_>, name: Arc<str>, at: UnixMillis) {
    cx.view.put(key::SignedOut(name), SignedOutV1 { at, expires_at: at.plus_seconds(SESSION_SECONDS_MAX) });
}

fn last_sign_out(state: &dyn StateRead, owner: &Owner) -> Option<UnixMillis> {
    marked_at(state, &owner.key_text()).max(marked_at(state, owner.resolver.as_str()))
}

pub(super) fn has_ended(state: &dyn StateRead, session: &AdminSession) -> bool {
    let last = last_sign_out(state, &session.owner);
    (last >= Some(session.started_at) && marked_at(state, &exemption(session)) < last)
        || state.stored(&Key::Revocation(session.id.as_str().into())).is_some()
}

/// Spares a new session from a sign-out that seems to follow it, because the clock was ahead at the time.
pub(super) fn begin(cx: &mut Context<'_>, session: &AdminSession) {
    let last = last_sign_out(cx.view.untracked_state(), &session.owner);
    if let Some(at) = last.filter(|at| *at >= session.started_at) {
        mark(cx, exemption(session).into(), at);
    }
}

pub(super) fn end(cx: &mut Context<'_>, id: &str) {
    if !is_level_current(cx.view.untracked_state()) {
        let expires_at = cx.facts.now.plus_seconds(SESSION_SECONDS_MAX);
        cx.view.put(key::Revocation(id.into()), RevocationV1 { expires_at });
    }
}

/// Returns true if it has written a marker.
pub(super) fn sign_out(cx: &mut Context<'_>, owners: &[&Owner]) -> bool {
    let state = cx.view.untracked_state();
    if owners.is_empty() || is_level_current(state) {
        return false;
    }
    let names = owners.iter().map(|owner| match owners.len() > MARKERS_MAX {
        true => owner.resolver.as_str().into(),
        false => owner.key_text(),
    });
    let own = cx.facts.caller.session.iter().filter(|session| !has_ended(state, session));
    // It must follow every earlier sign-out, or the sessions that were spared from one would survive it too.
    let accounts = owners.iter().copied().chain(own.clone().map(|session| &session.owner));
    let last = accounts.filter_map(|owner| last_sign_out(state, owner)).max();
    let at = last.map_or(cx.facts.now, |last| cx.facts.now.max(UnixMillis(last.0.saturating_add(1))));
    for name in names.chain(own.map(|session| exemption(session).into())).collect::<BTreeSet<_>>() {
        mark(cx, name, at);
    }
    true
}
