//! How a token comes to be, whether an administrator, its owner or a login enrolls it. These rules check no permissions.

pub mod draft;
pub(crate) mod key_counters;
pub mod link;
pub(crate) mod passkey_standing;
pub(crate) mod pending;
pub(crate) mod policies;
