//! On the leader, sends invitations and notices within each provider's budget.

use std::collections::VecDeque;
use std::time::Duration;

use futures::future::join_all;
use tessera_connectors::{Concern, FailureKind, ProviderFailure};
use tessera_core::configuration::fields::provider::BACKGROUND_PER_DAY;
use tessera_core::decide::mail_budget::{Budget, CountEmail};
use tessera_core::decide::messages::notice_queue::{
    FinishNotices, NoticeResult, PrepareNotices, due_notices, queue_len,
};
use tessera_core::decide::messages::outbox::DELIVERY_TIMEOUT_SECONDS;
use tessera_core::decide::rollout::sending::{Delivery, PrepareBatch, RecordDeliveries, due_jobs};
use tessera_core::decision::facts::{Answer, ProviderTest, Question};
use tessera_core::message::{OutgoingMessage, ProviderRef, Urgency};
use tessera_core::record::Channel;
use tessera_raft::cluster::Topic;
use tokio::time::{Instant, sleep, sleep_until};

use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::{MAX_BACKGROUND_EMAILS, Node};

const INVITE_ACTION: &str = "admin/invite";
/// Limit on attempts to commit a batch's results. If all attempts fail, the batch is sent again.
const COMMIT_ATTEMPTS_MAX: usize = 10;
const NOTICE_ACTION: &str = "notice/send";
/// A batch ends after this time, so that a small budget delays neither a cancellation nor a more urgent notice.
const BATCH_TIME_MAX: Duration = Duration::from_secs(5);

/// Sends the emails for invitation jobs. All progress is replicated, so a new leader can resume each job.
///
/// It commits a batch of links, sends the emails and commits the results, so its successor resends the same links. Jobs
/// bypass the outbox, which drops undeliverable messages.
#[derive(Default)]
pub(crate) struct InvitationMailer {
    /// The jobs that are still to get a batch in this round. They take turns, so a failing job blocks no other.
    waiting: VecDeque<u32>,
}

impl LeaderJob for InvitationMailer {
    const TOPICS: &[Topic] = &[Topic::InvitationJobs];
    const RETRY_DELAY: Duration = Duration::from_secs(1);

    async fn step(&mut self, node: &Node) -> StepResult {
        let store = node.store();
        if self.waiting.is_empty() {
            self.waiting = due_jobs(&*store.view(), store.now()).into();
        }
        let Some(job) = self.waiting.pop_front() else {
            return Ok(Progress::until_due(store.now(), |at| !due_jobs(&*store.view(), at).is_empty()));
        };
        send_invitations(node, job).await.map_err(|error| {
            tracing::warn!(job, %error, "failed to advance an invitation job, will retry");
            Failure
        })?;
        Ok(Progress::More)
    }

    fn stand_by(&mut self) {
        self.waiting.clear();
    }
}

async fn send_invitations(node: &Node, job: u32) -> Result<(), JobError> {
    let Some(batch) = node.run_internal(INVITE_ACTION, PrepareBatch { job }).await?? else { return Ok(()) };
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
        if let Ok(reply) = node.run_internal(INVITE_ACTION, request.clone()).await {
            return Ok(reply?);
        }
        sleep(InvitationMailer::RETRY_DELAY).await;
    }
    Ok(node.run_internal(INVITE_ACTION, request).await??)
}

/// Sends the queued notices about token changes.
#[derive(Default)]
pub(crate) struct NoticeMailer;

impl LeaderJob for NoticeMailer {
    const TOPICS: &[Topic] = &[Topic::Notices];
    const RETRY_DELAY: Duration = Duration::from_secs(5);

    async fn step(&mut self, node: &Node) -> StepResult {
        let store = node.store();
        let is_due_at = |at| !due_notices(&*store.view(), at).is_empty();
        if !is_due_at(store.now()) {
            return Ok(Progress::until_due(store.now(), is_due_at));
        }
        send_notices(node)
            .await
            .map_err(|error| Failure::warning("failed to process queued notices, will retry", &error))?;
        Ok(Progress::More)
    }

