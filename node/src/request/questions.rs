//! Runs the decision logic, and fetches an answer for each question that it asks.
//!
//! A question that is turned away is answered as an outage, so that the decision shows what depends on it. A flood must
//! change no verdict, so that decision is discarded and the request is busy. A wrong guess is never discarded, or an
//! attacker could guess for free during a flood.

use std::pin::pin;
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tessera_connectors::admission::{Bottleneck, Ticket};
use tessera_core::context::Context;
use tessera_core::decide::decide_dyn;
use tessera_core::decision::facts::{Answer, Caller, Facts, LongList, Question};
use tessera_core::decision::{Refusal, Step};
use tessera_core::secret::Keyring;
use tessera_core::state::StateRead as _;
use tessera_raft::concurrency::blocking::run_blocking;
use tokio::time::{Instant, timeout};

use super::progress::{Asked, Evaluation, Job, RequestState, extra_time};
use super::{ExternalServices, Replica, RunDefect, RunError, Runner, lazy_timeout_at};
use crate::keys::entropy;

/// If fewer than this many questions are pending, an answer that could decide the login causes the request to be
/// re-evaluated without waiting for the other answers. More questions at once are a batch, such as an import's.
const EAGER_RETRY_LIMIT: usize = 32;
/// How long a request that can do without a resolver waits for it while it is down, in case it is back.
pub(super) const DOWN_RESOLVER_WAIT: Duration = Duration::from_millis(250);

/// What a decision has found out about the request's credentials.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Finding {
    Nothing,
    Success,
    WrongGuess,
}

impl Finding {
    fn of(cx: &Context<'_>) -> Self {
        if cx.audit.success || cx.issues_challenge() {
            Self::Success
        } else if cx.login.has_wrong_guess() {
            Self::WrongGuess
        } else {
            Self::Nothing
        }
    }
}

