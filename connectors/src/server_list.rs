//! The list of failed servers, from which every connector decides whom to try first.
//!
//! A server may be reachable from one node but not from another, so this state is not replicated.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use parking_lot::Mutex;

/// Failures that are no longer recent are forgotten once this many servers have failed.
const SERVERS_MAX: usize = 1000;

/// A server's failures since its last success.
#[derive(Debug)]
struct Failures {
    count: u32,
    /// The time of the last failure or probe.
    at: Instant,
}

#[derive(Debug)]
pub(crate) struct ServerList {
    failures: Mutex<BTreeMap<String, Failures>>,
    /// For how long a failure is recent, given the number of failures in a row.
    period: fn(u32) -> Duration,
}

impl ServerList {
    pub(crate) fn new(period: fn(u32) -> Duration) -> Self {
        Self { failures: Mutex::default(), period }
    }

    /// Records the failure of a call that began at `sent_at`, and returns the number of failures in a row.
    ///
    /// Returns `None` for a call that was under way at the previous failure. It does not count, so that a busy node
    /// does not mistake one failure for a series.
    pub(crate) fn record_failure(&self, server: &str, sent_at: Instant, now: Instant) -> Option<u32> {
        let mut all = self.failures.lock();
        if all.len() >= SERVERS_MAX {
            all.retain(|_, failures| self.is_recent(failures, now));
        }
        let count = match all.get(server) {
            Some(earlier) if sent_at < earlier.at => return None,
            Some(earlier) => earlier.count.saturating_add(1),
            None => 1,
        };
        all.insert(server.to_owned(), Failures { count, at: now });
        Some(count)
    }

    /// Forgets a server's failures. Returns true if it had any.
    pub(crate) fn clear(&self, server: &str) -> bool {
        self.failures.lock().remove(server).is_some()
    }

    /// Returns the time of the last failure, however old. Sorting by it puts the failed servers last.
    pub(crate) fn failed_at(&self, server: &str) -> Option<Instant> {
        self.failures.lock().get(server).map(|failures| failures.at)
    }

    /// Returns the number of failures in a row, or 0 unless the last one is recent.
    pub(crate) fn recent_failures(&self, server: &str, now: Instant) -> u32 {
        let all = self.failures.lock();
        all.get(server).filter(|failures| self.is_recent(failures, now)).map_or(0, |failures| failures.count)
    }

    pub(crate) fn is_failing(&self, server: &str, now: Instant) -> bool {
        self.recent_failures(server, now) > 0
    }

    /// Returns the number of servers with at least `failures_min` recent failures.
    pub(crate) fn count(&self, failures_min: u32, now: Instant) -> usize {
        let all = self.failures.lock();
        all.values()
            .filter(|failures| failures.count >= failures_min && self.is_recent(failures, now))
            .count()
    }

    /// Returns true for one caller per `interval`, which should find out whether a failed server has recovered.
    pub(crate) fn claim_probe(&self, server: &str, interval: Duration, now: Instant) -> bool {
        let mut all = self.failures.lock();
        let due = all.get_mut(server).filter(|failures| now >= failures.at + interval);
        due.map(|failures| failures.at = now).is_some()
    }

    fn is_recent(&self, failures: &Failures, now: Instant) -> bool {
        now < failures.at + (self.period)(failures.count)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn failures_count_until_they_are_old_or_cleared() {
        let (list, start) = (ServerList::new(|_| Duration::from_secs(20)), Instant::now());
        let after = |seconds| start + Duration::from_secs(seconds);
        for second in 1..=3 {
            list.record_failure("a", after(second), after(second));
        }
        assert_eq!(list.record_failure("a", after(2), after(4)), None, "a concurrent call");
        assert_eq!(list.record_failure("b", after(3), after(3)), Some(1));
        let recent = |now| ["a", "b", "c"].map(|server| list.recent_failures(server, now));
        assert_eq!([recent(after(22)), recent(after(23))], [[3, 1, 0], [0, 0, 0]]);
        assert_eq!([list.count(1, after(4)), list.count(3, after(4)), list.count(1, after(23))], [2, 1, 0]);
        assert_eq!([list.clear("b"), list.clear("c")], [true, false]);
        assert_eq!(["a", "b"].map(|server| list.failed_at(server)), [Some(after(3)), None]);
    }
}
