//! Round-trip time estimation, and the timeouts and intervals derived from it.

use std::time::Duration;

use tokio::time::Instant;

/// Maximum number of batches in flight on high-latency links.
pub(crate) const IN_FLIGHT_MAX: u8 = 32;
/// Sampling window. Each sample is retained for at least one window and at most two.
const WINDOW: Duration = Duration::from_secs(30);
/// The election timeout as a multiple of the round-trip time. Allows for a few lost packets, each of which costs at
/// least one round trip.
const ROUND_TRIPS_PER_TIMEOUT: u32 = 6;
/// Caps the derived timeout, so that a congested link cannot block failover.
const DERIVED_TIMEOUT_MAX: Duration = Duration::from_secs(3);
/// Below this round-trip time, pipelining is no faster and uses more CPU.
const PIPELINING_THRESHOLD: Duration = Duration::from_millis(4);

/// The minimum recent round-trip time, which filters out queueing and scheduling delays.
#[derive(Debug, Default)]
pub(crate) struct RoundTrip {
    /// The start of the current period, and its shortest sample.
    current: Option<(Instant, Duration)>,
    previous: Option<Duration>,
}

impl RoundTrip {
    pub(crate) fn add(&mut self, sample: Duration) {
        match &mut self.current {
            Some((start, shortest)) if start.elapsed() < WINDOW => *shortest = sample.min(*shortest),
            _ => self.previous = self.current.replace((Instant::now(), sample)).map(|(_, shortest)| shortest),
        }
    }

    /// Returns the estimate, or zero if there are no samples.
    pub(crate) fn get(&self) -> Duration {
        self.current.map(|(_, shortest)| shortest).into_iter().chain(self.previous).min().unwrap_or_default()
    }
}

/// Returns the election timeout for a link with the given round-trip time. It is never less than `configured`.
pub(crate) fn election_timeout(configured: Duration, round_trip: Duration) -> Duration {
    round_trip.saturating_mul(ROUND_TRIPS_PER_TIMEOUT).min(DERIVED_TIMEOUT_MAX).max(configured)
}

/// Returns the interval between pipelined entries, or `None` if each entry must wait for the previous commit.
///
/// Every entry costs each node an fsync, so the interval is at least the fsync latency.
pub(crate) fn entry_interval(round_trip: Duration, sync: impl FnOnce() -> Duration) -> Option<Duration> {
    (round_trip >= PIPELINING_THRESHOLD).then(|| (round_trip / u32::from(IN_FLIGHT_MAX)).max(sync()))
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[tokio::test(start_paused = true)]
    async fn estimate_ignores_spikes_and_adapts_to_route_change() {
        let mut round_trip = RoundTrip::default();
        for sample in [300, 40, 90] {
            round_trip.add(ms(sample));
        }
        assert_eq!(round_trip.get(), ms(40));
        for expected in [40, 100] {
            advance(WINDOW).await;
            round_trip.add(ms(100));
            assert_eq!(round_trip.get(), ms(expected));
        }
    }

    #[test]
    fn the_configured_timeout_is_a_lower_bound() {
        for (configured, round_trip, expected) in
            [(450, 0, 450), (450, 40, 450), (450, 200, 1200), (450, 9000, 3000), (20_000, 200, 20_000)]
        {
            assert_eq!(election_timeout(ms(configured), ms(round_trip)), ms(expected));
        }
    }

    #[test]
    fn pipelining_needs_high_latency_and_is_limited_by_fsync() {
        for (round_trip, sync, expected) in [(1, 0, None), (64, 1, Some(2)), (64, 350, Some(350))] {
            assert_eq!(entry_interval(ms(round_trip), || ms(sync)), expected.map(ms));
        }
    }
}
