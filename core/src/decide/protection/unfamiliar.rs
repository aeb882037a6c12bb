//! A token's second fail counter, which all unfamiliar networks share. At the token's limit it locks only them.
//!
//! A successful login does not reset this counter, or each of the owner's logins would give an attacker new guesses.

use super::familiar;
use crate::context::login_origin::Familiarity;
use crate::decide::prelude::*;
use crate::record::{LoginNetwork, TokenHead, UnfamiliarFailuresV1};

/// Failures are forgotten this long after the last one, or after the end of the last lock.
const RETENTION_SECONDS: u64 = 30 * 86_400;
/// The number of failures that can be refunded.
const RECENT_MAX: usize = 10;

impl UnfamiliarFailuresV1 {
    pub(crate) fn is_locked(&self, limit: u32, now: UnixMillis) -> bool {
        self.fail_count >= limit && self.locked_until.is_none_or(|end| now < end)
    }
}

/// Returns true if this login's failures count towards the token's second counter.
pub(crate) fn applies(cx: &mut Context<'_>, token: &TokenV1) -> bool {
    token.owner.as_ref().and_then(|owner| familiar::look_up(cx, owner)) == Some(Familiarity::Unfamiliar)
}

pub(crate) fn load(cx: &mut Context<'_>, serial: &Serial) -> Option<UnfamiliarFailuresV1> {
    let stored = cx.view.get(&key::UnfamiliarFailures(serial.clone()))?;
    stored.expires_at.is_none_or(|expiry| cx.facts.now < expiry).then(|| Arc::unwrap_or_clone(stored))
}

/// Returns true if the token is locked for unfamiliar networks. An owner without a familiar network has none of those.
pub(crate) fn is_locked(state: &dyn StateRead, serial: &str, token: &TokenHead<'_>, now: UnixMillis) -> bool {
    let Some(failures) = state.stored(&key::UnfamiliarFailures(serial.into())) else {
        return false;
    };
    failures.is_locked(token.fail_count_max, now)
        && token.owner.is_some_and(|owner| !familiar::networks(state, &owner.to_owner(), now).is_empty())
}

fn store(cx: &mut Context<'_>, serial: &Serial, failures: UnfamiliarFailuresV1) {
    cx.view.put(key::UnfamiliarFailures(serial.clone()), failures);
}

/// Stores the counter after a failure. The caller has updated `fail_count` and the lock.
pub(crate) fn store_failure(
    cx: &mut Context<'_>,
    serial: &Serial,
    limit: u32,
    mut failures: UnfamiliarFailuresV1,
) {
    if failures.total == 0 {
        // The attempts during an earlier lock have no expiry of their own.
        clear(cx, serial);
    }
    failures.total = failures.total.saturating_add(1);
    if failures.fail_count >= limit {
        return store_lock(cx, serial, failures);
    }
    failures.recent.extend(cx.login.origin.as_ref().map(|origin| origin.network.clone()));
    failures.recent.drain(..failures.recent.len().saturating_sub(RECENT_MAX));
    failures.expires_at = Some(cx.facts.now.plus_seconds(RETENTION_SECONDS));
    store(cx, serial, failures);
}

pub(crate) fn store_lock(cx: &mut Context<'_>, serial: &Serial, mut failures: UnfamiliarFailuresV1) {
    failures.recent.clear();
    failures.expires_at = failures.locked_until.map(|end| end.plus_seconds(RETENTION_SECONDS));
    store(cx, serial, failures);
}

/// Counts an attempt during a lock, without a precondition, so that any number of them can commit at once.
pub(crate) fn count_locked_attempt(cx: &mut Context<'_>, serial: &Serial) {
    cx.view.put(Key::LockedAttempts(serial.clone()), Record::Increment);
}

/// Takes back the failures from a network that has turned out to be the owner's.
///
/// Only tokens that the login could have used are credited, and only if the verified token works in all their realms.
/// Otherwise, a token from one realm would earn guesses in another.
pub(super) fn refund(cx: &mut Context<'_>, owner: &Owner, network: &LoginNetwork) {
    let Some(used) = cx.login.verified_token.clone() else { return };
    let Some(verified) = cx.view.token(&used) else { return };
    let is_covered = |token: &TokenV1| {
        token.owner.as_ref() == Some(owner)
            && (verified.realms.is_empty()
                || (!token.realms.is_empty()
                    && token.realms.iter().all(|realm| verified.realms.contains(realm))))
    };
    let mut serials = std::mem::take(&mut cx.login.candidates);
    serials.retain(|serial| *serial != used && cx.view.token(serial).is_some_and(|token| is_covered(&token)));
    serials.extend(cx.view.forward_target(&verified).map(|(target, _)| target));
    for serial in serials.into_iter().chain([used]) {
        let Some(mut failures) = load(cx, &serial).filter(|failures| failures.recent.contains(network))
        else {
            continue;
        };
        for _ in failures.recent.extract_if(.., |recent| recent == network) {
            failures.fail_count = failures.fail_count.saturating_sub(1);
            failures.total = failures.total.saturating_sub(1);
        }
        store(cx, &serial, failures);
    }
}

/// Resets the counter. The reads are untracked, so that an ongoing attack cannot make a reset conflict.
pub(crate) fn clear(cx: &mut Context<'_>, serial: &Serial) {
    let keys = [Key::UnfamiliarFailures(serial.clone()), Key::LockedAttempts(serial.clone())];
    if keys.iter().any(|key| cx.view.untracked_state().record(key).is_some()) {
        for key in keys {
            cx.view.delete(key);
        }
    }
}
