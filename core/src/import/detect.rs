//! Detects the format of a token file from its content.

use super::duo_csv::{self, TokenModel};
use super::format::{Format, Options, read};
use super::table::{Table, TableOptions};
use super::xml_reader::Document;
use super::{
    ImportError, ImportProblem, ParsedTokens, Row, dpw, google_authenticator, numbered_lines, oath_csv,
    otpauth, pam_oath, privacyidea_csv, strip_banner, yubikey_csv,
};
use crate::algo::seed::key_bytes;
use crate::secret::random::Random;

const SAMPLE_BYTES: usize = 64 * 1024;

/// Strings that identify unsupported export formats, each with advice for the user.
const UNSUPPORTED_EXPORTS: [(&str, &str); 4] = [
    ("otpauth-migration://", "this is a Google Authenticator transfer code; convert it to otpauth:// URIs"),
    (
        "authentik_stages_authenticator",
        "this appears to be an authentik export; convert it to otpauth:// URIs",
    ),
    ("multiotp-database-format", "this appears to be a multiOTP user file; export otpauth:// URIs instead"),
    ("\n  otpkey: ", "this appears to be a privacyIDEA YAML export; use its PSKC export or tessera migrate"),
];

/// Returns advice if the file is a known export that cannot be imported.
#[must_use]
pub fn unsupported_export(text: &str) -> Option<&'static str> {
    let start = text.get(..text.floor_char_boundary(SAMPLE_BYTES))?;
    UNSUPPORTED_EXPORTS.into_iter().find(|(marker, _)| start.contains(marker)).map(|(_, advice)| advice)
}

/// Like [`read`], but fails if the file has no tokens, unless the options allow that. If the file appears to be in
/// another format, the error names that format.
pub fn read_or_suggest_format(
    format: Format,
    text: &str,
    options: &Options,
    random: &mut Random,
) -> Result<ParsedTokens, ImportError> {
    let result = read(format, text, options, random);
    // Format detection does not know these options.
    if result.is_err() && (options.table.columns.has_fields() || options.table.delimiter.is_some()) {
        return result;
    }
    let Some(problem) = find_problem(format, text, result.as_ref().ok()) else { return result };
    match result {
        Ok(mut parsed) if options.allows_empty && parsed.rows.is_empty() => {
            parsed.notes.why_empty = Some(problem);
            Ok(parsed)
        }
        Ok(_) | Err(_) => Err(problem),
    }
}

fn find_problem(format: Format, text: &str, parsed: Option<&ParsedTokens>) -> Option<ImportError> {
    // Almost any text parses as a list of daily passwords, so for that format, finding rows does not confirm the
    // format.
    if format != Format::Dpw && parsed.is_some_and(|parsed| parsed.rows.iter().any(has_valid_seed)) {
        return None;
    }
    match (format, detect_format(text)) {
        (_, None | Some(Format::Dpw)) | (Format::Dpw, Some(Format::OathCsv)) => {}
        (_, Some(likely)) if likely == format => {}
        (_, Some(likely)) => return Some(ImportError::new(1, ImportProblem::WrongFormat(likely.name()))),
    }
    if let Some(advice) = unsupported_export(text) {
        return Some(ImportError::new(1, advice));
    }
    let parsed = parsed.filter(|parsed| parsed.rows.is_empty())?;
    Some(match (parsed.failures.first(), parsed.skipped.first()) {
        (Some(failure), _) => failure.clone(),
        (None, Some(row)) => {
            ImportError::new(row.line_number, format!("{}; {}", row.reason, ImportProblem::NoTokens))
        }
        (None, None) => ImportError::new(1, ImportProblem::NoTokens),
    })
}

