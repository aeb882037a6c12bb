//! Implements openraft's network traits on top of [`Peers`].
//!
//! openraft confirms reads with the results of append requests, so every result must come from the peer.

use std::fs::File;
use std::io::{self, Read};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use futures::future::{BoxFuture, ok};
use futures::stream::{BoxStream, try_unfold};
use futures::{FutureExt as _, Stream, StreamExt as _, TryFutureExt as _};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, SnapshotResponse, VoteRequest, VoteResponse,
};
use openraft::{EntryPayload, OptionalSend};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::time::timeout;
use tokio_stream::wrappers::{ReceiverStream, UnboundedReceiverStream};
use tonic::{Code, Status};

use super::client::{PeerChannels, Peers};
use super::heartbeat::HeartbeatStream;
use super::pipeline::{Pipeline, SentRequest, WRITE_TIMEOUT};
use super::{SNAPSHOT_CHUNK_BYTES, protobuf, required};
use crate::format::type_config::{Entry, LogId, Member, NodeId, TypeConfig, Vote};
use crate::proto;
use crate::replica::state_machine::Snapshot;
use crate::snapshot::SnapshotFile;
use crate::storage::log_store::LogReader;

/// Backoff for unreachable peers.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// How long to sleep while a log entry is being withheld from a peer. Without this delay, openraft would retry in a
/// busy loop.
const WITHHOLD_DELAY: Duration = Duration::from_millis(10);

type AppendRequest = AppendEntriesRequest<TypeConfig>;
type AppendReply = AppendResult<TypeConfig>;
type RpcError = RPCError<TypeConfig>;

/// Creates openraft's per-peer connections.
#[derive(Clone)]
pub(crate) struct Network {
    pub(crate) peers: Arc<Peers>,
    pub(crate) log: LogReader,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: NodeId, node: &Member) -> Connection {
        let channels = self.peers.channels(target, &node.raft_addr);
        if let Err(error) = &channels {
            tracing::error!(node = target, address = node.raft_addr, error = %error, "invalid member address");
        }
        let Self { peers, log } = self.clone();
        let (address, channels) = (node.raft_addr.clone(), channels.ok());
        Connection {
            target,
            address,
            peers,
            log,
            channels,
            is_for_heartbeats: false,
            heartbeats: Mutex::default(),
            acknowledged: None,
        }
    }

    async fn new_heartbeat_client(&mut self, target: NodeId, node: &Member) -> Connection {
        Connection { is_for_heartbeats: true, ..self.new_client(target, node).await }
    }
}

/// openraft's connection to one peer.
pub(crate) struct Connection {
    target: NodeId,
    address: String,
    peers: Arc<Peers>,
    log: LogReader,
    /// `None` when the address is invalid.
    channels: Option<PeerChannels>,
    is_for_heartbeats: bool,
    /// `None` until a heartbeat has been answered on it, and while one is on its way. openraft requires `Sync`.
    heartbeats: Mutex<Option<HeartbeatStream>>,
    /// The last entry that the peer has acknowledged on this connection.
    acknowledged: Option<LogId>,
}

impl Connection {
    fn unreachable_error(&self, status: &Status) -> Unreachable<TypeConfig> {
        self.peers.log_rejection(self.target, status);
        Unreachable::new(status)
    }

    fn snapshot_read_error(&self, error: &io::Error) -> Unreachable<TypeConfig> {
        tracing::warn!(%error, "failed to open the snapshot for transfer; retrying");
        self.peers.is_snapshot_suspect.store(true, Ordering::Relaxed);
        Unreachable::new(error)
    }

    /// A connection serves one term, in which a follower never discards an entry that it has acknowledged.
    fn check_for_rollback(&mut self, reply: &AppendReply) {
        match reply {
            Ok(matched) => self.acknowledged = self.acknowledged.max(*matched),
            // A heartbeat names the last acknowledged entry.
            Err(AppendError::Conflict { log_id, .. }) if self.is_for_heartbeats => {
                self.peers.rollbacks.record(self.target, *log_id);
            }
            Err(AppendError::Conflict { log_id, .. }) => {
                if let Some(lost) = self.acknowledged.take_if(|acknowledged| *log_id <= *acknowledged) {
                    self.peers.rollbacks.record(self.target, lost);
                }
            }
            Err(AppendError::HigherVote(_)) => {}
        }
    }

