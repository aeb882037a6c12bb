//! The `token.last_access` setting, which records when a token was last used.

use crate::decide::prelude::*;
use crate::settings::{LastAccess, Settings};

// The strftime directives that keep each part of a time.
const YEAR: &str = "Yyxc";
const MONTH: &str = "mbBjxc";
const DAY: &str = "djxc";
const HOUR: &str = "HXc";
const MINUTE: &str = "MXc";
const SECOND: &str = "SXc";
/// Those from `a` on are valid, but do not affect the time.
const SUPPORTED: &str = "YymbBdjHIpMSxXcaAwfUWZz%";

/// Returns the access time to record, if any.
///
/// The setting is a boolean or a strftime format. With a format, only the parts of the time that appear in it are kept.
/// Nothing is recorded if the format does not include the year.
#[must_use]
pub(crate) fn access_time_to_record(settings: &Settings, now: UnixMillis) -> Option<UnixMillis> {
    match settings.last_access() {
        LastAccess::Off => None,
        LastAccess::Exact => Some(UnixMillis::from_seconds(now.seconds())),
        LastAccess::Coarse(format) => truncate(now, format),
    }
}

/// Returns how much earlier than the login a recorded time can be, or `None` if logins are not recorded.
pub(crate) fn precision_seconds(settings: &Settings) -> Option<u64> {
    match settings.last_access() {
        LastAccess::Off => None,
        LastAccess::Exact => Some(0),
        LastAccess::Coarse(format) => {
            let days = match (has(format, MONTH), has(format, DAY)) {
                (true, true) => 1,
                (true, false) => 31,
                (false, _) => 366,
            };
            is_usable(format).then_some(days * 86_400)
        }
    }
}

/// Records a use that is not a direct login with the token, so that the token does not count as unused.
pub(crate) fn record_indirect_use(cx: &mut Context<'_>, usage: &mut UsageV1) {
    let time = access_time_to_record(&cx.view.configuration().settings, cx.facts.now);
    usage.last_success_at = time.or(usage.last_success_at);
}

/// Yields the letter after each `%`, or `None` if the format ends there.
fn directives(format: &str) -> impl Iterator<Item = Option<char>> {
    let mut rest = format.chars();
    std::iter::from_fn(move || {
        rest.find(|letter| *letter == '%')?;
        Some(rest.next())
    })
}

fn has(format: &str, any_of: &str) -> bool {
    directives(format).flatten().any(|letter| any_of.contains(letter))
}

/// Without a year there is nothing useful to record.
fn is_usable(format: &str) -> bool {
    has(format, YEAR)
        && directives(format).all(|letter| letter.is_some_and(|letter| SUPPORTED.contains(letter)))
}

fn truncate(time: UnixMillis, format: &str) -> Option<UnixMillis> {
    let time = is_usable(format).then(|| time.to_civil())?;
    let keep = |part: &str, value: i8, default: i8| if has(format, part) { value } else { default };
    let hour = match (has(format, HOUR), has(format, "I"), has(format, "p")) {
        (true, ..) | (_, true, true) => time.hour(),
        (false, true, false) => time.hour() % 12,
        (false, false, _) => 0,
    };
    let (month, day) = (keep(MONTH, time.month(), 1), keep(DAY, time.day(), 1));
    let (minute, second) = (keep(MINUTE, time.minute(), 0), keep(SECOND, time.second(), 0));
    UnixMillis::from_civil(jiff::civil::DateTime::new(time.year(), month, day, hour, minute, second, 0).ok()?)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::record::{SettingV1, SettingValue};
    use crate::user::SettingKey;

    /// The test time is 2026-11-21T20:30:16.789Z. The expected values were computed with `date -u -d`.
    #[track_caller]
    fn check(setting: &str, expected: Option<u64>) {
        let mut settings = Settings::default();
        let value = SettingValue::Plain(setting.into());
        let entry = SettingV1 { value, kind: "".into(), description: "".into() };
        settings.insert(SettingKey::from("token.last_access"), Arc::new(entry));
        let recorded = access_time_to_record(&settings, UnixMillis(1_795_293_016_789));
        assert_eq!(recorded, expected.map(UnixMillis::from_seconds), "{setting}");
    }

    #[test]
    fn boolean_setting_records_whole_seconds() {
        for on in ["true", "True", "1", "yes", "on"] {
            check(on, Some(1_795_293_016));
        }
        for off in ["false", "False", "0", "no", "off"] {
            check(off, None);
        }
        assert_eq!(access_time_to_record(&Settings::default(), UnixMillis(1001)), Some(UnixMillis(1000)));
    }

    #[test]
    fn format_truncates_the_time() {
        check("%Y-%m-%d %H:%M:%S", Some(1_795_293_016));
        check("%Y-%m-%d %H:%M", Some(1_795_293_000));
        check("%d.%m.%y %H Uhr", Some(1_795_291_200));
        check("%Y-%m-%d %I %p", Some(1_795_291_200));
        check("%Y-%m-%d %I", Some(1_795_248_000));
        check("%x", Some(1_795_219_200));
        check("%Y-%j", Some(1_795_219_200));
        check("%c", Some(1_795_293_016));
        check("%Y-%m", Some(1_793_491_200));
        check("%Y", Some(1_767_225_600));
    }

    #[test]
    fn an_invalid_format_counts_as_the_default() {
        for format in ["%Y-%Q", "yesterday"] {
            check(format, Some(1_795_293_016));
        }
    }

    #[test]
    fn a_format_that_gives_no_date_records_nothing() {
        check("%Y-%", None);
        check("%H:%M", None);
    }
}
