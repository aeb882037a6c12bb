//! Settings of the job that retires orphaned and unused tokens.

use super::{Settings, parse_duration};

pub(super) const ENABLED: &str = "leavers.enabled";
pub(super) const UNUSED_AFTER: &str = "leavers.unused_after";
pub(super) const REMOVE_AFTER: &str = "leavers.remove_after";

pub(crate) const DAY_SECONDS: u64 = 86_400;

/// Parses a duration of at least a day into seconds. Shorter ones are mistakes: `180` would be seconds, `6m` minutes.
pub(crate) fn parse_period(text: &str) -> Option<u64> {
    parse_duration(text).filter(|seconds| *seconds >= DAY_SECONDS)
}

impl Settings {
    /// `leavers.enabled`: whether the job runs daily.
    #[must_use]
    pub fn runs_leavers_job(&self) -> bool {
        self.flag(ENABLED, false)
    }

    /// `leavers.unused_after`: seconds without a login after which the job disables a token.
    pub(crate) fn unused_after(&self) -> Option<u64> {
        parse_period(self.text(UNUSED_AFTER)?)
    }

    /// `leavers.remove_after`: seconds after which the job removes a token that it disabled.
    pub(crate) fn remove_leavers_after(&self) -> Option<u64> {
        self.text(REMOVE_AFTER).map_or(Some(30 * DAY_SECONDS), parse_period)
    }
}
