//! Single-use codes issued by another system, in the format that a `tan` token encrypts and stores as its seed.
//!
//! After a header, each line is `salt:hex(SHA-256(code ‖ salt))`. This is how privacyIDEA stores TANs; their plaintext
//! is not available.

use std::collections::BTreeSet;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::secret::{SecretText, constant_time_eq};

const HEADER: &str = "code-list-1\n";
/// Maximum number of codes, chosen so that a list fits within the size limit of a seed.
pub const CODES_MAX: usize = 200;

fn digest(code: &str, salt: &str) -> String {
    HEXLOWER.encode(&Sha256::new().chain_update(code).chain_update(salt).finalize())
}

/// Builds a list from `salt:digest` entries.
pub fn from_entries(entries: impl Iterator<Item = String>) -> SecretText {
    let lines: BTreeSet<String> = entries.map(|entry| entry + "\n").collect();
    SecretText::new(lines.iter().fold(HEADER.to_owned(), |list, line| list + line))
}

/// Builds a list from plaintext codes. The entries are not salted, so that a repeated import can recognize each code.
pub(crate) fn from_codes(codes: impl Iterator<Item = impl AsRef<str>>) -> SecretText {
    from_entries(codes.map(|code| format!(":{}", digest(code.as_ref(), ""))))
}

/// Returns the entries, or `None` if `seed` is not a valid list.
#[must_use]
pub fn entries(seed: &[u8]) -> Option<Vec<&str>> {
    let lines = std::str::from_utf8(seed).ok()?.strip_prefix(HEADER)?.lines();
    let entries: Vec<&str> = lines.take(CODES_MAX + 1).collect();
    let is_valid = |entry: &&str| entry.split_once(':').is_some_and(|(_, digest)| digest.len() == 64);
    (entries.len() <= CODES_MAX && entries.iter().all(is_valid)).then_some(entries)
}

#[must_use]
pub fn salt(entry: &str) -> &str {
    entry.split_once(':').map_or("", |(salt, _)| salt)
}

pub(crate) fn matches(entry: &str, code: &str) -> bool {
    entry
        .split_once(':')
        .is_some_and(|(salt, stored)| constant_time_eq(digest(code, salt).as_bytes(), stored.as_bytes()))
}
