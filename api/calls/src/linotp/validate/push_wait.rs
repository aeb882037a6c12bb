//! Delays the reply to a login until the phone responds, for clients that cannot poll.

use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::secret::SecretText;

use super::login_source::source;

/// Waits for the user to confirm the login on their phone, if a policy requires waiting. Returns the check that
/// then accepts or rejects the login.
pub(crate) async fn await_phone(call: &Call, verdict: &Verdict) -> Result<Option<Box<Check>>, Failure> {
    let Some((token, seconds)) = verdict.pending_push() else { return Ok(None) };
    let limit = Duration::from_secs(seconds);
    call.begin_push_wait(limit);
    // Boxed to keep the future small for logins that do not wait.
    Box::pin(call.shared.node.wait_for_confirmation(&token.transaction_id, limit)).await?;
    Ok(Some(Box::new(Check {
        user: call.user(),
        pass: Some(SecretText::default()),
        serial: Some(token.serial.to_string()),
        transaction_id: Some(token.transaction_id.to_string()),
        // Derive a new idempotency key, because the client's key was already used to issue the challenge. The
        // derivation is deterministic, so that a retry on another node gets the same result.
        idempotency_key: call.idempotency_key.as_ref().map(|key| format!("{key} {}", token.transaction_id)),
        follows_wait: true,
        source: source(call),
        ..Check::default()
    })))
}
