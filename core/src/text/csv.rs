//! Writes CSV lines, and protects against formula injection. Exports contain untrusted strings, such as unknown logins
//! in the audit log, which a spreadsheet could evaluate as formulas.
//!
//! The `csv` crate only reads files (`import/table`). Its writer would replace two lines here, and add a buffer and errors.

/// Characters that start a formula. East Asian spreadsheet versions also accept the full-width forms.
const FORMULA_PREFIXES: [char; 8] = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
/// Characters that may start a new cell even inside quotes. In decimal-comma locales, spreadsheets split at semicolons
/// and ignore quotes in the middle of a cell.
const CELL_SEPARATORS: &[char] = &[';', '\t', '\n', '\r'];
/// Characters that may start a new cell in an unquoted value.
const CELL_SEPARATORS_UNQUOTED: &[char] = &[',', ';', '\t', '\n', '\r'];

/// Formats an RFC 4180 line with every cell quoted.
pub fn line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let quoted = cells.into_iter().map(|cell| format!("\"{}\"", cell.as_ref().replace('"', "\"\"")));
    quoted.collect::<Vec<_>>().join(",") + "\r\n"
}

/// Like [`line()`], for a file that is meant to be opened in a spreadsheet.
pub fn spreadsheet_line(cells: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    line(cells.into_iter().map(|cell| escape_formulas(cell.as_ref())))
}

/// Prefixes each potential formula with an apostrophe, so that spreadsheets treat it as text.
///
/// Control characters other than tabs and line breaks become spaces, to prevent terminal escape injection. Numbers,
/// including phone numbers, are unchanged. The caller must quote values that contain a comma.
#[must_use]
pub fn escape_formulas(text: &str) -> String {
    escape(text, CELL_SEPARATORS)
}

/// Like [`escape_formulas`], for values that are unquoted or use quoting that spreadsheets do not recognize.
#[must_use]
pub fn escape_formulas_unquoted(text: &str) -> String {
    escape(text, CELL_SEPARATORS_UNQUOTED)
}

fn escape(text: &str, separators: &[char]) -> String {
    let text = text.replace(|c: char| c.is_control() && !CELL_SEPARATORS.contains(&c), " ");
    let mut out = String::with_capacity(text.len());
    if text.starts_with(['\t', '\r']) {
        out.push('\'');
    }
    for part in text.split_inclusive(separators) {
        // A cell may have its own quotation marks, which are not part of its value.
        let cell = part.trim_matches(|c: char| c.is_whitespace() || c == '"' || separators.contains(&c));
        if cell.starts_with(FORMULA_PREFIXES) && !is_number(cell) {
            out.push('\'');
        }
        out.push_str(part);
    }
    out
}

/// Returns true for a signed number, which cannot reference a cell or call a function.
fn is_number(cell: &str) -> bool {
    let rest = cell.strip_prefix(['+', '-']).unwrap_or(cell);
    rest.starts_with(|c: char| c.is_ascii_digit() || c == '(' || c == '.')
        && rest.chars().all(|c| c.is_ascii_digit() || matches!(c, ' ' | '(' | ')' | '/' | '.' | '-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The prefixes come from <https://owasp.org/www-community/attacks/CSV_Injection>.
    #[test]
    fn escapes_formula_prefixes() {
        for (text, expected) in [
            ("=cmd|'/C calc'!A0", "'=cmd|'/C calc'!A0"),
            ("+1+cmd|'/C calc'!A0", "'+1+cmd|'/C calc'!A0"),
            ("-2+3", "'-2+3"),
            ("@SUM(1)", "'@SUM(1)"),
            (" =1", "' =1"),
            ("\t=1", "'\t'=1"),
            ("\rx", "'\rx"),
            ("＝1+1", "'＝1+1"),
            ("x;=1+1;y", "x;'=1+1;y"),
            ("x\n@SUM(1)", "x\n'@SUM(1)"),
            ("x;\"=1+1\";y", "x;'\"=1+1\";y"),
            ("-", "'-"),
        ] {
            assert_eq!(escape_formulas(text), expected, "{text:?}");
            assert_eq!(escape_formulas_unquoted(text), expected, "{text:?}");
        }
    }

    #[test]
    fn comma_starts_cell_only_if_unquoted() {
        for (text, expected) in [
            ("x,=1", "x,'=1"),
            ("x, \"=1\",y", "x,' \"=1\",y"),
            ("x,-1,+49 (170) 12-34", "x,-1,+49 (170) 12-34"),
        ] {
            assert_eq!(
                (escape_formulas(text).as_str(), escape_formulas_unquoted(text).as_str()),
                (text, expected)
            );
        }
    }

    #[test]
    fn control_characters_become_spaces() {
        for (text, expected) in
            [("a\u{1b}[2Jb", "a [2Jb"), ("\u{9b}1m\0\u{7f}", " 1m  "), ("\u{8}=1", "' =1")]
        {
            assert_eq!(
                (escape_formulas(text).as_str(), escape_formulas_unquoted(text).as_str()),
                (expected, expected)
            );
        }
    }

    #[test]
    fn leaves_safe_values_unchanged() {
        let texts =
            ["", "alice", "a=b", "alice@example.com", "-1", "+1.5", "+49 (170) 12-34", "tokennum = 3", "'=1"];
        for text in texts {
            assert_eq!(
                (escape_formulas(text).as_str(), escape_formulas_unquoted(text).as_str()),
                (text, text)
            );
        }
    }
}
