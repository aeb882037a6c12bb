//! A token as the old server stores it, after decryption.

use std::collections::BTreeMap;

use serde_json::Value;
use zeroize::Zeroizing;

/// Has no `Debug`, because most fields can hold secrets.
pub(crate) struct SourceToken {
    /// The old server's name for the type, in lower case.
    pub(crate) token_type: String,
    /// The secret as it was enrolled. For most types this is hexadecimal text.
    pub(crate) secret: Zeroizing<Vec<u8>>,
    /// The counter column, unchanged.
    pub(crate) counter: u64,
    /// Token information under the old server's keys. Values that privacyIDEA encrypts are decrypted.
    pub(crate) info: BTreeMap<String, Value>,
}

impl SourceToken {
    /// Returns an entry of the token information as a string, unless it is missing, null or empty.
    pub(crate) fn info(&self, key: &str) -> Option<String> {
        let value = self.info.get(key).filter(|value| !value.is_null())?;
        Some(value.as_str().map_or_else(|| value.to_string(), str::to_owned)).filter(|text| !text.is_empty())
    }
}
