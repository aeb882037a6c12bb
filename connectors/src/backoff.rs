//! Temporarily blocks servers after failures: [`tessera_core::backoff`] driven by this node's clock.
//!
//! Reachability is a property of the node, so none of this is replicated.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::backoff::Backoff as Rule;
use tessera_core::time::UnixMillis;

/// Tracks failures of external servers by address.
#[derive(Debug)]
pub(crate) struct Backoff {
    /// Time is measured from here, so changes of the system clock do not matter.
    started: Instant,
    known: Mutex<Rule>,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { started: Instant::now(), known: Mutex::default() }
    }
}

impl Backoff {
    /// Calls `f` with the backoff state and with `now` converted to its time base.
    pub(crate) fn consult<T>(&self, now: Instant, ask: impl FnOnce(&mut Rule, UnixMillis) -> T) -> T {
        let passed = now.saturating_duration_since(self.started).as_millis();
        let now = UnixMillis(u64::try_from(passed).unwrap_or(u64::MAX));
        ask(&mut self.known.lock().unwrap_or_else(PoisonError::into_inner), now)
    }

    /// Returns how much longer the server is blocked, or `None` if it may be used.
    pub(crate) fn blocked(&self, server: &str, now: Instant) -> Option<Duration> {
        self.consult(now, |known, now| Some(between(now, known.blocked_until(server, now)?)))
    }

    /// Returns the number of blocked servers.
    pub(crate) fn count(&self, now: Instant) -> usize {
        self.consult(now, |known, now| known.count(now))
    }

    /// Returns true if the last request to the server failed, however long ago.
    pub(crate) fn has_failed(&self, server: &str) -> bool {
        self.consult(self.started, |known, _| known.has_failed(server))
    }

    pub(crate) fn succeeded(&self, server: &str) {
        self.consult(self.started, |known, _| known.reached(server));
    }

    /// Records a failure and returns how long the server is blocked.
    pub(crate) fn failed(&self, server: &str, now: Instant) -> Duration {
        self.consult(now, |known, now| between(now, known.failed(server, now)))
    }
}

const fn between(now: UnixMillis, until: UnixMillis) -> Duration {
    Duration::from_millis(until.0.saturating_sub(now.0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn blocks_grow_with_each_failure_in_a_row() {
        let (backoff, mut now) = (Backoff::default(), Instant::now());
        for seconds in [60, 90, 150, 270, 510, 990, 1950, 3870, 7710, 7710] {
            let time = Duration::from_secs(seconds);
            assert_eq!(backoff.blocked("a", now), None);
            assert_eq!(backoff.failed("a", now), time);
            assert_eq!(backoff.blocked("a", now), Some(time));
            assert_eq!((backoff.blocked("b", now), backoff.count(now)), (None, 1));
            now += time;
            assert_eq!(backoff.count(now), 0);
        }
    }

    #[test]
    fn a_success_forgives_and_a_late_failure_does_not_count_twice() {
        let (backoff, now) = (Backoff::default(), Instant::now());
        backoff.failed("a", now);
        let later = now + Duration::from_secs(20);
        assert_eq!(backoff.failed("a", later), Duration::from_secs(40));
        assert!(backoff.has_failed("a"));
        backoff.succeeded("a");
        assert!(!backoff.has_failed("a"));
        assert_eq!(backoff.blocked("a", later), None);
        assert_eq!(backoff.failed("a", later), Duration::from_secs(60));
    }
}
