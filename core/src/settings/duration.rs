//! Durations in settings, policies and look-ups.
//!
//! `jiff` cannot read these: stored values may name units in any order or twice, which it rejects.

const DAY: u64 = 86_400;

/// The names of units, and their length in seconds.
type Units = &'static [(&'static [&'static str], u64)];

const ISO_DATE_UNITS: Units = &[(&["y"], 365 * DAY), (&["m"], 30 * DAY), (&["w"], 7 * DAY), (&["d"], DAY)];
const ISO_TIME_UNITS: Units = &[(&["h"], 3600), (&["m"], 60), (&["s"], 1)];
const WORD_UNITS: Units = &[
    (&["w", "week", "weeks"], 7 * DAY),
    (&["d", "day", "days"], DAY),
    (&["h", "hour", "hours"], 3600),
    (&["m", "min", "minute", "minutes"], 60),
    (&["s", "sec", "second", "seconds"], 1),
];

/// Parses a duration into seconds. Accepts a plain number, `1d 3h 4m` with short or long unit names, or ISO 8601 with
/// 365-day years and 30-day months.
#[must_use]
pub fn parse_duration(text: &str) -> Option<u64> {
    let text = text.trim().to_ascii_lowercase();
    if let Ok(seconds) = text.parse() {
        return Some(seconds);
    }
    match text.strip_prefix('p') {
        Some("" | "t") => None,
        Some(iso) => {
            let (date, time) = iso.split_once('t').unwrap_or((iso, ""));
            sum_units(date, ISO_DATE_UNITS)?.checked_add(sum_units(time, ISO_TIME_UNITS)?)
        }
        None if text.is_empty() => None,
        None => sum_units(&text, WORD_UNITS),
    }
}

/// Formats a duration such as `1d 3h`.
#[must_use]
pub fn format_duration(seconds: u64) -> String {
    let mut rest = seconds;
    let mut parts = Vec::new();
    for (unit, name) in [(DAY, "d"), (3600, "h"), (60, "m"), (1, "s")] {
        if rest >= unit {
            parts.push(format!("{}{name}", rest / unit));
            rest %= unit;
        }
    }
    if parts.is_empty() { "0".to_owned() } else { parts.join(" ") }
}

fn sum_units(text: &str, units: Units) -> Option<u64> {
    let compact: String = text.split_whitespace().collect();
    let mut rest = compact.as_str();
    let mut total: u64 = 0;
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit())?;
        let (number, tail) = rest.split_at(digits);
        let unit_end = tail.find(|c: char| c.is_ascii_digit()).unwrap_or(tail.len());
        let (unit, tail) = tail.split_at(unit_end);
        let (_, seconds) = units.iter().find(|(names, _)| names.contains(&unit))?;
        total = total.checked_add(number.parse::<u64>().ok()?.checked_mul(*seconds)?)?;
        rest = tail;
    }
    Some(total)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_all_three_notations() {
        let table: [(&str, Option<u64>); 23] = [
            ("30m 1h 30m", Some(7200)),
            ("0", Some(0)),
            ("64800", Some(64_800)),
            ("1d 3h", Some(97_200)),
            ("1d3h4m", Some(97_440)),
            ("2 days", Some(172_800)),
            ("1 week 10 seconds", Some(604_810)),
            ("1d 3h 20m 10s", Some(98_410)),
            ("P1DT2H", Some(93_600)),
            ("P1Y", Some(31_536_000)),
            ("P1M", Some(2_592_000)),
            ("PT1M", Some(60)),
            ("PT2H", Some(7200)),
            ("P2W", Some(1_209_600)),
            ("", None),
            ("P", None),
            ("PT", None),
            ("soon", None),
            ("d", None),
            ("10 parsecs", None),
            ("-5", None),
            ("99999999999999999999", None),
            ("18446744073709551615w", None),
        ];
        for (text, seconds) in table {
            assert_eq!(parse_duration(text), seconds, "{text}");
        }
    }
}
