//! openraft's network, on top of the channels of [`Peers`].

use std::{
    fs::File,
    io::{self, Read},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use openraft::{
    AnyError, EntryPayload, ErrorSubject, ErrorVerb, OptionalSend, Snapshot, StorageIOError,
    error::{Fatal, NetworkError, RPCError, RaftError, ReplicationClosed, StreamingError, Unreachable},
    network::{Backoff, RPCOption, RaftNetwork, RaftNetworkFactory},
    raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse},
};
use tokio::{sync::mpsc, time::timeout};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{
    SNAPSHOT_FRAME,
    client::{PeerChannels, Peers},
    convert,
    pipeline::{Confirmed, Pipeline, Sent},
    proto, required,
};
use crate::{
    disk::lacks_files,
    election::Voters as _,
    log_store::LogReader,
    type_config::{Entry, NodeId, NodeInfo, TypeConfig, Vote},
};

/// Waits between attempts to reach a node that does not answer.
const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);
/// Between two looks at an entry that is held back; openraft asks again at once.
const HELD_BACK_PAUSE: Duration = Duration::from_millis(10);
/// How long openraft waits for entries to be confirmed before it asks again.
pub(crate) const APPEND_TIMEOUT: Duration = Duration::from_secs(10);

type AppendReply = AppendEntriesResponse<NodeId>;
type RpcError<E = RaftError<NodeId>> = RPCError<NodeId, NodeInfo, E>;

/// Hands openraft the connections of [`Peers`].
#[derive(Clone, Debug)]
pub(crate) struct Network {
    pub(crate) peers: Arc<Peers>,
    pub(crate) log: LogReader,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: NodeId, node: &NodeInfo) -> Connection {
        let channels = self.peers.channels(target, &node.raft_addr);
        if let Err(error) = &channels {
            tracing::error!(node = target, address = node.raft_addr, error = %error, "cannot use the address of a member");
        }
        let Self { peers, log } = self.clone();
        let (address, channels) = (node.raft_addr.clone(), channels.ok());
        Connection { target, address, peers, log, channels, mode: Mode::Call }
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
    mode: Mode,
}

/// How the next append request gets to the member.
enum Mode {
    Call,
    /// The member has accepted this call and supports streams. Connections that confirm a read end here.
    Accepted(Sent),
    Pipelined(Pipeline),
}

impl Connection {
    fn unreachable(&self, status: &Status) -> Unreachable {
        self.peers.note(self.target, status);
        Unreachable::new(status)
    }

    fn peer(&self) -> Result<PeerChannels, Unreachable> {
        self.channels.clone().ok_or_else(unusable)
    }

    /// Sends a request on the pipeline if that is possible, or else as a call.
    async fn append(&mut self, rpc: AppendEntriesRequest<TypeConfig>) -> Result<AppendReply, RpcError> {
        let (target, vote) = (self.target, rpc.vote);
        let request = self.peers.addressed(target, convert::append_to_proto(proto::Header::default(), rpc));
        if let Mode::Accepted(accepted) = self.mode {
            self.mode = Mode::Pipelined(self.peers.pipeline(target, self.peer()?.raft, vote, accepted));
        }
        if let Mode::Pipelined(pipeline) = &mut self.mode {
            match pipeline.append(request.clone(), self.peers.more_follows()).await {
                Some(Confirmed::All) => return Ok(AppendReply::Success),
                Some(Confirmed::UpTo(last)) => return Ok(AppendReply::PartialSuccess(last.map(Into::into))),
                None => self.mode = Mode::Call,
            }
        }
        let (sent, mut client) = (Sent::now(&request), self.peer()?.raft);
        // Entries may take long over a thin line. Reads must not pile up requests at a member that is stuck.
        let limit = if sent.has_entries { APPEND_TIMEOUT } else { self.peers.heartbeat_timeout() };
        let reply = timeout(limit, client.append(request)).await.map_err(|late| NetworkError::new(&late))?;
        let reply = reply.map_err(|status| self.unreachable(&status))?.into_inner();
        let result = convert::append_reply_from_proto(&reply).map_err(|status| self.unreachable(&status))?;
        self.peers.observe(target, sent, &reply);
        if result == AppendReply::Success && reply.takes_streams {
            self.mode = Mode::Accepted(sent);
        }
        Ok(result)
    }
}

/// Cuts the request off before an uncommitted change of members that leaves the target without a vote. If it does, returns the
/// reply that openraft gets in place of a success.
///
/// If the change reached only a voter that it removes, that node would have the longest log and refuse its vote, which the
/// others still need; and openraft would not let it stand itself (Ongaro, "Consensus: Bridging Theory and Practice", 4.2.2).
/// The commit does not need the target, so it gets the entry afterwards.
pub(crate) fn hold_back(
    log: &LogReader,
    target: NodeId,
    rpc: &mut AppendEntriesRequest<TypeConfig>,
) -> Option<AppendReply> {
    let is_held_back = |entry: &Entry| match &entry.payload {
        EntryPayload::Membership(members) => {
            Some(entry.log_id) > rpc.leader_commit
                && !members.voter_ids().any(|id| id == target)
                // A change follows only on a committed one, though a new leader may not know yet.
                && !log.changes_members_after(entry.log_id.index)
        }
        EntryPayload::Blank | EntryPayload::Normal(_) => false,
    };
    let first = rpc.entries.iter().position(is_held_back)?;
    rpc.entries.truncate(first);
    Some(AppendReply::PartialSuccess(rpc.entries.last().map(|entry| entry.log_id).or(rpc.prev_log_id)))
}

