//! Connecting to a directory server and binding.
//!
//! This module opens its own sockets, because the LDAP library would spend the whole timeout on a host's first address.

use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapResult, StdStream};
use reqwest::Url;
use rustls::ClientConfig;
use tessera_core::resolver::failure::{FailureCause, ResolverFailure};
use tessera_core::secret::SecretText;
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::bind_pool::BindPool;
use super::config::LdapConfig;
use super::error::{is_server_result, reason, to_failure};
use super::happy_eyeballs::{Addresses, PendingAttempts, record_unresponsive};
use super::password_policy;
use crate::resolver::failure_cause::io_failure;
use crate::resolver::hedge::hedged;
use crate::server_list::ServerList;
use crate::tls::{self, Trust, TrustError};

/// Minimum timeout for a user's bind. If the caller gives up earlier, that does not count against the server.
const BIND_TIME_MIN: Duration = Duration::from_secs(1);
const FORGET_TIMEOUT_AFTER: Duration = Duration::from_secs(20);
/// Limit on the addresses tried per host name.
const ADDRESSES_MAX: usize = 32;
/// A placeholder host name that replaces IPv6 addresses in URLs, because the LDAP library treats their square brackets
/// as part of the server name.
const PLACEHOLDER_HOST: &str = "address.invalid";

/// Bind result codes that indicate an account problem rather than a server failure (RFC 4511, appendix A).
///
/// Besides `invalidCredentials`, these are the codes for locked, expired or invalid accounts. If they counted as server
/// failures, one bad account could lock out all users.
const ACCOUNT_ERROR_CODES: [u32; 9] = [8, 13, 19, 32, 34, 48, 49, 50, 53];

/// The address at which a server was reached.
#[derive(Debug)]
pub(super) struct Endpoint {
    address: String,
    /// All addresses that the host name resolves to.
    all: Vec<String>,
}

#[derive(Debug)]
pub(super) enum UserBindError {
    /// The password was not checked, because the connection failed or the server is not serving.
    Unreachable(ResolverFailure),
    /// The password was sent, but the server gave no usable response.
    Unanswered { problem: ResolverFailure, has_other_addresses: bool },
}

#[derive(Clone, Copy, Debug)]
pub(super) struct BindCredentials<'a> {
    pub(super) dn: &'a str,
    pub(super) password: &'a SecretText,
}

#[derive(Debug)]
pub(super) struct Connector {
    start_tls: bool,
    verify_certificates: bool,
    tls: Option<Arc<ClientConfig>>,
    /// TLS configurations for servers that are specified by IPv6 address.
    tls_by_address: BTreeMap<Ipv6Addr, Arc<ClientConfig>>,
    /// These addresses are tried last. They are never skipped, because one may have recovered while all others are down.
    unresponsive: ServerList,
    bind_pool: BindPool<(Ldap, Endpoint)>,
}

struct Server {
    host: String,
    port: u16,
    address: Option<Ipv6Addr>,
    /// The URL passed to the LDAP library.
    url: String,
}

impl Server {
    fn parse(uri: &str) -> Result<Self, ResolverFailure> {
        let url = Url::parse(uri).map_err(|error| ResolverFailure::other(error.to_string()))?;
        let port = url.port().unwrap_or(if url.scheme() == "ldaps" { 636 } else { 389 });
        let host = url
            .host_str()
            .ok_or_else(|| ResolverFailure::other("the URI has no host"))?
            .trim_matches(['[', ']'])
            .to_owned();
        let address = host.parse().ok();
        let name = if address.is_some() { PLACEHOLDER_HOST } else { &host };
        Ok(Self { url: format!("{}://{name}:{port}", url.scheme()), port, address, host })
    }
}

impl Connector {
    /// Builds the TLS configuration. Does not connect yet.
    pub(super) fn new(config: &LdapConfig) -> Result<Self, TrustError> {
        let trust = match (config.verify_certificates, config.ca.as_str()) {
            (false, _) => Trust::Any,
            (true, "") => Trust::System,
            (true, pem) => Trust::CustomCaOnly(pem.to_owned()),
        };
        let (mut tls, mut tls_by_address) = (None, BTreeMap::new());
        if config.uses_tls() {
            tls = Some(Arc::new(tls::client_config(&trust)?));
            for address in config.uris.iter().filter_map(|uri| Server::parse(uri).ok()?.address) {
                tls_by_address.insert(address, Arc::new(tls::client_config_for(&trust, address.into())?));
            }
        }
        Ok(Self {
            start_tls: config.start_tls,
            verify_certificates: config.verify_certificates,
            tls,
            tls_by_address,
            unresponsive: ServerList::new(|_| FORGET_TIMEOUT_AFTER),
            bind_pool: BindPool::new(),
        })
    }

