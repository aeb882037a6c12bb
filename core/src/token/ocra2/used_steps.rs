//! Replay protection for suites that have a time step but no counter.
//!
//! A used step stays open for an unpredictable challenge, because answering that challenge closes it. But a resync, or a
//! client that chooses its own challenge, can consume the same response and leave the challenge open.

use crate::record::token_info::InvalidTokenInfo;
use crate::time::UnixMillis;
use crate::token::prelude::*;
use crate::token::{AnsweredChallenge, InfoUpdate};

/// The usage info key for the time of the last [`close`], in milliseconds.
pub(crate) const INFO_KEY: &str = "ocra.steps_closed_at";

/// Closes the used steps for every challenge that has been issued so far.
pub(super) fn close(now: UnixMillis) -> InfoUpdate {
    InfoUpdate { key: INFO_KEY, value: InfoValue::Integer(i64::try_from(now.0).unwrap_or(i64::MAX)) }
}

/// Returns true if the used steps are still open for this unpredictable challenge.
pub(super) fn are_open(usage: &UsageV1, challenge: AnsweredChallenge<'_>) -> Result<bool, InvalidTokenInfo> {
    let closed_at = token_info::integer(&usage.info, INFO_KEY)?;
    Ok(closed_at.is_none_or(|closed_at| closed_at.unsigned_abs() < challenge.issued_at.0))
}

/// Returns the second at which the first unused step starts. As in LinOTP, the stored counter is a second, and can be
/// anywhere in the last used step.
pub(super) fn end(usage: &UsageV1, step_seconds: u64) -> u64 {
    usage.next_counter.checked_next_multiple_of(step_seconds).unwrap_or(u64::MAX)
}
