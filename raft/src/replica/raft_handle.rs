//! The handle to openraft. Reads and awaits its metrics without holding their locks.

use std::collections::BTreeMap;

use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver as _;
use openraft::metrics::RaftServerMetrics;
use tokio::sync::watch;

use crate::format::type_config::{LogId, NodeId, TypeConfig};
use crate::replica::state_machine::StateMachine;

/// The role, vote, leader and membership.
pub(crate) type ServerMetrics = RaftServerMetrics<TypeConfig>;
type Inner = openraft::Raft<TypeConfig, StateMachine>;

#[derive(Clone, derive_more::Deref)]
pub(crate) struct Raft {
    #[deref]
    inner: Inner,
    server: watch::Receiver<ServerMetrics>,
}

impl Raft {
    /// Must be called on the Raft runtime.
    pub(crate) fn new(inner: Inner) -> Self {
        let mut source = inner.server_metrics();
        let (sender, server) = watch::channel(source.borrow_and_update().clone());
        tokio::spawn(async move {
            while source.changed().await.is_ok() {
                let new = ServerMetrics { last_leader_contact: None, ..source.borrow_and_update().clone() };
                if *sender.borrow() != new {
                    sender.send_replace(new);
                }
            }
        });
        Self { inner, server }
    }

    /// Subscribes to changes of role, vote, leader and membership. openraft's own channel also changes with every
    /// message from the leader, which would wake all waiting requests.
    pub(crate) fn watch_server(&self) -> watch::Receiver<ServerMetrics> {
        self.server.clone()
    }

    /// Is never behind [`Self::watch_server`] or [`Self::current_metrics`].
    pub(crate) fn has_leader_role(&self) -> bool {
        self.inner.server_metrics().borrow_watched().state.is_leader()
    }

    pub(crate) fn current_metrics(&self) -> RaftMetrics<TypeConfig> {
        self.metrics().borrow_watched().clone()
    }

    /// Waits until `condition` is true. Returns false if Raft has stopped.
    pub(crate) async fn wait_for(&self, condition: impl Fn(&RaftMetrics<TypeConfig>) -> bool) -> bool {
        let mut metrics = self.metrics();
        while !condition(&metrics.borrow_and_update()) {
            if metrics.changed().await.is_err() {
                return false;
            }
        }
        true
    }

    /// On a new leader, waits until its first entry is committed. Before that, openraft may reject proposals.
    pub(crate) async fn wait_for_first_commit(&self) {
        self.wait_for(|metrics| {
            let proposer = metrics.cluster_committed.map(|id| (id.leader_id.term, id.leader_id.node_id));
            !metrics.state.is_leader() || proposer == Some((metrics.current_term, metrics.id))
        })
        .await;
    }
}

/// Returns a copy of the current metrics. Holding the borrow would block the Raft core.
pub(crate) fn server_metrics(raft: &Raft) -> ServerMetrics {
    raft.inner.server_metrics().borrow_watched().clone()
}

/// Returns the addresses of the other members.
pub(crate) fn other_members(raft: &Raft) -> BTreeMap<NodeId, String> {
    let metrics = server_metrics(raft);
    let others = metrics.membership_config.nodes().filter(|(id, _)| **id != metrics.id);
    others.map(|(id, member)| (*id, member.raft_addr.clone())).collect()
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

pub(crate) fn last_log_id(raft: &Raft) -> Option<LogId> {
    raft.data_metrics().borrow_watched().last_log
}

/// Returns true if the Raft core is running. If the core has panicked, the only way to tell is that its metrics channel
/// is closed.
pub(crate) fn is_running(raft: &Raft) -> bool {
    raft.server.has_changed().is_ok() && raft.metrics().borrow_watched().running_state.is_ok()
}
