//! Ends all sessions of an administrator.
//!
//! Administrator sessions are signed tokens, so there are no records to delete. Instead, a [`SignedOutV1`] record
//! invalidates all sessions that started at or before its timestamp. It is keyed by administrator, or by resolver to
//! cover all of that resolver's administrators. A record keyed by session ID is an exemption: it lets the session that
//! requested the sign-out remain valid.

use std::collections::BTreeSet;

use crate::context::Context;
use crate::decision::facts::AdminSession;
use crate::record::{Key, Record, SignedOutV1};
use crate::state::StateRead;
use crate::time::UnixMillis;
use crate::user::{Owner, ResolverSpec};

/// The maximum configurable session lifetime. Sign-out records are kept for this long.
pub const SESSION_SECONDS_MAX: u64 = 365 * 86_400;

/// Maximum number of individual sign-outs per transaction. Above this, all administrators from the affected resolvers
/// are signed out instead, so that the transaction fits in a log entry.
const INDIVIDUAL_SIGN_OUTS_MAX: usize = 1000;

/// Reads a record, from a decision's view or from the state itself.
type RecordReader<'a> = &'a mut dyn FnMut(&Key) -> Option<Record>;

fn owner_key(owner: &Owner) -> Key {
    Key::SignedOut(owner.key_text())
}

/// Returns the key of a resolver's sign-out record. It cannot collide with an owner key, which always contains a space.
fn resolver_key(resolver: &ResolverSpec) -> Key {
    Key::SignedOut(resolver.as_str().into())
}

/// Returns the key of a session's exemption record. It cannot collide with an owner key, because `session` is never a
/// resolver spec.
fn exemption_key(session: &AdminSession) -> Key {
    Key::SignedOut(format!("session {}", session.id).into())
}

fn sign_out_time(read: RecordReader<'_>, key: &Key) -> Option<UnixMillis> {
    let Some(Record::SignedOut(signed_out)) = read(key) else { return None };
    Some(signed_out.at)
}

fn last_sign_out(read: RecordReader<'_>, owner: &Owner) -> Option<UnixMillis> {
    sign_out_time(read, &owner_key(owner)).max(sign_out_time(read, &resolver_key(&owner.resolver)))
}

fn has_ended(read: RecordReader<'_>, session: &AdminSession) -> bool {
    let last = last_sign_out(read, &session.owner);
    last >= Some(session.started_at) && sign_out_time(read, &exemption_key(session)) < last
}

/// Returns true if the administrator was signed out after this session began.
#[must_use]
pub fn is_signed_out(state: &dyn StateRead, session: &AdminSession) -> bool {
    has_ended(&mut |key| state.stored(key), session)
}

/// Returns the timestamp for a sign-in or sign-out: normally the current time, but always later than the last sign-out,
/// even if the nodes' clocks differ.
pub(crate) fn next_timestamp(cx: &mut Context<'_>, owner: &Owner) -> UnixMillis {
    let last = last_sign_out(&mut |key| cx.view.get(key), owner);
    last.map_or(cx.facts.now, |last| cx.facts.now.max(UnixMillis(last.0.saturating_add(1))))
}

/// Returns true if a user's resolver belongs to the administrators' realm.
pub(crate) fn may_be_administrator(cx: &mut Context<'_>, owner: &Owner) -> bool {
    let configuration = cx.view.configuration();
    configuration.admin_resolvers().contains(&owner.resolver)
}

/// Signs out any of `users` who could be administrators, except for the caller's own session.
///
/// Returns true if any user was signed out.
pub(crate) fn sign_out(cx: &mut Context<'_>, users: &BTreeSet<Owner>) -> bool {
    let owners: Vec<&Owner> = users.iter().filter(|owner| may_be_administrator(cx, owner)).collect();
    if owners.is_empty() {
        return false;
    }
    let is_bulk = owners.len() > INDIVIDUAL_SIGN_OUTS_MAX;
    let is_affected = |session: &&AdminSession| match is_bulk {
        true => owners.iter().any(|owner| owner.resolver == session.owner.resolver),
        false => users.contains(&session.owner),
    };
    // Do not exempt the caller's session if it was signed out while this request was in progress.
    let exempt_session = (cx.facts.caller.session.as_ref())
        .filter(is_affected)
        .filter(|session| !has_ended(&mut |key| cx.view.get(key), session));
    if is_bulk {
        let at = exempt_session.map_or(cx.facts.now, |session| next_timestamp(cx, &session.owner));
        let resolvers: BTreeSet<&ResolverSpec> = owners.iter().map(|owner| &owner.resolver).collect();
        for resolver in resolvers {
            store(cx, resolver_key(resolver), at);
        }
    } else {
        for owner in owners {
            let at = next_timestamp(cx, owner);
            store(cx, owner_key(owner), at);
        }
    }
    if let Some(session) = exempt_session
        && let Some(at) = last_sign_out(&mut |key| cx.view.get(key), &session.owner)
    {
        store(cx, exemption_key(session), at);
    }
    true
}

fn store(cx: &mut Context<'_>, key: Key, at: UnixMillis) {
    let expires_at = at.plus_seconds(SESSION_SECONDS_MAX);
    cx.view.put(key, Record::SignedOut(SignedOutV1 { at, expires_at }));
}
