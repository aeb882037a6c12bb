//! The loop that runs each of the leader's jobs. It waits for leadership, polls, and logs and retries failures.

#[cfg(test)]
mod tests;

use std::fmt::Display;
use std::time::Duration;

use futures::future::BoxFuture;
use tessera_core::upgrade;
use tokio::task::yield_now;
use tokio::time::sleep;

use crate::node::Node;

/// Work that only the leader does. `N` lets the loop be tested without a cluster.
pub(crate) trait LeaderJob<N = Node>: Send {
    /// The pause before the first step, after [`Progress::Idle`], and between checks for leadership.
    const INTERVAL: Duration;
    /// The pause after a failed step.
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

pub(crate) enum Progress {
    /// Nothing more is due.
    Idle,
    /// More work may be due, so the next step follows at once.
    More,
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

/// Runs a job, starting from its default state. It waits while the stored data is being converted.
pub(crate) fn run<Job: LeaderJob + Default + 'static>(node: Node) -> BoxFuture<'static, ()> {
    let is_leader = |node: &Node| node.is_leader() && !upgrade::is_pending(&*node.store().view());
    Box::pin(repeat(node, is_leader, Job::default()))
}

async fn repeat<N, Job: LeaderJob<N>>(node: N, is_leader: fn(&N) -> bool, mut job: Job) {
    sleep(Job::INTERVAL).await;
    loop {
        job.observe(&node);
        let result = if is_leader(&node) {
            job.step(&node).await
        } else {
            job.stand_by();
            Ok(Progress::Idle)
        };
        match result {
            Ok(Progress::Idle) => sleep(Job::INTERVAL).await,
            // A job whose steps never wait must still be stoppable.
            Ok(Progress::More) => yield_now().await,
            Err(Failure) => sleep(Job::RETRY_DELAY).await,
        }
    }
}
