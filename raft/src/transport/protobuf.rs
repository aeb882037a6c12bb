//! Converts between openraft's types and the protobuf messages, so that upgrading openraft cannot change the wire
//! format.

use openraft::EntryPayload;
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult, VoteResponse};
use tonic::Status;

use super::required;
use crate::format::type_config::{Entry, LogId, Member, Membership, NodeId, Payload, TypeConfig, membership};
use crate::proto;

impl From<&Membership> for proto::Members {
    fn from(members: &Membership) -> Self {
        let voters = |ids: &std::collections::BTreeSet<NodeId>| proto::members::Voters {
            ids: ids.iter().copied().collect(),
        };
        let node = |(id, info): (&NodeId, &Member)| proto::members::Node {
            id: *id,
            raft_addr: info.raft_addr.clone(),
            api_url: info.api_url.clone(),
        };
        Self {
            configs: members.get_joint_config().iter().map(voters).collect(),
            nodes: members.nodes().map(node).collect(),
        }
    }
}

impl From<proto::Members> for Membership {
    fn from(members: proto::Members) -> Self {
        let configs = members.configs.into_iter().map(|voters| voters.ids.into_iter().collect()).collect();
        let nodes: std::collections::BTreeMap<NodeId, Member> = members
            .nodes
            .into_iter()
            .map(|node| (node.id, Member { raft_addr: node.raft_addr, api_url: node.api_url }))
            .collect();
        membership(configs, nodes)
    }
}

fn entry_to_proto(entry: Entry) -> proto::Entry {
    let payload = match entry.payload {
        EntryPayload::Blank => proto::entry::Payload::Blank(true),
        EntryPayload::Normal(Payload(bytes)) => proto::entry::Payload::Batch(bytes),
        EntryPayload::Membership(members) => proto::entry::Payload::Members((&members).into()),
    };
    proto::Entry { log_id: Some(entry.log_id.into()), payload: Some(payload) }
}

fn entry_from_proto(entry: proto::Entry) -> Result<Entry, Status> {
    let payload = match required(entry.payload, "entry payload")? {
        proto::entry::Payload::Blank(_) => EntryPayload::Blank,
        proto::entry::Payload::Batch(bytes) => EntryPayload::Normal(Payload(bytes)),
        proto::entry::Payload::Members(members) => EntryPayload::Membership(members.into()),
    };
    Ok(Entry { log_id: required(entry.log_id, "entry log id")?.into(), payload })
}

pub(crate) fn append_request_to_proto(request: AppendEntriesRequest<TypeConfig>) -> proto::AppendRequest {
    proto::AppendRequest {
        vote: Some(request.vote.into()),
        previous: request.prev_log_id.map(Into::into),
        committed: request.leader_commit.map(Into::into),
        entries: request.entries.into_iter().map(entry_to_proto).collect(),
        ..proto::AppendRequest::default()
    }
}

/// Converts a request and checks openraft's assumption that its entries are consecutive and follow `previous`.
pub(crate) fn append_from_proto(
    request: proto::AppendRequest,
) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
    let entries = request.entries.into_iter().map(entry_from_proto).collect::<Result<Vec<_>, _>>()?;
    let mut expected = request.previous.map_or(0, |id| id.index.saturating_add(1));
    for entry in &entries {
        if entry.log_id.index != expected {
            return Err(Status::invalid_argument("the entries are not consecutive"));
        }
        expected = expected.saturating_add(1);
    }
    Ok(AppendEntriesRequest {
        vote: required(request.vote, "vote")?.into(),
        prev_log_id: request.previous.map(Into::into),
        leader_commit: request.committed.map(Into::into),
        entries,
    })
}

/// A follower accepts a request whole or not at all.
pub(crate) fn append_reply_to_proto(reply: &AppendResult<TypeConfig>) -> proto::AppendReply {
    use proto::append_reply::Result as Kind;
    let (result, vote) = match reply {
        Ok(_) => (Kind::Success, None),
        Err(AppendError::Conflict { .. }) => (Kind::Conflict, None),
        Err(AppendError::HigherVote(vote)) => (Kind::HigherVote, Some(*vote)),
    };
    proto::AppendReply {
        result: result.into(),
        vote: vote.map(Into::into),
        takes_streams: true,
        ..proto::AppendReply::default()
    }
}

