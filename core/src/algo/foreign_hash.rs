//! PIN and password hashes that another server computed.
//!
//! A hash cannot be converted without the password. It is therefore stored as is, encrypted with the cluster key, until
//! a login supplies the password and Tessera's own hash replaces it.

use std::ops::RangeInclusive;

use data_encoding::{BASE64_NOPAD, HEXLOWER_PERMISSIVE};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::HashAlgorithm;
use crate::algo::pbkdf2;
use crate::secret::{SecretText, constant_time_eq, plain};

/// Distinguishes a foreign hash from Tessera's own hashes in fields that can hold either.
const FORMAT_TAG: &str = "foreign-hash-1:";
/// Maximum length of a hash, salt or pepper in bytes.
const TEXT_BYTES_MAX: usize = 256;
/// The cost limits keep one check within a few seconds. privacyIDEA uses 64 MiB and nine passes by default.
const ARGON2_MEMORY_KIB_MAX: u32 = 128 * 1024;
/// Limit for the memory in KiB multiplied by the number of passes.
const ARGON2_WORK_MAX: u32 = 2 * 1024 * 1024;
const ARGON2_LANES_MAX: u32 = 16;
const SHA_CRYPT_ROUNDS: RangeInclusive<u32> = 1000..=1_000_000;
const BCRYPT_COST: RangeInclusive<u32> = 4..=15;

