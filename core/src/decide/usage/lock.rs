//! Locks of tokens that failed too often, and how they end.
//!
//! A token is locked while its fail counter is at its limit. By itself, such a lock lasts until a person resets the counter. If
//! a policy lets locks end, the failure that locks the token also stores the end of the lock. From then on the counter counts
//! as if it were a few tries below its limit, without anything being written. So everything that reads a fail counter must use
//! [`failures`].
//!
//! The memory of a lock is in the information that logins learn. A node that does not know these entries keeps them, and keeps
//! the token locked.

use crate::policy::value::LockEnds;
use std::sync::Arc;

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::pin::realms_concerned;
use crate::decide::policies::{Who, known_owner, value};
use crate::decision::Stop;
use crate::policy::NO_REALM;
use crate::policy::catalogue::authentication::LOCK_ENDS;
use crate::record::{InfoValue, TokenInfo, TokenV1, UsageV1};
use crate::time::UnixMillis;
use crate::user::{RealmName, Serial};

/// When a lock ends, in milliseconds of cluster time.
const UNTIL: &str = "lock.until";
/// How many locks with an end there have been since the last success or reset.
const COUNT: &str = "lock.count";

/// This many wrong tries lock a token again after its lock has ended. Users who mistype an OTP, or type one that has just
/// vanished from the display, need a second try and sometimes a third.
pub const TRIES: u32 = 3;

/// The longest lock in seconds, unless a policy already makes the first one longer: a user who was attacked at night can log in
/// the next day.
pub const LONGEST: u64 = 86_400;

/// Whether a token is locked, and until when.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lock {
    /// It may be used.
    Open,
    /// Its lock ends by itself, at this time.
    Until(UnixMillis),
    /// Its lock lasts until a person resets the fail counter, or until the next login finds a policy that gives it an end.
    UntilReset,
}

impl Lock {
    /// The lock of a token that may fail `limit` times.
    #[must_use]
    pub fn of(limit: u32, usage: &UsageV1, now: UnixMillis) -> Self {
        if failures(limit, usage, now) < limit {
            return Self::Open;
        }
        match end(limit, usage) {
            Some(end) => Self::Until(end),
            None => Self::UntilReset,
        }
    }

    /// When the lock ends by itself.
    #[must_use]
    pub const fn end(self) -> Option<UnixMillis> {
        match self {
            Self::Until(end) => Some(end),
            Self::Open | Self::UntilReset => None,
        }
    }
}

/// The fail counter as it counts now: after the end of a lock a few tries are left.
#[must_use]
pub fn failures(limit: u32, usage: &UsageV1, now: UnixMillis) -> u32 {
    let has_ended = usage.fail_count >= limit && end(limit, usage).is_some_and(|end| end <= now);
    if has_ended { limit.saturating_sub(TRIES) } else { usage.fail_count }
}

/// A token that may not fail at all is locked for good, whatever was stored before it got this limit.
fn end(limit: u32, usage: &UsageV1) -> Option<UnixMillis> {
    if limit == 0 { None } else { number(&usage.info, UNTIL).map(UnixMillis) }
}

fn number(info: &TokenInfo, key: &str) -> Option<u64> {
    match info.get(key) {
        Some(InfoValue::Integer(number)) => u64::try_from(*number).ok(),
        Some(InfoValue::Text(_) | InfoValue::Json(_)) | None => None,
    }
}

fn put_number(info: &mut TokenInfo, key: &str, number: u64) {
    info.insert(key.into(), InfoValue::Integer(i64::try_from(number).unwrap_or(i64::MAX)));
}

/// Whether an entry of the information that logins learn is the memory of a lock, which lists show in another way.
#[must_use]
pub fn is_memory(key: &str) -> bool {
    matches!(key, UNTIL | COUNT)
}

/// The usage of a token, with the fail counter as it counts now. Every change starts from this.
#[must_use]
pub(crate) fn current(token: &TokenV1, mut usage: Arc<UsageV1>, now: UnixMillis) -> Arc<UsageV1> {
    let failures = failures(token.fail_count_max, &usage, now);
    if failures != usage.fail_count {
        let opened = Arc::make_mut(&mut usage);
        opened.fail_count = failures;
        opened.info.remove(UNTIL);
    }
    usage
}

