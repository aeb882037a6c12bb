//! Connects to a host name with several addresses, some of which may be down.
//!
//! An Active Directory domain name resolves to all domain controllers, even those behind a firewall. As in RFC 8305,
//! section 5, the next address is tried as soon as one refuses the connection or after a short delay. Earlier attempts
//! keep running.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tessera_core::resolver::failure::ResolverFailure;
use tokio::net::TcpStream;
use tokio::time::timeout;

use crate::resolver::failure_cause::io_failure;
use crate::server_list::ServerList;

/// Delay before trying the next address in parallel. It is reduced if there are many addresses.
const ATTEMPT_DELAY: Duration = Duration::from_millis(250);
const ATTEMPT_DELAY_MIN: Duration = Duration::from_millis(10);

type ConnectFuture = BoxFuture<'static, (String, io::Result<TcpStream>)>;

/// The addresses of one host name and the connection attempts in progress.
pub(super) struct Addresses<'a> {
    remaining: VecDeque<(String, SocketAddr)>,
    in_flight: FuturesUnordered<ConnectFuture>,
    attempt_delay: Duration,
    pending_attempts: &'a PendingAttempts<'a>,
    first_error: Option<io::Error>,
}

impl<'a> Addresses<'a> {
    /// The addresses are tried in the given order, and all attempts start within the first half of `time`.
    pub(super) fn new(
        addresses: Vec<(String, SocketAddr)>,
        time: Duration,
        waiting: &'a PendingAttempts<'a>,
    ) -> Self {
        let share = time / 2 / u32::try_from(addresses.len().max(1)).unwrap_or(u32::MAX);
        Self {
            remaining: addresses.into(),
            in_flight: FuturesUnordered::new(),
            attempt_delay: share.clamp(ATTEMPT_DELAY_MIN, ATTEMPT_DELAY),
            pending_attempts: waiting,
            first_error: None,
        }
    }

    /// Returns the next established connection, if any. The caller reports the outcome to `PendingAttempts::end`.
    pub(super) async fn next(&mut self) -> Option<(String, TcpStream)> {
        loop {
            let max_wait = if self.remaining.is_empty() { Duration::MAX } else { self.attempt_delay };
            match timeout(max_wait, self.in_flight.next()).await {
                Ok(Some((name, Ok(stream)))) => return Some((name, stream)),
                Ok(Some((name, Err(error)))) => {
                    self.pending_attempts.end(&name, true);
                    self.first_error.get_or_insert(error);
                }
                Ok(None) if self.remaining.is_empty() => return None,
                Ok(None) | Err(_) => {}
            }
            if let Some((name, address)) = self.remaining.pop_front() {
                self.pending_attempts.begin(&name, self.attempt_delay);
                self.in_flight.push(Box::pin(async move { (name, TcpStream::connect(address).await) }));
            }
        }
    }

    pub(super) fn into_error(self) -> Option<ResolverFailure> {
        self.first_error.as_ref().map(io_failure)
    }
}

/// Attempts in progress. On drop, overdue attempts are recorded as failures, even if the request was cancelled.
pub(super) struct PendingAttempts<'a> {
    unresponsive: &'a ServerList,
    /// The start and time limit of each attempt.
    started: Mutex<BTreeMap<String, (Instant, Duration)>>,
}

impl<'a> PendingAttempts<'a> {
    pub(super) fn new(unresponsive: &'a ServerList) -> Self {
        Self { unresponsive, started: Mutex::default() }
    }

    fn begin(&self, address: &str, max_wait: Duration) {
        self.started.lock().insert(address.to_owned(), (Instant::now(), max_wait));
    }

    pub(super) fn end(&self, address: &str, failed: bool) {
        if let Some((sent_at, _)) = self.started.lock().remove(address).filter(|_| failed) {
            record_unresponsive(self.unresponsive, address, sent_at);
        } else {
            self.unresponsive.clear(address);
        }
    }
}

impl Drop for PendingAttempts<'_> {
    fn drop(&mut self) {
        for (address, (sent_at, max_wait)) in self.started.get_mut().iter() {
            if sent_at.elapsed() >= *max_wait {
                record_unresponsive(self.unresponsive, address, *sent_at);
            }
        }
    }
}

pub(super) fn record_unresponsive(list: &ServerList, server: &str, sent_at: Instant) {
    if let Some(times) = list.record_failure(server, sent_at, Instant::now()) {
        // Debug level only, because another server takes over.
        tracing::debug!(server, times, "a directory server's address is unresponsive and will be tried last");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// If these timeouts were not recorded, the next request would wait for the same slow servers.
    #[test]
    fn overdue_attempts_count_as_timeouts_on_cancellation() {
        let list = ServerList::new(|_| Duration::from_secs(3600));
        let waiting = PendingAttempts::new(&list);
        waiting.begin("a", Duration::ZERO);
        waiting.begin("b", Duration::from_secs(3600));
        drop(waiting);
        let now = Instant::now();
        assert!(list.is_failing("a", now) && !list.is_failing("b", now));
    }
}
