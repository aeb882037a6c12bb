//! CSV output.

use tessera_core::text::csv_injection::escape_formulas;

/// Formats a line with every cell quoted.
pub(crate) fn line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let quoted = cells.into_iter().map(|cell| format!("\"{}\"", cell.as_ref().replace('"', "\"\"")));
    quoted.collect::<Vec<_>>().join(",") + "\r\n"
}

/// Formats a CSV line for a file that is meant to be opened in a spreadsheet.
pub(crate) fn spreadsheet_line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    line(cells.into_iter().map(|cell| escape_formulas(cell.as_ref())))
}
