//! Pipelined replication: streams entries to a follower without waiting for responses.
//!
//! openraft 0.9 keeps one request in flight per follower and sends it only after the leader's fsync, so a commit would
//! take two sequential fsyncs and up to two round trips. Instead, the log passes each entry to the pipeline while
//! writing it, and openraft's request is answered from the streamed responses. A follower's acknowledgement is counted
//! only when openraft makes its own request for that entry, which happens after the leader's fsync.
//!
//! A pipeline starts once the follower accepts a request and ends at the first unsuccessful response. The caller then
//! repeats its request as a unary RPC to learn the reason.
//!
//! Heartbeats succeed immediately: openraft uses their responses only for a metrics timestamp, and `readiness.rs` sees
//! the real responses. Reads confirm leadership with unary RPCs on separate connections.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use prost::Message as _;
use tokio::sync::{mpsc, watch};
use tokio::task::AbortHandle;
use tokio::time::Instant;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::Status;

use crate::cluster_time::monotonic_ms;
use crate::log_store::MAX_READ_BYTES;
use crate::mutex::locked;
use crate::proto::{self, append_reply};
use crate::round_trip::IN_FLIGHT_MAX;

/// A commit index update does not ask for a response if it is sent within this time after a regular request.
const COMMIT_NOTICE_WINDOW: Duration = Duration::from_millis(10);
/// Maximum number of requests in flight. Leaves room for one heartbeat or commit update for each entry.
const MAX_IN_FLIGHT_REQUESTS: usize = 2 * IN_FLIGHT_MAX as usize;

/// Metadata for a request that is awaiting its response.
#[derive(Clone, Copy)]
pub(super) struct SentRequest {
    /// The log ID at which the follower's log will end if it accepts the request.
    last: Option<proto::LogId>,
    bytes: usize,
    pub(super) has_entries: bool,
    pub(super) at: Instant,
    /// The send time according to `monotonic_ms`.
    pub(super) monotonic_ms: i64,
}

impl SentRequest {
    pub(super) fn new(request: &proto::AppendRequest) -> Self {
        Self {
            last: request.entries.last().map_or(request.previous, |entry| entry.log_id),
            bytes: request.encoded_len(),
            has_entries: !request.entries.is_empty(),
            at: Instant::now(),
            monotonic_ms: monotonic_ms(),
        }
    }
}

/// Returns the index, which is enough to order log IDs within one leader's log.
fn index(id: Option<proto::LogId>) -> Option<u64> {
    id.map(|id| id.index)
}

/// The sending end of the stream.
struct SendState {
    requests: mpsc::UnboundedSender<proto::AppendRequest>,
    vote: Option<proto::VoteValue>,
    /// The latest request that asked for a reply.
    latest_request: SentRequest,
    /// The highest commit index that was sent.
    committed: Option<u64>,
    in_flight: VecDeque<SentRequest>,
}

impl SendState {
    fn has_room(&self) -> bool {
        self.in_flight.len() < MAX_IN_FLIGHT_REQUESTS
            && self.in_flight.iter().map(|sent| sent.bytes).sum::<usize>() < MAX_READ_BYTES
    }

    fn send(&mut self, request: proto::AppendRequest) {
        self.committed = self.committed.max(index(request.committed));
        if !request.is_notice {
            self.latest_request = SentRequest::new(&request);
            self.in_flight.push_back(self.latest_request);
        }
        // Ignore send errors: if the stream has closed, the response reader reports the failure.
        let _ = self.requests.send(request);
    }

    /// Sends the part of `request` that has not been sent yet: entries, a commit update or a heartbeat.
    fn send_remaining(&mut self, mut request: proto::AppendRequest, has_more: bool) {
        request.entries.retain(|entry| index(entry.log_id) > index(self.latest_request.last));
        request.previous = self.latest_request.last;
        if !request.entries.is_empty() {
            self.send(request);
        } else if self.latest_request.at.elapsed() >= COMMIT_NOTICE_WINDOW {
            if self.has_room() {
                self.send(request);
            }
        } else if index(request.committed) > self.committed && !has_more {
            self.send(proto::AppendRequest { is_notice: true, ..request });
        }
    }
}

