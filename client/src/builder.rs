//! Client configuration.

use std::time::Duration;

use reqwest::Url;
use reqwest::header::{AUTHORIZATION, HeaderMap, HeaderValue};
use reqwest::redirect::Policy;
use tessera_proto::Secret;

use crate::client::Client;
use crate::error::ClientError;
use crate::reply::Reporting;
use crate::session::Session;
use crate::tls;
use crate::transport::{Transport, UrlChoice};

/// The header that carries an application's key.
pub const APPLICATION_KEY_HEADER: &str = "x-tessera-application-key";
/// Default connect timeout. It is short so that failover from a dead node is fast.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
/// Default request timeout. It exceeds the time a cluster needs to elect a leader.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Close idle connections before the server does (Apache: after 5 seconds). A request that races with the
/// server's close would fail, and a check with an unknown outcome is not retried.
const IDLE_TIMEOUT: Duration = Duration::from_secs(4);

impl Client {
    /// Returns a builder with the default settings.
    pub fn builder() -> ClientBuilder {
        ClientBuilder::default()
    }
}

/// Builds a [`Client`].
#[derive(Debug, Default)]
pub struct ClientBuilder {
    urls: Vec<String>,
    choice: UrlChoice,
    connect_timeout: Option<Duration>,
    connect_retry: Duration,
    timeout: Option<Duration>,
    ca_pem: Option<Vec<u8>>,
    insecure: bool,
    session: Option<Session>,
    api_key: Option<Secret>,
    application_key: Option<Secret>,
    reporting: Reporting,
}

impl ClientBuilder {
    /// Adds a base URL, for example `https://otp1.example.com`; a path prefix is allowed.
    #[must_use]
    pub fn url(mut self, url: impl Into<String>) -> Self {
        self.urls.push(url.into());
        self
    }

    /// Adds several base URLs.
    #[must_use]
    pub fn urls<T: Into<String>>(mut self, urls: impl IntoIterator<Item = T>) -> Self {
        self.urls.extend(urls.into_iter().map(Into::into));
        self
    }

    /// Sets how the next base URL is chosen; the default is round robin.
    #[must_use]
    pub fn url_choice(mut self, choice: UrlChoice) -> Self {
        self.choice = choice;
        self
    }

    /// Sets the timeout for one request to one node, including reading the reply. The default is 10 seconds.
    #[must_use]
    pub fn timeout(mut self, timeout: Duration) -> Self {
        self.timeout = Some(timeout);
        self
    }

    /// Sets the connect timeout. The default is 500 milliseconds.
    #[must_use]
    pub fn connect_timeout(mut self, timeout: Duration) -> Self {
        self.connect_timeout = Some(timeout);
        self
    }

    /// Keeps retrying a request for this long while no node accepts a connection. By default, each node is tried once.
    ///
    /// This never repeats a request that may have reached a server, and does not apply to health checks.
    #[must_use]
    pub fn connect_retry(mut self, period: Duration) -> Self {
        self.connect_retry = period;
        self
    }

    /// Trusts these PEM-encoded CA certificates *instead of* the public roots.
    #[must_use]
    pub fn ca_certificate_pem(mut self, pem: impl Into<Vec<u8>>) -> Self {
        self.ca_pem = Some(pem.into());
        self
    }

    /// Disables certificate verification. An attacker on the network path can then read passwords and OTPs.
    #[must_use]
    pub fn insecure(mut self, insecure: bool) -> Self {
        self.insecure = insecure;
        self
    }

    /// Resumes a previously saved session.
    #[must_use]
    pub fn session(mut self, session: Session) -> Self {
        self.session = Some(session);
        self
    }

    /// Uses an API key instead of a session.
    #[must_use]
    pub fn api_key(mut self, key: Secret) -> Self {
        self.api_key = Some(key);
        self
    }

    /// Sends an application's key, so that logins follow that application's rules (Tessera only).
    #[must_use]
    pub fn application_key(mut self, key: Secret) -> Self {
        self.application_key = Some(key);
        self
    }

    /// Calls `handler` for each entry in a reply's `detail.warnings`.
    #[must_use]
    pub fn on_warning(mut self, handler: fn(&str)) -> Self {
        self.reporting.on_warning = Some(handler);
        self
    }

    /// Calls `handler` with the cause, such as `no_quorum`, whenever a node could not serve a request. Another node may
    /// still serve it.
    #[must_use]
    pub fn on_unserved(mut self, handler: fn(&str)) -> Self {
        self.reporting.on_unserved = Some(handler);
        self
    }

