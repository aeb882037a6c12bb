//! Public interface of the replicated store: reads, commits, membership and status.
//!
//! Raft, the peer connections and the proposal queue run on a dedicated runtime, so that password hashing, LDAP and
//! HTTP cannot starve them. No openraft, sled or tonic type is exposed.

mod admission;
mod background_tasks;
mod integrity_checks;
mod metrics;
mod open;
pub(crate) mod status;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::future::BoxFuture;
use openraft::ServerState;
use parking_lot::Mutex;
use tessera_core::state::StateRead;
use tessera_core::state::txn::{Outcome, Revision, Txn};
use tessera_core::time::UnixMillis;
use tokio::runtime::Runtime;
use tokio::time::error::Elapsed;
use tokio::time::{Instant, timeout, timeout_at};
use tonic::Status;

use crate::audit_log::RowReader;
use crate::config::StoreConfig;
use crate::consensus::context::{Freshness, NodeContext};
use crate::consensus::divergence_check;
use crate::consensus::membership::MembershipManager;
use crate::diagnostics::root_cause;
use crate::format::type_config::NodeId;
use crate::integrity::member_assessment::Assessment;
use crate::proto;
use crate::proto::NodeStatusReply;
use crate::replica::raft_handle::{is_running, server_metrics, wait_until};
use crate::replica::state_machine::AppliedPosition;
use crate::transport::tls::PeerTls;

pub use self::status::{LocalStatus, NodeStatus, Role};
pub use crate::audit_log::{AuditLogError, AuditLogHead, ChainError, ChainHash};
pub use crate::config::{InvalidConfig, NodeTls, SnapshotPolicy};
pub use crate::consensus::divergence_check::{ComparedState, StateCheckpoint};
pub use crate::consensus::membership::{ClusterError, MAX_PROMOTION_LAG};
pub use crate::consensus::proposer::CommitError;
pub use crate::format::type_config::Member;
pub use crate::integrity::audit_log_repair::LostRows;
pub use crate::replica::subscription::Subscription;
pub use crate::state::State;
pub use crate::state::topic::{Topic, Topics};
pub use crate::storage::disk::DiskSpace;
use crate::storage::identity_file::NodeIdentity;
pub use crate::storage::identity_file::{IdentityError, RandomId};
pub use crate::transport::join_queue::{JoinDecision, JoinRequest};
pub use admission::JoinResponse;
pub use integrity_checks::ChainCheck;
pub use open::OpenError;

const BARRIER_RETRY_DELAY: Duration = Duration::from_millis(50);
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Handle to a node's replicated store. Cheap to clone.
#[derive(Clone, derive_more::Debug)]
#[debug("Store({})", inner.node)]
pub struct Store {
    inner: Arc<NodeContext>,
    /// Declared last, so that the tasks are stopped after the handle has released the context.
    runtime: Arc<RaftRuntime>,
}

/// The Raft runtime. Shuts down in the background on drop, because it may be dropped inside another runtime, where
/// blocking is not allowed.
#[derive(Debug)]
struct RaftRuntime {
    handle: tokio::runtime::Handle,
    runtime: Mutex<Option<Runtime>>,
}

impl RaftRuntime {
    fn new(runtime: Runtime) -> Self {
        Self { handle: runtime.handle().clone(), runtime: Mutex::new(Some(runtime)) }
    }

    fn take(&self) -> Option<Runtime> {
        self.runtime.lock().take()
    }
}

impl Drop for RaftRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.take() {
            runtime.shutdown_background();
        }
    }
}

