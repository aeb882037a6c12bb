//! Passes a doctor report from a new node to `tessera setup` through the data directory.
//!
//! Setup creates an empty file before it starts the node, and the node replaces the file with the report once it is
//! ready. Anyone with access to the data directory already controls the node, so setup does not need an administrator
//! password.

use std::time::Instant;

use tessera_client::DoctorReport;
use tessera_node::Node;
use tessera_node::keys::secret_file;
use tokio::time::sleep;

use crate::command::prelude::*;
use crate::exit;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Timeout for the report. It exceeds the time that the checks may spend on a slow resolver.
const REPORT_TIMEOUT: Duration = Duration::from_secs(150);
const REPORT_BYTES_MAX: u64 = 4 * 1024 * 1024;

fn path(data_dir: &Path) -> PathBuf {
    data_dir.join("doctor-report")
}

pub(super) fn request(data_dir: &Path) -> anyhow::Result<()> {
    Ok(secret_file::create_secret_file(&path(data_dir), b"")?)
}

/// Runs in the server and writes the doctor report. Does nothing unless a report has been requested.
pub(super) async fn answer_request(node: Node) {
    let path = path(&node.config().node.data_dir);
    if !path.metadata().is_ok_and(|metadata| metadata.len() == 0) {
        return;
    }
    while node.readiness().is_err() {
        sleep(POLL_INTERVAL).await;
    }
    let findings = async { anyhow::Ok(node.doctor_for_operator().await??) }.await;
    let report = findings
        .map(|findings| tessera_api::doctor_report(&findings))
        .map_err(|error| exit::explain_error(&error));
    let write = || anyhow::Ok(secret_file::replace_secret(&path, &serde_json::to_vec(&report)?)?);
    if let Err(error) = write() {
        tracing::warn!(error = exit::explain_error(&error), "failed to write the doctor report");
    }
}

/// Waits for the requested report, and removes its file.
pub(super) async fn receive(data_dir: &Path) -> anyhow::Result<DoctorReport> {
    let (path, started) = (path(data_dir), Instant::now());
    while started.elapsed() < REPORT_TIMEOUT {
        let content = secret_file::read(&path, REPORT_BYTES_MAX)?;
        if !content.is_empty() {
            std::fs::remove_file(&path).with_context(|| format!("failed to remove {}", path.display()))?;
            let report: Result<DoctorReport, String> = serde_json::from_slice(&content)?;
            return report.map_err(anyhow::Error::msg);
        }
        sleep(POLL_INTERVAL).await;
    }
    anyhow::bail!("timed out waiting for the node's report")
}
