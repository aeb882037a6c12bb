//! Free-text search that ignores case and accents.

use unicode_normalization::UnicodeNormalization as _;
use unicode_normalization::char::is_combining_mark;

/// Converts text to lower case and removes accents, so that `Muller` and `Müller` compare equal.
#[must_use]
pub fn fold(text: &str) -> String {
    if text.is_ascii() {
        return text.to_ascii_lowercase();
    }
    let mut folded = String::with_capacity(text.len());
    for letter in text.nfkd().flat_map(char::to_lowercase).filter(|c| !is_combining_mark(*c)) {
        // Unicode does not decompose these characters.
        match letter {
            'ß' => folded.push_str("ss"),
            'æ' => folded.push_str("ae"),
            'œ' => folded.push_str("oe"),
            'þ' => folded.push_str("th"),
            'ø' => folded.push('o'),
            'ł' => folded.push('l'),
            'đ' | 'ð' => folded.push('d'),
            'ı' => folded.push('i'),
            'ς' => folded.push('σ'),
            '’' => folded.push('\''),
            other => folded.push(other),
        }
    }
    folded
}

/// Joins the folded fields with line breaks. A field with umlauts is added a second time with the umlauts spelled out
/// (`Mueller`).
pub(crate) fn searchable_text(fields: &[&str]) -> String {
    let mut text = String::new();
    let mut add = |field: &str| {
        let folded = fold(field);
        if !text.contains(&folded) {
            text.push_str(&folded);
            text.push('\n');
        }
    };
    for field in fields {
        add(field);
        if !field.is_ascii() {
            add(&field.nfd().map(|c| if c == '\u{308}' { 'e' } else { c }).collect::<String>());
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_ignores_case_and_accents() {
        for (stored, typed, is_found) in [
            ("Müller", "Muller", true),
            ("Müller", "MUELLER", true),
            ("Mu\u{308}ller", "müller", true),
            ("Muller", "Müller", true),
            ("Łukasz Søren Weiß", "lukasz soren weiss", true),
            ("İlkay Yıldız", "ilkay yildiz", true),
            ("O’Brien", "o'brien", true),
            ("Müller", "Miller", false),
        ] {
            assert_eq!(searchable_text(&[stored]).contains(&fold(typed)), is_found, "{stored} {typed}");
        }
    }
}
