//! Reads and awaits openraft's metrics without holding their locks.

use openraft::Raft;
use openraft::metrics::RaftServerMetrics;
use tokio::sync::watch;

use crate::type_config::{LogId, Member, NodeId, TypeConfig};

/// The part of openraft's metrics that changes rarely.
pub(crate) type ServerMetrics = RaftServerMetrics<NodeId, Member>;

/// Returns a copy of the current metrics. Holding the borrow would block the Raft core.
pub(crate) fn server_metrics(raft: &Raft<TypeConfig>) -> ServerMetrics {
    raft.server_metrics().borrow().clone()
}

/// Waits until `condition` is true. Returns false if the sender was dropped, which means that Raft has stopped.
///
/// Unlike [`watch::Receiver::wait_for`], this does not return a lock guard.
pub(crate) async fn wait_until<T>(
    receiver: &mut watch::Receiver<T>,
    condition: impl FnMut(&T) -> bool,
) -> bool {
    receiver.wait_for(condition).await.is_ok()
}

pub(crate) fn last_log_id(raft: &Raft<TypeConfig>) -> Option<LogId> {
    raft.data_metrics().borrow().last_log
}

/// Returns true if the Raft core is running. If the core has panicked, the only way to tell is that its metrics channel
/// is closed.
pub(crate) fn is_running(raft: &Raft<TypeConfig>) -> bool {
    let metrics = raft.metrics();
    metrics.has_changed().is_ok() && metrics.borrow().running_state.is_ok()
}
