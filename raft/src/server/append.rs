//! Checks and answers the leader's requests, and receives its heartbeats.

use std::time::Duration;

use openraft::raft::{AppendEntriesRequest, AppendError, AppendResult};
use tonic::Status;

use super::{Service, node_stopping_status};
use crate::format::type_config::{NodeId, TypeConfig};
use crate::proto;
use crate::replica::cluster_time::{monotonic_ms, wall_clock};
use crate::transport::{protobuf, required};

impl Service {
    pub(super) async fn handle_append(
        &self,
        sender: NodeId,
        request: proto::AppendRequest,
    ) -> Result<proto::AppendReply, Status> {
        let request = self.accept_append(sender, request)?;
        self.context.timers.heartbeat_received.notify_waiters();
        // A heartbeat needs no write, so the leader would count this node towards a quorum that cannot commit.
        if self.context.health.is_stalled() {
            return Err(Status::unavailable("a write to this node's log does not finish"));
        }
        let result = self.context.raft.append_entries(request).await;
        Ok(self.append_reply(&result.map_err(|error| node_stopping_status(&error))?))
    }

    pub(super) async fn handle_heartbeat(
        &self,
        sender: NodeId,
        request: proto::HeartbeatRequest,
    ) -> Result<proto::HeartbeatReply, Status> {
        let append = self.handle_append(sender, required(request.append, "append request")?).await?;
        // A deposed leader has no say on the time.
        if append.result() != proto::append_reply::Result::HigherVote {
            if let Some(clock) = request.clock {
                let round_trip_ms = i64::from(clock.round_trip_ms);
                let sent_at = clock.monotonic_ms.saturating_sub(round_trip_ms / 2);
                let received_at = sent_at.saturating_add(round_trip_ms);
                self.context.clock.record_leader_time(sender, sent_at, received_at, clock.time);
            }
            for report in request.reports {
                self.context.peers.reports.record(report);
            }
        }
        let status = request.wants_status.then(|| self.context.status_reply());
        Ok(proto::HeartbeatReply { append: Some(append), monotonic_ms: monotonic_ms(), status })
    }

    /// Validates a request and records the contact with the leader.
    pub(super) fn accept_append(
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

    pub(super) fn append_reply(&self, result: &AppendResult<TypeConfig>) -> proto::AppendReply {
        // Record the contact again, because the leader may have been waiting for a slow disk.
        if !matches!(result, Err(AppendError::HigherVote(_))) {
            self.context.timers.record_leader_contact();
        }
        let sync = self.context.health.disk().last_write_duration();
        let sync_us = u32::try_from(sync.as_micros()).unwrap_or(u32::MAX);
        proto::AppendReply { wall_clock: wall_clock(), sync_us, ..protobuf::append_reply_to_proto(result) }
    }
}
