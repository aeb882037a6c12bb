//! The RADIUS NAS-Identifier attribute, which a RADIUS client sends to identify itself or one of its services.

use sha2::{Digest as _, Sha256};

use crate::algo::radius::VALUE_MAX;

/// A hash of a NAS-Identifier, used for case-insensitive comparisons. A hash is used instead of a string so that policy
/// subjects can be `Copy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NasKey([u8; 32]);

impl NasKey {
    #[must_use]
    pub fn new(identifier: &str) -> Self {
        Self(Sha256::digest(identifier.trim().to_lowercase()).into())
    }
}

/// Returns true if an administrator may configure this identifier. `*` is rejected because it looks like a wildcard.
pub(crate) fn is_valid_nas_identifier(text: &str) -> bool {
    (1..=VALUE_MAX).contains(&text.trim().len()) && !text.contains(|c: char| c.is_control() || c == '*')
}
