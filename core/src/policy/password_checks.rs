//! Detects whether logins may check resolver passwords. Such checks are slow, so the response time can reveal that a
//! user exists.

use super::Scope;
use super::catalogue::authentication::{OTPPIN, PASSTHRU};
use super::catalogue::enrollment::{AUTOASSIGNMENT, AUTOENROLLMENT};
use super::set::PolicySet;
use super::value::{ActionValue as _, OtpPinMode};

impl PolicySet {
    /// Returns true if an active policy causes password checks for `/validate` or RADIUS logins.
    #[must_use]
    pub fn checks_passwords(&self) -> bool {
        let pin_is_password =
            self.candidates(Scope::Authentication, Some(OTPPIN.name)).iter().any(|policy| {
                let raw = policy.parsed_actions().ok().and_then(|items| items.get(OTPPIN.name));
                raw.and_then(OtpPinMode::read) == Some(OtpPinMode::Password)
            });
        pin_is_password
            || self.may_set(Scope::Authentication, PASSTHRU.name)
            || self.may_set(Scope::Enrollment, AUTOASSIGNMENT.name)
            || self.may_set(Scope::Enrollment, AUTOENROLLMENT.name)
    }
}
