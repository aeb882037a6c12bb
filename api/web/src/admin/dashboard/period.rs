//! The time spans that the login chart offers.

use std::ops::Range;

use tessera_api_ops::login_stats::recent_hours;
use tessera_core::named_enum;
use tessera_core::time::time_zone::Zone;

use crate::components::timestamp::format_month_day;
use crate::prelude::*;

named_enum! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub(super) enum Period {
        Day = "24h",
        Week = "7d",
        Month = "30d",
    }
}

/// The time span of one bar.
pub(super) struct Interval {
    pub(super) label: String,
    pub(super) time: Range<UnixMillis>,
}

impl Period {
    pub(super) fn parse(code: Option<&str>) -> Self {
        code.and_then(Self::named).unwrap_or(Self::Day)
    }

    pub(super) const fn label(self, language: Language) -> &'static str {
        language.say(match self {
            Self::Day => msg::dashboard_24_hours,
            Self::Week => msg::common_7_days,
            Self::Month => msg::common_30_days,
        })
    }

    /// Splits the period into hours or local calendar days, oldest first. The last interval contains `now`.
    pub(super) fn intervals(self, language: Language, zone: &Zone, now: UnixMillis) -> Vec<Interval> {
        let count = match self {
            Self::Day => 24,
            Self::Week => 7,
            Self::Month => 30,
        };
        let hours: Vec<_> = recent_hours(now).map(|hour| (zone.wall_time(hour.start), hour)).collect();
        let groups = hours.chunk_by(|(later, _), (earlier, _)| self != Self::Day && later.day == earlier.day);
        let intervals = groups.take(count).filter_map(|group| {
            let ((_, newest), (local, oldest)) = (group.first()?, group.last()?);
            let label = match self {
                Self::Day => format!("{:02}:{:02}", local.hour, local.minute),
                Self::Week | Self::Month => {
                    format_month_day(language, local.month.try_into().ok()?, local.day.try_into().ok()?)
                }
            };
            Some(Interval { label, time: oldest.start..newest.end })
        });
        let mut intervals: Vec<_> = intervals.collect();
        intervals.reverse();
        intervals
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Expected values are from `TZ=Europe/Berlin date -d DAY +%s`. 25 October 2026 has 25 hours.
    #[test]
    fn days_follow_the_local_calendar() {
        let zone = Zone::parse("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let now = UnixMillis::from_seconds(1_792_969_200 + 1800);
        let [day, week, month] = Period::ALL.map(|period| period.intervals(Language::En, &zone, now));
        assert_eq!((day.len(), week.len(), month.len()), (24, 7, 30));
        assert_eq!([&day[23].label, &week[5].label, &month[0].label], ["00:00", "25 Oct", "27 Sep"]);
        assert_eq!(
            (week[5].time.start.seconds(), week[5].time.end.seconds()),
            (1_792_879_200, 1_792_969_200)
        );
        assert!(month.windows(2).all(|pair| pair[0].time.end == pair[1].time.start));
    }
}
