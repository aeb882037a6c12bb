//! The leader's proposal queue, which batches commands into log entries.
//!
//! The next batch fills while one is in flight, so batches are small when idle and large under load. For this to work,
//! the batcher must acquire the permit to send a batch before it drains the queue.
//!
//! Within one site, only one batch is in flight. A second would barely reduce latency but halve the batch size, and
//! each batch costs every node an fsync and several messages. Across sites, the round-trip time dominates, so batches
//! are pipelined (see `round_trip.rs`).

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use openraft::ServerState;
use tokio::sync::{Semaphore, SemaphorePermit, mpsc, oneshot};
use tokio::time::{sleep, timeout};

use crate::concurrency::coalescing_queue::{PushError, Reader, WakeGuard, Writer, queue};
use crate::diagnostics::fault_injection::{self, Step};
use crate::diagnostics::histogram::{BatchSizes, Latency};
use crate::format::batch::{Batch, CommandReply};
use crate::format::codec;
use crate::format::format_level::COMPRESSION_LEVEL;
use crate::format::type_config::{BatchReply, Payload};
use crate::proto;
use crate::proto::forward_reply::Reply;
use crate::replica::cluster_time::Clock;
use crate::replica::raft_handle::{Raft, wait_until};
use crate::replica::readiness::Health;
use crate::replica::round_trip::IN_FLIGHT_MAX;
use crate::replica::supervisor::spawn_critical;

/// Commands beyond this limit are rejected, which provides backpressure under overload.
pub(crate) const QUEUE_CAPACITY: usize = 4096;
const MAX_BATCH_COMMANDS: usize = 1000;
/// Size limit for a batch. A single larger command is still accepted.
const MAX_BATCH_BYTES: usize = 128 * 1024;
/// Smaller batches mean that the cluster has CPU time to spare, so a pause would only add latency.
const PAUSE_FROM_COMMANDS: usize = 8;
/// Clients in the same site are back within this time, however slow the disk or the link is.
const PAUSE_MAX: Duration = Duration::from_millis(4);
/// Tokio rounds a sleep up by this much, which on a fast machine is as long as a whole batch takes.
const TIMER_TICK: Duration = Duration::from_millis(1);

/// After this timeout, the outcome of a batch is reported as unknown.
const BATCH_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a batch waits for a new leader to commit its first entry.
const FIRST_COMMIT_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a deposed leader waits for the new leader to commit or discard a batch.
const STEP_DOWN_GRACE: Duration = Duration::from_millis(200);

/// The "not leader" reply. It carries no leader hint, because every node learns the leader from Raft.
pub(crate) const NOT_LEADER: Reply = Reply::NotLeader(proto::NotLeader { leader: 0 });

#[derive(Clone, Debug)]
pub(crate) enum BatchOutcome {
    /// The command was applied.
    Reply(CommandReply),
    /// Not proposed: this node is not the leader, or has lost its quorum.
    NotLeader,
    /// Not proposed: the queue is full.
    Busy,
    /// The command may already have been applied, or may be applied later.
    Unknown,
}

/// Delivers the result of a proposal to its submitter.
#[derive(Debug)]
pub(crate) enum Responder {
    /// The result goes to a task on this node.
    Local(oneshot::Sender<BatchOutcome>),
    /// The reply goes to another node, through that node's forwarding stream.
    Stream { id: u64, replies: mpsc::Sender<proto::ForwardReply> },
}

impl Responder {
    fn is_abandoned(&self) -> bool {
        match self {
            Self::Local(sender) => sender.is_closed(),
            Self::Stream { replies, .. } => replies.is_closed(),
        }
    }

    pub(crate) fn send(self, outcome: BatchOutcome) {
        match self {
            Self::Local(sender) => drop(sender.send(outcome)),
            Self::Stream { id, replies } => {
                let reply = match outcome {
                    BatchOutcome::Reply(reply) => codec::encode_plain(&reply)
                        .map_or(Reply::Unknown(true), |bytes| Reply::Result(bytes.into())),
                    BatchOutcome::NotLeader => NOT_LEADER,
                    BatchOutcome::Busy => Reply::Busy(true),
                    BatchOutcome::Unknown => Reply::Unknown(true),
                };
                // If the peer is not reading, drop the reply. The peer will retry with the same ID.
                let _ = replies.try_send(proto::ForwardReply { id, reply: Some(reply) });
            }
        }
    }
}

