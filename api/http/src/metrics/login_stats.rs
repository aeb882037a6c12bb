//! Login rate and latency for the admin UI. Monitoring systems use the raw metrics instead.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prometheus::core::Metric as _;
use tessera_core::audit::action::ActionClass;
use tessera_core::decide::login::radius;

use super::{BUCKETS, Metrics};

/// The minimum time between the two readings from which the load is computed.
const MIN_INTERVAL: Duration = Duration::from_secs(15);

/// Login counts since the node started: cumulative for each of the [`BUCKETS`], and in total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct LoginCountsSnapshot {
    buckets: [u64; BUCKETS.len()],
    total: u64,
}

/// The last two readings, used to compute recent load.
#[derive(Debug, Default)]
pub(super) struct LoginCountsSnapshots(Mutex<[Option<(Instant, LoginCountsSnapshot)>; 2]>);

/// Login statistics for a time window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// The window length, or `None` if the window starts at node startup.
    pub window: Option<Duration>,
    counts: LoginCountsSnapshot,
}

impl LoginCountsSnapshots {
    /// Records a reading and returns the baseline to compare it with.
    fn record(&self, now: Instant, counts: LoginCountsSnapshot) -> Option<(Instant, LoginCountsSnapshot)> {
        let mut snapshots = self.0.lock();
        let [before, last] = *snapshots;
        if last.is_none_or(|(at, _)| now.duration_since(at) >= MIN_INTERVAL) {
            *snapshots = [last, Some((now, counts))];
            return last;
        }
        before
    }
}

impl Metrics {
    /// Returns the recent login load, by comparing the counters with a reading that is at least `MIN_INTERVAL` old.
    pub fn load(&self) -> Load {
        let mut counts = LoginCountsSnapshot::default();
        for action in ActionClass::Login.actions() {
            let path =
                if action.name == radius::ACTION { "radius".to_owned() } else { format!("/{}", action.name) };
            let metric = self.duration.with_label_values(&[path.as_str()]).metric();
            let histogram = metric.get_histogram();
            counts.total += histogram.get_sample_count();
            for (sum, bucket) in counts.buckets.iter_mut().zip(histogram.get_bucket()) {
                *sum += bucket.cumulative_count();
            }
        }
        let now = Instant::now();
        match self.snapshots.record(now, counts) {
            Some((at, before)) => {
                Load { window: Some(now.duration_since(at)), counts: counts.since(&before) }
            }
            None => Load { window: None, counts },
        }
    }
}

impl LoginCountsSnapshot {
    fn since(&self, before: &Self) -> Self {
        let mut since = Self { total: self.total.saturating_sub(before.total), ..*self };
        for (now, before) in since.buckets.iter_mut().zip(before.buckets) {
            *now = now.saturating_sub(before);
        }
        since
    }
}

impl Load {
    pub fn per_minute(&self, uptime: Duration) -> u64 {
        let millis = self.window.unwrap_or(uptime).as_millis().max(1);
        u64::try_from(u128::from(self.counts.total) * 60_000 / millis).unwrap_or(u64::MAX)
    }

    /// Returns an upper bound for a latency percentile, or `max_latency` if the percentile lies beyond the last bucket.
    /// Returns `None` if there were no logins.
    pub fn percentile(&self, percent: u64, max_latency: Duration) -> Option<Duration> {
        let LoginCountsSnapshot { buckets, total } = self.counts;
        let reaches_rank = |count: u64| count.saturating_mul(100) >= total.saturating_mul(percent);
        let bound = buckets.iter().zip(BUCKETS).find(|(count, _)| reaches_rank(**count));
        (total > 0).then(|| bound.map_or(max_latency, |(_, seconds)| Duration::from_secs_f64(seconds)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reply::ReplyOutcome;

    const MAX_LATENCY: Duration = Duration::from_secs(30);

    #[test]
    fn percentiles_use_bucket_upper_bounds() {
        let metrics = Metrics::new().unwrap();
        assert_eq!(metrics.load().percentile(50, MAX_LATENCY), None);
        let (check, other) = (metrics.endpoint("/validate/check"), metrics.endpoint("/admin/show"));
        other.observe(ReplyOutcome::Ok, Duration::from_secs(4));
        for millis in [2, 2, 2, 9_000] {
            check.observe(ReplyOutcome::Rejected, Duration::from_millis(millis));
        }
        let load = metrics.load();
        assert_eq!((load.window, load.counts.total), (None, 4));
        assert_eq!(load.percentile(50, MAX_LATENCY), Some(Duration::from_millis(2)));
        assert_eq!(load.percentile(99, MAX_LATENCY), Some(MAX_LATENCY));
        assert_eq!(load.per_minute(Duration::from_secs(120)), 2);
    }

    #[test]
    fn baseline_respects_the_minimum_interval() {
        let (snapshots, start) = (LoginCountsSnapshots::default(), Instant::now());
        let counts = |all| LoginCountsSnapshot { total: all, ..LoginCountsSnapshot::default() };
        let before = |seconds: u64, all| {
            snapshots
                .record(start + Duration::from_secs(seconds), counts(all))
                .map(|(_, counts)| counts.total)
        };
        let baselines =
            [(0, 1), (5, 2), (20, 3), (25, 4), (40, 5)].map(|(seconds, all)| before(seconds, all));
        assert_eq!(baselines, [None, None, Some(1), Some(1), Some(3)]);
    }
}
