//! LinOTP's date format for the validity period of a token.

use crate::time::UnixMillis;

const FORMAT: &str = "%d/%m/%y %H:%M";

/// Parses a validity date (`DD/MM/YY HH:MM`, UTC). As in POSIX, years 69 to 99 mean 1969 to 1999.
#[must_use]
pub fn parse_validity(text: &str) -> Option<UnixMillis> {
    UnixMillis::parse(FORMAT, text.trim())
}

/// Formats a timestamp; the inverse of [`parse_validity`].
#[must_use]
pub fn format_validity(instant: UnixMillis) -> String {
    instant.format(FORMAT)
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
