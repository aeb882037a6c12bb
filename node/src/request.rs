//! The request loop: runs the decision logic against a fixed view of the state, performs the external lookups
//! (questions) that it needs, commits the result, and retries on conflict.
//!
//! The loop is generic over the store and the connectors, so it can be tested without either. It never replies before
//! the decision is committed.
//!
//! Before it runs, a request waits behind the same user's other requests (`user_queue`), and then at the node's gate
//! ([`tessera_connectors::admission`]). A long list also needs a permit (`list_permits`).

mod contention;
mod error;
pub(crate) mod list_permits;
mod progress;
mod questions;
mod reservation;
pub(crate) mod user_queue;

use std::future::{Future, poll_fn};
use std::ops::RangeInclusive;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::future::BoxFuture;
use tessera_connectors::DeliveryError;
use tessera_connectors::admission::{Bottleneck, Gate, Permit, Sender, Ticket, TurnedAway};
use tessera_core::audit::{LoginLabels, unknown_action};
use tessera_core::configuration::Configuration;
use tessera_core::context::Request;
use tessera_core::context::dyn_request::{DynRequest, PendingReply};
use tessera_core::decide::messages::outbox::FinishDelivery;
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::decision::facts::{Answer, Caller, Question};
use tessera_core::decision::{Decision, Effect, Refusal};
use tessera_core::message::{DeliveryResult, OutgoingMessage};
use tessera_core::record::{IndexKey, Key};
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::secret::Keyring;
use tessera_core::state::StateRead;
use tessera_core::state::txn::{Outcome, Revision, Txn};
use tessera_core::time::UnixMillis;
use tessera_core::upgrade;
use tessera_core::user::TransactionId;
use tokio::time::{Instant, error::Elapsed, sleep, timeout_at};
use tracing::Span;

use self::contention::{HeldQueues, is_caused_by_guesses};
pub use self::error::{Cause, RunDefect, RunError, TaskError};
use self::list_permits::{ListLimiter, ListPermits};
use self::progress::{Evaluation, Job, RequestState};
use self::user_queue::UserQueues;
use crate::keys::keyring::NodeKeys;
use crate::telemetry::metrics::NodeMetrics;
use crate::telemetry::request_span;

/// Limit on attempts when commits keep conflicting.
const ATTEMPTS_MAX: usize = 10;
/// Timeout for a single connector call. A resolver that exceeds it is treated as unavailable.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
/// How many requests may be deciding or committing at once. The leader's queue holds twice the maximum.
pub(crate) const CONCURRENT_REQUESTS: RangeInclusive<usize> = 64..=2048;
/// A commit may run this far past the request's deadline, so that one that starts late can still succeed.
const COMMIT_GRACE: Duration = Duration::from_millis(250);
/// After this long, an administrator's request runs without its turn. A login that waits a minute for another server must
/// not keep its user from being blocked.
const ADMINISTRATOR_QUEUE_TIME: Duration = Duration::from_secs(1);
/// Polling interval while a request waits for an earlier attempt or a conversion to finish.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// The request loop's interface to the replicated store.
pub(crate) trait Replica: Sync {
    /// An immutable snapshot of the replicated state.
    type State: StateRead + Send + Sync;
    /// Returns the newest state this node has applied.
    fn view(&self) -> Arc<Self::State>;
    /// Returns a state that contains everything committed before the call.
    fn barrier(&self) -> impl Future<Output = Result<Arc<Self::State>, RunError>> + Send;
    /// Waits until this node has applied `revision`, and returns the state.
    fn wait_applied(
        &self,
        revision: Revision,
        deadline: Instant,
    ) -> impl Future<Output = Result<Arc<Self::State>, RunError>> + Send;
    /// Commits a transaction. Returns by the deadline, even if the outcome is unknown.
    fn commit(&self, txn: Txn, deadline: Instant) -> impl Future<Output = Result<Outcome, RunError>> + Send;
    /// Waits until the cluster's time is known.
    fn wait_for_time(&self) -> impl Future<Output = ()> + Send;
    /// Cluster time.
    fn now(&self) -> UnixMillis;
}

/// The request loop's interface to the connectors.
pub(crate) trait ExternalServices: Sync {
    fn answer(
        &self,
        ticket: &Ticket,
        question: &Question,
        keyring: &Keyring,
    ) -> impl Future<Output = Result<Answer, Bottleneck>> + Send;

    /// Returns when a lookup last timed out, if the resolver is down.
    fn last_outage(&self, resolver: &ResolverRef) -> Option<Instant>;

    /// Returns true if the question's resolver has a crowd, so that a late answer is no outage.
    fn is_busy(&self, question: &Question) -> bool;

