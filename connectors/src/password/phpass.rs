//! phpass portable hashes (`$P$`, `$H$`): iterated MD5, as used by WordPress and phpBB.

use md5::{Digest, Md5};

use super::{UnusableHash, crypt64};

const MARKERS: [&str; 2] = ["$P$", "$H$"];
const SALT_LENGTH: usize = 8;
const CHECKSUM_LENGTH: usize = 22;
/// Allowed values for log2 of the round count. The maximum, 2^20 rounds, roughly matches the other schemes' limit.
const EXPONENTS: std::ops::RangeInclusive<u8> = 7..=20;
const DIGEST_ORDER: [&[usize]; 6] = [&[2, 1, 0], &[5, 4, 3], &[8, 7, 6], &[11, 10, 9], &[14, 13, 12], &[15]];

pub(super) fn recognizes(stored: &str) -> bool {
    MARKERS.iter().any(|marker| stored.starts_with(marker))
}

/// Hashes `password` with the rounds and salt of `stored`.
pub(super) fn hash_with_stored_params(stored: &str, password: &[u8]) -> Result<String, UnusableHash> {
    let settings = stored.get(..3 + 1 + SALT_LENGTH).ok_or(UnusableHash::Malformed)?;
    let salt = settings.get(4..).ok_or(UnusableHash::Malformed)?;
    if stored.len() != settings.len() + CHECKSUM_LENGTH {
        return Err(UnusableHash::Malformed);
    }
    let exponent =
        settings.as_bytes().get(3).copied().and_then(crypt64::value).ok_or(UnusableHash::Malformed)?;
    if exponent < *EXPONENTS.start() {
        return Err(UnusableHash::Malformed);
    }
    if exponent > *EXPONENTS.end() {
        return Err(UnusableHash::TooManyRounds);
    }
    let mut digest = Md5::new().chain_update(salt).chain_update(password).finalize();
    for _ in 0..1_u32 << exponent {
        digest = Md5::new().chain_update(digest).chain_update(password).finalize();
    }
    let mut text = settings.to_owned();
    crypt64::push_permuted(&mut text, &digest, &DIGEST_ORDER);
    Ok(text)
}
