//! Detects which fields of a token have changed.

use serde::Serialize;
use zeroize::Zeroizing;

use super::source::{SourcePin, SourceToken};
use crate::algo::foreign_hash::ForeignHash;
use crate::decide::enrollment::passkey_standing::PASSWORD_SHOWN_KEY;
use crate::decide::prelude::*;
use crate::named_enum;
use crate::record::{CREDENTIAL_ID, Fingerprint, InfoValue, MigratedTokenV1};
use crate::secret::{KeyId, Keyring, SealError, Sealed, constant_time_eq, hmac_sha256};
use crate::token::{SHARED_SECRET, pw};

/// The token info keys that identify a security key, which has no seed.
const DEVICE_KEYS: [&str; 2] = [CREDENTIAL_ID, "keyHandle"];

named_enum! {
    /// The fields, in the order of [`MigratedTokenV1::fields`]. Only append to this list.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum Field {
        /// The token type, and the seed or security key.
        Seed = "seed",
        Pin = "pin",
        DevicePin = "device_pin",
        Owner = "owner",
        Realms = "realms",
        Active = "active",
        Description = "description",
        Digits = "digits",
        /// The look-ahead windows and the failure limit.
        Limits = "limits",
        Info = "info",
    }
}

/// Compares different versions of the token that has this serial.
#[derive(Clone, Copy)]
pub(super) struct FieldReader<'a> {
    pub(super) keyring: &'a Keyring,
    pub(super) serial: &'a Serial,
}

impl FieldReader<'_> {
    pub(super) fn is_equal(self, field: Field, left: &TokenV1, right: &TokenV1) -> Result<bool, SealError> {
        Ok(constant_time_eq(&self.value(field, left)?, &self.value(field, right)?))
    }

    /// Builds the migration baseline: fingerprints of the `source` token and of the `token` created from it.
    pub(super) fn baseline(
        self,
        source: &SourceToken,
        token: &TokenV1,
    ) -> Result<MigratedTokenV1, SealError> {
        let key = self.keyring.active();
        let fields = Field::ALL.into_iter().map(|field| self.fingerprint(key, &self.value(field, token)?));
        let (source_seed, source_pin) = self.source_secrets(key, source)?;
        let fields = fields.collect::<Result<_, _>>()?;
        Ok(MigratedTokenV1 {
            key,
            source_seed,
            source_pin,
            source_fail_count: source.usage.fail_count,
            fields,
        })
    }

    /// Returns the fields that have been changed in Tessera since the baseline.
    pub(super) fn local_changes(
        self,
        baseline: &MigratedTokenV1,
        token: &TokenV1,
    ) -> Result<Vec<Field>, SealError> {
        let mut changed = Vec::new();
        for (field, before) in Field::ALL.into_iter().zip(&baseline.fields) {
            if self.fingerprint(baseline.key, &self.value(field, token)?)? != *before {
                changed.push(field);
            }
        }
        Ok(changed)
    }

    /// Returns the fingerprints of the old server's seed and PIN.
    pub(super) fn source_secrets(
        self,
        key: KeyId,
        source: &SourceToken,
    ) -> Result<(Fingerprint, Fingerprint), SealError> {
        let seed = source.password_hash.as_ref().map(ForeignHash::to_stored).or_else(|| source.seed.clone());
        let device = DEVICE_KEYS.map(|key| source.info.get(key));
        let seed =
            encode(&(source.token_type.to_ascii_lowercase(), seed.unwrap_or_default().expose(), device));
        let pin = match &source.pin {
            SourcePin::Unset => encode(&()),
            SourcePin::Plain(pin) => encode(&pin.expose()),
            SourcePin::Hashed(hash) => encode(hash),
        };
        Ok((self.fingerprint(key, &seed)?, self.fingerprint(key, &pin)?))
    }

    fn fingerprint(self, key: KeyId, value: &[u8]) -> Result<Fingerprint, SealError> {
        fingerprint(self.keyring, key, self.serial.as_str(), value)
    }

    /// Encodes a field so that neither a key rotation nor the replacement of a foreign hash changes the result.
    fn value(self, field: Field, token: &TokenV1) -> Result<Zeroizing<Vec<u8>>, SealError> {
        let open = |purpose, sealed: Option<&Sealed>| match sealed {
            Some(sealed) => self.keyring.open(purpose, self.serial.as_str(), sealed),
            None => Ok(Zeroizing::default()),
        };
        Ok(match field {
            Field::Seed => {
                let seed = open(Purpose::Seed, token.seed.as_ref())?;
                let salt = pw::password_salt(&seed);
                let mut value = encode(&(
                    token.token_type.name(),
                    DEVICE_KEYS.map(|key| token.info.get(key).map(info_text)),
                ));
                value.extend_from_slice(salt.as_ref().map_or(seed.as_slice(), |salt| salt.as_slice()));
                value
            }
            Field::Pin => match &token.pin {
                Pin::Unset => Zeroizing::default(),
                Pin::Hashed(hash) => Zeroizing::new(hash.salt.to_vec()),
                Pin::Foreign(foreign) => Zeroizing::new(foreign.salt.to_vec()),
                Pin::Reversible(sealed) => open(Purpose::UserPin, Some(sealed))?,
            },
            Field::DevicePin => open(Purpose::UserPin, token.user_pin.as_ref())?,
            Field::Owner => encode(&token.owner.as_ref().map(|owner| (&owner.resolver, &owner.user_id))),
            Field::Realms => encode(&token.realms),
            Field::Active => encode(&token.active),
            Field::Description => encode(&token.description),
            Field::Digits => encode(&token.digits),
            Field::Limits => encode(&[token.count_window, token.sync_window, token.fail_count_max]),
            Field::Info => {
                let entries = token
                    .info
                    .iter()
                    .filter(|(key, _)| ![SHARED_SECRET, PASSWORD_SHOWN_KEY].contains(&&***key));
                encode(&entries.map(|(key, value)| (key, info_text(value))).collect::<Vec<_>>())
            }
        })
    }
}

fn info_text(value: &InfoValue) -> String {
    match value {
        InfoValue::Text(text) | InfoValue::Json(text) => text.to_string(),
        InfoValue::Integer(number) => number.to_string(),
    }
}

pub(super) fn encode(value: &impl Serialize) -> Zeroizing<Vec<u8>> {
    Zeroizing::new(serde_json::to_vec(value).unwrap_or_default())
}

/// Computes a fingerprint of a value. Uses a PIN key, because PIN keys survive key rotation. The item's name is
/// included so that equal values in different items have different fingerprints.
pub(super) fn fingerprint(
    keyring: &Keyring,
    key: KeyId,
    name: &str,
    value: &[u8],
) -> Result<Fingerprint, SealError> {
    let pin_key = keyring.pin_key(key).ok_or(SealError::UnknownKey(key))?;
    let mac = hmac_sha256(pin_key, &[b"tessera migration 1", name.as_bytes(), b"\0", value]);
    Ok(mac.first_chunk().copied().unwrap_or_default())
}
