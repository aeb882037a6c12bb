//! The server side of the transport.

mod append;
mod forward;
mod replicate;

use std::collections::BTreeMap;
use std::future::ready;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt as _, Stream, StreamExt};
use openraft::raft::{TransferLeaderRequest, VoteRequest};
use parking_lot::Mutex;
use tokio::net::TcpListener;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::server::TcpIncoming;
use tonic::transport::{CertificateDer, Server};
use tonic::{Code, Request, Response, Status, Streaming};
use x509_parser::extensions::GeneralName;
use x509_parser::prelude::FromDer;

use crate::concurrency::connection_limit::ConnectionLimit;
use crate::consensus::context::NodeContext;
use crate::consensus::election;
use crate::format::format_level;
use crate::format::type_config::{LogId, NodeId, Vote};
use crate::integrity::audit_log_repair;
use crate::proto;
use crate::proto::order_request::Order;
use crate::proto::raft_server::RaftServer;
use crate::proto::snapshot_frame::Frame;
use crate::proto::store_server::StoreServer;
use crate::replica::cluster_time::wall_clock;
use crate::replica::raft_handle::server_metrics;
use crate::replica::state_machine::to_raft_snapshot;
use crate::snapshot::{SnapshotFile, SnapshotReceiver};
use crate::transport::{
    CONNECTION_WINDOW, KEEP_ALIVE, MAX_MESSAGE_BYTES, STREAM_WINDOW, parse_node_name, protobuf, required,
};

/// Limit on streams that a peer may reset before this node accepts them.
///
/// Reset streams pile up while a node is paused. With the default limit of 20, the connection would be closed, which
/// delays catch-up. A high limit is safe because peers are authenticated.
const MAX_RESET_STREAMS: usize = 4096;
/// Pause after a failed accept (too many open files), so that the loop does not spin.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);
/// Only handshakes are limited, because a connection that has completed one belongs to a member.
const HANDSHAKES_MAX: usize = 1024;
const CERTIFICATE_CACHE_SIZE: usize = 64;

/// Shared state of the gRPC handlers.
struct Service {
    context: Arc<NodeContext>,
    /// The last rejection for each peer, used to suppress repeated log messages.
    last_rejections: Mutex<BTreeMap<NodeId, String>>,
    /// Caches each certificate's node ID, to avoid parsing the certificate for every message.
    node_ids_by_certificate: Mutex<BTreeMap<Vec<u8>, Option<NodeId>>>,
    /// Ensures that only one snapshot is received at a time.
    snapshot_lock: tokio::sync::Mutex<()>,
}

/// Serves peer requests until the runtime shuts down.
pub(crate) async fn serve(context: Arc<NodeContext>, listener: TcpListener) {
    let dialer = context.peers.dialer.clone();
    let mut server = Server::builder()
        .initial_stream_window_size(STREAM_WINDOW)
        .initial_connection_window_size(CONNECTION_WINDOW)
        .http2_max_pending_accept_reset_streams(Some(MAX_RESET_STREAMS))
        .http2_keepalive_interval(Some(KEEP_ALIVE))
        .http2_keepalive_timeout(Some(KEEP_ALIVE));
    let service = Arc::new(Service {
        context,
        last_rejections: Mutex::default(),
        node_ids_by_certificate: Mutex::default(),
        snapshot_lock: tokio::sync::Mutex::default(),
    });
    let raft = RaftServer::new(service.clone())
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES);
    let store = StoreServer::from_arc(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES);
    let limit = Arc::new(ConnectionLimit::new("cluster", HANDSHAKES_MAX, 16));
    let handshakes = TcpIncoming::from(listener).with_nodelay(Some(true)).filter_map(move |accepted| {
        let (limit, tls) = (limit.clone(), dialer.tls.load_full());
        async move {
            let Ok(tcp) = accepted else { return sleep(ACCEPT_RETRY_DELAY).map(|()| None).await };
            let mut slot = limit.admit(tcp.peer_addr().ok()?.ip()).await;
            Some(async move { slot.hold(tls.accept(tcp)).await? })
        }
    });
    let incoming = handshakes.buffer_unordered(usize::MAX).filter_map(ready).map(Ok::<_, std::io::Error>);
    if let Err(error) = server.add_service(raft).add_service(store).serve_with_incoming(incoming).await {
        tracing::error!(error = %error, "the peer listener failed");
    }
}

/// Returns the node ID in a certificate issued for this cluster.
fn node_id_from_certificate(certificate: &[u8], cluster: &str) -> Option<NodeId> {
    let (_, certificate) = x509_parser::certificate::X509Certificate::from_der(certificate).ok()?;
    let names = certificate.subject_alternative_name().ok()??;
    let mut nodes = names.value.general_names.iter().filter_map(|name| {
        let GeneralName::DNSName(name) = name else { return None };
        parse_node_name(name, cluster)
    });
    // Reject certificates that name several nodes, which would allow impersonation.
    nodes.next().filter(|_| nodes.next().is_none())
}

