//! ASCII-only JSON string encoding that matches Python's `json.dumps`, which LinOTP uses.

use std::borrow::Cow;
use std::fmt::Write;

/// Escapes DEL and all non-ASCII characters, which Python escapes but `serde_json` does not.
#[must_use]
pub fn escape_non_ascii(text: &str) -> Cow<'_, str> {
    if text.bytes().all(|byte| byte <= b'~') {
        return text.into();
    }
    let mut escaped = String::with_capacity(text.len());
    for unit in text.encode_utf16() {
        if let Ok(byte @ ..=b'~') = u8::try_from(unit) {
            escaped.push(byte.into());
        } else {
            // Writing to a string cannot fail.
            let _ = write!(escaped, "\\u{unit:04x}");
        }
    }
    escaped.into()
}

/// Encodes `text` as a JSON string.
pub(crate) fn quoted(text: &str) -> String {
    escape_non_ascii(&serde_json::to_string(text).unwrap_or_default()).into_owned()
}
