//! Selects a provider's proxy. Sending, the warnings on saving and the doctor share these rules.

use std::fmt;

use serde_json::{Map, Value};

use super::is_set;
use super::provider::{OAUTH_PROXY, OAUTH_URL, PROXY_KEYS, fields, supported_fields};
use super::{Role, by_role};
use crate::message::provider_class::ProviderClass;
use crate::named_enum;
use crate::text::url::Url;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Scheme {
        Http = "http",
        Https = "https",
    }
}

impl Scheme {
    /// Anything but an `http:` URL counts as HTTPS, which the default URLs use.
    #[must_use]
    pub fn of(url: &str) -> Self {
        let is_http = url.trim().split_once(':').is_some_and(|(name, _)| name.eq_ignore_ascii_case("http"));
        if is_http { Self::Http } else { Self::Https }
    }
}

/// The messages omit the setting's contents, which may include a password.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProxyError {
    #[error("the proxy is not a valid URL such as http://proxy.example.com:3128")]
    InvalidUrl,
    #[error("the proxy is listed under a key other than https, http or all")]
    UnknownScheme,
}

/// Returns the proxy for requests with this scheme, or `None` to connect directly.
///
/// `setting` is one URL or, as in LinOTP, an object with a URL for each scheme.
pub fn select(setting: &Value, scheme: Scheme) -> Result<Option<&str>, ProxyError> {
    let entry = match setting {
        Value::Null | Value::Bool(false) => None,
        Value::String(url) if url.trim().is_empty() => None,
        Value::Object(entries) => find_entry(entries, scheme)?,
        Value::Bool(_) | Value::Number(_) | Value::String(_) | Value::Array(_) => Some(setting),
    };
    entry.map(|url| url.as_str().filter(|url| is_plausible(url)).ok_or(ProxyError::InvalidUrl)).transpose()
}

fn find_entry(entries: &Map<String, Value>, scheme: Scheme) -> Result<Option<&Value>, ProxyError> {
    let named = |name: &str| {
        entries.get(name).or_else(|| Some(entries.iter().find(|(key, _)| key.eq_ignore_ascii_case(name))?.1))
    };
    if let Some(url) = named(scheme.name()).or_else(|| named("all")) {
        return Ok(Some(url));
    }
    let mut others = entries.iter().filter(|(key, _)| !key.eq_ignore_ascii_case("no_proxy"));
    if scheme == Scheme::Http {
        // Stored providers may rely on this: every key but `https` has always applied to HTTP.
        return Ok(others.find(|(key, _)| key.as_str() != "https").map(|(_, url)| url));
    }
    // Any other key may be a misspelled `https`.
    let are_known = others.all(|(key, _)| matches!(key.to_lowercase().as_str(), "http" | "ftp"));
    if are_known { Ok(None) } else { Err(ProxyError::UnknownScheme) }
}

/// Checks the outline of `[scheme://][user:password@]host[:port]`. The connector accepts more than a plain host.
pub(crate) fn is_plausible(url: &str) -> bool {
    let text = url.trim().to_lowercase();
    let url = Url::with_default_scheme(&text, "http");
    url.is_http()
        && !url.host.is_empty()
        && url.host.chars().all(|c| c.is_alphanumeric() || "-._[:]".contains(c))
        && (url.port == Some("") || url.has_valid_port())
}

/// A proxy setting that a provider's requests will not go through.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnusedProxy {
    pub key: &'static str,
    /// Why requests fail, or `None` if they are sent directly.
    pub error: Option<ProxyError>,
}

impl fmt::Display for UnusedProxy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let key = self.key;
        match self.error {
            Some(error) => write!(f, "'{key}' makes sending fail, because {error}"),
            None => write!(f, "'{key}' has no entry for the server's scheme, so requests are sent directly"),
        }
    }
}

/// Checks a provider's proxy setting against the URLs that the provider contacts.
#[must_use]
pub fn unused_proxy(class: ProviderClass, config: &Value) -> Option<UnusedProxy> {
    let is_active = |key: &str| is_set(config, key) && supported_fields(class).any(|field| field.key == key);
    let (key, server) = if is_active(OAUTH_URL.key) {
        (OAUTH_PROXY.key, OAUTH_URL.key)
    } else {
        (PROXY_KEYS.into_iter().find(|key| is_active(key))?, by_role(fields(class), Role::Server)?.key)
    };
    let setting = config.get(key)?;
    let has_entries = setting.as_object().is_some_and(|entries| !entries.is_empty());
    let check = |url: &Value| match select(setting, Scheme::of(url.as_str().unwrap_or_default())) {
        Ok(proxy) => (proxy.is_none() && has_entries).then_some(UnusedProxy { key, error: None }),
        Err(error) => Some(UnusedProxy { key, error: Some(error) }),
    };
    match config.get(server) {
        Some(Value::Array(urls)) => urls.iter().find_map(check),
        url => check(url.unwrap_or(&Value::Null)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::ProxyError::{InvalidUrl, UnknownScheme};
    use super::*;

    #[test]
    fn each_scheme_gets_its_own_entry() {
        for (setting, https, http) in [
            (json!(" "), Ok(None), Ok(None)),
            (json!({}), Ok(None), Ok(None)),
            (json!("a"), Ok(Some("a")), Ok(Some("a"))),
            (json!(["a"]), Err(InvalidUrl), Err(InvalidUrl)),
            (json!({"https": "a", "no_proxy": "b"}), Ok(Some("a")), Ok(None)),
            (json!({"ftp": "b", "http": "a"}), Ok(None), Ok(Some("a"))),
            (json!({"HTTPS": "a", "all": "b"}), Ok(Some("a")), Ok(Some("b"))),
            (json!({"htps": "a"}), Err(UnknownScheme), Ok(Some("a"))),
            (json!({"https": "a", "http": "socks5://b"}), Ok(Some("a")), Err(InvalidUrl)),
            (json!({"https": "", "http": "a"}), Err(InvalidUrl), Ok(Some("a"))),
        ] {
            assert_eq!(
                (select(&setting, Scheme::Https), select(&setting, Scheme::Http)),
                (https, http),
                "{setting}"
            );
        }
    }

    #[test]
    fn malformed_urls_are_recognized() {
        for url in ["me:a@b@proxy:3128", " HTTPS://[2001:db8::1] ", "http://[::1]:3128/path"] {
            assert!(is_plausible(url), "{url}");
        }
        for url in ["htp://proxy", "http://", "proxy:port", "http://me:a/b@proxy", "{'https': 'proxy'}"] {
            assert!(!is_plausible(url), "{url}");
        }
    }
}
