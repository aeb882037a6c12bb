//! Connections to the directory servers of a resolver.
//!
//! Lookups share one connection, bound as the service account and replaced when it breaks. Concurrent requests wait for
//! a single connection attempt. The attempt runs in its own task, so it completes and records its failure even if all
//! callers have given up. A failed server is temporarily blocked ([`Backoff`]), and then retried with a shorter
//! timeout.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use ldap3::{Ldap, LdapResult};
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::secret::SecretText;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::timeout;

use super::config::LdapConfig;
use super::connect::{BindCredentials, BoundConnection, Connector, Endpoint, UserBindError};
use super::error::{
    DirectoryError, ENCRYPTION_REQUIRED, bind_failure_reason, parse_restriction, service_bind_failure,
};
use crate::backoff::Backoff;
use crate::password::PasswordVerdict;
use crate::tls::TrustError;

/// Connect timeout across all servers. Leaves time for the search within the node's request timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2400);
/// Timeout when retrying a server that failed earlier.
const PROBE_TIMEOUT: Duration = Duration::from_millis(300);
/// Consecutive search timeouts after which the server is considered hung.
const SEARCH_TIMEOUTS_MAX: u32 = 3;
/// Connections idle for this long are not reused, because a firewall may have dropped them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// A connection idle for this long may be stale.
const STALE_AFTER: Duration = Duration::from_secs(2);
/// Delay before retrying a rejected service account bind, to avoid locking the account.
const AUTH_RETRY_DELAY: Duration = Duration::from_secs(10);

/// The component that a timeout is attributed to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum TimeoutSource {
    /// No timeout is recorded, because the connection broke or the request had too little time left.
    Neither,
    /// The connection or its IP address is at fault. The next connection uses another address, if there is one.
    Connection,
    /// The server did not respond on a new connection, even though it was given enough time.
    Server,
}

/// The password is wrong, or there is no such account (RFC 4511, appendix A).
const INVALID_CREDENTIALS: u32 = 49;

/// The servers of one resolver.
#[derive(Debug)]
pub(super) struct Servers {
    pub(super) config: LdapConfig,
    connector: Connector,
    backoff: Arc<Backoff>,
    service: Arc<Mutex<ServiceConnection>>,
    consecutive_timeouts: AtomicU32,
    next_connection_id: AtomicU64,
}

/// The state of the shared connection.
#[derive(Default)]
enum ServiceConnection {
    #[default]
    None,
    Open(Connection),
    /// The service account bind was rejected.
    Refused {
        at: Instant,
        error: DirectoryError,
    },
}

/// A connection bound as the service account.
#[derive(Clone)]
pub(super) struct Connection {
    pub(super) ldap: Ldap,
    uri: String,
    endpoint: Arc<Endpoint>,
    /// Distinguishes this connection from earlier ones.
    id: u64,
    last_response: Arc<std::sync::Mutex<Instant>>,
}

impl Connection {
    fn idle_time(&self) -> Duration {
        self.last_response.lock().unwrap_or_else(PoisonError::into_inner).elapsed()
    }

    pub(super) fn may_be_stale(&self) -> bool {
        self.idle_time() >= STALE_AFTER
    }
}

impl std::fmt::Debug for ServiceConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(match self {
            Self::None => "None",
            Self::Open(_) => "Open",
            Self::Refused { .. } => "Refused",
        })
    }
}

impl Servers {
    /// Builds the TLS configuration. Does not connect yet.
    pub(super) fn new(config: LdapConfig, backoff: Arc<Backoff>) -> Result<Self, TrustError> {
        let connector = Connector::new(&config)?;
        if !config.uses_tls() {
            tracing::warn!(resolver.name = %config.name, "user passwords are sent to the directory unencrypted");
        }
        Ok(Self {
            config,
            connector,
            backoff,
            service: Arc::default(),
            consecutive_timeouts: AtomicU32::new(0),
            next_connection_id: AtomicU64::new(0),
        })
    }

    /// Returns the shared connection, opening it if necessary.
    pub(super) async fn service_connection(
        self: &Arc<Self>,
        deadline: Instant,
    ) -> Result<Connection, DirectoryError> {
        let usable = self.usable_uris()?;
        let max_wait = if usable.iter().all(|uri| self.backoff.has_failed(uri)) {
            PROBE_TIMEOUT
        } else {
            CONNECT_TIMEOUT + PROBE_TIMEOUT
        };
        let max_wait = max_wait.min(deadline.saturating_duration_since(Instant::now()));
        match timeout(max_wait, self.open_service_connection()).await {
            Ok(opened) => opened,
            Err(_) => {
                let message = format!("timed out waiting for {}", self.config.uris.join(", "));
                Err(DirectoryError::NoServer(ResolverFailure::no_response(message)))
            }
        }
    }

