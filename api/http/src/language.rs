//! UI languages. English and German strings sit side by side in the code, so a missing translation fails to compile.

use tessera_core::text::localized::Text;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Language {
    #[default]
    English,
    German,
}

impl Language {
    pub const ALL: [Self; 2] = [Self::English, Self::German];

    /// Selects the string for this language.
    #[must_use]
    pub const fn say<'t>(self, english: &'t str, german: &'t str) -> &'t str {
        match self {
            Self::English => english,
            Self::German => german,
        }
    }

    #[must_use]
    pub fn localize(self, text: &Text) -> &str {
        self.say(&text.english, &text.german)
    }

    /// Returns the language code used in `lang` attributes, cookies and `Accept-Language`.
    #[must_use]
    pub const fn code(self) -> &'static str {
        self.say("en", "de")
    }

    /// Returns the language's native name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.say("English", "Deutsch")
    }

    #[must_use]
    pub fn from_code(code: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|language| language.code() == code)
    }

    /// Returns the first supported language in an `Accept-Language` header.
    #[must_use]
    pub fn from_accept_language(header: &str) -> Option<Self> {
        header.split(',').find_map(|range| {
            let tag = range.split(';').next().unwrap_or_default().trim();
            Self::from_code(&tag.split('-').next().unwrap_or_default().to_ascii_lowercase())
        })
    }

    /// Joins items as "a, b and c".
    #[must_use]
    pub fn list(self, items: &[String]) -> String {
        match items {
            [first @ .., last] if !first.is_empty() => {
                format!("{} {} {last}", first.join(", "), self.say("and", "und"))
            }
            _ => items.concat(),
        }
    }

    /// Formats a number with thousands separators.
    #[must_use]
    pub fn number(self, number: u64) -> String {
        let digits = number.to_string();
        let mut text = String::with_capacity(digits.len() + 4);
        for (index, digit) in digits.chars().enumerate() {
            if index > 0 && (digits.len() - index).is_multiple_of(3) {
                text.push_str(self.say(",", "."));
            }
            text.push(digit);
        }
        text
    }
}

/// A localised [`format!`]: `say!(language, "{n} tokens", "{n} Token")`.
#[macro_export]
macro_rules! say {
    ($language:expr, $english:literal, $german:literal $(, $value:expr)* $(,)?) => {
        match $language {
            $crate::language::Language::English => format!($english $(, $value)*),
            $crate::language::Language::German => format!($german $(, $value)*),
        }
    };
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_supported_language_wins() {
        for (header, expected) in [
            ("de-AT,de;q=0.9,en;q=0.8", Some(Language::German)),
            ("fr, EN-gb;q=0.5, de;q=0.1", Some(Language::English)),
            ("fr", None),
            ("", None),
        ] {
            assert_eq!(Language::from_accept_language(header), expected, "{header}");
        }
    }

    #[test]
    fn numbers_have_thousands_separators() {
        let english = |number| Language::English.number(number);
        assert_eq!((english(0), english(999), english(1284)), ("0".into(), "999".into(), "1,284".into()));
        assert_eq!(Language::German.number(1_234_567), "1.234.567");
    }
}
