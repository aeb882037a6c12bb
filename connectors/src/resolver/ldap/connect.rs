//! Connecting to a directory server and binding.
//!
//! Connections are opened here because the library would spend the whole timeout on a host's first address.

use std::collections::BTreeMap;
use std::net::{Ipv6Addr, SocketAddr};
use std::sync::{Arc, PoisonError};
use std::time::{Duration, Instant};

use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapResult, StdStream};
use reqwest::Url;
use rustls::ClientConfig;
use tessera_core::resolver_failure::{FailureCause, ResolverFailure};
use tessera_core::secret::SecretText;
use tokio::net::{TcpStream, lookup_host};
use tokio::sync::Mutex;
use tokio::time::timeout;

use super::addresses::Addresses;
use super::config::LdapConfig;
use super::error::{explain, reason};
use super::silence::{Silence, Waiting};
use crate::resolver::cause::io_failure;
use crate::resolver::in_turn::in_turn;
use crate::tls::{self, Trust, TrustError};

/// Minimum timeout for a user's bind. If the caller gives up earlier, that does not count against the server.
const BIND_TIME_MIN: Duration = Duration::from_secs(1);
/// Limit on the addresses tried per host name.
const ADDRESSES_MAX: usize = 32;
/// Replaces IPv6 addresses in URLs, because the library treats the brackets as part of the server name.
const NO_NAME: &str = "address.invalid";

/// Result codes of a bind that concern the account and not the server (RFC 4511, appendix A).
///
/// Besides `invalidCredentials`, these are the codes for locked, expired or invalid accounts. If they counted as server
/// failures, one bad account could lock out all users.
const ACCOUNT_CODES: [u32; 9] = [8, 13, 19, 32, 34, 48, 49, 50, 53];

/// A connection and the result of its bind.
pub(super) struct Bound {
    pub(super) ldap: Ldap,
    pub(super) result: LdapResult,
    pub(super) endpoint: Endpoint,
}

/// The address at which a server was reached.
#[derive(Debug)]
pub(super) struct Endpoint {
    address: String,
    /// All addresses that the host name resolves to.
    all: Vec<String>,
}

#[derive(Debug)]
pub(super) enum Unbound {
    /// The connection failed, so the password was never sent.
    Unreachable(ResolverFailure),
    /// The password was sent.
    Unanswered {
        problem: ResolverFailure,
        /// Whether the server has other addresses, which may work better.
        has_others: bool,
    },
}

/// The account to bind as.
#[derive(Clone, Copy, Debug)]
pub(super) struct Login<'a> {
    pub(super) dn: &'a str,
    pub(super) password: &'a SecretText,
}

#[derive(Debug)]
pub(super) struct Connector {
    start_tls: bool,
    verifies: bool,
    tls: Option<Arc<ClientConfig>>,
    /// TLS configurations for servers that are specified by IPv6 address.
    tls_by_address: BTreeMap<Ipv6Addr, Arc<ClientConfig>>,
    silence: Silence,
}

/// A parsed server URI.
struct Server {
    host: String,
    port: u16,
    address: Option<Ipv6Addr>,
    /// The URL passed to the LDAP library.
    url: String,
}

impl Server {
    fn of(uri: &str) -> Result<Self, ResolverFailure> {
        let url = Url::parse(uri).map_err(|error| ResolverFailure::other(error.to_string()))?;
        let port = url.port().unwrap_or(if url.scheme() == "ldaps" { 636 } else { 389 });
        let host = url
            .host_str()
            .ok_or_else(|| ResolverFailure::other("the URI has no host"))?
            .trim_matches(['[', ']'])
            .to_owned();
        let address = host.parse().ok();
        let name = if address.is_some() { NO_NAME } else { &host };
        Ok(Self { url: format!("{}://{name}:{port}", url.scheme()), port, address, host })
    }
}

