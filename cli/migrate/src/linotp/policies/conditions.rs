//! Rewrites conditions so that Tessera matches the same requests as LinOTP.

use tessera_core::policy::condition::time::{TimeCondition, never_matches_warning};
use tessera_core::record::PolicyV1;

use crate::report::Entry;

const FIELD_RANGES: [(u64, u64); 6] = [(0, 59), (0, 23), (1, 31), (1, 12), (0, 6), (1970, 9999)];

/// Drops the exclusions that LinOTP ignored because of a `*`. In Tessera, an exclusion always wins.
pub(super) fn drop_ignored_exclusions(record: &mut PolicyV1, report: &mut Entry) {
    let columns = [
        ("realm", &mut record.realm, ","),
        ("client", &mut record.client, ","),
        ("time", &mut record.time, ";"),
    ];
    for (name, column, separator) in columns {
        let entries: Vec<&str> = column.split(separator).map(str::trim).collect();
        let Some(wildcard) = entries.iter().position(|entry| *entry == "*") else { continue };
        // Time windows were tried in order, so an exclusion before the `*` counted.
        let (counted, rest) = entries.split_at(if name == "time" { wildcard } else { 0 });
        let (ignored, kept): (Vec<&str>, Vec<&str>) =
            rest.iter().partition(|entry| entry.starts_with(['-', '!']));
        if !ignored.is_empty() {
            report.note(format!(
                "'{}' is dropped from the {name} condition, because LinOTP ignored it beside '*'",
                ignored.join(separator)
            ));
            *column = [counted, &kept].concat().join(&format!("{separator} ")).into();
        }
    }
}

/// In LinOTP, `22-6`, `0-30/5` and the weekday 7 never match, whereas Tessera would give them their usual meaning.
///
/// Returns `None` if the condition never matches. An unparsable condition is returned unchanged.
pub(super) fn translate_time(condition: &str) -> Option<String> {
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
