//! Converts a phone number as people write it to the form that a provider needs.

mod plan;

pub use self::plan::NumberingPlan;

/// The limit of ITU-T E.164, including the country code.
const DIGITS_MAX: usize = 15;
/// With fewer digits, many national numbers also fit another country: 651 234 5678 is in Minnesota or Singapore.
const UNMARKED_INTERNATIONAL_DIGITS_MIN: usize = 11;

/// A provider's `DEFAULT_COUNTRY_CODE`, which says how to read a number without `+`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DefaultCountry {
    /// Every number starts with its country code.
    Included,
    Plan(NumberingPlan),
}

impl DefaultCountry {
    pub const EXPECTED: &str = "a country code such as +49, or 'included'";

    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        if text.trim().eq_ignore_ascii_case("included") {
            return Some(Self::Included);
        }
        NumberingPlan::find(text).map(Self::Plan)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NumberFormat<'a> {
    /// Removes punctuation, and leaves all prefixes to the gateway.
    Compact,
    /// E.164 for a number with `+` or `00`. The gateway interprets the digits of any other.
    E164IfMarked,
    /// Always E.164. National numbers need a default country.
    E164(Option<&'a DefaultCountry>),
}

/// The messages omit the number, because they are logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NumberError {
    #[error("the phone number contains an extension, letters or a second number")]
    NotOneNumber,
    #[error("the phone number is empty or has too many digits")]
    Length,
    #[error(
        "the phone number has no clear country code; add one with +, or set the provider's DEFAULT_COUNTRY_CODE"
    )]
    NoCountry,
    #[error(
        "the phone number is ambiguous or does not fit the default country +{0}; add its country code with +"
    )]
    Ambiguous(&'static str),
    #[error("DEFAULT_COUNTRY_CODE must be {}", DefaultCountry::EXPECTED)]
    InvalidDefaultCountry,
}

impl NumberError {
    /// Returns false if the next provider is tried, which may have another default country or take national numbers.
    #[must_use]
    pub const fn concerns_recipient(self) -> bool {
        matches!(self, Self::NotOneNumber | Self::Length)
    }
}

