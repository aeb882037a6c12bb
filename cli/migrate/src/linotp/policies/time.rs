//! Rewrites time conditions so that Tessera matches the same times as LinOTP.
//!
//! In LinOTP, `22-6`, `0-30/5` and the weekday 7 never match, whereas Tessera would give them their usual meaning.

use tessera_core::policy::condition::time::{TimeCondition, never_matches_warning};

const FIELD_RANGES: [(u64, u64); 6] = [(0, 59), (0, 23), (1, 31), (1, 12), (0, 6), (1970, 9999)];

/// Returns `None` if the condition never matches. An unparsable condition is returned unchanged.
pub(super) fn translate(condition: &str) -> Option<String> {
    if TimeCondition::parse(condition).is_err() || never_matches_warning(condition).is_none() {
        return Some(condition.to_owned());
    }
    let windows = condition.split(';').map(str::trim).filter(|window| !window.is_empty());
    let windows: Vec<String> = windows.filter_map(window).collect();
    windows.iter().any(|window| !window.starts_with('-')).then(|| windows.join("; "))
}

fn window(text: &str) -> Option<String> {
    let (sign, fields) = text.strip_prefix(['-', '!']).map_or(("", text), |fields| ("-", fields));
    let fields = fields.split_whitespace().zip(FIELD_RANGES).map(|(text, range)| field(text, range));
    Some(format!("{sign}{}", fields.collect::<Option<Vec<_>>>()?.join(" ")))
}

fn field(text: &str, (min, max): (u64, u64)) -> Option<String> {
    if text.starts_with('*') {
        return Some(text.to_owned());
    }
    let range = |item: &str| {
        let (from, to) = item.split_once('-').unwrap_or((item, item));
        let (from, to) = (min.max(from.parse().ok()?), max.min(to.parse().ok()?));
        (from <= to).then(|| if from == to { from.to_string() } else { format!("{from}-{to}") })
    };
    let ranges: Vec<String> = text.split(',').filter_map(range).collect();
    (!ranges.is_empty()).then(|| ranges.join(","))
}
