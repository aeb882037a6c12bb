//! On the leader, sends the queued notices about token changes.

use std::time::Duration;

use tessera_core::decide::messages::notice_queue::{
    FinishNotices, NoticeResult, PrepareNotices, due_notices, queue_len,
};
use tessera_core::decide::rollout::sending::Delivery;
use tokio::time::{Instant, sleep, sleep_until};

use crate::jobs::background_mail::{BATCH_TIME_MAX, deliver};
use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::Node;

const AUDIT_ACTION: &str = "notice/send";

#[derive(Default)]
pub(crate) struct NoticeMailer;

impl LeaderJob for NoticeMailer {
    const INTERVAL: Duration = Duration::from_millis(200);
    const RETRY_DELAY: Duration = Duration::from_secs(5);

    async fn step(&mut self, node: &Node) -> StepResult {
        let store = node.store();
        if queue_len(&*store.view()) == 0 || due_notices(&*store.view(), store.now()).is_empty() {
            return Ok(Progress::Idle);
        }
        send_batch(node)
            .await
            .map_err(|error| Failure::warning("failed to process queued notices, will retry", &error))?;
        Ok(Progress::More)
    }

    fn observe(&mut self, node: &Node) {
        let queued = queue_len(&*node.store().view());
        node.metrics().notices_queued.set(queued.try_into().unwrap_or(i64::MAX));
    }
}

async fn send_batch(node: &Node) -> Result<(), JobError> {
    let interval = Duration::from_secs(60) / node.configuration().settings.notices_per_minute();
    let (mut results, mut next_batch_at) = (FinishNotices::default(), Instant::now());
    let batch = node.run_internal(AUDIT_ACTION, PrepareNotices).await??;
    let started = Instant::now();
    for (id, email) in batch {
        let result = match email {
            Err(result) => result,
            Ok(_) if started.elapsed() > BATCH_TIME_MAX || !node.is_leader() => break,
            Ok(email) => {
                next_batch_at += interval;
                match deliver(node, &email, id.urgency()).await {
                    Delivery::Sent => NoticeResult::Sent,
                    Delivery::Rejected(error) => NoticeResult::Failed(error),
                    Delivery::OverBudget(_) => NoticeResult::OverBudget,
                    Delivery::Unclear { error, .. } | Delivery::ServerUnavailable(error) => {
                        NoticeResult::Deferred(error)
                    }
                }
            }
        };
        let label = match &result {
            NoticeResult::Sent => "sent",
            NoticeResult::Skipped => "skipped",
            NoticeResult::Deferred(_) | NoticeResult::OverBudget => "deferred",
            NoticeResult::Failed(_) => "failed",
        };
        node.metrics().notices.with_label_values(&[label]).inc();
        results.0.push((id, result));
    }
    // Sending on without recording the results would repeat the same emails for as long as commits fail.
    while let Err(error) = node.run_internal(AUDIT_ACTION, results.clone()).await {
        if !node.is_leader() {
            return Err(error.into());
        }
        sleep(NoticeMailer::RETRY_DELAY).await;
    }
    sleep_until(next_batch_at).await;
    Ok(())
}
