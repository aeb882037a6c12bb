//! Builds every outbound HTTP client, and reads its replies. `docs/reference/outbound.md` describes the rules for operators.

use std::time::{Duration, SystemTime};

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::header::{DATE, HeaderMap, HeaderName, RETRY_AFTER};
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, Proxy, Response, Url};
use rustls::ClientConfig;
use tessera_core::configuration::fields::proxy::{ProxyError, Scheme};
use tessera_core::local_host::is_local;
use tessera_core::secret::SecretText;

use crate::error::causes;
use crate::tls::describe_tls_error;

/// Returns true if requests to `url` are encrypted or stay on this host.
pub(crate) fn is_confidential(url: &Url) -> bool {
    url.scheme() == "https" || (url.scheme() == "http" && url.host_str().is_some_and(is_local))
}

/// Parses `Retry-After`, which is a number of seconds or a date (RFC 9110, section 10.2.3).
pub(crate) fn retry_after(headers: &HeaderMap) -> Option<Duration> {
    let text = |name: HeaderName| headers.get(name)?.to_str().ok();
    if let Ok(seconds) = text(RETRY_AFTER)?.parse() {
        return Some(Duration::from_secs(seconds));
    }
    // Microsoft Graph's documentation also shows fractions.
    if let Some(Ok(seconds)) = text(RETRY_AFTER)?.split_once('.').map(|(whole, _)| whole.parse::<u64>()) {
        return Some(Duration::from_secs(seconds.saturating_add(1)));
    }
    let date = |name| httpdate::parse_http_date(text(name)?).ok();
    // Compute the delay from the server's `Date` header if possible, because the server's clock may differ from ours.
    date(RETRY_AFTER)?.duration_since(date(DATE).unwrap_or_else(SystemTime::now)).ok()
}

/// Formats an error with its causes, omitting the URL because it may contain an OTP.
pub(crate) fn describe_error(error: reqwest::Error) -> String {
    let error = error.without_url();
    let messages = causes(&error)
        .map(|cause| cause.downcast_ref().and_then(describe_tls_error).unwrap_or_else(|| cause.to_string()));
    messages.collect::<Vec<_>>().join(": ")
}

/// Appends the reply's body to `body`. Returns false, and stops reading, once that is longer than `limit`.
pub(crate) async fn read_body(
    mut response: Response,
    body: &mut Vec<u8>,
    limit: usize,
) -> reqwest::Result<bool> {
    while let Some(chunk) = response.chunk().await? {
        body.extend_from_slice(&chunk);
        if body.len() > limit {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Prepares a client that follows no redirects. `tls` also applies to an `https://` proxy.
pub(crate) fn client_builder(tls: ClientConfig, route: Route) -> ClientBuilder {
    let builder = Client::builder()
        .tls_backend_preconfigured(tls)
        .redirect(Policy::none())
        .user_agent(concat!("tessera/", env!("CARGO_PKG_VERSION")));
    match route {
        Route::Direct => builder.no_proxy(),
        Route::Environment => builder,
        Route::Proxies(proxies) => proxies.into_iter().fold(builder.no_proxy(), ClientBuilder::proxy),
    }
}

/// How requests reach their server. It has no `Debug`, because that of [`Proxy`] prints the password.
pub(crate) enum Route {
    Direct,
    /// Follows `HTTPS_PROXY`, `HTTP_PROXY`, `ALL_PROXY` and `NO_PROXY`.
    Environment,
    /// Uses the first proxy for the request's scheme, and connects directly if there is none.
    Proxies(Vec<Proxy>),
}

impl Route {
    /// Sends all requests through the proxy at `url`.
    pub(crate) fn through(url: &str) -> Result<Self, ProxyError> {
        Ok(Self::Proxies(vec![Proxy::all(ProxyUrl::parse(url)?.0).map_err(|_| ProxyError::InvalidUrl)?]))
    }
}

/// The address of an HTTP or HTTPS proxy, with optional credentials.
pub(crate) struct ProxyUrl(Url);

impl ProxyUrl {
    /// Parses `[scheme://][user:password@]host[:port]`.
    pub(crate) fn parse(text: &str) -> Result<Self, ProxyError> {
        let text = text.trim();
        let url = Url::parse(text).ok().filter(Url::has_host);
        let url =
            if text.contains("://") { url } else { url.or_else(|| format!("http://{text}").parse().ok()) };
        // With a scheme or host name that it cannot use, reqwest would silently connect directly.
        let is_usable = |url: &Url| {
            let is_host_char = |c: char| c.is_ascii_alphanumeric() || "-._[:]".contains(c);
            matches!(url.scheme(), "http" | "https")
                && url.host_str().is_some_and(|host| host.chars().all(is_host_char))
        };
        url.filter(is_usable).map(Self).ok_or(ProxyError::InvalidUrl)
    }

    /// Sets the credentials from `user:password`, which is not percent-encoded.
    pub(crate) fn with_credentials(mut self, credentials: &SecretText) -> Option<Self> {
        let (user, password) = credentials.expose().split_once(':')?;
        let encode = |text: &str| utf8_percent_encode(text, NON_ALPHANUMERIC).to_string();
        self.0.set_username(&encode(user)).ok()?;
        self.0.set_password(Some(&encode(password))).ok()?;
        Some(self)
    }

    pub(crate) fn into_proxy(self, scheme: Scheme) -> Result<Proxy, ProxyError> {
        let proxy = match scheme {
            Scheme::Http => Proxy::http(self.0),
            Scheme::Https => Proxy::https(self.0),
        };
        proxy.map_err(|_| ProxyError::InvalidUrl)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tls::{Trust, client_config};

    #[test]
    fn only_http_and_https_proxies_are_accepted() {
        for (text, expected) in [
            (" proxy.example:3128 ", Some("http://proxy.example:3128/")),
            ("me:a%40b@192.0.2.1:3128", Some("http://me:a%40b@192.0.2.1:3128/")),
            ("HTTPS://[2001:db8::1]", Some("https://[2001:db8::1]/")),
            ("htp://proxy.example", None),
            ("socks5://proxy.example", None),
            ("http://proxy.example:port", None),
            ("http://{proxy}:3128", None),
            ("", None),
        ] {
            assert_eq!(ProxyUrl::parse(text).ok().as_ref().map(|url| url.0.as_str()), expected, "{text}");
        }
    }

    #[test]
    fn debug_output_of_a_client_omits_the_proxy_password() {
        let route = Route::through("http://me:hush@proxy.example").unwrap();
        let text =
            format!("{:?}", client_builder(client_config(&Trust::Any).unwrap(), route).build().unwrap());
        assert!(!text.contains("hush") && !text.contains("bWU6aHVzaA"), "{text}");
    }
}
