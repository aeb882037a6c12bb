//! Transport client: peer channels and outgoing RPCs.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use std::time::Duration;

use futures::TryFutureExt as _;
use hyper_util::rt::TokioIo;
use openraft::raft::{AppendEntriesRequest, VoteRequest, VoteResponse};
use parking_lot::Mutex;
use tessera_core::secret::SecretText;
use tokio::sync::{Notify, watch};
use tonic::transport::{Channel, Endpoint};
use tonic::{Code, Status};
use tower::{BoxError, service_fn};

use super::dialer::{Dialer, Route};
use super::link::{Link, LinkSlot};
use super::local_node::LocalNode;
use super::member_reports::MemberReports;
use super::pipeline::SentRequest;
use super::rollbacks::Rollbacks;
use super::{CONNECTION_WINDOW, KEEP_ALIVE, MAX_MESSAGE_BYTES, STREAM_WINDOW, protobuf, required};
use crate::config::StoreConfig;
use crate::format::format_level::{STREAMS_LEVEL, VERSION};
use crate::format::type_config::{LogId, Member, NodeId, TypeConfig};
use crate::proto;
use crate::proto::raft_client::RaftClient;
use crate::proto::store_client::StoreClient;
use crate::replica::batcher::Backlog;
use crate::replica::cluster_time::{Clock, monotonic_ms};
use crate::replica::raft_handle::wait_until;
use crate::replica::readiness::Health;
use crate::storage::identity_file::NodeIdentity;

/// Two separate connections to a peer, so that heartbeats do not queue behind snapshot frames.
#[derive(Clone)]
pub(super) struct PeerChannels {
    pub(super) raft: RaftClient<Channel>,
    pub(super) store: StoreClient<Channel>,
    link: Arc<LinkSlot>,
}

/// Connection pool and RPC client for all peers.
pub(crate) struct Peers {
    supported_level: u32,
    /// The last rejection from each peer, used to suppress repeated log messages.
    last_rejections: Mutex<BTreeMap<NodeId, String>>,
    pub(crate) dialer: Arc<Dialer>,
    node_identity: Arc<NodeIdentity>,
    /// The cluster clock. Wall clock readings from peer responses are recorded in it.
    pub(super) clock: Arc<Clock>,
    health: Arc<Health>,
    /// While true, this node sends no entries and no heartbeats.
    paused: watch::Sender<bool>,
    /// Set after Raft starts, because the transport must be created first.
    backlog: OnceLock<Backlog>,
    /// Set once the node has started, for the same reason.
    local_node: OnceLock<Weak<dyn LocalNode>>,
    /// Notified whenever this node sends a heartbeat.
    pub(crate) heartbeat_sent: Notify,
    pub(crate) reports: MemberReports,
    pub(crate) rollbacks: Rollbacks,
    /// Set when a transfer fails, until [`crate::integrity::snapshot_check`] has verified or rebuilt the file.
    pub(crate) is_snapshot_suspect: AtomicBool,
    channels: Mutex<BTreeMap<NodeId, (String, PeerChannels)>>,
}

impl Peers {
    pub(crate) fn new(
        config: &StoreConfig,
        node_identity: Arc<NodeIdentity>,
        clock: Arc<Clock>,
        health: Arc<Health>,
    ) -> Result<Self, BoxError> {
        Ok(Self {
            node_identity,
            clock,
            dialer: Arc::new(Dialer::new(config, health.clone())?),
            health,
            paused: watch::Sender::new(false),
            supported_level: config.format_level,
            last_rejections: Mutex::default(),
            backlog: OnceLock::new(),
            local_node: OnceLock::new(),
            heartbeat_sent: Notify::new(),
            reports: MemberReports::default(),
            rollbacks: Rollbacks::default(),
            is_snapshot_suspect: AtomicBool::new(false),
            channels: Mutex::default(),
        })
    }

    /// Gives the transport a view of the proposal queue, so that it knows when more entries will follow.
    pub(crate) fn set_backlog(&self, backlog: Backlog) {
        // Setting the backlog cannot fail, because this method is called only once per node.
        let _ = self.backlog.set(backlog);
    }

    pub(crate) fn set_local_node(&self, node: Weak<dyn LocalNode>) {
        // Setting the node cannot fail, because this method is called only once.
        let _ = self.local_node.set(node);
    }

    /// Returns `None` while the node starts or stops.
    pub(super) fn local_node(&self) -> Option<Arc<dyn LocalNode>> {
        self.local_node.get()?.upgrade()
    }

