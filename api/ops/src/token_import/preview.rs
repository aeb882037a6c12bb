//! Previews the first tokens of a file in a dry run.

use serde_json::{Map, Value, json};
use tessera_core::decide::tokens::import::RowReport;
use tessera_core::import::Row;
use tessera_core::token::serial;

const PREVIEW_ROWS: usize = 5;

/// Returns the first few rows, omitting secrets and any fields that the file does not set.
pub fn first_rows(rows: &[Row]) -> Vec<Value> {
    rows.iter().take(PREVIEW_ROWS).map(preview_row).collect()
}

/// Replaces the file's counters in a preview with those that the import would store.
pub fn show_stored_counters(preview: &mut [Value], reports: &[RowReport]) {
    for token in preview.iter_mut().filter_map(Value::as_object_mut) {
        let line = token.get("line").and_then(Value::as_u64);
        let report = reports.iter().take(PREVIEW_ROWS).find(|report| u64::try_from(report.line).ok() == line);
        let counter = report.and_then(|report| report.counter).filter(|stored| *stored > 0);
        token.extend(counter.map(|stored| ("counter".to_owned(), stored.into())));
    }
}

fn preview_row(Row { line_number, token, counter, .. }: &Row) -> Value {
    let assignment = token.assignment.as_deref();
    let user = assignment.and_then(|assignment| assignment.user.as_deref());
    let has_pin = assignment.is_some_and(|assignment| assignment.pin.is_some());
    // Hide an invalid serial, as the import report does, because it may be a seed in the wrong column.
    let serial = serial::parse(&token.serial).map_or("", |_| &*token.serial);
    let all = [
        ("line", json!(line_number)),
        ("serial", json!(serial)),
        ("type", json!(token.token_type)),
        ("digits", json!(token.otplen)),
        ("hash", json!(token.hashlib)),
        ("time_step", json!(token.time_step)),
        ("suite", json!(token.ocra_suite)),
        ("counter", json!(counter)),
        ("user", json!(user)),
        ("has_pin", json!(has_pin)),
    ];
    let non_null = all.into_iter().filter(|(_, value)| !value.is_null());
    Value::Object(non_null.map(|(name, value)| (name.to_owned(), value)).collect::<Map<_, _>>())
}
