//! Chooses a language, and renders messages in it.

use std::sync::OnceLock;

use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource, FluentValue};

use crate::catalogue::{FILES, File};
use crate::text::Content;
use crate::{Label, Language, Text, msg, say};

#[expect(clippy::indexing_slicing, reason = "the build script makes the indexes together with the tables")]
impl Language {
    const fn file(self) -> &'static File {
        &FILES[self as usize]
    }

    #[must_use]
    pub const fn say(self, label: Label) -> &'static str {
        self.file().labels[label.0 as usize]
    }

    fn bundle(self) -> &'static FluentBundle<FluentResource> {
        static BUNDLES: [OnceLock<FluentBundle<FluentResource>>; Language::ALL.len()] =
            [const { OnceLock::new() }; Language::ALL.len()];
        // The build script has already reported any error in these steps.
        BUNDLES[self as usize].get_or_init(|| {
            let mut bundle = FluentBundle::new_concurrent(self.code().parse().into_iter().collect());
            // Isolation marks would end up in the commands and names that people copy from a message.
            bundle.set_use_isolating(false);
            let resource = FluentResource::try_new(self.file().templates.to_owned());
            bundle.add_resource_overriding(resource.unwrap_or_else(|(resource, _)| resource));
            // Fluent's own function knows no separators.
            let _ = bundle.add_function("NUMBER", move |values, _| match values {
                [FluentValue::Number(number)] => self.group_digits(&number.as_string()).into(),
                _ => values.first().cloned().unwrap_or(FluentValue::Error),
            });
            bundle
        })
    }
}

impl Language {
    #[must_use]
    pub fn localize(self, text: &Text) -> String {
        let (id, values) = match &text.0 {
            Content::Verbatim(text) => return text.clone(),
            Content::Label(label) => return self.say(*label).to_owned(),
            Content::Template(id, values) => (id, values),
        };
        let values: FluentArgs<'_> = values.iter().map(|(name, value)| (*name, self.value(value))).collect();
        let bundle = self.bundle();
        let Some(pattern) = bundle.get_message(id).and_then(|message| message.value()) else {
            return (*id).to_owned();
        };
        bundle.format_pattern(pattern, Some(&values), &mut Vec::new()).into_owned()
    }

    /// Only a number can select a plural form. A name such as `007` stays text.
    fn value(self, value: &Text) -> FluentValue<'static> {
        let text = self.localize(value);
        match text.parse::<u32>() {
            Ok(number) if number.to_string() == text => number.into(),
            _ => text.into(),
        }
    }

    /// Returns the name of the language's file, as used in `lang` attributes, cookies and `Accept-Language`.
    #[must_use]
    pub const fn code(self) -> &'static str {
        self.file().code
    }

    /// Returns the language's native name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.say(msg::language_name)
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
                say!(self, language_list, others = first.join(", "), last)
            }
            _ => items.concat(),
        }
    }

    /// Formats a number with thousands separators.
    #[must_use]
    pub fn number(self, number: u64) -> String {
        self.group_digits(&number.to_string())
    }

    fn group_digits(self, digits: &str) -> String {
        let groups: Vec<_> = digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect();
        groups.join(self.say(msg::language_thousands_separator))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::text;

    #[test]
    fn first_supported_language_wins() {
        for (header, expected) in [
            ("de-AT,de;q=0.9,en;q=0.8", Some(Language::De)),
            ("tlh, EN-gb;q=0.5, de;q=0.1", Some(Language::En)),
            ("tlh", None),
            ("", None),
        ] {
            assert_eq!(Language::from_accept_language(header), expected, "{header}");
        }
    }

    #[test]
    fn numbers_have_thousands_separators_and_select_plurals() {
        let english = |count: u64| say!(Language::En, common_token_count, count);
        assert_eq!([0, 1, 999, 1284].map(english), ["0 tokens", "1 token", "999 tokens", "1,284 tokens"]);
        assert_eq!(Language::De.number(1_234_567), "1.234.567");
    }

    #[test]
    fn a_variable_arrives_unchanged() {
        for last in ["007", "+1", "1.50", "1000", "99999999999999999999", "{ $others }", " a\nb ", ""] {
            assert_eq!(say!(Language::En, language_list, others = "a", last), format!("a and {last}"));
        }
    }

    #[test]
    fn a_message_inside_another_is_translated_with_it() {
        let inner = &text!(common_token_count, count = 2000);
        let outer = text!(language_list, others = inner, last = msg::language_name);
        assert_eq!(outer.to_string(), "2,000 tokens and English");
        assert_eq!(Language::De.localize(&outer), "2.000 Token und Deutsch");
    }
}
