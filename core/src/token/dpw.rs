//! `dpw`: a password that changes every day.

use crate::algo::dpw::{DIGITS, code};
use crate::policy::catalogue::access::MAX_COUNT_DPW;
use crate::secret::constant_time_eq;

use crate::token::UpcomingOtps;
use crate::token::prelude::*;

pub(super) struct Dpw;

impl TokenRules for Dpw {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            supports_otp_lookup: true,
            otp_listing_limit: Some(&MAX_COUNT_DPW),
            ..Profile::new("dpw", "DPW", "DOTP", LoginModes::Both)
        };
        &PROFILE
    }

    /// The seed is used verbatim. It must match the printed password list, so it cannot be generated.
    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let seed = request.seed.provided.clone().ok_or(Refusal::MissingParameter("otpkey"))?;
        let digits = request.otplen.unwrap_or_else(|| cx.view.configuration().settings.default_digits());
        if !DIGITS.contains(&digits) {
            let problem =
                text!(error_digits_not_between_start, digits, start = DIGITS.start(), end = DIGITS.end());
            return Err(Refusal::invalid("otplen", problem).into());
        }
        draft.token.digits = digits;
        draft.set_and_reveal_seed(seed);
        Ok(())
    }

    /// Accepts today's password any number of times. The password changes at midnight UTC on every node.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let seed = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let today = code(&seed, attempt.now, attempt.token.digits).ok_or(INVALID_DIGITS)?;
        let is_correct = constant_time_eq(today.as_bytes(), attempt.otp.as_bytes());
        Ok(Verification::accept_if(is_correct, Proof::with_counter(1)))
    }

    fn upcoming_otps(&self, attempt: &Attempt<'_>, count: u32) -> Result<UpcomingOtps, TokenError> {
        let seed = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let value = |day: u32| {
            let date = attempt.now.plus_seconds(u64::from(day) * DAY);
            let password = code(&seed, date, attempt.token.digits).ok_or(INVALID_DIGITS)?;
            Ok((date, SecretText::new(password)))
        };
        Ok(UpcomingOtps::Days((0..count).map(value).collect::<Result<_, TokenError>>()?))
    }
}

const DAY: u64 = 86_400;
const INVALID_DIGITS: TokenError = TokenError::Unusable("unsupported length for a daily password");
