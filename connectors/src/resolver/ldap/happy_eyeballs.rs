//! Connects to a host name with several addresses, some of which may be down.
//!
//! An Active Directory domain name resolves to all domain controllers, even those behind a firewall. As in RFC 8305,
//! section 5, the next address is tried as soon as one refuses the connection or after a short delay. Earlier attempts
//! keep running.

use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::time::Duration;

use futures::StreamExt as _;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use tessera_core::resolver::failure::ResolverFailure;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::unresponsive_servers::PendingAttempts;
use crate::resolver::failure_cause::io_failure;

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
