//! LinOTP's date format for the validity period of a token.

use crate::time::{DateTime, UnixMillis};

/// Parses a validity date (`DD/MM/YY HH:MM`, UTC). As in POSIX, years 69 to 99 mean 1969 to 1999.
#[must_use]
pub fn parse_validity(text: &str) -> Option<UnixMillis> {
    let (date, time) = text.trim().split_once(' ')?;
    let mut parts = date.split('/');
    let (day, month, year) = (number(parts.next()?)?, number(parts.next()?)?, number(parts.next()?)?);
    let (hour, minute) = time.trim_start().split_once(':')?;
    if parts.next().is_some() {
        return None;
    }
    let year = if year >= 69 { 1900 + year } else { 2000 + year };
    DateTime { year, month, day, hour: number(hour)?, minute: number(minute)?, second: 0 }.to_unix()
}

/// Formats a timestamp; the inverse of [`parse_validity`].
#[must_use]
pub fn format_validity(instant: UnixMillis) -> String {
    instant.format("%d/%m/%y %H:%M")
}

/// Parses a number of one or two digits.
fn number(text: &str) -> Option<u64> {
    let plain = matches!(text.len(), 1 | 2) && text.bytes().all(|byte| byte.is_ascii_digit());
    plain.then(|| text.parse().ok()).flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_validity_dates() {
        let at = |seconds| Some(UnixMillis::from_seconds(seconds));
        for (text, expected) in [
            ("21/11/26 20:30", at(1_795_293_000)),
            ("1/3/00 0:00", at(951_868_800)),
            ("01/01/70 00:00", at(0)),
            ("31/12/69 23:59", None),
            ("29/02/25 12:00", None),
            ("31/04/26 12:00", None),
            ("01/13/26 12:00", None),
            ("00/01/26 12:00", None),
            ("01/01/26 24:00", None),
            ("01/01/26 12:60", None),
            ("01/01/2026 12:00", None),
            ("01/01/26", None),
            ("01/01/26/1 12:00", None),
            ("+1/01/26 12:00", None),
            ("", None),
            ("tomorrow", None),
        ] {
            assert_eq!(parse_validity(text), expected, "{text}");
        }
        assert_eq!(format_validity(UnixMillis::from_seconds(1_795_293_059)), "21/11/26 20:30");
    }
}
