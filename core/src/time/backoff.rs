//! Exponential backoff for unreachable external resources.
//!
//! Reachability differs between nodes, so each node keeps its own [`Backoff`] in memory. The delay grows with each
//! failure: 60, 90, 150, 270, 510 … seconds, up to 7,710.

use std::collections::BTreeMap;

use crate::time::UnixMillis;

/// The base delay. The first backoff period is twice this value.
const DELAY_SECONDS: u64 = 30;
/// The delay stops growing after this many consecutive failures.
const FAILURES_MAX: u32 = 8;

/// Expired entries are evicted once the map reaches this size.
const RESOURCES_MAX: usize = 4096;

/// Resources whose last attempt failed.
#[derive(Clone, Debug, Default)]
pub struct Backoff {
    failures: BTreeMap<Box<str>, FailureState>,
}

#[derive(Clone, Copy, Debug)]
struct FailureState {
    blocked_until: UnixMillis,
    exponent: u32,
}

impl Backoff {
    /// Returns the end of the backoff period, or `None` if the resource may be tried.
    #[must_use]
    pub fn blocked_until(&self, resource: &str, now: UnixMillis) -> Option<UnixMillis> {
        self.failures.get(resource).map(|failure| failure.blocked_until).filter(|until| now < *until)
    }

    /// Returns the number of resources that are currently blocked.
    #[must_use]
    pub fn count(&self, now: UnixMillis) -> usize {
        self.failures.values().filter(|failure| now < failure.blocked_until).count()
    }

    /// Records a failure and returns the end of the backoff period. Concurrent attempts count only once, so that a busy
    /// node does not mistake one failure for a series of failures.
    pub fn record_failure(&mut self, resource: &str, now: UnixMillis) -> UnixMillis {
        let exponent = match self.failures.get(resource) {
            Some(failure) if now < failure.blocked_until => return failure.blocked_until,
            Some(failure) => FAILURES_MAX.min(failure.exponent + 1),
            None => 0,
        };
        if self.failures.len() >= RESOURCES_MAX {
            self.failures.retain(|_, failure| now < failure.blocked_until);
        }
        let blocked_until = now.plus_seconds(DELAY_SECONDS + (DELAY_SECONDS << exponent));
        self.failures.insert(resource.into(), FailureState { blocked_until, exponent });
        blocked_until
    }

    /// Clears the resource's earlier failures.
    pub fn record_success(&mut self, resource: &str) {
        self.failures.remove(resource);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AT_SECOND: fn(u64) -> UnixMillis = UnixMillis::from_seconds;

    /// In this test, each failure is recorded as soon as the previous backoff period ends.
    #[test]
    fn delay_grows_up_to_two_hours() {
        let mut backoff = Backoff::default();
        let mut now = 1000;
        for seconds in [60, 90, 150, 270, 510, 990, 1950, 3870, 7710, 7710, 7710] {
            assert_eq!(backoff.blocked_until("a", AT_SECOND(now)), None);
            assert_eq!(backoff.record_failure("a", AT_SECOND(now)), AT_SECOND(now + seconds));
            assert_eq!(
                backoff.record_failure("a", AT_SECOND(now + 1)),
                AT_SECOND(now + seconds),
                "a concurrent failure counts once"
            );
            assert_eq!(
                backoff.blocked_until("a", AT_SECOND(now + seconds - 1)),
                Some(AT_SECOND(now + seconds))
            );
            now += seconds;
        }
        backoff.record_success("a");
        assert_eq!(backoff.record_failure("a", AT_SECOND(now)), AT_SECOND(now + 60));
    }
}
