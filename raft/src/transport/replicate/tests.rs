use futures::FutureExt as _;
use tonic::transport::Endpoint;

use super::*;
use append_reply::Result::{Conflict, Success};

fn id(index: u64) -> proto::LogId {
    proto::LogId { index, ..proto::LogId::default() }
}

/// So many entries behind `previous`.
fn request(previous: u64, entries: u64, committed: u64) -> proto::AppendRequest {
    let entry = |index| proto::Entry { log_id: Some(id(index)), payload: None };
    proto::AppendRequest {
        previous: Some(id(previous)),
        entries: (previous + 1..=previous + entries).map(entry).collect(),
        committed: Some(id(committed)),
        ..proto::AppendRequest::default()
    }
}

fn notice(previous: u64, committed: u64) -> proto::AppendRequest {
    proto::AppendRequest { is_notice: true, ..request(previous, 0, committed) }
}

/// A line with both ends of its stream at hand.
struct Bench {
    line: Line,
    lines: Lines,
    client: RaftClient<Channel>,
    sent: mpsc::Receiver<proto::AppendRequest>,
    replies: mpsc::Sender<Result<proto::AppendReply, Status>>,
}

impl Bench {
    /// The member has entry 7 and knows that 6 is committed.
    fn new() -> Self {
        let ((requests, sent), (replies, answered)) = (mpsc::channel(QUEUE), mpsc::channel(QUEUE));
        let line = Line::to(2);
        locked(&line.at_rest).way =
            Way::Stream(Open { requests, replies: ReceiverStream::new(answered).boxed() });
        let client = RaftClient::new(Endpoint::from_static("http://127.0.0.1:1").connect_lazy());
        let mut bench = Self { line, lines: Lines::default(), client, sent, replies };
        bench.replies(&[Success]);
        assert_eq!(bench.append(request(6, 1, 6), false), Some(Success));
        assert_eq!(bench.sent(), [request(6, 1, 6)]);
        bench
    }

    fn replies(&self, results: &[append_reply::Result]) {
        for result in results {
            let reply = proto::AppendReply { result: (*result).into(), ..proto::AppendReply::default() };
            self.replies.try_send(Ok(reply)).unwrap();
        }
    }

    fn sent(&mut self) -> Vec<proto::AppendRequest> {
        let sent = std::iter::from_fn(|| self.sent.try_recv().ok());
        sent.map(|request| proto::AppendRequest { header: None, ..request }).collect()
    }

    fn ahead(&self, request: &proto::AppendRequest) {
        self.lines.send_ahead(request, |_| proto::Header::default());
    }

    /// Dates what the member was told, so that the speed of the machine does not matter.
    fn told_at(&self, at: Instant) {
        let AtRest { agreed, ahead, .. } = &mut *locked(&self.line.at_rest);
        agreed.iter_mut().chain(ahead).for_each(|told| told.at = at);
    }

    fn append(&mut self, request: proto::AppendRequest, more_follows: bool) -> Option<append_reply::Result> {
        self.told_at(Instant::now() + Duration::from_secs(3600));
        self.append_as_it_is(request, more_follows)
    }

    fn append_as_it_is(
        &mut self,
        request: proto::AppendRequest,
        more_follows: bool,
    ) -> Option<append_reply::Result> {
        let replied = self.line.append(&self.lines, &mut self.client, request, more_follows);
        let replied = tokio::task::unconstrained(replied).now_or_never().expect("a reply is awaited");
        assert_eq!(self.replies.capacity(), QUEUE, "a reply was not read");
        replied.unwrap().map(|replied| replied.reply.result())
    }
}

#[test]
fn only_news_of_a_commit_right_behind_an_answer_goes_without_one() {
    let told = Told::by(&request(7, 0, 7));
    for (what, entries, committed, later, is_notice) in [
        ("a commit", 0, 8, FRESH / 2, true),
        ("a heartbeat", 0, 7, FRESH / 2, false),
        ("entries", 1, 8, FRESH / 2, false),
        ("a commit that others made while this member was silent", 0, 8, FRESH, false),
    ] {
        assert_eq!(told.is_notice(&request(8, entries, committed), told.at + later), is_notice, "{what}");
    }
}

