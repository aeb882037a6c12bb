//! Limits concurrent HTTP connections and evicts idle ones when the limit is reached.
//!
//! Each connection uses a file descriptor, as do the log, snapshots and peer connections. A node that cannot open a
//! snapshot falls behind, and one that cannot open its log stops, so some descriptors are reserved.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use rustix::process::{Resource, getrlimit};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

/// The upper bound, regardless of the file descriptor limit.
const CONNECTIONS_MAX: u64 = 16_384;
/// File descriptors reserved for everything except clients.
const RESERVE: u64 = 256;
/// Idle timeout at the connection limit for a connection that has never sent a request.
const UNUSED: Duration = Duration::from_secs(2);
/// Idle timeout at the connection limit for a used connection. Load balancers keep these open.
const UNUSED_AGAIN: Duration = Duration::from_secs(30);

#[derive(Clone, Debug)]
pub struct ConnectionLimit {
    places: Arc<Semaphore>,
    /// Whether a connection is waiting for a permit.
    full: watch::Sender<bool>,
}

impl ConnectionLimit {
    /// Derives the limit from the process's file descriptor limit.
    pub(crate) fn of_this_process() -> Self {
        Self::new(places_of(getrlimit(Resource::Nofile).current))
    }

    fn new(places: usize) -> Self {
        Self { places: Arc::new(Semaphore::new(places)), full: watch::Sender::new(false) }
    }

    pub async fn place(&self) -> Option<OwnedSemaphorePermit> {
        if let Some(place) = self.free_place() {
            // An earlier waiter may have been cancelled.
            self.full.send_if_modified(|full| std::mem::replace(full, false));
            return Some(place);
        }
        self.full.send_replace(true);
        // The semaphore is never closed.
        let place = self.places.clone().acquire_owned().await.ok();
        self.full.send_replace(false);
        place
    }

    pub(crate) fn free_place(&self) -> Option<OwnedSemaphorePermit> {
        self.places.clone().try_acquire_owned().ok()
    }

    /// Completes when another connection is waiting for a permit and this one has been idle too long.
    pub(crate) async fn wants_place_of(&self, connection: &Activity) {
        let mut full = self.full.subscribe();
        // The sender lives as long as `self`.
        while full.wait_for(|full| *full).await.is_ok() {
            match connection.timeout() {
                Some(left) if left.is_zero() => return,
                left => tokio::time::sleep(left.unwrap_or(UNUSED)).await,
            }
        }
    }
}

fn places_of(files: Option<u64>) -> usize {
    let places = files.map_or(CONNECTIONS_MAX, |files| files.saturating_sub(RESERVE).max(files / 2));
    usize::try_from(places.min(CONNECTIONS_MAX)).unwrap_or(usize::MAX)
}

/// Tracks a connection's request count and idle time.
#[derive(Debug)]
pub struct Activity {
    requests: AtomicU64,
    /// `None` during a request.
    silent_since: Mutex<Option<Instant>>,
}

impl Activity {
    pub(crate) fn new() -> Self {
        Self { requests: AtomicU64::new(0), silent_since: Mutex::new(Some(Instant::now())) }
    }

    pub(crate) fn request_began(&self) {
        self.requests.fetch_add(1, Ordering::Relaxed);
        self.set(None);
    }

    pub(crate) fn request_ended(&self) {
        self.set(Some(Instant::now()));
    }

    /// Returns true if a request was ever read.
    pub(crate) fn was_used(&self) -> bool {
        self.requests.load(Ordering::Relaxed) > 0
    }

    fn set(&self, since: Option<Instant>) {
        *self.silent_since.lock().unwrap_or_else(PoisonError::into_inner) = since;
    }

    /// Completes once the connection has been idle for `limit`.
    pub(crate) async fn silent_for(&self, limit: Duration) {
        loop {
            match self.left_of(limit) {
                Some(left) if left.is_zero() => return,
                left => tokio::time::sleep(left.unwrap_or(limit)).await,
            }
        }
    }

    /// Returns the time until the connection may be evicted, or `None` during a request.
    fn timeout(&self) -> Option<Duration> {
        self.left_of(if self.was_used() { UNUSED_AGAIN } else { UNUSED })
    }

    fn left_of(&self, allowed: Duration) -> Option<Duration> {
        let since = *self.silent_since.lock().unwrap_or_else(PoisonError::into_inner);
        Some(allowed.saturating_sub(since?.elapsed()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_leave_files_to_the_node() {
        assert_eq!(places_of(None), 16_384);
        assert_eq!(places_of(Some(1_048_576)), 16_384);
        assert_eq!(places_of(Some(1024)), 768);
        assert_eq!(places_of(Some(300)), 150);
    }

    #[tokio::test]
    async fn silent_connections_make_room_only_in_a_crowd() {
        let connections = ConnectionLimit::new(1);
        let first = connections.place().await.unwrap();
        let (unused, busy) = (Activity::new(), Activity::new());
        *unused.silent_since.lock().unwrap() = Instant::now().checked_sub(UNUSED);
        busy.request_began();
        let soon = Duration::from_millis(20);
        assert!(
            tokio::time::timeout(soon, connections.wants_place_of(&unused)).await.is_err(),
            "no connection is waiting"
        );

        let waiting = tokio::spawn({
            let connections = connections.clone();
            async move { connections.place().await.is_some() }
        });
        connections.wants_place_of(&unused).await;
        assert!(
            tokio::time::timeout(soon, connections.wants_place_of(&busy)).await.is_err(),
            "a request is in progress"
        );
        drop(first);
        assert!(waiting.await.unwrap());
        assert!(
            tokio::time::timeout(soon, connections.wants_place_of(&unused)).await.is_err(),
            "no connection is waiting"
        );
    }
}
