//! The old server's key file and its AES-256-CBC encryption.

use std::cell::Cell;
use std::path::Path;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use sha2::{Digest as _, Sha256};
use tessera_client::Secret;
use tessera_core::algo::cbc;
use zeroize::Zeroizing;

use crate::error::MigrationError;
use crate::server_config::read_first_mib;

const KEY_BYTES: usize = 32;
const FILE_BYTES: usize = 3 * KEY_BYTES;

/// The contents of `encKey` or `enckey`.
#[derive(derive_more::Debug)]
#[debug("KeyFile")]
pub struct KeyFile(Zeroizing<Vec<u8>>);

impl KeyFile {
    pub fn read(path: &Path) -> Result<Self, MigrationError> {
        read_first_mib(path).map(Self)
    }

    pub fn needs_password(&self) -> bool {
        self.ciphertext().is_some()
    }

    fn ciphertext(&self) -> Option<Vec<u8>> {
        let (iv, ciphertext) = str::from_utf8(&self.0).ok()?.trim().split_once(':')?;
        HEX.decode([iv, ciphertext].concat().as_bytes()).ok()
    }

    pub fn unlock(&self, password: &str) -> Result<Self, MigrationError> {
        let keys = self.ciphertext().and_then(|data| cbc::decrypt(&Sha256::digest(password), &data).ok());
        keys.and_then(|padded| unpad(&padded, true)).map(Self).ok_or(MigrationError::WrongKeyPassword)
    }
}

/// One of the keys in the file. Counts successful and failed decryptions, because failures are the only sign of a wrong
/// key.
pub(crate) struct Key {
    bytes: Zeroizing<Vec<u8>>,
    /// LinOTP encodes every value as hexadecimal before it encrypts the value.
    always_hex: bool,
    successes: Cell<u64>,
    failures: Cell<u64>,
    /// The number of decrypted values that were padded in the style of LinOTP 3.0 and earlier.
    pub(crate) old_padding_count: Cell<u64>,
}

impl Key {
    /// Decrypts a pair of hexadecimal columns. Empty columns give an empty string.
    pub(crate) fn decrypt(&self, iv: &str, ciphertext: &str) -> Option<Zeroizing<String>> {
        if ciphertext.is_empty() {
            return Some(Zeroizing::default());
        }
        let data = HEX.decode([iv, ciphertext].concat().as_bytes()).ok().filter(|_| iv.len() == 32)?;
        let padded = cbc::decrypt(&self.bytes, &data).ok()?;
        let plain = unpad(&padded, self.always_hex);
        if plain.is_some() && cbc::strip_padding(&padded).len() == padded.len() {
            self.old_padding_count.update(|count| count + 1);
        }
        let text = plain.and_then(|plain| Some(Zeroizing::new(str::from_utf8(&plain).ok()?.to_owned())));
        let counter = if text.is_some() { &self.successes } else { &self.failures };
        counter.update(|count| count + 1);
        text
    }

    /// Returns a hexadecimal seed that only a holder of the key can compute.
    pub(crate) fn derive_seed(&self, serial: &str) -> Secret {
        Secret::new(
            HEX.encode(&Sha256::new().chain_update(serial).chain_update(self.bytes.as_slice()).finalize()),
        )
    }

    /// Decrypts a value of the form `IV:CIPHERTEXT`.
    pub(crate) fn decrypt_joined(&self, value: &str) -> Option<Zeroizing<String>> {
        let (iv, ciphertext) =
            value.split_once(':').filter(|parts| !parts.1.is_empty()).unwrap_or(("", value));
        self.decrypt(iv, ciphertext)
    }
}

pub(crate) struct Keys {
    /// Encrypts seeds, PINs and the secrets in LinOTP's policies.
    pub(crate) tokens: Key,
    pub(crate) config: Key,
}

impl Keys {
    pub(crate) fn new(file: &KeyFile, always_hex: bool) -> Result<Self, MigrationError> {
        let key = |bytes: &[u8; KEY_BYTES]| Key {
            bytes: Zeroizing::new(bytes.to_vec()),
            always_hex,
            successes: Cell::new(0),
            failures: Cell::new(0),
            old_padding_count: Cell::new(0),
        };
        // The old servers also ignore anything after the keys, such as a newline.
        match file.0.as_chunks().0 {
            [tokens, config, ..] if file.0.len() >= FILE_BYTES => {
                Ok(Self { tokens: key(tokens), config: key(config) })
            }
            _ => Err(MigrationError::KeyFileSize(file.0.len())),
        }
    }

    /// Fails if almost nothing could be decrypted. A few successes prove nothing, because a wrong key occasionally
    /// produces valid text by chance.
    pub(crate) fn verify(&self) -> Result<(), MigrationError> {
        let has_tokens = self.tokens.successes.get() + self.tokens.failures.get() > 0;
        let key = if has_tokens { &self.tokens } else { &self.config };
        if key.failures.get() > key.successes.get() * 100 {
            return Err(MigrationError::WrongKeyFile(key.failures.get()));
        }
        Ok(())
    }
}

/// Detects the padding for each value, because LinOTP's own upgrade converts only some columns to PKCS#7. The older
/// padding is `01 02` followed by zeros, and always follows hexadecimal text.
fn unpad(padded: &[u8], always_hex: bool) -> Option<Zeroizing<Vec<u8>>> {
    let mut plain = cbc::strip_padding(padded);
    if plain.len() == padded.len() {
        let last = plain.iter().rposition(|byte| *byte != 0)?;
        plain = plain.get(..=last)?.strip_suffix(&[1, 2])?;
    } else if !always_hex {
        return Some(Zeroizing::new(plain.to_vec()));
    }
    HEX.decode(plain).ok().map(Zeroizing::new)
}
