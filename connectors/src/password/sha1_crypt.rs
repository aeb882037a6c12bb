//! sha1-crypt (`$sha1$rounds$salt$checksum`), as used by NetBSD: iterated HMAC-SHA-1.

use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;

use super::{UnusableHash, crypt64, parse_rounds, split_salt};

pub(super) const MARKER: &str = "$sha1$";

const SALT_MAX: usize = 64;
const CHECKSUM_LENGTH: usize = 28;
/// The first byte appears again at the end, to fill the last group.
const DIGEST_ORDER: [usize; 21] = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 0];

/// Returns the round count and the salt.
pub(super) fn parse(rest: &str) -> Result<(u32, &str), UnusableHash> {
    let (rounds, rest) = rest.split_once('$').ok_or(UnusableHash::Malformed)?;
    Ok((parse_rounds(rounds)?, split_salt(rest, SALT_MAX, CHECKSUM_LENGTH)?.0))
}

/// Hashes `password` with the rounds and salt from `rest`, the part of a stored hash after the marker.
pub(super) fn hash_with_stored_params(rest: &str, password: &[u8]) -> Result<String, UnusableHash> {
    let (rounds, salt) = parse(rest)?;
    let mac = Hmac::<Sha1>::new_from_slice(password).map_err(|_| UnusableHash::Malformed)?;
    let mut digest = mac.clone().chain_update(format!("{salt}{MARKER}{rounds}")).finalize().into_bytes();
    for _ in 1..rounds {
        digest = mac.clone().chain_update(digest).finalize().into_bytes();
    }
    let mut text = format!("{MARKER}{rounds}${salt}$");
    crypt64::push_permuted(&mut text, &digest, &DIGEST_ORDER);
    Ok(text)
}
