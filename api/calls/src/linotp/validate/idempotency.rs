//! Runs login checks, with support for safe retries (`Idempotency-Key`) and for waiting on push confirmation.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, plain_page};
use tessera_core::context::Request;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decision::Refusal;

use super::push_wait;

/// Runs a check, and waits for the phone if a policy says so. `wrap` converts the follow-up check into the same request type.
pub(super) async fn run<R>(call: &Call, request: R, wrap: fn(Check) -> R) -> Result<Box<Verdict>, Failure>
where
    R: Request<Reply = Verdict>,
{
    let verdict = Box::new(call.run(request).await?);
    match push_wait::await_phone(call, &verdict).await? {
        None => Ok(verdict),
        Some(check) => call.run(wrap(*check)).await.map(Box::new),
    }
}

/// Reports a refusal as a failed login, without its reason. Only a reused key must be distinguishable from that.
pub(super) fn hide_refusal(failure: Failure, rejection: fn() -> Reply) -> Result<Reply, Failure> {
    let Failure::Refused { refusal, .. } = failure else { return Err(failure) };
    Ok(reused_key(&refusal).unwrap_or_else(rejection))
}

/// Returns the reply to a key that came with another request, with the status that the IETF draft "The Idempotency-Key
/// HTTP Header Field" specifies.
pub(crate) fn reused_key(refusal: &Refusal) -> Option<Reply> {
    matches!(refusal, Refusal::IdempotencyKeyReused(_))
        .then(|| plain_page(StatusCode::UNPROCESSABLE_ENTITY, &format!("{refusal}.")))
}