/// The leader's end of the stream to one member.
pub(super) struct Pipeline {
    outgoing: Arc<Mutex<SendState>>,
    /// The last entry that the follower has acknowledged. The channel is closed when the stream ends.
    matched: watch::Receiver<Option<proto::LogId>>,
    reader: AbortHandle,
}

impl Drop for Pipeline {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

/// The requests of a pipeline, in order.
pub(super) type Requests = UnboundedReceiverStream<proto::AppendRequest>;

/// How much of a request the follower has acknowledged.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Ack {
    All,
    UpTo(Option<proto::LogId>),
}

impl Pipeline {
    /// Starts a pipeline that continues from `accepted`, a request that the member has accepted under `vote`.
    /// `observe` is called for every successful reply.
    pub(super) fn start<Replies>(
        vote: Option<proto::VoteValue>,
        accepted: SentRequest,
        open: impl FnOnce(Requests) -> Replies,
        observe: impl Fn(SentRequest, &proto::AppendReply) + Send + 'static,
    ) -> Self
    where
        Replies: Stream<Item = Result<proto::AppendReply, Status>> + Send + 'static,
    {
        let (requests, queue) = mpsc::unbounded_channel();
        let outgoing = SendState {
            requests,
            vote,
            latest_request: accepted,
            committed: None,
            in_flight: VecDeque::new(),
        };
        let outgoing = Arc::new(Mutex::new(outgoing));
        let (confirm, matched) = watch::channel(accepted.last);
        let (replies, window) = (open(UnboundedReceiverStream::new(queue)), outgoing.clone());
        let reader = tokio::spawn(async move {
            let mut replies = pin!(replies);
            while let Some(Ok(reply)) = replies.next().await
                && reply.result() == append_reply::Result::Success
                && let Some(sent) = { locked(&window).in_flight.pop_front() }
            {
                observe(sent, &reply);
                confirm.send_replace(sent.last);
            }
        });
        Self { outgoing, matched, reader: reader.abort_handle() }
    }

    /// Sends any part of `request` not yet sent, and waits until the follower acknowledges at least the first entry.
    ///
    /// Returns `None` if the stream has closed or the request does not follow on from the entries already sent. If
    /// `has_more` is set, the commit update is piggybacked on the next entry. Cancel safe: a repeated request waits for
    /// the same responses.
    pub(super) async fn append(&mut self, request: proto::AppendRequest, has_more: bool) -> Option<Ack> {
        self.matched.has_changed().ok()?;
        let first = index(request.entries.first().map_or(request.previous, |entry| entry.log_id));
        let last = index(request.entries.last().map_or(request.previous, |entry| entry.log_id));
        {
            let mut outgoing = locked(&self.outgoing);
            if request.vote != outgoing.vote || index(request.previous) > index(outgoing.latest_request.last)
            {
                return None;
            }
            outgoing.send_remaining(request, has_more);
        }
        let matched = *self.matched.wait_for(|matched| index(*matched) >= first).await.ok()?;
        Some(if index(matched) >= last { Ack::All } else { Ack::UpTo(matched) })
    }
}

/// This node's open pipelines, each paired with the follower's node ID.
#[derive(Default)]
pub(super) struct Pipelines(Mutex<Vec<(u64, Weak<Mutex<SendState>>)>>);

impl Pipelines {
    pub(super) fn add(&self, member: u64, pipeline: &Pipeline) {
        let mut all = locked(&self.0);
        all.retain(|(_, outgoing)| outgoing.strong_count() > 0);
        all.push((member, Arc::downgrade(&pipeline.outgoing)));
    }

    /// Sends a new entry to each follower whose pipeline is up to date and has room. The others receive it through
    /// openraft's normal replication.
    pub(super) fn send_ahead(
        &self,
        request: &proto::AppendRequest,
        with_metadata: impl Fn(u64, proto::AppendRequest) -> proto::AppendRequest,
    ) {
        for (member, outgoing) in &*locked(&self.0) {
            let Some(outgoing) = outgoing.upgrade() else { continue };
            let mut outgoing = locked(&outgoing);
            if outgoing.vote == request.vote
                && outgoing.latest_request.last == request.previous
                && outgoing.has_room()
            {
                outgoing.send(with_metadata(*member, request.clone()));
            }
        }
    }
}
