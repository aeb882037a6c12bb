//! The loop that runs each of the leader's jobs. It waits for leadership and for work, and retries failures.

#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::time::UnixMillis;
use tessera_core::upgrade;
use tessera_raft::cluster::{Subscription, Topic, Topics};
use tessera_raft::concurrency::ticks::{SWEEP, TICK, next_tick};
use tokio::task::yield_now;
use tokio::time::sleep;

use crate::node::Node;

/// The pause after [`Progress::Soon`].
const SHORT_PAUSE: Duration = Duration::from_millis(100);

/// Work that only the leader does. `N` lets the loop be tested without a cluster.
pub(crate) trait LeaderJob<N = Node>: Send {
    /// The changes that start a step, as a change of leadership does. A step that causes one is followed by another, so a
    /// step without work must write nothing. A job without topics takes its steps only at its intervals.
    const TOPICS: &[Topic] = &[];
    /// The longest pause after [`Progress::Idle`]; a multiple of [`TICK`].
    const INTERVAL: Duration = SWEEP;
    /// The pause after a failed step. No change shortens it.
    const RETRY_DELAY: Duration = Self::INTERVAL;

    /// Does the work that is due. Losing leadership does not cancel a step, so that it can record what it has done.
    fn step(&mut self, node: &N) -> impl Future<Output = StepResult> + Send;

    /// Runs instead of the step on the other nodes. Drops whatever another leader would make stale.
    fn stand_by(&mut self) {}

    /// Runs on every node before the check for leadership, for example to update a metric.
    fn observe(&mut self, _node: &N) {}
}

pub(crate) type StepResult = Result<Progress, Failure>;
pub(crate) type JobError = Box<dyn std::error::Error + Send + Sync>;

/// When the next step starts, unless a change starts it earlier.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    /// Nothing more is due.
    Idle,
    /// The job watches something that reports no change, such as a clock or a peer.
    NextTick,
    /// Work is about to be due or possible.
    Soon,
    /// More work may be due, so the next step follows at once.
    More,
}

impl Progress {
    /// Waits for work that is due at a cluster time. That time can jump, so the job does not sleep through a long wait.
    pub(crate) fn until_due(now: UnixMillis, is_due_at: impl Fn(UnixMillis) -> bool) -> Self {
        if !is_due_at(UnixMillis(u64::MAX)) {
            Self::Idle
        } else if is_due_at(now.plus_seconds(TICK.as_secs())) {
            Self::Soon
        } else {
            Self::NextTick
        }
    }
}

/// A failed step that has been logged, either by a constructor or by the job, with fields of its own.
pub(crate) struct Failure;

impl Failure {
    /// Logs a failure that is routine, as during an election, or that has already been reported.
    pub(crate) fn debug(message: &str, error: &dyn Display) -> Self {
        tracing::debug!(%error, "{message}");
        Self
    }

    pub(crate) fn warning(message: &str, error: &dyn Display) -> Self {
        tracing::warn!(%error, "{message}");
        Self
    }

    /// Logs a failure that lasts until an operator acts.
    pub(crate) fn error(message: &str, error: &dyn Display) -> Self {
        tracing::error!(%error, "{message}");
        Self
    }
}

#[derive(PartialEq, Eq)]
enum Standing {
    Follower,
    /// The node leads, but the stored data is being converted.
    Converting,
    Leader,
}

fn standing(node: &Node) -> Standing {
    if !node.is_leader() {
        Standing::Follower
    } else if upgrade::is_pending(&*node.store().view()) {
        Standing::Converting
    } else {
        Standing::Leader
    }
}

/// Runs a job, starting from its default state.
pub(crate) fn run<Job: LeaderJob + Default + 'static>(node: Node) -> BoxFuture<'static, ()> {
    let store = node.store().clone();
    Box::pin(repeat(node, standing, move |topics| store.subscribe(topics), Job::default()))
}

async fn repeat<N, Job: LeaderJob<N>>(
    node: N,
    standing: impl Fn(&N) -> Standing,
    subscribe: impl FnOnce(Topics) -> Subscription,
    mut job: Job,
) {
    let align = async || {
        if Job::TOPICS.is_empty() {
            next_tick(Job::INTERVAL).await;
        }
    };
    align().await;
    let mut changes = subscribe(Topics::from(Job::TOPICS).with(Topic::Leadership));
    loop {
        job.observe(&node);
        let standing = standing(&node);
        let pause = if standing == Standing::Leader {
            match job.step(&node).await {
                Ok(Progress::Idle) => next_tick(Job::INTERVAL),
                Ok(Progress::NextTick) => next_tick(TICK),
                Ok(Progress::Soon) => sleep(SHORT_PAUSE),
                Ok(Progress::More) => {
                    // A job whose steps never wait must still be stoppable.
                    yield_now().await;
                    continue;
                }
                Err(Failure) => {
                    sleep(Job::RETRY_DELAY).await;
                    continue;
                }
            }
        } else {
            job.stand_by();
            if standing == Standing::Converting { sleep(SHORT_PAUSE) } else { next_tick(SWEEP) }
        };
        tokio::select! {
            () = changes.changed() => align().await,
            () = pause => {}
        }
    }
}