impl Store {
    /// Loads the data directory, starts Raft and listens for peers.
    pub fn open(config: StoreConfig) -> BoxFuture<'static, Result<Self, OpenError>> {
        // Boxed because an `async fn` is compiled in each crate that awaits it, and this one pulls in all of openraft
        // and tonic.
        Box::pin(open::open(config))
    }

    /// Initializes a new cluster with the given members. Call this once, on one node that has no log or snapshot.
    pub async fn bootstrap(&self, members: BTreeMap<u64, Member>) -> Result<(), ClusterError> {
        if self.is_initialized() {
            return Err(ClusterError::AlreadyInitialized);
        }
        self.on_raft_runtime(|membership| async move { membership.bootstrap(members).await }).await
    }

    /// Returns true if this node was bootstrapped or has received entries or a snapshot from a leader.
    #[must_use]
    pub fn is_initialized(&self) -> bool {
        self.inner.log.last_log_id().is_some() || self.inner.published_state.applied_index().is_some()
    }

    /// Uses these certificates for new peer connections. Open connections are not affected.
    pub fn replace_certificate(&self, tls: &NodeTls) -> Result<(), OpenError> {
        self.inner.peers.dialer.tls.store(Arc::new(PeerTls::new(tls).map_err(OpenError::Certificates)?));
        Ok(())
    }

    /// Returns the bound address of the peer listener.
    #[must_use]
    pub fn listen_addr(&self) -> SocketAddr {
        self.inner.listen_addr
    }

    /// Returns an immutable view of the latest locally applied state. Other nodes may be ahead.
    #[must_use]
    pub fn view(&self) -> Arc<State> {
        self.inner.published_state.state()
    }

    /// Subscribes to changes, each of which [`Self::view`] or [`Self::is_leader`] shows by the time it is reported.
    pub fn subscribe(&self, topics: impl Into<Topics>) -> Subscription {
        self.inner.published_state.subscribers.subscribe(topics.into())
    }

    /// Waits until this node has applied the audit log row with this number.
    pub async fn wait_for_audit_row(&self, number: u64) {
        let mut applied = self.inner.published_state.applied();
        wait_until(&mut applied, |_| self.view().audit_head().number >= number).await;
    }

    /// Commits a transaction from any node. It is applied at most once.
    ///
    /// The outcome is wrapped in `Duplicate` if the reply to an earlier attempt was lost. After any error other than
    /// [`CommitError::OutcomeUnknown`], the transaction has not been applied.
    pub async fn commit(&self, txn: Txn) -> Result<Outcome, CommitError> {
        self.commit_with_deadline(txn, Instant::now() + self.inner.config.commit_timeout).await
    }

    /// Like [`Self::commit`], but gives up at `deadline` if that is earlier than the commit timeout.
    pub async fn commit_with_deadline(&self, txn: Txn, deadline: Instant) -> Result<Outcome, CommitError> {
        if self.is_quarantined() {
            return Err(CommitError::Unavailable);
        }
        let inner = &self.inner;
        inner.counters.commits.fetch_add(1, Ordering::Relaxed);
        let started = Instant::now();
        let result = inner.sessions.commit(txn, deadline.min(started + inner.config.commit_timeout)).await;
        inner.counters.latency.histogram.observe(started.elapsed().as_secs_f64());
        let counter = match &result {
            Ok(Outcome::Conflict(..)) => &inner.counters.conflicts,
            Ok(Outcome::Duplicate(_)) => &inner.counters.duplicates,
            Ok(_) => return result,
            Err(_) => &inner.counters.failures,
        };
        counter.fetch_add(1, Ordering::Relaxed);
        result
    }

    /// Performs a linearizable read: the returned state includes everything committed before this call.
    ///
    /// Fails with [`CommitError::Unavailable`] if no leader with a quorum responds in time.
    pub async fn barrier(&self) -> Result<Arc<State>, CommitError> {
        if self.is_quarantined() {
            return Err(CommitError::Unavailable);
        }
        let deadline = Instant::now() + self.inner.config.commit_timeout;
        let index = loop {
            match timeout_at(deadline, self.inner.read_indexes.index()).await {
                Ok(Some(index)) => break index,
                Ok(None) if !self.is_running() => return Err(CommitError::Stopping),
                Ok(None) if Instant::now() + BARRIER_RETRY_DELAY < deadline => {
                    let mut metrics = self.inner.raft.watch_server();
                    metrics.mark_unchanged();
                    // Wait for a leader change or the retry delay, whichever comes first.
                    let _ = timeout(BARRIER_RETRY_DELAY, metrics.changed()).await;
                }
                Ok(None) | Err(_) => return Err(CommitError::Unavailable),
            }
        };
        let mut applied = self.inner.published_state.applied();
        let caught_up =
            |applied: &AppliedPosition| index == 0 || applied.log_id.is_some_and(|id| id.index >= index);
        self.view_after_wait(&timeout_at(deadline, wait_until(&mut applied, caught_up)).await)
    }

    /// Waits until this node has applied `revision`, and returns the state.
    pub async fn wait_applied(
        &self,
        revision: Revision,
        deadline: Instant,
    ) -> Result<Arc<State>, CommitError> {
        let mut applied = self.inner.published_state.applied();
        let caught_up = |applied: &AppliedPosition| applied.revision >= revision;
        self.view_after_wait(&timeout_at(deadline, wait_until(&mut applied, caught_up)).await)
    }

    fn view_after_wait(&self, wait_result: &Result<bool, Elapsed>) -> Result<Arc<State>, CommitError> {
        match wait_result {
            Ok(true) => Ok(self.view()),
            Ok(false) => Err(CommitError::Stopping),
            Err(_) => Err(CommitError::Unavailable),
        }
    }

    /// Returns the cluster time, which is never earlier than the timestamp of the replicated state.
    #[must_use]
    pub fn now(&self) -> UnixMillis {
        self.inner.clock.now().max(StateRead::time(&*self.view()))
    }

    /// Waits until the cluster time is known. Returns immediately unless the node has just started.
    pub async fn wait_for_clock_sync(&self) {
        self.inner.clock.wait_synced().await;
    }

    /// Returns the cluster time minus the local wall clock time.
    #[must_use]
    pub fn clock_offset_ms(&self) -> i64 {
        self.inner.clock.wall_offset_ms()
    }

    /// Returns how far the timestamp in the replicated state is ahead of the cluster time. Time-dependent features fail
    /// until the leader corrects this, which takes a few seconds.
    #[must_use]
    pub fn time_ahead_ms(&self) -> u64 {
        StateRead::time(&*self.view()).0.saturating_sub(self.inner.clock.now().0)
    }

    /// Returns the free and total space on the data disk, if known.
    #[must_use]
    pub fn disk_space(&self) -> Option<DiskSpace> {
        DiskSpace::for_path(&self.inner.config.data_dir).ok()
    }

    /// Returns true if Raft is running. It stops permanently after a storage error or a panic.
    #[must_use]
    pub fn is_running(&self) -> bool {
        is_running(&self.inner.raft)
    }

    /// Returns true if this node is in [quarantine](crate::integrity::quarantine), where commits and barriers fail.
    #[must_use]
    pub fn is_quarantined(&self) -> bool {
        self.inner.health.is_quarantined()
    }

    /// Returns true if this node considers itself the leader. Much cheaper than [`Self::status`].
    #[must_use]
    pub fn is_leader(&self) -> bool {
        self.inner.raft.has_leader_role()
    }

    /// Returns this node's status without contacting any peer.
    #[must_use]
    pub fn status(&self) -> LocalStatus {
        let inner = &self.inner;
        let metrics = inner.raft.current_metrics();
        let members = metrics.membership_config.membership();
        LocalStatus {
            node_id: inner.node,
            role: role(metrics.state),
            leader: metrics.current_leader,
            term: metrics.current_term,
            last_log_index: metrics.last_log_index.unwrap_or_default(),
            applied_index: inner.published_state.applied_index().unwrap_or_default(),
            snapshot_index: metrics.snapshot.map_or(0, |id| id.index),
            voters: members.voter_ids().collect(),
            members: members.nodes().map(|(id, info)| (*id, info.clone())).collect(),
            in_joint_consensus: members.get_joint_config().len() > 1,
            has_quorum: metrics.current_leader.is_some() && inner.health.has_quorum(),
            stalled: inner.health.is_stalled(),
            lag: inner.health.lag(metrics.last_log_index.unwrap_or_default()),
            is_lagging: inner.health.is_behind(),
            clock_synced: inner.clock.is_synced(),
            electing: !metrics.state.is_leader() && inner.timers.is_electing(inner.config.commit_timeout),
            running: self.is_running(),
            checkpoint: inner.divergence.checkpoints.newest(),
            diverged_from: inner.divergence.checkpoints.diverged_nodes(),
            supported_level: inner.config.format_level,
            format_level: inner.published_state.format_level(),
        }
    }

    /// Returns true if this node's log writes, or as the leader a quorum's, are slow enough to hold up requests.
    #[must_use]
    pub fn has_slow_disk(&self) -> bool {
        self.inner.health.has_slow_disk()
    }

    /// Queries every member for its status.
    pub fn cluster_status(&self) -> BoxFuture<'_, Vec<NodeStatus>> {
        // Boxed, so that calling crates do not compile the transport again.
        Box::pin(self.collect_statuses(Freshness::Current))
    }

    /// Like [`Self::cluster_status`], but does not query members that heartbeats have reported in the last 1.5 seconds.
    ///
    /// For periodic monitoring, never for a decision or an answer to an operator.
    pub fn recent_cluster_status(&self) -> BoxFuture<'_, Vec<NodeStatus>> {
        Box::pin(self.collect_statuses(Freshness::Recent))
    }

    async fn collect_statuses(&self, freshness: Freshness) -> Vec<NodeStatus> {
        let metrics = server_metrics(&self.inner.raft);
        let members = metrics.membership_config.membership();
        let (context, polled) = (self.inner.clone(), members.clone());
        let poll = self.runtime.handle.spawn(async move { context.poll_members(&polled, freshness).await });
        let mut results = poll.await.unwrap_or_default();
        let replies = results.iter().filter_map(|(id, reply)| Some((*id, reply.clone().ok()?))).collect();
        let assessment = Assessment { members, replies };
        let mut statuses = Vec::new();
        for (id, member) in members.nodes() {
            let reply = results.remove(id).unwrap_or_else(|| Err(Status::cancelled("this node is stopping")));
            statuses.push(node_status(*id, member.clone(), &assessment, reply));
        }
        let head = statuses.iter().map(|node| node.last_log_index).max().unwrap_or_default();
        let leaders = statuses.iter().filter(|node| node.role == Some(Role::Leader));
        let newest_term = leaders.map(|node| node.term).max().unwrap_or_default();
        for node in &mut statuses {
            // Report a leader from an older term as a follower. A leader whose disk hangs does not learn that it has
            // been replaced.
            if node.role == Some(Role::Leader) && node.term < newest_term {
                node.role = Some(Role::Follower);
            }
            node.lag = if node.reachable { head.saturating_sub(node.applied_index) } else { 0 };
        }
        statuses
    }

    /// Returns the IP address that each peer last connected from. This address is the fallback if the peer cannot be
    /// reached by its host name.
    pub fn peer_ips(&self) -> &Mutex<BTreeMap<u64, IpAddr>> {
        &self.inner.peers.dialer.last_ips
    }

    /// Sets an opaque string to include in this node's status replies.
    pub fn set_announcement(&self, text: String) {
        self.inner.announcement.store(Arc::new(text));
    }

    /// Reads the identity file as the next start will. Blocks.
    pub fn check_identity_file(&self) -> Result<(), IdentityError> {
        let (path, node) = (self.inner.config.data_dir.clone(), self.inner.config.node_id);
        NodeIdentity::read(&path)?.map(drop).ok_or(IdentityError::NoIdentity { path, node })
    }

    /// Returns a reader for this node's audit and reporting rows.
    #[must_use]
    pub fn audit_log(&self) -> RowReader {
        self.inner.audit_log.reader()
    }

    /// Triggers a snapshot regardless of the snapshot policy.
    pub async fn snapshot(&self) -> Result<(), ClusterError> {
        self.on_raft_runtime(|membership| async move { membership.snapshot().await }).await
    }

    /// Adds a learner. Leader only; idempotent. Fails if the ID or address is in use.
    pub async fn add_learner(&self, node: u64, member: Member) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.add_learner(node, member).await })
            .await
    }

    /// Returns a member's replication lag in entries, or `None` if it is not a replication target. Leader only.
    #[must_use]
    pub fn lag(&self, node: u64) -> Option<u64> {
        self.inner.membership.lag(node)
    }

    /// Promotes a caught-up learner to voter. Leader only; idempotent.
    pub async fn promote(&self, node: u64) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.promote(node).await }).await
    }

    /// Removes a node permanently; its ID must never be reused. Leader only. The leader cannot remove itself.
    pub async fn remove(&self, node: u64) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.remove(node).await }).await
    }

    /// Changes a member's address. Leader only. Call [`Self::probe`] first: a wrong address can cost the quorum.
    pub async fn set_address(&self, node: u64, member: Member) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.set_address(node, member).await })
            .await
    }

    /// Transfers leadership to another voter. Leader only. After a timeout, this node may or may not still be leader.
    pub async fn transfer_leadership(&self, target: u64) -> Result<(), ClusterError> {
        self.on_raft_runtime(move |membership| async move { membership.transfer_leadership(target).await })
            .await
    }

    /// If this node is the leader, transfers leadership to the most up-to-date voter. Failures are only logged.
    pub async fn step_down(&self) {
        for target in self.inner.membership.successors() {
            let Err(error) = self.transfer_leadership(target).await else { return };
            tracing::warn!(target, error = %error, "failed to transfer leadership");
            if !matches!(error, ClusterError::Refused { .. }) {
                return;
            }
        }
    }

    /// Shuts down gracefully: transfers leadership, stops Raft and flushes storage.
    pub async fn shutdown(&self) {
        self.step_down().await;
        self.kill().await;
    }

    /// Stops the node without transferring leadership.
    #[doc(hidden)]
    pub async fn kill(&self) {
        if self.inner.raft.shutdown().await.is_err() {
            tracing::error!("the Raft core has panicked");
        }
        let (audit_log, runtime) = (self.inner.audit_log.clone(), self.runtime.take());
        let flush_task = tokio::task::spawn_blocking(move || {
            if let Some(runtime) = runtime {
                runtime.shutdown_timeout(STOP_TIMEOUT);
            }
            audit_log.flush()
        });
        if let Ok(Err(error)) = flush_task.await {
            tracing::warn!(error = %error, "failed to flush the audit log at shutdown");
        }
    }

    /// Returns the Raft runtime, so that tests can block it.
    #[doc(hidden)]
    #[must_use]
    pub fn raft_runtime(&self) -> tokio::runtime::Handle {
        self.runtime.handle.clone()
    }

    /// Runs `work` on the Raft runtime, which must own the timers and connections that membership changes create.
    async fn on_raft_runtime<F>(
        &self,
        work: impl FnOnce(Arc<MembershipManager>) -> F + Send + 'static,
    ) -> Result<(), ClusterError>
    where
        F: Future<Output = Result<(), ClusterError>> + Send + 'static,
    {
        let work = work(self.inner.membership.clone());
        self.runtime.handle.spawn(work).await.unwrap_or(Err(ClusterError::Stopping))
    }
}

