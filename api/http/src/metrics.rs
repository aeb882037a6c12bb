//! HTTP and RADIUS metrics: request counts, latency, rate limits and dropped packets.

pub mod drop_reason;
mod login_stats;
mod radius_drops;
mod unserved;

use std::sync::OnceLock;
use std::time::Duration;

use prometheus::{
    Histogram, HistogramOpts, HistogramVec, IntCounter, IntCounterVec, IntGauge, Opts, Registry,
};
use tessera_node::Cause;

use self::login_stats::LoginCountsSnapshots;
use self::radius_drops::DropTracker;
use self::unserved::UnservedRequests;
use crate::rate_limit::LimitKey;
use crate::reply::ReplyOutcome;

/// Histogram buckets for request duration, in seconds.
const BUCKETS: [f64; 14] =
    [0.000_5, 0.001, 0.002, 0.003, 0.005, 0.0075, 0.01, 0.02, 0.05, 0.1, 0.25, 0.5, 1.0, 5.0];

pub struct Metrics {
    pub registry: Registry,
    requests: IntCounterVec,
    duration: HistogramVec,
    in_flight: IntGauge,
    rate_limited: [IntCounter; 6],
    unserved: UnservedRequests,
    snapshots: LoginCountsSnapshots,
    pub drop_tracker: DropTracker,
}

/// The limit that a request exceeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Failures per client address.
    Client,
    /// Failures per user.
    User,
    /// The limit on the request size.
    Size,
    /// The request timeout.
    Time,
    /// The rate limit on state changes made by unauthenticated requests.
    Writes,
    /// The limit on audit rows from unauthenticated requests. The request was served but not audited.
    Audit,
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
        let rate_limited = IntCounterVec::new(
            Opts::new("tessera_api_turned_away_total", "Rejected requests, by the limit exceeded."),
            &["limit"],
        )?;
        registry.register(Box::new(rate_limited.clone()))?;
        let rate_limited = ["client", "user", "size", "time", "writes", "audit"]
            .map(|limit| rate_limited.with_label_values(&[limit]));
        Ok(Self {
            unserved: UnservedRequests::new(&registry)?,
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
        let [client, user, size, time, writes, audit] = &self.rate_limited;
        match limit {
            Limit::Client => client,
            Limit::User => user,
            Limit::Writes => writes,
            Limit::Audit => audit,
            Limit::Size => size,
            Limit::Time => time,
        }
        .inc();
    }

    pub(crate) fn record_unserved(&self, cause: Cause) {
        self.unserved.record(cause);
    }

    pub fn endpoint(&self, path: &'static str) -> EndpointMetrics {
        EndpointMetrics {
            path,
            families: (self.requests.clone(), self.duration.clone()),
            series: OnceLock::new(),
        }
    }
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