/// A hash in the old server's format. Its JSON form is stored, so names must not change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum ForeignHash {
    /// LinOTP's hash: SHA-256 over the PIN and then the salt. Both fields are hex-encoded.
    SaltedSha256 {
        salt: String,
        #[serde(serialize_with = "plain")]
        digest: SecretText,
    },
    /// A hash in the modular crypt format, computed over the pepper followed by the password.
    Crypt {
        #[serde(serialize_with = "plain")]
        hash: SecretText,
        #[serde(serialize_with = "plain", default)]
        pepper: SecretText,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidHash {
    #[error("unsupported hash scheme; expected Argon2, PBKDF2, SHA-crypt or bcrypt")]
    UnsupportedScheme,
    #[error("the hash is malformed")]
    Malformed,
    #[error("the hash, salt or pepper is longer than {TEXT_BYTES_MAX} bytes")]
    TooLong,
    #[error("the cost parameters of the hash are outside the supported range")]
    Cost,
}

impl ForeignHash {
    /// Checks that the hash is well-formed and that its cost is bounded.
    pub fn validate(&self) -> Result<(), InvalidHash> {
        match self {
            Self::SaltedSha256 { salt, .. } if salt.len() > TEXT_BYTES_MAX => Err(InvalidHash::TooLong),
            Self::SaltedSha256 { salt, digest } => {
                require(hex(salt).is_some() && hex(digest.expose()).is_some_and(|digest| digest.len() == 32))
            }
            Self::Crypt { pepper, .. } if pepper.expose().len() > TEXT_BYTES_MAX => Err(InvalidHash::TooLong),
            Self::Crypt { hash, .. } => CryptScheme::parse(hash.expose()).map(drop),
        }
    }

    /// Verifies a password if the scheme is fast. Returns `None` for slow schemes, which the node has to compute.
    #[must_use]
    pub fn verify_if_fast(&self, password: &str) -> Option<bool> {
        let Self::SaltedSha256 { salt, digest } = self else { return None };
        Some(hex(salt).zip(hex(digest.expose())).is_some_and(|(salt, digest)| {
            constant_time_eq(&Sha256::new().chain_update(password).chain_update(salt).finalize(), &digest)
        }))
    }

    /// Returns the text to encrypt and store.
    pub(crate) fn to_stored(&self) -> SecretText {
        let json = Zeroizing::new(serde_json::to_string(self).unwrap_or_default());
        SecretText::new([FORMAT_TAG, json.as_str()].concat())
    }

    /// Parses the output of [`Self::to_stored`]. Returns `None` for any other text.
    pub(crate) fn from_stored(stored: &[u8]) -> Option<Self> {
        serde_json::from_slice(stored.strip_prefix(FORMAT_TAG.as_bytes())?).ok()
    }
}

/// The scheme of a valid hash in the modular crypt format.
#[derive(Debug)]
pub enum CryptScheme {
    Argon2,
    Pbkdf2(Pbkdf2Hash),
    ShaCrypt,
    Bcrypt,
}

impl CryptScheme {
    /// Identifies the scheme. Fails if the hash is malformed or too expensive to verify.
    pub fn parse(hash: &str) -> Result<Self, InvalidHash> {
        if hash.len() > TEXT_BYTES_MAX {
            return Err(InvalidHash::TooLong);
        }
        let fields: Vec<&str> = hash.split('$').collect();
        let ["", scheme, fields @ ..] = fields.as_slice() else { return Err(InvalidHash::UnsupportedScheme) };
        match *scheme {
            "argon2id" | "argon2i" | "argon2d" => check_argon2(fields).map(|()| Self::Argon2),
            "pbkdf2" => Pbkdf2Hash::parse(fields, HashAlgorithm::Sha1).map(Self::Pbkdf2),
            "pbkdf2-sha256" => Pbkdf2Hash::parse(fields, HashAlgorithm::Sha256).map(Self::Pbkdf2),
            "pbkdf2-sha512" => Pbkdf2Hash::parse(fields, HashAlgorithm::Sha512).map(Self::Pbkdf2),
            "5" => check_sha_crypt(fields, 43).map(|()| Self::ShaCrypt),
            "6" => check_sha_crypt(fields, 86).map(|()| Self::ShaCrypt),
            "2a" | "2b" | "2y" => check_bcrypt(fields).map(|()| Self::Bcrypt),
            _ => Err(InvalidHash::UnsupportedScheme),
        }
    }
}

/// A PBKDF2 hash in passlib's format.
#[derive(derive_more::Debug)]
#[debug("Pbkdf2Hash")]
pub struct Pbkdf2Hash {
    hash: HashAlgorithm,
    iterations: u32,
    salt: Vec<u8>,
    digest: Zeroizing<Vec<u8>>,
}

impl Pbkdf2Hash {
    fn parse(fields: &[&str], hash: HashAlgorithm) -> Result<Self, InvalidHash> {
        let [iterations, salt, digest] = fields else { return Err(InvalidHash::Malformed) };
        // passlib's base64 has `.` in place of `+`.
        let decode = |text: &str| base64(&text.replace('.', "+"));
        let iterations = cost(iterations, "", &(1..=pbkdf2::ITERATIONS_MAX))?;
        let digest = Zeroizing::new(decode(digest)?);
        require(digest.len() == hash.output_len())?;
        Ok(Self { hash, iterations, salt: decode(salt)?, digest })
    }

    /// Verifies a password. This is slow, so decisions must not call it.
    #[must_use]
    pub fn verify(&self, password: &[u8]) -> bool {
        let derived = pbkdf2::derive(self.hash, password, &self.salt, self.iterations, self.digest.len());
        constant_time_eq(&derived, &self.digest)
    }
}

fn check_argon2(fields: &[&str]) -> Result<(), InvalidHash> {
    let ["v=19" | "v=16", parameters, salt, digest] = fields else { return Err(InvalidHash::Malformed) };
    let parameters: Vec<&str> = parameters.split(',').collect();
    let [memory, passes, lanes] = parameters.as_slice() else { return Err(InvalidHash::Malformed) };
    let lanes = cost(lanes, "p=", &(1..=ARGON2_LANES_MAX))?;
    // RFC 9106 section 3.1 requires 8 KiB for each lane.
    let memory = cost(memory, "m=", &(8 * lanes..=ARGON2_MEMORY_KIB_MAX))?;
    cost(passes, "t=", &(1..=ARGON2_WORK_MAX / memory))?;
    require((8..=48).contains(&base64(salt)?.len()) && (16..=64).contains(&base64(digest)?.len()))
}

fn check_sha_crypt(fields: &[&str], checksum_len: usize) -> Result<(), InvalidHash> {
    if let [rounds, _, _] = fields {
        cost(rounds, "rounds=", &SHA_CRYPT_ROUNDS)?;
    }
    let ([salt, checksum] | [_, salt, checksum]) = fields else { return Err(InvalidHash::Malformed) };
    require(salt.len() <= 16 && checksum.len() == checksum_len && is_crypt64(salt) && is_crypt64(checksum))
}

fn check_bcrypt(fields: &[&str]) -> Result<(), InvalidHash> {
    let [exponent, salt_and_checksum] = fields else { return Err(InvalidHash::Malformed) };
    cost(exponent, "", &BCRYPT_COST)?;
    require(salt_and_checksum.len() == 53 && is_crypt64(salt_and_checksum))
}

fn cost(field: &str, prefix: &str, allowed: &RangeInclusive<u32>) -> Result<u32, InvalidHash> {
    let number =
        field.strip_prefix(prefix).and_then(|number| number.parse().ok()).ok_or(InvalidHash::Malformed)?;
    if allowed.contains(&number) { Ok(number) } else { Err(InvalidHash::Cost) }
}

const fn require(is_well_formed: bool) -> Result<(), InvalidHash> {
    if is_well_formed { Ok(()) } else { Err(InvalidHash::Malformed) }
}

fn is_crypt64(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'/'))
}

