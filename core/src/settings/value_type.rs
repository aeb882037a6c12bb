//! The types of settings.

use super::{format_duration, parse_duration, parse_switch};

/// Further spellings that turn a switch off.
const OFF_WORDS: [&str; 4] = ["disabled", "disable", "n", "f"];

#[derive(Clone, Copy, Debug)]
pub enum ValueType {
    Switch(OnWords),
    /// An integer in this inclusive range.
    Number(i64, i64),
    /// A duration such as `15m`, in this inclusive range of seconds.
    Duration(u64, u64),
    /// A description of the valid values, and their test.
    Format(&'static str, fn(&str) -> bool),
    /// Like `Format`, with a test for each comma-separated item. Invalid items of a stored list are skipped.
    List(&'static str, fn(&str) -> bool),
    Text,
    /// Text that is always stored encrypted.
    Secret,
    /// Text that Tessera only stores.
    Unused,
}

/// The words that turn a switch on. LinOTP reads the others as off, so they are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnWords {
    /// `true`, `1`, `yes` and `on`, ignoring case.
    Any,
    /// `true`, ignoring case.
    True,
    ExactlyTrue,
}

impl ValueType {
    /// Returns a valid value in its normal form: switches as `True` or `False`, and durations in seconds.
    #[must_use]
    pub fn parse(self, raw: &str) -> Option<String> {
        let text = raw.trim();
        match self {
            Self::Switch(words) => {
                let is_on = match words {
                    OnWords::Any => parse_switch(text) == Some(true),
                    OnWords::True => text.eq_ignore_ascii_case("true"),
                    OnWords::ExactlyTrue => raw == "True",
                };
                (is_on || is_off(text)).then(|| if is_on { "True" } else { "False" }.to_owned())
            }
            Self::Number(min, max) => {
                Some(text.parse::<i64>().ok().filter(|number| (min..=max).contains(number))?.to_string())
            }
            Self::Duration(min, max) => {
                Some(parse_duration(text).filter(|seconds| (min..=max).contains(seconds))?.to_string())
            }
            Self::Format(_, is_valid) => is_valid(text).then(|| text.to_owned()),
            Self::List(_, is_valid) => {
                let mut items = text.split(',').map(str::trim);
                items.all(|item| item.is_empty() || is_valid(item)).then(|| text.to_owned())
            }
            Self::Text | Self::Secret | Self::Unused => Some(text.to_owned()),
        }
    }

    /// Describes the valid values, to follow the word "expected".
    #[must_use]
    pub fn expected(self) -> String {
        match self {
            Self::Switch(OnWords::ExactlyTrue) => "True or False (case-sensitive)".to_owned(),
            Self::Switch(_) => "True or False".to_owned(),
            Self::Number(i64::MIN, _) => "a whole number".to_owned(),
            Self::Number(min, max) if max >= u32::MAX.into() => format!("a whole number, at least {min}"),
            Self::Number(min, max) => format!("a number from {min} to {max}"),
            Self::Duration(0, u64::MAX) => {
                "a duration such as '1d 3h', 'P1DT3H' or a number of seconds".to_owned()
            }
            Self::Duration(min, u64::MAX) => format!("a duration of at least '{}'", format_duration(min)),
            Self::Duration(min, max) => {
                format!("a duration from '{}' to '{}'", format_duration(min), format_duration(max))
            }
            Self::Format(expected, _) | Self::List(expected, _) => expected.to_owned(),
            Self::Text | Self::Unused => "text".to_owned(),
            Self::Secret => "a secret".to_owned(),
        }
    }
}

/// Returns true if `text` clearly turns a switch off.
#[must_use]
pub fn is_off(text: &str) -> bool {
    parse_switch(text) == Some(false) || OFF_WORDS.iter().any(|word| text.eq_ignore_ascii_case(word))
}

/// Converts from the normal form that [`ValueType::parse`] returns.
pub(super) trait FromSetting<'a> {
    fn from_setting(value: &'a str) -> Self;
}

macro_rules! from_setting {
    ($($target:ty),+ => |$value:ident| $convert:expr) => {$(
        impl<'a> FromSetting<'a> for $target {
            fn from_setting($value: &'a str) -> Self {
                $convert
            }
        }
    )+};
}

from_setting!(bool => |value| value == "True");
from_setting!(u32, u64, i64, usize => |value| value.parse().unwrap_or_default());
from_setting!(&'a str => |value| value);
from_setting!(Option<&'a str> => |value| Some(value).filter(|value| !value.is_empty()));
// A number or duration for which 0 means "never".
from_setting!(Option<u64> => |value| value.parse().ok().or_else(|| parse_duration(value)).filter(|limit| *limit > 0));
