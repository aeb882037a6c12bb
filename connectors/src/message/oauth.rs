//! Access tokens for mail servers, from the OAuth client credentials grant (RFC 6749, section 4.4).

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use reqwest::Url;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tessera_core::fields::provider::{
    OAUTH_CLIENT_ID, OAUTH_CLIENT_SECRET, OAUTH_PROXY, OAUTH_SCOPE, OAUTH_URL,
};
use tessera_core::secret::SecretText;
use tokio::time::Instant;

use super::http_client::{HttpAuth, client_builder, send};
use super::settings::{Settings, as_text};
use super::{ProviderError, refused_error};

/// A token is replaced this long before it expires, or after half its lifetime if that is later.
const EXPIRY_MARGIN: Duration = Duration::from_secs(60);
/// The access token lifetime to assume if the server does not specify one.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(300);
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 3600);
/// Maximum number of credentials whose tokens are cached.
const ENTRIES_MAX: usize = 100;

/// This node's access tokens, keyed by a hash of the settings that they were requested with.
#[derive(Default)]
pub(super) struct TokenCache(Mutex<BTreeMap<[u8; 32], Entry>>);

/// An access token and the time at which it must be refreshed. The entry stays locked while a new token is requested,
/// so that concurrent emails share one token request.
type Entry = Arc<tokio::sync::Mutex<Option<(SecretText, Instant)>>>;

pub(super) struct AccessToken {
    pub(super) secret: SecretText,
    pub(super) was_cached: bool,
}

impl std::fmt::Debug for TokenCache {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("TokenCache").finish_non_exhaustive()
    }
}

impl TokenCache {
    pub(super) async fn get(&self, settings: &Settings) -> Result<AccessToken, ProviderError> {
        let mut entry = self.entry(settings).lock_owned().await;
        let now = Instant::now();
        if let Some((secret, _)) = entry.as_ref().filter(|(_, renew_at)| now < *renew_at) {
            return Ok(AccessToken { secret: secret.clone(), was_cached: true });
        }
        let (secret, lifetime) = request_token(settings).await.map_err(into_token_endpoint_error)?;
        *entry = Some((secret.clone(), now + lifetime.saturating_sub(EXPIRY_MARGIN).max(lifetime / 2)));
        Ok(AccessToken { secret, was_cached: false })
    }

    /// Drops a token that the mail server has rejected, unless it has already been replaced.
    pub(super) async fn invalidate(&self, settings: &Settings, token: &AccessToken) {
        self.entry(settings).lock_owned().await.take_if(|(secret, _)| *secret == token.secret);
    }

    fn entry(&self, settings: &Settings) -> Entry {
        let mut hash = Sha256::new();
        for field in [OAUTH_URL, OAUTH_CLIENT_ID, OAUTH_CLIENT_SECRET, OAUTH_SCOPE, OAUTH_PROXY] {
            hash.update(Sha256::digest(settings.value(field.key).map(as_text).unwrap_or_default()));
        }
        let key: [u8; 32] = hash.finalize().into();
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() >= ENTRIES_MAX && !entries.contains_key(&key) {
            entries.clear();
        }
        Arc::clone(entries.entry(key).or_default())
    }
}

pub(super) fn is_loopback(host: &str) -> bool {
    host == "localhost"
        || host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
}

fn parse_endpoint(text: &str) -> Result<Url, ProviderError> {
    let url = Url::parse(text)
        .ok()
        .filter(|url| url.scheme() == "https" || url.host_str().is_some_and(is_loopback));
    url.ok_or_else(|| refused_error("OAUTH_URL must be an https URL"))
}

/// Returns a new token and its lifetime.
async fn request_token(settings: &Settings) -> Result<(SecretText, Duration), ProviderError> {
    let url = parse_endpoint(settings.required(OAUTH_URL.key)?)?;
    let client_secret = settings.required_secret(OAUTH_CLIENT_SECRET.key)?;
    let form = [
        ("grant_type", "client_credentials"),
        ("client_id", settings.required(OAUTH_CLIENT_ID.key)?),
        ("client_secret", client_secret.expose()),
        ("scope", settings.text_or_default(OAUTH_SCOPE.key)),
    ];
    let builder = client_builder(settings, None, settings.value(OAUTH_PROXY.key)).await?;
    let client = builder.build().map_err(|error| refused_error(error.without_url()))?;
    let reply = send(&client, client.post(url).form(&form), HttpAuth::Anonymous).await?;
    let body = SecretText::new(reply.into_body_or_explain(|error| error_codes(settings, error))?);
    let grant: Value = serde_json::from_str(body.expose()).unwrap_or_default();
    let token = grant.get("access_token").and_then(Value::as_str).filter(|token| !token.is_empty());
    let token = token.ok_or_else(|| refused_error("the reply contains no access token"))?;
    let seconds = grant.get("expires_in").and_then(|seconds| as_text(seconds).parse().ok());
    Ok((token.into(), seconds.map_or(DEFAULT_LIFETIME, Duration::from_secs).min(LIFETIME_MAX)))
}

/// Returns the OAuth error code and Microsoft's more specific error code. The error description is omitted, because it
/// could quote the request.
fn error_codes(settings: &Settings, error: &Value) -> Option<String> {
    let code = settings.redact(error.get("error")?.as_str()?);
    Some(match error.pointer("/error_codes/0").and_then(Value::as_u64) {
        Some(number) => format!("{code:.40}, AADSTS{number}"),
        None => format!("{code:.40}"),
    })
}

/// Marks an error as coming from the OAuth token endpoint, and removes the endpoint's reply from the error.
fn into_token_endpoint_error(error: ProviderError) -> ProviderError {
    let describe = |problem: String| format!("failed to get an OAuth token: {problem}");
    match error {
        ProviderError::Unavailable(problem) => ProviderError::Unavailable(describe(problem)),
        ProviderError::Busy(problem) => ProviderError::Busy(describe(problem)),
        ProviderError::Temporary { problem, retry_after } => {
            ProviderError::Temporary { problem: describe(problem), retry_after }
        }
        ProviderError::Refused(problem) | ProviderError::ErrorReply { problem, .. } => {
            refused_error(describe(problem))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remote_token_endpoints_require_https() {
        for (url, is_allowed) in [
            ("https://login.example/token", true),
            ("http://[::1]:8080/token", true),
            ("http://login.example/token", false),
            ("http://localhost.example/token", false),
            ("token", false),
        ] {
            assert_eq!(parse_endpoint(url).is_ok(), is_allowed, "{url}");
        }
    }
}
