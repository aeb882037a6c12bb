//! Whether logins can make a resolver check a password, which takes long enough to reveal that the user exists.

use super::Scope;
use super::catalogue::authentication::{OTPPIN, PASSTHRU};
use super::catalogue::enrollment::{AUTOASSIGNMENT, AUTOENROLLMENT};
use super::set::PolicySet;
use super::value::{ActionValue as _, OtpPinMode};

impl PolicySet {
    /// Whether an active policy has the passwords of some users checked at `/validate` and by RADIUS.
    #[must_use]
    pub fn checks_passwords(&self) -> bool {
        let pin_is_password =
            self.candidates(Scope::Authentication, Some(OTPPIN.name)).iter().any(|policy| {
                let written = policy.items().ok().and_then(|items| items.get(OTPPIN.name));
                written.and_then(OtpPinMode::read) == Some(OtpPinMode::Password)
            });
        pin_is_password
            || self.may_say(Scope::Authentication, PASSTHRU.name)
            || self.may_say(Scope::Enrollment, AUTOASSIGNMENT.name)
            || self.may_say(Scope::Enrollment, AUTOENROLLMENT.name)
    }
}
