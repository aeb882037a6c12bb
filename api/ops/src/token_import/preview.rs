//! Previews the first tokens of a file in a dry run.

use serde::Serialize;
use tessera_core::decide::tokens::import::RowReport;
use tessera_core::import::Row;
use tessera_core::token::serial;

const PREVIEW_ROWS: usize = 5;

/// A token without its secrets. Fields that the file does not set are omitted.
#[derive(Clone, Debug, Default, Serialize)]
pub struct PreviewRow {
    pub line: usize,
    pub serial: String,
    #[serde(rename = "type")]
    pub token_type: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digits: Option<u32>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub hash: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub time_step: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    suite: Option<Box<str>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    counter: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<Box<str>>,
    pub has_pin: bool,
}

pub(super) fn first_rows(rows: &[Row]) -> Vec<PreviewRow> {
    let preview = |Row { line_number, token, counter, .. }: &Row| PreviewRow {
        line: *line_number,
        // Hide an invalid serial, as the import report does, because it may be a seed in the wrong column.
        serial: serial::parse(&token.serial).map_or("", |_| &*token.serial).to_owned(),
        token_type: token.token_type.to_string(),
        digits: token.otplen,
        hash: token.hashlib.as_deref().map(str::to_owned),
        time_step: token.time_step,
        suite: token.ocra_suite.clone(),
        counter: *counter,
        user: token.assignment.as_ref().and_then(|assignment| assignment.user.clone()),
        has_pin: token.assignment.as_ref().is_some_and(|assignment| assignment.pin.is_some()),
    };
    rows.iter().take(PREVIEW_ROWS).map(preview).collect()
}

/// Replaces the file's counters in a preview with those that the import would store. `reports` is the first batch.
pub(super) fn show_stored_counters(preview: &mut [PreviewRow], reports: &[RowReport]) {
    for (token, report) in preview.iter_mut().zip(reports) {
        token.counter = report.counter.filter(|stored| *stored > 0).or(token.counter);
    }
}

#[cfg(test)]
mod tests {
    use tessera_core::decide::tokens::import::ImportOutcome;

    use super::*;

    #[test]
    fn tokens_on_one_line_show_their_own_counters() {
        let report = |counter| RowReport {
            line: 1,
            serial: String::new(),
            outcome: ImportOutcome::Created,
            counter: Some(counter),
            overtaken_counter: None,
        };
        let mut preview = [1, 1].map(|line| PreviewRow { line, ..PreviewRow::default() });
        show_stored_counters(&mut preview, &[report(7), report(9)]);
        assert_eq!(preview.map(|token| token.counter), [Some(7), Some(9)]);
    }
}