#[derive(Debug)]
struct Proposal {
    command: Bytes,
    responder: Responder,
}

#[derive(Debug, Default)]
pub(crate) struct BatchCounters {
    pub(crate) bytes: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) unknown_outcomes: AtomicU64,
    pub(crate) latency: Latency,
    pub(crate) sizes: BatchSizes,
}

/// Handle for submitting commands to the proposal queue.
#[derive(Clone, Debug)]
pub(crate) struct Batcher {
    queue: Arc<Writer<Proposal>>,
    /// Each batch in flight holds a permit.
    permits: Arc<Semaphore>,
    pub(crate) counters: Arc<BatchCounters>,
}

/// A weak reference to the proposal queue.
#[derive(Debug)]
pub(crate) struct Backlog(Weak<Writer<Proposal>>);

impl Backlog {
    /// Returns true if commands are queued for the next entry.
    pub(crate) fn has_pending(&self) -> bool {
        self.0.upgrade().is_some_and(|queue| queue.len() > 0)
    }
}

impl Batcher {
    /// Spawns the worker. Must be called on the Raft runtime.
    pub(crate) fn start(raft: &Raft, clock: Arc<Clock>, health: Arc<Health>) -> Self {
        let (queue, proposals) = queue(QUEUE_CAPACITY);
        let permits = Arc::new(Semaphore::new(IN_FLIGHT_MAX.into()));
        let counters = Arc::new(BatchCounters::default());
        let worker = Worker {
            raft: raft.clone(),
            clock,
            health,
            proposals,
            permits: permits.clone(),
            counters: counters.clone(),
        };
        spawn_critical(raft, worker.run());
        Self { queue: Arc::new(queue), permits, counters }
    }

    /// Queues a command, or replies `Busy` immediately. Dropping the returned guard wakes the worker.
    pub(crate) fn submit(&self, command: Bytes, responder: Responder) -> Option<WakeGuard<'_>> {
        match self.queue.push(Proposal { command, responder }) {
            Ok(wake_guard) => return Some(wake_guard),
            Err(PushError::Full(proposal)) => {
                self.counters.refused.fetch_add(1, Ordering::Relaxed);
                proposal.responder.send(BatchOutcome::Busy);
            }
            // The node is stopping.
            Err(PushError::Closed(proposal)) => proposal.responder.send(BatchOutcome::NotLeader),
        }
        None
    }

    /// Queues a command and waits for its result.
    pub(crate) async fn propose(&self, command: Bytes) -> BatchOutcome {
        let (sender, result) = oneshot::channel();
        if let Some(wake_guard) = self.submit(command, Responder::Local(sender)) {
            wake_guard.wake_after_yield().await;
        }
        result.await.unwrap_or(BatchOutcome::Unknown)
    }

    /// Waits for in-flight batches and blocks new ones until the permit is dropped. Commands are still queued.
    pub(crate) async fn pause(&self) -> Option<SemaphorePermit<'_>> {
        self.permits.acquire_many(IN_FLIGHT_MAX.into()).await.ok()
    }

    pub(crate) fn queued(&self) -> usize {
        self.queue.len()
    }

    pub(crate) fn backlog(&self) -> Backlog {
        Backlog(Arc::downgrade(&self.queue))
    }
}

struct Worker {
    raft: Raft,
    clock: Arc<Clock>,
    health: Arc<Health>,
    proposals: Reader<Proposal>,
    permits: Arc<Semaphore>,
    counters: Arc<BatchCounters>,
}

impl Worker {
    async fn run(self) {
        let mut in_flight = FuturesUnordered::new();
        let (mut last_started, mut last_len, mut idle_interval) = (Instant::now(), 0, Duration::ZERO);
        loop {
            let interval =
                if in_flight.is_empty() { Some(idle_interval) } else { self.health.entry_interval() };
            tokio::select! {
                biased;
                Some(()) = in_flight.next() => {
                    let took = last_started.elapsed();
                    idle_interval = took + pause_after(last_len, took);
                }
                permit = self.next_permit(last_started + interval.unwrap_or_default()), if interval.is_some() => {
                    let Some(permit) = permit else { break };
                    last_started = Instant::now();
                    let batch = self.take_batch();
                    last_len = batch.len();
                    in_flight.push(self.propose(batch, permit));
                }
            }
        }
        in_flight.count().await;
    }

