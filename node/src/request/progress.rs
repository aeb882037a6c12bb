//! What a request keeps across attempts: its deadlines, its answers, and its standing at the gates.

use std::time::Duration;

use tessera_connectors::admission::{Bottleneck, Sender, Ticket};
use tessera_core::context::dyn_request::{DynRequest, RequestMeta};
use tessera_core::decide::messages::undelivered_login::ChallengedLogin;
use tessera_core::decision::Decision;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::decision::reservation::Reservation;
use tessera_core::user::TransactionId;
use tokio::time::Instant;

use super::list_permits::ListPermits;

/// Timeout for a request that fetches long lists from resolvers, and for each resolver query that the request makes.
const LONG_LIST_TIMEOUT: Duration = Duration::from_secs(60);
/// Time reserved for the commit, capped at a tenth of the request timeout. Answers that arrive later are ignored, and
/// the decision is made and committed without them.
const COMMIT_RESERVE: Duration = Duration::from_millis(500);
/// Each lookup in a batch has its own timeout, so only a resolver that keeps answering can use this time.
const TIME_PER_USER: Duration = Duration::from_millis(50);
/// The most extra time for reading many users.
const LISTING_TIME: Duration = Duration::from_secs(20);

pub(super) enum Evaluation {
    Decided(Decision<()>),
    /// See [`Question::Reserve`].
    NeedsReservation(Box<Reservation>, Vec<Question>),
}

pub(super) struct Job<'a> {
    pub(super) request: &'a mut dyn DynRequest,
    pub(super) meta: RequestMeta,
    pub(super) arrived: Instant,
    /// Collects the challenges whose messages could not be delivered.
    pub(super) undelivered: Vec<TransactionId>,
    /// Set if the outcome of a login depends on the delivery of its messages.
    pub(super) challenged_login: Option<Box<ChallengedLogin>>,
}

impl<'a> Job<'a> {
    pub(super) fn new(request: &'a mut dyn DynRequest, arrived: Instant) -> Self {
        Self { meta: request.meta(), request, arrived, undelivered: Vec::new(), challenged_login: None }
    }

    pub(super) fn timeout(&self, usual: Duration) -> Duration {
        if self.meta.needs_long_timeout { usual.max(LONG_LIST_TIMEOUT) } else { usual }
    }
}

/// A question and what became of it.
pub(super) struct Asked {
    pub(super) question: Question,
    pub(super) ticket: Ticket,
    pub(super) answer: Result<Answer, Bottleneck>,
    /// When the question was asked, if the request's deadline ended it.
    pub(super) cut_short_since: Option<Instant>,
}

/// The most valuable work that has been done for a request.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    New,
    LookedUp,
    PasswordChecked,
}

impl Stage {
    const fn of(question: &Question) -> Self {
        if checks_password(question) { Self::PasswordChecked } else { Self::LookedUp }
    }
}

pub(super) struct RequestState {
    sender: Sender,
    pub(super) arrived: Instant,
    timeout: Duration,
    stage: Stage,
    /// The questions that were turned away, as positions in `answers`.
    turned_away: Vec<(usize, Bottleneck)>,
    has_asked_again: bool,
    pub(super) deadline: Instant,
    /// How much the deadline has been extended to allow for slow external queries.
    extension: Duration,
    /// The longest time that a question has waited in a queue since the last round of questions began.
    round_wait: Duration,
    /// Time from the arrival to the admission, until it is added to the deadline.
    queued: Duration,
    pub(super) reservation_wait: Duration,
    pub(super) answers: Vec<(Question, Answer)>,
    pub(super) permits: ListPermits,
    /// Whether an earlier attempt produced a transaction that the log does not accept.
    pub(super) is_too_large: bool,
}

impl RequestState {
    pub(super) fn new(sender: Sender, arrived: Instant, timeout: Duration) -> Self {
        Self {
            sender,
            arrived,
            timeout,
            stage: Stage::New,
            turned_away: Vec::new(),
            has_asked_again: false,
            deadline: arrived + timeout,
            extension: Duration::ZERO,
            round_wait: Duration::ZERO,
            queued: Duration::ZERO,
            reservation_wait: Duration::ZERO,
            answers: Vec::new(),
            permits: ListPermits::default(),
            is_too_large: false,
        }
    }

    /// Returns a ticket that leaves the second half of the timeout for the work itself.
    pub(super) fn ticket(&self) -> Ticket {
        Ticket::new(self.sender, self.arrived + self.timeout / 2)
    }

    /// A request that needs a second lookup or password check goes first, or the first would have been for nothing.
    pub(super) fn ticket_for(&self, question: &Question, is_bulk: bool) -> Ticket {
        let is_started = self.stage >= Stage::of(question);
        let ticket = if is_started {
            Ticket::new(self.sender.started(), self.arrived + self.timeout)
        } else {
            self.ticket()
        };
        if is_bulk { ticket.in_bulk() } else { ticket }
    }

