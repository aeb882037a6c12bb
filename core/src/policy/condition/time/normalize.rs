//! Validation and normalization of time conditions.
//!
//! The input syntax is richer than the stored form: `22-6` spans midnight, 7 means Sunday, and `0-30/5` is a stepped
//! range. These are expanded before storing (`22-23,0-6`), so that nodes of all versions interpret them identically.
//! Windows that can never match are rejected, because the policy would silently have no effect.

use jiff::ToSpan as _;
use jiff::civil::Date;
use tessera_texts::{Text, text};

use super::super::entries;
use super::{Entry, Field, invalid_field, number};
use crate::policy::condition::split_negation;

/// A field's name and valid range.
#[derive(PartialEq, Eq)]
struct FieldSpec {
    name: &'static str,
    min: u64,
    max: u64,
    /// Describes the valid range in error messages.
    range_description: &'static str,
}

/// The alternative number for Sunday.
const SUNDAY: u64 = 7;

const WEEKDAY: FieldSpec = FieldSpec {
    name: "day of the week",
    min: 0,
    max: 6,
    range_description: "must be 0 (Sunday) to 6, or 7 for Sunday",
};
const YEAR: FieldSpec = FieldSpec {
    name: "year",
    min: 1970,
    max: 9999,
    range_description: "must have four digits, such as 2026",
};
const FIELD_SPECS: [FieldSpec; 6] = [
    FieldSpec { name: "minute", min: 0, max: 59, range_description: "must be 0 to 59" },
    FieldSpec { name: "hour", min: 0, max: 23, range_description: "must be 0 to 23 (22-6 spans midnight)" },
    FieldSpec { name: "day of the month", min: 1, max: 31, range_description: "must be 1 to 31" },
    FieldSpec { name: "month", min: 1, max: 12, range_description: "must be 1 to 12" },
    WEEKDAY,
    YEAR,
];

/// Within any span of this many years, every date falls on every day of the week.
const YEARS_TO_CHECK: usize = 40;

/// Validates a time column and converts it to the stored form. Input that needs no expansion is returned unchanged.
pub fn normalize(text: &str) -> Result<String, Text> {
    let mut changed = false;
    let mut windows = Vec::new();
    for entry in entries(text, ';') {
        let stored = expand_window(entry)?;
        changed |= stored.is_some();
        windows.push(stored.unwrap_or_else(|| entry.to_owned()));
    }
    Ok(if changed { windows.join("; ") } else { text.to_owned() })
}

/// Returns a warning if part of a stored time column can never match.
#[must_use]
pub fn never_matches_warning(stored: &str) -> Option<String> {
    match normalize(stored) {
        Ok(text) if text == stored => None,
        Ok(text) => Some(format!(
            "part of the time condition never matches; save the policy again to convert it to '{text}'"
        )),
        Err(problem) => Some(format!("part of the time condition never matches: {problem}")),
    }
}

/// Returns `None` if the window needs no change.
fn expand_window(entry: &str) -> Result<Option<String>, Text> {
    let Entry::Window { .. } = Entry::parse(entry)? else { return Ok(None) };
    let (negated, fields) = split_negation(entry);
    let texts: Vec<&str> = fields.split_whitespace().collect();
    let mut stored = Vec::new();
    for (unit, text) in FIELD_SPECS.iter().zip(&texts) {
        stored.push(expand_field(unit, text)?);
    }
    let is_changed = stored.iter().zip(&texts).any(|(stored, text)| stored != text);
    let stored = format!("{}{}", if negated { "-" } else { "" }, stored.join(" "));
    if !is_satisfiable(&stored)? {
        return Err(text!(error_text_never_matches_no, text = entry));
    }
    Ok(is_changed.then_some(stored))
}

fn expand_field(unit: &FieldSpec, text: &str) -> Result<String, Text> {
    if text == "*" {
        return Ok(text.to_owned());
    }
    if text.starts_with("*/") {
        let step = Field::parse(text).ok_or_else(|| invalid_field(text))?;
        let some = (unit.min..=unit.max).any(|value| step.matches(value));
        return if some { Ok(text.to_owned()) } else { Err(unit.out_of_range(&text)) };
    }
    let items = text.split(',').map(|item| match item.split_once('/') {
        Some((range, step)) => expand_stepped_range(unit, range, step),
        None => match item.split_once('-') {
            Some((from, to)) => range(unit, item, value(from)?, value(to)?),
            None => Ok(unit.validate(value(item)?)?.to_string()),
        },
    });
    Ok(items.collect::<Result<Vec<_>, _>>()?.join(","))
}