/// Whether there is anything that [`clear`] would forget.
#[must_use]
pub(crate) fn has_failed(usage: &UsageV1) -> bool {
    usage.fail_count != 0 || usage.info.keys().any(|key| is_memory(key))
}

/// Forgets all failures and locks: after a success, a reset by a person, and for a new seed.
pub(crate) fn clear(usage: &mut UsageV1) {
    usage.fail_count = 0;
    usage.info.remove(UNTIL);
    usage.info.remove(COUNT);
}

/// Counts a failure of a token. `user` is its owner, if the request knows them. The policies are asked only if this failure
/// locks the token, or it was locked without an end.
///
/// # Errors
/// To ask a user store for the owner.
pub(crate) fn fail(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
    usage: &mut Arc<UsageV1>,
) -> Result<(), Stop> {
    let limit = token.fail_count_max;
    *usage = current(token, usage.clone(), cx.facts.now);
    let failed = Arc::make_mut(usage);
    if failed.fail_count < limit {
        // What is left of a lock that a higher limit has opened.
        failed.info.remove(UNTIL);
    }
    failed.fail_count = failed.fail_count.saturating_add(1);
    if failed.fail_count < limit || limit == 0 {
        return Ok(());
    }
    if end(limit, failed).is_some() {
        return Ok(());
    }
    let Some(seconds) = first_lock(cx, user, (serial, token))? else { return Ok(()) };
    let before = number(&failed.info, COUNT).unwrap_or(0);
    let until = cx.facts.now.plus_seconds(length(seconds, before));
    put_number(&mut failed.info, UNTIL, until.0);
    put_number(&mut failed.info, COUNT, before.saturating_add(1));
    cx.note(&format!("token {serial} is locked until {}", shown(until)));
    Ok(())
}

/// The length of a lock in seconds after `before` others in a row: each is twice as long as the previous one.
fn length(first: u64, before: u64) -> u64 {
    let factor = 2_u64.saturating_pow(u32::try_from(before).unwrap_or(u32::MAX));
    first.saturating_mul(factor).min(LONGEST.max(first))
}

/// After how many seconds a token's first lock ends: what policies say, else the configuration.
fn first_lock(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    token: (&Serial, &TokenV1),
) -> Result<Option<u64>, Stop> {
    let configuration = cx.view.configuration();
    let usual = configuration.settings.lock_ends();
    if !configuration.policies.may_say(LOCK_ENDS.scope, LOCK_ENDS.name) {
        return Ok(usual);
    }
    match by_policy(cx, user, token) {
        Ok(found) => Ok(found.map_or(usual, |LockEnds(seconds)| seconds)),
        // If the request were refused, the failure would not count, and guesses would be free.
        Err(Stop::Refuse(refusal)) => {
            cx.note(&refusal.to_string());
            Ok(None)
        }
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}

/// What the policies say for the owner, or for the realms of a token without an owner. If the user store does not answer, the
/// owner might be one for whom locks do not end: the next login asks again.
fn by_policy(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
) -> Result<Option<LockEnds>, Stop> {
    if let Some(user) = user {
        return value(cx, &LOCK_ENDS, Who::user(user));
    }
    if token.owner.is_some() {
        return match known_owner(cx, token)? {
            Some(owner) => value(cx, &LOCK_ENDS, Who::user(&owner)),
            None => Ok(Some(LockEnds(None))),
        };
    }
    let mut realms = realms_concerned(cx, std::slice::from_ref(serial));
    if realms.is_empty() {
        realms.push(RealmName::from(NO_REALM));
    }
    for realm in &realms {
        if let Some(found) = value(cx, &LOCK_ENDS, Who::realm(realm))? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

/// A time as the audit trail shows it.
fn shown(at: UnixMillis) -> String {
    at.format("%F %T UTC")
}