    fn deliver(
        &self,
        message: &OutgoingMessage,
        keyring: &Keyring,
    ) -> impl Future<Output = DeliveryResult> + Send;
}

impl ExternalServices for tessera_connectors::Connectors {
    async fn answer(
        &self,
        ticket: &Ticket,
        question: &Question,
        keyring: &Keyring,
    ) -> Result<Answer, Bottleneck> {
        // These kinds of `Question` are handled in separate tasks, which need the request's tracing span.
        let spawns_task = matches!(question, Question::ForwardLogin { .. } | Question::ValidateYubico { .. });
        let span = spawns_task.then(request_span);
        let mut answer = pin!(self.answer_with(ticket, question, keyring));
        poll_fn(|cx| {
            let _entered = span.as_ref().map(Span::enter);
            answer.as_mut().poll(cx)
        })
        .await
    }

    fn last_outage(&self, resolver: &ResolverRef) -> Option<Instant> {
        Self::last_outage(self, resolver)
    }

    fn is_busy(&self, question: &Question) -> bool {
        Self::is_busy(self, question)
    }

    async fn deliver(&self, message: &OutgoingMessage, keyring: &Keyring) -> DeliveryResult {
        match Self::deliver(self, message, keyring).await {
            Ok(()) => DeliveryResult::Sent,
            Err(DeliveryError::Unsubscribed) => DeliveryResult::Unsubscribed,
            Err(error) => {
                let serial = &message.content.serial;
                tracing::warn!(%error, channel = message.channel.name(), serial, "failed to deliver a message");
                DeliveryResult::Failed
            }
        }
    }
}

/// Whether a request was refused, and the state that its reply is based on.
pub(crate) struct RunOutput<S> {
    pub(crate) reply: Result<(), Refusal>,
    pub(crate) state: Arc<S>,
    pub(crate) permits: ListPermits,
}

/// The dependencies of the request processing loop, apart from the request itself.
pub(crate) struct Runner<S, O> {
    pub(crate) store: S,
    pub(crate) connectors: O,
    pub(crate) keys: NodeKeys,
    pub(crate) metrics: NodeMetrics,
    /// Name of this node in the audit log.
    pub(crate) name: String,
    pub(crate) request_timeout: Duration,
    /// Always [`ANSWER_TIMEOUT`], except in tests.
    pub(crate) answer_timeout: Duration,
    pub(crate) user_queues: UserQueues,
    pub(crate) gate: Gate,
    pub(crate) list_limiter: ListLimiter,
    pub(crate) configuration: ArcSwap<Configuration>,
}