fn value(text: &str) -> Result<u64, Text> {
    number(text).ok_or_else(|| invalid_field(text))
}

impl FieldSpec {
    fn out_of_range(&self, value: &impl std::fmt::Display) -> Text {
        text!(error_invalid_unit_value_rule, unit = self.name, value, rule = self.range_description)
    }

    /// Checks a value's range and maps weekday 7 to 0.
    fn validate(&self, value: u64) -> Result<u64, Text> {
        match value {
            SUNDAY if *self == WEEKDAY => Ok(0),
            _ if (self.min..=self.max).contains(&value) => Ok(value),
            _ => Err(self.out_of_range(&value)),
        }
    }
}

/// Expands a range. A reversed range wraps around the end of the day, week, month or year.
fn range(unit: &FieldSpec, text: &str, from: u64, to: u64) -> Result<String, Text> {
    let FieldSpec { min, max, .. } = *unit;
    if *unit == WEEKDAY && (from, to) == (min, SUNDAY) {
        return Ok(format_range(min, max));
    }
    // Tolerate ranges that are off by one, because `0-24` is commonly used to mean all hours.
    let is_off_by_one = from.saturating_add(1) >= min && to <= max + 1 && from <= max && to >= min;
    if from <= to && is_off_by_one && *unit != WEEKDAY && *unit != YEAR {
        return Ok(text.to_owned());
    }
    let (first, last) = (unit.validate(from)?, unit.validate(to)?);
    if first <= last {
        return Ok(if (first, last) == (from, to) { text.to_owned() } else { format_range(first, last) });
    }
    if *unit == YEAR {
        return Err(text!(error_year_range_text_ends, text));
    }
    Ok(format!("{},{}", format_range(first, max), format_range(min, last)))
}

fn format_range(first: u64, last: u64) -> String {
    if first == last { first.to_string() } else { format!("{first}-{last}") }
}

/// Expands `a-b/n` to every n-th value from `a` to `b`.
fn expand_stepped_range(unit: &FieldSpec, range: &str, step: &str) -> Result<String, Text> {
    let wrong = || invalid_field(&format!("{range}/{step}"));
    let (from, to) = range.split_once('-').ok_or_else(wrong)?;
    let step = number(step).and_then(|step| usize::try_from(step).ok()).filter(|step| *step > 0);
    let (step, first, last) =
        (step.ok_or_else(wrong)?, unit.validate(value(from)?)?, unit.validate(value(to)?)?);
    // A stepped year range could expand to thousands of values.
    if *unit == YEAR {
        return Err(wrong());
    }
    let values: Vec<u64> = if first <= last {
        (first..=last).step_by(step).collect()
    } else {
        (first..=unit.max).chain(unit.min..=last).step_by(step).collect()
    };
    Ok(values.iter().map(u64::to_string).collect::<Vec<_>>().join(","))
}

/// Returns true if any date satisfies the window.
fn is_satisfiable(window: &str) -> Result<bool, Text> {
    let Entry::Window { fields: [_, _, day, month, weekday, year], .. } = Entry::parse(window)? else {
        return Ok(true);
    };
    if [&day, &month, &weekday].into_iter().all(|field| *field == Field::Any) {
        return Ok(true);
    }
    let years = (YEAR.min..=YEAR.max).filter(|candidate| year.matches(*candidate)).take(YEARS_TO_CHECK);
    let first_days = years.filter_map(|year| Date::new(year.try_into().ok()?, 1, 1).ok());
    let mut dates = first_days
        .flat_map(|first| first.series(1.day()).take_while(move |date| date.year() == first.year()));
    let has = |field: &Field, number: i8| field.matches(number.unsigned_abs().into());
    Ok(dates.any(|date| {
        has(&month, date.month())
            && has(&day, date.day())
            && has(&weekday, date.weekday().to_sunday_zero_offset())
    }))
}

#[cfg(test)]
mod tests {
    use super::super::TimeCondition;
    use super::*;
    use crate::time::time_zone::WallTime;

