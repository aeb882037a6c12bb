//! The request loop: runs the decision logic against a fixed view of the state, performs the external lookups
//! (questions) that it needs, commits the result, and retries on conflict.
//!
//! The loop is generic over the store and the connectors, so it can be tested without either. It never replies before
//! the decision is committed.
//!
//! Before it runs, a request may wait behind the same user's other requests (`user_queue`), or for one of the permits
//! for long lists (`list_permits`).

mod contention;
mod error;
mod job;
pub(crate) mod list_permits;
mod reservation;
mod slow_questions;
pub(crate) mod user_queue;

use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use arc_swap::ArcSwap;
use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tessera_core::audit::{LoginLabels, unknown_action};
use tessera_core::configuration::Configuration;
use tessera_core::context::dyn_request::{DynRequest, PendingReply};
use tessera_core::context::{Context, Request};
use tessera_core::decide::decide_dyn;
use tessera_core::decide::messages::outbox::FinishDelivery;
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::decision::facts::{Answer, Caller, Facts, LongList, Question};
use tessera_core::decision::reservation::Reservation;
use tessera_core::decision::{Decision, Effect, Refusal, Step};
use tessera_core::message::OutgoingMessage;
use tessera_core::record::{IndexKey, Key};
use tessera_core::secret::Keyring;
use tessera_core::state::StateRead;
use tessera_core::state::txn::{Outcome, Revision, Txn};
use tessera_core::time::UnixMillis;
use tessera_core::user::TransactionId;
use tessera_raft::concurrency::blocking::run_blocking;
use tokio::time::{Instant, error::Elapsed, sleep, timeout_at};
use tracing::Span;

use self::contention::{HeldQueues, is_caused_by_guesses};
pub use self::error::{RunDefect, RunError};
use self::job::Job;
use self::list_permits::{ListLimiter, ListPermits};
use self::slow_questions::{extra_time, is_failed_hash, sends_credential};
use self::user_queue::UserQueues;
use crate::keys::entropy;
use crate::keys::keyring::NodeKeys;
use crate::telemetry::metrics::NodeMetrics;
use crate::telemetry::request_span;

/// Limit on attempts when commits keep conflicting.
const ATTEMPTS_MAX: usize = 10;
/// Timeout for a single connector call. A resolver that exceeds it is treated as unavailable.
pub(crate) const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);
/// Time reserved for the commit, capped at a tenth of the request timeout. Answers that arrive later are ignored, and
/// the decision is made and committed without them.
const COMMIT_RESERVE: Duration = Duration::from_millis(500);
/// If fewer than this many questions are pending, an answer that could decide the login causes the request to be
/// re-evaluated without waiting for the other answers.
const EAGER_RETRY_LIMIT: usize = 32;
/// A commit may run this far past the request's deadline, so that one that starts late can still succeed.
const COMMIT_GRACE: Duration = Duration::from_millis(250);
/// Polling interval while a request waits for an earlier attempt to finish.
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
    fn answer(&self, question: &Question, keyring: &Keyring) -> impl Future<Output = Answer> + Send;

    /// Delivers a message. Returns true if a provider accepted it.
    fn deliver(&self, message: &OutgoingMessage, keyring: &Keyring) -> impl Future<Output = bool> + Send;
}

impl ExternalServices for tessera_connectors::Connectors {
    async fn answer(&self, question: &Question, keyring: &Keyring) -> Answer {
        // These kinds of `Question` are handled in separate tasks, which need the request's tracing span.
        let spawns_task = matches!(question, Question::ForwardLogin { .. } | Question::ValidateYubico { .. });
        let span = spawns_task.then(request_span);
        let mut answer = pin!(Self::answer(self, question, keyring));
        poll_fn(|cx| {
            let _entered = span.as_ref().map(Span::enter);
            answer.as_mut().poll(cx)
        })
        .await
    }

    async fn deliver(&self, message: &OutgoingMessage, keyring: &Keyring) -> bool {
        match Self::deliver(self, message, keyring).await {
            Ok(()) => true,
            Err(error) => {
                let serial = &message.content.serial;
                tracing::warn!(%error, channel = message.channel.name(), serial, "failed to deliver a message");
                false
            }
        }
    }
}

enum Evaluation {
    Decided(Decision<()>),
    /// See [`Question::Reserve`].
    NeedsReservation(Box<Reservation>, Vec<Question>),
}

