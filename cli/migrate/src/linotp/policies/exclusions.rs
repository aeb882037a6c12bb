//! Drops the exclusions that LinOTP ignored because of a `*`. In Tessera, an exclusion always wins.

use tessera_core::record::PolicyV1;

use crate::report::Entry;

pub(super) fn drop_ignored(record: &mut PolicyV1, report: &mut Entry) {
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
