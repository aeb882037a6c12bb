//! Reports followers that have lost entries which they acknowledged, for example after a VM snapshot was restored.

use std::collections::BTreeMap;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::Instant;

use crate::format::type_config::{LogId, NodeId};

/// How long a rollback stays in the cluster status.
const REPORT_FOR: Duration = Duration::from_secs(24 * 3600);
/// Heartbeats and replication both notice a rollback, within this time of each other.
const SAME_ROLLBACK: Duration = Duration::from_secs(5);

#[derive(Default)]
pub(crate) struct Rollbacks(Mutex<BTreeMap<NodeId, Instant>>);

impl Rollbacks {
    pub(super) fn record(&self, node: NodeId, acknowledged: LogId) {
        if self.0.lock().insert(node, Instant::now()).is_some_and(|at| at.elapsed() < SAME_ROLLBACK) {
            return;
        }
        tracing::error!(
            node,
            raft.index = acknowledged.index,
            "a member lost log entries that it had acknowledged: its data directory was rolled back, or its disk \
             ignores fsync; sending them again"
        );
    }

    pub(crate) fn recent(&self) -> Vec<NodeId> {
        let mut seen = self.0.lock();
        seen.retain(|_, at| at.elapsed() < REPORT_FOR);
        seen.keys().copied().collect()
    }
}