impl Service {
    /// Returns the sender, as its certificate names it, and the message.
    fn authenticate<T>(&self, request: Request<T>) -> Result<(NodeId, T), Status> {
        let rejection = || Status::unauthenticated("the certificate does not belong to this cluster");
        let certificates = request.peer_certs().ok_or_else(rejection)?;
        let certificate: &CertificateDer<'_> = certificates.first().ok_or_else(rejection)?;
        let mut senders = self.node_ids_by_certificate.lock();
        if senders.len() >= CERTIFICATE_CACHE_SIZE {
            senders.clear();
        }
        let parse = || node_id_from_certificate(certificate, &self.context.config.cluster_id);
        let sender = senders.entry(certificate.to_vec()).or_insert_with(parse).ok_or_else(rejection)?;
        if let Some(source) = request.remote_addr() {
            self.context.peers.dialer.record_caller(sender, source.ip().to_canonical());
        }
        Ok((sender, request.into_inner()))
    }

    fn check_cluster(&self, header: Option<proto::Header>) -> Result<proto::Header, Status> {
        let header = required(header, "header")?;
        if *header.cluster_id != self.context.cluster.0.to_be_bytes() {
            return Err(Status::failed_precondition("the message is meant for another cluster"));
        }
        Ok(header)
    }

    /// Rejects messages with the wrong cluster or recipient, a spoofed sender, or an incompatible format level.
    fn check_header(&self, sender: NodeId, header: Option<proto::Header>) -> Result<(), Status> {
        let header = self.check_cluster(header)?;
        if header.to != self.context.node {
            return Err(Status::failed_precondition(format!(
                "the message is meant for node {}, but this is node {}",
                header.to, self.context.node
            )));
        }
        check_sender(sender, header.from)?;
        // A node must not vote until the cluster has admitted it. Its data directory may have been wiped, in which case
        // it has forgotten its earlier votes.
        let own = self.context.identity.genesis();
        if !header.genesis.is_empty() && own.is_none_or(|own| *header.genesis != own) {
            self.context.identity.mark_claimed();
        }
        let Some(genesis) = own else {
            return Err(Status::failed_precondition(format!(
                "node {} has an empty data directory and has not been admitted to the cluster",
                self.context.node
            )));
        };
        if *header.genesis != genesis {
            return Err(Status::failed_precondition(
                "the sender belongs to a different cluster that was created with the same cluster id",
            ));
        }
        format_level::check_peer(
            sender,
            &header,
            self.context.config.format_level,
            self.context.published_state.format_level(),
        )
        .inspect_err(|status| self.log_rejection(sender, status))
    }

    /// Logs a rejection unless it repeats the last one for this peer.
    fn log_rejection(&self, sender: NodeId, status: &Status) {
        let mut rejections = self.last_rejections.lock();
        if rejections.get(&sender).is_none_or(|known| known != status.message()) {
            tracing::error!(node = sender, reason = status.message(), "rejected a peer");
            rejections.insert(sender, status.message().to_owned());
        }
    }

    /// Checks that the vote belongs to the sender.
    fn check_vote(&self, sender: NodeId, vote: &Vote) -> Result<(), Status> {
        if vote.leader_id.node_id == sender {
            return Ok(());
        }
        Err(Status::permission_denied(format!(
            "node {sender} sent a vote from node {}",
            vote.leader_id.node_id
        )))
    }

    /// Returns true if `vote` belongs to the current leader or a newer one.
    fn is_current_vote(&self, vote: &Vote) -> bool {
        vote.is_committed() && *vote >= self.context.raft.watch_server().borrow().vote
    }
}

/// Checks that the sender ID in the message matches the certificate.
fn check_sender(sender: NodeId, claimed: NodeId) -> Result<(), Status> {
    if claimed == sender {
        return Ok(());
    }
    Err(Status::permission_denied(format!("node {sender} claims to be node {claimed}")))
}

fn node_stopping_status(error: &dyn std::error::Error) -> Status {
    Status::unavailable(format!("the node is stopping: {error}"))
}

#[tonic::async_trait]
impl proto::raft_server::Raft for Arc<Service> {
    async fn append(&self, request: Request<proto::AppendRequest>) -> RpcResult<proto::AppendReply> {
        let (sender, request) = self.authenticate(request)?;
        self.context.count_old_call();
        self.handle_append(sender, request).await.map(Response::new)
    }

    type ReplicateStream = Replies<proto::AppendReply>;

