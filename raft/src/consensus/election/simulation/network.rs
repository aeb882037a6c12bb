//! A simulated network that delays every message, and drops it if the link is cut or the receiver is down.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use openraft::OptionalSend;
use openraft::errors::{RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use parking_lot::Mutex;
use tokio::time::sleep;
use tonic::Status;

use crate::config::Timing;
use crate::consensus::election::{ElectionTimers, handle_vote, would_vote};
use crate::format::type_config::{LogId, Member, NodeId, TypeConfig, Vote};
use crate::replica::raft_handle::Raft;
use crate::replica::readiness::Health;
use crate::replica::state_machine::Snapshot;
use crate::snapshot::SnapshotFile;
use crate::storage::log_store::LogReader;
use crate::transport::client::PreVoteTransport;
use crate::transport::{disown_vote, withhold_membership};

const DELAY_MS: Range<u64> = 1..10;

/// The components of a node that handle RPCs.
#[derive(Clone)]
pub(super) struct RunningNode {
    pub(super) raft: Raft,
    pub(super) timers: Arc<ElectionTimers>,
    pub(super) health: Arc<Health>,
}

pub(super) struct Network {
    random: Mutex<u64>,
    latency: Mutex<Duration>,
    nodes: Mutex<BTreeMap<NodeId, RunningNode>>,
    cut_links: Mutex<BTreeSet<(NodeId, NodeId)>>,
}

impl Network {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            random: Mutex::new(seed),
            latency: Mutex::default(),
            nodes: Mutex::default(),
            cut_links: Mutex::default(),
        }
    }

    /// Returns a random duration, using a linear congruential generator with Knuth's constants.
    pub(super) fn random_delay(&self, range: Range<u64>) -> Duration {
        let mut state = self.random.lock();
        *state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        Duration::from_millis(range.start + (*state >> 32) % (range.end - range.start))
    }

    pub(super) fn attach(&self, id: NodeId, node: RunningNode) {
        self.nodes.lock().insert(id, node);
    }

    pub(super) fn detach(&self, id: NodeId) -> Option<RunningNode> {
        self.nodes.lock().remove(&id)
    }

    pub(super) fn running_node(&self, id: NodeId) -> Option<RunningNode> {
        self.nodes.lock().get(&id).cloned()
    }

    pub(super) fn cut_link(&self, from: NodeId, to: NodeId) {
        self.cut_links.lock().insert((from, to));
    }

    /// Cuts the links in both directions between the nodes in `group` and the other nodes in `all`.
    pub(super) fn partition(&self, group: &BTreeSet<NodeId>, all: &[NodeId]) {
        for other in all.iter().filter(|id| !group.contains(id)) {
            self.cut_links.lock().extend(group.iter().flat_map(|one| [(*one, *other), (*other, *one)]));
        }
    }

    pub(super) fn add_latency(&self, one_way: Duration) {
        *self.latency.lock() += one_way;
    }

    pub(super) fn heal(&self) {
        self.cut_links.lock().clear();
    }

    /// Delivers one message and returns the receiving node.
    async fn deliver(&self, from: NodeId, to: NodeId) -> Result<RunningNode, Status> {
        let latency = *self.latency.lock();
        sleep(latency + self.random_delay(DELAY_MS)).await;
        let link_is_up = !self.cut_links.lock().contains(&(from, to)) && self.running_node(from).is_some();
        self.running_node(to).filter(|_| link_is_up).ok_or_else(|| Status::unavailable("message dropped"))
    }
}

/// A node's handle to the simulated network. `target` is used only when the handle serves as an openraft connection.
#[derive(Clone)]
pub(super) struct Endpoint {
    network: Arc<Network>,
    node: NodeId,
    log: LogReader,
    target: NodeId,
}

impl Endpoint {
    pub(super) fn new(network: &Arc<Network>, node: NodeId, log: LogReader) -> Self {
        Self { network: network.clone(), node, log, target: node }
    }

    async fn append(
        &self,
        rpc: AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendResult<TypeConfig>, Status> {
        let member = self.network.deliver(self.node, self.target).await?;
        let reply = member.raft.append_entries(rpc).await.map_err(|error| stopped_status(&error))?;
        if !matches!(reply, Err(AppendError::HigherVote(_))) {
            member.timers.record_leader_contact();
        }
        self.network.deliver(self.target, self.node).await.map(|_| reply)
    }
}

fn stopped_status(error: &RaftError<TypeConfig>) -> Status {
    Status::unavailable(error.to_string())
}

impl PreVoteTransport for Endpoint {
    async fn pre_vote(&self, target: NodeId, _: &str, last: Option<LogId>) -> Result<bool, Status> {
        let voter = self.network.deliver(self.node, target).await?;
        let granted = would_vote(&voter.raft, &voter.timers, &voter.health, last);
        self.network.deliver(target, self.node).await.map(|_| granted)
    }
}

impl Endpoint {
    async fn request_vote(
        &self,
        target: NodeId,
        request: &VoteRequest<TypeConfig>,
    ) -> Result<VoteResponse<TypeConfig>, Status> {
        let voter = self.network.deliver(self.node, target).await?;
        let reply = handle_vote(&voter.raft, &voter.timers, Timing::default(), request.clone()).await;
        let reply = reply.map_err(|error| stopped_status(&error))?;
        self.network.deliver(target, self.node).await.map(|_| reply)
    }
}

impl RaftNetworkFactory<TypeConfig> for Endpoint {
    type Network = Self;

    async fn new_client(&mut self, target: NodeId, _: &Member) -> Self {
        Self { target, ..self.clone() }
    }
}

type RpcError = RPCError<TypeConfig>;

impl RaftNetworkV2<TypeConfig> for Endpoint {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        mut rpc: AppendEntriesRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RpcError> {
        withhold_membership(&self.log, self.target, &mut rpc);
        let vote = rpc.vote;
        let reply = self.append(rpc).await.map_err(|error| Unreachable::new(&error))?;
        if let Err(AppendError::HigherVote(higher)) = reply {
            return Ok(Err(AppendError::HigherVote(disown_vote(vote, higher))));
        }
        Ok(reply)
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        _: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        let reply = self.request_vote(self.target, &rpc).await;
        let reply = reply.map_err(|error| Unreachable::new(&error))?;
        Ok(VoteResponse { vote: disown_vote(rpc.vote, reply.vote), ..reply })
    }

    async fn full_snapshot(
        &mut self,
        _: Vote,
        _: Snapshot,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        unreachable!("the simulation never builds snapshots")
    }

    fn backoff(&self) -> Option<Backoff> {
        Some(Backoff::new(std::iter::repeat(Duration::from_millis(100))))
    }
}