impl Connector {
    /// Prepares TLS without connecting.
    pub(super) fn new(config: &LdapConfig) -> Result<Self, TrustError> {
        let trust = match (config.verifies, config.ca.as_str()) {
            (false, _) => Trust::Anybody,
            (true, "") => Trust::System,
            (true, pem) => Trust::Only(pem),
        };
        let (mut tls, mut tls_by_address) = (None, BTreeMap::new());
        if config.uses_tls() {
            tls = Some(Arc::new(tls::client_config(trust)?));
            for address in config.uris.iter().filter_map(|uri| Server::of(uri).ok()?.address) {
                tls_by_address.insert(address, Arc::new(tls::client_config_for(trust, address.into())?));
            }
        }
        let (start_tls, verifies) = (config.start_tls, config.verifies);
        Ok(Self { start_tls, verifies, tls, tls_by_address, silence: Silence::default() })
    }

    /// Binds as the service account, also trying other addresses if one is slow. A rejected bind is returned as `Ok`.
    pub(super) async fn bind(
        &self,
        uri: &str,
        login: Login<'_>,
        limit: Duration,
    ) -> Result<Bound, ResolverFailure> {
        let server = Server::of(uri)?;
        let binding = self.first(&server, limit, |stream| self.bind_over(stream, &server, login));
        let ((ldap, result), endpoint) = binding.await?;
        Ok(Bound { ldap, result, endpoint })
    }

    /// Binds as a user. The password is sent to only one server, so that one typo does not count as two failed logins.
    ///
    /// `limit` therefore applies only to connecting. The response may take all the remaining time.
    pub(super) async fn bind_once(
        &self,
        uri: &str,
        login: Login<'_>,
        limit: Duration,
        end: Instant,
    ) -> Result<LdapResult, Unbound> {
        let server = Server::of(uri).map_err(Unbound::Unreachable)?;
        let securing = self.first(&server, limit, |stream| self.secured(stream, &server));
        let (mut ldap, endpoint) = securing.await.map_err(Unbound::Unreachable)?;
        let asked = Instant::now();
        let left = end.saturating_duration_since(asked).max(BIND_TIME_MIN);
        let problem = match timeout(left, ldap.simple_bind(login.dn, login.password.expose())).await {
            Ok(Ok(result)) if is_answer(&result) => return Ok(result),
            Ok(Ok(result)) => ResolverFailure::other(reason(&result)),
            Ok(Err(error)) => explain(&error),
            Err(_) => {
                ResolverFailure::no_response(format!("no answer to a bind within {} ms", left.as_millis()))
            }
        };
        Err(Unbound::Unanswered { problem, has_others: self.was_late(uri, &endpoint, asked) })
    }

