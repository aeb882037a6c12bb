use futures::FutureExt as _;
use tokio::task::yield_now;
use tokio::time::advance;

use super::*;
use append_reply::Result::{Conflict, HigherVote, Success};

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
    pipelines: Pipelines,
    sent: mpsc::UnboundedReceiver<proto::AppendRequest>,
    replies: mpsc::UnboundedSender<Result<proto::AppendReply, Status>>,
}

impl Fixture {
    /// Creates a pipeline to a follower that has just accepted entry 7.
    fn new() -> Self {
        let (replies, receiver) = mpsc::unbounded_channel();
        let mut sent = None;
        let open = |requests: Requests| {
            sent = Some(requests.into_inner());
            UnboundedReceiverStream::new(receiver)
        };
        let pipeline = Pipeline::start(None, SentRequest::new(&request(6, 1, 0)), open, |_, _| ());
        let pipelines = Pipelines::default();
        pipelines.add(2, &pipeline);
        Self { pipeline, pipelines, sent: sent.unwrap(), replies }
    }

    async fn reply(&self, result: append_reply::Result) {
        self.replies.send(Ok(proto::AppendReply { result: result.into(), ..Default::default() })).unwrap();
        yield_now().await;
    }

    fn sent(&mut self) -> Vec<proto::AppendRequest> {
        std::iter::from_fn(|| self.sent.try_recv().ok()).collect()
    }

    fn send_ahead(&self, request: &proto::AppendRequest) {
        self.pipelines.send_ahead(request, |_, request| request);
    }

    fn append(&mut self, request: proto::AppendRequest) -> Outcome {
        match self.pipeline.append(request, false).now_or_never() {
            None => Outcome::Pending,
            Some(None) => Outcome::NeedsUnaryRpc,
            Some(Some(Ack::All)) => Outcome::All,
            Some(Some(Ack::UpTo(last))) => Outcome::UpTo(last.unwrap().index),
        }
    }
}

#[derive(Debug, PartialEq)]
enum Outcome {
    Pending,
    NeedsUnaryRpc,
    All,
    UpTo(u64),
}

#[tokio::test(start_paused = true)]
async fn entries_are_sent_once_and_acked_in_order() {
    let mut member = Fixture::new();
    member.send_ahead(&request(7, 1, 7));
    member.send_ahead(&request(8, 1, 7));
    assert_eq!(member.append(request(7, 4, 7)), Outcome::Pending);
    assert_eq!(member.append(request(7, 4, 7)), Outcome::Pending);
    assert_eq!(member.sent(), [request(7, 1, 7), request(8, 1, 7), request(9, 2, 7)]);
    member.reply(Success).await;
    assert_eq!(member.append(request(7, 4, 7)), Outcome::UpTo(8));
    assert_eq!(member.append(request(8, 3, 7)), Outcome::Pending);
    member.reply(Success).await;
    member.reply(Success).await;
    assert_eq!(member.append(request(8, 2, 7)), Outcome::All);
    assert_eq!(member.sent(), []);
}

#[tokio::test(start_paused = true)]
async fn heartbeat_response_does_not_ack_later_entries() {
    let mut member = Fixture::new();
    advance(COMMIT_NOTICE_WINDOW).await;
    assert_eq!(member.append(request(7, 0, 7)), Outcome::All);
    member.send_ahead(&request(7, 1, 7));
    assert_eq!(member.sent(), [request(7, 0, 7), request(7, 1, 7)]);
    member.reply(Success).await;
    assert_eq!(member.append(request(7, 1, 7)), Outcome::Pending);
}

#[tokio::test(start_paused = true)]
async fn commit_update_is_sent_once_or_piggybacked() {
    let mut member = Fixture::new();
    assert_eq!(member.pipeline.append(request(7, 0, 7), true).await, Some(Ack::All));
    assert_eq!(member.sent(), []);
    member.append(request(7, 0, 7));
    member.append(request(7, 0, 7));
    assert_eq!(member.sent(), [commit_update(7, 7)]);
}

#[tokio::test(start_paused = true)]
async fn unsuccessful_reply_closes_the_pipeline() {
    for result in [Conflict, HigherVote] {
        let mut member = Fixture::new();
        member.send_ahead(&request(7, 1, 7));
        member.reply(result).await;
        assert_eq!(member.append(request(7, 1, 7)), Outcome::NeedsUnaryRpc);
        assert_eq!(member.append(request(7, 0, 7)), Outcome::NeedsUnaryRpc);
    }
}

#[tokio::test(start_paused = true)]
async fn request_with_gap_or_different_vote_is_not_sent() {
    let mut member = Fixture::new();
    let other_vote = proto::AppendRequest { vote: Some(proto::VoteValue::default()), ..request(7, 1, 7) };
    for rejected in [request(8, 1, 7), other_vote] {
        member.send_ahead(&rejected);
        assert_eq!(member.append(rejected), Outcome::NeedsUnaryRpc);
    }
    assert_eq!(member.sent(), []);
}

#[tokio::test(start_paused = true)]
async fn in_flight_requests_and_bytes_are_bounded() {
    let mut member = Fixture::new();
    for previous in 7..1000 {
        member.send_ahead(&request(previous, 1, 7));
        advance(COMMIT_NOTICE_WINDOW).await;
        member.append(request(7, 0, 7));
    }
    assert_eq!(member.sent().len(), MAX_IN_FLIGHT_REQUESTS);

    let mut member = Fixture::new();
    for previous in 7..20 {
        let mut large = request(previous, 1, 7);
        large.entries[0].payload = Some(proto::entry::Payload::Batch(vec![0; MAX_READ_BYTES / 2].into()));
        member.send_ahead(&large);
    }
    assert_eq!(member.sent().len(), 2);
}
