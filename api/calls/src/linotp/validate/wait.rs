//! Logins that wait for a phone, for clients that cannot ask again.

use std::time::Duration;

use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::secret::SecretText;

use super::check;

/// What has become of a login that a phone may have to confirm.
pub(crate) enum Phone {
    /// No policy makes it wait.
    Unasked,
    /// It goes on with this.
    Confirmed(Box<Check>),
    /// It was declined, or nobody has answered in time.
    Unconfirmed,
}

/// Waits for the phone if a policy says so.
pub(crate) async fn for_phone(call: &Call, verdict: &Verdict) -> Result<Phone, Failure> {
    let Some((token, seconds)) = verdict.awaited() else { return Ok(Phone::Unasked) };
    let limit = Duration::from_secs(seconds);
    call.extend_timeout(limit);
    // On the heap, so that other logins do not carry room for it.
    if !Box::pin(call.shared.node.is_confirmed(&token.transaction_id, limit)).await? {
        return Ok(Phone::Unconfirmed);
    }
    Ok(Phone::Confirmed(Box::new(Check {
        user: call.user(),
        pass: Some(SecretText::default()),
        serial: Some(token.serial.to_string()),
        transaction_id: Some(token.transaction_id.to_string()),
        // A repeated request may wait at another node, and has to get the same answer. No key of a client has a blank.
        repeat_key: call.idempotency_key.as_ref().map(|key| format!("{key} {}", token.transaction_id)),
        source: check::source(call),
        ..Check::default()
    })))
}