    /// Sorts servers so that those with recent timeouts come last.
    pub(super) fn in_order<'u>(&self, uris: Vec<&'u str>) -> Vec<&'u str> {
        let named = uris.into_iter().map(|uri| (uri.to_owned(), uri)).collect();
        self.silence.in_order(named, Instant::now()).into_iter().map(|(_, uri)| uri).collect()
    }

    /// Records a timeout at one address. Returns true if the server has other addresses worth trying.
    pub(super) fn was_late(&self, uri: &str, endpoint: &Endpoint, asked: Instant) -> bool {
        let now = Instant::now();
        self.silence.silent(&endpoint.address, asked, now);
        let has_others = endpoint.all.iter().any(|address| !self.silence.is_silent(address, now));
        if !has_others {
            self.silence.silent(uri, asked, now);
        }
        has_others
    }

    /// Resolves the server's name and returns the first successful attempt on its addresses.
    async fn first<T, F>(
        &self,
        server: &Server,
        limit: Duration,
        attempt: impl Fn(TcpStream) -> F,
    ) -> Result<(T, Endpoint), ResolverFailure>
    where
        F: Future<Output = Result<T, ResolverFailure>>,
    {
        let begun = Instant::now();
        let late = || ResolverFailure::no_response(format!("no answer within {} ms", limit.as_millis()));
        let looking_up = timeout(limit, lookup_host((server.host.as_str(), server.port)));
        let found = looking_up.await.map_err(|_| late())?;
        let found =
            found.map_err(|error| ResolverFailure::new(FailureCause::UnknownHost, error.to_string()))?;
        let addresses = found.take(ADDRESSES_MAX).collect();
        let left = limit.saturating_sub(begun.elapsed());
        self.first_of(addresses, left, attempt).await.map_err(|problem| problem.unwrap_or_else(late))
    }

    /// Returns the first successful attempt. If an address connects but then stalls, the next one is also tried.
    ///
    /// That happens after half the time. If all fail, returns the most informative error: the first one from an
    /// address that responded, otherwise a connection error.
    async fn first_of<T, F>(
        &self,
        addresses: Vec<SocketAddr>,
        limit: Duration,
        attempt: impl Fn(TcpStream) -> F,
    ) -> Result<(T, Endpoint), Option<ResolverFailure>>
    where
        F: Future<Output = Result<T, ResolverFailure>>,
    {
        let named = addresses.into_iter().map(|address| (address.to_string(), address)).collect();
        let ordered = self.silence.in_order(named, Instant::now());
        let all: Vec<String> = ordered.iter().map(|(name, _)| name.clone()).collect();
        let waiting = Waiting::new(&self.silence);
        let addresses = Mutex::new(Addresses::new(ordered, limit, &waiting));
        let told = std::sync::Mutex::new(None);
        let one = async || {
            let Some((name, stream)) = addresses.lock().await.next().await else { return Err(()) };
            let result = attempt(stream).await;
            waiting.end(&name, result.is_err());
            result.map(|done| (done, name)).map_err(|problem| {
                told.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(problem);
            })
        };
        let mut patience = limit;
        let mut attempts = Vec::with_capacity(all.len());
        for _ in &all {
            patience /= 2;
            attempts.push((patience, one()));
        }
        let finished = timeout(limit, in_turn(attempts)).await;
        if let Ok(Ok((done, address))) = finished {
            return Ok((done, Endpoint { address, all }));
        }
        let told = told.into_inner().unwrap_or_else(PoisonError::into_inner);
        Err(told.or_else(|| addresses.into_inner().into_problem()))
    }

    async fn bind_over(
        &self,
        stream: TcpStream,
        server: &Server,
        login: Login<'_>,
    ) -> Result<(Ldap, LdapResult), ResolverFailure> {
        let mut ldap = self.secured(stream, server).await?;
        let binding = ldap.simple_bind(login.dn, login.password.expose());
        let result = binding.await.map_err(|error| explain(&error))?;
        if is_answer(&result) { Ok((ldap, result)) } else { Err(ResolverFailure::other(reason(&result))) }
    }

    /// Sets up an LDAP connection, with TLS if configured.
    async fn secured(&self, stream: TcpStream, server: &Server) -> Result<Ldap, ResolverFailure> {
        let stream = stream.into_std().map_err(|error| io_failure(&error))?;
        let mut settings = LdapConnSettings::new()
            .set_starttls(self.start_tls)
            .set_no_tls_verify(!self.verifies)
            .set_std_stream(StdStream::Tcp(stream));
        let by_address = server.address.and_then(|address| self.tls_by_address.get(&address));
        if let Some(tls) = by_address.or(self.tls.as_ref()) {
            settings = settings.set_config(Arc::clone(tls));
        }
        let securing = LdapConnAsync::with_settings(settings, &server.url);
        let (connection, ldap) = securing.await.map_err(|error| explain(&error))?;
        tokio::spawn(async move {
            if let Err(error) = connection.drive().await {
                tracing::debug!(error = %error, "directory server connection closed");
            }
        });
        Ok(ldap)
    }
}

/// Returns true if the result is about the account rather than a server failure.
fn is_answer(result: &LdapResult) -> bool {
    result.rc == 0 || ACCOUNT_CODES.contains(&result.rc)
}

#[cfg(test)]
mod tests;
