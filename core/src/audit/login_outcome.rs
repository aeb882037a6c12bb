//! Defines which audit rows count as logins in statistics.

use super::CHALLENGE_CREATED;
use super::reason::FailureReason;

/// The audit actions with which applications and RADIUS clients verify a user's credentials.
pub const COUNTED_ACTIONS: [&str; 7] = [
    "validate/check",
    "validate/check_s",
    "validate/check_t",
    "validate/check_yubikey",
    "validate/radius",
    "validate/samlcheck",
    "validate/simplecheck",
];

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LoginOutcome {
    Accepted,
    /// The login was rejected. Holds the reason, if the audit row names one.
    Rejected(Option<FailureReason>),
}

impl LoginOutcome {
    /// Classifies an unsuccessful row by its `action_detail`. Returns `None` for a challenge, because the response to
    /// the challenge decides the login.
    #[must_use]
    pub fn from_failure(detail: &str) -> Option<Self> {
        (!detail.ends_with(CHALLENGE_CREATED)).then(|| Self::Rejected(FailureReason::from_detail(detail)))
    }
}
