//! Identifies the key behind a token's OTPs, whatever its spelling.

use sha1::Sha1;
use sha2::{Digest as _, Sha256, Sha512};
use zeroize::Zeroizing;

use crate::algo::ocra::Suite;
use crate::algo::seed::{key_bytes, parse_hash};
use crate::algo::{HashAlgorithm, code_list};
use crate::decide::prelude::*;
use crate::secret::{Keyring, constant_time_eq, hmac_sha256};

/// A digest of a key and of what its counter counts. It allows guessing the key, so it is never stored.
pub(crate) type KeyDigest = [u8; 32];

/// A token's keys: usually one, but each code of an imported list counts as a key with a single OTP.
#[derive(Default)]
pub(crate) struct OtpKeys {
    pub(crate) digests: Vec<KeyDigest>,
    /// Whether this is a key from the test vectors of RFC 4226, 6238 or 6287. They are public and protect nothing.
    pub(crate) is_test_key: bool,
}

impl OtpKeys {
    /// Returns no keys if the seed is unreadable: such a token accepts no OTP, and must stay removable.
    pub(crate) fn of(keyring: &Keyring, serial: &Serial, token: &TokenV1) -> Self {
        let seed =
            token.seed.as_ref().and_then(|seed| keyring.open(Purpose::Seed, serial.as_str(), seed).ok());
        seed.map(|seed| Self::from_seed(token, &seed)).unwrap_or_default()
    }

    pub(crate) fn from_seed(token: &TokenV1, seed: &[u8]) -> Self {
        // The OTP length is left out, because a short OTP is the end of the long one.
        let step = token_info::integer(&token.info, "timeStep").ok().flatten();
        let step = step.filter(|_| token.token_type == TokenType::Totp).unwrap_or(30).to_be_bytes();
        let suite = ocra_suite(token);
        let digest = |key: &[u8]| {
            hmac_sha256(token.token_type.name().as_bytes(), &[&step, suite.as_bytes(), b"\0", key])
        };
        if token.token_type == TokenType::Tan {
            let codes = code_list::entries(seed).unwrap_or_default();
            return Self {
                digests: codes.iter().map(|code| digest(code.as_bytes())).collect(),
                is_test_key: false,
            };
        }
        let Some(key) = canonical_key(token, seed) else { return Self::default() };
        let is_test_key =
            matches!(key.len(), 20 | 32 | 64) && key.chunks(10).all(|part| b"1234567890".starts_with(part));
        Self { digests: vec![digest(&key)], is_test_key }
    }

    pub(crate) fn overlaps(&self, other: &Self) -> bool {
        self.digests.iter().any(|digest| other.digests.contains(digest))
    }
}

/// Returns true if two seeds give this token the same OTPs.
pub(crate) fn is_same_seed(token: &TokenV1, left: &[u8], right: &[u8]) -> bool {
    match (canonical_key(token, left), canonical_key(token, right)) {
        (Some(left), Some(right)) => constant_time_eq(&left, &right),
        _ => constant_time_eq(left, right),
    }
}

fn ocra_suite(token: &TokenV1) -> &str {
    token_info::text(&token.info, "ocrasuite").unwrap_or_default()
}

fn canonical_key(token: &TokenV1, seed: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
    match token.token_type {
        TokenType::Hmac | TokenType::Totp | TokenType::Sms | TokenType::Email | TokenType::Voice => {
            hmac_key(seed, token_info::text(&token.info, "hashlib").and_then(parse_hash).unwrap_or_default())
        }
        TokenType::Ocra2 => hmac_key(seed, Suite::parse(ocra_suite(token)).ok()?.hash),
        TokenType::Yubikey => key_bytes(seed).ok(),
        // These devices hash the text of the seed, so its case matters.
        TokenType::Motp | TokenType::Dpw => Some(Zeroizing::new(seed.to_vec())),
        TokenType::Pw
        | TokenType::Spass
        | TokenType::Forward
        | TokenType::Yubico
        | TokenType::Remote
        | TokenType::Radius
        | TokenType::Fido2
        | TokenType::U2f
        | TokenType::Qr
        | TokenType::Push
        | TokenType::Tan => None,
    }
}

/// HMAC hashes a key that is longer than a block, and pads a shorter one with zeros (RFC 2104, section 2).
fn hmac_key(hex: &[u8], hash: HashAlgorithm) -> Option<Zeroizing<Vec<u8>>> {
    let key = key_bytes(hex).ok()?;
    let mut key = match (hash, key.len()) {
        (HashAlgorithm::Sha1, 65..) => Zeroizing::new(Sha1::digest(key.as_slice()).to_vec()),
        (HashAlgorithm::Sha256, 65..) => Zeroizing::new(Sha256::digest(key.as_slice()).to_vec()),
        (HashAlgorithm::Sha512, 129..) => Zeroizing::new(Sha512::digest(key.as_slice()).to_vec()),
        _ => key,
    };
    while key.last() == Some(&0) {
        key.pop();
    }
    Some(key)
}
