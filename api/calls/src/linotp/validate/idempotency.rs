//! Running a check that the client may repeat (`Idempotency-Key`), and that may wait for a phone.

use http::StatusCode;
use tessera_api_http::call::Call;
use tessera_api_http::error::Failure;
use tessera_api_http::reply::{Reply, plain_page};
use tessera_core::context::Request;
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decision::Refusal;

use super::wait::{self, Phone};

/// The outcome of a check.
pub(super) enum Checked {
    /// Decided.
    Verdict(Box<Verdict>),
    /// Refused, which these calls answer like a "no".
    Refused,
    /// The client's mistake, which must not look like a "no".
    Reply(Reply),
}

/// Runs a check on the node. `again` makes the same kind of check out of one that goes on.
pub(super) async fn run<R>(call: &Call, request: R, again: fn(Check) -> R) -> Result<Checked, Failure>
where
    R: Request<Reply = Verdict>,
{
    let checked = decide(call, request).await?;
    let Checked::Verdict(verdict) = &checked else { return Ok(checked) };
    match wait::for_phone(call, verdict).await? {
        Phone::Unasked => Ok(checked),
        Phone::Confirmed(check) => decide(call, again(*check)).await,
        Phone::Unconfirmed => Ok(Checked::Verdict(Box::default())),
    }
}

async fn decide<R>(call: &Call, request: R) -> Result<Checked, Failure>
where
    R: Request<Reply = Verdict>,
{
    match call.run(request).await {
        Ok(verdict) => Ok(Checked::Verdict(Box::new(verdict))),
        Err(Failure::Refused { refusal: refusal @ Refusal::KeyReused(_), .. }) => {
            // The status that the draft "The Idempotency-Key HTTP Header Field" specifies.
            Ok(Checked::Reply(plain_page(StatusCode::UNPROCESSABLE_ENTITY, &format!("{refusal}."))))
        }
        Err(Failure::Refused { .. }) => Ok(Checked::Refused),
        Err(other) => Err(other),
    }
}
