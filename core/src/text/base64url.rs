//! Unpadded URL-safe base64 (RFC 4648 section 5), as used by browsers and apps.

use data_encoding::BASE64URL_NOPAD;

#[must_use]
pub fn encode(bytes: &[u8]) -> String {
    BASE64URL_NOPAD.encode(bytes)
}

/// Decodes leniently: some senders add padding or use the standard alphabet, and form decoding turns `+` into a space.
#[must_use]
pub fn decode(text: &str) -> Option<Vec<u8>> {
    let text = text.trim_matches(['\r', '\n', '\t']).trim_end_matches('=');
    let plain = text.replace(['+', ' '], "-").replace('/', "_");
    BASE64URL_NOPAD.decode(plain.as_bytes()).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn decodes_all_variants() {
        let bytes = [0xfb, 0xff, 0xfe, 0x01];
        assert_eq!(encode(&bytes), "-__-AQ");
        for text in ["-__-AQ", "-__-AQ==", "+//+AQ==", " // AQ", "-__-AQ\r\n"] {
            assert_eq!(decode(text).as_deref(), Some(&bytes[..]), "{text:?}");
        }
        for text in ["-__-A", "ü", "-__-AQ.", "-__\n-AQ"] {
            assert_eq!(decode(text), None, "{text:?}");
        }
        assert_eq!(decode("").as_deref(), Some(&[][..]));
    }
}
