//! Append requests that outlive openraft's time limit.
//!
//! openraft gives a request one heartbeat interval and then sends the same entries again. Over a thin line, or with a slow disk at
//! the member, none would ever be answered. So a request that openraft gives up stays under way, and its reply answers the repetition.

use std::sync::{Mutex, PoisonError};

use futures::future::BoxFuture;
use openraft::raft::{AppendEntriesRequest, AppendEntriesResponse};
use tonic::Status;

use crate::type_config::{LogId, NodeId, TypeConfig};

type Request = AppendEntriesRequest<TypeConfig>;
pub(super) type Reply = AppendEntriesResponse<NodeId>;
pub(super) type ReplyFuture = BoxFuture<'static, Result<Reply, Status>>;

/// Where the entries of a request are in the log.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Range {
    previous: Option<LogId>,
    /// `None` for a heartbeat.
    last: Option<LogId>,
}

impl Range {
    fn of(request: &Request) -> Self {
        Self { previous: request.prev_log_id, last: request.entries.last().map(|entry| entry.log_id) }
    }
}

/// The requests of one leader to one member, one at a time.
#[derive(Default)]
pub(super) struct LateReplies {
    /// The mutex is never locked; openraft wants a connection to be `Sync`.
    under_way: Mutex<Option<(Range, ReplyFuture)>>,
    /// A late reply to entries, kept through the heartbeats that come before the repetition.
    kept: Option<(Range, Reply)>,
}

impl LateReplies {
    /// Answers a request from a late reply, or else by `send`.
    pub(super) async fn append(
        &mut self,
        request: Request,
        send: impl FnOnce(Request) -> ReplyFuture,
    ) -> Result<Reply, Status> {
        let range = Range::of(&request);
        if let Some((earlier, reply)) = self.finish().await? {
            if earlier == range {
                return Ok(reply);
            }
            if earlier.last.is_some() {
                self.kept = Some((earlier, reply));
            }
        }
        match self.kept.take_if(|_| range.last.is_some()) {
            Some((Range { last, .. }, Reply::Success))
                if request.entries.iter().any(|entry| Some(entry.log_id) == last) =>
            {
                return Ok(Reply::PartialSuccess(last));
            }
            Some((earlier, Reply::Conflict)) if earlier.previous == range.previous => {
                return Ok(Reply::Conflict);
            }
            _ => {}
        }
        *self.under_way() = Some((range, send(request)));
        let (_, reply) = self.finish().await?.ok_or_else(|| Status::internal("the request is gone"))?;
        Ok(reply)
    }

    async fn finish(&mut self) -> Result<Option<(Range, Reply)>, Status> {
        let Some((range, reply)) = self.under_way() else { return Ok(None) };
        let (range, reply) = (*range, reply.await);
        *self.under_way() = None;
        Ok(Some((range, reply?)))
    }

    fn under_way(&mut self) -> &mut Option<(Range, ReplyFuture)> {
        self.under_way.get_mut().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use futures::channel::oneshot;
    use openraft::{CommittedLeaderId, EntryPayload};

    use super::*;
    use crate::type_config::{Entry, Vote};

    fn id(index: u64) -> LogId {
        LogId::new(CommittedLeaderId::new(1, 1), index)
    }

    fn request(previous: u64, last: u64) -> Request {
        let entry = |index| Entry { log_id: id(index), payload: EntryPayload::Blank };
        Request {
            vote: Vote::new_committed(1, 1),
            prev_log_id: Some(id(previous)),
            leader_commit: None,
            entries: (previous + 1..=last).map(entry).collect(),
        }
    }

    /// Entries 11 to 20 were given up, and then got this reply.
    fn after_late(reply: Reply) -> LateReplies {
        let (mut replies, (answer, answered)) = (LateReplies::default(), oneshot::channel());
        let send = |_| answered.map(|reply| Ok(reply.unwrap())).boxed();
        assert!(replies.append(request(10, 20), send).now_or_never().is_none());
        let send = |_| panic!("a second request is sent behind the first");
        assert!(replies.append(request(10, 20), send).now_or_never().is_none());
        answer.send(reply).unwrap();
        replies
    }

    /// The reply without asking the member; `None` if it is asked.
    fn known(replies: &mut LateReplies, request: Request) -> Option<Reply> {
        let mut asked = false;
        let send = |_| {
            asked = true;
            std::future::ready(Ok(Reply::Success)).boxed()
        };
        let reply = replies.append(request, send).now_or_never().unwrap().unwrap();
        (!asked).then_some(reply)
    }

    #[test]
    fn a_late_reply_answers_only_what_it_proves() {
        for (late, previous, last, expected) in [
            (Reply::Success, 10, 20, Some(Reply::Success)),
            (Reply::Success, 10, 30, Some(Reply::PartialSuccess(Some(id(20))))),
            (Reply::Success, 20, 30, None),
            (Reply::Success, 10, 15, None),
            (Reply::Conflict, 10, 30, Some(Reply::Conflict)),
            (Reply::Conflict, 5, 30, None),
        ] {
            assert_eq!(
                known(&mut after_late(late), request(previous, last)),
                expected,
                "{previous} to {last}"
            );
        }
    }

    #[test]
    fn a_late_reply_is_kept_through_heartbeats_and_used_once() {
        let mut replies = after_late(Reply::Conflict);
        assert_eq!(known(&mut replies, request(3, 3)), None);
        assert_eq!(known(&mut replies, request(10, 20)), Some(Reply::Conflict));
        assert_eq!(known(&mut replies, request(10, 20)), None);
    }
}
