//! `spass`: the PIN alone is the credential.

use super::pw::apply_one_time_option;
use crate::algo::seed;
use crate::decide::pin::PinOtpSplit;
use crate::policy::value::OtpPinMode;
use crate::token::prelude::*;

pub(super) struct Spass;

/// The seed length. The seed is never used, but clients expect one in the enrollment reply.
const SEED_BYTES: usize = 20;

impl TokenRules for Spass {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            always_checks_pin: true,
            ..Profile::new("spass", "spass", "LSSP", LoginModes::Authenticate)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let seed = match &request.seed.provided {
            Some(given) => given.clone(),
            None => seed::generate(&mut cx.random, SEED_BYTES),
        };
        draft.set_and_reveal_seed(seed);
        apply_one_time_option(request, draft);
        Ok(())
    }

    /// Treats the entire input as the PIN, regardless of the mode.
    fn split<'p>(&self, _: &TokenV1, _: OtpPinMode, _: bool, submitted: &'p str) -> PinOtpSplit<'p> {
        PinOtpSplit::pin_only(submitted)
    }

    /// Always succeeds, because this token type has no OTP.
    fn verify(&self, _: &Attempt<'_>) -> Result<Verification, TokenError> {
        Ok(Verification::Accepted(Proof::NO_COUNTER))
    }
}