fn base64(text: &str) -> Result<Vec<u8>, InvalidHash> {
    BASE64_NOPAD.decode(text.as_bytes()).map_err(|_| InvalidHash::Malformed)
}

fn hex(text: &str) -> Option<Vec<u8>> {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn expensive_and_malformed_hashes_are_rejected() {
        let filler = |length| "A".repeat(length);
        let argon2 = |parameters| format!("$argon2id$v=19${parameters}${}${}", filler(22), filler(43));
        for (hash, expected) in [
            (argon2("m=65536,t=9,p=4"), Ok(())),
            (argon2("m=102400,t=9,p=8"), Ok(())),
            (argon2("m=131073,t=1,p=1"), Err(InvalidHash::Cost)),
            (argon2("m=65536,t=33,p=4"), Err(InvalidHash::Cost)),
            (argon2("m=0,t=1,p=0"), Err(InvalidHash::Cost)),
            (argon2("m=8,t=1,p=1,m=4000000"), Err(InvalidHash::Malformed)),
            (format!("$6$rounds=656000$salt${}", filler(86)), Ok(())),
            (format!("$6$rounds=1000001$salt${}", filler(86)), Err(InvalidHash::Cost)),
            (format!("$2b$16${}", filler(53)), Err(InvalidHash::Cost)),
            (format!("$pbkdf2-sha512$1000001$AAAA${}", filler(86)), Err(InvalidHash::Cost)),
            // An empty digest would match every password.
            ("$pbkdf2-sha512$1000$AAAA$".to_owned(), Err(InvalidHash::Malformed)),
            ("*".to_owned(), Err(InvalidHash::UnsupportedScheme)),
            (filler(257), Err(InvalidHash::TooLong)),
        ] {
            assert_eq!(CryptScheme::parse(&hash).map(drop), expected, "{hash}");
        }
    }

    #[test]
    fn stored_form_is_stable() {
        for stored in [
            r#"foreign-hash-1:{"salted_sha256":{"salt":"00","digest":"11"}}"#,
            r#"foreign-hash-1:{"crypt":{"hash":"$6$a$b","pepper":"c"}}"#,
        ] {
            assert_eq!(ForeignHash::from_stored(stored.as_bytes()).unwrap().to_stored().expose(), stored);
        }
    }
}
