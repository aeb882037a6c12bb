//! Limits how often a request may write to the replicated log. Requests from administrators and requests with a
//! verified credential are exempt.
//!
//! Each kind of write has its own allowance, so that a flood of cheap calls cannot prevent failed logins from being
//! recorded, or block changes from the same address.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

use super::{LimitKey, Limits, MICROS_PER_MINUTE, TRACKED_KEYS_MAX, allowance_multiplier, too_many_requests};
use crate::reply::Reply;

/// The minimum number of writes that each user is allowed per minute, regardless of the failure limit. This leaves room
/// for a login page, which polls about once a second.
const USER_WRITES_MIN: u64 = 120;

/// How many reported addresses of one client can use their full allowance at once.
const REPORTED_SOURCES: u64 = 4;

/// A day's audit rows for failures, as a multiple of the failures that an address may have per minute.
const DAILY_FAILURES: u64 = 20;

/// A kind of write, with the affected user if known.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WriteKind {
    /// A failed login that writes only an audit row. The limit on failed logins normally blocks such requests first,
    /// but it does not cover RADIUS clients.
    FailedLogin,
    /// Like [`Self::FailedLogin`], from an address that the client has reported. Each address has its own allowance.
    ReportedLogin(IpAddr),
    /// The ceiling for all of a client's reported addresses together, because an attacker may have any number of them.
    AllReportedLogins,
    /// A login from a blocked source, in which no credential was checked.
    BlockedLogin,
    /// An unaudited failure that is counted towards a block for password spraying.
    SprayingCount,
    /// Any other write that adds an audit row without changing state.
    AuditRow(Option<LimitKey>),
    /// A state change.
    Change(Option<LimitKey>),
    /// The audit row of any failure, which also counts as one of the other kinds. This allowance lasts for a day.
    Failure(Option<LimitKey>),
}

impl WriteKind {
    /// Returns the microseconds in which the allowance refills.
    const fn period(self) -> u64 {
        if matches!(self, Self::Failure(_)) { 24 * 60 * MICROS_PER_MINUTE } else { MICROS_PER_MINUTE }
    }
}

/// A write rate limiter. For each key, it stores the time at which the write allowance will be fully replenished, in
/// microseconds since startup.
#[derive(Debug)]
pub(crate) struct WriteLimiter {
    limits: Limits,
    started: Instant,
    refilled_at: Mutex<BTreeMap<(LimitKey, WriteKind), u64>>,
}

impl WriteLimiter {
    pub(crate) fn new(limits: Limits) -> Self {
        Self { limits, started: Instant::now(), refilled_at: Mutex::default() }
    }

    /// Returns the rate limit allowances that a write counts against, each with the write's cost in microseconds.
    fn allowances(
        &self,
        client: &[LimitKey],
        write: WriteKind,
    ) -> impl Iterator<Item = ((LimitKey, WriteKind), u64)> {
        let Limits { client_refusals, refusals_per_user: user_refusals, .. } = self.limits;
        let per_user =
            if user_refusals == 0 { 0 } else { user_refusals.saturating_mul(2).max(USER_WRITES_MIN) };
        let ceiling = matches!(write, WriteKind::ReportedLogin(_)).then_some(WriteKind::AllReportedLogins);
        let writes = ceiling.into_iter().chain([write]);
        let keys = writes.flat_map(move |write| client.iter().map(move |network| (network, write)));
        keys.filter_map(move |(network, write)| {
            let factor =
                if let LimitKey::Client(_, prefix) = network { allowance_multiplier(*prefix) } else { 1 };
            let per_period = match write {
                WriteKind::AuditRow(Some(_)) | WriteKind::Change(Some(_)) => per_user,
                WriteKind::FailedLogin | WriteKind::ReportedLogin(_) | WriteKind::BlockedLogin => {
                    client_refusals.saturating_mul(factor * 2)
                }
                WriteKind::AllReportedLogins => client_refusals.saturating_mul(factor * 2 * REPORTED_SOURCES),
                WriteKind::SprayingCount => client_refusals.max(USER_WRITES_MIN).saturating_mul(factor),
                WriteKind::Change(None) => client_refusals.saturating_mul(factor),
                WriteKind::AuditRow(None) => client_refusals.div_ceil(5).saturating_mul(factor),
                WriteKind::Failure(_) => client_refusals.saturating_mul(factor * DAILY_FAILURES),
            };
            Some(((*network, write), write.period().checked_div(per_period)?))
        })
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Returns the time until the write is allowed, or `None` if it is allowed now.
    pub(crate) fn retry_after(&self, client: &[LimitKey], write: WriteKind) -> Option<Duration> {
        let refilled_at = self.refilled_at.lock();
        self.allowances(client, write).find_map(|(key, weight)| {
            let used = refilled_at.get(&key)?.saturating_sub(self.now());
            let excess = used.saturating_add(weight).saturating_sub(write.period());
            (excess > 0).then(|| Duration::from_micros(excess))
        })
    }

    pub(crate) fn record_write(&self, client: &[LimitKey], write: WriteKind) {
        let (mut refilled_at, now) = (self.refilled_at.lock(), self.now());
        if refilled_at.len() >= TRACKED_KEYS_MAX {
            // Evict many entries at once so that this scan rarely runs. Entries that have nearly reached their rate
            // limit are kept if there is room.
            refilled_at.retain(|_, time| *time > now.saturating_add(MICROS_PER_MINUTE / 2));
            if refilled_at.len() >= TRACKED_KEYS_MAX / 2 {
                refilled_at.clear();
            }
        }
        for (key, weight) in self.allowances(client, write) {
            let time = refilled_at.entry(key).or_insert(now);
            *time = (*time).max(now).saturating_add(weight);
        }
    }

    pub(crate) fn refund(&self, client: &[LimitKey], write: WriteKind) {
        let mut refilled_at = self.refilled_at.lock();
        for (key, weight) in self.allowances(client, write) {
            if let Some(time) = refilled_at.get_mut(&key) {
                *time = time.saturating_sub(weight);
            }
        }
    }
}

/// Builds a 429 reply with `Retry-After`.
pub(crate) fn throttled_reply(wait: Duration) -> Reply {
    too_many_requests("requests from this address", wait)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_has_twelve_thousand_failure_rows_a_day_and_a_relayed_user_has_their_own() {
        let mut limiter = WriteLimiter::new(Limits::default());
        let client = [LimitKey::Client([192, 0, 2, 1].into(), 32)];
        let use_up = |limiter: &WriteLimiter| {
            let rows =
                (0..20_000).take_while(|_| limiter.retry_after(&client, WriteKind::Failure(None)).is_none());
            rows.map(|_| limiter.record_write(&client, WriteKind::Failure(None))).count()
        };
        // One more row is earned every 7.2 seconds.
        assert!((12_000..12_010).contains(&use_up(&limiter)));
        assert_eq!(limiter.retry_after(&client, WriteKind::Failure(Some(LimitKey::User([1; 16])))), None);
        let an_hour = 60 * MICROS_PER_MINUTE;
        limiter.refilled_at.get_mut().values_mut().for_each(|time| *time -= an_hour);
        assert!((500..510).contains(&use_up(&limiter)));
    }
}