    /// Waits until commands are queued and a batch may be sent. Returns `None` on shutdown.
    async fn next_permit(&self, not_before: Instant) -> Option<SemaphorePermit<'_>> {
        if !self.proposals.wait_non_empty().await {
            return None;
        }
        let pause = not_before.saturating_duration_since(Instant::now());
        if !pause.is_zero() {
            sleep(pause).await;
        }
        let permit = self.permits.acquire().await.ok()?;
        // Wait for clock synchronization, because a node elected right after startup may have the wrong time.
        self.clock.wait_synced().await;
        // After the timeout, the batch is rejected and its submitters retry.
        let _ = timeout(FIRST_COMMIT_TIMEOUT, self.raft.wait_for_first_commit()).await;
        Some(permit)
    }

    /// Dequeues up to one batch of commands, dropping those whose submitter has gone away.
    fn take_batch(&self) -> Vec<Proposal> {
        let mut batch =
            self.proposals.take(MAX_BATCH_COMMANDS, MAX_BATCH_BYTES, |proposal| proposal.command.len());
        batch.retain(|proposal| !proposal.responder.is_abandoned());
        batch
    }

    async fn propose(&self, proposals: Vec<Proposal>, _permit: SemaphorePermit<'_>) {
        if proposals.is_empty() {
            return;
        }
        if !self.health.may_propose() {
            for proposal in proposals {
                proposal.responder.send(BatchOutcome::NotLeader);
            }
            return;
        }
        fault_injection::maybe_panic(Step::Batch);
        let started = Instant::now();
        let (commands, responders): (Vec<_>, Vec<_>) =
            proposals.into_iter().map(|proposal| (proposal.command, proposal.responder)).unzip();
        self.counters.sizes.0.observe(commands.len() as f64);
        let payload = match (Batch { time: self.clock.now(), commands }).encode() {
            Ok(payload) if self.health.format_level() >= COMPRESSION_LEVEL => payload.compressed(),
            Ok(payload) => payload,
            Err(error) => {
                tracing::error!(error = %error, "failed to encode a batch");
                respond_all(responders, None, &self.counters);
                return;
            }
        };
        self.counters.bytes.fetch_add(payload.0.len() as u64, Ordering::Relaxed);
        let reply = timeout(BATCH_TIMEOUT, write(&self.raft, payload)).await.ok().flatten();
        self.counters.latency.add(started.elapsed());
        respond_all(responders, reply, &self.counters);
    }
}

/// Returns how long to wait after a batch, so that the clients just answered can join the next one.
fn pause_after(commands: usize, took: Duration) -> Duration {
    if commands < PAUSE_FROM_COMMANDS {
        Duration::ZERO
    } else {
        (took / 2).saturating_sub(TIMER_TICK).min(PAUSE_MAX)
    }
}

/// Proposes a batch and waits for its replies. Every error counts as an unknown outcome: even an entry that this node has
/// discarded may still be committed by a later leader of a five-node cluster.
async fn write(raft: &Raft, payload: Payload) -> Option<BatchReply> {
    let result = raft.client_write(payload);
    tokio::pin!(result);
    let mut metrics = raft.watch_server();
    let response = tokio::select! {
        biased;
        response = &mut result => response,
        _ = wait_until(&mut metrics, |metrics| metrics.state != ServerState::Leader) => {
            timeout(STEP_DOWN_GRACE, result).await.ok()?
        }
    };
    Some(response.ok()?.data)
}

fn respond_all(responders: Vec<Responder>, reply: Option<BatchReply>, counters: &BatchCounters) {
    let replies = reply.map(|reply| reply.0).filter(|replies| replies.len() == responders.len());
    let Some(replies) = replies else {
        counters.unknown_outcomes.fetch_add(responders.len() as u64, Ordering::Relaxed);
        for responder in responders {
            responder.send(BatchOutcome::Unknown);
        }
        return;
    };
    for (responder, reply) in responders.into_iter().zip(replies) {
        responder.send(BatchOutcome::Reply(reply));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_full_and_slow_batch_is_followed_by_a_pause() {
        for (commands, took, pause) in [(1, 20, 0), (7, 20, 0), (8, 2, 0), (8, 6, 2), (1000, 500, 4)] {
            assert_eq!(pause_after(commands, Duration::from_millis(took)), Duration::from_millis(pause));
        }
    }
}
