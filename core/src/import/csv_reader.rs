//! A lenient CSV reader that accepts commas, semicolons or tabs, with optional quotes, titles and headers.

use std::borrow::Cow;

use super::{ImportError, numbered_lines};
use crate::text::csv;

/// Candidate delimiters, in order of preference.
const DELIMITERS: [char; 3] = [',', ';', '\t'];
/// Number of rows used to detect the delimiter.
const SAMPLE_ROWS: usize = 20;
/// The prefix of an optional first line that declares the delimiter, as in `sep=;`.
const SEP_DIRECTIVE: &str = "sep=";

/// A row with its line number.
pub(super) type Row<'a> = (usize, Result<Vec<Cow<'a, str>>, ImportError>);

/// Returns the rows, skipping blank lines and comments. A malformed row does not affect the others.
pub(super) fn rows(text: &str) -> impl Iterator<Item = Result<Row<'_>, ImportError>> {
    let delimiter = detect_delimiter(text);
    numbered_lines(text).filter_map(move |line| match line {
        Ok((_, line)) if is_ignored_line(line) => None,
        Ok((line_number, line)) => Some(Ok((
            line_number,
            cells(line, delimiter).map_err(|problem| ImportError::new(line_number, problem)),
        ))),
        Err(error) => Some(Err(error)),
    })
}

/// Spreadsheet formula errors. They start with `#` but must not be treated as comments.
const FORMULA_ERRORS: [&str; 7] = ["#REF!", "#N/A", "#NAME?", "#VALUE!", "#DIV/0!", "#NUM!", "#NULL!"];

pub(super) fn is_spreadsheet_error(cell: &str) -> bool {
    FORMULA_ERRORS.iter().any(|error| cell.starts_with(error))
}

/// The labels that spreadsheets give to a row of sums.
const TOTAL_LABELS: [&str; 8] =
    ["total", "totals", "grandtotal", "sum", "summe", "gesamt", "ergebnis", "gesamtergebnis"];

/// Returns true if a row has a label such as `Total`, and otherwise only numbers.
pub(crate) fn is_total_row(cells: &[impl AsRef<str>]) -> bool {
    let mut words = cells.iter().map(AsRef::as_ref).filter(|cell| cell.contains(char::is_alphabetic));
    // A lowercase `sum` is more likely to be a login name than a label.
    let is_label = |word: &str| word != "sum" && TOTAL_LABELS.contains(&column_name(word).as_str());
    words.next().is_some_and(is_label) && words.next().is_none()
}

fn is_ignored_line(line: &str) -> bool {
    line.trim().is_empty()
        || (line.trim_start().starts_with('#') && !is_spreadsheet_error(line.trim_start()))
        || separator(line.trim_matches(' ')).is_some()
}

/// Parses a line such as `sep=;`.
pub(crate) fn separator(line: &str) -> Option<char> {
    let (name, value) = line.trim_matches('"').split_at_checked(SEP_DIRECTIVE.len())?;
    let mut characters = value.chars();
    let separator = characters.next().filter(|_| name.eq_ignore_ascii_case(SEP_DIRECTIVE))?;
    characters.next().is_none().then_some(separator)
}

/// Detects the delimiter: the declared one, or else the most frequent candidate in the first rows.
pub(crate) fn detect_delimiter(text: &str) -> char {
    let all = || {
        numbered_lines(text)
            .filter_map(Result::ok)
            .map(|(_, line)| line)
            .filter(|line| !line.trim().is_empty())
    };
    // Trim only spaces, because the declared delimiter may be a tab.
    if let Some(given) = all().next().and_then(|line| separator(line.trim_end_matches(' '))) {
        return given;
    }
    let count_of = |delimiter: char| {
        let rows = all().filter(|line| !is_ignored_line(line)).take(SAMPLE_ROWS);
        rows.flat_map(unquoted_chars).filter(|character| *character == delimiter).count()
    };
    let mut best = (DELIMITERS[0], 0);
    for delimiter in DELIMITERS {
        let count = count_of(delimiter);
        if count > best.1 {
            best = (delimiter, count);
        }
    }
    best.0
}

fn unquoted_chars(line: &str) -> impl Iterator<Item = char> {
    let mut quoted = false;
    line.chars().filter(move |character| {
        quoted ^= *character == '"';
        !quoted
    })
}

