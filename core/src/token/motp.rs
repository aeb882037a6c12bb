//! `motp`: Mobile-OTP, time-based with a PIN typed into the device.
//!
//! Apps interpret the secret in an `otpauth://motp` URI differently. LinOTP's format hashes the secret as is, whereas
//! Aegis hex-encodes it first. A new token accepts both encodings until its first OTP shows which one the app uses.

use data_encoding::{HEXLOWER, HEXUPPER};
use zeroize::Zeroizing;

use super::hmac::{parse_seed, set_oath_params};
use super::{InfoUpdate, NewSeed, OTP_PROMPT, device_pin};
use crate::algo::HashAlgorithm;
use crate::algo::motp::{Motp as Device, SLOT_SECONDS};
use crate::algo::otpauth::{self, MovingFactor, Otpauth};
use crate::algo::totp::window_around;
use crate::token::prelude::*;

pub(super) struct Motp;

/// Length of a generated seed in bytes, before it is encoded as uppercase hex.
const SEED_BYTES: usize = 8;

/// The Tessera-specific usage info key that records how the app encodes the seed. Tokens without this key use `PLAIN`.
const SEED_ENCODING: &str = "seed_encoding";
const ENCODING_UNDECIDED: &str = "undecided";
const PLAIN: &str = "plain";
const HEX: &str = "hex";

impl TokenRules for Motp {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            has_device_pin: true,
            supports_otp_lookup: true,
            pin_triggers_challenge: true,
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
        token_info::set_text(&mut draft.usage.info, SEED_ENCODING, ENCODING_UNDECIDED);
        Ok(())
    }

    /// The stored counter is the last time slot used, so only OTPs from later slots are accepted.
    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let now = attempt.now.seconds() / SLOT_SECONDS;
        let window = u64::from(attempt.token.count_window).saturating_mul(2);
        let found = find_time_slot(attempt, now, window)?;
        let Some((slot, encoding)) = found.filter(|(slot, _)| *slot > attempt.usage.next_counter) else {
            return Ok(Verification::WRONG);
        };
        let mut proof = Proof::with_counter(slot.saturating_sub(1));
        if token_info::text(&attempt.usage.info, SEED_ENCODING) == Some(ENCODING_UNDECIDED) {
            proof
                .info_updates
                .push(InfoUpdate { key: SEED_ENCODING, value: InfoValue::Text(encoding.into()) });
        }
        Ok(Verification::Accepted(proof))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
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

    fn otpauth_uri(&self, new: NewSeed<'_>) -> Result<Option<SecretText>, Refusal> {
        super::hmac::check_uri_digits(new.token)?;
        Ok(Some(otpauth::uri(&Otpauth {
            // The device hashes the seed string itself, not the decoded bytes.
            key: new.seed.expose().as_bytes(),
            digits: new.token.digits,
            hash: HashAlgorithm::Sha1,
            moving_factor: MovingFactor::TimeSlot,
            issuer: new.issuer,
            account: new.account,
        })))
    }
}

/// Returns the OTP's time slot and seed encoding, if the slot is at most `window` slots away from `center`.
fn find_time_slot(
    attempt: &Attempt<'_>,
    center: u64,
    window: u64,
) -> Result<Option<(u64, &'static str)>, TokenError> {
    let seed = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
    let hex_seed = Zeroizing::new(HEXLOWER.encode(&seed));
    let pin = device_pin(attempt.keyring, attempt.serial, attempt.token)?;
    let stored_encoding = token_info::text(&attempt.usage.info, SEED_ENCODING).unwrap_or(PLAIN);
    let mut found = None;
    for (encoding, seed) in [(PLAIN, seed.as_slice()), (HEX, hex_seed.as_bytes())] {
        if [encoding, ENCODING_UNDECIDED].contains(&stored_encoding) {
            let device = Device::new(seed, &pin, attempt.token.digits)?;
            let slot = device.find(attempt.otp, window_around(center, window, window));
            found = found.or_else(|| slot.map(|slot| (slot, encoding)));
        }
    }
    Ok(found)
}
