//! Checks the response to a challenge.

use super::{Candidate, CheckResult, Context, Interruption, TokenChecker};
use crate::decide::challenge::StoredChallenge;
use crate::decide::pin::PinOtpSplit;
use crate::token::{AnsweredChallenge, ResponseMode, Verification};

impl TokenChecker<'_> {
    /// Checks the input as PIN plus OTP. If that fails and a transaction ID was sent, tries it as a challenge response.
    pub(super) fn check_otp_or_response(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut Candidate,
    ) -> Result<CheckResult, Interruption> {
        let mut result = self.authenticate(cx, subject)?;
        if let CheckResult::Valid { answered_challenge, .. } = &mut result {
            *answered_challenge = self.open_challenges(cx, subject).into_iter().next();
            return Ok(result);
        }
        if self.login.transaction.is_none() {
            return Ok(result);
        }
        let answered = self.check_response(cx, subject)?;
        Ok(if matches!(answered, CheckResult::Valid { .. }) { answered } else { result })
    }

    /// Checks a challenge response: the bare OTP or, for some token types, PIN plus OTP.
    pub(super) fn check_response(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut Candidate,
    ) -> Result<CheckResult, Interruption> {
        if let Some(challenge) = self.login.stateless_challenge {
            let verified = self.verify(cx, subject, self.login.submitted.expose(), Some(challenge))?;
            let Verification::Accepted(proof) = verified else { return Ok(CheckResult::WrongAnswer) };
            return Ok(CheckResult::answered(proof, None));
        }
        let challenges = self.open_challenges(cx, subject);
        let split = self.split(subject);
        let has_pin = match subject.rules().profile().response_mode {
            ResponseMode::WhileChallengeOpen => {
                self.accepts_response_pin(cx, subject, &split, &challenges)?
            }
            ResponseMode::OptionalPin if !split.pin.is_empty() => {
                if !self.accepts_response_pin(cx, subject, &split, &challenges)? {
                    let is_unchecked = self.pin_check.resolver_unavailable();
                    return Ok(if is_unchecked {
                        CheckResult::Unavailable
                    } else {
                        CheckResult::WrongAnswer
                    });
                }
                true
            }
            ResponseMode::ByTransaction
            | ResponseMode::Anytime
            | ResponseMode::OptionalPin
            | ResponseMode::OnPhone => false,
        };
        let otp = match self.login.transaction {
            _ if has_pin => split.otp,
            // The password is sent only along with a correct OTP.
            _ if self.pin_check.resolver_unavailable() => return Ok(CheckResult::Unavailable),
            Some(_) if !challenges.is_empty() => self.login.submitted.expose(),
            _ => return Ok(CheckResult::Invalid),
        };
        let by_transaction = self.login.transaction.is_some();
        for found in challenges {
            let (data, issued_at) = (&*found.record.data, found.record.created_at);
            let answered = AnsweredChallenge { data, found_by_transaction_id: by_transaction, issued_at };
            match self.verify(cx, subject, otp, Some(answered))? {
                Verification::Accepted(proof) => return Ok(CheckResult::answered(proof, Some(found))),
                Verification::Challenged(challenge) => return Ok(CheckResult::Challenged(Some(challenge))),
                Verification::Declined { reason } => {
                    return Ok(CheckResult::Declined { answered: found.clone(), reason });
                }
                Verification::Refused(_) | Verification::Rejected { .. } => {}
            }
        }
        if let Some(data) =
            subject.rules().client_challenge(subject.otp_token(), self.login.options).filter(|_| has_pin)
        {
            let answered =
                AnsweredChallenge { data: &data, found_by_transaction_id: false, issued_at: cx.facts.now };
            if let Verification::Accepted(proof) = self.verify(cx, subject, otp, Some(answered))? {
                return Ok(CheckResult::answered(proof, None));
            }
        }
        Ok(CheckResult::WrongAnswer)
    }

    /// Checks the PIN that accompanies a response. A resolver password is checked only if the response is correct,
    /// because the input might not contain a password at all.
    fn accepts_response_pin(
        &mut self,
        cx: &mut Context<'_>,
        subject: &mut Candidate,
        split: &PinOtpSplit<'_>,
        challenges: &[StoredChallenge],
    ) -> Result<bool, Interruption> {
        if self.uses_password() && !self.answers_any_challenge(cx, subject, split.otp, challenges)? {
            return Ok(false);
        }
        self.accepts_pin(cx, subject, split)
    }

    /// Returns true if `otp` is the right response to one of the challenges, or to a challenge that the client
    /// supplied.
    fn answers_any_challenge(
        &self,
        cx: &mut Context<'_>,
        subject: &mut Candidate,
        otp: &str,
        challenges: &[StoredChallenge],
    ) -> Result<bool, Interruption> {
        let (by_transaction, now) = (self.login.transaction.is_some(), cx.facts.now);
        let stored = challenges.iter().map(|found| AnsweredChallenge {
            data: &found.record.data,
            found_by_transaction_id: by_transaction,
            issued_at: found.record.created_at,
        });
        let supplied = subject.rules().client_challenge(subject.otp_token(), self.login.options);
        let supplied = supplied.as_deref().map(|data| AnsweredChallenge {
            data,
            found_by_transaction_id: false,
            issued_at: now,
        });
        for answered in stored.chain(supplied) {
            if matches!(self.verify(cx, subject, otp, Some(answered))?, Verification::Accepted(_)) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
