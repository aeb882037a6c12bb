//! Adapts names that Tessera does not allow. The result depends only on the old name, so repeated runs agree.

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

const RESOLVER_NAME_CHARS_MIN: usize = 4;

pub(crate) fn resolver_name(old: &str) -> String {
    sanitize(old, "_-", RESOLVER_NAME_CHARS_MIN)
}

pub(crate) fn policy_name(old: &str) -> String {
    sanitize(old, "_", 1)
}

/// Replaces unsupported characters and appends a hash if the name changed or is too short, so that `a.b` and `a_b` stay
/// distinct.
fn sanitize(old: &str, punctuation: &str, length_min: usize) -> String {
    let name = old.replace(|c: char| !c.is_ascii_alphanumeric() && !punctuation.contains(c), "_");
    if name == old && name.len() >= length_min {
        return name;
    }
    format!("{name}_{:.6}", HEXLOWER.encode(&Sha256::digest(old)))
}

/// Splits a comma-separated list.
pub(crate) fn split_list(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty())
}