    fn peer(&self) -> Result<&PeerChannels, Unreachable<TypeConfig>> {
        self.channels.as_ref().ok_or_else(|| Unreachable::new(&io::Error::other("invalid node address")))
    }

    fn read_reply(
        &mut self,
        vote: Vote,
        sent: SentRequest,
        reply: &proto::AppendReply,
    ) -> Result<AppendReply, RpcError> {
        let result = protobuf::append_reply_from_proto(
            reply,
            sent.previous.map(Into::into),
            sent.last.map(Into::into),
        )
        .map_err(|status| self.unreachable_error(&status))?;
        self.peers.observe(self.target, sent, reply);
        self.check_for_rollback(&result);
        if let Err(AppendError::HigherVote(higher)) = result {
            return Ok(Err(AppendError::HigherVote(disown_vote(vote, higher))));
        }
        Ok(result)
    }

    /// Opens a stream for one session, as the previous release expects.
    fn open_own_stream(&self) -> Result<Pipeline, Unreachable<TypeConfig>> {
        let mut client = self.peer()?.raft.clone();
        let (requests, queue) = mpsc::unbounded_channel();
        let call = async move { client.replicate(UnboundedReceiverStream::new(queue)).await };
        Ok(Pipeline::new(0, requests, call.map_ok(tonic::Response::into_inner).try_flatten_stream().boxed()))
    }

    /// Sends a request and waits for its reply.
    async fn call(
        &mut self,
        channels: PeerChannels,
        request: proto::AppendRequest,
    ) -> Result<proto::AppendReply, Status> {
        if !(self.is_for_heartbeats && self.peers.shares_streams()) {
            return Ok(channels.raft.clone().append(request).await?.into_inner());
        }
        // A timeout drops the stream, so that a late reply is never taken for that of the next heartbeat.
        let mut stream =
            self.heartbeats.get_mut().take().unwrap_or_else(|| HeartbeatStream::open(channels.raft.clone()));
        let reply = stream.call(&self.peers, self.target, request).await?;
        *self.heartbeats.get_mut() = Some(stream);
        // The follower needs the link to forward commands, even while it gets no entries.
        self.peers.link(self.target, &channels);
        Ok(reply)
    }
}

/// A series of consecutive append requests. openraft starts a new one after an error, or when this one ends.
///
/// A heartbeat is a session of one request. All other requests are pipelined, except that the previous release expects
/// the first as a single call.
struct Session<'a> {
    connection: &'a mut Connection,
    requests: BoxStream<'static, AppendRequest>,
    option: RPCOption,
    has_sent: bool,
    pipeline: Option<(Vote, Pipeline)>,
    /// Whether the pipeline bypasses the link.
    has_own_stream: bool,
    /// Set when no more requests may be sent.
    is_ending: bool,
}

