//! `motp`: Mobile-OTP, time-based with a PIN typed into the device.

use data_encoding::HEXUPPER;
use zeroize::Zeroizing;

use super::hmac::{parse_seed, set_oath_params};
use super::{
    Attempt, LoginModes, OTP_PROMPT, Profile, Proof, RestoreWindow, ResyncUpdate, TokenDraft, TokenError,
    TokenRules, UriNames, Verification, device_pin, seed_text,
};
use crate::algo::HashAlgorithm;
use crate::algo::motp::{Motp as Device, SLOT_SECONDS};
use crate::algo::otpauth::{self, MovingFactor, Otpauth};
use crate::algo::totp::window_around;
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::record::{TokenV1, UsageV1};
use crate::secret::SecretText;
use crate::token::init::Init;

pub(super) struct Motp;

/// Length of a generated seed in bytes, before it is encoded as uppercase hex.
const SEED_BYTES: usize = 8;

impl TokenRules for Motp {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            has_device_pin: true,
            supports_otp_lookup: true,
            is_challenged_by_pin: true,
            prompt: OTP_PROMPT,
            ..Profile::new("motp", "mOTP", "LSMO", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        // As with `totp`, generating a seed takes precedence over a seed supplied in the request.
        let seed = match &request.seed.provided {
            _ if request.seed.generate => {
                let key = Zeroizing::new(cx.random.bytes::<SEED_BYTES>());
                SecretText::new(HEXUPPER.encode(&*key))
            }
            Some(input) => parse_seed(input)?,
            None => return Err(Refusal::MissingParameter("otpkey").into()),
        };
        let pin = request.device_pin.clone().filter(|pin| !pin.expose().is_empty());
        draft.device_pin = Some(pin.ok_or(Refusal::MissingParameter("otppin"))?);
        set_oath_params(request, draft, &cx.view.configuration().settings, "sha1");
        draft.set_and_reveal_seed(seed);
        Ok(())
    }

    /// The stored counter is the last time slot used, so only OTPs from later slots are accepted.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let now = attempt.now.seconds() / SLOT_SECONDS;
        let window = u64::from(attempt.token.count_window).saturating_mul(2);
        let slot = find_time_slot(attempt, now, window)?;
        Ok(
            match slot.filter(|slot| *slot > attempt.usage.next_counter).and_then(|slot| slot.checked_sub(1))
            {
                Some(before) => Verification::Accepted(Proof::at(before)),
                None => Verification::Refused(ResyncUpdate::Keep),
            },
        )
    }

    fn was_accepted_last(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        Ok(find_time_slot(attempt, attempt.usage.next_counter, 0)?.is_some())
    }

    fn invalidate_after_restore(
        &self,
        _: &TokenV1,
        usage: &mut UsageV1,
        window: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        usage.next_counter = usage.next_counter.max(window.now.seconds() / SLOT_SECONDS);
        Ok(())
    }

    fn otpauth_uri(
        &self,
        token: &TokenV1,
        seed: &SecretText,
        names: UriNames<'_>,
    ) -> Result<Option<SecretText>, Refusal> {
        super::hmac::check_uri_digits(token)?;
        Ok(Some(otpauth::uri(&Otpauth {
            // The device hashes the seed string itself, not the decoded bytes.
            key: seed.expose().as_bytes(),
            digits: token.digits,
            hash: HashAlgorithm::Sha1,
            moving_factor: MovingFactor::Slot,
            issuer: names.issuer,
            account: names.account,
        })))
    }
}

/// Returns the time slot of the OTP, if it is at most `window` slots away from `middle`.
fn find_time_slot(attempt: &Attempt<'_>, center: u64, window: u64) -> Result<Option<u64>, TokenError> {
    let seed = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
    let pin = device_pin(attempt.keyring, attempt.serial, attempt.token)?;
    let device = Device::new(&seed, &pin, attempt.token.digits)?;
    Ok(device.find(attempt.otp, window_around(center, window, window)))
}
