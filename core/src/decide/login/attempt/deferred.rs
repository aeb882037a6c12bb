//! Avoids querying upstream OTP servers, and computing the slow hashes of migrated PINs, for tokens that the user is not
//! logging in with.
//!
//! A token that needs a slow hash is deferred, unless the input contains a valid OTP for it. If another token matches,
//! the deferred token is never checked. Otherwise it is checked as usual, so failures count exactly as they do for
//! other PINs.

use super::{Candidate, CheckResult, Interruption, TokenChecker};
use crate::decide::foreign_pin;
use crate::decide::login::verdict::Verdict;
use crate::decide::prelude::*;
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

    /// Checks the tokens that need an upstream server. Does nothing if a local token has already matched, so that the
    /// login does not wait for a server that may be down.
    ///
    /// The first match wins, local or upstream, so it does not matter which other servers have responded by then.
    pub(super) fn check_upstream_tokens(&mut self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if self.has_valid_token() {
            return Ok(());
        }
        self.may_query_upstream = true;
        let mut queries = Vec::new();
        for candidate in std::mem::take(&mut self.candidates) {
            if !matches!(candidate.result, CheckResult::Deferred) || self.has_valid_token() {
                self.candidates.push(candidate);
                continue;
            }
            match self.check_token(cx, &candidate.serial) {
                Err(Stop::Ask(question)) => {
                    queries.push(question);
                    self.candidates.push(candidate);
                }
                result => result?,
            }
        }
        if self.has_valid_token() { Ok(()) } else { cx.ask_all(queries) }
    }

    pub(super) fn has_valid_token(&self) -> bool {
        self.candidates.iter().any(|candidate| matches!(candidate.result, CheckResult::Valid { .. }))
    }
}
