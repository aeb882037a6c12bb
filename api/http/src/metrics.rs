//! HTTP and RADIUS metrics: request counts, latency, rate limits and dropped packets.

pub mod drop_reason;
mod login_stats;

use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, Opts, Registry,
};
use tessera_node::Cause;
use tessera_proto::named_enum;

use self::drop_reason::DropTracker;
use self::login_stats::LoginCountsSnapshots;
use crate::rate_limit::LimitKey;
use crate::reply::ReplyOutcome;

/// Histogram buckets for request duration, in seconds.
const BUCKETS: [f64; 14] =
    [0.000_5, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0];

/// A flood of unserved requests must not fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

pub struct Metrics {
    pub registry: Registry,
    requests: IntCounterVec,
    duration: HistogramVec,
    in_flight: IntGauge,
    rate_limited: IntCounterVec,
    unserved: IntCounterVec,
    /// When each cause of `unserved` was last logged.
    logged_at: Mutex<BTreeMap<&'static str, Instant>>,
    snapshots: LoginCountsSnapshots,
    pub drop_tracker: DropTracker,
}

named_enum! {
    /// The limit that a request exceeded.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Limit {
        /// Failures per client address.
        Client = "client",
        /// Failures per user.
        User = "user",
        /// The limit on the request size.
        Size = "size",
        /// The request timeout.
        Time = "time",
        /// The rate limit on state changes made by unauthenticated requests.
        Writes = "writes",
        /// The limit on audit rows from unauthenticated requests. The request was served but not audited.
        Audit = "audit",
    }
}

impl From<LimitKey> for Limit {
    fn from(key: LimitKey) -> Self {
        match key {
            LimitKey::Client(..) => Self::Client,
            LimitKey::Name(_) | LimitKey::User(_) => Self::User,
        }
    }
}

/// Decrements the in-flight gauge on drop.
pub struct InFlight(IntGauge);

impl Drop for InFlight {
    fn drop(&mut self) {
        self.0.dec();
    }
}

/// One endpoint's metrics. Most endpoints are never called, so its series appear with its first request.
pub struct EndpointMetrics {
    pub path: &'static str,
    families: (IntCounterVec, HistogramVec),
    series: OnceLock<([IntCounter; 4], Histogram)>,
}

impl Metrics {
    /// Creates the metrics in a new registry.
    pub fn new() -> Result<Self, prometheus::Error> {
        let requests = IntCounterVec::new(
            Opts::new(
                "tessera_api_requests_total",
                "Requests served, by endpoint and result. An endpoint appears with its first request.",
            ),
            &["endpoint", "result"],
        )?;
        let duration = HistogramVec::new(
            HistogramOpts::new("tessera_api_request_duration_seconds", "Request duration, by endpoint.")
                .buckets(BUCKETS.to_vec()),
            &["endpoint"],
        )?;
        let registry = Registry::new();
        registry.register(Box::new(requests.clone()))?;
        registry.register(Box::new(duration.clone()))?;
        let in_flight = IntGauge::new("tessera_api_requests_in_flight", "Requests currently in flight.")?;
        registry.register(Box::new(in_flight.clone()))?;
        let help = "Rejected requests, by the limit exceeded.";
        let rate_limited =
            counters(&registry, "tessera_api_turned_away_total", help, "limit", &Limit::NAMES)?;
        let help =
            "Requests that got a 503 or no RADIUS reply because the node was busy or unavailable, by cause.";
        Ok(Self {
            unserved: counters(&registry, "tessera_api_unserved_total", help, "cause", &Cause::NAMES)?,
            logged_at: Mutex::default(),
            drop_tracker: DropTracker::new(&registry)?,
            registry,
            requests,
            duration,
            in_flight,
            rate_limited,
            snapshots: LoginCountsSnapshots::default(),
        })
    }

    /// Counts a request as in flight until the guard is dropped.
    pub fn track_in_flight(&self) -> InFlight {
        self.in_flight.inc();
        InFlight(self.in_flight.clone())
    }

    pub fn record_limit_exceeded(&self, limit: Limit) {
        self.rate_limited.with_label_values(&[limit.name()]).inc();
    }

    pub(crate) fn record_unserved(&self, cause: Cause) {
        let counter = self.unserved.with_label_values(&[cause.name()]);
        counter.inc();
        let mut logged_at = self.logged_at.lock();
        if logged_at.get(cause.name()).is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            logged_at.insert(cause.name(), Instant::now());
            drop(logged_at);
            tracing::warn!(
                cause = cause.name(),
                total = counter.get(),
                "failed to serve a request: {}",
                cause.message()
            );
        }
    }

    pub fn endpoint(&self, path: &'static str) -> EndpointMetrics {
        EndpointMetrics {
            path,
            families: (self.requests.clone(), self.duration.clone()),
            series: OnceLock::new(),
        }
    }
}

/// Registers a counter for each value of a label. An alert sees a first event only if the series was 0 before.
fn counters(
    registry: &Registry,
    name: &str,
    help: &str,
    label: &str,
    values: &[&str],
) -> prometheus::Result<IntCounterVec> {
    let counters = IntCounterVec::new(Opts::new(name, help), &[label])?;
    for value in values {
        counters.with_label_values(&[*value]);
    }
    registry.register(Box::new(counters.clone()))?;
    Ok(counters)
}

impl EndpointMetrics {
    pub fn observe(&self, outcome: ReplyOutcome, duration: Duration) {
        let ([ok, rejected, refused, unavailable], histogram) = self.series.get_or_init(|| {
            let (requests, durations) = &self.families;
            let counter = |result| requests.with_label_values(&[self.path, result]);
            (
                ["ok", "rejected", "refused", "unavailable"].map(counter),
                durations.with_label_values(&[self.path]),
            )
        });
        match outcome {
            ReplyOutcome::Ok => ok,
            ReplyOutcome::Rejected => rejected,
            ReplyOutcome::Refused => refused,
            ReplyOutcome::Unavailable => unavailable,
        }
        .inc();
        histogram.observe(duration.as_secs_f64());
    }
}

#[cfg(test)]
mod tests {
    use prometheus::TextEncoder;

    use super::*;

    #[test]
    fn requests_are_counted_by_endpoint_and_result() {
        let metrics = Metrics::new().unwrap();
        let (endpoint, _unused) = (metrics.endpoint("/validate/check"), metrics.endpoint("/admin/show"));
        endpoint.observe(ReplyOutcome::Rejected, Duration::from_millis(1));
        endpoint.observe(ReplyOutcome::Ok, Duration::from_millis(1));
        endpoint.observe(ReplyOutcome::Ok, Duration::from_millis(1));
        let mut text = String::new();
        TextEncoder::new().encode_utf8(&metrics.registry.gather(), &mut text).unwrap();
        assert!(!text.contains("/admin/show"), "{text}");
        for line in [
            // An alert sees the first 503 only if the series was 0 before.
            "tessera_api_requests_total{endpoint=\"/validate/check\",result=\"unavailable\"} 0",
            "tessera_api_requests_total{endpoint=\"/validate/check\",result=\"ok\"} 2",
            "tessera_api_requests_total{endpoint=\"/validate/check\",result=\"rejected\"} 1",
            "tessera_api_request_duration_seconds_count{endpoint=\"/validate/check\"} 3",
        ] {
            assert!(text.contains(line), "{line} not in\n{text}");
        }
    }
}
