use std::collections::VecDeque;
use std::sync::mpsc::{Sender, channel};

use futures::FutureExt as _;
use tessera_raft::replica::subscription::Subscribers;
use tokio::time::{Instant, timeout};

use super::Progress::{Idle, More, NextTick, Soon};
use super::Standing::{Converting, Follower, Leader};
use super::*;

/// A job whose "node" is the time at which the test started. Reports each call with its millisecond on the paused clock.
struct Script<const HAS_TOPIC: bool> {
    results: VecDeque<StepResult>,
    step_time: Duration,
    observed_at: u128,
    calls: Sender<(u128, &'static str)>,
}

impl<const HAS_TOPIC: bool> LeaderJob<Instant> for Script<HAS_TOPIC> {
    const TOPICS: &[Topic] = if HAS_TOPIC { &[Topic::Notices] } else { &[] };
    const INTERVAL: Duration = if HAS_TOPIC { SWEEP } else { Duration::from_secs(5) };
    const RETRY_DELAY: Duration = Duration::from_secs(25);

    async fn step(&mut self, _: &Instant) -> StepResult {
        if !self.step_time.is_zero() {
            sleep(self.step_time).await;
        }
        let Some(result) = self.results.pop_front() else { return std::future::pending().await };
        self.calls.send((self.observed_at, "step")).unwrap();
        result
    }

    fn stand_by(&mut self) {
        self.calls.send((self.observed_at, "stand by")).unwrap();
    }

    fn observe(&mut self, start: &Instant) {
        self.observed_at = start.elapsed().as_millis();
    }
}

struct Case {
    /// The standing at a millisecond.
    standing: fn(u128) -> Standing,
    step_ms: u64,
    changes: &'static [(u64, Topic)],
}

const LEADER: Case = Case { standing: |_| Leader, step_ms: 0, changes: &[] };

impl Case {
    async fn calls<const HAS_TOPIC: bool>(self, results: Vec<StepResult>) -> Vec<(u128, &'static str)> {
        next_tick(SWEEP).await;
        let ((calls, received), subscribers, start) = (channel(), Subscribers::default(), Instant::now());
        let step_time = Duration::from_millis(self.step_ms);
        let job = Script::<HAS_TOPIC> { results: results.into(), step_time, observed_at: 0, calls };
        let standing = |start: &Instant| (self.standing)(start.elapsed().as_millis());
        let running = repeat(start, standing, |topics| subscribers.subscribe(topics), job);
        let changing = async {
            for (at, topic) in self.changes {
                tokio::time::sleep_until(start + Duration::from_millis(*at)).await;
                subscribers.notify((*topic).into());
            }
        };
        timeout(Duration::from_secs(100), futures::future::join(running, changing)).await.unwrap_err();
        received.try_iter().collect()
    }

    async fn steps(self, results: Vec<StepResult>) -> Vec<u128> {
        self.calls::<true>(results).await.into_iter().map(|(at, _)| at).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn result_of_a_step_decides_when_the_next_one_starts() {
    let results = [More, Soon, NextTick, Idle, Idle, Idle].into_iter().map(Ok).collect();
    assert_eq!(LEADER.steps(results).await, [0, 0, 100, 1000, 10_000, 20_000]);
}

#[tokio::test(start_paused = true)]
async fn only_its_own_topics_wake_a_job() {
    let case = Case { changes: &[(300, Topic::Nodes), (700, Topic::Notices)], ..LEADER };
    assert_eq!(case.steps(vec![Ok(Idle), Ok(Idle), Ok(Idle)]).await, [0, 700, 10_000]);
}

#[tokio::test(start_paused = true)]
async fn changes_during_a_step_cause_one_more_step() {
    let case = Case { step_ms: 900, changes: &[(300, Topic::Notices), (700, Topic::Notices)], ..LEADER };
    assert_eq!(case.steps(vec![Ok(Idle), Ok(Idle), Ok(Idle)]).await, [0, 900, 10_000]);
}

#[tokio::test(start_paused = true)]
async fn change_does_not_shorten_the_retry_delay() {
    let failure = || Err(Failure::warning("failed", &"injected"));
    let case = Case { changes: &[(300, Topic::Notices)], ..LEADER };
    assert_eq!(case.steps(vec![failure(), failure(), Ok(Idle)]).await, [0, 25_000, 50_000]);
}

#[tokio::test(start_paused = true)]
async fn follower_stands_by_until_it_leads_and_the_data_is_converted() {
    let standing = |ms| match ms {
        ..12_300 => Follower,
        12_300..12_350 => Converting,
        _ => Leader,
    };
    let case = Case { standing, changes: &[(12_300, Topic::Leadership)], ..LEADER };
    let calls = case.calls::<true>(vec![Ok(Idle)]).await;
    assert_eq!(calls, [(0, "stand by"), (10_000, "stand by"), (12_300, "stand by"), (12_400, "step")]);
}

#[tokio::test(start_paused = true)]
async fn former_leader_completes_its_step_but_starts_no_other() {
    let standing = |ms| if (1000..9000).contains(&ms) { Follower } else { Leader };
    let calls = Case { standing, step_ms: 3000, ..LEADER }.calls::<true>(vec![Ok(More), Ok(Idle)]).await;
    assert_eq!(calls, [(0, "step"), (3000, "stand by"), (10_000, "step")]);
}

#[tokio::test(start_paused = true)]
async fn job_without_topics_runs_only_at_its_intervals() {
    let standing = |ms| if ms < 11_000 { Follower } else { Leader };
    let case = Case { standing, changes: &[(11_000, Topic::Leadership)], ..LEADER };
    let calls = case.calls::<false>(vec![Ok(Idle), Ok(Idle)]).await;
    assert_eq!(calls, [(5000, "stand by"), (10_000, "stand by"), (15_000, "step"), (20_000, "step")]);
}

#[tokio::test(start_paused = true)]
async fn busy_job_yields_between_steps() {
    let ((calls, received), subscribers) = (channel(), Subscribers::default());
    let results = [Ok(More), Ok(More)].into();
    let job = Script::<true> { results, step_time: Duration::ZERO, observed_at: 0, calls };
    let running = repeat(Instant::now(), |_| Leader, |topics| subscribers.subscribe(topics), job);
    assert!(running.now_or_never().is_none());
    assert_eq!(received.try_iter().count(), 1);
}

#[test]
fn job_looks_more_often_as_the_due_time_nears() {
    for (due, expected) in [
        (None, Idle),
        (Some(86_400_000), NextTick),
        (Some(6001), NextTick),
        (Some(6000), Soon),
        (Some(0), Soon),
    ] {
        let progress = Progress::until_due(UnixMillis(5000), |at| due.is_some_and(|due| due <= at.0));
        assert_eq!(progress, expected, "{due:?}");
    }
}
