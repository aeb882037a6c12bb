//! Counters, latencies and the longest gap between successes.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::Context as _;
use hdrhistogram::Histogram;

/// Latencies are clamped to this many microseconds.
const LATENCY_MAX_US: u64 = 600_000_000;
/// Maximum number of unexpected verdicts to list in the report. The rest are only counted.
const SAMPLES_MAX: usize = 5;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct NodeCounts {
    pub(crate) good: u64,
    pub(crate) errors: u64,
}

/// Statistics for one client, or merged across all clients.
pub(crate) struct Stats {
    /// Number of requests that returned the expected verdict during the measurement.
    pub(crate) good: u64,
    /// Unexpected verdicts, including those during the warm-up.
    pub(crate) unexpected: u64,
    /// Requests without a verdict during the measurement: connection failures, timeouts and 503s.
    pub(crate) errors: u64,
    /// OTPs resent after an unknown outcome, for which either verdict is acceptable.
    pub(crate) settled: u64,
    /// Number of correct responses that arrived after the measurement ended.
    pub(crate) late_requests: u64,
    pub(crate) nodes: Vec<NodeCounts>,
    /// Latencies of the requests that returned the expected verdict, in microseconds.
    pub(crate) latency: Histogram<u64>,
    /// Descriptions of the first few unexpected verdicts.
    pub(crate) unexpected_verdict_samples: Vec<String>,
}

impl Stats {
    pub(crate) fn new(nodes: usize) -> anyhow::Result<Self> {
        let latency = Histogram::new_with_bounds(1, LATENCY_MAX_US, 3).context("invalid histogram bounds")?;
        Ok(Self {
            good: 0,
            unexpected: 0,
            errors: 0,
            settled: 0,
            late_requests: 0,
            nodes: vec![NodeCounts::default(); nodes],
            latency,
            unexpected_verdict_samples: Vec::new(),
        })
    }

    pub(crate) fn record_expected_verdict(&mut self, node: usize, latency: Duration) {
        self.good = self.good.saturating_add(1);
        self.latency.saturating_record(microseconds(latency).max(1));
        if let Some(counts) = self.nodes.get_mut(node) {
            counts.good = counts.good.saturating_add(1);
        }
    }

    pub(crate) fn add_error(&mut self, node: usize) {
        self.errors = self.errors.saturating_add(1);
        if let Some(counts) = self.nodes.get_mut(node) {
            counts.errors = counts.errors.saturating_add(1);
        }
    }

    pub(crate) fn add_unexpected(&mut self, description: impl FnOnce() -> String) {
        self.unexpected = self.unexpected.saturating_add(1);
        if self.unexpected_verdict_samples.len() < SAMPLES_MAX {
            self.unexpected_verdict_samples.push(description());
        }
    }

    pub(crate) fn merge(&mut self, other: &Self) -> anyhow::Result<()> {
        self.good = self.good.saturating_add(other.good);
        self.unexpected = self.unexpected.saturating_add(other.unexpected);
        self.errors = self.errors.saturating_add(other.errors);
        self.settled = self.settled.saturating_add(other.settled);
        self.late_requests = self.late_requests.saturating_add(other.late_requests);
        for (mine, theirs) in self.nodes.iter_mut().zip(&other.nodes) {
            mine.good = mine.good.saturating_add(theirs.good);
            mine.errors = mine.errors.saturating_add(theirs.errors);
        }
        let remaining = SAMPLES_MAX.saturating_sub(self.unexpected_verdict_samples.len());
        self.unexpected_verdict_samples
            .extend(other.unexpected_verdict_samples.iter().take(remaining).cloned());
        self.latency.add(&other.latency).context("failed to merge histograms with different bounds")
    }
}

/// Tracks the longest gap between successes across all clients. Times are relative to the start of the
/// measurement.
#[derive(Debug, Default)]
pub(crate) struct GapTracker {
    last_us: AtomicU64,
    longest_us: AtomicU64,
}

impl GapTracker {
    pub(crate) fn record_success(&self, at: Duration) {
        let at = microseconds(at);
        let before = self.last_us.fetch_max(at, Ordering::Relaxed);
        self.longest_us.fetch_max(at.saturating_sub(before), Ordering::Relaxed);
    }

    /// Returns the longest gap in a measurement that ended at `end`.
    pub(crate) fn finish(&self, end: Duration) -> Duration {
        self.record_success(end);
        Duration::from_micros(self.longest_us.load(Ordering::Relaxed))
    }
}

pub(crate) fn microseconds(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(milliseconds: u64) -> Duration {
        Duration::from_millis(milliseconds)
    }

    #[test]
    fn finds_longest_gap_at_start_middle_or_end() {
        for (successes, expected) in [
            (vec![], 1000),
            (vec![600, 700], 600),
            (vec![100, 200, 650, 900], 450),
            (vec![100, 300, 400], 600),
        ] {
            let gap = GapTracker::default();
            successes.iter().for_each(|at| gap.record_success(ms(*at)));
            assert_eq!(gap.finish(ms(1000)), ms(expected), "{successes:?}");
        }
    }

    #[test]
    fn out_of_order_successes_do_not_create_a_gap() {
        let gap = GapTracker::default();
        [300, 100, 200, 600, 500].iter().for_each(|at| gap.record_success(ms(*at)));
        assert_eq!(gap.finish(ms(700)), ms(300));
    }

    /// The quantiles of 1 ms, 2 ms, ... 1000 ms are known exactly; the histogram keeps three significant
    /// digits.
    #[test]
    fn quantiles_cover_all_clients() {
        let (mut odd, mut even) = (Stats::new(2).unwrap(), Stats::new(2).unwrap());
        for latency in 1..=1000 {
            if latency % 2 == 0 { &mut even } else { &mut odd }
                .record_expected_verdict(latency % 2, ms(latency as u64));
        }
        odd.merge(&even).unwrap();
        assert_eq!(odd.good, 1000);
        assert_eq!(odd.nodes, [NodeCounts { good: 500, errors: 0 }; 2]);
        for (quantile, expected_us) in [(0.5, 500_000), (0.99, 990_000), (0.999, 999_000), (1.0, 1_000_000)] {
            let found = odd.latency.value_at_quantile(quantile);
            assert!(found.abs_diff(expected_us) <= expected_us / 1000, "{quantile}: {found}");
        }
    }

    #[test]
    fn unexpected_verdicts_are_counted_beyond_the_sample_limit() {
        let (mut total, mut one) = (Stats::new(1).unwrap(), Stats::new(1).unwrap());
        for n in 0..9 {
            one.add_unexpected(|| n.to_string());
        }
        total.merge(&one).unwrap();
        total.merge(&one).unwrap();
        assert_eq!((total.unexpected, total.unexpected_verdict_samples.len()), (18, SAMPLES_MAX));
    }
}
