//! Hashes from MySQL's `PASSWORD()` (`*` and 40 hex digits) and `OLD_PASSWORD()` (16 hex digits).

use data_encoding::HEXUPPER;
use sha1::{Digest, Sha1};

use super::is_hex;

pub(super) fn recognizes(stored: &str) -> bool {
    stored.strip_prefix('*').is_some_and(|rest| is_hex(rest, 40)) || is_hex(stored, 16)
}

/// Hashes `password` with the same scheme as `stored`, as upper-case hex. Returns `None` for an unknown scheme.
pub(super) fn hash_with_stored_scheme(stored: &str, password: &[u8]) -> Option<String> {
    if stored.strip_prefix('*').is_some_and(|rest| is_hex(rest, 40)) {
        return Some(format!("*{}", HEXUPPER.encode(&Sha1::digest(Sha1::digest(password)))));
    }
    is_hex(stored, 16).then(|| old_password(password))
}

/// Computes the pre-4.1 hash: two sums modulo 2^32 over the characters, ignoring spaces and tabs.
fn old_password(password: &[u8]) -> String {
    let (mut first, mut second, mut add) = (1_345_345_333_u32, 0x1234_5671_u32, 7_u32);
    for byte in password.iter().filter(|byte| !matches!(byte, b' ' | b'\t')) {
        let byte = u32::from(*byte);
        first ^= (first & 63).wrapping_add(add).wrapping_mul(byte).wrapping_add(first << 8);
        second = second.wrapping_add((second << 8) ^ first);
        add = add.wrapping_add(byte);
    }
    format!("{:08X}{:08X}", first & 0x7fff_ffff, second & 0x7fff_ffff)
}