/// A committed decision whose effects have not run yet.
struct CommittedDecision<S> {
    reply: Result<(), Refusal>,
    effects: Vec<Effect>,
    state: Arc<S>,
    permits: ListPermits,
}

/// Whether a request was refused, and the state that its reply is based on.
pub(crate) struct RunOutput<S> {
    pub(crate) reply: Result<(), Refusal>,
    pub(crate) state: Arc<S>,
    pub(crate) permits: ListPermits,
}

/// The state of a request that is kept across attempts.
struct RequestState {
    deadline: Instant,
    commit_reserve: Duration,
    /// How much the deadline has been extended to allow for slow external queries.
    extension: Duration,
    /// Time spent behind the user's other requests, until it is added to the deadline.
    queued: Duration,
    reservation_wait: Duration,
    answers: Vec<(Question, Answer)>,
    permits: ListPermits,
    /// Whether an earlier attempt produced a transaction that the log does not accept.
    is_too_large: bool,
}

impl RequestState {
    fn new(max_wait: Duration) -> Self {
        Self {
            deadline: Instant::now() + max_wait,
            commit_reserve: COMMIT_RESERVE.min(max_wait / 10),
            extension: Duration::ZERO,
            queued: Duration::ZERO,
            reservation_wait: Duration::ZERO,
            answers: Vec::new(),
            permits: ListPermits::default(),
            is_too_large: false,
        }
    }

    /// Extends the deadline for the slowest question so far. Extensions do not add up, so the total stays bounded.
    fn extend_for(&mut self, questions: &[Question]) {
        let needed = questions.iter().map(extra_time).fold(self.extension, Duration::max);
        self.deadline += needed - self.extension;
        self.extension = needed;
        // A guess that is sent without time for its answer would look like an outage, and count as no failure.
        if questions.iter().any(sends_credential) {
            self.deadline += std::mem::take(&mut self.queued);
        }
    }

    fn answer_deadline(&self) -> Instant {
        self.deadline - self.commit_reserve
    }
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
    pub(crate) list_limiter: ListLimiter,
    pub(crate) configuration: ArcSwap<Configuration>,
}

