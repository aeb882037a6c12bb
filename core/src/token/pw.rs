//! `pw`: a fixed password, also used to replace lost tokens.
//!
//! The password itself is not stored: its salted, keyed hash is encrypted and stored in place of the seed.
//! A migrated token has the old server's hash instead, until its first login.

use data_encoding::HEXLOWER;

use super::OTP_PROMPT;
use crate::algo::foreign_hash::ForeignHash;
use crate::decision::facts::{Answer, Question};
use crate::secret::{KeyId, PinHash, Purpose, SealError};
use crate::token::prelude::*;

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

    fn question(&self, attempt: &Attempt<'_>) -> Result<Option<Question>, TokenError> {
        let foreign =
            foreign_hash(attempt.keyring, attempt.serial, attempt.token).filter(|_| !attempt.otp.is_empty());
        Ok(foreign.map(|(_, hash)| Question::VerifyForeignHash { hash, password: attempt.otp.into() }))
    }

    fn verify(&self, attempt: &Attempt<'_>) -> Result<Verification, TokenError> {
        let stored = seed_text(attempt.keyring, attempt.serial, attempt.token)?;
        let is_match = match parse_stored(&stored) {
            Some(hash) => attempt.keyring.verify_pin(&hash, attempt.otp)?,
            None if matches!(attempt.answer, Some(Answer::Unavailable(_))) => {
                return Err(TokenError::Unusable("the migrated password hash was not checked"));
            }
            None if parse_foreign(&stored).is_some() => attempt.answer == Some(&Answer::Verdict(true)),
            None => return Err(TokenError::Unusable("the stored password hash is malformed")),
        };
        Ok(Verification::accept_if(is_match, Proof::NO_COUNTER))
    }
}

/// Stores the password hash of a migrated token, preceded by the salt for the hash that will replace it.
pub(crate) fn adopt_foreign_hash(
    cx: &mut Context<'_>,
    draft: &mut TokenDraft,
    hash: &ForeignHash,
    length: Option<u32>,
) -> Result<(), Refusal> {
    hash.validate().map_err(|error| Refusal::invalid("password_hash", error.to_string()))?;
    let invalid_length = || Refusal::invalid("digits", format!("expected a length of 1 to {LENGTH_MAX}"));
    draft.token.digits =
        length.filter(|length| (1..=LENGTH_MAX).contains(length)).ok_or_else(invalid_length)?;
    let salt = HEXLOWER.encode(&cx.random.bytes::<16>());
    draft.seed = Some(SecretText::new(salt + hash.to_stored().expose()));
    Ok(())
}

fn parse_foreign(stored: &[u8]) -> Option<([u8; 16], ForeignHash)> {
    let (salt, hash) = stored.split_first_chunk::<32>()?;
    let hash = ForeignHash::from_stored(hash)?;
    Some((HEXLOWER.decode(salt).ok()?.try_into().ok()?, hash))
}

/// Returns the salt and hash from [`adopt_foreign_hash`], if this is a `pw` token that still has them.
pub(crate) fn foreign_hash(
    keyring: &Keyring,
    serial: &Serial,
    token: &TokenV1,
) -> Option<([u8; 16], ForeignHash)> {
    if token.token_type != TokenType::Pw {
        return None;
    }
    parse_foreign(&seed_text(keyring, serial, token).ok()?)
}

/// Replaces an imported (foreign) hash with Tessera's own, if the password was verified against it during this request.
pub(crate) fn replace_foreign_hash(cx: &mut Context<'_>, serial: &Serial) -> Result<(), SealError> {
    let Some(token) = cx.view.token(serial) else { return Ok(()) };
    let Some((salt, foreign)) = foreign_hash(cx.facts.keyring, serial, &token) else { return Ok(()) };
    for answered in cx.facts.answers {
        if let (Question::VerifyForeignHash { hash, password }, Answer::Verdict(true)) = answered
            && *hash == foreign
        {
            let own = stored_form(&cx.facts.keyring.hash_pin(password.expose(), salt)?);
            let seed = Some(cx.seal(Purpose::Seed, serial.as_str(), own.expose().as_bytes())?);
            cx.view.put_token(serial, TokenV1 { seed, ..TokenV1::clone(&token) });
        }
    }
    Ok(())
}

/// Returns the salt if the seed is a password hash. The salt identifies the password, even if its hash is replaced.
pub(crate) fn password_salt(seed: &[u8]) -> Option<[u8; 16]> {
    parse_stored(seed).map(|hash| hash.salt).or_else(|| parse_foreign(seed).map(|(salt, _)| salt))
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
        _ => Err(Refusal::invalid("otpkey", text!(error_password_must_not_exceed, length_max = LENGTH_MAX))),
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
