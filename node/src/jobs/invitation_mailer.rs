//! On the leader, sends the emails for invitation jobs. All progress is replicated, so a new leader can resume each
//! job.
//!
//! It commits a batch of links, sends the emails and commits the results, so its successor resends the same links. Jobs
//! bypass the outbox, which drops undeliverable messages.

use std::collections::VecDeque;
use std::time::Duration;

use futures::future::join_all;
use tessera_core::decide::rollout::sending::{Delivery, PrepareBatch, RecordDeliveries, due_jobs};
use tessera_core::message::Urgency;
use tokio::time::{Instant, sleep};

use crate::jobs::background_mail::{BATCH_TIME_MAX, deliver};
use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::{MAX_BACKGROUND_EMAILS, Node};

const AUDIT_ACTION: &str = "admin/invite";
/// Limit on attempts to commit a batch's results. If all attempts fail, the batch is sent again.
const COMMIT_ATTEMPTS_MAX: usize = 10;

#[derive(Default)]
pub(crate) struct InvitationMailer {
    /// The jobs that are still to get a batch in this round. They take turns, so a failing job blocks no other.
    waiting: VecDeque<u32>,
}

impl LeaderJob for InvitationMailer {
    const INTERVAL: Duration = Duration::from_millis(200);
    const RETRY_DELAY: Duration = Duration::from_secs(1);

    async fn step(&mut self, node: &Node) -> StepResult {
        if self.waiting.is_empty() {
            self.waiting = due_jobs(&*node.store().view(), node.store().now()).into();
        }
        let Some(job) = self.waiting.pop_front() else { return Ok(Progress::Idle) };
        advance(node, job).await.map_err(|error| {
            tracing::warn!(job, %error, "failed to advance an invitation job, will retry");
            Failure
        })?;
        Ok(Progress::More)
    }

    fn stand_by(&mut self) {
        self.waiting.clear();
    }
}

async fn advance(node: &Node, job: u32) -> Result<(), JobError> {
    let Some(batch) = node.run_internal(AUDIT_ACTION, PrepareBatch { job }).await?? else { return Ok(()) };
    let mut request = RecordDeliveries { batch: batch.id, results: Vec::new() };
    let started = Instant::now();
    for emails in batch.emails.chunks(MAX_BACKGROUND_EMAILS) {
        let results = join_all(emails.iter().map(|(_, email)| deliver(node, email, Urgency::Bulk))).await;
        let must_pause = results.iter().any(Delivery::pauses_job);
        request.results.extend(emails.iter().map(|(position, _)| *position).zip(results));
        if must_pause || started.elapsed() > BATCH_TIME_MAX || !node.is_leader() {
            break;
        }
    }
    for _ in 1..COMMIT_ATTEMPTS_MAX {
        if let Ok(reply) = node.run_internal(AUDIT_ACTION, request.clone()).await {
            return Ok(reply?);
        }
        sleep(InvitationMailer::RETRY_DELAY).await;
    }
    Ok(node.run_internal(AUDIT_ACTION, request).await??)
}
