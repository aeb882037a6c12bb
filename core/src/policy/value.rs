//! Typed action values and their parsers.

use super::action_syntax::RawValue;
use crate::settings::parse_duration;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueType {
    Bool,
    Int,
    Text,
    /// One or more space-separated words.
    Set,
    IntOrDuration,
}

impl ValueType {
    /// Returns the type name used by `getPolicyDef`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Bool => "bool",
            Self::Int => "int",
            Self::Text => "str",
            Self::Set | Self::IntOrDuration => "set",
        }
    }
}

/// A type that an action's value can be read as.
pub trait ActionValue: Sized + PartialEq {
    const KIND: ValueType;

    /// Parses a raw value. Returns `None` if it has the wrong type, in which case the request fails.
    fn read(raw: &RawValue) -> Option<Self>;
}

/// `true`, `yes`, `on` and positive numbers count as true.
impl ActionValue for bool {
    const KIND: ValueType = ValueType::Bool;

    fn read(raw: &RawValue) -> Option<Self> {
        Some(match raw {
            RawValue::On => true,
            RawValue::Off => false,
            RawValue::Text(text) => match text.trim().to_ascii_lowercase().as_str() {
                "true" | "yes" | "on" => true,
                number => !number.is_empty() && is_digits(number) && number.bytes().any(|byte| byte != b'0'),
            },
        })
    }
}

impl ActionValue for i64 {
    const KIND: ValueType = ValueType::Int;

    fn read(raw: &RawValue) -> Option<Self> {
        match raw {
            RawValue::On => Some(1),
            RawValue::Off => Some(0),
            RawValue::Text(text) => text.trim().parse().ok(),
        }
    }
}

impl ActionValue for Box<str> {
    const KIND: ValueType = ValueType::Text;

