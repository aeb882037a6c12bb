//! The leader's end of the heartbeat stream to one follower.
//!
//! About once a second, a heartbeat also tells the cluster time and asks for the follower's status. The next heartbeats
//! pass that on to the other followers (see [`super::member_reports`]).

use std::collections::BTreeMap;

use futures::stream::BoxStream;
use futures::{StreamExt as _, TryFutureExt as _};
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;
use tonic::transport::Channel;

use super::client::Peers;
use super::required;
use crate::format::type_config::NodeId;
use crate::proto;
use crate::proto::raft_client::RaftClient;
use crate::replica::cluster_time::monotonic_ms;

/// The monotonic clocks of both nodes during one heartbeat.
#[derive(Clone, Copy)]
struct Exchange {
    sent_at: i64,
    round_trip_ms: u32,
    follower_ms: i64,
}

pub(super) struct HeartbeatStream {
    requests: mpsc::Sender<proto::HeartbeatRequest>,
    replies: BoxStream<'static, Result<proto::HeartbeatReply, Status>>,
    /// A follower that restarts breaks the stream, so its clock is still the same.
    previous: Option<Exchange>,
    /// The time of the last report about each member that the follower has been sent.
    relayed: BTreeMap<NodeId, u64>,
}

impl HeartbeatStream {
    /// Connects with the first heartbeat.
    pub(super) fn open(mut client: RaftClient<Channel>) -> Self {
        let (requests, queue) = mpsc::channel(1);
        let call = async move { client.heartbeat(ReceiverStream::new(queue)).await };
        let replies = call.map_ok(tonic::Response::into_inner).try_flatten_stream().boxed();
        Self { requests, replies, previous: None, relayed: BTreeMap::new() }
    }

    /// Sends a heartbeat and waits for its reply. The stream must be dropped if this fails or is cancelled.
    pub(super) async fn call(
        &mut self,
        peers: &Peers,
        target: NodeId,
        append: proto::AppendRequest,
    ) -> Result<proto::AppendReply, Status> {
        let (sent_at, now) = (monotonic_ms(), peers.clock.now());
        if let Some(own) = append.header.as_ref().map(|header| header.from)
            && peers.reports.is_due(own, now)
        {
            let status = peers.local_node().map(|node| node.status());
            peers.reports.record(proto::MemberReport { node: own, time: now.0, status });
        }
        // The first heartbeat has no clock reading to go with the question.
        let previous = self.previous.filter(|_| peers.reports.is_due(target, now));
        let clock =
            previous.filter(|_| peers.clock.is_synced()).map(|previous| proto::heartbeat_request::Clock {
                monotonic_ms: previous.follower_ms,
                time: peers.clock.time_at(previous.sent_at + i64::from(previous.round_trip_ms / 2)).0,
                round_trip_ms: previous.round_trip_ms,
            });
        let reports = peers.reports.to_relay(now, |report| {
            report.node != target && self.relayed.insert(report.node, report.time) != Some(report.time)
        });
        let request = proto::HeartbeatRequest {
            append: Some(append),
            clock,
            wants_status: previous.is_some(),
            reports,
        };
        // If the stream has closed, the reply says why.
        let _ = self.requests.try_send(request);
        let reply =
            self.replies.next().await.ok_or_else(|| Status::unavailable("the peer closed the stream"))??;
        let round_trip_ms = u32::try_from(monotonic_ms() - sent_at).unwrap_or(u32::MAX);
        self.previous = Some(Exchange { sent_at, round_trip_ms, follower_ms: reply.monotonic_ms });
        if reply.status.is_some() {
            peers.reports.record(proto::MemberReport { node: target, time: now.0, status: reply.status });
        }
        required(reply.append, "append reply")
    }
}
