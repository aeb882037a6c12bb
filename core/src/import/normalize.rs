//! Normalization of column values, whose notation varies between vendors.

use std::sync::LazyLock;

use data_encoding::{BASE32_NOPAD, Encoding, HEXLOWER};
use zeroize::Zeroizing;

use super::problem::ImportProblem;
use crate::secret::SecretText;

/// Unpadded base32 that ignores trailing bits, because some vendors generate seeds by picking random base32 characters.
static BASE32: LazyLock<Encoding> = LazyLock::new(|| {
    let mut form = BASE32_NOPAD.specification();
    form.check_trailing_bits = false;
    form.encoding().unwrap_or(BASE32_NOPAD)
});

/// Normalizes a column name to lowercase letters and digits.
pub(super) fn column_name(cell: &str) -> String {
    cell.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

/// Strips the apostrophe that makes spreadsheets treat a number as text.
pub(super) fn strip_apostrophe(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| !rest.is_empty()).unwrap_or(cell)
}

pub(super) fn is_spreadsheet_error(cell: &str) -> bool {
    ["#REF!", "#N/A", "#NAME?", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!"]
        .iter()
        .any(|error| cell.starts_with(error))
}

/// Returns true for the words with which databases and scripts export a missing value.
pub(super) fn is_null(cell: &str) -> bool {
    ["null", "(null)", "<null>", "\\N", "none", "nil", "nan", "n/a"]
        .iter()
        .any(|word| word.eq_ignore_ascii_case(cell))
}

/// Returns the token type for a name such as `HOTP` or `OATH-TOTP`.
pub(super) fn oath_type(name: &str) -> Option<&'static str> {
    match column_name(name).as_str() {
        "hotp" | "oathhotp" | "eventbased" | "event" | "counterbased" | "ereignisbasiert" => Some("hmac"),
        "totp" | "oathtotp" | "timebased" | "time" | "zeitbasiert" => Some("totp"),
        _ => None,
    }
}

/// Parses an integer. Returns `None` for an empty string, and fails with `problem` for an invalid one.
pub(super) fn number<T: std::str::FromStr>(
    text: &str,
    problem: ImportProblem,
) -> Result<Option<T>, ImportProblem> {
    match strip_apostrophe(text.trim()) {
        "" => Ok(None),
        text => strip_zero_decimals(text).parse().map(Some).map_err(|_| problem),
    }
}

/// Strips the unit from a time step such as `60 s`.
pub(super) fn strip_seconds(text: &str) -> &str {
    let (number, unit) = text.split_at(text.trim_end_matches(char::is_alphabetic).len());
    let is_seconds =
        ["s", "sec", "secs", "seconds", "sek", "sekunden"].iter().any(|name| name.eq_ignore_ascii_case(unit));
    if is_seconds && !number.is_empty() { number } else { text }
}

/// Returns true if `text` has this many hexadecimal digits, which may be grouped by spaces.
pub(super) fn is_hex(text: &str, length: usize) -> bool {
    let mut digits = strip_apostrophe(text).chars().filter(|digit| !digit.is_whitespace());
    digits.clone().count() == length && digits.all(|digit| digit.is_ascii_hexdigit())
}

/// Normalizes a hash name such as `SHA-256`, `HmacSHA256` or `sha2-256`.
pub(super) fn hash(name: &str) -> Option<&'static str> {
    let name = column_name(name);
    match name.strip_prefix("hmac").unwrap_or(&name) {
        "sha" | "sha1" => Some("sha1"),
        "sha256" | "sha2256" => Some("sha256"),
        "sha512" | "sha2512" => Some("sha512"),
        _ => None,
    }
}

/// Converts a seed to plain hex if it is written in digit groups, has a `0x` prefix or is base32-encoded.
///
/// Other input is returned unchanged, and enrollment rejects it later. Fails if a spreadsheet has rounded the seed.
pub fn normalize_seed(text: &str, is_base32: bool) -> Result<SecretText, &'static str> {
    if is_scientific_notation(text) {
        return Err("the seed was rounded by a spreadsheet; format the column as text");
    }
    let is_separator = |c: char| c.is_whitespace() || matches!(c, '-' | ':' | '\u{200b}');
    let compact: Zeroizing<String> = Zeroizing::new(text.chars().filter(|c| !is_separator(*c)).collect());
    let compact = strip_apostrophe(&compact);
    let digits = compact.strip_prefix("0x").or_else(|| compact.strip_prefix("0X")).unwrap_or(compact);
    if !is_base32 && digits.bytes().all(|digit| digit.is_ascii_hexdigit()) {
        return Ok(SecretText::from(digits));
    }
    let letters = Zeroizing::new(compact.trim_end_matches('=').to_ascii_uppercase());
    match BASE32.decode(letters.as_bytes()) {
        Ok(key) if !key.is_empty() => Ok(SecretText::new(HEXLOWER.encode(&Zeroizing::new(key)))),
        _ if is_base32 => Err("the key is not valid base32"),
        _ => Ok(SecretText::from(text)),
    }
}

