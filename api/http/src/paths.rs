//! Path prefixes that change how a request is authenticated and limited.

/// How the paths for privacyIDEA's plug-ins begin.
pub(crate) const PRIVACYIDEA: &str = "/privacyidea/";
