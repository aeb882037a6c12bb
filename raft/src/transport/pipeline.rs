//! The stream on which a leader sends entries to one member without waiting for the replies.
//!
//! openraft 0.9 has one request per member in flight, and makes it only after the leader's own sync. A commit would take two syncs
//! in a row, and up to two round trips. So the log hands each new entry to the pipeline while the leader writes it, and openraft's
//! request is answered from the member's replies. Nothing is counted before openraft asks, which is after the leader's sync.
//!
//! A pipeline starts after the member has accepted a request, and ends with the first reply that is no success. The caller then
//! repeats its request as a single call, which tells it why.
//!
//! Heartbeats succeed at once: openraft takes only a time for its metrics from their replies, and `health.rs` gets the real ones.
//! Reads confirm the leadership over connections of their own, which make a single call.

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

use super::proto::{self, append_reply};
use crate::batcher::IN_FLIGHT_MAX;
use crate::clock::counted;
use crate::lock::locked;
use crate::log_store::READ_BUDGET;

/// For this long after a request that will be answered, a commit is announced without asking for another reply.
const RECENT: Duration = Duration::from_millis(10);
/// Unanswered requests; there is a heartbeat or a commit to announce between two entries at most.
const WINDOW: usize = 2 * IN_FLIGHT_MAX as usize;

/// A request that awaits its reply.
#[derive(Clone, Copy)]
pub(super) struct Sent {
    /// The member's last entry if it accepts the request.
    last: Option<proto::LogId>,
    bytes: usize,
    pub(super) has_entries: bool,
    pub(super) at: Instant,
    /// The same time by [`counted`].
    pub(super) counted: i64,
}

impl Sent {
    pub(super) fn now(request: &proto::AppendRequest) -> Self {
        Self {
            last: request.entries.last().map_or(request.previous, |entry| entry.log_id),
            bytes: request.encoded_len(),
            has_entries: !request.entries.is_empty(),
            at: Instant::now(),
            counted: counted(),
        }
    }
}

/// Log ids of one leader's log are ordered by their index.
fn index(id: Option<proto::LogId>) -> Option<u64> {
    id.map(|id| id.index)
}

/// The sending end of the stream.
struct Outgoing {
    requests: mpsc::UnboundedSender<proto::AppendRequest>,
    vote: Option<proto::VoteValue>,
    /// The latest request that asked for a reply.
    latest: Sent,
    /// The highest commit index that was sent.
    committed: Option<u64>,
    unanswered: VecDeque<Sent>,
}

impl Outgoing {
    fn has_room(&self) -> bool {
        self.unanswered.len() < WINDOW
            && self.unanswered.iter().map(|sent| sent.bytes).sum::<usize>() < READ_BUDGET
    }

    fn send(&mut self, request: proto::AppendRequest) {
        self.committed = self.committed.max(index(request.committed));
        if !request.is_notice {
            self.latest = Sent::now(&request);
            self.unanswered.push_back(self.latest);
        }
        // If the stream has ended, the reader of the replies reports it.
        let _ = self.requests.send(request);
    }

    /// Sends what the member has not been sent yet: entries, a commit, or a heartbeat.
    fn send_rest(&mut self, mut request: proto::AppendRequest, more_follows: bool) {
        request.entries.retain(|entry| index(entry.log_id) > index(self.latest.last));
        request.previous = self.latest.last;
        if !request.entries.is_empty() {
            self.send(request);
        } else if self.latest.at.elapsed() >= RECENT {
            if self.has_room() {
                self.send(request);
            }
        } else if index(request.committed) > self.committed && !more_follows {
            self.send(proto::AppendRequest { is_notice: true, ..request });
        }
    }
}

/// The leader's end of the stream to one member.
pub(super) struct Pipeline {
    outgoing: Arc<Mutex<Outgoing>>,
    /// The last entry that the member has confirmed. Closed when the stream has ended.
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

/// How far the member has confirmed a request.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Confirmed {
    All,
    UpTo(Option<proto::LogId>),
}

impl Pipeline {
    /// Starts after `accepted`, a request that the member has accepted under `vote`. `observe` sees every successful reply.
    pub(super) fn start<Replies>(
        vote: Option<proto::VoteValue>,
        accepted: Sent,
        open: impl FnOnce(Requests) -> Replies,
        observe: impl Fn(Sent, &proto::AppendReply) + Send + 'static,
    ) -> Self
    where
        Replies: Stream<Item = Result<proto::AppendReply, Status>> + Send + 'static,
    {
        let (requests, queue) = mpsc::unbounded_channel();
        let outgoing =
            Outgoing { requests, vote, latest: accepted, committed: None, unanswered: VecDeque::new() };
        let outgoing = Arc::new(Mutex::new(outgoing));
        let (confirm, matched) = watch::channel(accepted.last);
        let (replies, window) = (open(UnboundedReceiverStream::new(queue)), outgoing.clone());
        let reader = tokio::spawn(async move {
            let mut replies = pin!(replies);
            while let Some(Ok(reply)) = replies.next().await
                && reply.result() == append_reply::Result::Success
                && let Some(sent) = { locked(&window).unanswered.pop_front() }
            {
                observe(sent, &reply);
                confirm.send_replace(sent.last);
            }
        });
        Self { outgoing, matched, reader: reader.abort_handle() }
    }

    /// Sends what is missing of the request, and waits until the member has confirmed at least its first entry.
    ///
    /// Returns `None` if the stream has ended, or if the request does not continue what was sent. With `more_follows`, announcing
    /// a commit is left to the next entry. Cancelling loses nothing: a repeated request waits for the same replies.
    pub(super) async fn append(
        &mut self,
        request: proto::AppendRequest,
        more_follows: bool,
    ) -> Option<Confirmed> {
        self.matched.has_changed().ok()?;
        let first = index(request.entries.first().map_or(request.previous, |entry| entry.log_id));
        let last = index(request.entries.last().map_or(request.previous, |entry| entry.log_id));
        {
            let mut outgoing = locked(&self.outgoing);
            if request.vote != outgoing.vote || index(request.previous) > index(outgoing.latest.last) {
                return None;
            }
            outgoing.send_rest(request, more_follows);
        }
        let matched = *self.matched.wait_for(|matched| index(*matched) >= first).await.ok()?;
        Some(if index(matched) >= last { Confirmed::All } else { Confirmed::UpTo(matched) })
    }
}

/// The open pipelines of this node, each with the id of its member.
#[derive(Default)]
pub(super) struct Pipelines(Mutex<Vec<(u64, Weak<Mutex<Outgoing>>)>>);

impl Pipelines {
    pub(super) fn add(&self, member: u64, pipeline: &Pipeline) {
        let mut all = locked(&self.0);
        all.retain(|(_, outgoing)| outgoing.strong_count() > 0);
        all.push((member, Arc::downgrade(&pipeline.outgoing)));
    }

    /// Sends a new entry to the members that have been sent all earlier ones and keep up. The others get it when openraft asks.
    pub(super) fn send_ahead(
        &self,
        request: &proto::AppendRequest,
        addressed: impl Fn(u64, proto::AppendRequest) -> proto::AppendRequest,
    ) {
        for (member, outgoing) in &*locked(&self.0) {
            let Some(outgoing) = outgoing.upgrade() else { continue };
            let mut outgoing = locked(&outgoing);
            if outgoing.vote == request.vote
                && outgoing.latest.last == request.previous
                && outgoing.has_room()
            {
                outgoing.send(addressed(*member, request.clone()));
            }
        }
    }
}
