//! The doctor's findings as a gauge. A scrape reports the last results and starts the next run, so it never waits.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tessera_api_http::call::Call;
use tessera_core::decide::system::doctor::{Finding, Severity};
use tessera_node::RunError;

use super::text::{write_family_header, write_sample};

const NAME: &str = "doctor_findings";
const HEALTH_INTERVAL: Duration = Duration::from_secs(5);
/// These checks read every token.
const STORED_INTERVAL: Duration = Duration::from_secs(120);
/// Without a quorum, a check may wait indefinitely.
const RUN_TIME_MAX: Duration = Duration::from_secs(30);
const GENERAL_FIX: &str = "Run tessera doctor, which prints the fix.";

#[derive(Default)]
struct Checks {
    health: Arc<Check>,
    stored: Arc<Check>,
}

#[derive(Default)]
struct Check(Mutex<LastRun>);

#[derive(Default)]
struct LastRun {
    /// `None` until a run has succeeded, and after one has failed.
    findings: Option<Vec<Finding>>,
    started: Option<Instant>,
    is_running: bool,
}

impl Check {
    fn read(
        self: &Arc<Self>,
        interval: Duration,
        run: impl Future<Output = Result<Vec<Finding>, RunError>> + Send + 'static,
    ) -> Option<Vec<Finding>> {
        let mut last = self.0.lock();
        if !last.is_running && last.started.is_none_or(|at| at.elapsed() >= interval) {
            (last.started, last.is_running) = (Some(Instant::now()), true);
            let check = Arc::clone(self);
            tokio::spawn(async move {
                let findings =
                    tokio::time::timeout(RUN_TIME_MAX, Box::pin(run)).await.ok().and_then(Result::ok);
                let mut last = check.0.lock();
                (last.findings, last.is_running) = (findings, false);
            });
        }
        last.findings.clone()
    }
}

/// Without an API key, omits the findings about the configuration, which would show an attacker the weak spots.
pub(crate) fn write(text: &mut String, call: &Call, has_api_key: bool) {
    let (checks, node) = (call.shared.extension::<Checks>(), call.shared.node.clone());
    let other = node.clone();
    let health = checks.health.read(HEALTH_INTERVAL, async move { Ok(node.health_findings().await) });
    let stored = match has_api_key {
        true => checks.stored.read(STORED_INTERVAL, async move { other.stored_findings().await }),
        false => Some(Vec::new()),
    };
    let mut counts = BTreeMap::<_, (u32, String)>::new();
    if health.is_none() || stored.is_none() {
        counts.insert(("unchecked", Severity::Warning), (1, GENERAL_FIX.to_owned()));
    }
    // The other fixes can name administrators.
    let health = health.iter().flatten().map(|finding| (finding, finding.fix.to_string()));
    for (finding, fix) in
        health.chain(stored.iter().flatten().map(|finding| (finding, GENERAL_FIX.to_owned())))
    {
        counts.entry((finding.code, finding.severity)).or_insert((0, fix)).0 += 1;
    }
    let help = "Findings of tessera doctor that need no directory, with their fix. The code is unchecked until the checks have run.";
    write_family_header(text, NAME, "gauge", help);
    for ((code, severity), (count, fix)) in counts {
        let (severity, fix) = (severity.name(), fix.replace(['"', '\\', '\n'], " "));
        write_sample(text, NAME, &[("code", &code), ("severity", &severity), ("fix", &fix)], count);
    }
}
