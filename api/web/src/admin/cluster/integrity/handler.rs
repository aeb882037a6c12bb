//! Collects backup, consistency and audit log status from local state.

use std::time::{Duration, Instant};

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::cluster::key_rotation::current_key;
use tessera_core::decision::Refusal;
use tessera_texts::text;

use super::view::{AuditIntegrity, IntegrityPanel, StateComparison};
use crate::admin::cluster::nodes::handler::ClusterView;
use crate::admin::context::AdminContext;

/// Audit log entries verified per batch.
const BATCH_SIZE: usize = 20_000;
const VERIFY_TIMEOUT: Duration = Duration::from_secs(4);

pub(crate) async fn load_integrity_panel(
    call: &Call,
    ctx: &AdminContext,
    cluster_view: &ClusterView,
) -> Result<IntegrityPanel, Failure> {
    let state = call.shared.node.store().view();
    Ok(IntegrityPanel {
        consistency: consistency(call, cluster_view),
        last_backup: call.shared.node.last_backup().await.map(|at| ctx.timestamp(call, at)),
        key: current_key(&*state).map(|(key, _)| key.0),
        audit_gaps: state
            .audit_gaps()
            .after(state.audit_anchor().number)
            .iter()
            .map(|gap| (gap.first, gap.last))
            .collect(),
        audit_log: match call.params.number("check")? {
            Some(from) => verify_audit_log(call, from).await?,
            None => AuditIntegrity::Complete(call.shared.node.store().audit_log().status().contiguous_up_to),
        },
    })
}

fn consistency(call: &Call, cluster_view: &ClusterView) -> StateComparison {
    let members = || cluster_view.members.nodes.iter().map(|(node, _)| node);
    if members().any(|node| node.diverged || !node.diverged_from.is_empty()) {
        StateComparison::Diverged
    } else if members().count() < 2 {
        StateComparison::SingleNode
    } else if cluster_view.local_status.checkpoint.is_none() {
        StateComparison::Unknown
    } else {
        StateComparison::Consistent(call.shared.node.config().cluster.checkpoint_interval)
    }
}

/// Verifies entries starting at `from`, until the end of the log or the timeout.
async fn verify_audit_log(call: &Call, mut from: u64) -> Result<AuditIntegrity, Failure> {
    let started = Instant::now();
    loop {
        let check = call.shared.node.verify_audit(from.max(1), BATCH_SIZE).await;
        let check =
            check.map_err(|error| Refusal::Unavailable(text!(cluster_failed_read_audit_log, error)))?;
        let errors = [check.chain.error.map(|cause| cause.row()), check.error.map(|cause| cause.row())];
        if let Some(first) = errors.into_iter().flatten().min() {
            return Ok(AuditIntegrity::Broken(first));
        }
        let (row, is_newest) = (check.chain.verified.number, check.chain.is_complete());
        if is_newest || started.elapsed() > VERIFY_TIMEOUT {
            return Ok(AuditIntegrity::Checked { row, is_newest });
        }
        from = row.saturating_add(1);
    }
}
