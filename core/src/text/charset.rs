//! Decodes the text of requests and uploaded files.

use std::borrow::Cow;

use encoding_rs::{Encoding, UTF_8};
use tessera_texts::{Text, text};
use zeroize::Zeroizing;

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

/// Decodes a file in the encoding that its byte order mark, `label` or its XML declaration names, or else as UTF-8.
///
/// `label` is a WHATWG encoding label, or empty. The result has no byte order mark.
pub fn decode_text(file: Vec<u8>, label: &str) -> Result<String, Text> {
    let mut file = Zeroizing::new(file);
    let named = match label.trim() {
        "" => declared_encoding(&file).unwrap_or(UTF_8),
        label => Encoding::for_label(label.as_bytes())
            .ok_or_else(|| text!(error_unknown_encoding_name_supported, name = format!("{label:.40}")))?,
    };
    let (text, encoding, is_malformed) = named.decode(&file);
    let mismatch = || text!(error_file_not_valid_encoding, encoding = encoding.name());
    if is_malformed && encoding == UTF_8 {
        let valid = file.iter().take(Encoding::utf8_valid_up_to(&file));
        let line = 1 + valid.filter(|byte| **byte == b'\n').count();
        return Err(text!(error_line_line_not_valid, line));
    } else if is_malformed {
        return Err(mismatch());
    } else if text.contains('\0') {
        return Err(text!(error_file_contains_nul_characters));
    }
    let mark = match text {
        Cow::Owned(text) => return Ok(text),
        Cow::Borrowed(text) => file.len() - text.len(),
    };
    // A file may have 256 MiB, so its memory is reused.
    file.drain(..mark);
    String::from_utf8(std::mem::take(&mut *file)).map_err(|_| mismatch())
}

/// Returns the encoding from an XML declaration (XML 1.0, section 4.3.3).
fn declared_encoding(file: &[u8]) -> Option<&'static Encoding> {
    let start = file.strip_prefix(b"<?xml")?;
    let end = start.iter().position(|byte| *byte == b'>')?;
    let declaration = std::str::from_utf8(start.get(..end)?).ok()?;
    let label = declaration.split_once("encoding")?.1.split(['"', '\'']).nth(1)?;
    // .NET declares UTF-16 in files that it saves as UTF-8. In real UTF-16, the declaration would not be ASCII.
    Encoding::for_label(label.as_bytes()).map(Encoding::output_encoding)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "A1,Müller\nA2,Größe\n";

    fn encode(text: &str, encoding: &'static Encoding) -> Vec<u8> {
        encoding.encode(text).0.into_owned()
    }

    #[test]
    fn a_byte_order_mark_names_the_encoding() {
        let with_bom = format!("\u{feff}{TEXT}");
        let utf16 = |text: &str, bytes: fn(u16) -> [u8; 2]| -> Vec<u8> {
            text.encode_utf16().flat_map(bytes).collect()
        };
        for file in [
            with_bom.clone().into_bytes(),
            utf16(&with_bom, u16::to_le_bytes),
            utf16(&with_bom, u16::to_be_bytes),
        ] {
            for label in ["", "windows-1252"] {
                assert_eq!(decode_text(file.clone(), label).as_deref(), Ok(TEXT));
            }
        }
        assert_eq!(decode_text(TEXT.into(), "").as_deref(), Ok(TEXT));
        assert_eq!(
            decode_text(utf16("A1", u16::to_le_bytes), ""),
            Err(text!(error_file_contains_nul_characters))
        );
        assert_eq!(decode_text(utf16(TEXT, u16::to_le_bytes), "utf-16le").as_deref(), Ok(TEXT));
        assert_eq!(decode_text(Vec::new(), ""), Ok(String::new()));
        assert_eq!(
            decode_text(vec![0xff, 0xfe, b'a'], ""),
            Err(text!(error_file_not_valid_encoding, encoding = "UTF-16LE"))
        );
    }

    /// `ü` is 0xfc in Windows-1252 and 0x9f in Mac Roman, according to the Unicode Consortium's tables.
    #[test]
    fn legacy_encodings_require_label() {
        let ansi = b"A1,M\xfcller\n".to_vec();
        assert_eq!(
            decode_text(b"A1\nA2,M\xfcller\n".to_vec(), ""),
            Err(text!(error_line_line_not_valid, line = 2))
        );
        for name in ["windows-1252", "ISO-8859-1", " latin1 "] {
            assert_eq!(decode_text(ansi.clone(), name).as_deref(), Ok("A1,Müller\n"), "{name}");
        }
        assert_eq!(decode_text(b"M\x9fller".to_vec(), "macintosh").as_deref(), Ok("Müller"));
        assert_eq!(decode_text(ansi.clone(), "utf-8"), Err(text!(error_line_line_not_valid, line = 1)));
        assert_eq!(
            decode_text(ansi, "klingon"),
            Err(text!(error_unknown_encoding_name_supported, name = "klingon"))
        );
        assert_eq!(
            decode_text(b"\xff\xff".to_vec(), "shift_jis"),
            Err(text!(error_file_not_valid_encoding, encoding = "Shift_JIS"))
        );
    }

    #[test]
    fn uses_xml_encoding_declaration() {
        for (declaration, encoding) in [
            ("version=\"1.0\" encoding=\"ISO-8859-15\"?", encoding_rs::ISO_8859_15),
            ("version='1.0' encoding = 'windows-1252' ?", encoding_rs::WINDOWS_1252),
            ("version='1.0' encoding='utf-16'?", UTF_8),
        ] {
            let text = format!("<?xml {declaration}>\n<a>Größe</a>");
            assert_eq!(decode_text(encode(&text, encoding), ""), Ok(text));
        }
        let undeclared = encode("<?xml version=\"1.0\"?>\n<a>Größe</a>", encoding_rs::WINDOWS_1252);
        assert_eq!(decode_text(undeclared, ""), Err(text!(error_line_line_not_valid, line = 2)));
    }
}
