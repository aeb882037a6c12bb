//! Lock-free histograms, independent of any metrics library.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

/// Latency bucket bounds in microseconds, from a fast fsync up to the commit timeout.
const LATENCY_BUCKETS_MICROS: [u64; 14] = [
    100, 250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    5_000_000,
];
/// Bucket bounds for commands per batch.
pub(crate) const BATCH_SIZE_BUCKETS: [u64; 10] = [1, 2, 5, 10, 20, 50, 100, 200, 500, 1_000];

#[derive(Debug)]
pub(crate) struct Histogram {
    /// Inclusive upper bounds in ascending order, with non-cumulative counts.
    buckets: Vec<(u64, AtomicU64)>,
    overflow: AtomicU64,
    sum: AtomicU64,
}

/// A point-in-time copy of a histogram.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Distribution {
    /// Inclusive upper bounds in ascending order, with cumulative counts.
    pub buckets: Vec<(u64, u64)>,
    pub count: u64,
    pub sum: u64,
}

impl Histogram {
    pub(crate) fn new(limits: &[u64]) -> Self {
        Self {
            buckets: limits.iter().map(|limit| (*limit, AtomicU64::new(0))).collect(),
            overflow: AtomicU64::new(0),
            sum: AtomicU64::new(0),
        }
    }

    pub(crate) fn add(&self, value: u64) {
        let bucket =
            self.buckets.iter().find(|(limit, _)| value <= *limit).map_or(&self.overflow, |(_, count)| count);
        bucket.fetch_add(1, Ordering::Relaxed);
        self.sum.fetch_add(value, Ordering::Relaxed);
    }

    /// Records a duration in microseconds.
    pub(crate) fn add_duration(&self, elapsed: Duration) {
        self.add(u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX));
    }

    pub(crate) fn read(&self) -> Distribution {
        let mut count = 0;
        let buckets = self
            .buckets
            .iter()
            .map(|(limit, values)| {
                count += values.load(Ordering::Relaxed);
                (*limit, count)
            })
            .collect();
        Distribution {
            buckets,
            count: count + self.overflow.load(Ordering::Relaxed),
            sum: self.sum.load(Ordering::Relaxed),
        }
    }
}

impl Default for Histogram {
    fn default() -> Self {
        Self::new(&LATENCY_BUCKETS_MICROS)
    }
}

/// A latency histogram with its latest and highest sample, all in microseconds.
#[derive(Debug, Default)]
pub(crate) struct Latency {
    pub(crate) histogram: Histogram,
    pub(crate) last: AtomicU64,
    pub(crate) max: AtomicU64,
}

impl Latency {
    pub(crate) fn add(&self, elapsed: Duration) {
        let micros = u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX);
        self.histogram.add(micros);
        self.last.store(micros, Ordering::Relaxed);
        self.max.fetch_max(micros, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bucket_counts_are_cumulative() {
        let histogram = Histogram::new(&[10, 20]);
        for value in [0, 10, 11, 20, 21, 1000] {
            histogram.add(value);
        }
        let expected = Distribution { buckets: vec![(10, 2), (20, 4)], count: 6, sum: 1062 };
        assert_eq!(histogram.read(), expected);
        let times = Histogram::new(&LATENCY_BUCKETS_MICROS);
        times.add_duration(Duration::from_millis(1));
        assert_eq!(times.read().buckets[2..4], [(500, 0), (1_000, 1)]);
    }
}
