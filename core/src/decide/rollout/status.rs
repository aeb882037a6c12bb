//! A user's enrollment status.

use crate::decide::person::factor::stored_awaits_setup;
use crate::decide::usage::lockout::effective_fail_count;
use crate::record::TokenHead;
use crate::state::{ReadUsage, StateRead};
use crate::time::UnixMillis;
use crate::time::validity_date::parse_validity;

/// A user's enrollment status. If the user's tokens and links imply several statuses, the one declared last applies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UserStatus {
    NotEnrolled,
    /// The user has a valid enrollment link, but no token yet.
    Invited,
    /// All of the user's tokens are disabled, expired or suspended, the user is blocked, or their directory account is
    /// disabled or expired.
    Disabled,
    /// A token is locked after too many failures, and no other token is usable.
    Locked,
    Enrolled,
}

impl UserStatus {
    /// All statuses, in display order.
    pub const ALL: [Self; 5] =
        [Self::NotEnrolled, Self::Invited, Self::Enrolled, Self::Locked, Self::Disabled];

    /// Returns the name used in URLs, the API and exports.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::NotEnrolled => "not_enrolled",
            Self::Invited => "invited",
            Self::Enrolled => "enrolled",
            Self::Locked => "locked",
            Self::Disabled => "disabled",
        }
    }

    /// Returns the status of a user who has only this token.
    pub(super) fn from_token(
        state: &dyn StateRead,
        (serial, token): (&str, &TokenHead<'_>),
        usage: ReadUsage<'_>,
        now: UnixMillis,
    ) -> Self {
        if stored_awaits_setup(state, serial, token) {
            return Self::NotEnrolled;
        }
        let end = token.info.validity_end.and_then(|end| parse_validity(end.as_str()));
        if !token.active || end.is_some_and(|end| end < now) {
            return Self::Disabled;
        }
        let is_locked = effective_fail_count(token.fail_count_max, &usage(), now) >= token.fail_count_max;
        if is_locked { Self::Locked } else { Self::Enrolled }
    }
}

/// The number of users with each status.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatusCounts {
    pub not_enrolled: u64,
    pub invited: u64,
    pub enrolled: u64,
    pub locked: u64,
    pub disabled: u64,
}

impl StatusCounts {
    pub(super) const fn count_mut(&mut self, status: UserStatus) -> &mut u64 {
        match status {
            UserStatus::NotEnrolled => &mut self.not_enrolled,
            UserStatus::Invited => &mut self.invited,
            UserStatus::Enrolled => &mut self.enrolled,
            UserStatus::Locked => &mut self.locked,
            UserStatus::Disabled => &mut self.disabled,
        }
    }

    /// Returns the number of users with this status, or the total for `None`.
    #[must_use]
    pub fn get(mut self, status: Option<UserStatus>) -> u64 {
        status.map_or(self.total(), |status| *self.count_mut(status))
    }

    #[must_use]
    pub const fn token_holders(&self) -> u64 {
        self.enrolled + self.locked + self.disabled
    }

    #[must_use]
    pub const fn total(&self) -> u64 {
        self.not_enrolled + self.invited + self.token_holders()
    }
}