impl Session<'_> {
    async fn next_result(&mut self) -> Result<Option<AppendReply>, RpcError> {
        let connection = &mut *self.connection;
        loop {
            if self.is_ending && self.pipeline.as_ref().is_none_or(|(_, pipeline)| pipeline.is_idle()) {
                return Ok(None);
            }
            let request = match &mut self.pipeline {
                None => self.requests.next().await,
                Some((vote, pipeline)) => tokio::select! {
                    biased;
                    request = self.requests.next(), if !self.is_ending && pipeline.has_room() => request,
                    reply = pipeline.next_reply() => {
                        let (sent, reply) = reply.map_err(|status| connection.unreachable_error(&status))?;
                        return connection.read_reply(*vote, sent, &reply).map(Some);
                    }
                },
            };
            let Some(mut request) = request else {
                self.is_ending = true;
                continue;
            };
            self.is_ending = withhold_membership(&connection.log, connection.target, &mut request);
            if self.is_ending && request.entries.is_empty() {
                tokio::time::sleep(WITHHOLD_DELAY).await;
            }
            let is_first = !std::mem::replace(&mut self.has_sent, true);
            if self.pipeline.is_none() && !connection.is_for_heartbeats {
                if let Some(link) = connection.peers.link(connection.target, connection.peer()?) {
                    self.pipeline = Some((request.vote, link.start_session()));
                } else if !is_first {
                    self.pipeline = Some((request.vote, connection.open_own_stream()?));
                    self.has_own_stream = true;
                }
            }
            let Some((_, pipeline)) = &mut self.pipeline else {
                return connection.append_entries(request, self.option.clone()).await.map(Some);
            };
            let peers = &connection.peers;
            // The level has risen. The next session uses the link, once this one has all its replies.
            self.is_ending |= self.has_own_stream && peers.shares_streams();
            // The first request may be a probe, which needs a reply even if it has no entries.
            let is_notice = !is_first && request.entries.is_empty();
            let request =
                proto::AppendRequest { is_notice, ..peers.with_metadata(connection.target, request) };
            pipeline.send(request, peers.has_pending_commands());
        }
    }
}

/// Withholds an uncommitted membership entry, and all later entries, if that entry does not list the target node as a
/// voter. Returns true in that case.
///
/// If only the voter being removed received the entry, it would have the longest log and refuse to vote for the others.
/// But as a non-voter, it would not campaign either (Ongaro, "Consensus: Bridging Theory and Practice", 4.2.2). The entry
/// can be committed without the target, which receives it afterwards.
pub(crate) fn withhold_membership(
    log: &LogReader,
    target: NodeId,
    rpc: &mut AppendEntriesRequest<TypeConfig>,
) -> bool {
    let is_withheld = |entry: &Entry| match &entry.payload {
        EntryPayload::Membership(members) => {
            Some(entry.log_id) > rpc.leader_commit
                && !members.voter_ids().any(|id| id == target)
                // A later membership entry implies that this one is committed, even if a new leader does not know that
                // yet.
                && !log.has_membership_after(entry.log_id.index)
        }
        EntryPayload::Blank | EntryPayload::Normal(_) => false,
    };
    let Some(first) = rpc.entries.iter().position(is_withheld) else { return false };
    rpc.entries.truncate(first);
    true
}

/// Returns the vote to give openraft when a peer has answered a request that carried `sent` with `received`.
///
/// A peer can hold a vote for this node from a term that this node does not know, because its data directory was
/// rolled back. openraft adopts such a vote but does not step down for it. A vote of that term for no node makes it a
/// follower.
pub(crate) fn disown_vote(sent: Vote, received: Vote) -> Vote {
    const NO_NODE: NodeId = 0;
    let (own, other) = (sent.leader_id, received.leader_id);
    if other.node_id == own.node_id && other.term > own.term {
        Vote::new(other.term, NO_NODE)
    } else {
        received
    }
}

impl RaftNetworkV2<TypeConfig> for Connection {
    type SnapshotData = SnapshotFile;

    async fn append_entries(
        &mut self,
        rpc: AppendRequest,
        _option: RPCOption,
    ) -> Result<AppendReply, RpcError> {
        let (vote, request) = (rpc.vote, self.peers.with_metadata(self.target, rpc));
        let (sent, channels) = (SentRequest::new(&request), self.peer()?.clone());
        let limit = if self.is_for_heartbeats {
            self.peers.heartbeat_sent.notify_waiters();
            // A heartbeat gets a short timeout, because the next one waits for it.
            self.peers.heartbeat_timeout()
        } else {
            WRITE_TIMEOUT
        };
        let reply =
            timeout(limit, self.call(channels, request)).await.map_err(|error| NetworkError::new(&error))?;
        let reply = reply.map_err(|status| self.unreachable_error(&status))?;
        self.read_reply(vote, sent, &reply)
    }

