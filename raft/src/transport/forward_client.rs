//! Forwards proposals, read index requests and clock queries to the leader.
//!
//! Requests travel on the leader's link (see [`super::link`]). Below format level 8, the follower lazily opens a stream
//! of its own instead. Requests are batched under load, because HTTP/2 overhead is per message. If the stream breaks or
//! the leader changes, all pending requests resolve to `Unknown`.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use futures::stream;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::client::Peers;
use super::{FORWARDED_BYTES_MAX, FORWARDED_ITEMS_MAX};
use crate::concurrency::coalescing_queue::{PushError, Reader, Writer, queue};
use crate::format::codec;
use crate::format::type_config::{Member, NodeId};
use crate::proto;
use crate::proto::forward_reply::Reply;
use crate::proto::forward_request::Request;
use crate::replica::batcher::{BatchOutcome, NOT_LEADER};

const QUEUE_CAPACITY: usize = 4096;
const OPEN_TIMEOUT: Duration = Duration::from_secs(1);

fn request_size(request: &proto::ForwardRequest) -> usize {
    match &request.request {
        Some(Request::Propose(command)) => command.len() + 16,
        Some(Request::ReadIndex(_) | Request::Clock(_)) | None => 16,
    }
}

type PendingReplies = BTreeMap<u64, oneshot::Sender<Reply>>;

#[derive(Debug)]
struct LeaderLink {
    leader: NodeId,
    requests: Writer<proto::ForwardRequest>,
    /// The requests that are awaiting a reply, or `None` once the stream is closed.
    pending: Mutex<Option<PendingReplies>>,
    next_id: AtomicU64,
}

impl LeaderLink {
    fn new(leader: NodeId, requests: Writer<proto::ForwardRequest>) -> Arc<Self> {
        let pending = Mutex::new(Some(PendingReplies::new()));
        Arc::new(Self { leader, requests, pending, next_id: AtomicU64::new(1) })
    }

    async fn request(&self, request: Request) -> Reply {
        let id = self.next_id.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = oneshot::channel();
        {
            let mut pending = self.pending.lock();
            let Some(pending) = pending.as_mut() else { return NOT_LEADER };
            // Remove cancelled requests. If the leader never replies, they would stay until the stream closes.
            while pending.first_key_value().is_some_and(|(_, oldest)| oldest.is_closed()) {
                pending.pop_first();
            }
            pending.insert(id, sender);
        }
        match self.requests.push(proto::ForwardRequest { id, request: Some(request) }) {
            Ok(wake_guard) => wake_guard.wake_after_yield().await,
            Err(error) => {
                self.take_reply_sender(id);
                return if matches!(error, PushError::Full(_)) { Reply::Busy(true) } else { NOT_LEADER };
            }
        }
        receiver.await.unwrap_or(Reply::Unknown(true))
    }

    fn take_reply_sender(&self, id: u64) -> Option<oneshot::Sender<Reply>> {
        self.pending.lock().as_mut()?.remove(&id)
    }

    /// Closes the stream. Dropping the senders resolves all pending requests to `Unknown`.
    fn close(&self) {
        drop(self.pending.lock().take());
    }

    fn is_closed(&self) -> bool {
        self.pending.lock().is_none()
    }

    fn deliver(&self, replies: Vec<proto::ForwardReply>) {
        for reply in replies {
            if let Some(sender) = self.take_reply_sender(reply.id) {
                // The caller may have stopped waiting for the result.
                let _ = sender.send(reply.reply.unwrap_or(Reply::Unknown(true)));
            }
        }
    }
}

fn take_requests(queued: &Reader<proto::ForwardRequest>) -> Vec<proto::ForwardRequest> {
    queued.take(FORWARDED_ITEMS_MAX, FORWARDED_BYTES_MAX, request_size)
}

/// The requests for one link that a leader has opened. Dropping it resolves those that are pending to `Unknown`.
pub(crate) struct Outbox {
    link: Arc<LeaderLink>,
    queued: Reader<proto::ForwardRequest>,
}

