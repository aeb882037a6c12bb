//! `yubikey`: a YubiKey in AES mode, verified locally.
//!
//! A YubiKey slot in OATH-HOTP mode is an ordinary `hmac` token, whose serial begins with `UBOM`.

use data_encoding::HEXLOWER;

use super::hmac::requested_seed;
use super::{InfoUpdate, OtpPair};
use crate::algo::seed;
use crate::algo::yubikey::{OTP_CHARS, OTPS_PER_SESSION, OtpPayload, decrypt, is_modhex};
use crate::secret::constant_time_eq;
use crate::token::prelude::*;

pub(super) struct Yubikey;

/// LinOTP's info key for the private ID, which is learned from the first accepted OTP.
const PRIVATE_ID: &str = "yubikey.tokenid";
/// LinOTP's token info key for the public ID, which prefixes each OTP.
const PUBLIC_ID: &str = "public_uid";

const KEY_BYTES: usize = 16;
/// The OTP length if the public ID is unknown. Assumes the usual 16-character ID.
const DEFAULT_OTP_LEN: u32 = 48;
/// The OTP length of a key without a public identity.
const LEN_WITHOUT_PUBLIC_ID: u32 = 32;
/// Maximum length of a public ID in modhex characters (16 bytes).
const PUBLIC_ID_MAX: usize = 32;

impl TokenRules for Yubikey {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            supports_otp_lookup: true,
            pin_triggers_challenge: true,
            ..Profile::new("yubikey", "yubikey", "UBAM", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        let key = requested_seed(cx, request, KEY_BYTES)?.ok_or(Refusal::MissingParameter("otpkey"))?;
        if key.expose().len() != 2 * KEY_BYTES {
            return Err(Refusal::invalid("otpkey", text!(error_aes_key_must_32)).into());
        }
        // The key may have changed, so discard the data stored for the old one.
        draft.usage.info.remove(PRIVATE_ID);
        draft.token.info.remove(PRIVATE_ID);
        draft.token.info.remove(PUBLIC_ID);
        let public_id = request.public_uid.as_deref().map(|id| id.trim().to_ascii_lowercase());
        draft.token.digits = otp_length(request.otplen, public_id.as_deref())?;
        if let Some(id) = public_id.filter(|id| !id.is_empty()) {
            draft.token.info.insert(PUBLIC_ID.into(), InfoValue::Text(id.into()));
        }
        draft.set_and_reveal_seed(key);
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let unused =
            decode_otp(attempt, attempt.otp)?.filter(|token| token.counter >= attempt.usage.next_counter);
        let Some(token) = unused else { return Ok(Verification::WRONG) };
        let value = InfoValue::Text(HEXLOWER.encode(&token.private_id).into());
        let updates = stored_private_id(attempt).is_none().then_some(InfoUpdate { key: PRIVATE_ID, value });
        let updates = updates.into_iter().collect();
        Ok(Verification::Accepted(Proof { info_updates: updates, ..Proof::with_counter(token.counter) }))
    }

    fn is_last_accepted_otp(&self, attempt: &Attempt<'_>) -> Result<bool, TokenError> {
        Ok(decode_otp(attempt, attempt.otp)?
            .is_some_and(|token| token.counter.checked_add(1) == Some(attempt.usage.next_counter)))
    }

    fn resync(&self, attempt: &Attempt<'_>, pair: OtpPair<'_>) -> Result<Option<Proof>, TokenError> {
        let (Some(first), Some(second)) =
            (decode_otp(attempt, pair.first)?, decode_otp(attempt, pair.second)?)
        else {
            return Ok(None);
        };
        let consecutive = first.counter >= attempt.usage.next_counter
            && first.counter.checked_add(1) == Some(second.counter)
            && constant_time_eq(&first.private_id, &second.private_id);
        Ok(consecutive.then(|| Proof::with_counter(second.counter)))
    }

    /// Advances the session counter once per skipped OTP, because the YubiKey may have been unplugged and plugged in
    /// again before each use.
    fn invalidate_after_restore(
        &self,
        _: &TokenV1,
        usage: &mut UsageV1,
        window: RestoreWindow<'_>,
    ) -> Result<(), TokenError> {
        let skipped = window.counters.saturating_mul(OTPS_PER_SESSION);
        usage.next_counter = usage.next_counter.saturating_add(skipped);
        Ok(())
    }
}

/// Decrypts an OTP and checks its public and private IDs, but not its counter.
fn decode_otp(attempt: &Attempt<'_>, otp: &str) -> Result<Option<OtpPayload>, TokenError> {
    let otp = otp.to_ascii_lowercase();
    let long_enough = usize::try_from(attempt.token.digits).is_ok_and(|chars| otp.len() >= chars);
    let Some((public_id, encrypted)) =
        otp.len().checked_sub(OTP_CHARS).and_then(|at| otp.split_at_checked(at)).filter(|_| long_enough)
    else {
        return Ok(None);
    };
    if token_info::text(&attempt.token.info, PUBLIC_ID).is_some_and(|known| known != public_id) {
        return Ok(None);
    }
    let text = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
    let key = seed::key_bytes(&text)?;
    let key = key.as_array().ok_or(TokenError::Unusable("the AES key is not 16 bytes long"))?;
    // Treat malformed input or a bad checksum as a wrong OTP rather than an error.
    let Some(token) = decrypt(key, encrypted) else { return Ok(None) };
    let same_device = stored_private_id(attempt).is_none_or(|known| {
        constant_time_eq(known.as_bytes(), HEXLOWER.encode(&token.private_id).as_bytes())
    });
    Ok(same_device.then_some(token))
}

/// Returns the private ID, which is learned at login or set by an administrator or import.
fn stored_private_id<'a>(attempt: &Attempt<'a>) -> Option<&'a str> {
    let text = |info: &'a TokenInfo| token_info::text(info, PRIVATE_ID);
    text(&attempt.usage.info).or_else(|| text(&attempt.token.info))
}

/// Returns the OTP length. An empty `public_id` means that the YubiKey is known to send no prefix.
fn otp_length(requested: Option<u32>, public_id: Option<&str>) -> Result<u32, Refusal> {
    let Some(id) = public_id.filter(|id| !id.is_empty()) else {
        let default = if public_id.is_some() { LEN_WITHOUT_PUBLIC_ID } else { DEFAULT_OTP_LEN };
        return match requested.unwrap_or(default) {
            chars @ 32..=64 => Ok(chars),
            chars => Err(Refusal::invalid("otplen", format!("{chars} is not between 32 and 64"))),
        };
    };
    if !is_modhex(id) || id.len() > PUBLIC_ID_MAX {
        return Err(Refusal::invalid(PUBLIC_ID, text!(error_expected_at_most_32)));
    }
    Ok(u32::try_from(OTP_CHARS + id.len()).unwrap_or(u32::MAX))
}