    fn observe(&mut self, node: &Node) {
        let queued = queue_len(&*node.store().view());
        node.metrics().notices_queued.set(queued.try_into().unwrap_or(i64::MAX));
    }
}

async fn send_notices(node: &Node) -> Result<(), JobError> {
    let interval = Duration::from_secs(60) / node.configuration().settings.notices_per_minute();
    let (mut results, mut next_batch_at) = (FinishNotices::default(), Instant::now());
    let batch = node.run_internal(NOTICE_ACTION, PrepareNotices).await??;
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
    while let Err(error) = node.run_internal(NOTICE_ACTION, results.clone()).await {
        if !node.is_leader() {
            return Err(error.into());
        }
        sleep(NoticeMailer::RETRY_DELAY).await;
    }
    sleep_until(next_batch_at).await;
    Ok(())
}

/// The result tells the caller whether to retry.
async fn deliver(node: &Node, email: &OutgoingMessage, urgency: Urgency) -> Delivery {
    let keyring = node.keyring();
    let mut attempts = node.connectors().delivery_attempts(email);
    let (mut failures, mut untried) =
        (Vec::new(), Delivery::ServerUnavailable("no email provider is reachable".to_owned()));
    while let Some(provider) = attempts.provider() {
        let (name, budget) = (&provider.name, Budget::of(provider, &keyring));
        let mut lock =
            if budget == Budget::default() { None } else { Some(node.inner.mail_pacer.lock(name).await) };
        let exhausted_until =
            budget.exhausted_until(&*node.store().view(), name, urgency, node.store().now());
        if let Some(until) = exhausted_until {
            let (key, until) = (BACKGROUND_PER_DAY.key, until.format("%F %H:%M UTC"));
            untried = Delivery::OverBudget(format!(
                "the daily budget of provider {name} ({key}) is used up until {until}"
            ));
            attempts.skip();
            continue;
        }
        if let Some(lock) = &mut lock {
            lock.pace(budget.per_minute).await;
        }
        let _permit = node.inner.background_mail_permits.acquire().await;
        if let Err(failure) =
            attempts.send(provider, &keyring, Duration::from_secs(DELIVERY_TIMEOUT_SECONDS)).await
        {
            failures.push((provider, failure));
            continue;
        }
        if budget.per_day > 0
            && let Err(error) = node.run_internal("outbox", CountEmail(name.clone())).await
        {
            tracing::warn!(%error, provider = %name, "failed to count an email against the daily budget");
        }
        return Delivery::Sent;
    }
    for (provider, failure) in &mut failures {
        tracing::warn!(error = %failure, serial = email.content.serial, "failed to send an invitation or notice");
        // A working server can hang or disconnect because of one address, which must not block a job.
        if failure.kind == FailureKind::Unreachable && is_reachable(node, provider).await {
            (failure.concern, failure.is_repeated) = (Concern::Unclear, true);
        }
    }
    // The narrowest error decides, or a broken backup provider would make every bad address look like an outage.
    failures
        .iter()
        .map(|(_, failure)| failure)
        .max_by_key(|failure| failure.concern)
        .map_or(untried, classify)
}

fn classify(failure: &ProviderFailure) -> Delivery {
    let error = failure.to_string();
    match failure.concern {
        Concern::Account => Delivery::ServerUnavailable(error),
        Concern::Unclear => Delivery::Unclear { error, is_repeated: failure.is_repeated },
        Concern::Recipient => Delivery::Rejected(error),
    }
}

async fn is_reachable(node: &Node, provider: &ProviderRef) -> bool {
    let _permit = node.inner.background_mail_permits.acquire().await;
    let test = Question::TestProvider { channel: Channel::Email, provider: provider.clone(), content: None };
    let answer = node.connectors().answer(&test, &node.keyring()).await;
    matches!(answer, Answer::ProviderTested(ProviderTest { problem: None, .. }))
}