impl<S: Replica, O: ExternalServices> Runner<S, O> {
    /// Evaluates a request and commits the decision. The future is large, so it is boxed.
    pub(crate) fn run_dyn<'a>(
        &'a self,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
        arrived: Instant,
    ) -> BoxFuture<'a, Result<RunOutput<S::State>, RunError>> {
        Box::pin(self.run_job(Job::new(request, arrived), caller))
    }

    async fn run_job(&self, mut job: Job<'_>, caller: &Caller) -> Result<RunOutput<S::State>, RunError> {
        let named = caller.server.is_empty().then(|| Caller { server: self.name.clone(), ..caller.clone() });
        let caller = named.as_ref().unwrap_or(caller);
        let timer = self.metrics.request_seconds.start_timer();
        let result = self.decide_and_commit(&mut job, caller, Sender::of(caller)).await;
        timer.observe_duration();
        self.metrics.count_request(match &result {
            Ok((RunOutput { reply: Ok(()), .. }, _)) => Ok(()),
            Ok((RunOutput { reply: Err(_), .. }, _)) => Err("refused"),
            Err(error) => Err(error.label()),
        });
        if let Err(RunError::Defect(defect)) = &result {
            tracing::error!(request.action = %caller.action, error = %defect, "failed to process a request");
        }
        let (output, effects) = result?;
        for effect in effects {
            let (id, delivered) = match effect {
                Effect::Deliver(message) => (message.id.clone(), Box::pin(self.deliver(&message)).await),
                Effect::AwaitDelivery(id) => {
                    let delivered = self.was_delivered(&id).await;
                    (id, delivered)
                }
            };
            if !delivered {
                job.request.on_delivery_failure(&id);
                job.undelivered.push(id);
            }
        }
        if let Some(request) = job.challenged_login.take().and_then(|login| login.rejection(&job.undelivered))
            && let Err(error) = Box::pin(self.commit_follow_up(&request, caller)).await
        {
            tracing::warn!(%error, "failed to audit a login whose message was not sent");
        }
        Ok(output)
    }

    /// Waits until a message has left the outbox, and returns whether its challenge still exists. Returns true on
    /// timeout, because the sending node or the leader will finish the delivery.
    async fn was_delivered(&self, id: &TransactionId) -> bool {
        let deadline = Instant::now() + self.request_timeout;
        loop {
            let state = self.store.view();
            if state.record(&Key::Message(id.clone())).is_none() {
                return state.record(&Key::Challenge(id.clone())).is_some();
            }
            if Instant::now() >= deadline {
                return true;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Delivers a message and removes it from the outbox. Returns true if a provider accepted it. If this node dies
    /// first, the message stays in the outbox and the leader delivers it.
    pub(crate) async fn deliver(&self, message: &OutgoingMessage) -> bool {
        let keyring = self.keys.keyring_for(&*self.store.view());
        let result = self.connectors.deliver(message, &keyring).await;
        let caller = Caller { action: "outbox".to_owned(), server: self.name.clone(), ..Caller::default() };
        if let Err(error) =
            self.commit_follow_up(&FinishDelivery { id: message.id.clone(), result }, &caller).await
        {
            tracing::warn!(%error, "failed to remove a processed message from the outbox");
        }
        result == DeliveryResult::Sent
    }

    /// Commits the result of an effect.
    async fn commit_follow_up<R: Request<Reply = ()>>(
        &self,
        request: &R,
        caller: &Caller,
    ) -> Result<(), RunError> {
        let mut pending = PendingReply::new(request);
        self.decide_and_commit(&mut Job::new(&mut pending, Instant::now()), caller, Sender::Node)
            .await
            .map(drop)
    }

    /// Evaluates a request and commits the decision, without running its effects.
    async fn decide_and_commit(
        &self,
        job: &mut Job<'_>,
        caller: &Caller,
        sender: Sender,
    ) -> Result<(RunOutput<S::State>, Vec<Effect>), RunError> {
        let mut progress = RequestState::new(sender, job.arrived, job.timeout(self.request_timeout));
        let deadline = progress.deadline;
        let (mut queues, mut permit) = self.admit(job.request.queue_key(), caller, &mut progress).await?;
        let mut state = if job.meta.needs_read_barrier {
            Box::pin(self.latest_state(deadline)).await?
        } else {
            self.store.view()
        };
        let mut is_newest = job.meta.needs_read_barrier;
        let mut conflicts = 0;
        while conflicts < ATTEMPTS_MAX {
            if !job.meta.is_conversion && upgrade::is_pending(&*state) {
                // The conversions need a place at the gate too.
                state = permit.lend_during(Box::pin(self.converted_state(deadline)).as_mut()).await?;
            }
            // Requests that wait for a directory must not keep others from the cluster.
            let Decision { reply, txn, commits, effects, subjects } = permit
                .lend_during(pin!(self.decide_with_reservation(job, caller, &mut state, &mut progress)))
                .await?;
            let deadline = progress.deadline;
            if !commits && !is_newest {
                // Use a read barrier, since there is no commit to detect stale reads or a lost quorum.
                (state, is_newest) = (Box::pin(self.latest_state(deadline)).await?, true);
                continue;
            }
            if !commits || (job.meta.needs_read_barrier && txn.writes.is_empty() && txn.audit_rows.is_empty())
            {
                // The barrier has brought the state up to date; there is nothing to commit.
                return Ok((RunOutput { reply, state, permits: progress.permits }, effects));
            }
            debug_assert_eq!(unknown_action(&txn.audit_rows), None, "add it to the table of audit actions");
            let login = LoginLabels::from_rows(&txn.audit_rows);
            job.challenged_login =
                effects.first().and_then(|_| ChallengedLogin::from_txn(&txn)).map(Box::new);
            queues.release_unneeded(&txn);
            let outcome = self.store.commit(txn, deadline + COMMIT_GRACE).await;
            let is_too_large = matches!(outcome, Err(RunError::Defect(RunDefect::TooLarge)));
            if is_too_large && caller.administrator.is_some() && !progress.is_too_large {
                // An administrator can split the change, so decide again to report and audit the reason.
                progress.is_too_large = true;
                continue;
            }
            match outcome?.unwrap_duplicate() {
                Outcome::Committed(_) => {
                    self.metrics.count_login(login);
                    return Ok((RunOutput { reply, state, permits: progress.permits }, effects));
                }
                Outcome::Conflict(dependency, revision) => {
                    conflicts += usize::from(!is_caused_by_guesses(&dependency, !subjects.is_empty()));
                    permit
                        .lend_during(
                            Box::pin(queues.queue_after(&dependency, &self.user_queues, deadline)).as_mut(),
                        )
                        .await;
                    self.metrics.conflicts.inc();
                    state = Box::pin(self.state_after(revision, deadline)).await?;
                }
                Outcome::UnknownSession => return Err(RunError::Defect(RunDefect::Session)),
                Outcome::Duplicate(_) => return Err(RunError::OutcomeUnknown),
            }
            if Instant::now() >= deadline {
                return Err(RunError::Unavailable);
            }
        }
        Err(RunError::Busy(Cause::Contention))
    }

    /// Waits for the cluster's time, the request's turn among its user's requests, and a slot at the gate.
    async fn admit(
        &self,
        queue: Option<String>,
        caller: &Caller,
        progress: &mut RequestState,
    ) -> Result<(HeldQueues<'_>, Permit), RunError> {
        if Instant::now() > progress.latest_start() {
            return Err(RunError::Busy(Cause::Overload));
        }
        lazy_timeout_at(progress.deadline, pin!(self.store.wait_for_time()))
            .await
            .map_err(|_| RunError::Unavailable)?;
        let mut turn = None;
        if let Some(name) = queue {
            let entering = pin!(self.user_queues.enter(&name));
            if caller.administrator.is_some() {
                let limit = progress.latest_start().min(Instant::now() + ADMINISTRATOR_QUEUE_TIME);
                turn = lazy_timeout_at(limit, entering).await.ok();
            } else {
                // A request that would get its turn too late for a lookup is busy, and must not blame the resolver.
                let entered = lazy_timeout_at(progress.latest_start(), entering).await;
                turn = Some(entered.map_err(|_| RunError::Busy(Cause::Contention))?);
            }
        }
        let permit = self
            .gate
            .enter(&progress.ticket())
            .await
            .map_err(|TurnedAway| RunError::Busy(Cause::Overload))?;
        progress.record_admission();
        Ok((HeldQueues::new(turn), permit))
    }

    /// Answers a read-only request from the given state. Works without a quorum and commits nothing.
    pub(crate) fn reply_dyn<'a>(
        &'a self,
        state: &'a S::State,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Result<Result<(), Refusal>, RunError>> {
        Box::pin(async move {
            let arrived = Instant::now();
            let mut progress = RequestState::new(Sender::of(caller), arrived, self.request_timeout);
            match self.decide(&mut Job::new(request, arrived), caller, state, &mut progress).await? {
                Evaluation::Decided(decision) => Ok(decision.reply),
                Evaluation::NeedsReservation(..) => Err(RunError::Defect(RunDefect::ReadOnly)),
            }
        })
    }

    /// Returns the compiled configuration for a state, recompiling it only if it has changed.
    pub(crate) fn configuration_of(&self, state: &S::State) -> Arc<Configuration> {
        let cached = self.configuration.load();
        if cached.revision == state.index_revision(&IndexKey::Configuration) {
            return Arc::clone(&cached);
        }
        let fresh = Arc::new(Configuration::load(state));
        // A request running against an older state must not replace a newer cached configuration that other requests
        // are about to use.
        if fresh.revision > cached.revision {
            self.configuration.store(fresh.clone());
        }
        fresh
    }

    async fn latest_state(&self, deadline: Instant) -> Result<Arc<S::State>, RunError> {
        timeout_at(deadline, self.store.barrier()).await.map_err(|_| RunError::Unavailable)?
    }

    async fn converted_state(&self, deadline: Instant) -> Result<Arc<S::State>, RunError> {
        while Instant::now() < deadline {
            sleep(POLL_INTERVAL).await;
            if !upgrade::is_pending(&*self.store.view()) {
                return self.latest_state(deadline).await;
            }
        }
        Err(RunError::Unavailable)
    }

    /// Returns a state that includes the conflicting change. If the record was deleted, there is no revision to wait
    /// for (`revision` is 0), so this falls back to a read barrier.
    async fn state_after(&self, revision: Revision, deadline: Instant) -> Result<Arc<S::State>, RunError> {
        if revision == Revision(0) {
            return self.latest_state(deadline).await;
        }
        timeout_at(deadline, self.store.wait_applied(revision, deadline))
            .await
            .map_err(|_| RunError::Unavailable)?
    }
}

/// Like [`timeout_at`], but avoids creating a timer if the future is ready immediately.
async fn lazy_timeout_at<F: Future>(deadline: Instant, mut work: Pin<&mut F>) -> Result<F::Output, Elapsed> {
    match futures::poll!(work.as_mut()) {
        Poll::Ready(done) => Ok(done),
        Poll::Pending => timeout_at(deadline, work).await,
    }
}

#[cfg(test)]
mod tests;
