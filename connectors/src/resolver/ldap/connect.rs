//! Connecting to a directory server and binding.
//!
//! The library would spend all its time on the first address of a name, so connections are made here.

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

/// The least time a server has to answer a user's bind. A caller may give up earlier, but then the server is not blamed.
const BIND_TIME_MIN: Duration = Duration::from_secs(1);
/// Addresses of a name that are tried.
const ADDRESSES_MAX: usize = 32;
/// Replaces IPv6 addresses in URLs for the library, which takes the brackets for part of the server's name.
const NO_NAME: &str = "address.invalid";

/// Result codes of a bind that concern the account and not the server (RFC 4511, appendix A).
///
/// Besides `invalidCredentials` these are the codes for locked, expired or impossible accounts. If they counted as server
/// failures, one odd account could block everybody.
const ACCOUNT_CODES: [u32; 9] = [8, 13, 19, 32, 34, 48, 49, 50, 53];

/// A connection, and what the server said to the bind.
pub(super) struct Bound {
    pub(super) ldap: Ldap,
    pub(super) result: LdapResult,
    pub(super) endpoint: Endpoint,
}

/// Where a server was reached.
#[derive(Debug)]
pub(super) struct Endpoint {
    address: String,
    /// All addresses of its name.
    all: Vec<String>,
}

/// Why a user's bind has no answer.
#[derive(Debug)]
pub(super) enum Unbound {
    /// There was no connection, and nobody has seen the password.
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

/// What connections are made with.
#[derive(Debug)]
pub(super) struct Connector {
    start_tls: bool,
    verifies: bool,
    tls: Option<Arc<ClientConfig>>,
    /// The same for servers that are named by an address of IPv6.
    tls_by_address: BTreeMap<Ipv6Addr, Arc<ClientConfig>>,
    /// Addresses and servers without an answer.
    silence: Silence,
}

/// A server as its URI names it.
struct Server {
    host: String,
    port: u16,
    address: Option<Ipv6Addr>,
    /// For the library.
    url: String,
}

impl Server {
    fn of(uri: &str) -> Result<Self, ResolverFailure> {
        let url = Url::parse(uri).map_err(|error| ResolverFailure::other(error.to_string()))?;
        let port = url.port().unwrap_or(if url.scheme() == "ldaps" { 636 } else { 389 });
        let host = url
            .host_str()
            .ok_or_else(|| ResolverFailure::other("it has no name"))?
            .trim_matches(['[', ']'])
            .to_owned();
        let address = host.parse().ok();
        let name = if address.is_some() { NO_NAME } else { &host };
        Ok(Self { url: format!("{}://{name}:{port}", url.scheme()), port, address, host })
    }
}

impl Connector {
    /// Prepares TLS; connects with nobody.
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

    /// Binds as the service account within a time limit, also trying another address of the server if one is slow. A refused
    /// account is an answer.
    ///
    /// # Errors
    /// What is wrong with the server, for administrators.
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

    /// Binds as a user. The password is sent to one server only: if it is wrong, one typing error would count as two.
    ///
    /// So the answer may take all the remaining time, while connecting has a limit.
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

    /// Servers in the order in which to ask them: those that were late recently come last.
    pub(super) fn in_order<'u>(&self, uris: Vec<&'u str>) -> Vec<&'u str> {
        let named = uris.into_iter().map(|uri| (uri.to_owned(), uri)).collect();
        self.silence.in_order(named, Instant::now()).into_iter().map(|(_, uri)| uri).collect()
    }

    /// Records a late answer at one of the server's addresses. Returns whether it has others, which may work better.
    pub(super) fn was_late(&self, uri: &str, endpoint: &Endpoint, asked: Instant) -> bool {
        let now = Instant::now();
        self.silence.silent(&endpoint.address, asked, now);
        let has_others = endpoint.all.iter().any(|address| !self.silence.is_silent(address, now));
        if !has_others {
            self.silence.silent(uri, asked, now);
        }
        has_others
    }

    /// The result of the first successful attempt over the addresses of a server.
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

    /// As [`Self::first`], for given addresses. If one accepts the connection and is then slow, the next one is tried, too.
    ///
    /// That happens after half of the time. If none succeeds, returns the most telling error: that of the first address that
    /// answered anything, or else why one could not be reached.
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

    /// A connection ready for a bind, with TLS if configured.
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
                tracing::debug!(error = %error, "connection with a directory server ended");
            }
        });
        Ok(ldap)
    }
}

/// Whether a server has decided about an account, rather than said that it cannot.
fn is_answer(result: &LdapResult) -> bool {
    result.rc == 0 || ACCOUNT_CODES.contains(&result.rc)
}

#[cfg(test)]
mod tests;
