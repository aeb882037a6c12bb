//! Linearizable reads. One read index request serves all waiting readers.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use openraft::{LinearizerOption, ReadPolicy};
use tokio::sync::{mpsc, oneshot};
use tokio::time::timeout;

use crate::consensus::proposer::{Leader, current_leader};
use crate::replica::raft_handle::{Raft, server_metrics};
use crate::replica::supervisor::spawn_critical;
use crate::transport::forward_client::Forwarder;

const QUEUE_CAPACITY: usize = 16 * 1024;
const ROUND_TIMEOUT: Duration = Duration::from_secs(1);

type Waiter = oneshot::Sender<Option<u64>>;

/// Batches concurrent read index requests.
#[derive(Clone, Debug)]
pub(crate) struct ReadIndexBatcher(mpsc::Sender<Waiter>);

impl ReadIndexBatcher {
    /// Returns the handle and its worker task. `round` fetches one read index.
    fn new<F>(round: impl Fn() -> F + Send + 'static) -> (Self, impl Future<Output = ()> + Send)
    where
        F: Future<Output = Option<u64>> + Send + 'static,
    {
        let (sender, mut waiters) = mpsc::channel::<Waiter>(QUEUE_CAPACITY);
        let task = async move {
            let mut waiting = Vec::new();
            while waiters.recv_many(&mut waiting, QUEUE_CAPACITY).await > 0 {
                // Only readers that were queued before the round started may use its result.
                let index = timeout(ROUND_TIMEOUT, round()).await.ok().flatten();
                for waiter in waiting.drain(..) {
                    // Ignore send errors, because the reader may have stopped waiting.
                    let _ = waiter.send(index);
                }
            }
        };
        (Self(sender), task)
    }

    /// Spawns the worker task. Must be called on the Raft runtime.
    fn start<F>(raft: &Raft, round: impl Fn(Raft) -> F + Send + 'static) -> Self
    where
        F: Future<Output = Option<u64>> + Send + 'static,
    {
        let handle = raft.clone();
        let (indexes, task) = Self::new(move || round(handle.clone()));
        spawn_critical(raft, task);
        indexes
    }

    /// Serves read indexes locally. Requests fail unless this node is the leader.
    pub(crate) fn local(raft: &Raft) -> Self {
        Self::start(raft, async |raft| {
            // Only replies to requests sent from now on confirm the leader, so no clock has to be trusted.
            let option = LinearizerOption::from(ReadPolicy::ReadIndex).with_wait_timeout(ROUND_TIMEOUT);
            Some(raft.get_read_linearizer(option).await.ok()?.read_log_id().index())
        })
    }

    /// Fetches read indexes from the current leader, local or remote.
    pub(crate) fn via_leader(raft: &Raft, local: Self, forwarder: Arc<Forwarder>) -> Self {
        Self::start(raft, move |raft| {
            let (local, forwarder) = (local.clone(), forwarder.clone());
            async move {
                match current_leader(&server_metrics(&raft)) {
                    Leader::Local => local.index().await,
                    Leader::Remote(leader, info) => forwarder.read_index(leader, &info).await,
                    Leader::Unknown => None,
                }
            }
        })
    }

    /// Returns a log index that covers everything committed before this call, or `None` if there is no leader with
    /// a quorum.
    pub(crate) async fn index(&self) -> Option<u64> {
        let (sender, index) = oneshot::channel();
        self.0.send(sender).await.ok()?;
        index.await.ok().flatten()
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use futures::future::join_all;
    use tokio::sync::Semaphore;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn queued_readers_share_the_next_round() {
        let rounds = Arc::new(AtomicU64::new(0));
        let gate = Arc::new(Semaphore::new(0));
        let (task_rounds, task_gate) = (rounds.clone(), gate.clone());
        let (reads, task) = ReadIndexBatcher::new(move || {
            let (rounds, gate) = (task_rounds.clone(), task_gate.clone());
            async move {
                let round = rounds.fetch_add(1, Ordering::SeqCst);
                gate.acquire().await.unwrap().forget();
                Some(round)
            }
        });
        tokio::spawn(task);
        let first = tokio::spawn({
            let reads = reads.clone();
            async move { reads.index().await }
        });
        while rounds.load(Ordering::SeqCst) == 0 {
            tokio::task::yield_now().await;
        }
        let later: Vec<_> = (0..50).map(|_| reads.index()).collect();
        gate.add_permits(2);
        let later = join_all(later).await;
        assert_eq!(first.await.unwrap(), Some(0));
        assert!(
            later.iter().all(|index| *index == Some(1)),
            "readers must not reuse a round that has already started"
        );
        assert_eq!(rounds.load(Ordering::SeqCst), 2);
    }
}
