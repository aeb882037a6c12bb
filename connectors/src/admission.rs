//! Admission control: bounds how much work runs at once, and turns away what cannot start in time.
//!
//! A node has one [`Gate`] each for TLS handshakes, requests and password hashes, and two for each directory.
//!
//! * The concurrency limit follows the measured service time (`limit`).
//! * Waiting clients take turns, as in RFC 8290, and administrators get every other turn (`fair_queue`).
//! * A client's backlog is served newest first, because its oldest requests are about to expire. This is the "adaptive
//!   LIFO" of Ben Maurer, "Fail at Scale", ACM Queue 13(8).
//! * A request waits only until a fixed time after its arrival, so that work which starts has time to finish (`ticket`).

mod fair_queue;
mod limit;
#[cfg(test)]
mod tests;
mod ticket;

use std::ops::RangeInclusive;
use std::pin::Pin;
use std::sync::Arc;
use std::task::Poll;

use parking_lot::Mutex;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout_at};

use self::fair_queue::{FairQueue, Grant, Waiter};
use self::limit::Limit;
pub use self::ticket::{Sender, Ticket};

/// A sender's further requests displace its oldest, so that it cannot use up the node's connections. Those bound the
/// total.
const WAITERS_PER_SENDER_MAX: usize = 2048;

/// The work was not started.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TurnedAway;

/// The resource that had no capacity for a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Bottleneck {
    #[error("the directory is busy")]
    Directory,
    #[error("the node is busy with other password hashes")]
    Hashing,
}

/// Admits work to one resource.
#[derive(Clone, Debug)]
pub struct Gate(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    limit: Limit,
    running: usize,
    privileged: FairQueue,
    ordinary: FairQueue,
    was_last_privileged: bool,
    next_id: u64,
}

impl State {
    fn queue_of(&mut self, sender: Sender) -> &mut FairQueue {
        if sender.is_privileged() { &mut self.privileged } else { &mut self.ordinary }
    }

    /// Frees a slot, and fills all free ones. So there are waiters only while there is no free slot.
    fn release(&mut self, now: Instant) {
        self.running = self.running.saturating_sub(1);
        while self.running < self.limit.get() {
            let Some(waiter) = self.next_waiter(now) else { return };
            // A node that is short of CPU runs the waiter's own timer late.
            if now <= waiter.until
                && waiter
                    .grant
                    .send(Grant { at: now, concurrency: self.running + 1, found_idle: false })
                    .is_ok()
            {
                self.running += 1;
            }
        }
    }

    fn next_waiter(&mut self, now: Instant) -> Option<Waiter> {
        [!self.was_last_privileged, self.was_last_privileged].into_iter().find_map(|is_privileged| {
            let (sender, waiter) =
                if is_privileged { self.privileged.pop(now) } else { self.ordinary.pop(now) }?;
            // Started requests use up no turn, because each admitted request may bring several.
            self.was_last_privileged = is_privileged && !matches!(sender, Sender::Started(_));
            Some(waiter)
        })
    }
}

impl Gate {
    /// Creates a gate whose concurrency limit moves within `limits`.
    #[must_use]
    pub fn new(limits: RangeInclusive<usize>) -> Self {
        Self(Arc::new(Mutex::new(State {
            limit: Limit::new(limits),
            running: 0,
            privileged: FairQueue::default(),
            ordinary: FairQueue::default(),
            was_last_privileged: false,
            next_id: 0,
        })))
    }

    /// Takes a free slot, or waits for one.
    ///
    /// # Errors
    /// Fails if the ticket expires first, or if the sender's newer requests displace this one.
    pub async fn enter(&self, ticket: &Ticket) -> Result<Permit, TurnedAway> {
        self.enter_as(ticket.sender(), ticket).await
    }

    pub(crate) async fn enter_as(&self, sender: Sender, ticket: &Ticket) -> Result<Permit, TurnedAway> {
        let now = Instant::now();
        let place = {
            let mut state = self.0.lock();
            if state.running < state.limit.get() {
                state.running += 1;
                ticket.record_admission();
                return Ok(self.permit(Grant {
                    at: now,
                    concurrency: state.running,
                    found_idle: state.running == 1,
                }));
            }
            if now >= ticket.expiry() {
                return Err(TurnedAway);
            }
            let ((grant, granted), id) = (oneshot::channel(), state.next_id);
            state.next_id += 1;
            let waiter = Waiter { since: now, until: ticket.expiry(), grant };
            state.queue_of(sender).push(sender, id, waiter, WAITERS_PER_SENDER_MAX);
            Place { gate: self, sender, id, granted }
        };
        // Boxed to keep the future small for work that does not wait.
        Box::pin(place.wait(ticket)).await
    }

    fn permit(&self, grant: Grant) -> Permit {
        Permit { gate: self.clone(), grant, holds_slot: true }
    }
}

/// A place in a gate's queue.
struct Place<'a> {
    gate: &'a Gate,
    sender: Sender,
    id: u64,
    granted: oneshot::Receiver<Grant>,
}

impl Place<'_> {
    async fn wait(mut self, ticket: &Ticket) -> Result<Permit, TurnedAway> {
        ticket.begin_wait();
        let granted = timeout_at(ticket.expiry(), &mut self.granted).await;
        ticket.end_wait();
        let Ok(Ok(grant)) = granted else { return Err(TurnedAway) };
        ticket.record_admission();
        Ok(self.gate.permit(grant))
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        let mut state = self.gate.0.lock();
        state.queue_of(self.sender).remove(self.sender, self.id);
        // The waiter was cancelled just as it got a slot.
        if self.granted.try_recv().is_ok() {
            state.release(Instant::now());
        }
    }
}

/// A slot at a gate. The time until it is dropped counts as the work's service time.
#[derive(Debug)]
pub struct Permit {
    gate: Gate,
    grant: Grant,
    holds_slot: bool,
}

impl Permit {
    /// Frees the slot of work that failed because the resource has too much of it, and halves the limit.
    pub(crate) fn back_off(mut self) {
        self.holds_slot = false;
        let mut state = self.gate.0.lock();
        state.limit.halve();
        state.release(Instant::now());
    }

    /// Frees the slot while `work` waits for another resource. Takes it back at once, even beyond the limit, because
    /// work that has been admitted must not be wasted.
    pub async fn lend_during<F: Future>(&mut self, mut work: Pin<&mut F>) -> F::Output {
        if let Poll::Ready(output) = futures::poll!(work.as_mut()) {
            return output;
        }
        // Keep the slot for one round of the scheduler, so that the gate also notices a shortage of CPU time.
        tokio::task::yield_now().await;
        let lent_at = Instant::now();
        self.holds_slot = false;
        self.gate.0.lock().release(lent_at);
        let output = work.await;
        self.gate.0.lock().running += 1;
        self.holds_slot = true;
        self.grant.at += lent_at.elapsed();
        output
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        if !self.holds_slot {
            return;
        }
        let (now, mut state) = (Instant::now(), self.gate.0.lock());
        let concurrency = self.grant.concurrency.max(state.running);
        state.limit.observe(concurrency, self.grant.found_idle, now.saturating_duration_since(self.grant.at));
        state.release(now);
    }
}
