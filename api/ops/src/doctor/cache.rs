//! Caches the findings for the dashboard, and the number of serious findings, which every admin page shows.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::system::doctor::{Finding, ViewFindings};
use tessera_core::decision::facts::Caller;
use tessera_core::state::txn::Revision;
use tessera_node::Node;
use tessera_node::telemetry::request_span;
use tracing::Instrument as _;

/// How long the result is cached, unless the configuration changes. The checks are expensive: they read every token
/// and query every node.
const CACHE_TTL: Duration = Duration::from_secs(60);
/// How long a page waits for the doctor checks before falling back to the cached number of findings.
const WAIT_MAX: Duration = Duration::from_millis(250);

/// The findings from the last run of the checks on this node.
#[derive(Clone, Debug, Default)]
pub struct DoctorCache(Arc<Mutex<LastRun>>);

#[derive(Debug, Default)]
struct LastRun {
    findings: Vec<Finding>,
    /// When the checks last finished, and the configuration revision that the findings describe.
    finished: Option<(Instant, Revision)>,
    /// The time at which a page request last triggered the doctor checks, and the configuration revision at that time.
    started: Option<(Instant, Revision)>,
}

impl DoctorCache {
    /// Runs the checks now, and writes an audit row.
    pub async fn check(&self, call: &Call) -> Result<Vec<Finding>, Failure> {
        call.run_as_action("system/doctor", ViewFindings).await?;
        self.refresh(&call.shared.node, &call.caller).await
    }

    /// Returns the number of serious findings, for a caller who may read the configuration.
    pub async fn serious_finding_count(&self, call: &Call) -> usize {
        let node = &call.shared.node;
        if self.start_if_due(node.configuration().revision) {
            let (cache, node, caller) = (self.clone(), node.clone(), call.caller.clone());
            let checks = async move { drop(cache.refresh(&node, &caller).await) };
            // On timeout the task keeps running, and a later page load picks up its result.
            let _ = tokio::time::timeout(WAIT_MAX, tokio::spawn(checks.instrument(request_span()))).await;
        }
        self.lock_last_run().findings.iter().filter(|finding| finding.is_serious()).count()
    }

    /// Returns the cached findings, or `None` if the checks have not finished recently for the current configuration.
    pub fn findings(&self, node: &Node) -> Option<Vec<Finding>> {
        let revision = node.configuration().revision;
        let last = self.lock_last_run();
        let is_current =
            last.finished.is_some_and(|(at, seen)| seen == revision && at.elapsed() <= 2 * CACHE_TTL);
        is_current.then(|| last.findings.clone())
    }

    /// Runs the checks now, without an audit row.
    pub async fn refresh(&self, node: &Node, caller: &Caller) -> Result<Vec<Finding>, Failure> {
        let revision = node.configuration().revision;
        let findings = node.doctor(caller).await?.map_err(Failure::Unaudited)?;
        let mut last = self.lock_last_run();
        last.findings.clone_from(&findings);
        last.finished = Some((Instant::now(), revision));
        // Remove the serials, because the cache is shared with administrators who may not list tokens.
        last.findings.iter_mut().for_each(Finding::redact);
        Ok(findings)
    }

    /// Makes the next page run the checks again.
    pub fn expire(&self) {
        let mut last = self.lock_last_run();
        (last.started, last.finished) = (None, None);
    }

    fn start_if_due(&self, revision: Revision) -> bool {
        let mut last = self.lock_last_run();
        let is_due = last.started.is_none_or(|(at, seen)| seen != revision || at.elapsed() > CACHE_TTL);
        if is_due {
            last.started = Some((Instant::now(), revision));
        }
        is_due
    }

    fn lock_last_run(&self) -> MutexGuard<'_, LastRun> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
