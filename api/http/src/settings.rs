//! HTTP API settings, taken from the node's configuration file.

use std::path::PathBuf;
use std::time::Duration;

use crate::auth::cookie::CookieOptions;
use crate::auth::lifetime::Lifetime;
use crate::client_address::Network;
use crate::path_prefixes::{PRIVACYIDEA_PREFIX, SETUP_PREFIX, is_oidc};
use crate::rate_limit::Limits;

/// The maximum body size of a non-upload request, in bytes.
pub const BODY_BYTES_MAX: usize = 1024 * 1024;

#[derive(Clone, Debug)]
pub struct ApiSettings {
    /// Proxies whose `X-Forwarded-For` is trusted (`TRUSTED_PROXIES`).
    pub trusted_proxies: Vec<Network>,
    /// Whether cookies have the `Secure` attribute (`SESSION_COOKIE_SECURE`).
    pub cookie_secure: bool,
    /// How long a session is valid (`JWT_ACCESS_TOKEN_EXPIRES`); zero means forever.
    pub session_lifetime: Duration,
    /// The maximum session lifetime from sign-in, regardless of renewals.
    pub session_max_lifetime: Duration,
    /// Sessions are renewed this long before they expire (`JWT_ACCESS_TOKEN_REFRESH`); zero disables renewal.
    pub session_refresh: Duration,
    /// How long to cache a resolver's confirmation that an administrator still exists with the same password.
    pub revalidation_ttl: Duration,
    /// Networks that may read `/metrics` without an API key.
    pub metrics_clients: Vec<Network>,
    /// Rate limits for failed logins.
    pub limits: Limits,
    /// Whether clients use HTTPS, directly or through a reverse proxy.
    pub https: bool,
    /// Disabled controllers, identified by the first path segment (`DISABLE_CONTROLLERS`).
    pub disabled_controllers: Vec<String>,
    /// Enables `/admin/getsession` (`LEGACY_ADMIN_SESSION`).
    pub serves_getsession: bool,
    /// Enables the privacyIDEA API.
    pub serves_privacyidea: bool,
    /// The directory of LinOTP's self-service application. If set, it is served instead of the portal.
    pub selfservice_dir: Option<PathBuf>,
    /// Requests get a 503 after this time. Longer than the node's own timeout, so that the node's error takes
    /// precedence.
    pub request_timeout: Duration,
}

impl Default for ApiSettings {
    fn default() -> Self {
        Self {
            trusted_proxies: Vec::new(),
            cookie_secure: true,
            session_lifetime: Duration::from_secs(1800),
            session_max_lifetime: Duration::from_secs(12 * 3600),
            session_refresh: Duration::from_secs(300),
            revalidation_ttl: Duration::from_secs(10),
            metrics_clients: ["127.0.0.0/8", "::1"].iter().filter_map(|text| text.parse().ok()).collect(),
            limits: Limits::default(),
            https: false,
            disabled_controllers: vec!["gettoken".to_owned()],
            serves_getsession: false,
            serves_privacyidea: false,
            selfservice_dir: None,
            request_timeout: Duration::from_secs(30),
        }
    }
}

impl ApiSettings {
    pub const fn cookie_options(&self) -> CookieOptions {
        CookieOptions { secure: self.cookie_secure }
    }

    pub const fn lifetime(&self) -> Lifetime {
        Lifetime {
            expires: self.session_lifetime.as_secs(),
            refresh: self.session_refresh.as_secs(),
            max: self.session_max_lifetime.as_secs(),
        }
    }

    /// Returns true if the path belongs to a disabled controller.
    pub fn is_disabled(&self, path: &str) -> bool {
        let controller = match path.strip_prefix(PRIVACYIDEA_PREFIX) {
            Some(_) if !self.serves_privacyidea => return true,
            Some("auth" | "token/" | "token/init" | "validate/triggerchallenge") => "admin",
            Some(_) => "validate",
            None if path == "/admin/getsession" && !self.serves_getsession => return true,
            None if path.starts_with(SETUP_PREFIX) && self.is_disabled("/selfservice/") => return true,
            None if is_oidc(path) => "oidc",
            None => path.split('/').nth(1).unwrap_or_default(),
        };
        self.disabled_controllers.iter().any(|disabled| disabled == controller)
    }
}
