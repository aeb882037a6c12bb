//! Timestamps, dates and time zones. Time is always passed in; this crate never reads a clock.

pub mod time_zone;
pub mod validity_date;

use jiff::{SignedDuration, civil};
use serde::{Deserialize, Serialize};

/// A point in cluster time, in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct UnixMillis(pub u64);

const EPOCH: civil::DateTime = civil::datetime(1970, 1, 1, 0, 0, 0, 0);

/// The latest year that [`DateTime::to_unix`] accepts.
pub(crate) const YEAR_MAX: u64 = 9999;

impl UnixMillis {
    /// Formats this instant in UTC with a [`jiff::fmt::strtime`] pattern. Instants after the year 9999 saturate.
    #[must_use]
    pub fn format(self, pattern: &'static str) -> String {
        self.to_civil_datetime().strftime(pattern).to_string()
    }

    fn to_civil_datetime(self) -> civil::DateTime {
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

/// The fields of a date and time in UTC, not yet validated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DateTime {
    /// Year, 1970 or later.
    pub year: u64,
    /// Month, 1 to 12.
    pub month: u64,
    /// Day of the month, 1 to 31.
    pub day: u64,
    /// Hour, 0 to 23.
    pub hour: u64,
    /// Minute, 0 to 59.
    pub minute: u64,
    /// Second, 0 to 59.
    pub second: u64,
}

impl DateTime {
    /// Converts a timestamp, discarding the milliseconds.
    #[must_use]
    pub fn from_unix(instant: UnixMillis) -> Self {
        // `jiff` only supports years up to 9999. The calendar repeats every 400 years, so split off whole cycles first.
        const CYCLE_MILLIS: u64 = 146_097 * 86_400_000;
        let time = UnixMillis(instant.0 % CYCLE_MILLIS).to_civil_datetime();
        let [month, day, hour, minute, second] =
            [time.month(), time.day(), time.hour(), time.minute(), time.second()]
                .map(|part| part.unsigned_abs().into());
        let year = u64::from(time.year().unsigned_abs()) + instant.0 / CYCLE_MILLIS * 400;
        Self { year, month, day, hour, minute, second }
    }

    /// Converts to a timestamp. Returns `None` if the date is invalid or outside the years 1970 to 9999.
    #[must_use]
    pub fn to_unix(self) -> Option<UnixMillis> {
        let [month, day, hour, minute, second] =
            [self.month, self.day, self.hour, self.minute, self.second].map(|part| i8::try_from(part).ok());
        let time = civil::DateTime::new(self.year.try_into().ok()?, month?, day?, hour?, minute?, second?, 0)
            .ok()?;
        time.duration_since(EPOCH).as_secs().try_into().ok().map(UnixMillis::from_seconds)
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
            let date = DateTime { year, month, day, hour, minute, second };
            assert_eq!(DateTime::from_unix(UnixMillis::from_seconds(seconds)), date);
            assert_eq!(date.to_unix(), Some(UnixMillis::from_seconds(seconds)), "{date:?}");
        }
    }

    #[test]
    fn every_day_round_trips_for_eight_centuries() {
        for day in 0..292_194 {
            let instant = UnixMillis::from_seconds(day * 86_400);
            assert_eq!(DateTime::from_unix(instant).to_unix(), Some(instant), "day {day}");
        }
    }

    #[test]
    fn dates_after_the_year_9999_are_rejected() {
        let last = UnixMillis::from_seconds(253_402_300_799);
        assert_eq!(DateTime::from_unix(last).to_unix(), Some(last));
        assert_eq!(DateTime::from_unix(last.plus_seconds(1)).year, 10_000);
        assert_eq!(DateTime::from_unix(UnixMillis(u64::MAX)).to_unix(), None);
        assert_eq!(UnixMillis(u64::MAX).format("%F %T"), "9999-12-31 23:59:59");
    }
}