    async fn replicate(
        &self,
        request: Request<Streaming<proto::AppendRequest>>,
    ) -> RpcResult<Self::ReplicateStream> {
        let (sender, requests) = self.authenticate(request)?;
        Ok(Response::new(Box::pin(self.clone().handle_append_stream(sender, requests))))
    }

    type HeartbeatStream = Replies<proto::HeartbeatReply>;

    async fn heartbeat(
        &self,
        request: Request<Streaming<proto::HeartbeatRequest>>,
    ) -> RpcResult<Self::HeartbeatStream> {
        let (sender, requests) = self.authenticate(request)?;
        let service = self.clone();
        Ok(Response::new(Box::pin(requests.then(move |request| {
            let service = service.clone();
            async move { service.handle_heartbeat(sender, request?).await }
        }))))
    }

    async fn vote(&self, request: Request<proto::VoteRequest>) -> RpcResult<proto::VoteReply> {
        let (sender, mut request) = self.authenticate(request)?;
        self.check_header(sender, request.header.take())?;
        let request = VoteRequest {
            vote: required(request.vote, "vote")?.into(),
            last_log_id: request.last_log.map(Into::into),
            leadership_transfer_from: request.hand_over.map(Into::into),
        };
        self.check_vote(sender, &request.vote)?;
        let NodeContext { raft, timers, config, health, .. } = &*self.context;
        if request.leadership_transfer_from.is_some() && health.has_quorum() {
            timers.record_handover();
        }
        let reply = election::handle_vote(raft, timers, config.timing, request).await;
        let reply = reply.map_err(|error| node_stopping_status(&error))?;
        Ok(Response::new(protobuf::vote_reply_to_proto(&reply)))
    }

    async fn pre_vote(&self, request: Request<proto::PreVoteRequest>) -> RpcResult<proto::PreVoteReply> {
        let (sender, mut request) = self.authenticate(request)?;
        self.check_header(sender, request.header.take())?;
        let last = request.last_log.map(LogId::from);
        let granted =
            election::would_vote(&self.context.raft, &self.context.timers, &self.context.health, last);
        Ok(Response::new(proto::PreVoteReply { granted, wall_clock: wall_clock() }))
    }

    async fn timeout_now(
        &self,
        request: Request<proto::TimeoutNowRequest>,
    ) -> RpcResult<proto::TimeoutNowReply> {
        let (sender, proto::TimeoutNowRequest { header, clock }) = self.authenticate(request)?;
        self.check_header(sender, header)?;
        let metrics = server_metrics(&self.context.raft);
        if metrics.current_leader != Some(sender) {
            return Err(Status::permission_denied("only the leader can transfer leadership"));
        }
        self.context.clock.adopt_leader_time(clock);
        if !metrics.membership_config.membership().voter_ids().any(|id| id == self.context.node) {
            return Err(Status::failed_precondition("this node is not a voter"));
        }
        if self.context.health.is_quarantined() {
            return Err(Status::aborted("a quarantined node cannot become leader"));
        }
        self.context.timers.record_handover();
        // The leader has already waited for this node's log to catch up.
        let request = TransferLeaderRequest::new(metrics.vote, self.context.node, None);
        let started = self.context.raft.handle_transfer_leader(request).await;
        started
            .map_err(|error| node_stopping_status(&error))?
            .map_err(|error| Status::unavailable(error.to_string()))?;
        Ok(Response::new(proto::TimeoutNowReply {}))
    }
}

type RpcResult<T> = Result<Response<T>, Status>;
type Replies<T> = Pin<Box<dyn Stream<Item = Result<T, Status>> + Send>>;

#[tonic::async_trait]
impl proto::store_server::Store for Service {
    async fn snapshot(
        &self,
        request: Request<Streaming<proto::SnapshotFrame>>,
    ) -> RpcResult<proto::SnapshotReply> {
        let (sender, mut frames) = self.authenticate(request)?;
        let Some(Frame::Start(mut start)) = frames.message().await?.and_then(|frame| frame.frame) else {
            return Err(Status::invalid_argument("the snapshot stream must begin with a start frame"));
        };
        self.check_header(sender, start.header.take())?;
        let vote: Vote = required(start.vote, "vote")?.into();
        self.check_vote(sender, &vote)?;
        let _guard = self
            .snapshot_lock
            .try_lock()
            .map_err(|_| Status::unavailable("another snapshot is being received"))?;
        let file = self.receive_snapshot(&vote, start.bytes, frames).await?;
        let snapshot = to_raft_snapshot(file);
        let reply = self
            .context
            .raft
            .install_full_snapshot(vote, snapshot)
            .await
            .map_err(|error| node_stopping_status(&error))?;
        if self.is_current_vote(&vote) {
            self.context.timers.record_leader_contact();
        }
        Ok(Response::new(proto::SnapshotReply { vote: Some(reply.vote.into()) }))
    }

