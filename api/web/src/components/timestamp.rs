//! Renders timestamps in the reader's time zone.

use maud::{Html, html};
use tessera_api_http::call::Call;
use tessera_core::audit::search::timestamp;
use tessera_core::time::UnixMillis;
use tessera_core::time::time_zone::{WallTime, Zone};
use tessera_texts::{Label, Language, msg, say};

const MONTHS: [Label; 12] = [
    msg::time_jan,
    msg::time_feb,
    msg::time_mar,
    msg::time_apr,
    msg::time_may,
    msg::time_jun,
    msg::time_jul,
    msg::time_aug,
    msg::time_sep,
    msg::time_oct,
    msg::time_nov,
    msg::time_dec,
];

const DAY: u64 = 86_400;

/// A date relative to today. Months and days start at 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RelativeDay {
    Today,
    Yesterday,
    ThisYear { month: u8, day: u8 },
    Other { year: u16, month: u8, day: u8 },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Timestamp {
    /// ISO 8601, in UTC.
    pub(crate) exact: String,
    pub(crate) day: RelativeDay,
    pub(crate) hour: u8,
    pub(crate) minute: u8,
}

pub(crate) fn format_month_day(language: Language, month: u8, day: u8) -> String {
    let month = MONTHS.get(usize::from(month).saturating_sub(1)).copied().unwrap_or_default();
    say!(language, time_day_month, day, month)
}

/// Renders a note that names the time zone in which the page's times are shown.
pub(crate) fn zone_note(language: Language, zone: &str) -> Html {
    html! { span.soft { (language.say(msg::time_time_zone)) (zone) } }
}

/// Formats an absolute time that stays unambiguous when shared, such as `6 Jan 2027 23:59 (UTC)`.
pub(crate) fn format_absolute(language: Language, zone: &Zone, at: UnixMillis) -> String {
    let WallTime { year, month, day, hour, minute, .. } = zone.wall_time(at);
    let [month, day] = [month, day].map(|number| u8::try_from(number).unwrap_or_default());
    format!("{} {year} {hour:02}:{minute:02} ({})", format_month_day(language, month, day), zone.label(at))
}

impl Timestamp {
    fn time_of_day(&self) -> String {
        format!("{:02}:{:02}", self.hour, self.minute)
    }

    fn short_text(&self, language: Language) -> String {
        match self.day {
            RelativeDay::Today => self.time_of_day(),
            RelativeDay::Yesterday => language.say(msg::time_yesterday).to_owned(),
            RelativeDay::ThisYear { month, day } => format_month_day(language, month, day),
            RelativeDay::Other { year, month, day } => {
                format!("{} {year}", format_month_day(language, month, day))
            }
        }
    }

    /// Renders the time if the timestamp is from today, or the date otherwise.
    pub(crate) fn render_short(&self, language: Language) -> Html {
        self.element(&self.short_text(language))
    }

    /// Renders the date and time, omitting the date if it is today.
    pub(crate) fn render_long(&self, language: Language) -> Html {
        let clock = self.time_of_day();
        self.element(&match self.day {
            RelativeDay::Today => clock,
            RelativeDay::Yesterday => say!(language, time_yesterday_clock, clock),
            RelativeDay::ThisYear { .. } | RelativeDay::Other { .. } => {
                format!("{} {clock}", self.short_text(language))
            }
        })
    }

    /// Renders the date and time, naming the day even if it is today.
    pub(crate) fn render_with_day(&self, language: Language) -> Html {
        if self.day != RelativeDay::Today {
            return self.render_long(language);
        }
        let clock = self.time_of_day();
        self.element(&say!(language, time_today_clock, clock))
    }

    /// Renders the timestamp for use in a sentence: `today 17:05`, `yesterday` or the date.
    pub(crate) fn render_inline(&self, language: Language) -> Html {
        if self.day != RelativeDay::Today {
            return self.render_short(language);
        }
        let clock = self.time_of_day();
        self.element(&say!(language, time_today_clock_inline, clock))
    }

    fn element(&self, text: &str) -> Html {
        html! { time datetime=(self.exact) title=(self.exact) { (text) } }
    }
}

/// Converts `at` to local time, with its date relative to `now`.
pub(crate) fn localize(zone: &Zone, now: UnixMillis, at: UnixMillis) -> Timestamp {
    let (today, datetime) = (zone.wall_time(now), zone.wall_time(at));
    let yesterday = zone.wall_time(UnixMillis::from_seconds(now.seconds().saturating_sub(DAY)));
    let date = |of: &WallTime| (of.year, of.month, of.day);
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

    #[test]
    fn formats_relative_dates() {
        let timestamp =
            |day| Timestamp { exact: "2026-12-17T16:20:00Z".to_owned(), day, hour: 17, minute: 5 };
        for (day, short, long) in [
            (RelativeDay::Today, ">17:05<", ">17:05<"),
            (RelativeDay::Yesterday, ">yesterday<", ">Yesterday 17:05<"),
            (RelativeDay::ThisYear { month: 12, day: 3 }, ">3 Dec<", ">3 Dec 17:05<"),
            (RelativeDay::Other { year: 2024, month: 5, day: 31 }, ">31 May 2024<", ">31 May 2024 17:05<"),
        ] {
            assert!(timestamp(day).render_short(Language::En).into_string().contains(short), "{short}");
            assert!(timestamp(day).render_long(Language::En).into_string().contains(long), "{long}");
        }
        let german =
            timestamp(RelativeDay::ThisYear { month: 3, day: 3 }).render_long(Language::De).into_string();
        assert!(german.contains(">3. März 17:05<") && german.contains("2026-12-17T16:20:00Z"));
    }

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
