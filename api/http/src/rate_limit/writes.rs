//! Limits what requests write to the replicated log, unless an administrator sends them or they verify a credential.
//!
//! Each kind of write has an allowance of its own, so that a flood of cheap calls neither hides failed logins nor blocks changes
//! that come from the same address.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use super::{LimitKey, Limits, MINUTE_MICROS, REMEMBERED_MAX, multiple, too_many};
use crate::reply::Reply;

/// The allowance of a user per minute, however few refusals are allowed: a login page polls about once a second.
const USER_WRITES_MIN: u64 = 120;

/// A kind of write, with the user it is about if one was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Write {
    /// Only the audit row of a failed login. The limit on refusals normally stops these earlier, but it does not apply to RADIUS
    /// clients, or to clients that disconnect before the reply.
    FailedLogin,
    /// Only an audit row.
    Row(Option<LimitKey>),
    /// A change of the state.
    Change(Option<LimitKey>),
}

/// For each allowance the time at which it is whole again, in microseconds since the start.
#[derive(Debug)]
pub(crate) struct WriteLimiter {
    limits: Limits,
    started: Instant,
    whole_at: Mutex<BTreeMap<(LimitKey, Write), u64>>,
}

impl WriteLimiter {
    pub(crate) fn new(limits: Limits) -> Self {
        Self { limits, started: Instant::now(), whole_at: Mutex::default() }
    }

    /// The allowances that a write from a client's networks counts against, each with the microseconds that it takes there.
    fn allowances(
        &self,
        client: &[LimitKey],
        write: Write,
    ) -> impl Iterator<Item = ((LimitKey, Write), u64)> {
        let Limits { client_refusals, user_refusals, .. } = self.limits;
        let of_user =
            if user_refusals == 0 { 0 } else { user_refusals.saturating_mul(2).max(USER_WRITES_MIN) };
        client.iter().filter_map(move |network| {
            let times = if let LimitKey::Client(_, prefix) = network { multiple(*prefix) } else { 1 };
            let each_minute = match write {
                Write::Row(Some(_)) | Write::Change(Some(_)) => of_user,
                Write::FailedLogin => client_refusals.saturating_mul(times * 2),
                Write::Change(None) => client_refusals.saturating_mul(times),
                Write::Row(None) => client_refusals.div_ceil(5).saturating_mul(times),
            };
            Some(((*network, write), MINUTE_MICROS.checked_div(each_minute)?))
        })
    }

    fn now(&self) -> u64 {
        u64::try_from(self.started.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// How long the client has to wait until such a write is allowed; `None` if it is now.
    pub(crate) fn waiting(&self, client: &[LimitKey], write: Write) -> Option<Duration> {
        let whole_at = self.whole_at.lock().unwrap_or_else(PoisonError::into_inner);
        self.allowances(client, write).find_map(|(key, weight)| {
            let used = whole_at.get(&key)?.saturating_sub(self.now());
            let excess = used.saturating_add(weight).saturating_sub(MINUTE_MICROS);
            (excess > 0).then(|| Duration::from_micros(excess))
        })
    }

    /// Counts a write.
    pub(crate) fn count(&self, client: &[LimitKey], write: Write) {
        let (mut whole_at, now) = (self.whole_at.lock().unwrap_or_else(PoisonError::into_inner), self.now());
        if whole_at.len() >= REMEMBERED_MAX {
            // Many go at once, so that this walk is rare. Allowances that are mostly used stay if there is room.
            whole_at.retain(|_, whole| *whole > now.saturating_add(MINUTE_MICROS / 2));
            if whole_at.len() >= REMEMBERED_MAX / 2 {
                whole_at.clear();
            }
        }
        for (key, weight) in self.allowances(client, write) {
            let whole = whole_at.entry(key).or_insert(now);
            *whole = (*whole).max(now).saturating_add(weight);
        }
    }

    /// Takes a write back.
    pub(crate) fn refund(&self, client: &[LimitKey], write: Write) {
        let mut whole_at = self.whole_at.lock().unwrap_or_else(PoisonError::into_inner);
        for (key, weight) in self.allowances(client, write) {
            if let Some(whole) = whole_at.get_mut(&key) {
                *whole = whole.saturating_sub(weight);
            }
        }
    }
}

/// 429 with the time to wait.
pub(crate) fn wait(time: Duration) -> Reply {
    too_many("requests from this address", time)
}