    async fn open_service_connection(self: &Arc<Self>) -> Result<Connection, DirectoryError> {
        let mut slot = self.service.clone().lock_owned().await;
        match &mut *slot {
            ServiceConnection::Open(connection) => {
                if !connection.ldap.is_closed() && connection.idle_time() < IDLE_TIMEOUT {
                    return Ok(connection.clone());
                }
            }
            ServiceConnection::Refused { at, error } if at.elapsed() < AUTH_RETRY_DELAY => {
                return Err(error.clone());
            }
            ServiceConnection::Refused { .. } | ServiceConnection::None => {}
        }
        let servers = self.clone();
        let connect_task = tokio::spawn(async move { servers.reconnect(slot).await });
        connect_task.await.unwrap_or(Err(DirectoryError::InvalidResponse("an invalid LDAP response")))
    }

    async fn reconnect(
        &self,
        mut slot: OwnedMutexGuard<ServiceConnection>,
    ) -> Result<Connection, DirectoryError> {
        let connected = self.connect().await;
        *slot = match &connected {
            Ok(connection) => ServiceConnection::Open(connection.clone()),
            Err(error @ DirectoryError::Refused(_)) => {
                ServiceConnection::Refused { at: Instant::now(), error: error.clone() }
            }
            Err(_) => ServiceConnection::None,
        };
        connected
    }

    /// Returns the servers that are not blocked, in the order to try them.
    fn usable_uris(&self) -> Result<Vec<&str>, DirectoryError> {
        let now = Instant::now();
        let (mut usable, mut blocked) = (Vec::new(), Vec::new());
        for uri in &self.config.uris {
            match self.backoff.remaining_block_time(uri, now) {
                None => usable.push(uri.as_str()),
                Some(left) => {
                    blocked.push(format!("{uri} failed and will be retried in {} s", left.as_secs() + 1));
                }
            }
        }
        if usable.is_empty() {
            Err(DirectoryError::NoServer(ResolverFailure::other(blocked.join("; "))))
        } else {
            Ok(self.connector.sort_by_health(usable))
        }
    }

    /// Connects to the first working server and binds as the service account.
    pub(super) async fn connect(&self) -> Result<Connection, DirectoryError> {
        let uris = self.usable_uris()?;
        self.connect_one_of(&uris).await
    }

    /// Like [`Self::connect`], but also tries blocked servers.
    pub(super) async fn connect_ignoring_backoff(&self) -> Result<Connection, DirectoryError> {
        let uris: Vec<&str> = self.config.uris.iter().map(String::as_str).collect();
        self.connect_one_of(&uris).await
    }

    async fn connect_one_of(&self, uris: &[&str]) -> Result<Connection, DirectoryError> {
        let limit = self.timeout_per_server(uris.len());
        let (dn, password) = (&self.config.bind_dn, &self.config.bind_password);
        let login = BindCredentials { dn, password };
        let mut problems = Vec::new();
        let mut refused = false;
        for uri in uris {
            match self.connector.bind(uri, login, limit).await {
                Ok(BoundConnection { ldap, result, endpoint }) if result.rc == 0 => {
                    self.backoff.record_success(uri);
                    let number = self.next_connection_id.fetch_add(1, Ordering::Relaxed);
                    let last_response = Arc::new(std::sync::Mutex::new(Instant::now()));
                    let (uri, endpoint) = ((*uri).to_owned(), Arc::new(endpoint));
                    return Ok(Connection { ldap, uri, endpoint, id: number, last_response });
                }
                Ok(BoundConnection { result, .. }) => {
                    self.backoff.record_success(uri);
                    problems.push(service_bind_failure(uri, dn, &result));
                    refused = true;
                }
                Err(problem) => {
                    self.record_failure(uri, &problem.message);
                    problems.push(problem.with_server(uri));
                }
            }
        }
        let failure = ResolverFailure::combine(&problems);
        tracing::warn!(resolver.name = %self.config.name, error = %failure, "all LDAP servers failed");
        Err(if refused { DirectoryError::Refused(failure) } else { DirectoryError::NoServer(failure) })
    }

    fn timeout_per_server(&self, servers: usize) -> Duration {
        let share = CONNECT_TIMEOUT / u32::try_from(servers.max(1)).unwrap_or(u32::MAX);
        share.min(self.config.connect_timeout)
    }

    /// Records a failure and temporarily blocks the server.
    fn record_failure(&self, uri: &str, problem: &str) {
        let pause = self.backoff.record_failure(uri, Instant::now());
        tracing::warn!(
            resolver.name = %self.config.name,
            server = uri,
            error = %problem,
            pause_s = pause.as_secs(),
            "directory server failed, backing off"
        );
    }

