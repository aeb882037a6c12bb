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

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::{Stream, TryStreamExt as _};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Status, Streaming};

use super::proto::{self, append_reply, raft_client::RaftClient};
use super::server::Service;
use crate::type_config::NodeId;

/// For this long after an answer, notices need none.
const FRESH: Duration = Duration::from_millis(10);
/// Requests that are not on the wire yet: one, and the notices before it.
const QUEUE: usize = 4;

/// How the next request gets to the member.
#[derive(Debug, Default)]
enum Way {
    #[default]
    Call,
    /// It takes streams, and none is open.
    NewStream,
    Stream(Box<Open>),
}

#[derive(Debug)]
struct Open {
    requests: mpsc::Sender<proto::AppendRequest>,
    replies: Streaming<proto::AppendReply>,
}

/// What the member has been told, and when it last agreed.
#[derive(Clone, Copy, Debug)]
struct Told {
    committed: Option<u64>,
    agreed_at: Instant,
}

impl Told {
    fn is_notice(self, request: &proto::AppendRequest, now: Instant) -> bool {
        request.entries.is_empty()
            && request.committed.map(|id| id.index) > self.committed
            && now.saturating_duration_since(self.agreed_at) < FRESH
    }
}

/// The leader's side.
#[derive(Debug, Default)]
pub(super) struct Line {
    way: Way,
    told: Option<Told>,
}

impl Line {
    /// Sends a request; `None` for a notice. If this fails or is given up, the stream is closed, so that a late reply is never
    /// taken for that of the next request.
    pub(super) async fn append(
        &mut self,
        client: &mut RaftClient<Channel>,
        request: proto::AppendRequest,
        more_follows: bool,
    ) -> Result<Option<proto::AppendReply>, Status> {
        if more_follows && self.told.is_some_and(|told| told.is_notice(&request, Instant::now())) {
            return Ok(None);
        }
        let Self { way, told } = std::mem::take(self);
        let committed = request.committed.map(|id| id.index);
        let (way, reply) = match way {
            Way::Call => {
                let reply = client.append(request).await?.into_inner();
                (if reply.takes_streams { Way::NewStream } else { Way::Call }, reply)
            }
            Way::NewStream => {
                let (requests, queue) = mpsc::channel(QUEUE);
                requests.send(request).await.map_err(|_| ended())?;
                let replies = client.replicate(ReceiverStream::new(queue)).await?.into_inner();
                Box::new(Open { requests, replies }).reply().await?
            }
            Way::Stream(open) => {
                let fresh = told.filter(|told| told.is_notice(&request, Instant::now()));
                let request = proto::AppendRequest { is_notice: fresh.is_some(), ..request };
                open.requests.send(request).await.map_err(|_| ended())?;
                if let Some(told) = fresh {
                    *self = Self { way: Way::Stream(open), told: Some(Told { committed, ..told }) };
                    return Ok(None);
                }
                open.reply().await?
            }
        };
        let has_agreed = reply.result() == append_reply::Result::Success;
        *self = Self { way, told: has_agreed.then(|| Told { committed, agreed_at: Instant::now() }) };
        Ok(Some(reply))
    }
}

impl Open {
    async fn reply(mut self: Box<Self>) -> Result<(Way, proto::AppendReply), Status> {
        let reply = self.replies.message().await?.ok_or_else(ended)?;
        Ok((Way::Stream(self), reply))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_news_of_a_commit_right_behind_an_answer_goes_without_one() {
        let told = Told { committed: Some(7), agreed_at: Instant::now() };
        for (what, entries, committed, later, is_notice) in [
            ("a commit", 0, 8, FRESH / 2, true),
            ("a heartbeat", 0, 7, FRESH / 2, false),
            ("entries", 1, 8, FRESH / 2, false),
            ("a commit that others made while this member was silent", 0, 8, FRESH, false),
        ] {
            let request = proto::AppendRequest {
                entries: vec![proto::Entry::default(); entries],
                committed: Some(proto::LogId { index: committed, ..proto::LogId::default() }),
                ..proto::AppendRequest::default()
            };
            assert_eq!(told.is_notice(&request, told.agreed_at + later), is_notice, "{what}");
        }
    }
}
