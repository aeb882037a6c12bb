//! The time column of a policy: cron-like windows in wall-clock time.
//!
//! This module parses the stored form, which all nodes interpret identically. [`normalize()`] validates user input and
//! converts it to that form.

mod normalize;

use tessera_texts::{Text, text};

use super::{entries, split_negation};
use crate::time::time_zone::WallTime;

pub use normalize::{never_matches_warning, normalize};

/// Time windows, and exclusions from them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TimeCondition(Vec<Entry>);

#[derive(Clone, Debug, PartialEq, Eq)]
enum Entry {
    Always,
    Window { negated: bool, fields: [Field; 6] },
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Field {
    Any,
    /// Numbers and inclusive ranges. A reversed range is empty.
    Ranges(Vec<(u64, u64)>),
    /// Matches every multiple of this step.
    Step(u64),
    /// A range with a step, such as `0-30/5`. It parses without error but never matches.
    Never,
}

impl Field {
    fn parse(text: &str) -> Option<Self> {
        if text == "*" {
            return Some(Self::Any);
        }
        if let Some(step) = text.strip_prefix("*/") {
            return number(step).filter(|step| *step > 0).map(Self::Step);
        }
        if let Some((range, step)) = text.split_once('/') {
            let (from, to) = range.split_once('-')?;
            return (number(from).is_some() && number(to).is_some() && number(step).is_some())
                .then_some(Self::Never);
        }
        let range = |item: &str| match item.split_once('-') {
            Some((from, to)) => Some((number(from)?, number(to)?)),
            None => number(item).map(|value| (value, value)),
        };
        text.split(',').map(range).collect::<Option<Vec<_>>>().map(Self::Ranges)
    }

    fn matches(&self, value: u64) -> bool {
        match self {
            Self::Any => true,
            Self::Ranges(ranges) => ranges.iter().any(|(from, to)| (*from..=*to).contains(&value)),
            Self::Step(step) => value.is_multiple_of(*step),
            Self::Never => false,
        }
    }
}

fn invalid_field(text: &str) -> Text {
    text!(error_text_must_comma_separated, text)
}

fn number(text: &str) -> Option<u64> {
    let plain = !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
    plain.then(|| text.parse().ok()).flatten()
}

impl Entry {
    fn parse(text: &str) -> Result<Self, Text> {
        if text == "*" {
            return Ok(Self::Always);
        }
        // Unlike in the other policy columns, a space may follow the negation prefix (`-` or `!`).
        let (negated, window) = split_negation(text);
        let fields: Vec<Field> = window
            .split_whitespace()
            .map(|field| Field::parse(field).ok_or_else(|| invalid_field(field)))
            .collect::<Result<_, _>>()?;
        let fields = <[Field; 6]>::try_from(fields).map_err(|_| text!(error_text_must_six_fields, text))?;
        Ok(Self::Window { negated, fields })
    }
}

impl TimeCondition {
    pub fn parse(text: &str) -> Result<Self, Text> {
        let mut windows: Vec<Entry> = entries(text, ';').map(Entry::parse).collect::<Result<_, Text>>()?;
        // Fast path: most policies apply at all times.
        if let [Entry::Window { negated: false, fields }] = windows.as_slice()
            && fields.iter().all(|field| *field == Field::Any)
        {
            windows = vec![Entry::Always];
        }
        Ok(Self(windows))
    }

    /// Returns true if the condition matches at `time`. An exclusion always wins.
    #[must_use]
    pub fn matches(&self, time: WallTime) -> bool {
        let WallTime { minute, hour, day, month, weekday, year } = time;
        let values = [minute, hour, day, month, weekday, year];
        let mut matched = false;
        for entry in &self.0 {
            let Entry::Window { negated, fields } = entry else {
                matched = true;
                continue;
            };
            if !fields.iter().zip(values).all(|(field, value)| field.matches(value)) {
                continue;
            }
            if *negated {
                return false;
            }
            matched = true;
        }
        matched
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::UnixMillis;

    /// Returns a time on 2016-12-14 (a Wednesday), with the day of the week overridden by `weekday`.
    fn at(hour: u64, minute: u64, weekday: u64) -> WallTime {
        WallTime { minute, hour, day: 14, month: 12, weekday, year: 2016 }
    }

    const WEDNESDAY: u64 = 3;

    #[test]
    fn matches_only_times_inside_a_window() {
        let daytime_only = "*   *    * * * *; -* 18-23 * * * *; !*  0-6  * * * *";
        for (text, time, expected) in [
            (daytime_only, at(15, 30, WEDNESDAY), true),
            (daytime_only, at(18, 0, WEDNESDAY), false),
            (daytime_only, at(6, 0, WEDNESDAY), false),
            ("*  7-17  * * * *; ", at(15, 30, WEDNESDAY), true),
            ("*  7-17  * * * *; ", at(18, 0, WEDNESDAY), false),
            ("*  7-17  * * * *; ", at(6, 0, WEDNESDAY), false),
            ("* 6-18 * * 1-5 *", at(18, 59, 1), true),
            ("* 6-18 * * 1-5 *", at(19, 0, 1), false),
            ("* 6-18 * * 1-5 *", at(12, 0, 6), false),
            ("* * * * 0 *", at(12, 0, 0), true),
            ("* * * * 7 *", at(12, 0, 0), false),
            ("*/15 * * * * *", at(10, 45, 2), true),
            ("*/15 * * * * *", at(10, 46, 2), false),
            ("0-30/5 * * * * *", at(10, 10, 2), false),
            ("* 22-6 * * * *", at(23, 0, 2), false),
            ("*; -* 10 * * * *", at(10, 0, 2), false),
            ("*; -* 10 * * * *", at(11, 0, 2), true),
            ("-* 10 * * * *; *", at(10, 0, 2), false),
            ("- * 10 * * * *; *", at(10, 0, 2), false),
            ("! * 0-24 * * * *", at(10, 0, 2), false),
            ("* 0-24 * * * *;", at(10, 0, 2), true),
            ("* 8,10,12 * * * *", at(10, 0, 2), true),
            ("* 8,12 * * * *", at(10, 0, 2), false),
            ("* * 14 12 * 2016", at(10, 0, 2), true),
            ("* * 14 12 * 2017", at(10, 0, 2), false),
            ("* * 14 * 1 *", at(10, 0, WEDNESDAY), false),
            ("", at(10, 0, 2), false),
        ] {
            assert_eq!(TimeCondition::parse(text).unwrap().matches(time), expected, "{text} {time:?}");
        }
    }

    /// Expected values from `date -u -d @<seconds> '+%M %H %d %m %w %Y'`.
    #[test]
    fn converts_timestamps_to_wall_time() {
        for (seconds, minute, hour, day, month, weekday, year) in [
            (1_481_729_400, 30, 15, 14, 12, 3, 2016),
            (0, 0, 0, 1, 1, 4, 1970),
            (1_795_293_016, 30, 20, 21, 11, 6, 2026),
        ] {
            let time = WallTime { minute, hour, day, month, weekday, year };
            assert_eq!(
                crate::time::time_zone::Zone::default().wall_time(UnixMillis::from_seconds(seconds)),
                time
            );
        }
    }

    #[test]
    fn rejects_invalid_syntax() {
        for text in [
            "* * * * *",
            "* * * * * * *",
            "MON",
            "* mon * * * *",
            "*/0 * * * * *",
            "1, 2 * * * * *",
            "- *",
            "a",
        ] {
            assert!(TimeCondition::parse(text).is_err(), "{text}");
        }
    }
}
