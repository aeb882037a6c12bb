//! Stores, verifies and replaces the PIN hashes that came from another server.

use crate::algo::foreign_hash::ForeignHash;
use crate::decide::prelude::*;
use crate::record::ForeignPin;
use crate::secret::SealError;

/// Encrypts a hash for the token with this serial.
pub(crate) fn seal(cx: &mut Context<'_>, serial: &Serial, hash: &ForeignHash) -> Result<Pin, SealError> {
    let hash = cx.seal(Purpose::ForeignPin, serial.as_str(), hash.to_stored().expose().as_bytes())?;
    Ok(Pin::Foreign(ForeignPin { salt: cx.random.bytes(), hash }))
}

pub(crate) fn open(cx: &Context<'_>, serial: &Serial, pin: &ForeignPin) -> Result<ForeignHash, SealError> {
    let stored = cx.facts.keyring.open(Purpose::ForeignPin, serial.as_str(), &pin.hash)?;
    ForeignHash::from_stored(&stored).ok_or(SealError::Corrupt(pin.hash.key))
}

/// Re-encrypts a PIN for another token.
pub(crate) fn copy(
    cx: &mut Context<'_>,
    pin: &ForeignPin,
    from: &Serial,
    to: &Serial,
) -> Result<Pin, SealError> {
    let hash = open(cx, from, pin)?;
    seal(cx, to, &hash)
}

/// Verifies a PIN or password. The node may fail to compute a slow hash in time.
pub(crate) fn verify(
    cx: &mut Context<'_>,
    hash: ForeignHash,
    password: &str,
) -> Result<Availability<bool>, Stop> {
    if let Some(is_match) = hash.verify_if_fast(password) {
        return Ok(Availability::Available(is_match));
    }
    let verdict = cx.ask(Question::VerifyForeignHash { hash, password: password.into() })?.verdict()?;
    if let Availability::Unavailable(outage) = &verdict {
        cx.note(&format!("failed to check a migrated hash: {outage}"));
    }
    Ok(verdict)
}

/// Replaces the foreign hashes that these PINs have matched with Tessera's own.
pub(crate) fn replace_hashes(cx: &mut Context<'_>, pins: Vec<(Serial, SecretText)>) -> Result<(), SealError> {
    for (serial, pin) in pins {
        let Some(token) = cx.view.token(&serial) else { continue };
        let Pin::Foreign(foreign) = &token.pin else { continue };
        let pin = Pin::Hashed(cx.facts.keyring.hash_pin(pin.expose(), foreign.salt)?);
        cx.view.put_token(&serial, TokenV1 { pin, ..TokenV1::clone(&token) });
    }
    Ok(())
}
