//! Per-user queues, which serialize conflicting requests on this node.
//!
//! Two logins by one user read and write the same records. If they run concurrently, one conflicts at commit and has to
//! be re-evaluated. Queueing avoids that work. Correctness never depends on it: requests on other nodes are not queued
//! here, and the commit detects every conflict.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, Hash, RandomState};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::OwnedMutexGuard;

/// Number of independently locked shards, to reduce contention.
const SHARDS: usize = 64;

type Queue = Arc<tokio::sync::Mutex<()>>;
type Shard = Mutex<BTreeMap<u64, Queue>>;

/// All active queues. A queue exists only while a request holds it or waits for it.
#[derive(Debug)]
pub struct UserQueues {
    shards: Vec<Shard>,
    hasher: RandomState,
}

impl Default for UserQueues {
    fn default() -> Self {
        Self { shards: (0..SHARDS).map(|_| Shard::default()).collect(), hasher: RandomState::new() }
    }
}

impl UserQueues {
    /// Waits until the request reaches the front of the FIFO queue called `name`. Dropping the future removes the
    /// request from the queue.
    pub async fn enter(&self, name: impl Hash) -> QueueGuard<'_> {
        // A hash collision is harmless: the two users just share a queue.
        let name = self.hasher.hash_one(name);
        let shard = self.shard(name);
        let queue = shard.map(|shard| shard.lock().entry(name).or_default().clone());
        let mut queue_guard = QueueGuard { shard, name, guard: None };
        if let Some(queue) = queue {
            queue_guard.guard = Some(queue.lock_owned().await);
        }
        queue_guard
    }

    fn shard(&self, hash: u64) -> Option<&Shard> {
        self.shards.get(usize::try_from(hash % SHARDS as u64).ok()?)
    }

    #[cfg(test)]
    fn queue_count(&self) -> usize {
        self.shards.iter().map(|shard| shard.lock().len()).sum()
    }
}

/// Exclusive access to a queue. Dropping the guard lets the next request proceed.
#[derive(Debug)]
pub struct QueueGuard<'a> {
    shard: Option<&'a Shard>,
    name: u64,
    guard: Option<OwnedMutexGuard<()>>,
}

impl Drop for QueueGuard<'_> {
    fn drop(&mut self) {
        self.guard = None;
        let Some(shard) = self.shard else { return };
        let mut queues = shard.lock();
        // Remove the queue if no request is using it. The running request and each waiting request hold a reference,
        // and new references are created only under this lock.
        if queues.get(&self.name).is_some_and(|queue| Arc::strong_count(queue) == 1) {
            queues.remove(&self.name);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::time::Duration;

    use super::*;

    #[tokio::test]
    async fn queue_admits_one_request_at_a_time() {
        let queues = Arc::new(UserQueues::default());
        let (inside, peak) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let tasks: Vec<_> = (0..50)
            .map(|_| {
                let (queues, inside, peak) = (queues.clone(), inside.clone(), peak.clone());
                tokio::spawn(async move {
                    let guard = queues.enter("alice").await;
                    peak.fetch_max(inside.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                    tokio::task::yield_now().await;
                    inside.fetch_sub(1, Ordering::SeqCst);
                    drop(guard);
                })
            })
            .collect();
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(peak.load(Ordering::SeqCst), 1);
        assert_eq!(queues.queue_count(), 0);
    }

    #[tokio::test]
    async fn different_queues_are_independent() {
        let queues = UserQueues::default();
        let alice = queues.enter("alice").await;
        let bob = queues.enter("bob").await;
        assert_eq!(queues.queue_count(), 2);
        drop((alice, bob));
        assert_eq!(queues.queue_count(), 0);
    }

    #[tokio::test]
    async fn cancelled_waiter_does_not_leak_the_queue() {
        let queues = UserQueues::default();
        let first = queues.enter("alice").await;
        let second = tokio::time::timeout(Duration::from_millis(20), queues.enter("alice")).await;
        assert!(second.is_err());
        assert_eq!(queues.queue_count(), 1);
        drop(first);
        assert_eq!(queues.queue_count(), 0);
        // Also test the case where the guard is dropped before the waiter is cancelled.
        let first = queues.enter("alice").await;
        let mut second = Box::pin(queues.enter("alice"));
        assert!(tokio::time::timeout(Duration::from_millis(20), &mut second).await.is_err());
        drop(first);
        drop(second);
        assert_eq!(queues.queue_count(), 0);
    }
}
