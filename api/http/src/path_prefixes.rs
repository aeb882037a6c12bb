//! Path prefixes that change how a request is authenticated and limited.

/// The prefix of the privacyIDEA API.
pub const PRIVACYIDEA_PREFIX: &str = "/privacyidea/";
