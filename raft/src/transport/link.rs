//! The leader's end of the one stream to a follower that carries entries, forwarded requests and the replies to both.
//!
//! Each message costs both nodes a system call and a wake-up, so outcomes travel with the next entry or commit notice.
//! `server/replicate.rs` is the other end.
//!
//! The link outlives openraft's sessions and terms, so a follower can also forward while replication backs off, sends a
//! snapshot or waits for its disk. Sessions are numbered, and each sees only its own replies.

use std::convert::Infallible;
use std::future::ready;
use std::sync::{Arc, Weak};

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use tokio::sync::mpsc;
use tokio::task::yield_now;
use tokio::time::timeout;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::local_node::LocalNode;
use super::pipeline::{Pipeline, WRITE_TIMEOUT};
use super::{FORWARDED_BYTES_MAX, FORWARDED_ITEMS_MAX};
use crate::proto;
use crate::proto::forward_reply::Reply;
use crate::proto::raft_client::RaftClient;

/// Maximum number of outcomes buffered per peer.
pub(crate) const OUTCOME_QUEUE_CAPACITY: usize = 16 * 1024;

/// Holds the link to one peer.
#[derive(Default)]
pub(super) struct LinkSlot(Mutex<Option<Arc<Link>>>);

impl LinkSlot {
    pub(super) fn get_or_open(&self, open: impl FnOnce() -> Link) -> Arc<Link> {
        let mut slot = self.0.lock();
        slot.take_if(|link| link.session.0.lock().is_closed);
        slot.get_or_insert_with(|| Arc::new(open())).clone()
    }
}

/// The stream ends when this and its pipelines have been dropped.
pub(super) struct Link {
    /// The pipeline limits what is queued here.
    requests: mpsc::UnboundedSender<proto::AppendRequest>,
    session: Arc<CurrentSession>,
}

impl Link {
    /// Connects in the background. Must be called on the Raft runtime.
    pub(super) fn open(
        mut client: RaftClient<Channel>,
        header: proto::Header,
        node: Weak<dyn LocalNode>,
    ) -> Self {
        let (requests, queued_requests) = mpsc::unbounded_channel();
        let (outcomes, queued_outcomes) = mpsc::channel(OUTCOME_QUEUE_CAPACITY);
        let outgoing = Outgoing { requests: queued_requests, outcomes: queued_outcomes };
        let opening = proto::AppendRequest { header: Some(header), ..proto::AppendRequest::default() };
        let messages = stream::once(ready(opening))
            .chain(stream::unfold(outgoing, async |mut outgoing| Some((outgoing.next().await?, outgoing))));
        let link = Self { requests, session: Arc::default() };
        let session = link.session.clone();
        tokio::spawn(async move {
            let Err(status) = match timeout(WRITE_TIMEOUT, client.replicate(messages)).await {
                Ok(Ok(replies)) => read_replies(replies.into_inner(), &session, &node, &outcomes).await,
                Ok(Err(status)) => Err(status),
                Err(_) => Err(Status::deadline_exceeded("timed out opening the stream")),
            };
            session.close(status);
        });
        link
    }

    /// Ends the previous session.
    pub(super) fn start_session(&self) -> Pipeline {
        let (sender, replies) = mpsc::unbounded_channel();
        let mut session = self.session.0.lock();
        session.number += 1;
        session.replies = (!session.is_closed).then_some(sender);
        Pipeline::new(session.number, self.requests.clone(), UnboundedReceiverStream::new(replies).boxed())
    }
}

/// Routes the follower's replies to the latest session.
#[derive(Default)]
struct CurrentSession(Mutex<SessionState>);

#[derive(Default)]
struct SessionState {
    number: u64,
    /// There is at most one reply for each request in flight.
    replies: Option<mpsc::UnboundedSender<Result<proto::AppendReply, Status>>>,
    is_closed: bool,
}

impl CurrentSession {
    fn deliver(&self, reply: proto::AppendReply) {
        let session = self.0.lock();
        // A message that only forwards has the number 0, which no session has.
        if let Some(replies) = session.replies.as_ref().filter(|_| reply.session == session.number) {
            // The session may have ended.
            let _ = replies.send(Ok(reply));
        }
    }

    fn close(&self, reason: Status) {
        let mut session = self.0.lock();
        session.is_closed = true;
        if let Some(replies) = session.replies.take() {
            // The session may have ended.
            let _ = replies.send(Err(reason));
        }
    }
}