    /// Returns true if every member is known to take heartbeats and forwarded requests on the leader's streams.
    pub(super) fn shares_streams(&self) -> bool {
        self.health.format_level() >= STREAMS_LEVEL
    }

    /// Returns the link to a peer, and opens it if necessary. Returns `None` unless [`Self::shares_streams`].
    pub(super) fn link(&self, target: NodeId, channels: &PeerChannels) -> Option<Arc<Link>> {
        let node = self.local_node.get().filter(|_| self.shares_streams())?;
        Some(
            channels
                .link
                .get_or_open(|| Link::open(channels.raft.clone(), self.header(target), node.clone())),
        )
    }

    /// Returns true if commands are queued for the next entry.
    pub(super) fn has_pending_commands(&self) -> bool {
        self.backlog.get().is_some_and(Backlog::has_pending)
    }

    /// Adds the header to a request, along with the time since the last quorum contact and the round-trip time.
    pub(super) fn with_metadata(
        &self,
        target: NodeId,
        request: AppendEntriesRequest<TypeConfig>,
    ) -> proto::AppendRequest {
        let millis = |time: Duration| u32::try_from(time.as_millis()).unwrap_or(u32::MAX);
        proto::AppendRequest {
            header: Some(self.header(target)),
            majority_age_ms: millis(self.health.time_since_quorum_ack()),
            round_trip_ms: millis(self.health.round_trip_to(target)),
            ..protobuf::append_request_to_proto(request)
        }
    }

    /// Records clock and latency samples from a follower's response.
    pub(super) fn observe(&self, target: NodeId, sent: SentRequest, reply: &proto::AppendReply) {
        self.clock.record_wall_clock(target, sent.monotonic_ms, monotonic_ms(), reply.wall_clock);
        if reply.result() != proto::append_reply::Result::HigherVote {
            let sync = Duration::from_micros(reply.sync_us.into());
            let disk_time = if sent.has_entries { sync } else { Duration::ZERO };
            self.health.record_response(target, sent.at.elapsed().saturating_sub(disk_time), sync);
        }
    }

    pub(super) fn may_send_snapshot(&self) -> bool {
        !self.health.is_quarantined() && !self.is_snapshot_suspect.load(Ordering::Relaxed)
    }

    /// Returns the timeout for heartbeats and read index confirmations.
    pub(super) fn heartbeat_timeout(&self) -> Duration {
        self.health.quorum_timeout()
    }

    pub(crate) fn header(&self, to: NodeId) -> proto::Header {
        let (cluster, from) = self.node_identity.owner();
        proto::Header {
            cluster_id: cluster.0.to_be_bytes().to_vec().into(),
            from,
            to,
            genesis: self.node_identity.genesis().map(|genesis| genesis.to_vec().into()).unwrap_or_default(),
            level: self.supported_level,
            active_level: self.health.format_level(),
            version: VERSION.to_owned(),
        }
    }

    /// Pauses or resumes sending log entries and heartbeats. Pending requests wait while sending is paused.
    pub(crate) fn set_paused(&self, paused: bool) {
        self.paused.send_replace(paused);
    }

    pub(super) async fn wait_until_resumed(&self) {
        // The wait cannot fail, because the channel's sender lives as long as `self`.
        let _ = wait_until(&mut self.paused.subscribe(), |paused| !*paused).await;
    }

    /// Logs why a peer rejected this node. openraft would only report the peer as unreachable.
    pub(super) fn log_rejection(&self, target: NodeId, status: &Status) {
        if status.code() != Code::FailedPrecondition {
            return;
        }
        let mut rejections = self.last_rejections.lock();
        if rejections.get(&target).is_none_or(|known| known != status.message()) {
            tracing::error!(node = target, reason = status.message(), "a peer rejected this node");
            rejections.insert(target, status.message().to_owned());
        }
    }

    /// Returns the channels to a peer, which connect lazily. Must be called on the Raft runtime.
    pub(super) fn channels(&self, target: NodeId, address: &str) -> Result<PeerChannels, Status> {
        let mut channels = self.channels.lock();
        if let Some((known, peer)) = channels.get(&target)
            && known == address
        {
            return Ok(peer.clone());
        }
        let route = Route::new(self.dialer.clone(), Some(target), address);
        let peer = PeerChannels {
            raft: RaftClient::new(open(route.clone())?)
                .max_decoding_message_size(MAX_MESSAGE_BYTES)
                .max_encoding_message_size(MAX_MESSAGE_BYTES),
            store: StoreClient::new(open(route)?)
                .max_decoding_message_size(MAX_MESSAGE_BYTES)
                .max_encoding_message_size(MAX_MESSAGE_BYTES),
            link: Arc::default(),
        };
        channels.insert(target, (address.to_owned(), peer.clone()));
        Ok(peer)
    }

