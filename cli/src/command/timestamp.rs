//! Parsing and formatting of timestamps, all in UTC.
//!
//! `jiff` parses each pattern. This module adds the precision, and the patterns of LinOTP's replies, which tables reformat.

use std::time::{SystemTime, UNIX_EPOCH};

use tessera_core::time::UnixMillis;

use crate::exit::UsageError;
use crate::output;

/// The accepted formats, for error messages.
const FORMAT_HINT: &str = "a time such as 2026-12-31, '2026-12-31 23:59', today or yesterday";
const DATES: [&str; 4] = ["%F", "%a, %d %b %Y", "%d/%m/%y", "%d/%m/%Y"];
/// What may follow a date, and the ISO format of the same precision.
const TIMES: [(&str, &str); 5] =
    [("", "%F"), (" %H:%M", "%FT%H:%M"), ("T%H:%M", "%FT%H:%M"), (" %T", "%FT%T"), ("T%T", "%FT%T")];

/// A timestamp that keeps the precision of its input: day, minute, second or fraction of a second.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Timestamp {
    /// The start of the day, minute or second.
    start: UnixMillis,
    /// `2026-11-21`, `2026-11-21T20:33`, `2026-11-21T20:33:12` or `2026-11-21T20:33:12.620`.
    iso: String,
}

impl Timestamp {
    /// Parses `today`, `yesterday`, or any format that the CLI or server prints, optionally with less precision.
    ///
    /// The formats are `2026-11-21 20:33:12`, `2026-11-21T20:33:12.620+00:00`, `Sat, 21 Nov 2026 20:33:12
    /// GMT` and `21/11/26 20:33`.
    pub(super) fn parse(text: &str) -> Result<Self, UsageError> {
        Self::read(text, now()).ok_or_else(|| UsageError(format!("'{text}' is not {FORMAT_HINT}")))
    }

    fn read(text: &str, now: UnixMillis) -> Option<Self> {
        const DAY: u64 = 86_400;
        let day = |seconds| Self::new(UnixMillis::from_seconds(seconds / DAY * DAY), "%F");
        let text = text.trim();
        let text =
            [" UTC", " GMT", "+00:00", "Z"].iter().find_map(|zone| text.strip_suffix(zone)).unwrap_or(text);
        match text {
            "today" => return Some(day(now.seconds())),
            "yesterday" => return now.seconds().checked_sub(DAY).map(day),
            _ => {}
        }
        if let Some((whole, digits)) = text.split_once('.') {
            let second = Self::read(whole, now).filter(|second| second.iso.matches(':').count() == 2)?;
            let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
            return is_number.then(|| Self { iso: format!("{}.{digits}", second.iso), ..second });
        }
        let mut formats =
            DATES.iter().flat_map(|date| TIMES.map(|(time, iso)| (format!("{date}{time}"), iso)));
        formats.find_map(|(pattern, iso)| Some(Self::new(UnixMillis::parse(&pattern, text)?, iso)))
    }

    fn new(start: UnixMillis, pattern: &'static str) -> Self {
        Self { start, iso: start.format(pattern) }
    }

    /// Returns the date part, such as `2026-11-21`.
    pub(super) fn day(&self) -> &str {
        self.iso.get(..10).unwrap_or(&self.iso)
    }

    pub(super) fn is_day(&self) -> bool {
        self.iso == self.day()
    }

    /// Returns the start of the specified time period as a Unix timestamp.
    pub(super) const fn seconds(&self) -> u64 {
        self.start.seconds()
    }

    /// Returns the Unix timestamp, defaulting to 23:59 if only a date was given.
    pub(super) fn last_minute(&self) -> u64 {
        const LAST_MINUTE_OFFSET: u64 = 86_400 - 60;
        if self.is_day() { self.seconds().saturating_add(LAST_MINUTE_OFFSET) } else { self.seconds() }
    }

