//! `/validate`: user authentication. Refusals are reported as a failed login, without a reason. If the node cannot
//! reach a decision, it returns 503, which means that the outcome is unknown.

pub(crate) mod check;
pub(crate) mod check_s;
pub(crate) mod check_status;
pub(crate) mod check_t;
pub(crate) mod check_yubikey;
mod detail;
mod detail_schema;
pub(crate) mod facets;
pub(crate) mod idempotency;
pub(crate) mod login_source;
pub(crate) mod ok_and_fail;
pub(crate) mod passkey;
pub(crate) mod phone;
pub(crate) mod push_wait;
pub(crate) mod response;
pub(crate) mod samlcheck;
pub(crate) mod simplecheck;
pub(crate) mod smspin;
