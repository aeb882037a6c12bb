//! Avoids computing the slow hashes of migrated PINs for tokens that the user is not logging in with.
//!
//! A token that needs a slow hash is deferred, unless the input contains a valid OTP for it. If another token matches,
//! the deferred token is never checked. Otherwise it is checked as usual, so failures count exactly as they do for
//! other PINs.

use super::{Candidate, CheckResult, Context, Interruption, TokenChecker};
use crate::decide::foreign_pin;
use crate::decide::login::verdict::Verdict;
use crate::decision::Stop;
use crate::decision::facts::Question;
use crate::record::TokenType;
use crate::token::{Attempt, Verification, pw};

impl TokenChecker<'_> {
    /// Decides the login. If the login is accepted or challenged, replaces the foreign hashes that matched. They are
    /// not replaced after a rejection, because the next attempt would then be faster, revealing that the PIN was
    /// correct.
    pub(super) fn finish(mut self, cx: &mut Context<'_>) -> Result<Verdict, Stop> {
        let pins = self.pin_check.take_verified_pins();
        let verdict = self.combine_results(cx)?;
        if verdict.is_verified() || verdict.challenge.is_some() {
            foreign_pin::replace_hashes(cx, pins)?;
        }
        if let Some(used) =
            verdict.token.as_ref().filter(|used| verdict.is_verified() && used.token_type == TokenType::Pw)
        {
            pw::replace_foreign_hash(cx, &used.serial)?;
        }
        Ok(verdict)
    }

    /// Checks a PIN, or defers the token if the check needs a slow foreign hash that is not yet allowed.
    pub(super) fn check_pin(
        &mut self,
        cx: &mut Context<'_>,
        subject: &Candidate,
        pin: &str,
    ) -> Result<bool, Interruption> {
        match self.pin_check.accepts(cx, &subject.serial, &subject.token, pin) {
            Err(Stop::Ask(Question::VerifyForeignHash { .. }))
                if !self.may_query_upstream && !self.has_valid_otp(cx, subject) =>
            {
                Err(Interruption::Deferred)
            }
            result => Ok(result?),
        }
    }

    /// Returns the result for a PIN that was not accepted. An overloaded node must not lock out a user who has the
    /// token, so a hash that timed out counts as a failure only if the OTP is wrong.
    pub(super) fn rejected_pin_result(&self, cx: &Context<'_>, subject: &Candidate) -> CheckResult {
        if self.pin_check.last_hash_failed() && self.has_valid_otp(cx, subject) {
            CheckResult::Unavailable
        } else {
            CheckResult::Invalid
        }
    }

    fn has_valid_otp(&self, cx: &Context<'_>, subject: &Candidate) -> bool {
        let token = subject.otp_source();
        let rules = subject.rules();
        let otp = rules.normalize_otp(self.split(subject).otp);
        let attempt = Attempt::standalone(token, otp.expose(), &cx.facts, &self.configuration.settings);
        rules.profile().supports_otp_lookup && matches!(rules.verify(&attempt), Ok(Verification::Accepted(_)))
    }
}
