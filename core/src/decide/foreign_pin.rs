//! Stores, verifies and replaces the PIN hashes that came from another server.

use crate::algo::foreign_hash::ForeignHash;
use crate::context::Context;
use crate::decision::Stop;
use crate::decision::availability::Availability;
use crate::decision::facts::Question;
use crate::record::{ForeignPin, Pin, TokenV1};
use crate::secret::{Purpose, SealError, SecretText};
use crate::user::Serial;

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

/// The PINs that have matched a foreign hash during one request.
#[derive(Debug, Default)]
pub(crate) struct VerifiedPins(Vec<(Serial, SecretText)>);

impl VerifiedPins {
    pub(crate) fn add(&mut self, serial: &Serial, pin: &str) {
        self.0.push((serial.clone(), pin.into()));
    }

    /// Replaces the foreign hashes with Tessera's own.
    pub(crate) fn replace_hashes(self, cx: &mut Context<'_>) -> Result<(), SealError> {
        for (serial, pin) in self.0 {
            let Some(token) = cx.view.token(&serial) else { continue };
            let Pin::Foreign(foreign) = &token.pin else { continue };
            let pin = Pin::Hashed(cx.facts.keyring.hash_pin(pin.expose(), foreign.salt)?);
            cx.view.put_token(&serial, TokenV1 { pin, ..TokenV1::clone(&token) });
        }
        Ok(())
    }
}
