//! Runs login checks, with support for safe retries (`Idempotency-Key`) and for waiting on push confirmation.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, plain_page};
use tessera_core::context::Request;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decision::Refusal;

use super::push_wait;

pub(super) enum CheckOutcome {
    Verdict(Box<Verdict>),
    /// Reported as a failed login.
    Refused,
    /// An error reply for an invalid request. It must be distinguishable from a failed login.
    Reply(Reply),
}

/// Runs a check on the node. `wrap` converts a follow-up check into the same request type.
pub(super) async fn run<R>(call: &Call, request: R, wrap: fn(Check) -> R) -> Result<CheckOutcome, Failure>
where
    R: Request<Reply = Verdict>,
{
    let outcome = decide(call, request).await?;
    let CheckOutcome::Verdict(verdict) = &outcome else { return Ok(outcome) };
    match push_wait::await_phone(call, verdict).await? {
        None => Ok(outcome),
        Some(check) => decide(call, wrap(*check)).await,
    }
}

async fn decide<R>(call: &Call, request: R) -> Result<CheckOutcome, Failure>
where
    R: Request<Reply = Verdict>,
{
    match call.run(request).await {
        Ok(verdict) => Ok(CheckOutcome::Verdict(Box::new(verdict))),
        Err(Failure::Refused { refusal, .. }) => {
            Ok(reused_key(&refusal).map_or(CheckOutcome::Refused, CheckOutcome::Reply))
        }
        Err(other) => Err(other),
    }
}

/// Returns the reply to a key that came with another request, with the status that the IETF draft "The Idempotency-Key
/// HTTP Header Field" specifies.
pub(crate) fn reused_key(refusal: &Refusal) -> Option<Reply> {
    matches!(refusal, Refusal::IdempotencyKeyReused(_))
        .then(|| plain_page(StatusCode::UNPROCESSABLE_ENTITY, &format!("{refusal}.")))
}
