//! Receives entries and heartbeats from the leader.

use std::future::ready;
use std::sync::{Arc, mpsc};
use std::time::Duration;

use futures::{Stream, StreamExt as _};
use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use tonic::{Status, Streaming};

use super::{Service, node_stopping_status};
use crate::format::type_config::{NodeId, TypeConfig};
use crate::proto;
use crate::replica::cluster_time::wall_clock;
use crate::transport::protobuf;

impl Service {
    pub(super) async fn handle_append(
        &self,
        sender: NodeId,
        request: proto::AppendRequest,
    ) -> Result<proto::AppendReply, Status> {
        let request = self.accept_append(sender, request)?;
        // A heartbeat needs no write, so the leader would count this node towards a quorum that cannot commit.
        if self.context.health.is_stalled() {
            return Err(Status::unavailable("a write to this node's log does not finish"));
        }
        let result = self.context.raft.append_entries(request).await;
        Ok(self.append_reply(&result.map_err(|error| node_stopping_status(&error))?))
    }

    /// Passes requests to Raft as they arrive, so that one sync covers all that arrived during the previous one.
    ///
    /// An invalid request ends the stream. The leader then repeats it as a single call, and learns the reason.
    pub(super) fn handle_append_stream(
        self: Arc<Self>,
        sender: NodeId,
        requests: Streaming<proto::AppendRequest>,
    ) -> impl Stream<Item = Result<proto::AppendReply, Status>> {
        let (notice_flags, is_notice) = mpsc::channel();
        let service = self.clone();
        let requests = tokio_stream::StreamExt::map_while(requests, move |request| {
            let request = request.ok()?;
            notice_flags.send(request.is_notice).ok()?;
            service.accept_append(sender, request).ok()
        });
        // Raft returns one result per request, in order.
        let results = self.context.raft.stream_append(requests).boxed();
        results
            .filter(move |_| ready(is_notice.try_recv() == Ok(false)))
            .map(move |result| Ok(self.append_reply(&result.map_err(|error| node_stopping_status(&error))?)))
    }

    /// Validates a request and records the contact with the leader.
    fn accept_append(
        &self,
        sender: NodeId,
        mut request: proto::AppendRequest,
    ) -> Result<AppendEntriesRequest<TypeConfig>, Status> {
        self.check_header(sender, request.header.take())?;
        let quorum_ack_age = Duration::from_millis(request.majority_age_ms.into());
        let round_trip = Duration::from_millis(request.round_trip_ms.into());
        let request = protobuf::append_from_proto(request)?;
        self.check_vote(sender, &request.vote)?;
        if self.is_current_vote(&request.vote) {
            let health = &self.context.health;
            self.context.timers.record_leader_contact();
            health.record_leader_request(quorum_ack_age, request.leader_commit.map(|id| id.index));
            health.set_round_trip_to_leader(round_trip);
        }
        Ok(request)
    }

    fn append_reply(&self, result: &AppendResult<TypeConfig>) -> proto::AppendReply {
        // Record the contact again, because the leader may have been waiting for a slow disk.
        if !matches!(result, Err(AppendError::HigherVote(_))) {
            self.context.timers.record_leader_contact();
        }
        let sync = self.context.health.disk().last_write_duration();
        let sync_us = u32::try_from(sync.as_micros()).unwrap_or(u32::MAX);
        proto::AppendReply { wall_clock: wall_clock(), sync_us, ..protobuf::append_reply_to_proto(result) }
    }
}