    pub(crate) fn raft_client(&self, target: NodeId, address: &str) -> Result<RaftClient<Channel>, Status> {
        Ok(self.channels(target, address)?.raft)
    }

    pub(crate) fn store_client(&self, target: NodeId, address: &str) -> Result<StoreClient<Channel>, Status> {
        Ok(self.channels(target, address)?.store)
    }

    pub(super) async fn vote(
        &self,
        target: NodeId,
        address: &str,
        rpc: &VoteRequest<TypeConfig>,
    ) -> Result<VoteResponse<TypeConfig>, Status> {
        let request = proto::VoteRequest {
            header: Some(self.header(target)),
            vote: Some(rpc.vote.into()),
            last_log: rpc.last_log_id.map(Into::into),
            hand_over: rpc.leadership_transfer_from.map(Into::into),
        };
        let reply = self.raft_client(target, address)?.vote(request).await?.into_inner();
        let vote = required(reply.vote, "vote")?.into();
        if reply.granted {
            self.health.record_vote_from(target);
        }
        Ok(VoteResponse { vote, vote_granted: reply.granted, last_log_id: reply.last_log.map(Into::into) })
    }

    /// Asks the target to start an election.
    pub(crate) async fn timeout_now(&self, target: NodeId, address: &str) -> Result<(), Status> {
        let clock = if self.clock.is_synced() { self.clock.now().0 } else { 0 };
        let request = proto::TimeoutNowRequest { header: Some(self.header(target)), clock };
        self.raft_client(target, address)?.timeout_now(request).await.map(drop)
    }

    /// Sends a join request to any cluster member at `address`. Must be called on the Raft runtime.
    pub(crate) async fn join(
        &self,
        address: &str,
        token: Option<&SecretText>,
        member: &Member,
    ) -> Result<proto::JoinReply, Status> {
        let channel = open(Route::new(self.dialer.clone(), None, address))?;
        let request = proto::JoinRequest {
            header: Some(self.header(0)),
            incarnation: self.node_identity.incarnation().to_vec().into(),
            token: token.map(|token| token.expose().to_owned()).unwrap_or_default(),
            raft_addr: member.raft_addr.clone(),
            api_url: member.api_url.clone(),
        };
        Ok(StoreClient::new(channel).join(request).await?.into_inner())
    }

    pub(crate) async fn node_status(
        &self,
        target: NodeId,
        address: &str,
    ) -> Result<proto::NodeStatusReply, Status> {
        let raft_addr = self.dialer.own_address.clone();
        let request = proto::NodeStatusRequest { header: Some(self.header(target)), raft_addr };
        // A call that is cancelled counts as failed.
        self.reports.forget_direct_contact(target);
        let reply = self.store_client(target, address)?.node_status(request).await?.into_inner();
        self.reports.record_direct_contact(target);
        self.health.record_applied_by_peer(reply.applied_index);
        Ok(reply)
    }
}

fn open(route: Arc<Route>) -> Result<Channel, Status> {
    // Use `http://` because our connector already provides TLS. With `https://`, tonic would add a second TLS layer.
    let endpoint = Endpoint::from_shared(format!("http://{}", route.stored))
        .map_err(|error| Status::from_error(error.into()))?
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .http2_keep_alive_interval(KEEP_ALIVE)
        .keep_alive_timeout(KEEP_ALIVE)
        .keep_alive_while_idle(true);
    Ok(endpoint
        .connect_with_connector_lazy(service_fn(move |_| route.clone().connect().map_ok(TokioIo::new))))
}

/// The RPC that precedes an election.
pub(crate) trait PreVoteTransport {
    /// Asks whether the target would vote for this node, whose log ends at `last`.
    fn pre_vote(
        &self,
        target: NodeId,
        address: &str,
        last: Option<LogId>,
    ) -> impl Future<Output = Result<bool, Status>> + Send;
}

impl PreVoteTransport for Peers {
    async fn pre_vote(&self, target: NodeId, address: &str, last: Option<LogId>) -> Result<bool, Status> {
        let request =
            proto::PreVoteRequest { header: Some(self.header(target)), last_log: last.map(Into::into) };
        let sent_at = monotonic_ms();
        let reply = self.raft_client(target, address)?.pre_vote(request).await;
        let reply = reply.inspect_err(|status| self.log_rejection(target, status))?.into_inner();
        self.clock.record_wall_clock(target, sent_at, monotonic_ms(), reply.wall_clock);
        Ok(reply.granted)
    }
}