    fn stream_append<'s, S>(
        &'s mut self,
        input: S,
        option: RPCOption,
    ) -> BoxFuture<'s, Result<BoxStream<'s, Result<AppendReply, RpcError>>, RpcError>>
    where
        S: Stream<Item = AppendRequest> + OptionalSend + Unpin + 'static,
    {
        let peers = self.peers.clone();
        let requests = input.then(move |request| {
            let peers = peers.clone();
            async move {
                peers.wait_until_resumed().await;
                request
            }
        });
        let session = Session {
            connection: self,
            requests: requests.boxed(),
            option,
            has_sent: false,
            has_own_stream: false,
            pipeline: None,
            is_ending: false,
        };
        let results = try_unfold(session, |mut session| async move {
            Ok(session.next_result().await?.map(|result| (result, session)))
        });
        ok(results.boxed()).boxed()
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RpcError> {
        // If this node wins, its followers can forward commands as soon as they know.
        self.peers.link(self.target, self.peer()?);
        let reply = timeout(WRITE_TIMEOUT, self.peers.vote(self.target, &self.address, &rpc)).await;
        let reply = reply.map_err(|error| NetworkError::new(&error))?;
        let reply = reply.map_err(|status| self.unreachable_error(&status))?;
        Ok(VoteResponse { vote: disown_vote(rpc.vote, reply.vote), ..reply })
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        if !self.peers.may_send_snapshot() {
            return Err(Unreachable::new(&io::Error::other("this node has no verified snapshot")).into());
        }
        let mut client = self.peer()?.store.clone();
        let file = File::open(&snapshot.snapshot.path).map_err(|error| self.snapshot_read_error(&error))?;
        let bytes = file.metadata().map_err(|error| self.snapshot_read_error(&error))?.len();
        let start = proto::snapshot_frame::Start {
            header: Some(self.peers.header(self.target)),
            vote: Some(vote.into()),
            bytes,
        };
        let (sender, frames) = mpsc::channel(4);
        // A read error ends the stream early, which the receiver detects.
        let reader = tokio::task::spawn_blocking(move || send_file(file, start, &sender));
        let sent = tokio::select! {
            closed = cancel => return Err(closed.into()),
            sent = client.snapshot(ReceiverStream::new(frames)) => sent,
        };
        if let Ok(Err(error)) = reader.await {
            return Err(self.snapshot_read_error(&error).into());
        }
        if let Err(status) = &sent
            && matches!(status.code(), Code::Internal | Code::DataLoss)
        {
            let (node, path, reason) = (self.target, snapshot.snapshot.path.display(), status.message());
            tracing::warn!(node, %path, reason, "a peer rejected this node's snapshot; verifying the file");
            self.peers.is_snapshot_suspect.store(true, Ordering::Relaxed);
        }
        let reply = sent.map_err(|status| self.unreachable_error(&status))?.into_inner();
        let received = required(reply.vote, "vote").map_err(|status| NetworkError::new(&status))?;
        Ok(SnapshotResponse::new(disown_vote(vote, received.into())))
    }

    fn backoff(&self) -> Option<Backoff> {
        let next_delay = |wait: &Duration| Some((*wait * 2).min(BACKOFF_MAX));
        Some(Backoff::new(std::iter::successors(Some(BACKOFF_MIN), next_delay)))
    }
}

/// Streams a file in frames. Returns `Ok` if the receiver is dropped.
fn send_file(
    mut file: File,
    start: proto::snapshot_frame::Start,
    sender: &mpsc::Sender<proto::SnapshotFrame>,
) -> io::Result<()> {
    use proto::snapshot_frame::Frame;
    let mut frame = Frame::Start(start);
    while sender.blocking_send(proto::SnapshotFrame { frame: Some(frame) }).is_ok() {
        let mut data = Vec::with_capacity(SNAPSHOT_CHUNK_BYTES);
        if (&mut file).take(SNAPSHOT_CHUNK_BYTES as u64).read_to_end(&mut data)? == 0 {
            break;
        }
        frame = Frame::Data(Bytes::from(data));
    }
    Ok(())
}
