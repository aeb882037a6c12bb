//! Limits a listener's connections, and shares them fairly between client addresses.
//!
//! At the limit, a new connection replaces the oldest one of the address that holds the most, whatever its state. A rule
//! about idle time would not do, because a client can keep its connections busy at almost no cost.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustix::process::{Resource, getrlimit};
use tessera_core::context::login_origin::Source;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};

/// A flood must not fill the log.
const LOG_INTERVAL: Duration = Duration::from_secs(10);

#[derive(Debug)]
pub struct ConnectionLimit {
    listener: &'static str,
    max: usize,
    permits: Arc<Semaphore>,
    table: Arc<Mutex<Table>>,
}

/// One address's connections, by ID and so by age. Dropping a receiver closes its connection.
type Connections = BTreeMap<u64, oneshot::Receiver<()>>;

#[derive(Debug, Default)]
struct Table {
    by_source: BTreeMap<Source, Connections>,
    /// Each address's number of connections and its oldest one. The last entry is the next to be closed.
    ranking: BTreeSet<(usize, Reverse<u64>, Source)>,
    last_id: u64,
    logged_at: Option<Instant>,
}

impl Table {
    fn update<T>(&mut self, source: Source, change: impl FnOnce(&mut Connections) -> T) -> T {
        let rank = |all: &Connections| all.keys().next().map(|oldest| (all.len(), Reverse(*oldest), source));
        let mut connections = self.by_source.remove(&source).unwrap_or_default();
        if let Some(before) = rank(&connections) {
            self.ranking.remove(&before);
        }
        let result = change(&mut connections);
        if let Some(after) = rank(&connections) {
            self.ranking.insert(after);
            self.by_source.insert(source, connections);
        }
        result
    }
}

impl ConnectionLimit {
    /// Allows `max` connections, but at most the open file limit divided by `divisor`. All listeners together must
    /// leave enough files for the log, snapshots and connections to other servers.
    #[must_use]
    pub fn new(listener: &'static str, max: usize, divisor: usize) -> Self {
        let files = getrlimit(Resource::Nofile).current.and_then(|files| files.try_into().ok());
        let max = (files.unwrap_or(usize::MAX) / divisor).clamp(1, max);
        Self { listener, max, permits: Arc::new(Semaphore::new(max)), table: Arc::default() }
    }

    /// Makes room for an accepted connection. Waits only until the one that it replaces has released its file.
    pub async fn admit(&self, address: IpAddr) -> Slot {
        let ((open, closer), source) = (oneshot::channel(), Source::new(address));
        let mut slot = {
            let mut table = self.table.lock();
            let id = table.last_id + 1;
            table.last_id = id;
            table.update(source, |all| all.insert(id, closer));
            Slot { table: self.table.clone(), source, id, open, permit: None }
        };
        if self.permits.available_permits() == 0 {
            self.evict();
        }
        // The semaphore is never closed.
        slot.permit = self.permits.clone().acquire_owned().await.ok();
        slot
    }

    fn evict(&self) {
        let mut table = self.table.lock();
        let Some(&(connections, _, source)) = table.ranking.last() else { return };
        table.update(source, Connections::pop_first);
        if table.logged_at.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            table.logged_at = Some(Instant::now());
            drop(table);
            let Self { listener, max, .. } = self;
            tracing::warn!(listener, max, client = %source, connections, "connection limit reached; closing this client's oldest connections");
        }
    }
}

/// A connection's place within the limit. Drop it after the socket.
#[derive(Debug)]
pub struct Slot {
    table: Arc<Mutex<Table>>,
    source: Source,
    id: u64,
    open: oneshot::Sender<()>,
    permit: Option<OwnedSemaphorePermit>,
}

impl Slot {
    /// Runs `work`, which owns the socket. Returns `None` if the connection has to make room first.
    pub async fn hold<T>(&mut self, work: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.open.closed() => None,
            output = work => Some(output),
        }
    }

    /// Counts the connection for the client that its proxy has named.
    pub fn reassign(&mut self, address: IpAddr) {
        let mut table = self.table.lock();
        let closer = table.update(self.source, |all| all.remove_entry(&self.id));
        self.source = Source::new(address);
        table.update(self.source, |all| all.extend(closer));
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.table.lock().update(self.source, |all| all.remove(&self.id));
    }
}

#[cfg(test)]
mod tests {
    use std::future::pending;

    use super::*;

    /// Opens a connection from each address, and returns the positions of those that were closed, in that order.
    /// `proxy>client` is a connection whose proxy names its client.
    async fn closed(max: usize, addresses: &str) -> Vec<usize> {
        let (limit, closed) = (ConnectionLimit::new("test", max, 1), Arc::new(Mutex::new(Vec::new())));
        for (position, hops) in addresses.split(' ').enumerate() {
            let mut hops = hops.split('>').map(|hop| match hop.parse() {
                Ok(host) => IpAddr::from([192, 0, 2, host]),
                Err(_) => hop.parse().unwrap(),
            });
            let (mut slot, closed) = (limit.admit(hops.next().unwrap()).await, closed.clone());
            hops.for_each(|client| slot.reassign(client));
            tokio::spawn(async move {
                slot.hold(pending::<()>()).await;
                closed.lock().push(position);
            });
        }
        closed.lock().clone()
    }

    #[tokio::test]
    async fn the_address_with_the_most_connections_loses_its_oldest() {
        for (max, addresses, expected) in [
            (3, "1 1 1", &[][..]),
            (3, "1 2 2 3", &[1]),
            (3, "1 2 2 2 2 2", &[1, 2, 3]),
            (4, "1 1 2 2 2", &[2]),
            (4, "1 1 1 1 2 2 2 2", &[0, 1, 4, 5]),
            (3, "2 3 1 9 4", &[0, 1]),
            (3, "1 2001:db8::1 2001:db8::2 2001:db8:0:1::1", &[1]),
            (3, "1 2 ::ffff:192.0.2.2 3", &[1]),
            (3, "9>1 9>2 9>2 9>3", &[1]),
        ] {
            assert_eq!(closed(max, addresses).await, expected, "{addresses}");
        }
    }

    #[tokio::test]
    async fn a_connection_that_ends_leaves_nothing_behind() {
        let limit = ConnectionLimit::new("test", 1, 1);
        for host in 1..4 {
            let mut slot = limit.admit([192, 0, 2, 9].into()).await;
            slot.reassign([192, 0, 2, host].into());
            assert_eq!(slot.hold(async { host }).await, Some(host));
        }
        let table = limit.table.lock();
        assert!(table.by_source.is_empty() && table.ranking.is_empty() && table.logged_at.is_none());
    }
}