impl<S: Replica, O: ExternalServices> Runner<S, O> {
    /// Evaluates a request and commits the decision. The future is large, so it is boxed.
    pub(crate) fn run_dyn<'a>(
        &'a self,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Result<RunOutput<S::State>, RunError>> {
        Box::pin(self.run_job(Job::new(request), caller))
    }

    async fn run_job(&self, mut job: Job<'_>, caller: &Caller) -> Result<RunOutput<S::State>, RunError> {
        let named = caller.server.is_empty().then(|| Caller { server: self.name.clone(), ..caller.clone() });
        let caller = named.as_ref().unwrap_or(caller);
        let timer = self.metrics.request_seconds.start_timer();
        let result = self.decide_and_commit(&mut job, caller).await;
        timer.observe_duration();
        self.metrics.count_request(match &result {
            Ok(CommittedDecision { reply: Ok(()), .. }) => Ok(()),
            Ok(CommittedDecision { reply: Err(_), .. }) => Err("refused"),
            Err(error) => Err(error.label()),
        });
        if let Err(RunError::Defect(defect)) = &result {
            tracing::error!(request.action = %caller.action, error = %defect, "failed to process a request");
        }
        let CommittedDecision { reply, effects, state, permits } = result?;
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
        Ok(RunOutput { reply, state, permits })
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
        let sent = self.connectors.deliver(message, &keyring).await;
        let caller = Caller { action: "outbox".to_owned(), server: self.name.clone(), ..Caller::default() };
        if let Err(error) =
            self.commit_follow_up(&FinishDelivery { id: message.id.clone(), sent }, &caller).await
        {
            tracing::warn!(%error, "failed to remove a processed message from the outbox");
        }
        sent
    }

    /// Commits the result of an effect.
    async fn commit_follow_up<R: Request<Reply = ()>>(
        &self,
        request: &R,
        caller: &Caller,
    ) -> Result<(), RunError> {
        self.decide_and_commit(&mut Job::new(&mut PendingReply::new(request)), caller).await.map(drop)
    }

    /// Evaluates a request and commits the decision, without running its effects.
    async fn decide_and_commit(
        &self,
        job: &mut Job<'_>,
        caller: &Caller,
    ) -> Result<CommittedDecision<S::State>, RunError> {
        let mut progress = RequestState::new(job.timeout(self.request_timeout));
        let deadline = progress.deadline;
        lazy_timeout_at(deadline, pin!(self.store.wait_for_time()))
            .await
            .map_err(|_| RunError::Unavailable)?;
        let queued_at = Instant::now();
        // A request that would get its turn too late for a lookup is busy, and must not blame the resolver.
        let last_turn = progress.answer_deadline() - progress.commit_reserve;
        let mut queues = self.enter_queue(job.request.queue_key(), last_turn).await?;
        progress.queued = queued_at.elapsed();
        let mut state = if job.meta.needs_read_barrier {
            Box::pin(self.latest_state(deadline)).await?
        } else {
            self.store.view()
        };
        let mut is_newest = job.meta.needs_read_barrier;
        let mut conflicts = 0;
        while conflicts < ATTEMPTS_MAX {
            let Decision { reply, txn, commits, effects, subjects } =
                self.decide_with_reservation(job, caller, &mut state, &mut progress).await?;
            let deadline = progress.deadline;
            if !commits && !is_newest {
                // Use a read barrier, since there is no commit to detect stale reads or a lost quorum.
                (state, is_newest) = (Box::pin(self.latest_state(deadline)).await?, true);
                continue;
            }
            if !commits || (job.meta.needs_read_barrier && txn.writes.is_empty() && txn.audit_rows.is_empty())
            {
                // The barrier has brought the state up to date; there is nothing to commit.
                return Ok(CommittedDecision { reply, effects, state, permits: progress.permits });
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
                    return Ok(CommittedDecision { reply, effects, state, permits: progress.permits });
                }
                Outcome::Conflict(dependency, revision) => {
                    conflicts += usize::from(!is_caused_by_guesses(&dependency, !subjects.is_empty()));
                    Box::pin(queues.queue_after(&dependency, &self.user_queues, deadline)).await;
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
        Err(RunError::Busy)
    }

    async fn enter_queue(&self, name: Option<String>, deadline: Instant) -> Result<HeldQueues<'_>, RunError> {
        let Some(name) = name else { return Ok(HeldQueues::new(None)) };
        let guard = lazy_timeout_at(deadline, pin!(self.user_queues.enter(&name))).await;
        Ok(HeldQueues::new(Some(guard.map_err(|_| RunError::Busy)?)))
    }

    /// Answers a read-only request from the given state. Works without a quorum and commits nothing.
    pub(crate) fn reply_dyn<'a>(
        &'a self,
        state: &'a S::State,
        request: &'a mut dyn DynRequest,
        caller: &'a Caller,
    ) -> BoxFuture<'a, Result<Result<(), Refusal>, RunError>> {
        Box::pin(async move {
            let mut progress = RequestState::new(self.request_timeout);
            match self.decide(&mut Job::new(request), caller, state, &mut progress).await? {
                Evaluation::Decided(decision) => Ok(decision.reply),
                Evaluation::NeedsReservation(..) => Err(RunError::Defect(RunDefect::ReadOnly)),
            }
        })
    }

    /// Runs the decision logic to completion, fetching an `Answer` for each `Question` that it asks. A question that is
    /// still pending at the deadline is answered as unavailable.
    async fn decide(
        &self,
        job: &mut Job<'_>,
        caller: &Caller,
        state: &S::State,
        progress: &mut RequestState,
    ) -> Result<Evaluation, RunError> {
        let (configuration, keyring) = (self.configuration_of(state), self.keys.keyring_for(state));
        let entropy = entropy::decision_seed().map_err(|error| RunError::Defect(error.into()))?;
        let now = self.store.now().max(state.time());
        let max_wait = job.timeout(self.answer_timeout);
        let (mut in_flight, mut pending) = (None, Vec::new());
        loop {
            let answers = &progress.answers;
            if answers.iter().any(is_failed_hash) {
                return Err(RunError::Busy);
            }
            let facts = Facts { now, entropy: &entropy, keyring: &keyring, caller, answers };
            let mut handler = |cx: &mut Context<'_>| {
                job.request.decide(cx)?;
                if progress.is_too_large { Err(Refusal::too_large().into()) } else { Ok(()) }
            };
            let mut decide = || decide_dyn(state, configuration.clone(), facts, job.meta, &mut handler);
            let started = job.meta.needs_read_barrier.then(Instant::now);
            let step = if progress.permits.holds_any() { run_blocking(decide) } else { decide() };
            // Exclude compute time from the timeout, or a list that is slow to build would always time out.
            progress.deadline += started.map_or(Duration::ZERO, |started| started.elapsed());
            let questions = match step {
                Step::Done(decision) => return Ok(Evaluation::Decided(decision)),
                Step::Defect(defect) => return Err(defect.into()),
                Step::Ask(questions) => questions,
            };
            if let [Question::Reserve { reservation, questions }] = questions.as_slice() {
                return Ok(Evaluation::NeedsReservation(reservation.clone(), questions.clone()));
            }
            if let [Question::ListPermit { list, .. }] = questions.as_slice() {
                self.acquire_permit(*list, progress).await?;
                progress.answers.extend(questions.into_iter().map(|permit| (permit, Answer::Loaded)));
                continue;
            }
            progress.extend_for(&questions);
            let until = progress.answer_deadline();
            // Fast path: a typical login needs only one connector call.
            if let [question] = questions.as_slice()
                && pending.is_empty()
                && progress.answers.len() < job.meta.questions_max
            {
                let answer = self.ask(question, &keyring, max_wait, until).await;
                progress.answers.extend(questions.into_iter().zip([answer]));
                continue;
            }
            let in_flight = in_flight.get_or_insert_with(FuturesUnordered::new);
            for question in questions {
                if pending.contains(&question) {
                    continue;
                }
                if progress.answers.len() + pending.len() >= job.meta.questions_max {
                    return Err(RunError::Defect(RunDefect::TooManyQuestions));
                }
                pending.push(question.clone());
                let keyring = &keyring;
                in_flight.push(async move {
                    let answer = self.ask(&question, keyring, max_wait, until).await;
                    (question, answer)
                });
            }
            let is_bulk = pending.len() > EAGER_RETRY_LIMIT;
            while let Some((question, answer)) = in_flight.next().await {
                pending.retain(|other| *other != question);
                let may_decide = can_decide_login_alone(&question)
                    && !(is_bulk && matches!(question, Question::UserByLogin { .. }));
                progress.answers.push((question, answer));
                // Re-evaluate early only if few questions remain. Otherwise an import, which looks up many users, would
                // be re-evaluated after every lookup.
                if may_decide && pending.len() < EAGER_RETRY_LIMIT {
                    break;
                }
            }
        }
    }

    /// Waiting for a permit does not count towards the deadline.
    async fn acquire_permit(&self, list: LongList, progress: &mut RequestState) -> Result<(), RunError> {
        let started = Instant::now();
        self.list_limiter.acquire(list, &mut progress.permits).await.map_err(|_| RunError::Busy)?;
        progress.deadline += started.elapsed();
        Ok(())
    }

    async fn ask(
        &self,
        question: &Question,
        keyring: &Keyring,
        max_wait: Duration,
        until: Instant,
    ) -> Answer {
        let queried_at = Instant::now();
        let limit = until.min(queried_at + max_wait + extra_time(question));
        let answer = lazy_timeout_at(limit, pin!(self.connectors.answer(question, keyring))).await;
        let none = || {
            let elapsed = limit.saturating_duration_since(queried_at).as_millis();
            Answer::Unavailable(format!("timed out after {elapsed} ms"))
        };
        let answer = if limit < until { Some(answer.unwrap_or_else(|_| none())) } else { answer.ok() };
        self.metrics.count_question(question, answer.as_ref(), queried_at.elapsed());
        answer.unwrap_or_else(none)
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

/// Returns true if the answer to this question alone may decide a login, even if other servers are down. This applies
/// when an upstream server accepts the login, or when a resolver finds the administrator.
const fn can_decide_login_alone(question: &Question) -> bool {
    matches!(
        question,
        Question::ForwardLogin { .. }
            | Question::ValidateYubico { .. }
            | Question::CheckPassword { .. }
            | Question::VerifyForeignHash { .. }
            | Question::UserByLogin { .. }
            | Question::UserGroups { .. }
            | Question::GroupIsReadable { .. }
            | Question::GroupIsHidden { .. }
            | Question::PasswordFingerprint { .. }
    )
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