    /// Builds the client without connecting.
    ///
    /// Proxy environment variables are ignored and redirects are not followed, so OTPs go to the given URLs and nowhere
    /// else.
    ///
    /// # Errors
    /// Returns [`ClientError::NoUrls`], [`ClientError::InvalidUrl`] or [`ClientError::InvalidCaCertificate`] for
    /// invalid settings. Also fails if TLS cannot be initialized.
    pub fn build(self) -> Result<Client, ClientError> {
        if self.urls.is_empty() {
            return Err(ClientError::NoUrls);
        }
        let urls = self
            .urls
            .iter()
            .enumerate()
            .map(|(position, url)| base_url(position, url))
            .collect::<Result<Vec<_>, _>>()?;
        let mut headers = HeaderMap::new();
        if let Some(key) = &self.api_key {
            let mut value = HeaderValue::from_str(&format!("Bearer {}", key.expose()))
                .map_err(|_| ClientError::UnusableApiKey)?;
            value.set_sensitive(true);
            headers.insert(AUTHORIZATION, value);
        }
        if let Some(key) = &self.application_key {
            headers.insert(APPLICATION_KEY_HEADER, application_key_value(key)?);
        }
        let tls = tls::tls_config(self.ca_pem.as_deref(), self.insecure)?;
        let http = reqwest::Client::builder()
            .default_headers(headers)
            .tls_backend_preconfigured(tls)
            .connect_timeout(self.connect_timeout.unwrap_or(CONNECT_TIMEOUT))
            .timeout(self.timeout.unwrap_or(REQUEST_TIMEOUT))
            .pool_idle_timeout(IDLE_TIMEOUT)
            .tcp_nodelay(true)
            .redirect(Policy::none())
            .no_proxy()
            .user_agent(concat!("tessera-client/", env!("CARGO_PKG_VERSION")))
            .build()
            .map_err(|error| ClientError::Setup(error.without_url()))?;
        Ok(Client::new(Transport::new(
            http,
            urls,
            self.choice,
            self.connect_retry,
            self.session,
            self.reporting,
        )))
    }
}

/// Validates an application's key, and returns it without surrounding whitespace.
///
/// # Errors
/// [`ClientError::UnusableApplicationKey`]. An empty key is an error because proxies drop empty headers, and the login
/// would then escape the application's rules.
pub fn application_key(key: &Secret) -> Result<&str, ClientError> {
    let key = key.expose().trim();
    let is_valid = !key.is_empty() && key.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    is_valid.then_some(key).ok_or(ClientError::UnusableApplicationKey)
}

fn application_key_value(key: &Secret) -> Result<HeaderValue, ClientError> {
    let mut value =
        HeaderValue::from_str(application_key(key)?).map_err(|_| ClientError::UnusableApplicationKey)?;
    value.set_sensitive(true);
    Ok(value)
}

/// Validates a base URL and strips any trailing slash.
///
/// # Errors
/// [`ClientError::InvalidUrl`], with the given `position`.
pub fn base_url(position: usize, text: &str) -> Result<String, ClientError> {
    let invalid = |reason| ClientError::InvalidUrl { position, reason };
    let url = Url::parse(text.trim()).map_err(|_| invalid("not an absolute URL"))?;
    if !matches!(url.scheme(), "http" | "https") {
        return Err(invalid("the scheme must be http or https"));
    }
    if !url.username().is_empty() || url.password().is_some() {
        return Err(invalid("the URL must not contain a user name or password"));
    }
    if url.query().is_some() || url.fragment().is_some() {
        return Err(invalid("the URL must not contain a query or fragment"));
    }
    Ok(url.as_str().trim_end_matches('/').to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_and_invalid_urls_are_rejected() {
        assert!(matches!(ClientBuilder::default().build(), Err(ClientError::NoUrls)));
        let invalid_urls =
            ["", "otp.example.com", "ftp://a", "http://u:hunter2@a", "http://a/?x=1", "http://a/#f"];
        for url in invalid_urls {
            let error = ClientBuilder::default().url("http://ok").url(url).build().map(|_| ()).unwrap_err();
            assert!(matches!(error, ClientError::InvalidUrl { position: 1, .. }), "{url:?}: {error}");
            assert!(!format!("{error} {error:?}").contains("hunter2"), "{error:?}");
        }
    }

    #[test]
    fn a_path_prefix_is_kept_and_slashes_are_not_doubled() {
        assert_eq!(base_url(0, "https://a:8443/linotp/").unwrap(), "https://a:8443/linotp");
        assert_eq!(base_url(0, " http://a ").unwrap(), "http://a");
    }
}
