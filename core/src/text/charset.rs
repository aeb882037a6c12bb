//! Character encoding detection and decoding for requests and uploaded files.

use encoding_rs::Encoding;
use zeroize::Zeroizing;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EncodingError {
    #[error(
        "line {0} is not valid UTF-8; save the file as UTF-8 or specify its encoding, for example \
         encoding=windows-1252 (--encoding windows-1252) for Windows ANSI"
    )]
    NotUtf8(usize),
    /// The content does not match the declared encoding.
    #[error("the file is not valid {0}")]
    Mismatch(&'static str),
    #[error(
        "unknown encoding '{0}'; supported encodings include utf-8, utf-16, windows-1252, iso-8859-15 and macintosh"
    )]
    Unknown(String),
}

/// Decodes UTF-8, falling back to Windows-1252. Clients that claim to send Latin-1 send Windows-1252 in practice.
#[must_use]
pub fn decode_utf8_or_windows_1252(bytes: &[u8]) -> String {
    if let Ok(text) = str::from_utf8(bytes) {
        return text.to_owned();
    }
    let mut decoder = encoding_rs::WINDOWS_1252.new_decoder_without_bom_handling();
    // Reserve the worst-case capacity up front, because reallocating would leave copies of secrets in memory.
    let mut text = String::with_capacity(decoder.max_utf8_buffer_length(bytes.len()).unwrap_or(0));
    // This cannot fail: there is enough room, and every byte is a character.
    let _ = decoder.decode_to_string(bytes, &mut text, true);
    text
}

/// Decodes a file as UTF-8 or UTF-16, or else in the encoding given by `label` or the XML declaration.
///
/// `label` is a WHATWG encoding label, or empty if unspecified. Other encodings are never guessed, because any file
/// would decode as Windows-1252, possibly with the wrong characters.
pub fn decode_text(file: Vec<u8>, label: &str) -> Result<String, EncodingError> {
    if let Some(text) = decode_utf16(&file) {
        return text.ok_or(EncodingError::Mismatch("UTF-16"));
    }
    // Try UTF-8 regardless of the label, since text in other encodings rarely happens to be valid UTF-8.
    let file = match String::from_utf8(file) {
        Ok(text) => return Ok(text),
        Err(problem) => Zeroizing::new(problem.into_bytes()),
    };
    let label = if label.trim().is_empty() { declared_encoding(&file) } else { Some(label.trim()) };
    let Some(label) = label.filter(|label| !label.eq_ignore_ascii_case("utf-8")) else {
        let valid = std::str::from_utf8(&file).map_or_else(|problem| problem.valid_up_to(), str::len);
        let before = file.get(..valid).unwrap_or_default();
        return Err(EncodingError::NotUtf8(1 + before.iter().filter(|byte| **byte == b'\n').count()));
    };
    let encoding = Encoding::for_label(label.as_bytes())
        .ok_or_else(|| EncodingError::Unknown(label.chars().take(40).collect()))?;
    let text = encoding.decode_without_bom_handling_and_without_replacement(&file);
    text.map(std::borrow::Cow::into_owned).ok_or(EncodingError::Mismatch(encoding.name()))
}

/// Returns `None` if the file is not UTF-16, and `Some(None)` if it is malformed UTF-16.
fn decode_utf16(file: &[u8]) -> Option<Option<String>> {
    let units = |bytes: &[u8], unit: fn([u8; 2]) -> u16| {
        let (pairs, rest) = bytes.as_chunks::<2>();
        let units: Zeroizing<Vec<u16>> = Zeroizing::new(pairs.iter().map(|pair| unit(*pair)).collect());
        String::from_utf16(&units).ok().filter(|_| rest.is_empty())
    };
    match file {
        [0xff, 0xfe, text @ ..] => Some(units(text, u16::from_le_bytes)),
        [0xfe, 0xff, text @ ..] => Some(units(text, u16::from_be_bytes)),
        // Without a BOM, assume that the first character is ASCII. Its zero byte then reveals the byte order.
        [first, 0, ..] if *first != 0 => Some(units(file, u16::from_le_bytes)),
        [0, second, ..] if *second != 0 => Some(units(file, u16::from_be_bytes)),
        _ => None,
    }
}