    /// Returns the last moment at which a request can start and still have time for a lookup.
    pub(super) fn latest_start(&self) -> Instant {
        self.answer_deadline() - self.commit_reserve()
    }

    pub(super) fn record_admission(&mut self) {
        self.queued = self.arrived.elapsed();
    }

    /// Extends the deadline for the slowest question so far. Extensions do not add up, so the total stays bounded.
    pub(super) fn extend_for(&mut self, questions: &[Question]) {
        let needed = questions.iter().map(extra_time).fold(self.extension, Duration::max);
        self.deadline += needed - self.extension;
        (self.extension, self.round_wait) = (needed, Duration::ZERO);
        // A guess that is sent without time for its answer would look like an outage, and count as no failure.
        if questions.iter().any(sends_credential) {
            self.deadline += std::mem::take(&mut self.queued);
        }
    }

    pub(super) fn record(&mut self, Asked { question, ticket, mut answer, cut_short_since }: Asked) {
        // Questions that were asked together have waited together.
        let waited = ticket.waited();
        self.deadline += waited.saturating_sub(self.round_wait);
        self.round_wait = self.round_wait.max(waited);
        // A directory is not to blame for time that the request spent in queues or on calls that were answered.
        let has_outage = || {
            self.answers
                .iter()
                .any(|(_, answer)| matches!(answer, Answer::Unavailable(_) | Answer::ResolverFailed(_)))
        };
        let began_late = cut_short_since.is_some_and(|asked| asked > self.arrived + self.commit_reserve());
        if began_late && ticket.was_admitted() && !has_outage() {
            answer = answer.and(Err(Bottleneck::Directory));
        }
        let answer = match answer {
            Ok(answer) => {
                if ticket.was_admitted() {
                    self.stage = self.stage.max(Stage::of(&question));
                }
                answer
            }
            Err(bottleneck) => {
                self.turned_away.push((self.answers.len(), bottleneck));
                Answer::Unavailable(bottleneck.to_string())
            }
        };
        self.answers.push((question, answer));
    }

    /// Returns what turned a question away, if anything did.
    pub(super) fn bottleneck(&self) -> Option<Bottleneck> {
        self.turned_away.first().map(|(_, bottleneck)| *bottleneck)
    }

    /// Forgets the questions that were turned away, so that they are asked again with priority. Returns false if that has
    /// already been tried.
    pub(super) fn ask_again(&mut self) -> bool {
        if std::mem::replace(&mut self.has_asked_again, true) {
            return false;
        }
        for (position, _) in self.turned_away.drain(..).rev() {
            self.answers.remove(position);
        }
        self.stage = Stage::PasswordChecked;
        true
    }

    pub(super) fn has_found_user(&self) -> bool {
        self.answers
            .iter()
            .any(|answered| matches!(answered, (Question::UserByLogin { .. }, Answer::User(Some(_)))))
    }

    /// Returns true if another server may have consumed the OTP, so that the request cannot simply be repeated.
    pub(super) fn has_sent_otp(&self) -> bool {
        self.answers.iter().any(|(question, _)| question.consumes_otp())
    }

    fn commit_reserve(&self) -> Duration {
        COMMIT_RESERVE.min(self.timeout / 10)
    }

    pub(super) fn answer_deadline(&self) -> Instant {
        self.deadline - self.commit_reserve()
    }
}

/// Extra time for verifying a foreign hash, whose cost another server has chosen.
const FOREIGN_HASH_TIME: Duration = Duration::from_secs(10);

/// Returns how much time a question gets in addition to the usual timeouts.
pub(super) fn extra_time(question: &Question) -> Duration {
    if let Question::ForwardLogin { login, .. } = question {
        Duration::from_secs(login.timeout_seconds.unwrap_or(0))
    } else if let Question::UsersById { user_ids, .. } = question {
        LISTING_TIME.min(TIME_PER_USER.saturating_mul(u32::try_from(user_ids.len()).unwrap_or(u32::MAX)))
    } else if matches!(question, Question::SearchUsers { terms, .. } if terms.is_empty())
        || matches!(question, Question::TestResolver { .. })
    {
        LISTING_TIME
    } else if matches!(question, Question::VerifyForeignHash { .. }) {
        FOREIGN_HASH_TIME
    } else {
        Duration::ZERO
    }
}

/// Returns true if a question may let another server judge a password or an OTP.
const fn sends_credential(question: &Question) -> bool {
    question.consumes_otp() || matches!(question, Question::CheckPassword { .. })
}

const fn checks_password(question: &Question) -> bool {
    matches!(
        question,
        Question::CheckPassword { .. }
            | Question::VerifyForeignHash { .. }
            | Question::VerifyPasswordHash { .. }
    )
}