/// Detects a file's format.
///
/// Most formats contain recognizable markers. For CSV, the parser that finds the most usable tokens wins. The
/// daily password format matches any line with two words, so it is tried last.
#[must_use]
pub fn detect_format(text: &str) -> Option<Format> {
    let text = strip_banner(text.trim_start_matches('\u{feff}')).1.trim_start();
    if text.starts_with('<') {
        return detect_xml_format(text);
    }
    if text.trim_start_matches('[').trim_start().starts_with('{') {
        return ["\"realm\"", "\"credentials\""]
            .iter()
            .any(|name| text.contains(name))
            .then_some(Format::Keycloak);
    }
    let text = sample(text);
    if let Some(format) =
        numbered_lines(text).map_while(Result::ok).find_map(|(_, line)| format_of_line(line))
    {
        return Some(format);
    }
    if unsupported_export(text).is_some() {
        return None;
    }
    if text.contains("sccAuthenticatorId") {
        return Some(Format::EToken);
    }
    if duo_csv::is_yubikey_list(text) {
        return Some(Format::DuoCsv);
    }
    let (options, mut random) = (TableOptions::lenient(), Random::new(&[0; 32]));
    if Table::open(text, &oath_csv::SCHEMA, &options).is_ok_and(|table| !table.layout.header.is_empty()) {
        return Some(Format::OathCsv);
    }
    let oath = oath_csv::parse(text, &options);
    // If no parser finds a token, this one says what is wrong.
    let is_broken_table =
        !oath.as_ref().is_ok_and(|parsed| parsed.rows.is_empty() && parsed.failures.is_empty());
    let candidates = [
        (Format::OathCsv, oath),
        (Format::YubikeyCsv, yubikey_csv::parse(text, &options, &mut random)),
        (Format::PrivacyIdeaCsv, privacyidea_csv::parse(text, &options)),
        (
            Format::DuoCsv,
            duo_csv::parse(text, TokenModel { is_time_based: Some(false), digits: None }, &options),
        ),
    ];
    let mut best = (None, 0);
    for (format, parsed) in candidates {
        let count = parsed.map_or(0, |parsed| parsed.rows.iter().filter(|row| has_valid_seed(row)).count());
        if count > best.1 {
            best = (Some(format), count);
        }
    }
    let is_dpw = || dpw::parse(text).is_ok_and(|parsed| !parsed.rows.is_empty());
    best.0.or(is_broken_table.then_some(Format::OathCsv)).or_else(|| is_dpw().then_some(Format::Dpw))
}

fn format_of_line(line: &str) -> Option<Format> {
    if otpauth::is_uri(line) {
        Some(Format::Otpauth)
    } else if pam_oath::is_entry(line) {
        Some(Format::PamOath)
    } else {
        google_authenticator::is_type_option(line).then_some(Format::GoogleAuthenticator)
    }
}

/// Returns the complete lines within the first `SAMPLE_BYTES`.
fn sample(text: &str) -> &str {
    let Some(bytes) = text.as_bytes().get(..SAMPLE_BYTES) else { return text };
    let end = bytes.iter().rposition(|byte| matches!(byte, b'\n' | b'\r'));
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
    // Skip other elements, because encryption keys may precede the tokens.
    while let Ok(Some(element)) = document.next_child() {
        match element.name.to_ascii_lowercase().as_str() {
            "device" => return Some(Format::Feitian),
            "keypackage" => return Some(Format::Pskc),
            _ => {}
        }
    }
    Some(Format::Pskc)
}

fn has_valid_seed(row: &Row) -> bool {
    key_bytes(row.token.seed.expose().as_bytes()).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Excerpts from vendor files. The CSV samples come from the LinOTP manual and Yubico's tools.
    #[test]
    fn detects_format_from_content() {
        let (key, base32) = ("3132333435363738393031323334353637383930", "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ");
        for (text, expected) in [
            (format!("# serial, seed, type, otplen\nFT1, {key}, hotp, 6\n"), Some(Format::OathCsv)),
            (format!("# serial, key\n1, {key}\n"), detect_format(&format!("1, {key}\n"))),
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