    #[test]
    fn expands_shorthand() {
        for (text, stored) in [
            ("* 22-6 * * * *", "* 22-23,0-6 * * * *"),
            ("* 22-0 * * * *", "* 22-23,0 * * * *"),
            ("* * * * 7 *", "* * * * 0 *"),
            ("* * * * 1-7 *", "* * * * 1-6,0 *"),
            ("* * * * 0-7 *", "* * * * 0-6 *"),
            ("* * * * 7-2 *", "* * * * 0-2 *"),
            ("* * * * 5-1 *", "* * * * 5-6,0-1 *"),
            ("* * * * 6,7 *", "* * * * 6,0 *"),
            ("* * 25-5 12-1 * *", "* * 25-31,1-5 12,1 * *"),
            ("0-30/15 * * * * *", "0,15,30 * * * * *"),
            ("* 20-4/4 * * * *", "* 20,0,4 * * * *"),
            ("* * * * * *; ! * 22-6 * * * *", "* * * * * *; -* 22-23,0-6 * * * *"),
        ] {
            assert_eq!(normalize(text).as_deref(), Ok(stored), "{text}");
            assert_eq!(
                normalize(stored).as_deref(),
                Ok(stored),
                "{text}: normalization should be idempotent"
            );
        }
    }

    #[test]
    fn leaves_normalized_input_unchanged() {
        for text in [
            "",
            "*",
            "* * * * * *;",
            "*   *    * * * *; -* 18-23 * * * *; !*  0-6  * * * *",
            "* 8-17 * * 1-5 *",
            "! * 0-24 * * * *; *",
            "*/15 8,10 1-31 */3 0 2016-2030",
            "* * 29 2 * *",
            "* * 13 * 5 *",
            "0-60 * 0-31 * * *",
        ] {
            assert_eq!(normalize(text).as_deref(), Ok(text));
            assert_eq!(never_matches_warning(text), None, "{text}");
        }
    }

    #[test]
    fn rejects_impossible_windows_with_reason() {
        for (text, reason) in [
            ("* 25 * * * *", "invalid hour 25: must be 0 to 23"),
            ("* 24 * * * *", "invalid hour 24"),
            ("* 8-71 * * * *", "invalid hour 71"),
            ("75 * * * * *", "invalid minute 75: must be 0 to 59"),
            ("* * 0 * * *", "invalid day of the month 0: must be 1 to 31"),
            ("* * 32 * * *", "invalid day of the month 32"),
            ("* * * 13 * *", "invalid month 13: must be 1 to 12"),
            ("* * * * 8 *", "invalid day of the week 8"),
            ("* * * * * 26", "invalid year 26: must have four digits"),
            ("* * * * * 2030-2026", "the year range 2030-2026 ends before it begins"),
            ("* * */32 * * *", "invalid day of the month */32"),
            ("* * 30 2 * *", "'* * 30 2 * *' never matches"),
            ("* * 29 2 * 2026", "never matches"),
            // This date was a Wednesday, so the weekday field cannot match.
            ("* * 14 12 1 2016", "never matches"),
            ("* * * * * *; -* 25 * * * *", "invalid hour 25"),
            ("* 8-17,25 * * * *", "invalid hour 25"),
            ("* * * * * 2000-3000/2", "'2000-3000/2' must be"),
            ("0-30/0 * * * * *", "'0-30/0' must be"),
            ("* mon * * * *", "'mon' must be"),
        ] {
            let error = normalize(text).unwrap_err().to_string();
            assert!(error.contains(reason), "{text}: {error}");
        }
    }

    proptest::proptest! {
        #[test]
        fn normalization_is_idempotent(
            fields in proptest::collection::vec(r"\*|\*/[0-9]{1,2}|[0-9]{1,2}(-[0-9]{1,2})?(/[0-9])?(,[0-9]{1,2}(-[0-9])?)?", 5)
        ) {
            let text = format!("-{} *; *", fields.join(" "));
            if let Ok(stored) = normalize(&text) {
                proptest::prop_assert!(TimeCondition::parse(&stored).is_ok(), "{text}: {stored}");
                proptest::prop_assert_eq!(normalize(&stored), Ok(stored), "{}", text);
            }
        }
    }

    /// Stored time columns keep their meaning, but produce a warning.
    #[test]
    fn impossible_stored_windows_warn_and_never_match() {
        let midnight = WallTime { minute: 0, hour: 0, day: 18, month: 12, weekday: 0, year: 2026 };
        for (stored, warning) in [
            ("* 22-6 * * * *", "convert it to '* 22-23,0-6 * * * *'"),
            ("* * * * 7 *", "convert it to '* * * * 0 *'"),
            ("* 25 * * * *", "invalid hour 25"),
            ("0-30/5 * * * * *", "convert it to '0,5,10,15,20,25,30 * * * * *'"),
        ] {
            assert!(!TimeCondition::parse(stored).unwrap().matches(midnight), "{stored}");
            assert!(never_matches_warning(stored).unwrap().contains(warning), "{stored}");
            if let Ok(text) = normalize(stored) {
                assert!(TimeCondition::parse(&text).unwrap().matches(midnight), "{text}");
            }
        }
    }
}
