//! `/validate`: user authentication. Refusals are reported as a failed login, without a reason. If the node cannot
//! reach a decision, it returns 503, which means that the outcome is unknown.

pub(crate) mod check;
pub(crate) mod check_status;
pub(crate) mod check_t;
mod detail;
mod detail_schema;
pub(crate) mod facets;
pub(crate) mod passkey;
pub(crate) mod phone;
pub(crate) mod response;
pub(crate) mod steps;

use tessera_core::decide::login::validate::FixedResult;

use crate::prelude::*;

pub(crate) const OK: Doc = Doc::new("Always returns true, for probes.", &[value::<bool>()]);

pub(crate) async fn ok(call: Call) -> Result<Reply, Failure> {
    Ok(reply::login_result(call.run(FixedResult(true)).await?).outcome(ReplyOutcome::Ok))
}

pub(crate) const FAIL: Doc = Doc::new("Always returns false, for probes.", &[value::<bool>()]);

pub(crate) async fn fail(call: Call) -> Result<Reply, Failure> {
    Ok(reply::login_result(call.run(FixedResult(false)).await?).outcome(ReplyOutcome::Rejected))
}
