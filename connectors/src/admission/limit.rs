//! A concurrency limit that keeps the service time near a target.
//!
//! At a saturated resource, the service time is proportional to the concurrency (Little's law). Each finished piece of
//! work therefore shows how much concurrency the resource supports, and moves the limit one step towards that. A single
//! slow call has almost no effect, while a queue of fast ones doubles the limit with each round, like TCP's slow start.

use std::ops::RangeInclusive;
use std::time::Duration;

/// A login may pass three gates, and has five seconds by default.
const TARGET: Duration = Duration::from_secs(1);
/// The limit stays within this multiple of the demand. Other nodes use the same resource, so spare capacity that this
/// node saw earlier may be gone when a crowd arrives.
const HEADROOM: u32 = 2;

#[derive(Debug)]
pub(super) struct Limit {
    value: usize,
    bounds: RangeInclusive<usize>,
}

impl Limit {
    pub(super) const fn new(bounds: RangeInclusive<usize>) -> Self {
        Self { value: *bounds.start(), bounds }
    }

    pub(super) const fn get(&self) -> usize {
        self.value
    }

    pub(super) fn observe(&mut self, concurrency: usize, service_time: Duration) {
        let times = |time: Duration, count| time.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
        let supports_more =
            times(service_time.max(TARGET / HEADROOM), self.value) < times(TARGET, concurrency);
        self.value = if supports_more {
            self.value.saturating_add(1).min(*self.bounds.end())
        } else {
            self.value.saturating_sub(1).max(*self.bounds.start())
        };
    }
}
