//! Recognizes the last accepted OTP. VPN clients send it again when they reconnect, and that must not lock the token.
//! The same goes for [`skipped_otps`].

use super::{Candidate, Context, Interruption, TokenChecker};
use crate::decision::Stop;
use crate::token::{AnsweredChallenge, Attempt, skipped_otps};

pub(super) fn audit_note(replayed: &Candidate) -> &'static str {
    let (.., usage) = replayed.otp_source();
    match skipped_otps::first_skipped(usage) {
        Some(_) => {
            "a restore or recovery skipped this OTP, which does not count as a failure; try the next ones"
        }
        None => "the last accepted OTP was sent again, which does not count as a failure",
    }
}

impl TokenChecker<'_> {
    /// Returns the token whose last accepted OTP was resent in this failed login.
    pub(super) fn find_replayed<'c>(
        &mut self,
        cx: &mut Context<'_>,
        candidates: &'c [Candidate],
    ) -> Result<Option<&'c Candidate>, Stop> {
        for candidate in candidates {
            match self.is_replay(cx, candidate) {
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
    fn is_replay(&mut self, cx: &mut Context<'_>, subject: &Candidate) -> Result<bool, Interruption> {
        if self.login.transaction.is_some()
            && self.is_last_accepted_otp(cx, subject, self.login.submitted.expose())?
        {
            return Ok(true);
        }
        let split = self.split(subject);
        Ok(self.is_last_accepted_otp(cx, subject, split.otp)?
            && (self.uses_password() || self.accepts_pin(cx, subject, &split)?))
    }

    fn is_last_accepted_otp(
        &self,
        cx: &mut Context<'_>,
        subject: &Candidate,
        otp: &str,
    ) -> Result<bool, Interruption> {
        let token = subject.otp_source();
        let otp = subject.rules().normalize_otp(otp);
        let facts = cx.facts;
        let attempt = Attempt::standalone(token, otp.expose(), &facts, &self.configuration.settings);
        Ok(self.is_skipped_otp(cx, subject, attempt)? || subject.rules().is_last_accepted_otp(&attempt)?)
    }

    fn is_skipped_otp(
        &self,
        cx: &mut Context<'_>,
        subject: &Candidate,
        attempt: Attempt<'_>,
    ) -> Result<bool, Interruption> {
        if skipped_otps::first_skipped(attempt.usage).is_none() {
            return Ok(false);
        }
        let stored = self.open_challenges(cx, subject);
        let supplied = subject.rules().client_challenge(attempt.token, self.login.options);
        for data in stored.iter().map(|found| &*found.record.data).chain(supplied.as_deref()) {
            let challenge =
                AnsweredChallenge { data, found_by_transaction_id: false, issued_at: attempt.now };
            if skipped_otps::contains(&Attempt { challenge: Some(challenge), ..attempt })? {
                return Ok(true);
            }
        }
        Ok(skipped_otps::contains(&attempt)?)
    }
}
