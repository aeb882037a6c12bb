//! Token lockout after too many failures.
//!
//! A token is locked while its fail counter is at the limit. Unless a policy makes locks permanent,
//! the failure that locks the token also stores an expiry time. After that time the
//! counter is treated as a few attempts below the limit, although the stored value is not updated. All code that reads
//! a fail counter must therefore use [`effective_fail_count`].
//!
//! The lock state lives in the usage record's `info` map.

use crate::decide::protection::unfamiliar;
use crate::decide::token_holder::TokenHolder;
use crate::policy::value::LockDuration;

use crate::audit::AuditRowV1;
use crate::decide::directory::user::KnownUser;
use crate::decide::pin::policy_realms;
use crate::decide::policy_lookup::{PolicyTarget, resolve_owner, value};
use crate::decide::prelude::*;
use crate::policy::NO_REALM;
use crate::policy::catalogue::authentication::LOCK_ENDS;
use crate::record::{InfoValue, TokenInfo, UnfamiliarFailuresV1};

/// Info key for the lock's expiry, in milliseconds of cluster time.
const EXPIRY_KEY: &str = "lock.until";
/// Info key for the number of temporary locks since the last success or reset.
const LOCK_COUNT_KEY: &str = "lock.count";

/// Attempts allowed after a lock expires. Users who mistype an OTP, or enter one that has just expired, need a second
/// attempt and sometimes a third.
pub const TRIES_AFTER_LOCK: u32 = 3;

/// Maximum lock duration, so that a user who was locked out by an attack can log in again the next day. A policy may
/// set a longer initial lock.
pub const LOCK_SECONDS_MAX: u64 = 86_400;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lock {
    Unlocked,
    Until(UnixMillis),
    /// Locked until the fail counter is reset, or until a later login applies a policy that sets an expiry.
    UntilReset,
}

impl Lock {
    /// Returns the lock state of a token whose failure limit is `limit`.
    #[must_use]
    pub fn from_usage(limit: u32, usage: &UsageV1, now: UnixMillis) -> Self {
        if effective_fail_count(limit, usage, now) < limit {
            return Self::Unlocked;
        }
        stored_expiry(limit, usage).map_or(Self::UntilReset, Self::Until)
    }

    #[must_use]
    pub const fn end(self) -> Option<UnixMillis> {
        match self {
            Self::Until(end) => Some(end),
            Self::Unlocked | Self::UntilReset => None,
        }
    }
}

/// Returns the effective fail counter. Once a lock has expired, this is slightly below the limit, which allows a few
/// more attempts.
#[must_use]
pub fn effective_fail_count(limit: u32, usage: &UsageV1, now: UnixMillis) -> u32 {
    let has_ended = usage.fail_count >= limit && stored_expiry(limit, usage).is_some_and(|end| end <= now);
    if has_ended { limit.saturating_sub(TRIES_AFTER_LOCK) } else { usage.fail_count }
}

/// Returns the stored expiry time of the lockout. A failure limit of zero locks the token permanently, even if an
/// expiry time was stored earlier.
fn stored_expiry(limit: u32, usage: &UsageV1) -> Option<UnixMillis> {
    if limit == 0 { None } else { get_number(&usage.info, EXPIRY_KEY).map(UnixMillis) }
}

fn get_number(info: &TokenInfo, key: &str) -> Option<u64> {
    match info.get(key) {
        Some(InfoValue::Integer(number)) => u64::try_from(*number).ok(),
        Some(InfoValue::Text(_) | InfoValue::Json(_)) | None => None,
    }
}

fn put_number(info: &mut TokenInfo, key: &str, number: u64) {
    info.insert(key.into(), InfoValue::Integer(i64::try_from(number).unwrap_or(i64::MAX)));
}

/// Returns true if a usage info key holds lock state, which token lists display separately.
#[must_use]
pub fn is_lock_state_key(key: &str) -> bool {
    matches!(key, EXPIRY_KEY | LOCK_COUNT_KEY)
}

