//! Writes that many requests share: settings, existing tokens, ids of challenges.

pub(crate) mod quota;
pub(crate) mod secrets;
pub mod sessions;
pub(crate) mod settings;
pub(crate) mod tokens;
pub(crate) mod transaction_id;
