//! Connections to the directory servers of a resolver.
//!
//! Lookups share one connection, bound as the service account and replaced when it breaks. Concurrent requests wait for
//! a single connection attempt. The attempt runs in its own task, so it completes and records its failure even if all
//! callers have given up.
//!
//! A failed server is tried last, until it answers a call or a probe in the background. The service account's bind is
//! no such answer, because a proxy or an empty replica accepts it too.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use ldap3::{Ldap, LdapResult, Scope};
use tessera_core::resolver::failure::ResolverFailure;
use tessera_core::secret::SecretText;
use tokio::sync::{Mutex, OwnedMutexGuard};
use tokio::time::timeout;

use super::config::LdapConfig;
use super::connect::{BindCredentials, Connector, Endpoint, UserBindError};
use super::error::{
    DirectoryError, ENCRYPTION_REQUIRED, REFERRAL, bind_failure_reason, is_server_result, parse_restriction,
    service_bind_failure,
};
use super::password_policy::bind_restriction;
use super::search::{self, FoundEntries, NO_ATTRIBUTE, Query};
use crate::password::PasswordVerdict;
use crate::resolver::failed_servers::FailedServers;
use crate::tls::TrustError;

/// Connect timeout across all servers. Leaves time for the search within the node's request timeout.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(2400);
/// Connections idle for this long are not reused, because a firewall may have dropped them.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// A connection idle for this long may be stale.
const STALE_AFTER: Duration = Duration::from_secs(2);
/// Delay before retrying a rejected service account bind, to avoid locking the account.
const AUTH_RETRY_DELAY: Duration = Duration::from_secs(10);

/// The password is wrong, or there is no such account (RFC 4511, appendix A).
const INVALID_CREDENTIALS: u32 = 49;

/// The servers of one resolver.
#[derive(Debug)]
pub(super) struct Servers {
    pub(super) config: LdapConfig,
    connector: Connector,
    failed: Arc<FailedServers>,
    service: Arc<Mutex<ServiceConnection>>,
}

/// The state of the shared connection.
#[derive(Debug, Default)]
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
#[derive(Clone, Debug)]
pub(super) struct Connection {
    pub(super) ldap: Ldap,
    uri: String,
    /// Each connection has its own, which distinguishes it from earlier ones.
    endpoint: Arc<Endpoint>,
    /// Only the first answer clears a failure, because users' binds may fail while searches work.
    has_answered: Arc<AtomicBool>,
    last_response: Arc<parking_lot::Mutex<tokio::time::Instant>>,
}

impl Connection {
    pub(super) fn idle_time(&self) -> Duration {
        self.last_response.lock().elapsed()
    }

    pub(super) fn may_be_stale(&self) -> bool {
        self.idle_time() >= STALE_AFTER
    }
}

impl Servers {
    /// Builds the TLS configuration. Does not connect yet.
    pub(super) fn new(config: LdapConfig, failed: Arc<FailedServers>) -> Result<Self, TrustError> {
        let connector = Connector::new(&config)?;
        if !config.uses_tls() {
            tracing::warn!(resolver.name = %config.name, "user passwords are sent to the directory unencrypted");
        }
        Ok(Self { config, connector, failed, service: Arc::default() })
    }