/// Converts the reply to a request that continued the log from `previous` to `last`.
pub(crate) fn append_reply_from_proto(
    reply: &proto::AppendReply,
    previous: Option<LogId>,
    last: Option<LogId>,
) -> Result<AppendResult<TypeConfig>, Status> {
    use proto::append_reply::Result as Kind;
    match reply.result() {
        Kind::Success => Ok(Ok(last)),
        Kind::Partial => Ok(Ok(reply.matching.map(Into::into))),
        Kind::Conflict => {
            Ok(Err(AppendError::Conflict { log_id: required(previous, "previous entry")?, hint: None }))
        }
        Kind::HigherVote => Ok(Err(AppendError::HigherVote(required(reply.vote, "vote")?.into()))),
        Kind::Ended => Err(Status::unavailable("the peer ended the session")),
        Kind::Unspecified => Err(Status::internal("the reply has no result")),
    }
}

pub(crate) fn vote_reply_to_proto(reply: &VoteResponse<TypeConfig>) -> proto::VoteReply {
    proto::VoteReply {
        vote: Some(reply.vote.into()),
        granted: reply.vote_granted,
        last_log: reply.last_log_id.map(Into::into),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::{BTreeMap, BTreeSet};

    use super::*;
    use crate::format::ids::log_id;
    use crate::format::type_config::Vote;

    fn id(index: u64) -> LogId {
        log_id(3, 2, index)
    }

    fn request(previous: Option<LogId>, entries: Vec<Entry>) -> AppendEntriesRequest<TypeConfig> {
        AppendEntriesRequest {
            vote: Vote::new_committed(3, 2),
            prev_log_id: previous,
            leader_commit: Some(id(1)),
            entries,
        }
    }

    fn round_trip(
        original: AppendEntriesRequest<TypeConfig>,
    ) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
        append_from_proto(append_request_to_proto(original))
    }

    #[test]
    fn append_request_round_trips() {
        let nodes = BTreeMap::from([(1, Member { raft_addr: "a:1".into(), api_url: "u".into() })]);
        let members = membership(vec![BTreeSet::from([1]), BTreeSet::from([1])], nodes);
        let entries = vec![
            Entry { log_id: id(5), payload: EntryPayload::Blank },
            Entry { log_id: id(6), payload: EntryPayload::Normal(Payload(vec![1, 2, 3].into())) },
            Entry { log_id: id(7), payload: EntryPayload::Membership(members) },
        ];
        let original = request(Some(id(4)), entries);
        let read = round_trip(original.clone()).unwrap();
        assert_eq!(read.vote, original.vote);
        assert_eq!(read.prev_log_id, original.prev_log_id);
        assert_eq!(read.leader_commit, original.leader_commit);
        assert_eq!(read.entries, original.entries);
    }

    #[test]
    fn first_entry_of_the_log_has_index_zero() {
        let entry = Entry { log_id: log_id(0, 0, 0), payload: EntryPayload::Blank };
        let read = round_trip(request(None, vec![entry.clone()])).unwrap();
        assert_eq!(read.entries, [entry]);
        assert_eq!(read.prev_log_id, None);
    }

    #[test]
    fn non_consecutive_entries_are_rejected() {
        for (previous, index) in [(Some(id(4)), 6), (None, 1), (Some(id(4)), 4)] {
            let entry = Entry { log_id: id(index), payload: EntryPayload::Blank };
            assert!(round_trip(request(previous, vec![entry])).is_err());
        }
    }

    #[test]
    fn append_replies_round_trip() {
        let read = |wire| append_reply_from_proto(&wire, Some(id(2)), Some(id(4)));
        let conflict = Err(AppendError::Conflict { log_id: id(2), hint: None });
        assert!(append_reply_from_proto(&append_reply_to_proto(&conflict), None, None).is_err());
        for reply in [Ok(Some(id(4))), conflict, Err(AppendError::HigherVote(Vote::new(9, 1)))] {
            assert_eq!(read(append_reply_to_proto(&reply)).unwrap(), reply);
        }
        for matching in [Some(id(3)), None] {
            let result = proto::append_reply::Result::Partial.into();
            let wire =
                proto::AppendReply { result, matching: matching.map(Into::into), ..Default::default() };
            assert_eq!(read(wire).unwrap(), Ok(matching));
        }
        assert!(read(proto::AppendReply::default()).is_err());
    }
}
