//! Determines whether a token has gone unused. A login that may have happened unrecorded counts as use.

use super::last_access::precision_seconds;
use crate::decide::prelude::*;
use crate::record::{LeaverMarkV1, LeaversV1, TokenHead};
use crate::settings::Settings;

#[must_use]
pub fn job_state(state: &dyn StateRead) -> Arc<LeaversV1> {
    state.stored(&key::Leavers).unwrap_or_default()
}

pub(crate) fn stored_mark(state: &dyn StateRead, serial: &str) -> Option<LeaverMarkV1> {
    state.stored(&key::LeaverMark(serial.into()))
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct IdlePeriod {
    start: UnixMillis,
    /// How much later than recorded a login may have happened.
    precision_seconds: u64,
    is_fully_recorded: bool,
}

impl IdlePeriod {
    /// Returns the period of `seconds` before `end`, or `None` if logins are not recorded.
    pub(crate) fn new(
        state: &dyn StateRead,
        settings: &Settings,
        seconds: u64,
        end: UnixMillis,
    ) -> Option<Self> {
        let start = UnixMillis(end.0.saturating_sub(seconds.saturating_mul(1000)));
        let is_fully_recorded = job_state(state).recording_since.is_some_and(|since| since <= start);
        Some(Self { start, precision_seconds: precision_seconds(settings)?, is_fully_recorded })
    }

    /// Returns true if this cluster would have recorded any login in the period, and there was none.
    pub(crate) fn is_certainly_unused(
        self,
        token: &TokenHead<'_>,
        usage: &UsageV1,
        mark: Option<LeaverMarkV1>,
    ) -> bool {
        self.has_observed(mark) && self.appears_unused(token, usage, mark)
    }

    /// Like [`Self::is_certainly_unused`], but also trusts a login time from before a migration.
    /// Unassigned tokens and recovery codes are meant to be idle, so they never count.
    pub(crate) fn appears_unused(
        self,
        token: &TokenHead<'_>,
        usage: &UsageV1,
        mark: Option<LeaverMarkV1>,
    ) -> bool {
        token.owner.is_some()
            && token.token_type != TokenType::Tan
            && token.created_at <= self.start
            && !matches!(mark, Some(LeaverMarkV1::Issued(at)) if at > self.start)
            && match usage.last_success_at {
                Some(at) => {
                    at.plus_seconds(self.precision_seconds) <= self.start
                        && (self.is_fully_recorded || matches!(mark, Some(LeaverMarkV1::Imported(_))))
                }
                None => self.has_observed(mark),
            }
    }

    fn has_observed(self, mark: Option<LeaverMarkV1>) -> bool {
        self.is_fully_recorded && !matches!(mark, Some(LeaverMarkV1::Imported(at)) if at > self.start)
    }
}
