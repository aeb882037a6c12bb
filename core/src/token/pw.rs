//! `pw`: a fixed password, also used to replace lost tokens.
//!
//! The password itself is not stored: its salted, keyed hash is encrypted and stored in place of the seed.

use data_encoding::HEXLOWER;

use super::{
    Attempt, LoginModes, OTP_PROMPT, Profile, Proof, ResyncUpdate, TokenDraft, TokenError, TokenRules,
    Verification, seed_text,
};
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::record::InfoValue;
use crate::secret::{KeyId, PinHash, SecretText};
use crate::token::init::Init;

pub(super) struct Pw;

/// Maximum password length in characters. Login input is limited separately.
const LENGTH_MAX: u32 = 255;

const FORMAT_TAG: &str = "pin-hash-1";

impl TokenRules for Pw {
    fn profile(&self) -> &'static Profile {
        const PROFILE: Profile = Profile {
            ignores_whitespace: false,
            pin_triggers_challenge: true,
            prompt: OTP_PROMPT,
            ..Profile::new("pw", "pw", "KIPW", LoginModes::Both)
        };
        &PROFILE
    }

    fn enroll(&self, cx: &mut Context<'_>, request: &Init, draft: &mut TokenDraft) -> Result<(), Stop> {
        if request.seed.generate {
            return Err(
                Refusal::invalid("genkey", "a password cannot be generated; send it as 'otpkey'").into()
            );
        }
        let password = request.seed.provided.as_ref().ok_or(Refusal::MissingParameter("otpkey"))?;
        draft.token.digits = length(password)?;
        let salt = cx.random.bytes();
        draft.seed = Some(stored_form(&cx.facts.keyring.hash_pin(password.expose(), salt)?));
        draft.reply_seed = Some(password.clone());
        apply_one_time_option(request, draft);
        Ok(())
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let stored = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let hash =
            parse_stored(&stored).ok_or(TokenError::Unusable("the stored password hash is malformed"))?;
        Ok(match attempt.keyring.verify_pin(&hash, attempt.otp)? {
            true => Verification::Accepted(Proof::NO_COUNTER),
            false => Verification::Refused(ResyncUpdate::Keep),
        })
    }
}

/// Applies `onetime`, which allows exactly one more successful login.
pub(super) fn apply_one_time_option(request: &Init, draft: &mut TokenDraft) {
    if request.single_use {
        draft.token.info.insert("count_auth_success_max".into(), InfoValue::Integer(1));
        draft.usage.count_auth_success = None;
    }
}

/// Returns the password length in characters, which determines where the PIN is split off.
fn length(password: &SecretText) -> Result<u32, Refusal> {
    let length = u32::try_from(password.expose().chars().count()).unwrap_or(u32::MAX);
    match length {
        0 => Err(Refusal::MissingParameter("otpkey")),
        1..=LENGTH_MAX => Ok(length),
        _ => Err(Refusal::invalid("otpkey", format!("the password must not exceed {LENGTH_MAX} characters"))),
    }
}

pub(super) fn stored_form(hash: &PinHash) -> SecretText {
    let (salt, mac) = (HEXLOWER.encode(&hash.salt), HEXLOWER.encode(&hash.mac));
    SecretText::new(format!("{FORMAT_TAG}:{}:{salt}:{mac}", hash.key.0))
}

pub(super) fn parse_stored(stored: &[u8]) -> Option<PinHash> {
    let mut parts = std::str::from_utf8(stored).ok()?.split(':');
    if parts.next()? != FORMAT_TAG {
        return None;
    }
    let key = KeyId(parts.next()?.parse().ok()?);
    let salt = HEXLOWER.decode(parts.next()?.as_bytes()).ok()?.try_into().ok()?;
    let mac = HEXLOWER.decode(parts.next()?.as_bytes()).ok()?.try_into().ok()?;
    parts.next().is_none().then_some(PinHash { key, salt, mac })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_form_round_trips_and_rejects_garbage() {
        let hash = PinHash { key: KeyId(7), salt: [1; 16], mac: [2; 32] };
        let text = stored_form(&hash);
        assert_eq!(parse_stored(text.expose().as_bytes()), Some(hash));
        let malformed = [
            "",
            "secret",
            "pin-hash-1",
            "pin-hash-2:7:00:00",
            "pin-hash-1:x:00:00",
            &format!("{}:", text.expose()),
            &text.expose()[..text.expose().len() - 2],
        ];
        for other in malformed {
            assert_eq!(parse_stored(other.as_bytes()), None, "{other}");
        }
    }
}
