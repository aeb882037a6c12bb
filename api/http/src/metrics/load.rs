//! Login rate and latency for the admin UI. Monitoring systems use the raw metrics instead.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use prometheus::core::Metric as _;

use super::{BUCKETS, Metrics};

const LOGINS: [&str; 9] = [
    "/privacyidea/validate/check",
    "/privacyidea/validate/radiuscheck",
    "radius",
    "/validate/check",
    "/validate/check_s",
    "/validate/check_t",
    "/validate/check_yubikey",
    "/validate/simplecheck",
    "/validate/samlcheck",
];

/// The minimum interval between readings that are compared.
const APART: Duration = Duration::from_secs(15);

/// Login counts since the node started: cumulative for each of the [`BUCKETS`], and in total.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Reading {
    within: [u64; BUCKETS.len()],
    all: u64,
}

/// The last two readings, used to compute recent load.
#[derive(Debug, Default)]
pub(super) struct Readings(Mutex<[Option<(Instant, Reading)>; 2]>);

/// Login statistics for a time window.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// The window length, or `None` if the window starts at node startup.
    pub lately: Option<Duration>,
    reading: Reading,
}

impl Readings {
    /// Records a reading and returns the baseline to compare it with.
    fn note(&self, now: Instant, reading: Reading) -> Option<(Instant, Reading)> {
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let [before, last] = *known;
        if last.is_none_or(|(at, _)| now.duration_since(at) >= APART) {
            *known = [last, Some((now, reading))];
            return last;
        }
        before
    }
}

impl Metrics {
    /// Returns the load since the latest reading that is old enough to serve as a baseline.
    pub fn load(&self) -> Load {
        let mut reading = Reading::default();
        for path in LOGINS {
            let metric = self.duration.with_label_values(&[path]).metric();
            let histogram = metric.get_histogram();
            reading.all += histogram.get_sample_count();
            for (sum, bucket) in reading.within.iter_mut().zip(histogram.get_bucket()) {
                *sum += bucket.cumulative_count();
            }
        }
        let now = Instant::now();
        match self.readings.note(now, reading) {
            Some((at, before)) => {
                Load { lately: Some(now.duration_since(at)), reading: reading.since(&before) }
            }
            None => Load { lately: None, reading },
        }
    }
}

impl Reading {
    fn since(&self, before: &Self) -> Self {
        let mut since = Self { all: self.all.saturating_sub(before.all), ..*self };
        for (now, before) in since.within.iter_mut().zip(before.within) {
            *now = now.saturating_sub(before);
        }
        since
    }
}

impl Load {
    /// Returns logins per minute.
    pub fn per_minute(&self, running: Duration) -> u64 {
        let millis = self.lately.unwrap_or(running).as_millis().max(1);
        u64::try_from(u128::from(self.reading.all) * 60_000 / millis).unwrap_or(u64::MAX)
    }

    /// Returns an upper bound for a latency percentile, using `longest` beyond the last bucket. Returns `None` if there
    /// were no logins.
    pub fn within(&self, percent: u64, longest: Duration) -> Option<Duration> {
        let Reading { within, all } = self.reading;
        let enough = |count: u64| count.saturating_mul(100) >= all.saturating_mul(percent);
        let bound = within.iter().zip(BUCKETS).find(|(count, _)| enough(**count));
        (all > 0).then(|| bound.map_or(longest, |(_, seconds)| Duration::from_secs_f64(seconds)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reply::ReplyOutcome;

    const LONGEST: Duration = Duration::from_secs(30);

    #[test]
    fn half_and_nearly_all_are_told_by_the_bounds_they_stay_within() {
        let metrics = Metrics::new().unwrap();
        assert_eq!(metrics.load().within(50, LONGEST), None);
        let (check, other) = (metrics.endpoint("/validate/check"), metrics.endpoint("/admin/show"));
        other.observe(ReplyOutcome::Ok, Duration::from_secs(4));
        for millis in [2, 2, 2, 9_000] {
            check.observe(ReplyOutcome::Rejected, Duration::from_millis(millis));
        }
        let load = metrics.load();
        assert_eq!((load.lately, load.reading.all), (None, 4));
        assert_eq!(load.within(50, LONGEST), Some(Duration::from_millis(2)));
        assert_eq!(load.within(99, LONGEST), Some(LONGEST));
        assert_eq!(load.per_minute(Duration::from_secs(120)), 2);
    }

    #[test]
    fn readings_are_compared_with_one_that_is_not_too_new() {
        let (readings, start) = (Readings::default(), Instant::now());
        let reading = |all| Reading { all, ..Reading::default() };
        let before = |seconds: u64, all| {
            readings.note(start + Duration::from_secs(seconds), reading(all)).map(|(_, reading)| reading.all)
        };
        let seen = [(0, 1), (5, 2), (20, 3), (25, 4), (40, 5)].map(|(seconds, all)| before(seconds, all));
        assert_eq!(seen, [None, None, Some(1), Some(1), Some(3)]);
    }
}