    /// Returns the shared connection, opening it if necessary.
    pub(super) async fn service_connection(
        self: &Arc<Self>,
        deadline: Instant,
    ) -> Result<Connection, DirectoryError> {
        let max_wait = deadline.saturating_duration_since(Instant::now());
        timeout(max_wait, self.open_service_connection()).await.unwrap_or_else(|_| {
            let message = format!("timed out waiting for {}", self.config.uris.join(", "));
            Err(DirectoryError::NoServer(ResolverFailure::no_response(message)))
        })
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
        self: &Arc<Self>,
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

    /// Returns the servers in the order to try them. Probes those that have failed, so that no login has to wait for one
    /// to find out whether it has recovered.
    fn ordered_uris(self: &Arc<Self>) -> Vec<&str> {
        let mut uris: Vec<&str> = self.config.uris.iter().map(String::as_str).collect();
        self.failed.sort(&mut uris);
        for uri in uris.iter().skip(1).filter(|uri| self.failed.claim_probe(uri)) {
            let (servers, uri) = (Arc::clone(self), (*uri).to_owned());
            tokio::spawn(async move { drop(servers.probe(&uri).await) });
        }
        uris
    }

    async fn probe(&self, uri: &str) -> Result<FoundEntries, DirectoryError> {
        let mut connection = self.connect_one_of(&[uri]).await?;
        let query = Query {
            base: &self.config.base_dn,
            scope: Scope::Subtree,
            filter: self.config.filters.for_login("probe"),
            attributes: [NO_ATTRIBUTE.to_owned()].into(),
            timeout: CONNECT_TIMEOUT,
            time_limit: CONNECT_TIMEOUT,
        };
        let answer = search::find_first(&mut connection.ldap, &query).await;
        self.record_answer(&connection, query.base, answer).await
    }

    /// Repeats a search while servers say that they are not serving. The extra attempt is for a host's second address.
    pub(super) async fn fail_over<T, F>(&self, attempt: impl Fn() -> F) -> Result<T, DirectoryError>
    where
        F: Future<Output = Result<T, DirectoryError>>,
    {
        for _ in &self.config.uris {
            match attempt().await {
                Err(DirectoryError::NotServing(_)) => {}
                answer => return answer,
            }
        }
        attempt().await
    }

    /// Searches the base DN on a new connection, so that a listing does not block lookups. Returns that connection too.
    pub(super) async fn list<F>(
        self: &Arc<Self>,
        search: impl Fn(Ldap) -> F,
    ) -> Result<(Ldap, FoundEntries), DirectoryError>
    where
        F: Future<Output = Result<FoundEntries, DirectoryError>>,
    {
        self.fail_over(|| async {
            let connection = self.connect().await?;
            let answer = search(connection.ldap.clone()).await;
            let found = self.record_answer(&connection, &self.config.base_dn, answer).await?;
            Ok((connection.ldap, found))
        })
        .await
    }

    /// Connects to the first working server and binds as the service account.
    async fn connect(self: &Arc<Self>) -> Result<Connection, DirectoryError> {
        self.connect_one_of(&self.ordered_uris()).await
    }

    async fn connect_one_of(&self, uris: &[&str]) -> Result<Connection, DirectoryError> {
        let limit = self.timeout_per_server(uris.len());
        let (dn, password) = (&self.config.bind_dn, &self.config.bind_password);
        let login = BindCredentials { dn, password };
        let mut problems = Vec::new();
        let mut refused = false;
        for uri in uris {
            match self.connector.bind(uri, login, limit).await {
                Ok(((ldap, result), endpoint)) if result.rc == 0 => {
                    let last_response = Arc::new(parking_lot::Mutex::new(tokio::time::Instant::now()));
                    let (uri, endpoint) = ((*uri).to_owned(), Arc::new(endpoint));
                    return Ok(Connection {
                        ldap,
                        uri,
                        endpoint,
                        has_answered: Arc::default(),
                        last_response,
                    });
                }
                Ok(((_, result), _)) => {
                    self.failed.record_success(uri);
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
        if !refused {
            return Err(DirectoryError::NoServer(failure));
        }
        tracing::warn!(resolver.name = %self.config.name, error = %failure, "the directory rejected the service account");
        Err(DirectoryError::Refused(failure))
    }

    fn timeout_per_server(&self, servers: usize) -> Duration {
        let share = CONNECT_TIMEOUT / u32::try_from(servers.max(1)).unwrap_or(u32::MAX);
        share.min(self.config.connect_timeout)
    }

    fn record_failure(&self, uri: &str, problem: &str) {
        self.failed.record_failure(&self.config.name, uri, problem);
    }

    /// Checks a password by binding to the first working server.
    ///
    /// Does not fail over after a timeout, because a wrong password would then count as two failed logins.
    pub(super) async fn bind_as(
        self: &Arc<Self>,
        dn: &str,
        password: &SecretText,
        deadline: Instant,
    ) -> Result<PasswordVerdict, DirectoryError> {
        let uris = self.ordered_uris();
        let limit = self.timeout_per_server(uris.len());
        let (login, mut problems) = (BindCredentials { dn, password }, Vec::new());
        for uri in uris {
            match self.connector.bind_once(uri, login, limit, deadline).await {
                Ok(result) => {
                    self.failed.record_success(uri);
                    return Ok(self.bind_outcome(uri, dn, &result));
                }
                Err(UserBindError::Unreachable(problem)) => {
                    self.record_failure(uri, &problem.message);
                    problems.push(problem.with_server(uri));
                }
                Err(UserBindError::Unanswered { problem, has_other_addresses }) => {
                    if !has_other_addresses {
                        self.record_failure(uri, &problem.message);
                    }
                    return Err(DirectoryError::NoServer(problem.with_server(uri)));
                }
            }
        }
        Err(DirectoryError::NoServer(ResolverFailure::combine(&problems)))
    }

    /// Interprets the result of a user's bind. Wrong passwords are not logged.
    fn bind_outcome(&self, uri: &str, dn: &str, result: &LdapResult) -> PasswordVerdict {
        let restriction =
            bind_restriction(result).or_else(|| parse_restriction(&result.text).filter(|_| result.rc != 0));
        if result.rc == 0 && restriction.is_none() {
            return PasswordVerdict::Match;
        }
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

    /// Records what the answer to a search of `base` says about its server.
    pub(super) async fn record_answer(
        &self,
        connection: &Connection,
        base: &str,
        answer: Result<FoundEntries, DirectoryError>,
    ) -> Result<FoundEntries, DirectoryError> {
        match answer {
            // A healthy server may refer any other entry, such as a group in a child domain.
            Err(DirectoryError::ErrorResult { code, text })
                if is_server_result(code) && (code != REFERRAL || base == self.config.base_dn) =>
            {
                self.blame(connection, Instant::now(), &text);
                self.discard(connection, None).await;
                return Err(DirectoryError::NotServing(text));
            }
            // Every server has a root DSE.
            Ok(_) if !base.is_empty() && !connection.has_answered.swap(true, Ordering::Relaxed) => {
                self.failed.record_success(&connection.uri);
            }
            _ => {}
        }
        *connection.last_response.lock() = tokio::time::Instant::now();
        answer
    }

    /// Makes the next connection prefer another address or server.
    fn blame(&self, connection: &Connection, sent_at: Instant, problem: &str) {
        if !self.connector.record_timeout(&connection.endpoint, sent_at) {
            self.record_failure(&connection.uri, problem);
        }
    }

    /// Discards the shared connection after it broke, or after a search that was sent at `unanswered_since` timed out.
    pub(super) async fn discard(&self, connection: &Connection, unanswered_since: Option<Instant>) {
        let mut slot = self.service.lock().await;
        if matches!(&*slot, ServiceConnection::Open(current) if Arc::ptr_eq(&current.endpoint, &connection.endpoint))
        {
            *slot = ServiceConnection::None;
            if let Some(sent_at) = unanswered_since {
                self.blame(connection, sent_at, "a search timed out");
            }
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
            let last_response =
                tokio::time::Instant::now().checked_sub(Duration::from_secs(seconds)).unwrap();
            *connection.last_response.lock() = last_response;
        };
        let first = connection().await;
        set_idle_time(&first, 50);
        let second = connection().await;
        assert!(Arc::ptr_eq(&second.endpoint, &first.endpoint));
        set_idle_time(&second, 60);
        assert!(!Arc::ptr_eq(&connection().await.endpoint, &first.endpoint));
    }
}
