//! Converts timestamps to the reader's time zone.

use tessera_api_http::call::Call;
use tessera_core::audit::search::timestamp;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::Zone;

use crate::components::Timestamp;
use crate::components::timestamp::RelativeDay;

const DAY: u64 = 86_400;

/// Converts `at` to local time, with its date relative to `now`.
pub(crate) fn localize(zone: &Zone, now: UnixMillis, at: UnixMillis) -> Timestamp {
    let (today, datetime) = (zone.wall_time(now), zone.wall_time(at));
    let yesterday = zone.wall_time(UnixMillis::from_seconds(now.seconds().saturating_sub(DAY)));
    let date = |of: &tessera_core::time::time_zone::WallTime| (of.year, of.month, of.day);
    let to_u8 = |number: u64| u8::try_from(number).unwrap_or_default();
    let (month, day) = (to_u8(datetime.month), to_u8(datetime.day));
    let relative_day = match date(&datetime) {
        same if same == date(&today) => RelativeDay::Today,
        before if before == date(&yesterday) => RelativeDay::Yesterday,
        (year, ..) if year == today.year => RelativeDay::ThisYear { month, day },
        (year, ..) => RelativeDay::Other { year: u16::try_from(year).unwrap_or(u16::MAX), month, day },
    };
    Timestamp {
        exact: timestamp(at),
        day: relative_day,
        hour: to_u8(datetime.hour),
        minute: to_u8(datetime.minute),
    }
}

/// Converts `at` using the node's clock and the reader's time zone.
pub(crate) fn format_timestamp(call: &Call, at: UnixMillis) -> Timestamp {
    let node = &call.shared.node;
    localize(&call.page_request.display_zone(&node.configuration()), node.store().now(), at)
}

/// Parses a `datetime-local` value (`2026-12-31T23:59`) as UTC and returns Unix seconds.
pub(crate) fn utc_seconds(text: &str) -> Option<u64> {
    let at = UnixMillis::parse("%FT%H:%M", text).or_else(|| UnixMillis::parse("%FT%T%.f", text))?;
    Some(at.seconds() / 60 * 60)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 2026-12-17 23:30 UTC is 00:30 the next day in Berlin.
    #[test]
    fn days_start_at_local_midnight() {
        let zone = Zone::parse("CET-1CEST,M3.5.0,M10.5.0/3").unwrap();
        let at = UnixMillis::from_seconds(1_797_550_200);
        let local_at = |now: u64| localize(&zone, UnixMillis::from_seconds(now), at);
        let an_hour_later = local_at(1_797_550_200 + 3600);
        assert_eq!(
            (an_hour_later.day, an_hour_later.hour, an_hour_later.minute),
            (RelativeDay::Today, 0, 30)
        );
        assert!(an_hour_later.exact.starts_with("2026-12-17T23:30:00"), "{}", an_hour_later.exact);
        assert_eq!(local_at(1_797_550_200 + DAY).day, RelativeDay::Yesterday);
        assert_eq!(local_at(1_797_550_200 + 5 * DAY).day, RelativeDay::ThisYear { month: 12, day: 18 });
        assert_eq!(
            local_at(1_797_550_200 + 40 * DAY).day,
            RelativeDay::Other { year: 2026, month: 12, day: 18 }
        );
    }

    #[test]
    fn parses_datetime_inputs() {
        // The expected value was computed with `date -u -d 2026-11-21T20:30 +%s`.
        assert_eq!(utc_seconds("2026-11-21T20:30"), Some(1_795_293_000));
        for text in ["", "2026-11-21", "2026-13-01T00:00", "soon", "2026-11-21T25:00"] {
            assert_eq!(utc_seconds(text), None, "{text}");
        }
    }
}
