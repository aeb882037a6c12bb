//! One row of the settings table, and what it makes of a stored value.

use tessera_texts::Label;

use super::value_type::ValueType;

/// The form control of a setting.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Input {
    Switch,
    Text,
    /// Comma-separated IP addresses and networks.
    Networks,
    Zone,
    Language,
    Lines,
    /// A write-only value.
    Secret,
    /// The usual values, each with its label.
    Choice(&'static [(&'static str, Label)]),
}

#[derive(Clone, Copy, Debug)]
pub struct Group {
    /// The section's anchor on the page.
    pub id: &'static str,
    pub name: Label,
    pub description: Label,
    pub settings: &'static [Spec],
}

#[derive(Clone, Copy, Debug)]
pub struct Spec {
    pub key: &'static str,
    pub value_type: ValueType,
    /// The value while the setting is unset or empty.
    pub default: &'static str,
    /// Whether listings and exports show the default while the setting is unset, as LinOTP's clients expect.
    pub is_listed: bool,
    /// A special value, and the value that it means.
    pub alias: Option<(&'static str, &'static str)>,
    /// The safe choice if the stored value is invalid. Without one, the requests that need the setting fail.
    pub safe: Option<&'static str>,
    /// Whether another value can delete data. Pruning and rollbacks leave such a setting alone.
    pub(crate) is_retention: bool,
    /// Whether only callers with LinOTP's rules, or LinOTP's own token types, need the setting.
    pub is_for_linotp: bool,
    is_clamped: bool,
    /// Empty if the form has no field for the setting.
    pub name: Label,
    pub help: Label,
    pub input: Input,
    /// Markdown for the manual.
    pub details: &'static str,
}

pub(super) const fn row(key: &'static str, value_type: ValueType, default: &'static str) -> Spec {
    Spec {
        key,
        value_type,
        default,
        is_listed: false,
        alias: None,
        safe: Some(default),
        is_retention: false,
        is_for_linotp: false,
        is_clamped: false,
        name: Label::EMPTY,
        help: Label::EMPTY,
        input: match value_type {
            ValueType::Switch(_) => Input::Switch,
            ValueType::Secret => Input::Secret,
            ValueType::Number(..)
            | ValueType::Duration(..)
            | ValueType::Format(..)
            | ValueType::List(..)
            | ValueType::Text
            | ValueType::Unused => Input::Text,
        },
        details: "",
    }
}

impl Spec {
    pub(super) const fn label(self, name: Label) -> Self {
        Self { name, ..self }
    }

    pub(super) const fn help(self, help: Label) -> Self {
        Self { help, ..self }
    }

    pub(super) const fn input(self, input: Input) -> Self {
        Self { input, ..self }
    }

    pub(super) const fn details(self, details: &'static str) -> Self {
        Self { details, ..self }
    }

    pub(super) const fn listed(self) -> Self {
        Self { is_listed: true, ..self }
    }

    pub(super) const fn alias(self, value: &'static str, meaning: &'static str) -> Self {
        Self { alias: Some((value, meaning)), ..self }
    }

    pub(super) const fn if_invalid(self, value: &'static str) -> Self {
        Self { safe: Some(value), ..self }
    }

    pub(super) const fn retention(self) -> Self {
        Self { is_retention: true, ..self }
    }

    pub(super) const fn for_linotp(self) -> Self {
        Self { is_for_linotp: true, ..self }
    }

    pub(super) const fn no_fallback(self) -> Self {
        Self { safe: None, ..self }
    }

    /// Reads a stored number that is out of range as the nearest limit.
    pub(super) const fn clamped(self) -> Self {
        Self { is_clamped: true, ..self }
    }

    /// Returns what `text` means, or `None` if it is invalid. An empty value is valid, because LinOTP's forms send one
    /// for each unset key.
    #[must_use]
    pub fn parse(&self, text: &str) -> Option<String> {
        let value = if text.trim().is_empty() { String::new() } else { self.value_type.parse(text)? };
        Some(match self.alias {
            Some((alias, meaning)) if value == alias => meaning.to_owned(),
            _ if value.is_empty() => self.default.to_owned(),
            _ => value,
        })
    }

    /// Returns the value to use for a stored one, which is `None` if it is encrypted. Returns `None` if the value is
    /// invalid and nothing can replace it.
    #[must_use]
    pub fn effective(&self, stored: Option<&str>) -> Option<String> {
        let Some(text) = stored else {
            // Encrypting a switch has never turned it off.
            return Some(self.safe.filter(|_| self.default != "True").unwrap_or(self.default).to_owned());
        };
        self.parse(text).or_else(|| match (self.value_type, text.trim().parse::<u32>()) {
            (ValueType::Number(min, max), Ok(number)) if self.is_clamped => {
                Some(i64::from(number).clamp(min, max).to_string())
            }
            (ValueType::List(_, is_valid), _) => {
                let valid: Vec<&str> = text.split(',').map(str::trim).filter(|item| is_valid(item)).collect();
                (!valid.is_empty()).then(|| valid.join(","))
            }
            _ => self.safe.map(str::to_owned),
        })
    }
}