#[tokio::test]
async fn news_of_a_commit_is_left_to_the_next_entry_and_told_if_none_comes() {
    let mut bench = Bench::new();
    assert_eq!(bench.append(request(7, 0, 7), true), None);
    assert_eq!(bench.sent(), []);
    assert_eq!(bench.append(request(7, 0, 7), false), None);
    assert_eq!(bench.sent(), [notice(7, 7)]);
}

#[tokio::test]
async fn an_entry_that_was_sent_ahead_is_not_sent_again() {
    let mut bench = Bench::new();
    bench.ahead(&request(7, 1, 7));
    assert_eq!(bench.sent(), [request(7, 1, 7)]);
    assert_eq!(bench.append(request(7, 0, 7), false), None, "the entry has told that commit");
    bench.replies(&[Success]);
    assert_eq!(bench.append(request(7, 1, 7), false), Some(Success));
    assert_eq!(bench.sent(), []);
}

#[tokio::test]
async fn what_has_happened_since_an_entry_was_sent_ahead_follows_it() {
    for (asked, replies, rest) in [
        (request(7, 1, 8), &[Success][..], notice(8, 8)),
        (request(7, 2, 8), &[Success, Success], request(8, 1, 8)),
    ] {
        let mut bench = Bench::new();
        bench.ahead(&request(7, 1, 7));
        bench.replies(replies);
        assert_eq!(bench.append(asked, false), Some(Success));
        assert_eq!(bench.sent(), [request(7, 1, 7), rest]);
    }
}

#[tokio::test]
async fn only_a_member_that_has_everything_and_owes_nothing_gets_an_entry_ahead() {
    let mut bench = Bench::new();
    bench.ahead(&request(8, 1, 7));
    assert_eq!(bench.sent(), [], "it lacks entry 8");
    bench.ahead(&request(7, 1, 7));
    bench.ahead(&request(8, 1, 7));
    assert_eq!(bench.sent(), [request(7, 1, 7)]);
}

#[tokio::test]
async fn an_entry_that_was_refused_ahead_is_asked_for_as_usual() {
    let mut bench = Bench::new();
    bench.ahead(&request(7, 1, 7));
    bench.replies(&[Conflict, Conflict]);
    assert_eq!(bench.append(request(7, 1, 7), false), Some(Conflict));
    bench.ahead(&request(8, 1, 7));
    assert_eq!(bench.sent(), [request(7, 1, 7), request(7, 1, 7)]);
}

#[tokio::test]
async fn a_heartbeat_never_gets_the_reply_to_an_entry() {
    let mut bench = Bench::new();
    bench.ahead(&request(7, 1, 7));
    bench.replies(&[Success, Conflict]);
    assert_eq!(bench.append(request(7, 0, 6), false), Some(Conflict));
}

#[tokio::test]
async fn a_member_is_asked_anew_if_the_leaders_disk_took_long() {
    let mut bench = Bench::new();
    bench.ahead(&request(7, 1, 7));
    bench.told_at(Instant::now() - FRESH);
    bench.replies(&[Success, Success]);
    assert_eq!(bench.append_as_it_is(request(7, 1, 7), false), Some(Success));
    assert_eq!(bench.sent(), [request(7, 1, 7), request(8, 0, 7)]);
}

#[tokio::test]
async fn a_request_that_is_given_up_closes_the_stream() {
    let mut bench = Bench::new();
    bench.ahead(&request(7, 1, 7));
    assert!(
        bench.line.append(&bench.lines, &mut bench.client, request(7, 1, 7), false).now_or_never().is_none()
    );
    assert!(bench.sent.is_closed() && bench.replies.is_closed());
}