/// Returns true for a number in a spreadsheet's scientific notation, such as `3.13233E+39`.
pub(super) fn is_scientific_notation(text: &str) -> bool {
    let Some((number, exponent)) = text.trim().split_once(['E', 'e']) else { return false };
    number.split_once(['.', ',']).is_some_and(|(whole, part)| is_number(whole) && is_number(part))
        && exponent.strip_prefix('+').is_some_and(is_number)
}

/// Thousands separators. The period is excluded because `12.345.678` is a valid ID in some countries.
const THOUSANDS_SEPARATORS: [char; 5] = [',', '\'', '\u{2019}', '\u{a0}', '\u{202f}'];

/// Returns true for an integer with spreadsheet formatting, such as `1,001` or `1001.0`.
pub(crate) fn is_formatted_number(text: &str) -> bool {
    let is_grouped = |separator: char| {
        let mut groups = text.split(separator);
        let has_valid_start = groups.next().is_some_and(|first| first.len() <= 3 && is_number(first));
        has_valid_start
            && groups.clone().count() > 0
            && groups.all(|group| group.len() == 3 && is_number(group))
    };
    strip_zero_decimals(text) != text || THOUSANDS_SEPARATORS.into_iter().any(is_grouped)
}

/// Strips the zero decimals that spreadsheets and scripts add, as in `6.0`.
pub(super) fn strip_zero_decimals(text: &str) -> &str {
    let ends = [".0", ",0", ".00", ",00"];
    ends.iter()
        .find_map(|end| text.strip_suffix(end).filter(|integer_part| is_number(integer_part)))
        .unwrap_or(text)
}

fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Returns the PIN in a cell, or an error if a spreadsheet has mangled it.
pub(super) fn pin(cell: &str) -> Result<&str, &'static str> {
    if is_spreadsheet_error(cell) || is_scientific_notation(cell) || is_formatted_number(cell) {
        return Err("the PIN was altered by a spreadsheet; format the column as text");
    }
    if is_null(cell) {
        return Err("the PIN is a placeholder such as NULL; enter a PIN or empty the cell");
    }
    Ok(strip_apostrophe(cell))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn normalizes_hash_names() {
        for (names, expected) in [
            ("sha1 SHA-1 HMAC-SHA1 hmacsha1 SHA", Some("sha1")),
            ("SHA256 SHA-256 HMAC-SHA-256 HmacSHA256 sha2-256", Some("sha256")),
            ("sha512 SHA_512 HMACSHA512", Some("sha512")),
            ("md5 sha3 256 -", None),
        ] {
            for name in names.split(' ') {
                assert_eq!(hash(name), expected, "{name}");
            }
        }
        assert_eq!(hash("SHA 256"), Some("sha256"));
    }

    /// Uses the key from RFC 4226 appendix D, encoded with GNU `base32`.
    #[test]
    fn normalizes_seed_notations() {
        let hex = "3132333435363738393031323334353637383930";
        let grouped = "3132 3334-3536 3738\u{a0}3930 3132 3334 3536 3738 3930";
        let base32 = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ";
        let normalize = |text: &str| normalize_seed(text, false).unwrap().expose().to_owned();
        for text in [hex, grouped, base32, &base32.to_lowercase(), "GEZD GNBV GY3T QOJQ GEZD GNBV GY3T QOJQ"]
        {
            assert_eq!(normalize(text), hex, "{text}");
        }
        assert_eq!(normalize(&format!("0x{hex}")), hex);
        assert_eq!(normalize("not a seed!"), "not a seed!");
        assert_eq!(normalize("313"), "313");
        assert_eq!(normalize_seed("ABCDEF23", true).unwrap().expose(), "004432175b");
        // Microsoft Entra's example: 26 characters encode 16 bytes plus two bits.
        assert_eq!(normalize_seed("2234567abcdef2234567abcdef", true).unwrap().expose().len(), 32);
        assert!(
            normalize_seed("3132333435363738393031323334353637383930", true).is_err(),
            "0, 1, 8 and 9 are not in the base32 alphabet"
        );
        assert!(
            normalize_seed("3.13233E+39", false).is_err() && normalize_seed("3,13233E+39", false).is_err()
        );
        assert!(normalize_seed("31E39", false).is_ok());
    }

    #[test]
    fn detects_spreadsheet_number_formatting() {
        for number in ["1,001", "1001.0", "1001,00", "1'001'001", "12\u{a0}345"] {
            assert!(is_formatted_number(number), "{number}");
        }
        for name in [
            "1001",
            "10.001",
            "10.000",
            "1.234.567",
            "A,001",
            "1.5",
            "",
            "1001.",
            "anna.0",
            "0042",
            "100",
            "1001 001",
        ] {
            assert!(!is_formatted_number(name), "{name}");
        }
    }
}
