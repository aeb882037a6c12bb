//! md5-crypt (`$1$salt$checksum`), as used by FreeBSD 2 and glibc.

use md5::{Digest, Md5};

use super::{UnusableHash, crypt64, split_salt};

pub(super) const MARKER: &str = "$1$";

const SALT_MAX: usize = 8;
const CHECKSUM_LENGTH: usize = 22;
const ROUNDS: u32 = 1000;
const DIGEST_ORDER: [usize; 16] = [0, 6, 12, 1, 7, 13, 2, 8, 14, 3, 9, 15, 4, 10, 5, 11];

/// Returns the salt.
pub(super) fn parse(rest: &str) -> Result<&str, UnusableHash> {
    Ok(split_salt(rest, SALT_MAX, CHECKSUM_LENGTH)?.0)
}

/// Hashes `password` with the salt from `rest`, the part of a stored hash after the marker.
pub(super) fn hash_with_stored_params(rest: &str, password: &[u8]) -> Result<String, UnusableHash> {
    let salt = parse(rest)?;
    let mut digest = first_digest(password, salt.as_bytes());
    for round in 0..ROUNDS {
        let (first, last) =
            if round % 2 == 1 { (password, digest.as_slice()) } else { (digest.as_slice(), password) };
        let mut hasher = Md5::new().chain_update(first);
        if round % 3 != 0 {
            hasher.update(salt);
        }
        if round % 7 != 0 {
            hasher.update(password);
        }
        digest = hasher.chain_update(last).finalize().into();
    }
    let mut text = format!("{MARKER}{salt}$");
    crypt64::push_permuted(&mut text, &digest, &DIGEST_ORDER);
    Ok(text)
}

/// Computes the input to the first round.
fn first_digest(password: &[u8], salt: &[u8]) -> [u8; 16] {
    let alternate: [u8; 16] =
        Md5::new().chain_update(password).chain_update(salt).chain_update(password).finalize().into();
    let mut hasher = Md5::new().chain_update(password).chain_update(MARKER).chain_update(salt);
    for chunk in password.chunks(alternate.len()) {
        hasher.update(alternate.get(..chunk.len()).unwrap_or_default());
    }
    // For each bit of the length, lowest first, add NUL if the bit is set and the password's first byte if not.
    let mut length = password.len();
    while length > 0 {
        if length & 1 == 1 {
            hasher.update([0]);
        } else {
            hasher.update(password.get(..1).unwrap_or_default());
        }
        length >>= 1;
    }
    hasher.finalize().into()
}
