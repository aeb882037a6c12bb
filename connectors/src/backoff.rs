//! Temporarily passes over message providers that have failed. Wraps [`tessera_core::time::backoff`], using this node's
//! clock.
//!
//! A provider may be reachable from one node but not from another, so this state is not replicated.

use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use tessera_core::time::UnixMillis;
use tessera_core::time::backoff::Backoff as Rule;

/// Tracks failures of providers by name.
#[derive(Debug)]
pub(crate) struct Backoff {
    /// Time is measured from this instant, so changes to the system clock have no effect.
    started: Instant,
    state: Mutex<Rule>,
}

impl Default for Backoff {
    fn default() -> Self {
        Self { started: Instant::now(), state: Mutex::default() }
    }
}

impl Backoff {
    /// Calls `f` with the backoff state and with `now` expressed as milliseconds since `started`.
    pub(crate) fn with_state<T>(&self, now: Instant, f: impl FnOnce(&mut Rule, UnixMillis) -> T) -> T {
        let elapsed = now.saturating_duration_since(self.started).as_millis();
        let now = UnixMillis(u64::try_from(elapsed).unwrap_or(u64::MAX));
        f(&mut self.state.lock().unwrap_or_else(PoisonError::into_inner), now)
    }

    pub(crate) fn is_blocked(&self, server: &str, now: Instant) -> bool {
        self.with_state(now, |state, now| state.blocked_until(server, now).is_some())
    }

    /// Returns the number of blocked servers.
    pub(crate) fn count(&self, now: Instant) -> usize {
        self.with_state(now, |state, now| state.count(now))
    }

    pub(crate) fn record_success(&self, server: &str) {
        self.with_state(self.started, |state, _| state.record_success(server));
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    impl Backoff {
        fn record_failure(&self, server: &str, now: Instant) -> Duration {
            self.with_state(now, |state, now| {
                Duration::from_millis(state.record_failure(server, now).0 - now.0)
            })
        }
    }

    #[test]
    fn backoff_grows_with_consecutive_failures() {
        let (backoff, mut now) = (Backoff::default(), Instant::now());
        for seconds in [60, 90, 150, 270, 510, 990, 1950, 3870, 7710, 7710] {
            let time = Duration::from_secs(seconds);
            assert!(!backoff.is_blocked("a", now));
            assert_eq!(backoff.record_failure("a", now), time);
            assert!(backoff.is_blocked("a", now + time - Duration::from_millis(1)));
            assert_eq!((backoff.is_blocked("b", now), backoff.count(now)), (false, 1));
            now += time;
            assert_eq!(backoff.count(now), 0);
        }
    }

    #[test]
    fn success_resets_backoff_and_late_failure_counts_once() {
        let (backoff, now) = (Backoff::default(), Instant::now());
        backoff.record_failure("a", now);
        let later = now + Duration::from_secs(20);
        assert_eq!(backoff.record_failure("a", later), Duration::from_secs(40));
        backoff.record_success("a");
        assert!(!backoff.is_blocked("a", later));
        assert_eq!(backoff.record_failure("a", later), Duration::from_secs(60));
    }
}