    /// Checks a password by binding to the first reachable server.
    ///
    /// Does not fail over after a timeout, because a wrong password would then count as two failed logins.
    pub(super) async fn bind_as(
        &self,
        dn: &str,
        password: &SecretText,
        deadline: Instant,
    ) -> Result<PasswordVerdict, DirectoryError> {
        let uris = self.usable_uris()?;
        let limit = self.timeout_per_server(uris.len());
        let mut problems = Vec::new();
        for uri in uris {
            let problem = match self
                .connector
                .bind_once(uri, BindCredentials { dn, password }, limit, deadline)
                .await
            {
                Ok(result) => {
                    self.backoff.record_success(uri);
                    return Ok(self.bind_outcome(uri, dn, &result));
                }
                Err(UserBindError::Unreachable(problem)) => problem,
                Err(UserBindError::Unanswered { problem, retry_may_succeed: has_others }) => {
                    if !has_others {
                        self.record_failure(uri, &problem.message);
                    }
                    return Err(DirectoryError::NoServer(problem.with_server(uri)));
                }
            };
            self.record_failure(uri, &problem.message);
            problems.push(problem.with_server(uri));
        }
        Err(DirectoryError::NoServer(ResolverFailure::combine(&problems)))
    }

    /// Interprets the result of a user's bind. Wrong passwords are not logged.
    fn bind_outcome(&self, uri: &str, dn: &str, result: &LdapResult) -> PasswordVerdict {
        if result.rc == 0 {
            return PasswordVerdict::Match;
        }
        let restriction = parse_restriction(&result.text);
        if result.rc != INVALID_CREDENTIALS || restriction.is_some() {
            tracing::info!(
                resolver.name = %self.config.name,
                server = uri,
                user.dn = dn,
                reason = %bind_failure_reason(result),
                "directory rejected a user's bind"
            );
        }
        if ENCRYPTION_REQUIRED.contains(&result.rc) {
            return PasswordVerdict::Undisclosed { prefix: "LDAP result ", code: Some(result.rc.into()) };
        }
        restriction.map_or(PasswordVerdict::Mismatch, PasswordVerdict::Refused)
    }

    /// Records that a search on the shared connection was answered.
    pub(super) fn record_response(&self, connection: &Connection) {
        *connection.last_response.lock().unwrap_or_else(PoisonError::into_inner) = Instant::now();
        self.consecutive_timeouts.store(0, Ordering::Relaxed);
    }

    /// Discards the shared connection after it broke or a search timed out.
    ///
    /// Concurrent searches on one connection count as a single timeout. If searches keep timing out on all of a
    /// server's addresses, the server is blocked even though it accepts connections.
    pub(super) async fn discard(&self, connection: &Connection, source: TimeoutSource, sent_at: Instant) {
        let mut slot = self.service.lock().await;
        if !matches!(&*slot, ServiceConnection::Open(current) if current.id == connection.id) {
            return;
        }
        *slot = ServiceConnection::None;
        drop(slot);
        if source == TimeoutSource::Neither
            || self.connector.record_timeout(&connection.uri, &connection.endpoint, sent_at)
        {
            return;
        }
        if source == TimeoutSource::Server
            && self.consecutive_timeouts.fetch_add(1, Ordering::Relaxed) + 1 >= SEARCH_TIMEOUTS_MAX
        {
            self.consecutive_timeouts.store(0, Ordering::Relaxed);
            self.record_failure(&connection.uri, "searches keep timing out");
        }
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::record::ResolverKind;

    use super::super::super::Definition;
    use super::*;
    use crate::test_servers::clock::Clock;
    use crate::test_servers::slapd::{Slapd, parameters};
    use crate::test_servers::support::{keyring, resolver};

    /// A firewall may have dropped an idle connection. Reusing it would delay the first logins of the day.
    #[tokio::test]
    #[ignore = "servers: needs slapd"]
    async fn idle_connection_is_replaced() {
        let _clock = Clock::stop();
        let slapd = Slapd::start(0, 1, false);
        let parameters = parameters(&format!("ldap://127.0.0.1:{}", slapd.port), &[]);
        let resolver = resolver(ResolverKind::Ldap, &parameters);
        let config = LdapConfig::read(&Definition::new("test", &resolver, &keyring())).unwrap();
        let servers = Arc::new(Servers::new(config, Arc::default()).unwrap());
        let connection =
            async || servers.service_connection(Instant::now() + Duration::from_secs(60)).await.unwrap();
        let set_idle_time = |connection: &Connection, seconds| {
            let last_response = Instant::now().checked_sub(Duration::from_secs(seconds)).unwrap();
            *connection.last_response.lock().unwrap() = last_response;
        };
        let first = connection().await;
        set_idle_time(&first, 50);
        let second = connection().await;
        assert_eq!(second.id, first.id);
        set_idle_time(&second, 60);
        assert_ne!(connection().await.id, first.id);
    }
}
