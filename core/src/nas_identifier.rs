//! The NAS-Identifier, with which a gateway names itself or one of its services.

use sha2::{Digest as _, Sha256};

use crate::algo::radius::VALUE_MAX;

/// A NAS-Identifier for comparisons, which ignore case. It is a hash so that policy subjects can be `Copy`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NasKey([u8; 32]);

impl NasKey {
    #[must_use]
    pub fn of(identifier: &str) -> Self {
        Self(Sha256::digest(identifier.trim().to_lowercase()).into())
    }
}

/// Returns true if an administrator may configure this identifier. `*` is rejected because it looks like a wildcard.
pub(crate) fn is_valid_nas_identifier(text: &str) -> bool {
    (1..=VALUE_MAX).contains(&text.trim().len()) && !text.contains(|c: char| c.is_control() || c == '*')
}
