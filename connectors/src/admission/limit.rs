//! A concurrency limit that keeps the service time near a target.
//!
//! At a saturated resource, the service time is proportional to the concurrency (Little's law). Each finished piece of
//! work therefore shows how much concurrency the resource supports, and moves the limit one step towards that. A single
//! slow call has almost no effect, while a queue of fast ones doubles the limit with each round, like TCP's slow start.
//!
//! As in TCP Vegas, the target follows the service time at low concurrency. A queue at the resource delays all senders
//! alike, so the backlog should stay at the gate, where they take turns.

use std::ops::RangeInclusive;
use std::time::Duration;

/// A login may pass three gates, and has five seconds by default.
const DELAY_MAX: Duration = Duration::from_secs(1);
/// Shorter delays bother nobody.
const TARGET_MIN: Duration = Duration::from_millis(250);
/// Just below the timeout of a lookup.
const TARGET_MAX: Duration = Duration::from_millis(3500);
/// The target as a multiple of the baseline. Beyond `DELAY_MAX`, it is only one and a half times the baseline.
const TOLERANCE: u32 = 4;
/// The baseline is an average of about this many samples.
const SMOOTHING: u32 = 4;
/// The limit stays within this multiple of the demand. Other nodes use the same resource, so spare capacity that this
/// node saw earlier may be gone when a crowd arrives.
const HEADROOM: u32 = 2;

#[derive(Debug)]
pub(super) struct Limit {
    value: usize,
    bounds: RangeInclusive<usize>,
    /// The service time within the lowest limit. If the resource slows down, the limit falls until this is measured again.
    baseline: Option<Duration>,
}

impl Limit {
    pub(super) const fn new(bounds: RangeInclusive<usize>) -> Self {
        Self { value: *bounds.start(), bounds, baseline: None }
    }

    pub(super) const fn get(&self) -> usize {
        self.value
    }

    /// Goes below the bounds if necessary, because even their minimum can be too much for a very slow resource.
    pub(super) fn halve(&mut self) {
        self.value = self.value.div_ceil(2);
    }

    pub(super) fn observe(&mut self, concurrency: usize, found_idle: bool, service_time: Duration) {
        // In a crowd, the other nodes' calls take part of the time. Counting it all would let the nodes outbid each other.
        let ceiling = if found_idle { TARGET_MAX } else { self.baseline.unwrap_or_default().max(DELAY_MAX) };
        let sample = service_time.min(ceiling);
        let baseline = self.baseline.get_or_insert(sample);
        if concurrency <= *self.bounds.start() || sample < *baseline / 2 {
            *baseline = (*baseline * (SMOOTHING - 1) + sample) / SMOOTHING;
        }
        let target =
            (*baseline * TOLERANCE).min(DELAY_MAX).max(*baseline * 3 / 2).clamp(TARGET_MIN, TARGET_MAX);
        let times = |time: Duration, count| time.saturating_mul(u32::try_from(count).unwrap_or(u32::MAX));
        let supports_more =
            times(service_time.max(target / HEADROOM), self.value) < times(target, concurrency);
        self.value = if supports_more || self.value < *self.bounds.start() {
            self.value.saturating_add(1).min(*self.bounds.end())
        } else {
            self.value.saturating_sub(1).max(*self.bounds.start())
        };
    }
}
