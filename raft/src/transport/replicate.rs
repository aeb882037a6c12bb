//! The stream on which a leader sends its entries to one member. A call for each would cost both sides several times as much.
//!
//! The first request of a connection is a call, whose reply says whether the member takes streams; so is the next one after any
//! failure. Like calls, requests on the stream are answered one by one.
//!
//! Only a *notice* gets no answer: openraft follows each commit with an empty request that tells it, and the next entries would
//! wait for the reply. openraft takes nothing from that reply but the time at which the member was heard. So a notice counts as
//! answered if the member really has answered a moment ago. Reads confirm the leadership over connections of their own, which
//! make a single request, and therefore always ask.
//!
//! While commands wait for the next entry, a notice is not even sent: that entry tells the same, or else the next heartbeat.
//!
//! openraft asks for an entry to be sent only when the leader's own disk has it, so a commit would take two syncs in a row.
//! A member that has everything and owes no reply gets the entry *ahead*, while the leader writes. Its reply stays in the stream
//! until openraft asks, so nothing is counted before the leader's sync.

#[cfg(test)]
mod tests;

use std::sync::{Arc, Mutex, Weak};
use std::time::{Duration, Instant};

use futures::stream::BoxStream;
use futures::{Stream, StreamExt as _, TryStreamExt as _};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::proto::{self, append_reply, raft_client::RaftClient};
use super::server::Service;
use crate::clock::counted;
use crate::lock::locked;
use crate::type_config::NodeId;

/// For this long after an answer, notices need none.
const FRESH: Duration = Duration::from_millis(10);
/// Requests that are not on the wire yet: one, and the notices before it.
const QUEUE: usize = 4;

/// How the next request gets to the member.
#[derive(Default)]
enum Way {
    #[default]
    Call,
    /// It takes streams, and none is open.
    NewStream,
    Stream(Open),
}

struct Open {
    requests: mpsc::Sender<proto::AppendRequest>,
    replies: BoxStream<'static, Result<proto::AppendReply, Status>>,
}

impl Open {
    async fn send(&mut self, request: proto::AppendRequest) -> Result<(), Status> {
        self.requests.send(request).await.map_err(|_| ended())
    }

    async fn reply(&mut self) -> Result<proto::AppendReply, Status> {
        self.replies.try_next().await?.ok_or_else(ended)
    }
}

/// What a request tells the member.
#[derive(Clone, Copy)]
struct Told {
    /// The last entry that it has then.
    last: Option<proto::LogId>,
    committed: Option<u64>,
    at: Instant,
    /// The same moment by [`counted`].
    asked: i64,
}

impl Told {
    fn by(request: &proto::AppendRequest) -> Self {
        Self {
            last: request.entries.last().map_or(request.previous, |entry| entry.log_id),
            committed: request.committed.map(|id| id.index),
            at: Instant::now(),
            asked: counted(),
        }
    }

    fn is_fresh(self, now: Instant) -> bool {
        now.saturating_duration_since(self.at) < FRESH
    }

    fn lacks_commit(self, request: &proto::AppendRequest) -> bool {
        request.committed.map(|id| id.index) > self.committed
    }

    fn is_notice(self, request: &proto::AppendRequest, now: Instant) -> bool {
        request.entries.is_empty() && self.lacks_commit(request) && self.is_fresh(now)
    }
}

/// A member's reply, and when it was asked by [`counted`].
pub(super) struct Replied {
    pub(super) reply: proto::AppendReply,
    pub(super) asked: i64,
}

/// A line between two of openraft's requests.
#[derive(Default)]
struct AtRest {
    way: Way,
    /// The last request, if the member has agreed to it.
    agreed: Option<Told>,
    /// The entry that was sent ahead; its reply has not been read.
    ahead: Option<Told>,
}

impl AtRest {
    fn send_ahead(&mut self, request: &proto::AppendRequest, header: impl FnOnce() -> proto::Header) {
        if let Way::Stream(open) = &self.way
            && self.ahead.is_none()
            && self.agreed.is_some_and(|agreed| agreed.last == request.previous)
            && let Ok(place) = open.requests.try_reserve()
        {
            self.ahead = Some(Told::by(request));
            place.send(proto::AppendRequest { header: Some(header()), ..request.clone() });
        }
    }

    async fn append(
        &mut self,
        client: &mut RaftClient<Channel>,
        mut request: proto::AppendRequest,
        more_follows: bool,
    ) -> Result<Option<Replied>, Status> {
        let early = self.collect_ahead(&mut request).await?;
        let now = Instant::now();
        if let (Way::Stream(open), Some(agreed)) = (&mut self.way, &mut self.agreed) {
            if agreed.is_notice(&request, now) {
                if !more_follows && self.ahead.is_none() {
                    agreed.committed = request.committed.map(|id| id.index);
                    open.send(proto::AppendRequest { is_notice: true, ..request }).await?;
                }
                return Ok(early);
            }
            if early.is_some() && request.entries.is_empty() && agreed.is_fresh(now) {
                return Ok(early);
            }
        }
        let told = Told::by(&request);
        let reply = self.ask(client, request).await?;
        self.agreed = has_agreed(&reply).then(|| Told { at: Instant::now(), ..told });
        Ok(Some(Replied { reply, asked: told.asked }))
    }

