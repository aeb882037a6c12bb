//! Access tokens for mail servers, from the OAuth client credentials grant (RFC 6749, section 4.4).

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use reqwest::Url;
use reqwest::redirect::Policy;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use tessera_core::configuration::fields::provider::{
    OAUTH_CLIENT_ID, OAUTH_CLIENT_SECRET, OAUTH_PROXY, OAUTH_SCOPE, OAUTH_URL,
};
use tessera_core::secret::SecretText;

use super::http_client::{HttpAuth, build_client, send};
use super::settings::{Settings, as_text};
use super::{Concern, ProviderError, refused_error};
use crate::http::is_confidential;
use crate::oauth::{AccessToken, TokenSlot, error_codes, parse_grant};

/// Maximum number of credentials whose tokens are cached.
const ENTRIES_MAX: usize = 100;

/// This node's access tokens, keyed by a hash of the settings that they were requested with.
#[derive(Default, derive_more::Debug)]
#[debug("TokenCache")]
pub(super) struct TokenCache(Mutex<BTreeMap<[u8; 32], Arc<TokenSlot>>>);

impl TokenCache {
    pub(super) async fn get(&self, settings: &Settings) -> Result<AccessToken, ProviderError> {
        self.entry(settings).get(request_token(settings)).await.map_err(into_token_endpoint_error)
    }

    /// Drops a token that the mail server has rejected, unless it has already been replaced.
    pub(super) async fn invalidate(&self, settings: &Settings, token: &AccessToken) {
        self.entry(settings).invalidate(token).await;
    }

    fn entry(&self, settings: &Settings) -> Arc<TokenSlot> {
        let mut hash = Sha256::new();
        for field in [OAUTH_URL, OAUTH_CLIENT_ID, OAUTH_CLIENT_SECRET, OAUTH_SCOPE, OAUTH_PROXY] {
            hash.update(Sha256::digest(settings.value(field.key).map(as_text).unwrap_or_default()));
        }
        let key: [u8; 32] = hash.finalize().into();
        let mut entries = self.0.lock();
        if entries.len() >= ENTRIES_MAX && !entries.contains_key(&key) {
            entries.clear();
        }
        Arc::clone(entries.entry(key).or_default())
    }
}

fn parse_endpoint(text: &str) -> Result<Url, ProviderError> {
    let url = Url::parse(text).ok().filter(is_confidential);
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
    let client = build_client(settings, None, settings.value(OAUTH_PROXY.key), Policy::none()).await?;
    let reply = send(&client, client.post(url).form(&form), HttpAuth::Anonymous).await?;
    let body = SecretText::new(
        reply.into_body_or_explain(|error| error_codes(error, |code| settings.redact(code)))?,
    );
    let grant: Value = serde_json::from_str(body.expose()).unwrap_or_default();
    parse_grant(&grant).ok_or_else(|| refused_error("the reply contains no access token"))
}

/// Marks an error as coming from the OAuth token endpoint, and removes the endpoint's reply from the error.
fn into_token_endpoint_error(error: ProviderError) -> ProviderError {
    let describe = |problem: String| format!("failed to get an OAuth token: {problem}");
    match error {
        ProviderError::Unavailable(problem) => ProviderError::Unavailable(describe(problem)),
        ProviderError::Busy(problem, _) => ProviderError::Busy(describe(problem), Concern::Account),
        ProviderError::Temporary { problem, retry_after, .. } => {
            ProviderError::Temporary { problem: describe(problem), concern: Concern::Account, retry_after }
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
