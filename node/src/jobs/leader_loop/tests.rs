use std::collections::VecDeque;
use std::sync::mpsc::{Sender, channel};

use futures::FutureExt as _;
use tokio::time::{Instant, advance, timeout};

use super::Progress::{Idle, More};
use super::*;

/// A job whose "node" is the time at which the test started. Reports each call with its second on the paused clock.
struct Script {
    results: VecDeque<StepResult>,
    step_time: Duration,
    observed_at: u64,
    calls: Sender<(u64, &'static str)>,
}

impl LeaderJob<Instant> for Script {
    const INTERVAL: Duration = Duration::from_secs(10);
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
        self.observed_at = start.elapsed().as_secs();
    }
}

async fn calls(
    is_leader: fn(&Instant) -> bool,
    step_seconds: u64,
    results: Vec<StepResult>,
) -> Vec<(u64, &'static str)> {
    let (calls, received) = channel();
    let step_time = Duration::from_secs(step_seconds);
    let job = Script { results: results.into(), step_time, observed_at: 0, calls };
    timeout(Duration::from_secs(1000), repeat(Instant::now(), is_leader, job)).await.unwrap_err();
    received.try_iter().collect()
}

#[tokio::test(start_paused = true)]
async fn interval_counts_from_the_end_of_a_step() {
    assert_eq!(calls(|_| true, 3, vec![Ok(Idle), Ok(Idle)]).await, [(10, "step"), (23, "step")]);
}

#[tokio::test(start_paused = true)]
async fn more_work_is_done_at_once() {
    let calls = calls(|_| true, 0, vec![Ok(More), Ok(More), Ok(Idle), Ok(Idle)]).await;
    assert_eq!(calls, [(10, "step"), (10, "step"), (10, "step"), (20, "step")]);
}

#[tokio::test(start_paused = true)]
async fn failed_step_is_retried_after_the_retry_delay() {
    let failure = || Err(Failure::warning("failed", &"injected"));
    let calls = calls(|_| true, 0, vec![failure(), failure(), Ok(Idle), Ok(Idle)]).await;
    assert_eq!(calls, [(10, "step"), (35, "step"), (60, "step"), (70, "step")]);
}

#[tokio::test(start_paused = true)]
async fn follower_stands_by_until_it_leads() {
    let calls = calls(|start| start.elapsed().as_secs() > 25, 0, vec![Ok(Idle)]).await;
    assert_eq!(calls, [(10, "stand by"), (20, "stand by"), (30, "step")]);
}

#[tokio::test(start_paused = true)]
async fn former_leader_completes_its_step_but_starts_no_other() {
    let calls =
        calls(|start| !(11..20).contains(&start.elapsed().as_secs()), 3, vec![Ok(More), Ok(Idle)]).await;
    assert_eq!(calls, [(10, "step"), (13, "stand by"), (23, "step")]);
}

#[tokio::test(start_paused = true)]
async fn busy_job_yields_between_steps() {
    let mut job = Box::pin(calls(|_| true, 0, vec![Ok(More), Ok(More)]));
    assert!(job.as_mut().now_or_never().is_none());
    advance(Duration::from_secs(11)).await;
    assert!(job.as_mut().now_or_never().is_none());
    assert_eq!(job.await, [(11, "step"), (11, "step")]);
}
