//! The components of a running node, shared by the store, the peer server and the background tasks.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::future::join_all;
use openraft::ServerState;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tonic::Status;

use crate::audit_log::AuditLog;
use crate::config::StoreConfig;
use crate::consensus::client_sessions::Sessions;
use crate::consensus::divergence_check::DivergenceChecker;
use crate::consensus::election::ElectionTimers;
use crate::consensus::membership::MembershipManager;
use crate::consensus::proposer::Proposer;
use crate::consensus::read_index::ReadIndexBatcher;
use crate::diagnostics::histogram::Latency;
use crate::format::format_level::VERSION;
use crate::format::type_config::{ClusterId, Member, Membership, NodeId};
use crate::proto;
use crate::replica::batcher::Batcher;
use crate::replica::cluster_time::Clock;
use crate::replica::raft_handle::Raft;
use crate::replica::readiness::Health;
use crate::replica::state_machine::PublishedState;
use crate::snapshot::SnapshotDir;
use crate::storage::identity_file::NodeIdentity;
use crate::storage::log_store::LogReader;
use crate::storage::wal::WalMetrics;
use crate::transport::client::Peers;
use crate::transport::forward_client::Forwarder;
use crate::transport::join_queue::{JoinQueue, JoinRequest};

const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// Tasks hold the context until the Raft runtime shuts down. To avoid a reference cycle, the context must not own that
/// runtime, and no component may hold the context.
pub(crate) struct NodeContext {
    pub(crate) node: NodeId,
    pub(crate) cluster: ClusterId,
    pub(crate) config: StoreConfig,
    pub(crate) advertised_member: Member,
    pub(crate) listen_addr: SocketAddr,
    pub(crate) identity: Arc<NodeIdentity>,
    pub(crate) join_queue: JoinQueue,
    pub(crate) join_requests: Mutex<Option<mpsc::Receiver<JoinRequest>>>,
    pub(crate) raft: Raft,
    pub(crate) peers: Arc<Peers>,
    pub(crate) published_state: Arc<PublishedState>,
    pub(crate) audit_log: Arc<AuditLog>,
    pub(crate) snapshots: SnapshotDir,
    pub(crate) log: LogReader,
    pub(crate) wal_metrics: Arc<WalMetrics>,
    pub(crate) timers: Arc<ElectionTimers>,
    pub(crate) health: Arc<Health>,
    pub(crate) clock: Arc<Clock>,
    pub(crate) batcher: Batcher,
    pub(crate) proposer: Proposer,
    /// Handles read index requests forwarded by other nodes, and never forwards them again.
    pub(crate) local_read_indexes: ReadIndexBatcher,
    pub(crate) read_indexes: ReadIndexBatcher,
    pub(crate) sessions: Sessions,
    pub(crate) membership: Arc<MembershipManager>,
    pub(crate) divergence: DivergenceChecker,
    pub(crate) forwarder: Arc<Forwarder>,
    pub(crate) counters: CommitCounters,
    /// The messages that peers have sent in the ways that format level 8 replaces.
    pub(crate) old_calls: AtomicU64,
    /// Opaque application data included in status replies.
    pub(crate) announcement: ArcSwap<String>,
}

/// Counters for commits requested on this node.
#[derive(Debug, Default)]
pub(crate) struct CommitCounters {
    pub(crate) commits: AtomicU64,
    pub(crate) conflicts: AtomicU64,
    pub(crate) duplicates: AtomicU64,
    pub(crate) failures: AtomicU64,
    pub(crate) latency: Latency,
}

/// How old a member's status may be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Freshness {
    /// The member is asked now.
    Current,
    /// What heartbeats have just reported is enough.
    Recent,
}

impl NodeContext {
    pub(crate) fn count_old_call(&self) {
        self.old_calls.fetch_add(1, Ordering::Relaxed);
    }

    /// Collects the status of all members. Must be called on the Raft runtime.
    pub(crate) async fn poll_members(
        &self,
        members: &Membership,
        freshness: Freshness,
    ) -> BTreeMap<NodeId, Result<proto::NodeStatusReply, Status>> {
        let mut requests = Vec::new();
        for (&id, member) in members.nodes() {
            requests.push(async move {
                if id == self.node {
                    return (id, Ok(self.status_reply()));
                }
                if freshness == Freshness::Recent
                    && let Some(reply) = self.peers.reports.recent_status(id, self.clock.now())
                {
                    return (id, Ok(reply));
                }
                let reply = timeout(STATUS_TIMEOUT, self.peers.node_status(id, &member.raft_addr)).await;
                (id, reply.unwrap_or_else(|_| Err(Status::deadline_exceeded("timed out"))))
            });
        }
        join_all(requests).await.into_iter().collect()
    }

    pub(crate) fn status_reply(&self) -> proto::NodeStatusReply {
        let metrics = self.raft.current_metrics();
        let role = match metrics.state {
            ServerState::Leader => proto::node_status_reply::Role::Leader,
            ServerState::Follower | ServerState::Candidate => proto::node_status_reply::Role::Follower,
            ServerState::Learner | ServerState::Shutdown => proto::node_status_reply::Role::Learner,
        };
        let is_cut_off =
            !self.health.has_quorum() && self.timers.leader_timed_out(self.config.commit_timeout);
        proto::NodeStatusReply {
            role: role.into(),
            term: metrics.current_term,
            leader: metrics.current_leader.unwrap_or_default(),
            last_log_index: metrics.last_log_index.unwrap_or_default(),
            applied_index: metrics.last_applied.map_or(0, |id| id.index),
            snapshot_index: metrics.snapshot.map_or(0, |id| id.index),
            version: VERSION.to_owned(),
            checkpoints: self.divergence.checkpoints.local_digests().into_iter().map(Into::into).collect(),
            diverged_from: self.divergence.checkpoints.diverged_nodes(),
            level: self.config.format_level,
            announcement: self.announcement.load().to_string(),
            stalled: self.health.is_stalled(),
            zone: self.config.zone.clone(),
            quarantined: self.health.is_quarantined(),
            behind: !metrics.state.is_leader() && (self.health.is_behind() || is_cut_off),
            purged_index: metrics.purged.map_or(0, |id| id.index),
            rolled_back: self.peers.rollbacks.recent(),
        }
    }
}