/// Returns the usage record with its effective fail counter. Every update must start from the returned record.
#[must_use]
pub(crate) fn effective_usage(token: &TokenV1, mut usage: Arc<UsageV1>, now: UnixMillis) -> Arc<UsageV1> {
    let failures = effective_fail_count(token.fail_count_max, &usage, now);
    if failures != usage.fail_count {
        let unlocked = Arc::make_mut(&mut usage);
        unlocked.fail_count = failures;
        unlocked.info.remove(EXPIRY_KEY);
    }
    usage
}

/// Returns true if [`clear_lockout`] would change anything.
#[must_use]
pub(crate) fn has_failures(usage: &UsageV1) -> bool {
    usage.fail_count != 0 || usage.info.keys().any(|key| is_lock_state_key(key))
}

/// Clears all failures and locks. Called after a success, a manual reset or a new seed.
pub(crate) fn clear_lockout(usage: &mut UsageV1) {
    usage.fail_count = 0;
    usage.info.remove(EXPIRY_KEY);
    usage.info.remove(LOCK_COUNT_KEY);
}

/// Records a failed attempt. `user` is the token's owner, if known. Policies are consulted only if this failure locks
/// the token or its lock has no expiry.
pub(crate) fn record_failure(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
    usage: &mut Arc<UsageV1>,
) -> Result<(), Stop> {
    cx.login.has_wrong_guess = true;
    if unfamiliar::applies(cx, token) {
        return record_unfamiliar_failure(cx, user, (serial, token));
    }
    let limit = token.fail_count_max;
    *usage = effective_usage(token, usage.clone(), cx.facts.now);
    let failed = Arc::make_mut(usage);
    if failed.fail_count < limit {
        // Remove the stale expiry of a lock that was lifted by raising the limit.
        failed.info.remove(EXPIRY_KEY);
    }
    failed.fail_count = failed.fail_count.saturating_add(1);
    if failed.fail_count == limit {
        audit_lock(cx, "token/lock", (serial, token));
    }
    if failed.fail_count < limit || limit == 0 || stored_expiry(limit, failed).is_some() {
        return Ok(());
    }
    let Some(seconds) = initial_lock_seconds(cx, user, (serial, token))? else { return Ok(()) };
    let before = get_number(&failed.info, LOCK_COUNT_KEY).unwrap_or(0);
    let until = cx.facts.now.plus_seconds(lock_seconds(seconds, before));
    put_number(&mut failed.info, EXPIRY_KEY, until.0);
    put_number(&mut failed.info, LOCK_COUNT_KEY, before.saturating_add(1));
    cx.note(&format!("token {serial} is locked until {}", until.format("%F %T UTC")));
    Ok(())
}

/// Gives a lock its own audit row, so that event sinks can report it without parsing the login's notes.
fn audit_lock(cx: &mut Context<'_>, action: &str, (serial, token): (&Serial, &TokenV1)) {
    cx.rows.push(AuditRowV1 {
        action: action.into(),
        success: true,
        serial: serial.as_str().into(),
        token_type: token.token_type.stored_name().into(),
        user: cx.audit.user.clone(),
        account: cx.audit.account.clone(),
        realm: cx.audit.realm.clone(),
        ..AuditRowV1::default()
    });
}

/// Like [`record_failure`], for the counter of unfamiliar networks.
pub(crate) fn record_unfamiliar_failure(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
) -> Result<(), Stop> {
    let limit = token.fail_count_max;
    let mut failures = unfamiliar::load(cx, serial).unwrap_or_default();
    if failures.is_locked(limit, cx.facts.now) {
        unfamiliar::count_locked_attempt(cx, serial);
        return Ok(());
    }
    if failures.locked_until.take().is_some() && failures.fail_count >= limit {
        failures.fail_count = limit.saturating_sub(TRIES_AFTER_LOCK);
    }
    failures.fail_count = failures.fail_count.saturating_add(1);
    if failures.fail_count >= limit {
        cx.note(&format!("token {serial} is locked for unfamiliar networks"));
        audit_lock(cx, "token/lock_unfamiliar", (serial, token));
        set_lock_end(cx, user, (serial, token), &mut failures)?;
    }
    unfamiliar::store_failure(cx, serial, limit, failures);
    Ok(())
}

