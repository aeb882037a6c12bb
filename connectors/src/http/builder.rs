//! Builds every outbound HTTP client. `docs/reference/outbound.md` describes the rules for operators.

use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::redirect::Policy;
use reqwest::{Client, ClientBuilder, Proxy, Url};
use rustls::ClientConfig;
use tessera_core::configuration::fields::proxy::{ProxyError, Scheme};
use tessera_core::secret::SecretText;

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
            format!("{:?}", client_builder(client_config(Trust::Any).unwrap(), route).build().unwrap());
        assert!(!text.contains("hush") && !text.contains("bWU6aHVzaA"), "{text}");
    }
}