fn role(state: ServerState) -> Role {
    match state {
        ServerState::Leader => Role::Leader,
        ServerState::Follower | ServerState::Candidate => Role::Follower,
        ServerState::Learner | ServerState::Shutdown => Role::Learner,
    }
}

fn node_status(
    id: NodeId,
    member: Member,
    assessment: &Assessment<'_>,
    reply: Result<NodeStatusReply, Status>,
) -> NodeStatus {
    use proto::node_status_reply::Role as Wire;
    let (reachable, error) = (reply.is_ok(), reply.as_ref().err().map(|status| root_cause(status)));
    let reply = reply.unwrap_or_default();
    let checkpoint =
        divergence_check::from_status_reply(&reply).ok().and_then(|checkpoints| checkpoints.last().copied());
    let role = match reply.role() {
        Wire::Leader => Some(Role::Leader),
        Wire::Follower => Some(Role::Follower),
        Wire::Learner => Some(Role::Learner),
        Wire::Unspecified => None,
    };
    NodeStatus {
        id,
        role,
        voter: assessment.members.voter_ids().any(|voter| voter == id),
        term: reply.term,
        last_log_index: reply.last_log_index,
        applied_index: reply.applied_index,
        snapshot_index: reply.snapshot_index,
        lag: 0,
        version: reply.version,
        reachable,
        error,
        stalled: reply.stalled,
        checkpoint,
        diverged_from: reply.diverged_from,
        diverged: assessment.is_diverged(id),
        quarantined: reply.quarantined,
        behind: assessment.is_behind(id),
        rolled_back: assessment.was_rolled_back(id),
        supported_level: reply.level,
        raft_addr: member.raft_addr,
        api_url: member.api_url,
        announcement: reply.announcement,
        zone: reply.zone,
    }
}
