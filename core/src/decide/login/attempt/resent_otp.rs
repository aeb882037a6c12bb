//! Recognizes the last accepted OTP. VPN clients send it again when they reconnect, and that must not lock the token.

use super::{CandidateToken, CheckedToken, Context, Interruption, TokenChecker};
use crate::decision::Stop;
use crate::policy::value::OtpPinMode;
use crate::token::Attempt;

impl TokenChecker<'_> {
    /// Returns the token whose last accepted OTP was resent in this failed login.
    pub(super) fn find_replayed<'c>(
        &mut self,
        cx: &mut Context<'_>,
        candidates: &'c [CheckedToken],
    ) -> Result<Option<&'c CheckedToken>, Stop> {
        for candidate in candidates {
            let CheckedToken { serial, token, usage, target, .. } = candidate;
            let subject = CandidateToken {
                serial,
                token,
                usage: usage.clone(),
                target: target.clone(),
                is_cloned: false,
            };
            match self.is_replay(cx, &subject) {
                Ok(true) => return Ok(Some(candidate)),
                Err(Interruption::Stop(stop)) => return Err(stop),
                Ok(false)
                | Err(Interruption::Token(_) | Interruption::Unavailable(_) | Interruption::Deferred) => {}
            }
        }
        Ok(None)
    }

    /// Returns true if the OTP is a replay. An attempt counts as a replay only if the PIN is correct; otherwise an
    /// attacker could use an old OTP to make unlimited PIN guesses. Resolver passwords are not checked after a wrong
    /// OTP, so the result reveals nothing about them.
    fn is_replay(
        &mut self,
        cx: &mut Context<'_>,
        subject: &CandidateToken<'_>,
    ) -> Result<bool, Interruption> {
        if self.login.transaction.is_some()
            && self.is_last_accepted_otp(cx, subject, self.login.submitted.expose())?
        {
            return Ok(true);
        }
        let split = self.split(subject);
        Ok(self.is_last_accepted_otp(cx, subject, split.otp)?
            && (self.pin_check.mode() == OtpPinMode::Password || self.accepts_pin(cx, subject, &split)?))
    }

    fn is_last_accepted_otp(
        &self,
        cx: &Context<'_>,
        subject: &CandidateToken<'_>,
        otp: &str,
    ) -> Result<bool, Interruption> {
        let token = match &subject.target {
            Some(target) => (&target.serial, &*target.token, &*target.usage),
            None => (subject.serial, subject.token, &*subject.usage),
        };
        let otp = subject.rules().normalize_otp(otp);
        let attempt = Attempt::standalone(token, otp.expose(), &cx.facts, &self.configuration.settings);
        Ok(subject.rules().is_last_accepted_otp(&attempt)?)
    }
}
