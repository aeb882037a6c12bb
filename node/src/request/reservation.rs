//! Acquires a [`Reservation`], or waits for the attempt that holds it.
//!
//! An attempt commits a reservation before it sends an OTP to another server, so that its retries do not send the OTP
//! again.

use std::sync::Arc;
use std::time::Duration;

use tessera_core::decision::Decision;
use tessera_core::decision::facts::{Answer, Caller, Question, held_reservation};
use tessera_core::decision::reservation::Reservation;
use tessera_core::state::StateRead as _;
use tessera_core::state::txn::Outcome;
use tokio::time::{Instant, sleep};

use super::progress::{Evaluation, Job, RequestState};
use super::{COMMIT_GRACE, Cause, ExternalServices, POLL_INTERVAL, Replica, RunDefect, RunError, Runner};

/// After a longer wait, a slow server's answer could arrive after the HTTP timeout, so the client has to retry.
const TAKEOVER_WAIT_MAX: Duration = Duration::from_secs(10);

impl<S: Replica, O: ExternalServices> Runner<S, O> {
    /// Like [`Self::decide`]. Advances `state` if another attempt at the same login came first.
    pub(super) async fn decide_with_reservation(
        &self,
        job: &mut Job<'_>,
        caller: &Caller,
        state: &mut Arc<S::State>,
        progress: &mut RequestState,
    ) -> Result<Decision<()>, RunError> {
        loop {
            match self.decide(job, caller, state, progress).await? {
                Evaluation::NeedsReservation(reservation, questions) => {
                    *state = Box::pin(self.reserve(reservation, questions, state.clone(), progress)).await?;
                }
                Evaluation::Decided(mut decision) => {
                    if let Some(reservation) = held_reservation(&progress.answers) {
                        reservation.release(&mut decision.txn);
                    }
                    return Ok(decision);
                }
            }
        }
    }

    /// Returns the state in which to decide again. Answers the question only if this request now holds the reservation.
    async fn reserve(
        &self,
        reservation: Box<Reservation>,
        questions: Vec<Question>,
        state: Arc<S::State>,
        progress: &mut RequestState,
    ) -> Result<Arc<S::State>, RunError> {
        if progress.reservation_wait > TAKEOVER_WAIT_MAX {
            return Err(RunError::Busy(Cause::Contention));
        }
        let (started, now) = (Instant::now(), self.store.now().max(state.time()));
        let state = if let Some(expiry) = reservation.expiry(&*state).filter(|expiry| *expiry > now) {
            let until = started + Duration::from_millis(expiry.0 - now.0);
            while Instant::now() < until && reservation.expiry(&*self.store.view()) == Some(expiry) {
                sleep(POLL_INTERVAL).await;
            }
            self.store.view()
        } else {
            progress.extend_for(&questions);
            let lifetime = (progress.deadline + COMMIT_GRACE).saturating_duration_since(started);
            let txn = reservation.acquire(&*state, now, now.plus_seconds(lifetime.as_secs() + 1));
            let deadline = started + self.request_timeout;
            match self.store.commit(txn, deadline).await?.unwrap_duplicate() {
                Outcome::Committed(_) => {
                    progress.answers.push((Question::Reserve { reservation, questions }, Answer::Loaded));
                    state
                }
                Outcome::Conflict(_, revision) => self.state_after(revision, deadline).await?,
                Outcome::UnknownSession => return Err(RunError::Defect(RunDefect::Session)),
                Outcome::Duplicate(_) => return Err(RunError::OutcomeUnknown),
            }
        };
        // The other server still gets its full time.
        progress.deadline += started.elapsed();
        progress.reservation_wait += started.elapsed();
        Ok(state)
    }
}
