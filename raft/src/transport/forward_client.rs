//! Forwards proposals, read index requests and clock queries to the leader.
//!
//! Each node lazily opens one stream to the leader. Requests are batched under load, because HTTP/2 overhead is per
//! message. If the stream breaks or the leader changes, all pending requests resolve to `Unknown`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use futures::stream;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::client::Peers;
use super::proto;
use super::proto::forward_reply::Reply;
use super::proto::forward_request::Request;
use crate::lock::locked;
use crate::queue::{PushError, Writer, queue};
use crate::type_config::{NodeId, NodeInfo};

const QUEUE_CAPACITY: usize = 4096;
/// Size limit for a batch of requests or responses.
pub(super) const MESSAGE_BYTES: usize = 256 * 1024;
/// Count limit for a batch of requests or responses.
pub(super) const MAX_ITEMS_PER_MESSAGE: usize = 1024;
const OPEN_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(crate) enum LeaderResponse {
    /// The encoded result of a command.
    Result(Bytes),
    /// Covers everything committed before the request.
    ReadIndex(u64),
    /// The cluster time in milliseconds since the Unix epoch.
    Clock(u64),
    /// Not processed: the target is unreachable or is not the leader.
    NotLeader,
    /// Not proposed: too many requests are waiting.
    Busy,
    /// The stream broke before the response arrived.
    Unknown,
}

fn request_size(request: &proto::ForwardRequest) -> usize {
    match &request.request {
        Some(Request::Propose(command)) => command.len() + 16,
        Some(Request::ReadIndex(_) | Request::Clock(_)) | None => 16,
    }
}

type Pending = BTreeMap<u64, oneshot::Sender<LeaderResponse>>;

#[derive(Debug)]
struct LeaderLink {
    leader: NodeId,
    requests: Writer<proto::ForwardRequest>,
    /// `None` once the stream is closed.
    pending: Mutex<Option<Pending>>,
    next: AtomicU64,
}

impl LeaderLink {
    async fn request(&self, request: Request) -> LeaderResponse {
        let id = self.next.fetch_add(1, Ordering::Relaxed);
        let (sender, answer) = oneshot::channel();
        {
            let mut pending = locked(&self.pending);
            let Some(pending) = pending.as_mut() else { return LeaderResponse::NotLeader };
            pending.insert(id, sender);
        }
        match self.requests.push(proto::ForwardRequest { id, request: Some(request) }) {
            Ok(wake_guard) => wake_guard.wake_after_yield().await,
            Err(refused) => {
                self.take(id);
                return if matches!(refused, PushError::Full(_)) {
                    LeaderResponse::Busy
                } else {
                    LeaderResponse::NotLeader
                };
            }
        }
        answer.await.unwrap_or(LeaderResponse::Unknown)
    }

    fn take(&self, id: u64) -> Option<oneshot::Sender<LeaderResponse>> {
        locked(&self.pending).as_mut()?.remove(&id)
    }

    /// Closes the stream. Dropping the senders resolves all pending requests to `Unknown`.
    fn close(&self) {
        drop(locked(&self.pending).take());
    }

    fn is_closed(&self) -> bool {
        locked(&self.pending).is_none()
    }

    async fn read(self: Arc<Self>, mut replies: Streaming<proto::ForwardReplies>) {
        while let Ok(Some(message)) = replies.message().await {
            for reply in message.replies {
                if let Some(sender) = self.take(reply.id) {
                    // The caller may have gone away.
                    let _ = sender.send(response_from_proto(reply));
                }
            }
            if self.is_closed() {
                return;
            }
        }
        self.close();
    }
}

fn response_from_proto(reply: proto::ForwardReply) -> LeaderResponse {
    match reply.reply {
        Some(Reply::Result(bytes)) => LeaderResponse::Result(bytes),
        Some(Reply::ReadIndex(index)) => LeaderResponse::ReadIndex(index),
        Some(Reply::Clock(clock)) => LeaderResponse::Clock(clock),
        Some(Reply::NotLeader(_)) => LeaderResponse::NotLeader,
        Some(Reply::Busy(_)) => LeaderResponse::Busy,
        Some(Reply::Unknown(_)) | None => LeaderResponse::Unknown,
    }
}

/// Maintains the forwarding stream to the current leader.
#[derive(Debug)]
pub(crate) struct Forwarder {
    peers: Arc<Peers>,
    runtime: Handle,
    link: ArcSwapOption<LeaderLink>,
    opening: tokio::sync::Mutex<()>,
    counters: ForwardCounters,
}

/// Commands sent to the leader, by result.
#[derive(Debug, Default)]
pub(crate) struct ForwardCounters {
    pub(crate) answered: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) unknown: AtomicU64,
}

