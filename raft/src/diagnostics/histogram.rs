//! The store's histograms.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use prometheus::{Histogram, HistogramOpts};

/// Latency bucket bounds in seconds, from a fast fsync up to the commit timeout.
const LATENCY_BUCKETS: [f64; 14] =
    [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0];
/// Bucket bounds for commands per batch.
const BATCH_SIZE_BUCKETS: [f64; 10] = [1.0, 2.0, 5.0, 10.0, 20.0, 50.0, 100.0, 200.0, 500.0, 1000.0];

/// The histogram gets its name and description when the metrics are gathered.
#[expect(clippy::expect_used, reason = "the name and the bounds are valid constants")]
fn histogram(bounds: &[f64]) -> Histogram {
    Histogram::with_opts(HistogramOpts::new("unnamed", "unnamed").buckets(bounds.to_vec()))
        .expect("valid options")
}

/// A latency histogram with its latest and highest sample in microseconds.
#[derive(Debug)]
pub(crate) struct Latency {
    pub(crate) histogram: Histogram,
    pub(crate) last: AtomicU64,
    pub(crate) max: AtomicU64,
}

impl Default for Latency {
    fn default() -> Self {
        Self { histogram: histogram(&LATENCY_BUCKETS), last: AtomicU64::new(0), max: AtomicU64::new(0) }
    }
}

impl Latency {
    pub(crate) fn add(&self, elapsed: Duration) {
        let micros = u64::try_from(elapsed.as_micros()).unwrap_or(u64::MAX);
        self.histogram.observe(elapsed.as_secs_f64());
        self.last.store(micros, Ordering::Relaxed);
        self.max.fetch_max(micros, Ordering::Relaxed);
    }
}

#[derive(Debug)]
pub(crate) struct BatchSizes(pub(crate) Histogram);

impl Default for BatchSizes {
    fn default() -> Self {
        Self(histogram(&BATCH_SIZE_BUCKETS))
    }
}