/// Returns the encoding from an XML declaration (XML 1.0, section 4.3.3).
fn declared_encoding(file: &[u8]) -> Option<&str> {
    let start = file.strip_prefix(b"<?xml")?;
    let end = start.iter().position(|byte| *byte == b'>')?;
    let declaration = std::str::from_utf8(start.get(..end)?).ok()?;
    let (_, value) = declaration.split_once("encoding")?;
    let value = value.trim_start().strip_prefix('=')?.trim_start();
    let quote = value.chars().next().filter(|quote| matches!(quote, '"' | '\''))?;
    value.get(1..)?.split(quote).next()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "A1,Müller\nA2,Größe\n";

    fn encode(text: &str, encoding: &'static Encoding) -> Vec<u8> {
        encoding.encode(text).0.into_owned()
    }

    #[test]
    fn detects_utf8_and_utf16() {
        let with_bom = format!("\u{feff}{TEXT}");
        let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(bytes).collect()
        };
        for file in [
            TEXT.as_bytes().to_vec(),
            utf16(TEXT, u16::to_le_bytes),
            utf16(TEXT, u16::to_be_bytes),
            utf16(&with_bom, u16::to_le_bytes),
            utf16(&with_bom, u16::to_be_bytes),
        ] {
            assert_eq!(decode_text(file.clone(), "").as_deref(), Ok(TEXT));
            assert_eq!(
                decode_text(file, "windows-1252").as_deref(),
                Ok(TEXT),
                "the detected encoding takes precedence"
            );
        }
        assert_eq!(decode_text(with_bom.clone().into_bytes(), ""), Ok(with_bom));
        assert_eq!(decode_text(Vec::new(), ""), Ok(String::new()));
        assert_eq!(decode_text(vec![0xff, 0xfe, b'a'], ""), Err(EncodingError::Mismatch("UTF-16")));
    }

    /// `ü` is 0xfc in Windows-1252 and 0x9f in Mac Roman, according to the Unicode Consortium's tables.
    #[test]
    fn legacy_encodings_require_label() {
        let ansi = b"A1,M\xfcller\n".to_vec();
        assert_eq!(decode_text(b"A1\nA2,M\xfcller\n".to_vec(), ""), Err(EncodingError::NotUtf8(2)));
        for name in ["windows-1252", "ISO-8859-1", " latin1 "] {
            assert_eq!(decode_text(ansi.clone(), name).as_deref(), Ok("A1,Müller\n"), "{name}");
        }
        assert_eq!(decode_text(b"M\x9fller".to_vec(), "macintosh").as_deref(), Ok("Müller"));
        assert_eq!(decode_text(ansi.clone(), "utf-8"), Err(EncodingError::NotUtf8(1)));
        assert_eq!(decode_text(ansi, "klingon"), Err(EncodingError::Unknown("klingon".to_owned())));
        assert_eq!(decode_text(b"\xff\xff".to_vec(), "shift_jis"), Err(EncodingError::Mismatch("Shift_JIS")));
    }

    #[test]
    fn uses_xml_encoding_declaration() {
        for (declaration, encoding) in [
            ("version=\"1.0\" encoding=\"ISO-8859-15\"?", encoding_rs::ISO_8859_15),
            ("version='1.0' encoding = 'windows-1252' ?", encoding_rs::WINDOWS_1252),
        ] {
            let text = format!("<?xml {declaration}>\n<a>Größe</a>");
            assert_eq!(decode_text(encode(&text, encoding), ""), Ok(text));
        }
        let undeclared = encode("<?xml version=\"1.0\"?>\n<a>Größe</a>", encoding_rs::WINDOWS_1252);
        assert_eq!(decode_text(undeclared, ""), Err(EncodingError::NotUtf8(2)));
    }
}
