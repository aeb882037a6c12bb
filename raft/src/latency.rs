//! The measured round trip between two nodes, and the timeouts and intervals that follow from it.

use std::time::Duration;

use tokio::time::Instant;

use crate::batcher::IN_FLIGHT_MAX;

/// A sample counts for one to two such periods.
const PERIOD: Duration = Duration::from_secs(30);
/// An election timeout leaves room for a few lost packets, each of which costs a round trip or more.
const ROUND_TRIPS_PER_TIMEOUT: u32 = 6;
/// A congested line must not suspend failover.
const DERIVED_TIMEOUT_MAX: Duration = Duration::from_secs(3);
/// Below this, one entry at a time is as fast as several, and takes less processor time.
const PIPELINING_FROM: Duration = Duration::from_millis(4);

/// The shortest recent round trip, which leaves out queues and busy processors.
#[derive(Debug, Default)]
pub(crate) struct RoundTrip {
    /// The start of the current period, and its shortest sample.
    current: Option<(Instant, Duration)>,
    previous: Option<Duration>,
}

impl RoundTrip {
    pub(crate) fn add(&mut self, sample: Duration) {
        match &mut self.current {
            Some((began, shortest)) if began.elapsed() < PERIOD => *shortest = sample.min(*shortest),
            _ => self.previous = self.current.replace((Instant::now(), sample)).map(|(_, shortest)| shortest),
        }
    }

    /// Zero without a sample.
    pub(crate) fn get(&self) -> Duration {
        self.current.map(|(_, shortest)| shortest).into_iter().chain(self.previous).min().unwrap_or_default()
    }
}

/// The election timeout for a line with this round trip; never less than the configured one.
pub(crate) fn election_timeout(configured: Duration, round_trip: Duration) -> Duration {
    round_trip.saturating_mul(ROUND_TRIPS_PER_TIMEOUT).min(DERIVED_TIMEOUT_MAX).max(configured)
}

/// The time between two entries in flight; `None` if an entry should wait for the commit of the previous one.
///
/// Every entry costs each node a sync, so entries must not come faster than the disks can take them.
pub(crate) fn entry_interval(round_trip: Duration, sync: impl FnOnce() -> Duration) -> Option<Duration> {
    (round_trip >= PIPELINING_FROM).then(|| (round_trip / u32::from(IN_FLIGHT_MAX)).max(sync()))
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const fn ms(millis: u64) -> Duration {
        Duration::from_millis(millis)
    }

    #[tokio::test(start_paused = true)]
    async fn the_round_trip_ignores_spikes_and_follows_a_longer_route() {
        let mut round_trip = RoundTrip::default();
        for sample in [300, 40, 90] {
            round_trip.add(ms(sample));
        }
        assert_eq!(round_trip.get(), ms(40));
        for expected in [40, 100] {
            advance(PERIOD).await;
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
    fn entries_overlap_only_between_sites_and_no_faster_than_the_disks() {
        for (round_trip, sync, expected) in [(1, 0, None), (64, 1, Some(2)), (64, 350, Some(350))] {
            assert_eq!(entry_interval(ms(round_trip), || ms(sync)), expected.map(ms));
        }
    }
}