/// Normalizes a number. Text around it, such as `tel:` or `(private)`, is ignored.
pub fn normalize(text: &str, format: NumberFormat<'_>) -> Result<String, NumberError> {
    let start = text.find(|c: char| c.is_ascii_digit()).ok_or(NumberError::Length)?;
    let (before, number) = text.split_at(start);
    let number = number.trim_end_matches(|c: char| !c.is_numeric());
    if number.contains(|c: char| !c.is_ascii_digit() && (c.is_alphanumeric() || "+,;#*".contains(c))) {
        return Err(NumberError::NotOneNumber);
    }
    // After a country code, (0) is dialled only within that country. A leading one has lost its parenthesis here.
    let digits: String = number.replace("(0)", "").chars().filter(char::is_ascii_digit).collect();
    let has_plus = before.contains(['+', '\u{ff0b}']);
    let international = match (format, digits.strip_prefix("00")) {
        (NumberFormat::Compact, _) => {
            return Ok(if before.trim_start().starts_with('+') { format!("+{digits}") } else { digits });
        }
        _ if has_plus => digits.as_str(),
        (NumberFormat::E164(Some(DefaultCountry::Plan(plan))), _) => {
            let Some(international) = plan.strip_exit_prefix(&digits) else {
                let significant =
                    plan.significant_digits(&digits).ok_or(NumberError::Ambiguous(plan.code))?;
                return e164(&[plan.code, significant].concat());
            };
            international
        }
        // If the rest is too long, 00 only starts the prefix for calls abroad, as in Australia's 0011.
        (_, Some(rest)) if is_too_long(rest) => return Err(NumberError::NoCountry),
        (_, Some(rest)) => rest,
        (NumberFormat::E164IfMarked, None) => return Ok(digits),
        (NumberFormat::E164(country), None) => {
            // Vonage documents E.164 without the plus, so its customers store numbers that way.
            let is_ambiguous = country.is_none() && (before.contains('(') || may_be_national(&digits));
            if is_ambiguous || !is_complete(&digits) {
                return Err(NumberError::NoCountry);
            }
            digits.as_str()
        }
    };
    // Length alone is no reason to refuse a number, because countries add digits.
    let last_group = number.rsplit(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
    if is_too_long(international) && international.strip_suffix(last_group).is_some_and(is_complete) {
        return Err(NumberError::NotOneNumber);
    }
    match NumberingPlan::split(international) {
        Some((plan, significant)) => e164(&[plan.code, significant].concat()),
        None => e164(international),
    }
}

fn is_complete(international: &str) -> bool {
    NumberingPlan::split(international).is_some_and(|(plan, rest)| plan.compare_length(rest).is_eq())
}

fn is_too_long(international: &str) -> bool {
    NumberingPlan::split(international).is_some_and(|(plan, rest)| plan.compare_length(rest).is_gt())
}

/// Returns true if `digits` could be a mobile number without its country code and trunk prefix.
const fn may_be_national(digits: &str) -> bool {
    // China and Germany; Brazil; Austria; Argentina; Indonesia.
    let is_long_national = matches!(
        (digits.len(), digits.as_bytes()),
        (11, [b'1', b'3'..=b'9', ..] | [_, _, b'9', ..] | [b'6', b'5'..=b'9', ..] | [b'9', b'1'..=b'3', ..])
            | (11 | 12, [b'8', ..])
    );
    digits.len() < UNMARKED_INTERNATIONAL_DIGITS_MIN || is_long_national
}

fn e164(digits: &str) -> Result<String, NumberError> {
    match digits.len() {
        _ if digits.starts_with('0') => Err(NumberError::NoCountry),
        1..=DIGITS_MAX => Ok(format!("+{digits}")),
        _ => Err(NumberError::Length),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_country(code: &str, text: &str) -> Result<String, NumberError> {
        normalize(text, NumberFormat::E164(Some(&DefaultCountry::parse(code).unwrap())))
    }

    #[test]
    fn agrees_with_libphonenumber_in_every_country() {
        let mut refused = Vec::new();
        for line in include_str!("phone_number/examples.txt").lines().filter(|line| !line.starts_with('#')) {
            let [code, national, expected] = line.split(';').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            assert_eq!(in_country("49", expected).as_deref(), Ok(expected));
            assert_eq!(in_country("included", &expected.replace('+', "")).as_deref(), Ok(expected));
            let digits = national.replace(|c: char| !c.is_ascii_digit(), "");
            assert_eq!(normalize(&digits, NumberFormat::E164(None)), Err(NumberError::NoCountry), "{line}");
            match in_country(code, national) {
                Ok(number) => assert_eq!(number, expected),
                Err(_) => refused.push(code),
            }
        }
        assert_eq!(refused, ["54"], "only Argentina's national form is not supported");
    }

    #[test]
    fn applies_the_default_country() {
        for (code, text, expected) in [
            ("+1", "1-415-555-0123", Some("+14155550123")),
            ("+1", "011 49 151 23456789", Some("+4915123456789")),
            ("+1", "0049 151 23456789", Some("+4915123456789")),
            ("+1", "555-0123", None),
            ("+1", "0151 23456789", None),
            ("+49", "(0)151/234 567-89", Some("+4915123456789")),
            ("+49", "4915123456789", Some("+4915123456789")),
            ("+49", "030 123456", Some("+4930123456")),
            ("+49", "41791234567", None),
            ("+49", "15123456789", None),
            ("+39", "393 123 4567", Some("+393931234567")),
            ("+39", "02 1234 5678", Some("+390212345678")),
            ("+61", "0011 49 151 23456789", None),
            ("included", "4791234567", Some("+4791234567")),
            ("included", "(415) 555-0123", None),
            ("included", "0151 23456789", None),
            ("+91", "91234 56789", Some("+919123456789")),
        ] {
            assert_eq!(in_country(code, text).ok().as_deref(), expected, "{text} in {code}");
        }
    }

    #[test]
    fn works_without_a_default_country() {
        for (text, expected) in [
            ("+49 (0)170-111", Ok("+49170111")),
            ("0049 170/111 (private)", Ok("+49170111")),
            ("tel:(+1) 555.0100", Ok("+15550100")),
            ("\u{202a}+49\u{a0}170\u{2011}111\u{202c}", Ok("+49170111")),
            ("447700900123", Ok("+447700900123")),
            ("(415) 555-0123", Err(NumberError::NoCountry)),
            ("33612345678", Ok("+33612345678")),
            ("5215512345678", Ok("+5215512345678")),
            ("+49 (0151) 23456789", Ok("+4915123456789")),
            ("0044 07400 123456", Ok("+447400123456")),
            ("+39 02 1234 5678", Ok("+390212345678")),
            ("+1 415 555 0123-45", Err(NumberError::NotOneNumber)),
            ("0011 49 151 23456789", Err(NumberError::NoCountry)),
            ("13812345678", Err(NumberError::NoCountry)),
            ("41 99123-4567", Err(NumberError::NoCountry)),
            ("812 3456 78901", Err(NumberError::NoCountry)),
            ("6512345678", Err(NumberError::NoCountry)),
            ("(11) 96123-4567", Err(NumberError::NoCountry)),
            ("0151 23456789", Err(NumberError::NoCountry)),
            ("+1 415 555 0123 x45", Err(NumberError::NotOneNumber)),
            ("+49 170 1, +49 170 2", Err(NumberError::NotOneNumber)),
            ("+49 151 23456789 / 0151 2345", Err(NumberError::NotOneNumber)),
            ("+4915123456789012", Err(NumberError::Length)),
            ("none", Err(NumberError::Length)),
        ] {
            assert_eq!(normalize(text, NumberFormat::E164(None)), expected.map(str::to_owned), "{text}");
        }
    }
}
