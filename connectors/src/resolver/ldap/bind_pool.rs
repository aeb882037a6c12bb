//! Reuses connections for users' binds, which saves a TCP and TLS handshake per login under load.
//!
//! A bind is never resent, so a dead connection fails a login. Connections are therefore kept only briefly. A pooled
//! connection remains authenticated as the last user who bound on it, so it must be used only for another bind.

use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

/// How long an idle connection is kept. This is far shorter than the idle timeout of any firewall or directory server.
const IDLE_TIMEOUT: Duration = Duration::from_secs(1);
/// Maximum number of idle connections per resolver.
const IDLE_MAX: usize = 128;
/// How long to stop reusing connections after a reused connection fails. Some proxies allow only one bind per
/// connection.
const REUSE_SUSPENSION_PERIOD: Duration = Duration::from_secs(600);

#[derive(Debug)]
pub(super) struct BindPool<C>(Arc<Mutex<Pool<C>>>);

#[derive(Debug)]
struct Pool<C> {
    /// Oldest first.
    idle: Vec<IdleConnection<C>>,
    has_cleanup_task: bool,
    suspended_at: Option<Instant>,
}

#[derive(Debug)]
struct IdleConnection<C> {
    uri: String,
    connection: C,
    idle_since: Instant,
}

impl<C: Send + 'static> BindPool<C> {
    pub(super) fn new() -> Self {
        Self(Arc::new(Mutex::new(Pool { idle: Vec::new(), has_cleanup_task: false, suspended_at: None })))
    }

    /// Takes the most recently used connection to a server.
    pub(super) fn take(&self, uri: &str) -> Option<C> {
        let mut pool = self.0.lock();
        let newest = pool.idle.iter().rposition(|idle| idle.uri == uri)?;
        let idle = pool.idle.remove(newest);
        (idle.idle_since.elapsed() < IDLE_TIMEOUT).then_some(idle.connection)
    }

    pub(super) fn put(&self, uri: &str, connection: C) {
        let mut pool = self.0.lock();
        if pool.idle.len() >= IDLE_MAX
            || pool.suspended_at.is_some_and(|at| at.elapsed() < REUSE_SUSPENSION_PERIOD)
        {
            return;
        }
        pool.idle.push(IdleConnection { uri: uri.to_owned(), connection, idle_since: Instant::now() });
        if !std::mem::replace(&mut pool.has_cleanup_task, true) {
            tokio::spawn(close_expired(Arc::downgrade(&self.0)));
        }
    }

    /// Closes all idle connections and temporarily stops pooling new connections.
    pub(super) fn suspend(&self) {
        let mut pool = self.0.lock();
        pool.idle.clear();
        pool.suspended_at = Some(Instant::now());
    }
}

/// Runs until the pool is empty or dropped.
async fn close_expired<C>(pool: Weak<Mutex<Pool<C>>>) {
    loop {
        sleep(IDLE_TIMEOUT).await;
        let Some(shared) = pool.upgrade() else { return };
        let mut pool = shared.lock();
        pool.idle.retain(|idle| idle.idle_since.elapsed() < IDLE_TIMEOUT);
        if pool.idle.is_empty() {
            pool.has_cleanup_task = false;
            return;
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;
    use tokio::time::advance;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn reuses_only_fresh_connections_to_the_same_server() {
        let pool = BindPool::new();
        (0..=IDLE_MAX).for_each(|number| pool.put("one", number));
        assert_eq!(pool.take("two"), None);
        assert_eq!([pool.take("one"), pool.take("one")], [Some(IDLE_MAX - 1), Some(IDLE_MAX - 2)]);
        advance(IDLE_TIMEOUT).await;
        assert_eq!(pool.take("one"), None);
        pool.suspend();
        pool.put("one", 1);
        assert_eq!(pool.take("one"), None);
        advance(REUSE_SUSPENSION_PERIOD).await;
        pool.put("one", 2);
        assert_eq!(pool.take("one"), Some(2));
    }

    #[tokio::test(start_paused = true)]
    async fn idle_connections_are_closed_without_further_logins() {
        let pool = BindPool::new();
        for _ in 0..2 {
            let (connection, closed) = oneshot::channel::<()>();
            pool.put("one", connection);
            assert!(tokio::time::timeout(REUSE_SUSPENSION_PERIOD, closed).await.is_ok());
        }
    }
}