/// Counts the attempt and returns true if the token is locked for this login's network. Does not read the token's usage,
/// so the attempt cannot conflict with the owner's login.
pub(crate) fn reject_if_unfamiliar(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
) -> Result<bool, Stop> {
    // A phone may be in any network, and its signature cannot be guessed.
    if cx.login.is_from_phone || !token.is_usable() || !unfamiliar::applies(cx, token) {
        return Ok(false);
    }
    if count_if_locked(cx, user, (serial, token))? {
        return Ok(true);
    }
    // A forward token must not add to the guesses at its target.
    match cx.view.forward_target(token) {
        Some((serial, target)) => count_if_locked(cx, None, (&serial, &target)),
        None => Ok(false),
    }
}

fn count_if_locked(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
) -> Result<bool, Stop> {
    let stored = unfamiliar::load(cx, serial);
    let Some(mut failures) = stored.filter(|failures| failures.is_locked(token.fail_count_max, cx.facts.now))
    else {
        return Ok(false);
    };
    // The lock may be older than the policy that ends it.
    if failures.locked_until.is_none() && set_lock_end(cx, user, (serial, token), &mut failures)? {
        unfamiliar::store_lock(cx, serial, failures);
    }
    unfamiliar::count_locked_attempt(cx, serial);
    Ok(true)
}

/// Returns false if the lock lasts until a reset.
fn set_lock_end(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    token: (&Serial, &TokenV1),
    failures: &mut UnfamiliarFailuresV1,
) -> Result<bool, Stop> {
    let Some(seconds) = initial_lock_seconds(cx, user, token)? else { return Ok(false) };
    failures.locked_until =
        Some(cx.facts.now.plus_seconds(lock_seconds(seconds, failures.lock_count.into())));
    failures.lock_count = failures.lock_count.saturating_add(1);
    Ok(true)
}

/// Returns the lock duration in seconds: `base_seconds * 2^prior_locks`, up to a maximum. `prior_locks` is the number
/// of preceding consecutive locks.
fn lock_seconds(base_seconds: u64, prior_locks: u64) -> u64 {
    let factor = 2_u64.saturating_pow(u32::try_from(prior_locks).unwrap_or(u32::MAX));
    base_seconds.saturating_mul(factor).min(LOCK_SECONDS_MAX.max(base_seconds))
}

/// Returns the duration of a token's first lockout. The value comes from the policies, falling back to the settings.
fn initial_lock_seconds(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    token: (&Serial, &TokenV1),
) -> Result<Option<u64>, Stop> {
    let configuration = cx.view.configuration();
    let configured = configuration.settings.lock_duration();
    if !configuration.policies.may_set(LOCK_ENDS.scope, LOCK_ENDS.name) {
        return Ok(configured);
    }
    match policy_duration(cx, user, token) {
        Ok(found) => Ok(found.map_or(configured, |LockDuration(seconds)| seconds)),
        // Failing the request would discard the recorded failure and allow unlimited guesses.
        Err(Stop::Refuse(refusal)) => {
            cx.note(&refusal.to_string());
            Ok(None)
        }
        Err(stop @ (Stop::Ask(_) | Stop::Defect(_))) => Err(stop),
    }
}

/// Returns the lock duration that policies set for the token's owner, or for the token's realms if the token is
/// unassigned.
///
/// If the resolver is unavailable, no expiry is set, because a policy for the owner might make the lock permanent. The
/// lookup is retried at the next login.
fn policy_duration(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    (serial, token): (&Serial, &TokenV1),
) -> Result<Option<LockDuration>, Stop> {
    if let Some(user) = user {
        return value(cx, &LOCK_ENDS, PolicyTarget::user(user));
    }
    if token.owner.is_some() {
        return match resolve_owner(cx, token)? {
            Some(owner) => value(cx, &LOCK_ENDS, PolicyTarget::user(&owner)),
            None => Ok(Some(LockDuration(None))),
        };
    }
    let mut realms = policy_realms(cx, std::slice::from_ref(serial));
    if realms.is_empty() {
        realms.push(RealmName::from(NO_REALM));
    }
    let holder = TokenHolder::of(cx, &LOCK_ENDS, token)?;
    for realm in &realms {
        if let Some(found) = value(cx, &LOCK_ENDS, holder.in_realm(realm))? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}