impl<S: Replica, O: ExternalServices> Runner<S, O> {
    /// Runs the decision logic to completion. A question that is still pending at the deadline is answered as
    /// unavailable.
    pub(super) async fn decide(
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
            let facts =
                Facts { now, entropy: &entropy, keyring: &keyring, caller, answers: &progress.answers };
            let mut finding = Finding::Nothing;
            let mut handler = |cx: &mut Context<'_>| {
                let result = job.request.decide(cx);
                finding = Finding::of(cx);
                result?;
                if progress.is_too_large { Err(Refusal::too_large().into()) } else { Ok(()) }
            };
            let mut decide = || decide_dyn(state, configuration.clone(), facts, job.meta, &mut handler);
            let started = job.meta.needs_read_barrier.then(Instant::now);
            let step = if progress.permits.holds_any() { run_blocking(decide) } else { decide() };
            // Exclude compute time from the timeout, or a list that is slow to build would always time out.
            progress.deadline += started.map_or(Duration::ZERO, |started| started.elapsed());
            let questions = match (step, progress.bottleneck()) {
                // An administrator's list names the resolvers that it lacks.
                (Step::Done(decision), _)
                    if finding == Finding::Success && caller.administrator.is_some() =>
                {
                    return Ok(Evaluation::Decided(decision));
                }
                // The input may be right for another token, or the name may also exist in the busy resolver.
                (Step::Done(_), Some(_)) if finding != Finding::Nothing && progress.ask_again() => continue,
                (Step::Done(_), Some(bottleneck))
                    if finding != Finding::WrongGuess && !progress.has_sent_otp() =>
                {
                    return Err(RunError::Busy(bottleneck.into()));
                }
                (Step::Done(decision), _) => return Ok(Evaluation::Decided(decision)),
                (Step::Defect(defect), _) => return Err(defect.into()),
                (Step::Ask(questions), _) => questions,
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
            let (until, is_bulk) = (progress.answer_deadline(), questions.len() > EAGER_RETRY_LIMIT);
            let is_single = questions.len() == 1 && pending.is_empty() && !progress.permits.holds_any();
            for question in questions {
                if pending.contains(&question) {
                    continue;
                }
                if progress.answers.len() + pending.len() >= job.meta.questions_max {
                    return Err(RunError::Defect(RunDefect::TooManyQuestions));
                }
                let ticket = progress.ticket_for(&question, is_bulk);
                // Fast path: a typical login needs only one connector call at a time.
                if is_single {
                    progress.record(self.ask(question, ticket, &keyring, max_wait, until).await);
                } else {
                    pending.push(question.clone());
                    in_flight
                        .get_or_insert_with(FuturesUnordered::new)
                        .push(self.ask(question, ticket, &keyring, max_wait, until));
                }
            }
            if let Some(in_flight) = in_flight.as_mut().filter(|_| !is_single) {
                Box::pin(self.collect_answers(in_flight, &mut pending, progress)).await;
            }
        }
    }

    /// Waits for answers until it is worth deciding again.
    async fn collect_answers(
        &self,
        in_flight: &mut FuturesUnordered<impl Future<Output = Asked>>,
        pending: &mut Vec<Question>,
        progress: &mut RequestState,
    ) {
        let is_bulk = pending.len() > EAGER_RETRY_LIMIT;
        loop {
            let Ok(next) = timeout(DOWN_RESOLVER_WAIT, in_flight.next()).await else {
                if !pending.iter().all(|question| self.may_skip(question, progress, is_bulk)) {
                    continue;
                }
                in_flight.clear();
                for question in pending.drain(..) {
                    let answer = Answer::Unavailable("the server is not responding".to_owned());
                    self.metrics.count_question(&question, Some(&answer), DOWN_RESOLVER_WAIT);
                    progress.answers.push((question, answer));
                }
                return;
            };
            let Some(asked) = next else { return };
            pending.retain(|other| *other != asked.question);
            let may_decide = can_decide_login_alone(&asked.question)
                && !(is_bulk && matches!(asked.question, Question::UserByLogin { .. }));
            progress.record(asked);
            // Re-evaluate early only if few questions remain. Otherwise an import, which looks up many users, would
            // be re-evaluated after every lookup.
            if may_decide && pending.len() < EAGER_RETRY_LIMIT {
                return;
            }
        }
    }

    /// Returns true if the request need not wait for a resolver that is down.
    fn may_skip(&self, question: &Question, progress: &RequestState, is_bulk: bool) -> bool {
        let last_outage = question.reads_from().and_then(|resolver| self.connectors.last_outage(resolver));
        last_outage.is_some_and(|timed_out| {
            if progress.permits.holds_any() {
                // Lists take turns. If each waited for its own timeout, they would hold up those of other resolvers.
                timed_out > progress.arrived
            } else {
                !is_bulk && matches!(question, Question::UserByLogin { .. }) && progress.has_found_user()
            }
        })
    }

    /// Waiting for a permit does not count towards the deadline.
    async fn acquire_permit(&self, list: LongList, progress: &mut RequestState) -> Result<(), RunError> {
        let started = Instant::now();
        self.list_limiter.acquire(list, &mut progress.permits).await?;
        progress.deadline += started.elapsed();
        Ok(())
    }

    /// Time in a queue extends both limits, so that a server is never blamed for this node's backlog.
    async fn ask(
        &self,
        question: Question,
        ticket: Ticket,
        keyring: &Keyring,
        max_wait: Duration,
        until: Instant,
    ) -> Asked {
        let queried_at = Instant::now();
        let usual_limit = until.min(queried_at + max_wait + extra_time(&question));
        // Nothing can stand in for a hash, so it gets all of the request's time.
        let limit = || (if ticket.is_hashing() { until } else { usual_limit }) + ticket.waited();
        let answer = {
            let mut call = pin!(self.connectors.answer(&ticket, &question, keyring));
            let mut deadline = usual_limit;
            loop {
                match lazy_timeout_at(deadline, call.as_mut()).await {
                    Ok(answer) => break Some(answer),
                    Err(_) if limit() > deadline => deadline = limit(),
                    Err(_) => break None,
                }
            }
        };
        let is_out_of_time = answer.is_none() && usual_limit == until;
        let answer = answer.unwrap_or_else(|| {
            if ticket.is_hashing() {
                return Err(Bottleneck::Hashing);
            }
            if ticket.was_admitted() && self.connectors.is_busy(&question) {
                return Err(Bottleneck::Directory);
            }
            let elapsed = usual_limit.saturating_duration_since(queried_at).as_millis();
            Ok(Answer::Unavailable(format!("timed out after {elapsed} ms")))
        });
        self.metrics.count_question(
            &question,
            answer.as_ref().ok().filter(|_| !is_out_of_time),
            queried_at.elapsed(),
        );
        Asked { question, ticket, answer, cut_short_since: is_out_of_time.then_some(queried_at) }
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