async fn read_replies(
    mut replies: Streaming<proto::AppendReply>,
    session: &CurrentSession,
    node: &Weak<dyn LocalNode>,
    outcomes: &mpsc::Sender<proto::ForwardReply>,
) -> Result<Infallible, Status> {
    while let Some(mut reply) = replies.message().await? {
        let node = node.upgrade().ok_or_else(|| Status::cancelled("the node is stopping"))?;
        // Commands come first, because the acknowledgement may start the next entry.
        for request in std::mem::take(&mut reply.forwarded) {
            node.answer_forwarded(request, outcomes.clone());
        }
        session.deliver(reply);
    }
    Err(Status::unavailable("the peer closed the stream"))
}

/// What waits to be sent.
struct Outgoing {
    requests: mpsc::UnboundedReceiver<proto::AppendRequest>,
    outcomes: mpsc::Receiver<proto::ForwardReply>,
}

impl Outgoing {
    async fn next(&mut self) -> Option<proto::AppendRequest> {
        let (request, outcome) = tokio::select! {
            biased;
            request = self.requests.recv() => (Some(request?), None),
            Some(outcome) = self.outcomes.recv() => (None, Some(outcome)),
        };
        // A commit causes a notice, outcomes and the next entry, one after the other and without waiting for anything.
        // Letting the other ready tasks run first collects them, and delays nothing on an idle node.
        if request.as_ref().is_none_or(|request| request.is_notice) && self.requests.is_empty() {
            yield_now().await;
        }
        let request = request.or_else(|| self.requests.try_recv().ok()).unwrap_or_default();
        Some(proto::AppendRequest { outcomes: take_outcomes(outcome, &mut self.outcomes), ..request })
    }
}

/// Returns `first` and as many queued outcomes as fit into a message.
pub(crate) fn take_outcomes(
    mut first: Option<proto::ForwardReply>,
    queue: &mut mpsc::Receiver<proto::ForwardReply>,
) -> Vec<proto::ForwardReply> {
    let (mut outcomes, mut bytes) = (Vec::new(), 0);
    while bytes < FORWARDED_BYTES_MAX && outcomes.len() < FORWARDED_ITEMS_MAX {
        let Some(outcome) = first.take().or_else(|| queue.try_recv().ok()) else { break };
        bytes += 16 + if let Some(Reply::Result(result)) = &outcome.reply { result.len() } else { 0 };
        outcomes.push(outcome);
    }
    outcomes
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures::{FutureExt as _, poll};

    use super::*;

    fn outcome(id: u64) -> proto::ForwardReply {
        proto::ForwardReply { id, reply: None }
    }

    #[tokio::test]
    async fn outcomes_travel_with_a_request_that_follows_at_once_and_otherwise_alone() {
        let ((requests, queued_requests), (outcomes, queued_outcomes)) =
            (mpsc::unbounded_channel(), mpsc::channel(9));
        let mut outgoing = Outgoing { requests: queued_requests, outcomes: queued_outcomes };
        let entry = proto::AppendRequest { session: 1, ..Default::default() };
        for request in [Some(entry), None] {
            outcomes.try_send(outcome(1)).unwrap();
            let mut message = pin!(outgoing.next());
            assert!(poll!(&mut message).is_pending());
            outcomes.try_send(outcome(2)).unwrap();
            if let Some(request) = request.clone() {
                requests.send(request).unwrap();
            }
            let outcomes = vec![outcome(1), outcome(2)];
            assert_eq!(message.await, Some(proto::AppendRequest { outcomes, ..request.unwrap_or_default() }));
        }
    }

    #[tokio::test]
    async fn a_session_never_gets_the_acknowledgement_of_an_earlier_one() {
        let (requests, mut sent) = mpsc::unbounded_channel();
        let link = Link { requests, session: Arc::default() };
        let [mut earlier, mut later] = [(); 2].map(|()| link.start_session());
        let [stale, current] = [&mut earlier, &mut later].map(|pipeline| {
            pipeline.send(proto::AppendRequest::default(), false);
            proto::AppendReply { session: sent.try_recv().unwrap().session, ..Default::default() }
        });
        link.session.deliver(stale);
        link.session.deliver(proto::AppendReply::default());
        assert!(earlier.next_reply().await.is_err());
        assert!(later.next_reply().now_or_never().is_none());
        link.session.deliver(current.clone());
        assert_eq!(later.next_reply().await.unwrap().1, current);

        link.session.close(Status::failed_precondition("wrong cluster"));
        assert_eq!(later.next_reply().await.err().unwrap().message(), "wrong cluster");
        assert!(link.start_session().next_reply().await.is_err());
    }
}