    /// Binds as the service account, also trying other addresses if one is slow. A rejected bind is returned as `Ok`.
    pub(super) async fn bind(
        &self,
        uri: &str,
        login: BindCredentials<'_>,
        limit: Duration,
    ) -> Result<((Ldap, LdapResult), Endpoint), ResolverFailure> {
        let server = Server::parse(uri)?;
        self.try_server(&server, limit, |stream| self.bind_on_stream(stream, &server, login)).await
    }

    /// Binds as a user. The password is sent to only one server, so that one typo does not count as two failed logins.
    ///
    /// `limit` therefore applies only to connecting. The response may take all the remaining time.
    pub(super) async fn bind_once(
        &self,
        uri: &str,
        login: BindCredentials<'_>,
        limit: Duration,
        deadline: Instant,
    ) -> Result<LdapResult, UserBindError> {
        let pooled = self.take_pooled(uri);
        let is_reused = pooled.is_some();
        let (mut ldap, endpoint) = match pooled {
            Some(pooled) => pooled,
            // Boxed to keep the future small when a connection is reused.
            None => Box::pin(self.open(uri, limit)).await.map_err(UserBindError::Unreachable)?,
        };
        let sent_at = Instant::now();
        let left = deadline.saturating_duration_since(sent_at).max(BIND_TIME_MIN);
        ldap.with_controls(password_policy::request_control());
        let response = timeout(left, ldap.simple_bind(login.dn, login.password.expose())).await;
        let problem = match response {
            // Some servers close the connection after a failed bind, so reuse the connection only after a successful
            // bind.
            Ok(Ok(result)) if result.rc == 0 => {
                self.bind_pool.put(uri, (ldap, endpoint));
                return Ok(result);
            }
            Ok(Ok(result)) if is_account_result(&result) => return Ok(result),
            Ok(Ok(result)) if is_server_result(result.rc) => {
                self.record_timeout(&endpoint, sent_at);
                return Err(UserBindError::Unreachable(ResolverFailure::other(reason(&result))));
            }
            Ok(Ok(result)) => ResolverFailure::other(reason(&result)),
            Ok(Err(error)) => to_failure(&error),
            Err(_) => ResolverFailure::no_response(format!("bind timed out after {} ms", left.as_millis())),
        };
        if is_reused {
            self.bind_pool.suspend();
        }
        Err(UserBindError::Unanswered {
            problem,
            has_other_addresses: self.record_timeout(&endpoint, sent_at),
        })
    }

    fn take_pooled(&self, uri: &str) -> Option<(Ldap, Endpoint)> {
        let (mut ldap, endpoint) = self.bind_pool.take(uri)?;
        let is_usable = !ldap.is_closed() && !self.unresponsive.is_failing(&endpoint.address, Instant::now());
        is_usable.then_some((ldap, endpoint))
    }

    /// Opens a connection without binding.
    async fn open(&self, uri: &str, limit: Duration) -> Result<(Ldap, Endpoint), ResolverFailure> {
        let server = Server::parse(uri)?;
        self.try_server(&server, limit, |stream| self.handshake(stream, &server)).await
    }

    /// Records a timeout at one address. Returns true if the server has other addresses worth trying.
    pub(super) fn record_timeout(&self, endpoint: &Endpoint, sent_at: Instant) -> bool {
        record_unresponsive(&self.unresponsive, &endpoint.address, sent_at);
        endpoint.all.iter().any(|address| !self.unresponsive.is_failing(address, Instant::now()))
    }

    /// Resolves the host name and tries its addresses until one succeeds.
    async fn try_server<T, F>(
        &self,
        server: &Server,
        limit: Duration,
        attempt: impl Fn(TcpStream) -> F,
    ) -> Result<(T, Endpoint), ResolverFailure>
    where
        F: Future<Output = Result<T, ResolverFailure>>,
    {
        let started = Instant::now();
        let timed_out = || ResolverFailure::no_response(format!("timed out after {} ms", limit.as_millis()));
        let lookup = timeout(limit, lookup_host((server.host.as_str(), server.port)));
        let found = lookup.await.map_err(|_| timed_out())?;
        let found =
            found.map_err(|error| ResolverFailure::new(FailureCause::UnknownHost, error.to_string()))?;
        let addresses = found.take(ADDRESSES_MAX).collect();
        let left = limit.saturating_sub(started.elapsed());
        self.try_addresses(addresses, left, attempt)
            .await
            .map_err(|problem| problem.unwrap_or_else(timed_out))
    }