impl Outbox {
    pub(crate) async fn wait_non_empty(&self) {
        // The queue cannot close, because `self.link` owns its writer.
        self.queued.wait_non_empty().await;
    }

    /// Dequeues as many requests as fit into a message.
    pub(crate) fn take(&self) -> Vec<proto::ForwardRequest> {
        take_requests(&self.queued)
    }

    pub(crate) fn deliver(&self, replies: Vec<proto::ForwardReply>) {
        self.link.deliver(replies);
    }
}

impl Drop for Outbox {
    fn drop(&mut self) {
        self.link.close();
    }
}

/// Finds the stream to the current leader.
pub(crate) struct Forwarder {
    peers: Arc<Peers>,
    runtime: Handle,
    /// The links that leaders and candidates have opened to this node, the newest last.
    accepted: Mutex<Vec<Arc<LeaderLink>>>,
    /// The stream that this node has opened, below format level 8.
    link: ArcSwapOption<LeaderLink>,
    open_lock: tokio::sync::Mutex<()>,
    pub(crate) counters: ForwardCounters,
}

/// Counts the commands forwarded to the leader, grouped by result.
#[derive(Debug, Default)]
pub(crate) struct ForwardCounters {
    pub(crate) answered: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) unknown_outcomes: AtomicU64,
}

impl Forwarder {
    pub(crate) fn new(peers: Arc<Peers>, runtime: Handle) -> Self {
        Self {
            peers,
            runtime,
            accepted: Mutex::default(),
            link: ArcSwapOption::empty(),
            open_lock: tokio::sync::Mutex::default(),
            counters: ForwardCounters::default(),
        }
    }

    /// Sends further requests for `leader` on the link that it has just opened.
    pub(crate) fn accept_link(&self, leader: NodeId) -> Outbox {
        let (requests, queued) = queue(QUEUE_CAPACITY);
        let link = LeaderLink::new(leader, requests);
        let mut accepted = self.accepted.lock();
        accepted.retain(|link| !link.is_closed());
        accepted.push(link.clone());
        // Pending requests keep this node's own stream open until they have their replies.
        self.link.store(None);
        Outbox { link, queued }
    }

    /// Asks the leader to commit an encoded command.
    pub(crate) async fn propose(&self, leader: NodeId, info: &Member, command: Bytes) -> BatchOutcome {
        let (counter, outcome) = match self.request(leader, info, Request::Propose(command)).await {
            Reply::Result(bytes) => {
                let reply = codec::decode_plain(&bytes).inspect_err(|error| {
                    tracing::error!(leader, error = %error, "failed to decode the leader's response");
                });
                (&self.counters.answered, reply.map_or(BatchOutcome::Unknown, BatchOutcome::Reply))
            }
            Reply::NotLeader(_) => (&self.counters.refused, BatchOutcome::NotLeader),
            Reply::Busy(_) => (&self.counters.refused, BatchOutcome::Busy),
            Reply::Unknown(_) | Reply::ReadIndex(_) | Reply::Clock(_) => {
                (&self.counters.unknown_outcomes, BatchOutcome::Unknown)
            }
        };
        counter.fetch_add(1, Ordering::Relaxed);
        outcome
    }

    /// Asks the leader for a read index.
    pub(crate) async fn read_index(&self, leader: NodeId, member: &Member) -> Option<u64> {
        let reply = self.request(leader, member, Request::ReadIndex(true)).await;
        if let Reply::ReadIndex(index) = reply { Some(index) } else { None }
    }

    /// Asks the leader for the cluster time, in milliseconds since the Unix epoch.
    pub(crate) async fn fetch_leader_time(&self, leader: NodeId, info: &Member) -> Option<u64> {
        let reply = self.request(leader, info, Request::Clock(true)).await;
        if let Reply::Clock(time) = reply { Some(time) } else { None }
    }

