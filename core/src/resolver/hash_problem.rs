//! Password hashes in a resolver that cannot be verified, so that even the correct password is rejected.

use crate::algo::foreign_hash::InvalidHash;

/// The reason a stored hash cannot be checked. The `Display` text is logged and never contains the hash.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum UnusableHash {
    /// `x` or `*`: the hash is kept in a shadow file, which is not supported.
    #[error("shadow passwords are not supported")]
    Shadowed,
    #[error("unsupported hash scheme")]
    UnsupportedScheme,
    /// The prefix is known, but the rest is malformed.
    #[error("malformed password hash")]
    Malformed,
    /// The hash would take too much time or memory.
    #[error("hash cost outside the supported range")]
    TooManyRounds,
}

impl From<InvalidHash> for UnusableHash {
    fn from(error: InvalidHash) -> Self {
        match error {
            InvalidHash::UnsupportedScheme => Self::UnsupportedScheme,
            InvalidHash::Malformed | InvalidHash::TooLong => Self::Malformed,
            InvalidHash::Cost => Self::TooManyRounds,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
#[error("{reason} ({scheme})")]
pub struct HashProblem {
    pub reason: UnusableHash,
    /// A name from a fixed list, never a part of the stored value, which may be a plaintext password.
    pub scheme: &'static str,
}

/// The users of a resolver whose hash has a [`HashProblem`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UnverifiablePasswords {
    pub count: u64,
    /// At most [`Self::LOGINS_MAX`] of them.
    pub logins: Vec<String>,
}

impl UnverifiablePasswords {
    pub const LOGINS_MAX: usize = 1000;
}