    type ForwardStream = Replies<proto::ForwardReplies>;

    async fn forward(
        &self,
        request: Request<Streaming<proto::ForwardRequests>>,
    ) -> RpcResult<Self::ForwardStream> {
        let (sender, mut incoming) = self.authenticate(request)?;
        let first =
            incoming.message().await?.ok_or_else(|| Status::invalid_argument("the stream is empty"))?;
        self.check_header(sender, first.header)?;
        Ok(Response::new(Box::pin(
            forward::reply_stream(self.context.clone(), first.requests, incoming).map(Ok),
        )))
    }

    type FetchHistoryStream = Replies<proto::HistoryRows>;

    async fn fetch_history(
        &self,
        request: Request<proto::FetchHistoryRequest>,
    ) -> RpcResult<Self::FetchHistoryStream> {
        let (sender, request) = self.authenticate(request)?;
        self.check_header(sender, request.header)?;
        let (sender, rows) = mpsc::channel(4);
        let context = self.context.clone();
        drop(spawn_blocking(move || audit_log_repair::serve(&context, request.first, request.last, &sender)));
        Ok(Response::new(Box::pin(ReceiverStream::new(rows))))
    }

    async fn join(&self, request: Request<proto::JoinRequest>) -> RpcResult<proto::JoinReply> {
        let (sender, request) = self.authenticate(request)?;
        let header = self.check_cluster(request.header.clone())?;
        check_sender(sender, header.from)?;
        if sender == self.context.node {
            return Err(Status::failed_precondition(format!("node {sender} sent a join request to itself")));
        }
        Ok(Response::new(self.context.join_queue.decide(&self.context.identity, sender, request).await))
    }

    async fn order(&self, request: Request<proto::OrderRequest>) -> RpcResult<proto::OrderReply> {
        let (sender, mut request) = self.authenticate(request)?;
        self.check_header(sender, request.header.take())?;
        let result = match required(request.order, "order")? {
            Order::HandOverTo(target) => self.context.membership.transfer_leadership(target).await,
            Order::Snapshot(_) => self.context.membership.snapshot().await,
        };
        let refused = result.err().map(|error| error.to_string()).unwrap_or_default();
        Ok(Response::new(proto::OrderReply { refused }))
    }

    async fn node_status(
        &self,
        request: Request<proto::NodeStatusRequest>,
    ) -> RpcResult<proto::NodeStatusReply> {
        let (sender, proto::NodeStatusRequest { header, raft_addr }) = self.authenticate(request)?;
        self.check_header(sender, header)?;
        self.context.peers.dialer.record_advertised(sender, raft_addr);
        Ok(Response::new(self.context.status_reply()))
    }
}

impl Service {
    /// Writes the snapshot frames to a file and verifies it.
    async fn receive_snapshot(
        &self,
        vote: &Vote,
        bytes: u64,
        mut frames: Streaming<proto::SnapshotFrame>,
    ) -> Result<SnapshotFile, Status> {
        let to_status = |error: &dyn std::error::Error| {
            Status::new(Code::Internal, format!("failed to store or verify the received copy: {error}"))
        };
        let snapshots = self.context.snapshots.clone();
        let (chunks, mut queue) = mpsc::channel::<bytes::Bytes>(4);
        let (complete, completed) = tokio::sync::oneshot::channel::<()>();
        let writer = spawn_blocking(move || {
            let mut receiver: SnapshotReceiver = snapshots.receive()?;
            while let Some(chunk) = queue.blocking_recv() {
                receiver.push(&chunk)?;
            }
            // The sender is dropped if the stream broke, in which case there is nothing to verify.
            if completed.blocking_recv().is_err() { Ok(None) } else { receiver.finish().map(Some) }
        });
        let mut received: u64 = 0;
        while let Some(frame) = frames.message().await? {
            let Some(Frame::Data(data)) = frame.frame else {
                return Err(Status::invalid_argument("expected a snapshot data frame"));
            };
            received = received.saturating_add(data.len() as u64);
            if received > bytes || chunks.send(data).await.is_err() {
                break;
            }
            if self.is_current_vote(vote) {
                self.context.timers.record_leader_contact();
                self.context.health.record_leader_request(Duration::ZERO, None);
            }
        }
        drop(chunks);
        if received == bytes {
            // If the receiver is gone, the writer has failed, and its error is returned below.
            let _ = complete.send(());
        } else {
            drop(complete);
        }
        let written = writer.await.map_err(|error| to_status(&error))?.map_err(|error| to_status(&error))?;
        written.ok_or_else(|| Status::data_loss(format!("received {received} of {bytes} snapshot bytes")))
    }
}
