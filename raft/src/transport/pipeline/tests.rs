use futures::FutureExt as _;
use tokio::time::advance;
use tokio_stream::wrappers::UnboundedReceiverStream;

use super::*;
use proto::append_reply::Result::{Conflict, HigherVote, Success};

fn id(index: u64) -> Option<proto::LogId> {
    (index > 0).then(|| proto::LogId { index, ..proto::LogId::default() })
}

/// Builds a request with `entries` entries after index `previous`.
fn request(previous: u64, entries: u64, committed: u64) -> proto::AppendRequest {
    let entry = |index| proto::Entry { log_id: id(index), payload: None };
    proto::AppendRequest {
        previous: id(previous),
        entries: (previous + 1..=previous + entries).map(entry).collect(),
        committed: id(committed),
        ..proto::AppendRequest::default()
    }
}

fn commit_update(previous: u64, committed: u64) -> proto::AppendRequest {
    proto::AppendRequest { is_notice: true, ..request(previous, 0, committed) }
}

/// A pipeline and the follower's end of its stream.
struct Fixture {
    pipeline: Pipeline,
    sent: mpsc::UnboundedReceiver<proto::AppendRequest>,
    replies: mpsc::UnboundedSender<Result<proto::AppendReply, Status>>,
}

impl Fixture {
    fn new() -> Self {
        let (replies, receiver) = mpsc::unbounded_channel();
        let (requests, sent) = mpsc::unbounded_channel();
        let pipeline = Pipeline::new(0, requests, UnboundedReceiverStream::new(receiver).boxed());
        Self { pipeline, sent, replies }
    }

    /// Answers a request, and returns the last index of the request that the pipeline assigns the answer to.
    async fn reply(&mut self, result: proto::append_reply::Result) -> Result<u64, Status> {
        self.replies.send(Ok(proto::AppendReply { result: result.into(), ..Default::default() })).unwrap();
        let (sent, reply) = self.pipeline.next_reply().await?;
        assert_eq!(reply.result(), result);
        Ok(sent.last.unwrap().index)
    }

    fn sent(&mut self) -> Vec<proto::AppendRequest> {
        std::iter::from_fn(|| self.sent.try_recv().ok()).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn entries_are_sent_at_once_and_answered_in_order() {
    for result in [Success, Conflict, HigherVote] {
        let mut member = Fixture::new();
        for request in [request(7, 1, 6), commit_update(8, 7), request(8, 2, 7)] {
            member.pipeline.send(request, false);
        }
        assert_eq!(member.sent(), [request(7, 1, 6), commit_update(8, 7), request(8, 2, 7)]);
        assert!(member.pipeline.next_reply().now_or_never().is_none());
        assert_eq!(member.reply(Success).await.unwrap(), 8);
        assert_eq!(member.reply(result).await.unwrap(), 10);
        assert!(member.reply(Success).await.is_err(), "no request is left");
    }
}

#[tokio::test(start_paused = true)]
async fn commit_update_is_piggybacked_or_sent_and_never_acknowledged() {
    let mut member = Fixture::new();
    member.pipeline.send(commit_update(7, 5), true);
    member.pipeline.send(commit_update(7, 6), false);
    advance(PIGGYBACK_WINDOW).await;
    member.pipeline.send(commit_update(7, 7), true);
    assert_eq!(member.sent(), [commit_update(7, 6), commit_update(7, 7)]);
    advance(WRITE_TIMEOUT * 2).await;
    assert!(member.pipeline.next_reply().now_or_never().is_none());
}

#[tokio::test(start_paused = true)]
async fn silent_or_closed_stream_is_an_error() {
    let mut member = Fixture::new();
    member.pipeline.send(request(7, 1, 7), false);
    assert!(member.pipeline.next_reply().await.is_err());

    let mut member = Fixture::new();
    drop(member.replies);
    assert!(member.pipeline.next_reply().await.is_err());
}

#[tokio::test(start_paused = true)]
async fn in_flight_requests_and_bytes_are_bounded() {
    for (bytes, expected) in [(0, MAX_IN_FLIGHT_REQUESTS), (MAX_READ_BYTES / 2, 2)] {
        let mut member = Fixture::new();
        for previous in 7..100 {
            let mut next = request(previous, 1, 7);
            next.entries[0].payload = Some(proto::entry::Payload::Batch(vec![0; bytes].into()));
            if member.pipeline.has_room() {
                member.pipeline.send(next, false);
            }
        }
        assert_eq!(member.sent().len(), expected);
        member.reply(Success).await.unwrap();
        assert!(member.pipeline.has_room());
    }
}
