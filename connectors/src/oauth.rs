//! Parses and caches OAuth access tokens (RFC 6749).

use std::time::Duration;

use serde_json::Value;
use tessera_core::secret::SecretText;
use tokio::sync::Mutex;
use tokio::time::Instant;

/// A token is replaced this long before it expires, or after half its lifetime if that is later.
const EXPIRY_MARGIN: Duration = Duration::from_secs(60);
/// The access token lifetime to assume if the server does not specify one.
const DEFAULT_LIFETIME: Duration = Duration::from_secs(300);
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 3600);

pub(crate) struct AccessToken {
    pub(crate) secret: SecretText,
    pub(crate) was_cached: bool,
}

/// An access token and the time at which it must be refreshed. The slot stays locked while a new token is requested,
/// so that concurrent callers share one token request.
#[derive(Debug, Default)]
pub(crate) struct TokenSlot(Mutex<Option<(SecretText, Instant)>>);

impl TokenSlot {
    /// Returns the cached token, or awaits `request` for a new one and its lifetime.
    pub(crate) async fn get<E>(
        &self,
        request: impl Future<Output = Result<(SecretText, Duration), E>>,
    ) -> Result<AccessToken, E> {
        let mut slot = self.0.lock().await;
        let now = Instant::now();
        if let Some((secret, _)) = slot.as_ref().filter(|(_, renew_at)| now < *renew_at) {
            return Ok(AccessToken { secret: secret.clone(), was_cached: true });
        }
        let (secret, lifetime) = request.await?;
        *slot = Some((secret.clone(), now + lifetime.saturating_sub(EXPIRY_MARGIN).max(lifetime / 2)));
        Ok(AccessToken { secret, was_cached: false })
    }

    /// Drops a token that a server has rejected, unless it has already been replaced.
    pub(crate) async fn invalidate(&self, token: &AccessToken) {
        self.0.lock().await.take_if(|(secret, _)| *secret == token.secret);
    }
}

/// Reads the access token and its lifetime from the token endpoint's reply.
pub(crate) fn parse_grant(grant: &Value) -> Option<(SecretText, Duration)> {
    let token = grant.get("access_token")?.as_str().filter(|token| !token.is_empty())?;
    let seconds =
        grant.get("expires_in").and_then(|value| value.as_u64().or_else(|| value.as_str()?.parse().ok()));
    Some((token.into(), seconds.map_or(DEFAULT_LIFETIME, Duration::from_secs).min(LIFETIME_MAX)))
}

/// Returns the OAuth error code and Microsoft's more specific error code. The error description is omitted, because it
/// could quote the request.
pub(crate) fn error_codes(error: &Value, redact: impl FnOnce(&str) -> String) -> Option<String> {
    let code = redact(error.get("error")?.as_str()?);
    Some(match microsoft_error_code(error) {
        Some(number) => format!("{code:.40}, AADSTS{number}"),
        None => format!("{code:.40}"),
    })
}

pub(crate) fn microsoft_error_code(error: &Value) -> Option<u64> {
    error.pointer("/error_codes/0")?.as_u64()
}
