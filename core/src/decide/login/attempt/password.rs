//! Orders the checks for a login whose PIN is the resolver password. The order matters because only one password can be
//! tried.
//!
//! In the first pass, a password is checked only if it is accompanied by a valid OTP. If no token matches, a second
//! pass checks the tokens that would respond to the password alone.

use std::cmp::Reverse;

use super::{CheckResult, Context, TokenChecker};
use crate::decide::challenge;
use crate::decide::password::{self, OtpFormat, PasswordResult};
use crate::decide::prelude::*;
use crate::policy::value::OtpPinMode;
use crate::token::{LoginModes, forward};

impl TokenChecker<'_> {
    pub(super) fn uses_password(&self) -> bool {
        self.pin_check.mode() == OtpPinMode::Password
    }

    pub(super) fn check_with_password(
        &mut self,
        cx: &mut Context<'_>,
        serials: &[Serial],
    ) -> Result<(), Stop> {
        // Try the tokens with the longest OTPs first. A shorter OTP could match the last digits of a longer one, and
        // the leading digits would then be treated as part of the password.
        let mut ordered: Vec<&Serial> = serials.iter().collect();
        ordered.sort_by_cached_key(|serial| Reverse(cx.view.token(serial).map(|token| token.digits)));
        self.awaiting_password = Some(BTreeSet::new());
        for serial in ordered {
            self.check_token(cx, serial)?;
        }
        self.check_upstream_tokens(cx)?;
        let waiting = self.awaiting_password.take().unwrap_or_default();
        if !waiting.is_empty() && !self.has_valid_token() && !self.pin_check.resolver_unavailable() {
            match self.verify_whole_input(cx, serials)? {
                PasswordResult::Correct => {
                    self.candidates.retain(|candidate| !waiting.contains(&candidate.serial));
                    for serial in &waiting {
                        self.check_token(cx, serial)?;
                    }
                }
                PasswordResult::Unavailable => self.excuse_unchecked_password(cx),
                PasswordResult::NotAccepted => {}
            }
        }
        self.candidates
            .sort_by_cached_key(|candidate| serials.iter().position(|serial| *serial == candidate.serial));
        Ok(())
    }

    /// Handles input that may be the correct password alone. It counts only against the tokens for which it also held a
    /// wrong OTP, because the reply to a correct one would have been different.
    fn excuse_unchecked_password(&mut self, cx: &mut Context<'_>) {
        let mut candidates = std::mem::take(&mut self.candidates);
        for candidate in candidates.iter_mut().filter(|one| matches!(one.result, CheckResult::Invalid)) {
            let token = candidate.otp_token();
            let is_guess = self.may_contain_otp(cx, &candidate.serial, token);
            candidate.result = if is_guess { CheckResult::WrongAnswer } else { CheckResult::Unavailable };
        }
        self.candidates = candidates;
    }

    fn verify_whole_input(
        &mut self,
        cx: &mut Context<'_>,
        serials: &[Serial],
    ) -> Result<PasswordResult, Stop> {
        let (user, text) = (self.login.auth.user, self.login.submitted.expose());
        let Some(user) = user.filter(|_| self.login.form.allows_password(text)) else {
            return Ok(PasswordResult::NotAccepted);
        };
        if self.login.form.password().is_some() {
            return password::verify(cx, user, text);
        }
        let candidates = std::mem::take(&mut self.candidates);
        let is_replay = self.find_replayed(cx, &candidates)?.is_some();
        self.candidates = candidates;
        if is_replay {
            return Ok(PasswordResult::NotAccepted);
        }
        let formats: Vec<OtpFormat> =
            serials.iter().filter_map(|serial| expected_format(cx, serial)).collect();
        let is_answer = challenge::is_probably_challenge_response(cx, user, self.login.transaction, text);
        password::verify_whole_input(cx, user, text, &formats, is_answer)
    }
}

/// Returns the token's OTP format if the user might be entering an OTP from this token. This includes locked tokens.
fn expected_format(cx: &mut Context<'_>, serial: &Serial) -> Option<OtpFormat> {
    let token = cx.view.token(serial)?;
    let token = forward::find(cx, &token).ok().flatten().map_or(token, |target| target.token);
    let needs_challenge = token.token_type.rules().profile().modes == LoginModes::Challenge;
    OtpFormat::for_token(&token)
        .filter(|_| !needs_challenge || !challenge::all_for_token(cx, serial).is_empty())
}