fn unusable() -> Unreachable {
    Unreachable::new(&io::Error::other("the address of the node cannot be used"))
}

impl RaftNetwork<TypeConfig> for Connection {
    async fn append_entries(
        &mut self,
        mut rpc: AppendEntriesRequest<TypeConfig>,
        _option: RPCOption,
    ) -> Result<AppendEntriesResponse<NodeId>, RpcError> {
        let partial = hold_back(&self.log, self.target, &mut rpc);
        if partial.is_some() && rpc.entries.is_empty() {
            tokio::time::sleep(HELD_BACK_PAUSE).await;
        }
        self.peers.silence_ended().await;
        // openraft does not stop a deposed leader's tasks. They may have read its successor's entries, and a member that is still
        // in the old term would put those behind entries that the successor never had. This reply ends the task.
        if let Some(later) = self.log.vote_after(rpc.vote) {
            return Ok(AppendEntriesResponse::HigherVote(later));
        }
        let reply = self.append(rpc).await?;
        Ok(partial.filter(|_| reply == AppendReply::Success).unwrap_or(reply))
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<NodeId>,
        _option: RPCOption,
    ) -> Result<VoteResponse<NodeId>, RpcError> {
        let reply = self.peers.vote(self.target, &self.address, &rpc).await;
        Ok(reply.map_err(|status| self.unreachable(&status))?)
    }

    async fn full_snapshot(
        &mut self,
        vote: Vote,
        snapshot: Snapshot<TypeConfig>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<NodeId>, StreamingError<TypeConfig, Fatal<NodeId>>> {
        // What the member said about its log no longer holds afterwards.
        self.mode = Mode::Call;
        let mut client = self.peer()?.store;
        let file = File::open(&snapshot.snapshot.path).map_err(|error| unread(&error))?;
        let bytes = file.metadata().map_err(|error| unread(&error))?.len();
        let start = proto::snapshot_frame::Start {
            header: Some(self.peers.header(self.target)),
            vote: Some(vote.into()),
            bytes,
        };
        let (sender, frames) = mpsc::channel(4);
        // A read error ends the stream early, which the receiver notices.
        let reader = tokio::task::spawn_blocking(move || send_file(file, start, &sender));
        let sent = tokio::select! {
            closed = cancel => return Err(closed.into()),
            sent = client.snapshot(ReceiverStream::new(frames)) => sent,
        };
        if let Ok(Err(error)) = reader.await {
            return Err(unread(&error));
        }
        let reply = sent.map_err(|status| self.unreachable(&status))?.into_inner();
        let vote = required(reply.vote, "vote").map_err(|status| NetworkError::new(&status))?;
        Ok(SnapshotResponse::new(vote.into()))
    }

    fn backoff(&self) -> Backoff {
        let doubled = |wait: &Duration| Some((*wait * 2).min(BACKOFF_MAX));
        Backoff::new(std::iter::successors(Some(BACKOFF_MIN), doubled))
    }
}

/// What openraft is told about a snapshot that cannot be read. An error of storage ends the node, which is right for a broken
/// disk. Without a free file handle the leader can still serve, so it tries again as for a member that is away.
fn unread(error: &io::Error) -> StreamingError<TypeConfig, Fatal<NodeId>> {
    if lacks_files(error) {
        tracing::warn!(%error, "the snapshot cannot be opened for a member, it will be tried again");
        return Unreachable::new(error).into();
    }
    let failed = StorageIOError::new(ErrorSubject::Snapshot(None), ErrorVerb::Read, AnyError::new(error));
    openraft::StorageError::from(failed).into()
}

/// Sends a file frame by frame. Ends without an error when nobody listens any more.
fn send_file(
    mut file: File,
    start: proto::snapshot_frame::Start,
    sender: &mpsc::Sender<proto::SnapshotFrame>,
) -> io::Result<()> {
    use proto::snapshot_frame::Frame;
    let mut frame = Frame::Start(start);
    while sender.blocking_send(proto::SnapshotFrame { frame: Some(frame) }).is_ok() {
        let mut data = Vec::with_capacity(SNAPSHOT_FRAME);
        let limit = u64::try_from(SNAPSHOT_FRAME).unwrap_or(u64::MAX);
        if (&mut file).take(limit).read_to_end(&mut data)? == 0 {
            break;
        }
        frame = Frame::Data(Bytes::from(data));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use rustix::io::Errno;

    use super::*;

    #[test]
    fn a_snapshot_that_cannot_be_read_ends_the_leader_unless_it_only_lacks_file_handles() {
        for passing in [Errno::MFILE, Errno::NFILE] {
            assert!(matches!(unread(&passing.into()), StreamingError::Unreachable(_)), "{passing}");
        }
        for lasting in [Errno::IO, Errno::NOENT, Errno::ACCESS] {
            assert!(matches!(unread(&lasting.into()), StreamingError::StorageError(_)), "{lasting}");
        }
    }
}
