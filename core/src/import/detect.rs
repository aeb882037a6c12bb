//! Detects the format of a token file from its content.

use super::format::Format;
use super::xml_reader::Document;
use super::{ParsedTokens, Row, dpw, oath_csv, yubikey_csv};
use crate::facts::Random;
use crate::seed::key_bytes;

const SAMPLE_BYTES: usize = 64 * 1024;

/// Detects a file's format.
///
/// XML and eToken files contain recognizable markers. For CSV, the parser that finds the most usable tokens wins. The
/// daily password format matches any line with two words, so it is tried last.
#[must_use]
pub fn detect_format(text: &str) -> Option<Format> {
    let text = text.trim_start_matches('\u{feff}').trim_start();
    if text.starts_with('<') {
        return detect_xml_format(text);
    }
    let text = sample(text);
    if text.contains("sccAuthenticatorId") {
        return Some(Format::EToken);
    }
    let mut random = Random::new(&[0; 32]);
    let candidates = [
        (Format::OathCsv, oath_csv::parse(text)),
        (Format::YubikeyCsv, yubikey_csv::parse(text, &mut random)),
    ];
    let mut best = (None, 0);
    for (format, parsed) in candidates {
        let count = parsed.map_or(0, |parsed| count_usable(&parsed));
        if count > best.1 {
            best = (Some(format), count);
        }
    }
    let is_dpw = || dpw::parse(text).is_ok_and(|parsed| !parsed.rows.is_empty());
    best.0.or_else(|| is_dpw().then_some(Format::Dpw))
}

/// Returns the complete lines within the first `SAMPLE_BYTES`.
fn sample(text: &str) -> &str {
    let Some(bytes) = text.as_bytes().get(..SAMPLE_BYTES) else { return text };
    let end = bytes.iter().rposition(|byte| *byte == b'\n');
    end.and_then(|end| text.get(..end)).unwrap_or_default()
}

fn detect_xml_format(text: &str) -> Option<Format> {
    let mut document = Document::open(text).ok()?;
    if document.root == "Tokens" {
        return Some(Format::SafeNet);
    }
    if !document.root.eq_ignore_ascii_case("KeyContainer") {
        return None;
    }
    // Encryption keys may precede the tokens.
    while let Ok(Some(element)) = document.next_child() {
        match element.name.as_str() {
            "Device" => return Some(Format::Feitian),
            "KeyPackage" => return Some(Format::Pskc),
            _ => {}
        }
    }
    Some(Format::Pskc)
}

/// Counts the tokens with a valid seed.
fn count_usable(parsed: &ParsedTokens) -> usize {
    let is_usable = |row: &&Row| key_bytes(row.token.seed.expose().as_bytes()).is_ok();
    parsed.rows.iter().filter(is_usable).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Excerpts from vendor files. The CSV samples come from the LinOTP manual and Yubico's tools.
    #[test]
    fn detects_format_from_content() {
        let (key, base32) = ("3132333435363738393031323334353637383930", "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ");
        for (text, expected) in [
            (format!("# serial, key\nFT1, {key}, hotp, 6\nFT2, {key}, totp, 8, 30, sha1\n"), Some(Format::OathCsv)),
            (format!("upn;serial number;secret key;time interval\na@b.c;1;{base32};30\n"), Some(Format::OathCsv)),
            (
                "Yubico OTP,12/11/2013 11:10,1,ecebeeejedecebeg,4092429ab9f5,00112233445566778899aabbccddeeff,,,0,0\n"
                    .to_owned(),
                Some(Format::YubikeyCsv),
            ),
            (
                "508326,vvbbnlcdhbfi,b95c1a2c03d4,00112233445566778899aabbccddeeff,000000000000,2012-01-24T20:10:00,\n"
                    .to_owned(),
                Some(Format::YubikeyCsv),
            ),
            ("DPW0001 my-secret\nDPW0002 another\n".to_owned(), Some(Format::Dpw)),
            ("dn: sccAuthenticatorId=F8\nsccAuthenticatorId: F8\n".to_owned(), Some(Format::EToken)),
            ("\u{feff}<?xml version=\"1.0\"?>\n<Tokens><Token/></Tokens>".to_owned(), Some(Format::SafeNet)),
            (
                "<pskc:KeyContainer><pskc:EncryptionKey/><pskc:KeyPackage/></pskc:KeyContainer>".to_owned(),
                Some(Format::Pskc),
            ),
            ("<KeyContainer><Device/></KeyContainer>".to_owned(), Some(Format::Feitian)),
            ("<html><body/></html>".to_owned(), None),
            ("<broken".to_owned(), None),
            ("hello\n".to_owned(), None),
            (String::new(), None),
        ] {
            assert_eq!(detect_format(&text), expected, "{text}");
        }
    }

    #[test]
    fn only_the_start_of_a_long_file_is_sampled() {
        let line = "DPW0001 geheimnis-\u{fc}\n";
        assert_eq!(detect_format(&line.repeat(2 * SAMPLE_BYTES / line.len())), Some(Format::Dpw));
        assert_eq!(detect_format(&"x".repeat(2 * SAMPLE_BYTES)), None);
    }
}
