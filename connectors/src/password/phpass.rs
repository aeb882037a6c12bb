//! phpass portable hashes: iterated MD5 in WordPress (`$P$`) and phpBB (`$H$`), and SHA-512 in Drupal (`$S$`).

use md5::{Digest, Md5};
use sha2::Sha512;

use super::{UnusableHash, crypt64};

const DRUPAL_MARKER: &str = "$S$";
const MARKERS: [&str; 3] = ["$P$", "$H$", DRUPAL_MARKER];
/// The marker, the exponent and eight characters of salt.
const SETTINGS_LENGTH: usize = 12;
const LENGTH: usize = 34;
/// Drupal truncates its hashes.
const DRUPAL_LENGTH: usize = 55;
/// Allowed values for log2 of the round count. The maximum, 2^20 rounds, roughly matches the other schemes' limit.
const EXPONENTS: std::ops::RangeInclusive<u8> = 7..=20;

pub(super) fn recognizes(stored: &str) -> bool {
    MARKERS.iter().any(|marker| stored.starts_with(marker))
}

/// Returns the round count and the salt.
pub(super) fn parse(stored: &str) -> Result<(u32, &str), UnusableHash> {
    let length = if stored.starts_with(DRUPAL_MARKER) { DRUPAL_LENGTH } else { LENGTH };
    let salt = stored.get(4..SETTINGS_LENGTH).filter(|_| stored.len() == length);
    match stored.as_bytes().get(3).copied().and_then(crypt64::value).zip(salt) {
        Some((exponent, salt)) if EXPONENTS.contains(&exponent) => Ok((1 << exponent, salt)),
        Some((exponent, _)) if exponent > *EXPONENTS.end() => Err(UnusableHash::TooManyRounds),
        Some(_) | None => Err(UnusableHash::Malformed),
    }
}

/// Hashes `password` with the rounds and salt of `stored`.
pub(super) fn hash_with_stored_params(stored: &str, password: &[u8]) -> Result<String, UnusableHash> {
    let (rounds, salt) = parse(stored)?;
    let compute = if stored.starts_with(DRUPAL_MARKER) { iterate::<Sha512> } else { iterate::<Md5> };
    let mut text = stored.get(..SETTINGS_LENGTH).unwrap_or_default().to_owned();
    for bytes in compute(rounds, salt, password).chunks(3) {
        let group = bytes.iter().rev().fold(0, |group, byte| (group << 8) | u64::from(*byte));
        crypt64::push_little_endian(&mut text, group, bytes.len() + 1);
    }
    text.truncate(stored.len());
    Ok(text)
}

fn iterate<D: Digest>(rounds: u32, salt: &str, password: &[u8]) -> Vec<u8> {
    let mut digest = D::new().chain_update(salt).chain_update(password).finalize();
    for _ in 0..rounds {
        digest = D::new().chain_update(digest).chain_update(password).finalize();
    }
    digest.to_vec()
}
