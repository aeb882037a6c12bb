//! The follower's end of a replication stream; see [`crate::transport::link`].
//!
//! Nothing here waits for the disk, so outcomes overtake entries that have yet to be written. Forwarded requests travel
//! with an acknowledgement if one is about to be sent.

use std::collections::VecDeque;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{Fuse, FusedFuture as _};
use futures::stream::{BoxStream, try_unfold};
use futures::{FutureExt as _, Stream, StreamExt as _, TryStreamExt as _};
use openraft::raft::{AppendEntriesRequest, AppendResult};
use tokio::sync::mpsc;
use tokio::time::sleep;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Status, Streaming};

use super::{Service, node_stopping_status};
use crate::format::type_config::{NodeId, TypeConfig};
use crate::proto;
use crate::transport::MAX_IN_FLIGHT_REQUESTS;
use crate::transport::forward_client::Outbox;

/// Twice what a leader can have on its way, which is a notice for each request in flight.
const QUEUE_CAPACITY: usize = 4 * MAX_IN_FLIGHT_REQUESTS;
/// How long forwarded requests wait for an acknowledgement. They do not wait at all for a disk that is slower.
const HOLD_MAX: Duration = Duration::from_millis(2);

impl Service {
    /// An invalid request ends the stream with the reason.
    pub(super) fn handle_append_stream(
        self: Arc<Self>,
        leader: NodeId,
        requests: Streaming<proto::AppendRequest>,
    ) -> impl Stream<Item = Result<proto::AppendReply, Status>> {
        let follower =
            Follower { service: self, leader, requests, latest_session: None, session: None, outbox: None };
        try_unfold(follower, async |mut follower| {
            let Some(reply) = follower.next_reply().await? else { return Ok(None) };
            let forwarded = follower.outbox.as_ref().map(Outbox::take).unwrap_or_default();
            Ok(Some((proto::AppendReply { forwarded, ..reply }, follower)))
        })
    }
}

/// Passes requests to Raft as they arrive, so that one sync covers all that arrived during the previous one.
struct Session {
    requests: mpsc::Sender<AppendEntriesRequest<TypeConfig>>,
    /// One result per request, in order, up to the first refusal.
    results: BoxStream<'static, Result<AppendResult<TypeConfig>, Status>>,
    /// For each request without a result, whether the leader expects a reply.
    needs_reply: VecDeque<bool>,
}

impl Session {
    fn start(service: &Service) -> Self {
        let (requests, queue) = mpsc::channel(QUEUE_CAPACITY);
        let results = service.context.raft.stream_append(ReceiverStream::new(queue));
        let results = results.map_err(|error| node_stopping_status(&error)).boxed();
        Self { requests, results, needs_reply: VecDeque::new() }
    }

    /// Returns the next result that the leader expects, or `None` if Raft has refused a notice. Cancel safe.
    async fn next_result(&mut self) -> Result<Option<AppendResult<TypeConfig>>, Status> {
        while let Some(result) = self.results.try_next().await? {
            if self.needs_reply.pop_front() == Some(true) {
                return Ok(Some(result));
            }
        }
        Ok(None)
    }
}

struct Follower {
    service: Arc<Service>,
    leader: NodeId,
    requests: Streaming<proto::AppendRequest>,
    latest_session: Option<u64>,
    /// `None` once the latest session has ended.
    session: Option<Session>,
    /// `None` unless the leader has opened the stream as a link.
    outbox: Option<Outbox>,
}

impl Follower {
    /// Waits until a message is due. It is empty if only forwarded requests are, and `None` if the stream has ended.
    async fn next_reply(&mut self) -> Result<Option<proto::AppendReply>, Status> {
        let mut hold = pin!(Fuse::terminated());
        loop {
            tokio::select! {
                biased;
                result = or_never(self.session.as_mut().map(Session::next_result)) => {
                    return Ok(Some(self.answer(result?.as_ref())));
                }
                request = self.requests.message() => {
                    let Some(request) = request? else { return Ok(None) };
                    if let Some(refusal) = self.receive(request)? {
                        return Ok(Some(refusal));
                    }
                }
                () = or_never(self.outbox.as_ref().map(Outbox::wait_non_empty)), if hold.is_terminated() => {
                    if !self.acknowledges_soon() {
                        return Ok(Some(proto::AppendReply::default()));
                    }
                    hold.set(sleep(HOLD_MAX).fuse());
                }
                () = &mut hold => return Ok(Some(proto::AppendReply::default())),
            }
        }
    }

    fn acknowledges_soon(&self) -> bool {
        let disk = self.service.context.health.disk();
        self.session.as_ref().is_some_and(|session| session.needs_reply.contains(&true))
            && disk.last_write_duration().max(disk.current_write_duration()) < HOLD_MAX
    }

    /// Returns a reply if the message ends its session.
    fn receive(&mut self, mut message: proto::AppendRequest) -> Result<Option<proto::AppendReply>, Status> {
        let context = &self.service.context;
        if let Some(outbox) = &self.outbox {
            outbox.deliver(std::mem::take(&mut message.outcomes));
        }
        if message.vote.is_none() {
            if self.outbox.is_none() {
                self.service.check_header(self.leader, message.header)?;
                self.outbox = Some(context.forwarder.accept_link(self.leader));
            }
            return Ok(None);
        }
        if self.outbox.is_none() {
            context.count_old_call();
        }
        let (number, needs_reply) = (Some(message.session), !message.is_notice);
        let request = self.service.accept_append(self.leader, message)?;
        if number > self.latest_session {
            self.latest_session = number;
            // A probe may need no write, so the leader would count this node towards a quorum that cannot commit.
            if context.health.is_stalled() {
                return Ok(Some(self.answer(None)));
            }
            self.session = Some(Session::start(&self.service));
        }
        let Some(session) = self.session.as_mut().filter(|_| number == self.latest_session) else {
            return Ok(None);
        };
        session.needs_reply.push_back(needs_reply);
        match session.requests.try_send(request) {
            // A closed queue means that Raft has stopped, which the results report.
            Ok(()) | Err(mpsc::error::TrySendError::Closed(_)) => Ok(None),
            Err(mpsc::error::TrySendError::Full(_)) => Ok(Some(self.answer(None))),
        }
    }

    /// Anything but success ends the session. Without a result, the reply says only that.
    fn answer(&mut self, result: Option<&AppendResult<TypeConfig>>) -> proto::AppendReply {
        if !matches!(result, Some(Ok(_))) {
            self.session = None;
        }
        let ended =
            || proto::AppendReply { result: proto::append_reply::Result::Ended.into(), ..Default::default() };
        let reply = result.map_or_else(ended, |result| self.service.append_reply(result));
        proto::AppendReply { session: self.latest_session.unwrap_or_default(), ..reply }
    }
}

async fn or_never<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}