    /// Returns the first successful attempt. If an address connects but then stalls, the next one is also tried.
    ///
    /// The next address is tried after half the timeout. If all fail, returns the first error from an
    /// address that responded, otherwise a connection error.
    async fn try_addresses<T, F>(
        &self,
        addresses: Vec<SocketAddr>,
        limit: Duration,
        attempt: impl Fn(TcpStream) -> F,
    ) -> Result<(T, Endpoint), Option<ResolverFailure>>
    where
        F: Future<Output = Result<T, ResolverFailure>>,
    {
        let mut ordered: Vec<_> =
            addresses.into_iter().map(|address| (address.to_string(), address)).collect();
        ordered.sort_by_cached_key(|(name, _)| self.unresponsive.recent_failures(name, Instant::now()));
        let all: Vec<String> = ordered.iter().map(|(name, _)| name.clone()).collect();
        let waiting = PendingAttempts::new(&self.unresponsive);
        let addresses = Mutex::new(Addresses::new(ordered, limit, &waiting));
        let first_error = parking_lot::Mutex::new(None);
        let try_next = async || {
            let Some((name, stream)) = addresses.lock().await.next().await else { return Err(()) };
            let result = attempt(stream).await;
            waiting.end(&name, result.is_err());
            result.map(|done| (done, name)).map_err(|problem| {
                first_error.lock().get_or_insert(problem);
            })
        };
        let mut max_wait = limit;
        let mut attempts = Vec::with_capacity(all.len());
        for _ in &all {
            max_wait /= 2;
            attempts.push((max_wait, try_next()));
        }
        let finished = timeout(limit, hedged(attempts)).await;
        if let Ok(Ok((done, address))) = finished {
            return Ok((done, Endpoint { address, all }));
        }
        let first_error = first_error.into_inner();
        Err(first_error.or_else(|| addresses.into_inner().into_error()))
    }

    async fn bind_on_stream(
        &self,
        stream: TcpStream,
        server: &Server,
        login: BindCredentials<'_>,
    ) -> Result<(Ldap, LdapResult), ResolverFailure> {
        let mut ldap = self.handshake(stream, server).await?;
        let bind = ldap.simple_bind(login.dn, login.password.expose());
        let result = bind.await.map_err(|error| to_failure(&error))?;
        if is_account_result(&result) {
            Ok((ldap, result))
        } else {
            Err(ResolverFailure::other(reason(&result)))
        }
    }

    /// Sets up an LDAP connection, with TLS if configured.
    async fn handshake(&self, stream: TcpStream, server: &Server) -> Result<Ldap, ResolverFailure> {
        // Concurrent searches share a connection, and Nagle's algorithm would make them wait for each other.
        stream.set_nodelay(true).map_err(|error| io_failure(&error))?;
        let stream = stream.into_std().map_err(|error| io_failure(&error))?;
        let mut settings = LdapConnSettings::new()
            .set_starttls(self.start_tls)
            .set_no_tls_verify(!self.verify_certificates)
            .set_std_stream(StdStream::Tcp(stream));
        let address_tls = server.address.and_then(|address| self.tls_by_address.get(&address));
        if let Some(tls) = address_tls.or(self.tls.as_ref()) {
            settings = settings.set_config(Arc::clone(tls));
        }
        let handshake = LdapConnAsync::with_settings(settings, &server.url);
        let (connection, ldap) = handshake.await.map_err(|error| to_failure(&error))?;
        tokio::spawn(async move {
            if let Err(error) = connection.drive().await {
                tracing::debug!(error = %error, "directory server connection closed");
            }
        });
        Ok(ldap)
    }
}

/// Returns true if the result indicates an account problem rather than a server failure.
fn is_account_result(result: &LdapResult) -> bool {
    result.rc == 0 || ACCOUNT_ERROR_CODES.contains(&result.rc)
}

#[cfg(test)]
mod tests;
