//! The leader's end of a replication session, which sends entries without waiting for replies.
//!
//! A notice only announces a commit, and gets no reply. Heartbeats never pass through here.

#[cfg(test)]
mod tests;

use std::collections::VecDeque;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::BoxStream;
use prost::Message as _;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::proto;
use crate::replica::cluster_time::monotonic_ms;
use crate::replica::round_trip::IN_FLIGHT_MAX;
use crate::storage::log_store::MAX_READ_BYTES;

/// Time limit for a reply that needs a write to the peer's disk.
pub(super) const WRITE_TIMEOUT: Duration = Duration::from_secs(10);
/// While entries follow each other within this time, a commit is announced with the next entry.
const PIGGYBACK_WINDOW: Duration = Duration::from_millis(10);
/// Leaves room for a follower that is twice as far away as the quorum.
pub(crate) const MAX_IN_FLIGHT_REQUESTS: usize = 2 * IN_FLIGHT_MAX as usize;

/// Metadata for a request that is awaiting its response.
#[derive(Clone, Copy)]
pub(super) struct SentRequest {
    pub(super) previous: Option<proto::LogId>,
    /// The log ID up to which the follower's log matches if it accepts the request.
    pub(super) last: Option<proto::LogId>,
    bytes: usize,
    pub(super) has_entries: bool,
    pub(super) at: Instant,
    /// The send time according to `monotonic_ms`.
    pub(super) monotonic_ms: i64,
}

impl SentRequest {
    pub(super) fn new(request: &proto::AppendRequest) -> Self {
        Self {
            previous: request.previous,
            last: request.entries.last().map_or(request.previous, |entry| entry.log_id),
            bytes: request.encoded_len(),
            has_entries: !request.entries.is_empty(),
            at: Instant::now(),
            monotonic_ms: monotonic_ms(),
        }
    }
}

type Replies = BoxStream<'static, Result<proto::AppendReply, Status>>;

pub(super) struct Pipeline {
    session: u64,
    requests: mpsc::UnboundedSender<proto::AppendRequest>,
    replies: Replies,
    in_flight: VecDeque<SentRequest>,
    last_entry_at: Instant,
}

impl Pipeline {
    /// `replies` must have only the replies of this `session`.
    pub(super) fn new(
        session: u64,
        requests: mpsc::UnboundedSender<proto::AppendRequest>,
        replies: Replies,
    ) -> Self {
        Self { session, requests, replies, in_flight: VecDeque::new(), last_entry_at: Instant::now() }
    }

    pub(super) fn has_room(&self) -> bool {
        self.in_flight.len() < MAX_IN_FLIGHT_REQUESTS
            && self.in_flight.iter().map(|sent| sent.bytes).sum::<usize>() < MAX_READ_BYTES
    }

    pub(super) fn is_idle(&self) -> bool {
        self.in_flight.is_empty()
    }

    /// `has_more` says that commands are queued for another entry.
    pub(super) fn send(&mut self, request: proto::AppendRequest, has_more: bool) {
        if !request.is_notice {
            let sent = SentRequest::new(&request);
            self.last_entry_at = sent.at;
            self.in_flight.push_back(sent);
        } else if has_more && self.last_entry_at.elapsed() < PIGGYBACK_WINDOW {
            return;
        }
        // If the stream has closed, `next_reply` reports it.
        let _ = self.requests.send(proto::AppendRequest { session: self.session, ..request });
    }

    /// Returns the next reply and the request that it answers. Cancel safe.
    pub(super) async fn next_reply(&mut self) -> Result<(SentRequest, proto::AppendReply), Status> {
        let reply = match self.in_flight.front() {
            Some(oldest) => timeout_at(oldest.at + WRITE_TIMEOUT, self.replies.next())
                .await
                .map_err(|_| Status::deadline_exceeded("timed out"))?,
            None => self.replies.next().await,
        };
        let reply = reply.ok_or_else(|| Status::unavailable("the peer closed the stream"))??;
        let sent = self.in_flight.pop_front().ok_or_else(|| Status::internal("a reply without a request"))?;
        Ok((sent, reply))
    }
}
