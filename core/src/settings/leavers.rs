//! Periods of the job that retires orphaned and unused tokens.

use super::parse_duration;

pub(crate) const DAY_SECONDS: u64 = 86_400;

/// Parses a duration of at least a day into seconds. Shorter ones are mistakes: `180` would be seconds, `6m` minutes.
pub(crate) fn parse_period(text: &str) -> Option<u64> {
    parse_duration(text).filter(|seconds| *seconds >= DAY_SECONDS)
}
