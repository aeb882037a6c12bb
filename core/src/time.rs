//! Timestamps, dates and time zones. Time is always passed in; this crate never reads a clock.

pub mod time_zone;
pub mod validity_date;

use jiff::{SignedDuration, civil};
use serde::{Deserialize, Serialize};

/// A point in cluster time, in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct UnixMillis(pub u64);

const EPOCH: civil::DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

impl UnixMillis {
    /// Parses a time in UTC with a [`jiff::fmt::strtime`] pattern. Returns `None` before 1970.
    #[must_use]
    pub fn parse(pattern: &str, text: &str) -> Option<Self> {
        Self::from_civil(civil::DateTime::strptime(pattern, text).ok()?)
    }

    /// Formats this instant in UTC with a [`jiff::fmt::strtime`] pattern.
    #[must_use]
    pub fn format(self, pattern: &'static str) -> String {
        self.to_civil().strftime(pattern).to_string()
    }

    /// Converts a date and time in UTC. Returns `None` before 1970.
    #[must_use]
    pub fn from_civil(time: civil::DateTime) -> Option<Self> {
        time.duration_since(EPOCH).as_millis().try_into().ok().map(Self)
    }

    /// Returns the date and time in UTC. Instants after the year 9999 saturate.
    #[must_use]
    pub fn to_civil(self) -> civil::DateTime {
        EPOCH.saturating_add(SignedDuration::from_millis(i64::try_from(self.0).unwrap_or(i64::MAX)))
    }

    /// Returns whole seconds, rounding down.
    #[must_use]
    pub const fn seconds(self) -> u64 {
        self.0 / 1000
    }

    /// Adds `seconds`, saturating on overflow.
    #[must_use]
    pub const fn plus_seconds(self, seconds: u64) -> Self {
        Self(self.0.saturating_add(seconds.saturating_mul(1000)))
    }

    #[must_use]
    pub const fn from_seconds(seconds: u64) -> Self {
        Self(seconds.saturating_mul(1000))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected values from `date -u -d @<seconds>`.
    #[test]
    fn timestamps_and_dates_round_trip() {
        for (seconds, year, month, day, hour, minute, second) in [
            (0, 1970, 1, 1, 0, 0, 0),
            (68_169_599, 1972, 2, 28, 23, 59, 59),
            (951_782_400, 2000, 2, 29, 0, 0, 0),
            (951_868_800, 2000, 3, 1, 0, 0, 0),
            (1_795_293_016, 2026, 11, 21, 20, 30, 16),
            (4_107_542_399, 2100, 2, 28, 23, 59, 59),
            (4_107_542_400, 2100, 3, 1, 0, 0, 0),
        ] {
            let (date, instant) = (
                civil::datetime(year, month, day, hour, minute, second, 0),
                UnixMillis::from_seconds(seconds),
            );
            assert_eq!((instant.to_civil(), UnixMillis::from_civil(date)), (date, Some(instant)));
        }
    }

    #[test]
    fn dates_are_limited_to_the_years_1970_to_9999() {
        assert_eq!(
            UnixMillis::parse("%F %T", "9999-12-31 23:59:59"),
            Some(UnixMillis::from_seconds(253_402_300_799))
        );
        for text in ["1969-12-31", "10000-01-01", "26-11-21", "2026-11-21-1", "2026-02-29"] {
            assert_eq!(UnixMillis::parse("%F", text), None, "{text}");
        }
        assert_eq!(UnixMillis::from_seconds(4_107_542_400).format("%d%m%y"), "010300");
        assert_eq!(UnixMillis(u64::MAX).format("%F %T"), "9999-12-31 23:59:59");
    }
}