impl Forwarder {
    pub(crate) fn new(peers: Arc<Peers>, runtime: Handle) -> Self {
        Self {
            peers,
            runtime,
            link: ArcSwapOption::empty(),
            opening: tokio::sync::Mutex::default(),
            counters: ForwardCounters::default(),
        }
    }

    pub(crate) const fn counters(&self) -> &ForwardCounters {
        &self.counters
    }

    /// Asks the leader to commit an encoded command.
    pub(crate) async fn propose(&self, leader: NodeId, info: &NodeInfo, command: Bytes) -> LeaderResponse {
        let answer = self.request(leader, info, Request::Propose(command)).await;
        let counter = match answer {
            LeaderResponse::Result(_) => &self.counters.answered,
            LeaderResponse::NotLeader | LeaderResponse::Busy => &self.counters.refused,
            LeaderResponse::Unknown | LeaderResponse::ReadIndex(_) | LeaderResponse::Clock(_) => {
                &self.counters.unknown
            }
        };
        counter.fetch_add(1, Ordering::Relaxed);
        answer
    }

    /// Asks the leader for a read index.
    pub(crate) async fn read_index(&self, leader: NodeId, info: &NodeInfo) -> LeaderResponse {
        self.request(leader, info, Request::ReadIndex(true)).await
    }

    /// Asks the leader for its clock.
    pub(crate) async fn clock(&self, leader: NodeId, info: &NodeInfo) -> LeaderResponse {
        self.request(leader, info, Request::Clock(true)).await
    }

    async fn request(&self, leader: NodeId, info: &NodeInfo, request: Request) -> LeaderResponse {
        match self.link(leader, info).await {
            Ok(link) => link.request(request).await,
            Err(status) => {
                tracing::debug!(leader, error = %status, "failed to open a stream to the leader");
                LeaderResponse::NotLeader
            }
        }
    }

    /// Closes the stream if it is connected to a node other than `leader`.
    pub(crate) fn leader_changed(&self, leader: Option<NodeId>) {
        if let Some(link) = self.link.load_full()
            && Some(link.leader) != leader
        {
            link.close();
        }
    }

    fn current_link(&self, leader: NodeId) -> Option<Arc<LeaderLink>> {
        self.link.load_full().filter(|link| link.leader == leader && !link.is_closed())
    }

    async fn link(&self, leader: NodeId, info: &NodeInfo) -> Result<Arc<LeaderLink>, Status> {
        match self.current_link(leader) {
            Some(link) => Ok(link),
            None => Box::pin(self.new_link(leader, info)).await,
        }
    }

    async fn new_link(&self, leader: NodeId, info: &NodeInfo) -> Result<Arc<LeaderLink>, Status> {
        let _guard = self.opening.lock().await;
        if let Some(link) = self.current_link(leader) {
            return Ok(link);
        }
        let (peers, runtime, address) = (self.peers.clone(), self.runtime.clone(), info.raft_addr.clone());
        let opened = self.runtime.spawn(async move {
            timeout(OPEN_TIMEOUT, open(&peers, &runtime, leader, &address))
                .await
                .unwrap_or_else(|_| Err(Status::deadline_exceeded("timeout opening the stream")))
        });
        let link = opened.await.map_err(|_| Status::cancelled("the node is stopping"))??;
        if let Some(old) = self.link.swap(Some(link.clone())) {
            old.close();
        }
        Ok(link)
    }
}

async fn open(
    peers: &Peers,
    runtime: &Handle,
    leader: NodeId,
    address: &str,
) -> Result<Arc<LeaderLink>, Status> {
    let (requests, queued) = queue(QUEUE_CAPACITY);
    let header = peers.header(leader);
    let messages = stream::unfold(queued, async |queued| {
        let requests = queued
            .wait_non_empty()
            .await
            .then(|| queued.take(MAX_ITEMS_PER_MESSAGE, MESSAGE_BYTES, request_size))?;
        Some((proto::ForwardRequests { header: None, requests }, queued))
    });
    let first = proto::ForwardRequests { header: Some(header), requests: Vec::new() };
    let outgoing = futures::StreamExt::chain(stream::once(std::future::ready(first)), messages);
    // No request can be queued until the leader accepts the stream, so a failure here means that nothing was proposed.
    let replies = peers.store(leader, address)?.forward(outgoing).await?.into_inner();
    let pending = Mutex::new(Some(Pending::new()));
    let link = Arc::new(LeaderLink { leader, requests, pending, next: AtomicU64::new(1) });
    runtime.spawn(link.clone().read(replies));
    Ok(link)
}
