//! Normalization of user input.
//!
//! Apps display OTPs in groups (`123 456`), phone keyboards append spaces, and a letter such as `ü` can arrive in
//! Unicode form NFC or NFD. Resolver passwords are never normalized, because only the resolver can interpret them.

use std::borrow::Cow;

use unicode_normalization::char::is_combining_mark;
use unicode_normalization::{UnicodeNormalization, is_nfc};
use zeroize::Zeroizing;

use crate::secret::SecretText;
use crate::text::distinct;

#[must_use]
pub fn strip_whitespace(otp: &str) -> SecretText {
    // Preallocate, because reallocating would leave copies of the secret in memory.
    let mut cleaned = String::with_capacity(otp.len());
    cleaned.extend(otp.chars().filter(|c| !c.is_whitespace()));
    SecretText::new(cleaned)
}

/// Returns true if `text` contains U+FFFD, which means that characters were lost in a failed encoding conversion.
#[must_use]
pub fn is_garbled(text: &str) -> bool {
    !text.is_ascii() && text.contains(char::REPLACEMENT_CHARACTER)
}

/// Returns the NFC form.
#[must_use]
pub fn to_nfc(text: &str) -> Cow<'_, str> {
    if text.is_ascii() || is_nfc(text) { text.into() } else { text.nfc().collect::<String>().into() }
}

/// Returns a form that is the same for all spellings that a directory may take for one name.
///
/// LDAP ignores width, case and invisible characters (RFC 4518), and many SQL collations ignore accents.
#[must_use]
pub fn fold_name(name: &str) -> String {
    let is_significant = |c: &char| {
        c.is_ascii_graphic() || c.is_whitespace() || (c.is_alphanumeric() && !is_combining_mark(*c))
    };
    let cased: String = name
        .nfkd()
        .flat_map(char::to_lowercase)
        .flat_map(char::to_uppercase)
        .nfkd()
        .filter(is_significant)
        .collect();
    cased.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Returns the NFD form.
#[must_use]
pub fn to_nfd(text: &str) -> Cow<'_, str> {
    if text.is_ascii() { text.into() } else { text.nfd().collect::<String>().into() }
}

/// Returns true if a cheap check shows that `text` has no other [`unicode_forms`].
pub(crate) const fn has_single_unicode_form(text: &str) -> bool {
    text.is_ascii()
}

/// Returns the distinct Unicode normalization forms of `text` to try: NFC, which is the most common, then NFD, then the
/// original.
#[must_use]
pub fn unicode_forms(text: &str) -> Vec<Zeroizing<String>> {
    let original = || Zeroizing::new(text.to_owned());
    if has_single_unicode_form(text) {
        return vec![original()];
    }
    // Unicode normalization makes a string at most three times as long.
    let collect_secret = |chars: &mut dyn Iterator<Item = char>| {
        let mut spelling = Zeroizing::new(String::with_capacity(text.len().saturating_mul(3)));
        spelling.extend(chars);
        spelling
    };
    distinct([collect_secret(&mut text.nfc()), collect_secret(&mut text.nfd()), original()])
}

/// Strips a leading byte order mark and trailing line breaks from a secret read from a file.
#[must_use]
pub fn trim_secret_line(text: &str) -> &str {
    text.strip_prefix('\u{feff}').unwrap_or(text).trim_end_matches(['\r', '\n'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strips_all_kinds_of_whitespace() {
        for input in ["123456", "123 456", " 123456 ", "12\u{a0}34\u{202f}56", "1\t2 3 4 5 6\r\n"] {
            assert_eq!(strip_whitespace(input).expose(), "123456", "{input:?}");
        }
        assert_eq!(strip_whitespace("12-34").expose(), "12-34");
    }

    #[test]
    fn secret_line_keeps_spaces() {
        for text in ["geheim", "geheim\n", "\u{feff}geheim\r\n"] {
            assert_eq!(trim_secret_line(text), "geheim");
        }
        assert_eq!(trim_secret_line(" ge heim \n"), " ge heim ");
    }

    /// `ü` is U+00FC, or U+0075 and U+0308 (Unicode Standard Annex 15).
    #[test]
    fn returns_nfc_and_nfd_forms() {
        let forms_of =
            |text: &str| unicode_forms(text).iter().map(|text| text.to_string()).collect::<Vec<_>>();
        let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
        assert_eq!(to_nfc(two), one);
        assert_eq!(to_nfc(one), one);
        assert_eq!(forms_of("muller"), ["muller"]);
        assert_eq!(forms_of("€"), ["€"]);
        assert_eq!(forms_of(one), [one, two]);
        assert_eq!(forms_of(two), [one, two]);
        assert_eq!(forms_of("\u{fc}u\u{308}"), ["\u{fc}\u{fc}", "u\u{308}u\u{308}", "\u{fc}u\u{308}"]);
    }
}
