//! Facts about the old server that may be needed to translate any of its rows.

use std::collections::BTreeMap;

use zeroize::Zeroizing;

use crate::keys::Keys;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Product {
    LinOtp,
    /// Includes the fork eduMFA.
    PrivacyIdea,
}

pub(crate) struct Installation {
    pub(crate) product: Product,
    pub(crate) keys: Keys,
    /// The decrypted configuration table. The keys have no `linotp.` prefix.
    pub(crate) config: BTreeMap<String, Zeroizing<String>>,
}

impl Installation {
    pub(crate) fn setting(&self, key: &str) -> Option<&str> {
        self.config.get(key).map(|value| value.as_str())
    }

    /// Returns the entries whose keys start with `prefix`, without that prefix.
    pub(crate) fn settings_under<'a>(&'a self, prefix: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
        self.config.iter().filter_map(move |(key, value)| Some((key.strip_prefix(prefix)?, value.as_str())))
    }
}
