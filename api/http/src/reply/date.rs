//! Dates in HTTP format.

use tessera_core::calendar::DateTime;
use tessera_core::time::UnixMillis;

/// Formats an RFC 1123 date: `Sat, 21 Nov 2026 20:30:16 GMT`.
pub fn http_date(at: UnixMillis) -> String {
    const DAYS: [&str; 7] = ["Thu", "Fri", "Sat", "Sun", "Mon", "Tue", "Wed"];
    const MONTHS: [&str; 12] =
        ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
    let name = |names: &[&'static str], at: u64| {
        usize::try_from(at).ok().and_then(|at| names.get(at)).copied().unwrap_or_default()
    };
    let DateTime { year, month, day, hour, minute, second } = DateTime::of(at);
    // 1 January 1970 was a Thursday.
    let weekday = name(&DAYS, at.seconds() / 86_400 % 7);
    let month = name(&MONTHS, month.saturating_sub(1));
    format!("{weekday}, {day:02} {month} {year} {hour:02}:{minute:02}:{second:02} GMT")
}