    /// Returns a pattern that matches audit log timestamps within this day, minute or second.
    pub(super) fn pattern(&self) -> String {
        format!("{}*", self.iso)
    }
}

/// Reformats a server timestamp as `2026-11-21 20:33`. Other text is returned unchanged.
pub(super) fn format_to_the_minute(text: &str) -> String {
    format_truncated(text, "2026-11-21 20:33".len())
}

/// Like [`format_to_the_minute`], but includes seconds.
pub(super) fn format_seconds(text: &str) -> String {
    format_truncated(text, "2026-11-21 20:33:12".len())
}

fn format_truncated(text: &str, length: usize) -> String {
    match Timestamp::read(text, UnixMillis(0)) {
        Some(timestamp) => timestamp.iso.get(..length).unwrap_or(&timestamp.iso).replace('T', " "),
        None => text.to_owned(),
    }
}

/// Applies `format` to a server timestamp if output goes to a terminal. Scripts get the server's format.
pub(super) fn format_for_output(text: &str, format: fn(&str) -> String) -> String {
    if output::terminal_width().is_some() { format(text) } else { text.to_owned() }
}

pub(super) fn now() -> UnixMillis {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    UnixMillis(u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected values were computed with `date -u -d @1795293192 +%FT%T`.
    const NOW: UnixMillis = UnixMillis(1_795_293_192_620);

    #[test]
    fn every_printed_format_parses() {
        for (text, pattern) in [
            ("2026-11-21 20:33:12", "2026-11-21T20:33:12*"),
            ("2026-11-21 20:33", "2026-11-21T20:33*"),
            ("2026-11-21T20:33:12.620+00:00", "2026-11-21T20:33:12.620*"),
            ("Sat, 21 Nov 2026 20:33:12 GMT", "2026-11-21T20:33:12*"),
            ("21/11/26 20:33", "2026-11-21T20:33*"),
            ("2026-11-21 20:33 UTC", "2026-11-21T20:33*"),
            ("2026-11-21", "2026-11-21*"),
            ("today", "2026-11-21*"),
            ("yesterday", "2026-11-20*"),
        ] {
            assert_eq!(Timestamp::read(text, NOW).unwrap().pattern(), pattern, "{text}");
        }
    }

    #[test]
    fn invalid_timestamps_are_rejected() {
        for text in [
            "",
            "tomorrow",
            "2026-13-01",
            "2026-02-29",
            "2026-11",
            "2026-11-21 25:00",
            "2026-11-21 20",
            "2026-11-21 20:33:12:01",
            "2026-11-21 20:33.5",
            "2026-11-21 +2:33",
            "Sat, 21 Nom 2026 20:33:12 GMT",
            "11/21/26",
            "é",
        ] {
            assert_eq!(Timestamp::read(text, NOW), None, "{text}");
        }
    }

    #[test]
    fn an_end_date_without_a_time_defaults_to_23_59() {
        // The expected value was computed with `date -u -d '2026-12-01 23:59' +%s`.
        for text in ["2026-12-01", "2026-12-01 23:59"] {
            assert_eq!(Timestamp::read(text, NOW).unwrap().last_minute(), 1_796_169_540, "{text}");
        }
    }

    #[test]
    fn tables_use_one_timestamp_format() {
        for text in ["Sat, 21 Nov 2026 20:33:12 GMT", "21/11/26 20:33", "2026-11-21T20:33:12.620+00:00"] {
            assert_eq!(format_to_the_minute(text), "2026-11-21 20:33");
        }
        assert_eq!(format_seconds("2026-11-21T20:33:12.620+00:00"), "2026-11-21 20:33:12");
        assert_eq!(format_seconds("21/11/26 20:33"), "2026-11-21 20:33");
        assert_eq!(
            (
                format_to_the_minute("").as_str(),
                format_to_the_minute("2026-11-21").as_str(),
                format_to_the_minute("x").as_str()
            ),
            ("", "2026-11-21", "x")
        );
    }
}