    /// If the request begins with the entry that was sent ahead, and the member has agreed to that: takes it out of the request
    /// and returns the reply.
    async fn collect_ahead(&mut self, request: &mut proto::AppendRequest) -> Result<Option<Replied>, Status> {
        let first = request.entries.first().and_then(|entry| entry.log_id);
        let Way::Stream(open) = &mut self.way else { return Ok(None) };
        let Some(ahead) = self.ahead.take_if(|ahead| ahead.last == first) else { return Ok(None) };
        let reply = open.reply().await?;
        // The reply may have waited for the leader's disk, so it is no newer than the request.
        self.agreed = has_agreed(&reply).then_some(ahead);
        Ok(self.agreed.map(|_| {
            request.previous = request.entries.remove(0).log_id;
            Replied { reply, asked: ahead.asked }
        }))
    }

    async fn ask(
        &mut self,
        client: &mut RaftClient<Channel>,
        request: proto::AppendRequest,
    ) -> Result<proto::AppendReply, Status> {
        match &mut self.way {
            Way::Call => {
                let reply = client.append(request).await?.into_inner();
                if reply.takes_streams {
                    self.way = Way::NewStream;
                }
                Ok(reply)
            }
            Way::NewStream => {
                let (requests, queue) = mpsc::channel(QUEUE);
                requests.send(request).await.map_err(|_| ended())?;
                let replies = client.replicate(ReceiverStream::new(queue)).await?.into_inner().boxed();
                let mut open = Open { requests, replies };
                let reply = open.reply().await?;
                self.way = Way::Stream(open);
                Ok(reply)
            }
            Way::Stream(open) => {
                open.send(request).await?;
                if self.ahead.take().is_some() {
                    // A heartbeat has come between. openraft will ask for the entry, which is then sent again.
                    open.reply().await?;
                }
                open.reply().await
            }
        }
    }
}

fn has_agreed(reply: &proto::AppendReply) -> bool {
    reply.result() == append_reply::Result::Success
}

/// The leader's lines that have had a stream, each with its member.
#[derive(Default)]
pub(super) struct Lines(Mutex<Vec<(NodeId, Weak<Mutex<AtRest>>)>>);

impl Lines {
    /// Sends a request of one entry to the members that are ready for it. The others get it when openraft asks.
    pub(super) fn send_ahead(
        &self,
        request: &proto::AppendRequest,
        header: impl Fn(NodeId) -> proto::Header,
    ) {
        locked(&self.0).retain(|(member, line)| {
            line.upgrade().inspect(|line| locked(line).send_ahead(request, || header(*member))).is_some()
        });
    }
}

/// The leader's side.
#[derive(Clone)]
pub(super) struct Line {
    member: NodeId,
    at_rest: Arc<Mutex<AtRest>>,
}

impl Line {
    pub(super) fn to(member: NodeId) -> Self {
        Self { member, at_rest: Arc::default() }
    }

    /// Sends a request; `None` for a notice. If this fails or is given up, the stream is closed, so that a late reply is never
    /// taken for that of the next request.
    pub(super) async fn append(
        &self,
        lines: &Lines,
        client: &mut RaftClient<Channel>,
        request: proto::AppendRequest,
        more_follows: bool,
    ) -> Result<Option<Replied>, Status> {
        let mut line = std::mem::take(&mut *locked(&self.at_rest));
        let replied = line.append(client, request, more_follows).await?;
        if matches!(line.way, Way::Stream(_)) && Arc::weak_count(&self.at_rest) == 0 {
            locked(&lines.0).push((self.member, Arc::downgrade(&self.at_rest)));
        }
        *locked(&self.at_rest) = line;
        Ok(replied)
    }
}

fn ended() -> Status {
    Status::unavailable("the stream of entries has ended")
}

/// The member's side. Every request is checked like a call.
pub(super) fn replies(
    service: Arc<Service>,
    sender: NodeId,
    requests: Streaming<proto::AppendRequest>,
) -> impl Stream<Item = Result<proto::AppendReply, Status>> + Send {
    let answer = move |request: proto::AppendRequest| {
        let (service, wants_reply) = (service.clone(), !request.is_notice);
        async move { Ok(Some(service.append_from(sender, request).await?).filter(|_| wants_reply)) }
    };
    requests.try_filter_map(answer)
}