    async fn request(&self, leader: NodeId, info: &Member, request: Request) -> Reply {
        let link = match self.current_link(leader) {
            Some(link) => Ok(link),
            // The leader opens its link after the next heartbeat.
            None if self.peers.shares_streams() => return NOT_LEADER,
            None => Box::pin(self.new_link(leader, info)).await,
        };
        match link {
            Ok(link) => link.request(request).await,
            Err(status) => {
                tracing::debug!(leader, error = %status, "failed to open a stream to the leader");
                NOT_LEADER
            }
        }
    }

    /// Resolves the requests that wait for a node other than `leader`.
    pub(crate) fn leader_changed(&self, leader: Option<NodeId>) {
        // These links stay open, because their nodes use them again if they win another election.
        for link in self.accepted.lock().iter().filter(|link| Some(link.leader) != leader) {
            if let Some(pending) = link.pending.lock().as_mut() {
                pending.clear();
            }
        }
        if let Some(link) = self.link.load_full()
            && Some(link.leader) != leader
        {
            link.close();
        }
    }

    fn current_link(&self, leader: NodeId) -> Option<Arc<LeaderLink>> {
        let is_usable = |link: &Arc<LeaderLink>| link.leader == leader && !link.is_closed();
        let accepted = self.accepted.lock().iter().rev().find(|link| is_usable(link)).cloned();
        accepted.or_else(|| self.link.load_full().filter(is_usable))
    }

    async fn new_link(&self, leader: NodeId, member: &Member) -> Result<Arc<LeaderLink>, Status> {
        let _guard = self.open_lock.lock().await;
        if let Some(link) = self.current_link(leader) {
            return Ok(link);
        }
        let (peers, address) = (self.peers.clone(), member.raft_addr.clone());
        let opened = self.runtime.spawn(async move {
            timeout(OPEN_TIMEOUT, open(&peers, leader, &address))
                .await
                .unwrap_or_else(|_| Err(Status::deadline_exceeded("timed out opening the stream")))
        });
        let link = opened.await.map_err(|_| Status::cancelled("the node is stopping"))??;
        if let Some(old) = self.link.swap(Some(link.clone())) {
            old.close();
        }
        Ok(link)
    }
}

async fn open(peers: &Peers, leader: NodeId, address: &str) -> Result<Arc<LeaderLink>, Status> {
    let (requests, queued) = queue(QUEUE_CAPACITY);
    let header = peers.header(leader);
    let messages = stream::unfold(queued, async |queued| {
        let requests = queued.wait_non_empty().await.then(|| take_requests(&queued))?;
        Some((proto::ForwardRequests { header: None, requests }, queued))
    });
    let first = proto::ForwardRequests { header: Some(header), requests: Vec::new() };
    let outgoing = futures::StreamExt::chain(stream::once(std::future::ready(first)), messages);
    // No request can be queued until the leader accepts the stream, so a failure here means that nothing was proposed.
    let replies = peers.store_client(leader, address)?.forward(outgoing).await?.into_inner();
    let link = LeaderLink::new(leader, requests);
    tokio::spawn(read_replies(Arc::downgrade(&link), replies));
    Ok(link)
}

/// The reference is weak, so that the stream ends when nobody uses it any more.
async fn read_replies(link: Weak<LeaderLink>, mut replies: Streaming<proto::ForwardReplies>) {
    loop {
        let message = replies.message().await;
        let Some(link) = link.upgrade() else { return };
        let Ok(Some(message)) = message else { return link.close() };
        link.deliver(message.replies);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn cancelled_requests_do_not_accumulate() {
        let (requests, _queued) = queue(9);
        let link = LeaderLink::new(1, requests);
        for _ in 0..3 {
            assert!(timeout(Duration::ZERO, link.request(Request::Clock(true))).await.is_err());
        }
        assert_eq!(link.pending.lock().as_ref().map(PendingReplies::len), Some(1));
    }
}