    fn read(raw: &RawValue) -> Option<Self> {
        Some(match raw {
            RawValue::On => "True".into(),
            RawValue::Off => "False".into(),
            RawValue::Text(text) => text.clone(),
        })
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WordList(pub Vec<Box<str>>);

impl ActionValue for WordList {
    const KIND: ValueType = ValueType::Set;

    fn read(raw: &RawValue) -> Option<Self> {
        Some(Self(match raw {
            RawValue::On => vec!["True".into()],
            RawValue::Off => Vec::new(),
            RawValue::Text(text) => words(text).map(Box::from).collect(),
        }))
    }
}

/// Splits a whitespace-separated list.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split_whitespace()
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum IntOrDuration {
    /// A number whose unit depends on the action.
    Int(i64),
    Seconds(u64),
}

impl ActionValue for IntOrDuration {
    const KIND: ValueType = ValueType::IntOrDuration;

    fn read(raw: &RawValue) -> Option<Self> {
        if let Some(number) = i64::read(raw) {
            return Some(Self::Int(number));
        }
        match raw {
            RawValue::Text(text) => parse_duration(text).map(Self::Seconds),
            RawValue::On | RawValue::Off => None,
        }
    }
}

fn is_digits(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The credential that accompanies the OTP.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OtpPinMode {
    #[default]
    TokenPin,
    Password,
    /// No PIN is expected; the entire input is the OTP.
    OnlyOtp,
    IgnorePin,
}

impl ActionValue for OtpPinMode {
    const KIND: ValueType = ValueType::Set;

    /// Unknown values select the token PIN, as in LinOTP.
    fn read(raw: &RawValue) -> Option<Self> {
        let text = match raw {
            RawValue::On => "1",
            RawValue::Off => "0",
            RawValue::Text(text) => text.trim(),
        };
        Some(match text {
            "1" | "password" => Self::Password,
            "2" | "only_otp" => Self::OnlyOtp,
            "3" | "ignore_pin" => Self::IgnorePin,
            _ => Self::TokenPin,
        })
    }
}

/// The value of `otp_separator`, or `None` if the policy turns it off.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OtpSeparator(pub Option<char>);

impl ActionValue for OtpSeparator {
    const KIND: ValueType = ValueType::Text;

    fn read(raw: &RawValue) -> Option<Self> {
        match raw {
            RawValue::On => None,
            RawValue::Off => Some(Self(None)),
            RawValue::Text(text) => text.parse().ok().filter(char::is_ascii_punctuation).map(Some).map(Self),
        }
    }
}

/// The lock duration if `lock_ends` has no value.
pub(crate) const DEFAULT_LOCK_SECONDS: u64 = 15 * 60;

/// The value of `lock_ends`: the duration of the first lock in seconds, or `None` to stay locked until a reset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LockDuration(pub Option<u64>);

impl ActionValue for LockDuration {
    const KIND: ValueType = ValueType::IntOrDuration;

    /// Treats 0 and `false` as "never expires", because a zero-second lock would amount to no lock at all.
    fn read(raw: &RawValue) -> Option<Self> {
        let seconds = match (raw, IntOrDuration::read(raw)) {
            (RawValue::On, _) => DEFAULT_LOCK_SECONDS,
            (_, Some(IntOrDuration::Int(number))) => u64::try_from(number).unwrap_or(0),
            (_, Some(IntOrDuration::Seconds(seconds))) => seconds,
            (_, None) => return None,
        };
        Some(Self(Some(seconds).filter(|seconds| *seconds > 0)))
    }
}

/// The value of `auth_cache`: a lifetime with an optional reuse limit, such as `10s/2` or `8h` (unlimited reuse).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuthCache {
    /// Lifetime measured from the login. 0 disables the cache.
    pub seconds: u64,
    /// How many times the cached credential may be reused.
    pub max_reuses: u32,
}

impl ActionValue for AuthCache {
    const KIND: ValueType = ValueType::Text;

    fn read(raw: &RawValue) -> Option<Self> {
        const DAY: u64 = 86_400;
        let text = match raw {
            RawValue::On => return None,
            RawValue::Off => "0",
            RawValue::Text(text) => text,
        };
        let (time, repeats) = match text.split_once('/') {
            Some((time, repeats)) => (time, repeats.trim().parse().ok()?),
            None => (text, u32::MAX),
        };
        Some(Self {
            seconds: parse_duration(time.trim()).filter(|seconds| *seconds <= DAY)?,
            max_reuses: repeats,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::policy::action_syntax::ActionMap;

    fn read<T: ActionValue>(action: &str) -> Option<T> {
        let items = ActionMap::parse(action).unwrap();
        T::read(items.get("k").unwrap())
    }

    #[test]
    fn raw_values_convert_by_type() {
        let text = |value: &str| Some(Box::<str>::from(value));
        for (action, bool, int, string) in [
            ("k", true, Some(1), text("True")),
            ("!k", false, Some(0), text("False")),
            ("k=false", false, Some(0), text("False")),
            ("k=true", true, None, text("true")),
            ("k=TRUE", true, None, text("TRUE")),
            ("k=1", true, Some(1), text("1")),
            ("k=2", true, Some(2), text("2")),
            ("k=0", false, Some(0), text("0")),
            ("k=-1", false, Some(-1), text("-1")),
            ("k=yes", true, None, text("yes")),
            ("k=on", true, None, text("on")),
            ("k=", false, None, text("")),
            ("k=abc", false, None, text("abc")),
        ] {
            assert_eq!(read::<bool>(action), Some(bool), "{action}");
            assert_eq!(read::<i64>(action), int, "{action}");
            assert_eq!(read::<Box<str>>(action), string, "{action}");
        }
    }

    #[test]
    fn parses_lists_and_durations() {
        let set = |list: &[&str]| Some(WordList(list.iter().map(|word| (*word).into()).collect()));
        assert_eq!(read::<WordList>("k=qr  u2f "), set(&["qr", "u2f"]));
        assert_eq!(read::<WordList>("k="), set(&[]));
        assert_eq!(read::<IntOrDuration>("k=10"), Some(IntOrDuration::Int(10)));
        assert_eq!(read::<IntOrDuration>("k=8d 1m"), Some(IntOrDuration::Seconds(8 * 86_400 + 60)));
        assert_eq!(read::<IntOrDuration>("k=P1DT2H"), Some(IntOrDuration::Seconds(93_600)));
        assert_eq!(read::<IntOrDuration>("k=soon"), None);
    }
}
