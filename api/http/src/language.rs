//! UI languages. Translations are written inline, so a missing one does not compile and both are edited together.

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

    /// Returns the code in `lang` attributes, cookies and `Accept-Language`.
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
    pub fn of(code: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|language| language.code() == code)
    }

    /// Returns the first supported language in an `Accept-Language` header.
    #[must_use]
    pub fn accepted(header: &str) -> Option<Self> {
        header.split(',').find_map(|range| {
            let tag = range.split(';').next().unwrap_or_default().trim();
            Self::of(&tag.split('-').next().unwrap_or_default().to_ascii_lowercase())
        })
    }

    /// Formats a number with thousands separators.
    #[must_use]
    pub fn number(self, number: u64) -> String {
        let digits = number.to_string();
        let mut text = String::with_capacity(digits.len() + 4);
        for (place, digit) in digits.chars().enumerate() {
            if place > 0 && (digits.len() - place).is_multiple_of(3) {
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
    fn the_browsers_wish_counts_in_its_order() {
        for (header, expected) in [
            ("de-AT,de;q=0.9,en;q=0.8", Some(Language::German)),
            ("fr, EN-gb;q=0.5, de;q=0.1", Some(Language::English)),
            ("fr", None),
            ("", None),
        ] {
            assert_eq!(Language::accepted(header), expected, "{header}");
        }
    }

    #[test]
    fn long_numbers_have_groups() {
        let english = |number| Language::English.number(number);
        assert_eq!((english(0), english(999), english(1284)), ("0".into(), "999".into(), "1,284".into()));
        assert_eq!(Language::German.number(1_234_567), "1.234.567");
    }
}
