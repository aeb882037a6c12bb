//! Counts and logs the requests that the node could not serve, by cause.

use std::time::{Duration, Instant};

use parking_lot::Mutex;
use prometheus::{IntCounter, IntCounterVec, Opts, Registry};
use tessera_node::Cause;

/// A flood must not fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

pub(super) struct UnservedRequests([Series; Cause::ALL.len()]);

struct Series {
    cause: Cause,
    counter: IntCounter,
    logged_at: Mutex<Option<Instant>>,
}

impl UnservedRequests {
    pub(super) fn new(registry: &Registry) -> prometheus::Result<Self> {
        let help =
            "Requests that got a 503 or no RADIUS reply because the node was busy or unavailable, by cause.";
        let counters = IntCounterVec::new(Opts::new("tessera_api_unserved_total", help), &["cause"])?;
        registry.register(Box::new(counters.clone()))?;
        let series = |cause: Cause| Series {
            cause,
            counter: counters.with_label_values(&[cause.name()]),
            logged_at: Mutex::default(),
        };
        Ok(Self(Cause::ALL.map(series)))
    }

    pub(super) fn record(&self, cause: Cause) {
        let Some(Series { counter, logged_at, .. }) = self.0.iter().find(|series| series.cause == cause)
        else {
            return;
        };
        counter.inc();
        let mut logged_at = logged_at.lock();
        if logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            *logged_at = Some(Instant::now());
            drop(logged_at);
            tracing::warn!(
                cause = cause.name(),
                total = counter.get(),
                "failed to serve a request: {}",
                cause.message()
            );
        }
    }
}
