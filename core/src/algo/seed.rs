//! Parsing and generation of hex-encoded seeds.

use data_encoding::{HEXLOWER, HEXLOWER_PERMISSIVE};
use tessera_texts::{Text, text};
use zeroize::Zeroizing;

use crate::algo::HashAlgorithm;
use crate::secret::SecretText;
use crate::secret::random::Random;

/// Maximum seed length, matching LinOTP's limit.
pub const HEX_DIGITS_MAX: usize = 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum SeedError {
    /// This message must match LinOTP's, because scripts depend on it.
    NotHex,
    OddLength,
    /// Nothing remains after spaces and hyphens are removed.
    Empty,
    TooLong,
}

impl From<&SeedError> for Text {
    fn from(error: &SeedError) -> Self {
        match error {
            SeedError::NotHex => text!(error_provided_token_seed_contains),
            SeedError::OddLength => text!(error_token_seed_odd_number),
            SeedError::Empty => text!(error_token_seed_empty),
            SeedError::TooLong => text!(error_token_seed_longer_than, hex_digits_max = HEX_DIGITS_MAX),
        }
    }
}

/// Removes spaces and hyphens, and checks that only hex digits remain. An odd number of digits is allowed.
pub fn clean_hex(input: &SecretText) -> Result<SecretText, SeedError> {
    let cleaned = input.expose().chars().filter(|c| !matches!(c, ' ' | '-'));
    let mut digits = String::with_capacity(input.expose().len().min(HEX_DIGITS_MAX));
    for digit in cleaned {
        if !digit.is_ascii_hexdigit() {
            return Err(SeedError::NotHex);
        }
        if digits.len() == HEX_DIGITS_MAX {
            return Err(SeedError::TooLong);
        }
        digits.push(digit);
    }
    if digits.is_empty() {
        return Err(SeedError::Empty);
    }
    Ok(SecretText::new(digits))
}

pub fn key_bytes(hex: &[u8]) -> Result<Zeroizing<Vec<u8>>, SeedError> {
    if hex.is_empty() {
        return Err(SeedError::Empty);
    }
    if !hex.len().is_multiple_of(2) {
        return Err(SeedError::OddLength);
    }
    HEXLOWER_PERMISSIVE.decode(hex).map(Zeroizing::new).map_err(|_| SeedError::NotHex)
}

/// Parses the `hashlib` that accompanies a seed.
pub(crate) fn parse_hash(name: &str) -> Option<HashAlgorithm> {
    let name = name.trim();
    [("sha1", HashAlgorithm::Sha1), ("sha256", HashAlgorithm::Sha256), ("sha512", HashAlgorithm::Sha512)]
        .into_iter()
        .find_map(|(known, hash)| name.eq_ignore_ascii_case(known).then_some(hash))
}

/// Generates a random seed of `bytes` bytes, as lowercase hex.
pub fn generate(random: &mut Random, bytes: usize) -> SecretText {
    let mut key = Zeroizing::new(vec![0; bytes]);
    random.fill(&mut key);
    SecretText::new(HEXLOWER.encode(&key))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strips_spaces_and_hyphens() {
        let clean = |text: &str| clean_hex(&SecretText::from(text)).map(|seed| seed.expose().to_owned());
        assert_eq!(clean("31 32-33\u{20}3A").as_deref(), Ok("3132333A"));
        assert_eq!(clean("abc").as_deref(), Ok("abc"), "an odd length is only rejected when decoding");
        for bad in ["3x", "3132\n", "３１", "+1"] {
            assert_eq!(clean(bad), Err(SeedError::NotHex), "{bad:?}");
        }
        for empty in ["", " ", "- -"] {
            assert_eq!(clean(empty), Err(SeedError::Empty), "{empty:?}");
        }
        assert!(clean(&"a".repeat(HEX_DIGITS_MAX)).is_ok());
        assert_eq!(clean(&"a".repeat(HEX_DIGITS_MAX + 1)), Err(SeedError::TooLong));
    }

    #[test]
    fn decoding_requires_even_length() {
        assert_eq!(key_bytes(b"3aFf").unwrap().as_slice(), [0x3a, 0xff]);
        assert_eq!(key_bytes(b"3aF"), Err(SeedError::OddLength));
        assert_eq!(key_bytes(b""), Err(SeedError::Empty));
        assert_eq!(key_bytes(b"zz"), Err(SeedError::NotHex));
    }

    #[test]
    fn generated_seed_has_requested_length() {
        let seed = generate(&mut Random::new(&[1; 32]), 32);
        assert_eq!(key_bytes(seed.expose().as_bytes()).unwrap().len(), 32);
    }
}
