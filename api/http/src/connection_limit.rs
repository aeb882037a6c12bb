//! Limits concurrent HTTP connections and evicts idle ones when the limit is reached.
//!
//! Each connection uses a file descriptor, as do the log, snapshots and peer connections. A node that cannot open a
//! snapshot falls behind, and one that cannot open its log stops, so some descriptors are reserved.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Resource, getrlimit};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// The maximum number of connections, even if the file descriptor limit allows more.
const CONNECTIONS_MAX: u64 = 16_384;
/// Number of file descriptors that are reserved and not available for client connections.
const RESERVED_FDS: u64 = 256;
/// When the limit is reached, connections that have never sent a request are evicted after this idle time.
const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// When the connection limit is reached, keep-alive connections are evicted after being idle for this long. Load
/// balancers keep such connections open.
const KEEP_ALIVE_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub struct ConnectionLimit {
    permits: Arc<Semaphore>,
    /// Whether a connection is waiting for a permit.
    full: watch::Sender<bool>,
}

impl ConnectionLimit {
    /// Derives the limit from the process's file descriptor limit.
    pub(crate) fn from_rlimit() -> Self {
        Self::new(max_connections(getrlimit(Resource::Nofile).current))
    }

    fn new(permits: usize) -> Self {
        Self { permits: Arc::new(Semaphore::new(permits)), full: watch::Sender::new(false) }
    }

    pub async fn acquire(&self) -> Option<OwnedSemaphorePermit> {
        if let Some(permit) = self.try_acquire() {
            // Clear the `full` flag, which may still be set if an earlier waiter was cancelled.
            self.full.send_if_modified(|full| std::mem::replace(full, false));
            return Some(permit);
        }
        self.full.send_replace(true);
        // The semaphore is never closed.
        let permit = self.permits.clone().acquire_owned().await.ok();
        self.full.send_replace(false);
        permit
    }

    pub(crate) fn try_acquire(&self) -> Option<OwnedSemaphorePermit> {
        self.permits.clone().try_acquire_owned().ok()
    }

    /// Completes when another connection is waiting for a permit and `connection` has been idle too long.
    pub(crate) async fn wait_for_eviction(&self, connection: &Activity) {
        let mut full = self.full.subscribe();
        // Waiting cannot fail, because the sender lives as long as `self`.
        while full.wait_for(|full| *full).await.is_ok() {
            match connection.time_until_evictable() {
                Some(left) if left.is_zero() => return,
                left => tokio::time::sleep(left.unwrap_or(FIRST_REQUEST_TIMEOUT)).await,
            }
        }
    }
}

fn max_connections(fd_limit: Option<u64>) -> usize {
    let available =
        fd_limit.map_or(CONNECTIONS_MAX, |fd_limit| fd_limit.saturating_sub(RESERVED_FDS).max(fd_limit / 2));
    usize::try_from(available.min(CONNECTIONS_MAX)).unwrap_or(usize::MAX)
}

/// Tracks a connection's request count and idle time.
#[derive(Debug)]
pub struct Activity {
    requests: AtomicU64,
    /// When the connection became idle; `None` during a request.
    idle_since: Mutex<Option<Instant>>,
}

impl Activity {
    pub(crate) fn new() -> Self {
        Self { requests: AtomicU64::new(0), idle_since: Mutex::new(Some(Instant::now())) }
    }

    pub(crate) fn request_started(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.set_idle_since(None);
    }

    pub(crate) fn request_ended(&self) {
        self.set_idle_since(Some(Instant::now()));
    }

    /// Returns true if a request was ever read.
    pub(crate) fn was_used(&self) -> bool {
        self.requests.load(Ordering::Relaxed) > 0
    }

    fn set_idle_since(&self, since: Option<Instant>) {
        *self.idle_since.lock().unwrap_or_else(PoisonError::into_inner) = since;
    }

    /// Completes once the connection has been idle for `limit`.
    pub(crate) async fn wait_until_idle_for(&self, limit: Duration) {
        loop {
            match self.remaining(limit) {
                Some(left) if left.is_zero() => return,
                left => tokio::time::sleep(left.unwrap_or(limit)).await,
            }
        }
    }

    /// Returns the time until the connection may be evicted, or `None` during a request.
    fn time_until_evictable(&self) -> Option<Duration> {
        self.remaining(if self.was_used() { KEEP_ALIVE_TIMEOUT } else { FIRST_REQUEST_TIMEOUT })
    }

    fn remaining(&self, allowed: Duration) -> Option<Duration> {
        let since = *self.idle_since.lock().unwrap_or_else(PoisonError::into_inner);
        Some(allowed.saturating_sub(since?.elapsed()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_descriptors_are_reserved_for_the_node() {
        assert_eq!(max_connections(None), 16_384);
        assert_eq!(max_connections(Some(1_048_576)), 16_384);
        assert_eq!(max_connections(Some(1024)), 768);
        assert_eq!(max_connections(Some(300)), 150);
    }

    #[tokio::test]
    async fn idle_connections_are_evicted_only_at_the_limit() {
        let connections = ConnectionLimit::new(1);
        let first = connections.acquire().await.unwrap();
        let (unused, busy) = (Activity::new(), Activity::new());
        *unused.idle_since.lock().unwrap() = Instant::now().checked_sub(FIRST_REQUEST_TIMEOUT);
        busy.request_started();
        let short_wait = Duration::from_millis(20);
        assert!(
            tokio::time::timeout(short_wait, connections.wait_for_eviction(&unused)).await.is_err(),
            "no connection is waiting"
        );

        let waiting = tokio::spawn({
            let connections = connections.clone();
            async move { connections.acquire().await.is_some() }
        });
        connections.wait_for_eviction(&unused).await;
        assert!(
            tokio::time::timeout(short_wait, connections.wait_for_eviction(&busy)).await.is_err(),
            "a request is in progress"
        );
        drop(first);
        assert!(waiting.await.unwrap());
        assert!(
            tokio::time::timeout(short_wait, connections.wait_for_eviction(&unused)).await.is_err(),
            "no connection is waiting"
        );
    }
}