/// Splits a row into trimmed cells (RFC 4180).
fn cells(line: &str, delimiter: char) -> Result<Vec<Cow<'_, str>>, &'static str> {
    let mut cells = Vec::new();
    let mut rest = Some(line);
    while let Some(text) = rest {
        let field = csv::field(text, delimiter, '"').ok_or("unclosed quote")?;
        if field.has_trailing_text {
            return Err("unexpected text after a closing quote");
        }
        cells.push(trim_cell(field.value));
        rest = field.rest.strip_prefix(delimiter);
    }
    Ok(cells)
}

/// Strips the apostrophe that makes spreadsheets treat a number as text.
pub(super) fn strip_apostrophe(cell: &str) -> &str {
    cell.strip_prefix('\'').filter(|rest| !rest.is_empty()).unwrap_or(cell)
}

fn trim_cell(cell: Cow<'_, str>) -> Cow<'_, str> {
    fn clean_cell(text: &str) -> &str {
        text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{feff}' | '\u{200b}'))
    }
    match cell {
        Cow::Borrowed(text) => Cow::Borrowed(clean_cell(text)),
        Cow::Owned(text) => Cow::Owned(clean_cell(&text).to_owned()),
    }
}

/// Normalizes a column name to lowercase letters and digits.
pub(crate) fn column_name(cell: &str) -> String {
    cell.chars().filter(|c| c.is_alphanumeric()).flat_map(char::to_lowercase).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(text: &str) -> Vec<(usize, Vec<String>)> {
        let cells = |cells: Vec<Cow<'_, str>>| cells.into_iter().map(Cow::into_owned).collect();
        rows(text).map(Result::unwrap).map(|(line_number, row)| (line_number, cells(row.unwrap()))).collect()
    }

    #[test]
    fn parses_all_csv_dialects() {
        let expected = [["A1", "31 32", "", "x"], ["A2", "33", "totp", "y"]];
        for text in [
            "A1,31 32,,x\nA2,33,totp,y\n",
            "\u{feff}A1,31 32,,x\r\nA2,33,totp,y\r\n",
            "A1,31 32,,x\rA2,33,totp,y\r",
            "# comment\r\rA1 , 31 32 ,, x\r\rA2,33,totp,y",
            "sep=;\r\nA1;31 32;;x\r\nA2;33;totp;y\r\n",
            "\"sep=;\"\nA1;31 32;;x\nA2;33;totp;y",
            "A1;31 32;;x\nA2;33;totp;y\n",
            "A1\t31 32\t\tx\nA2\t33\ttotp\ty\n",
            "\"A1\",\"31 32\",\"\",\"x\"\n \"A2\" ,\"33\" , totp,\"y\"\n",
            "\u{a0}A1\u{a0},31 32,,x\n,,,\nA2,33,totp,y\n",
        ] {
            let rows = read(text).into_iter().map(|(_, row)| row);
            let filled: Vec<Vec<String>> =
                rows.filter(|row| row.iter().any(|cell| !cell.is_empty())).collect();
            assert_eq!(filled, expected, "{text:?}");
        }
        assert_eq!(read("\n# x\na,b\n")[0].0, 3);
        assert_eq!(
            read("A1;totp;6;Meier, Anna\nA2;hotp;6;Adams, Bob")[0].1,
            ["A1", "totp", "6", "Meier, Anna"]
        );
        assert_eq!(read("sep=\t\na\tb,c,d")[0].1, ["a", "b,c,d"]);
    }

    #[test]
    fn quoted_cells_may_contain_delimiters() {
        assert_eq!(read("\"a,b\";\"c\"\"d\";e\n\"x\";y;z")[0].1, ["a,b", "c\"d", "e"]);
        let problem = |text: &str| rows(text).next().unwrap().unwrap().1.unwrap_err().to_string();
        assert_eq!(problem("a,\"b,c\nd,e,f"), "line 1: unclosed quote");
        assert_eq!(problem("a,\"b\"c,d"), "line 1: unexpected text after a closing quote");
    }

    proptest! {
        /// Quoting a cell and doubling its quotation marks (RFC 4180 section 2) must parse back to the original text.
        #[test]
        fn quoted_cells_round_trip(cells in prop::collection::vec("[a-z,;\"]{1,5}", 2..5), at in 0..3_usize) {
            let delimiter = DELIMITERS[at];
            let quoted: Vec<String> = cells.iter().map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect();
            let text = quoted.join(&delimiter.to_string());
            prop_assert_eq!(&read(&text)[0].1, &cells);
        }
    }
}
