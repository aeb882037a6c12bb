//! Handles all writes to standard output and standard error. Write errors, such as a closed pipe, are ignored.

mod table;

use std::collections::BTreeSet;
use std::io::{IsTerminal as _, Write as _};
use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use clap::builder::{PathBufValueParser, TypedValueParser};
use serde::Serialize;
use serde_json::Value;
use tessera_core::text::ascii_json::escape_non_ascii;

use self::table::Table;
pub(crate) use self::table::wrap;
use crate::terminal::{self, width};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Format {
    /// Human-readable tables and messages.
    Text,
    /// Indented JSON, for scripts.
    Json,
}

/// Number of characters of a hash or digest to show in tables.
pub(crate) const DIGEST_CHARS: usize = 16;

/// The minimum terminal width, in characters, at which tables show all of their columns.
const WIDE_COLUMNS: usize = 120;

/// Escapes control and bidirectional characters, so that text cannot manipulate the terminal.
///
/// Logins and other values are untrusted: a line break could forge a line, an escape sequence could control
/// the terminal, and a change of writing direction could disguise a value.
fn sanitize(text: &str) -> String {
    let is_hidden = |character: char| {
        character.is_control()
            || matches!(character, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    let mut escaped = String::with_capacity(text.len());
    for character in text.chars() {
        if is_hidden(character) {
            escaped.extend(character.escape_default());
        } else {
            escaped.push(character);
        }
    }
    escaped
}

/// Parses the name of a file to write. Other arguments take `-` for a stream, so it must not become a file here.
pub(crate) fn file() -> impl TypedValueParser<Value = PathBuf> {
    let error = "expected a file name, because `-` does not stand for standard output here";
    PathBufValueParser::new().try_map(move |path| if path.as_os_str() == "-" { Err(error) } else { Ok(path) })
}

/// Prints one line to standard output.
pub(crate) fn line(text: &str) {
    let _ = writeln!(std::io::stdout().lock(), "{}", sanitize(text));
}

/// Prints text to standard output unchanged.
pub(crate) fn print_raw(text: &[u8]) {
    let _ = std::io::stdout().lock().write_all(text);
}

/// Prints an error to standard error. Continuation lines are indented so that they do not look like new messages.
pub(crate) fn error(text: &str) {
    let lines: Vec<String> = text.trim_end().split('\n').map(|line| sanitize(line.trim())).collect();
    let text = trim_error_codes(&lines.join("\n  "));
    let _ = writeln!(std::io::stderr().lock(), "{}", wrap_for_stderr(&format!("tessera: {text}")));
}

pub(crate) fn stderr_is_terminal() -> bool {
    std::io::stderr().is_terminal()
}

/// Shows the progress of a long operation on one line of standard error, overwriting it each time. Does
/// nothing without a terminal.
pub(crate) fn print_progress(text: &str) {
    if !stderr_is_terminal() {
        return;
    }
    let mut stream = std::io::stderr().lock();
    let _ = if terminal::enable_escape_sequences(&std::io::stderr()) {
        write!(stream, "\r\x1b[K{}", sanitize(text))
    } else {
        let blank = " ".repeat(width(&std::io::stderr()).unwrap_or(0).saturating_sub(1));
        write!(stream, "\r{blank}\r{}", sanitize(text))
    };
    let _ = stream.flush();
}

/// Keeps the last progress line on the screen.
pub(crate) fn end_progress() {
    if stderr_is_terminal() {
        note("");
    }
}

/// Renders a progress bar for [`print_progress`].
pub(crate) fn progress_bar(done: u64, total: u64) -> String {
    const BAR_WIDTH: u64 = 30;
    let full = (done.saturating_mul(BAR_WIDTH) / total.max(1)).min(BAR_WIDTH);
    let cells: String = (0..BAR_WIDTH).map(|index| if index < full { '#' } else { '.' }).collect();
    format!("[{cells}] {done} of {total}")
}

/// Prints a prompt to standard error, without a line break.
pub(crate) fn print_prompt(text: &str) {
    let mut stream = std::io::stderr().lock();
    let _ = write!(stream, "{}", wrap_for_stderr(&sanitize(text)));
    let _ = stream.flush();
}

/// Prints an informational message to standard error.
pub(crate) fn note(text: &str) {
    let _ = writeln!(std::io::stderr().lock(), "{}", wrap_for_stderr(&trim_error_codes(&sanitize(text))));
}

/// Prints a warning from a server's reply, but only once, because a command may repeat a call for many tokens.
pub(crate) fn server_warning(text: &str) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());
    if PRINTED.lock().unwrap_or_else(PoisonError::into_inner).insert(text.to_owned()) {
        note(&format!("warning: {text}"));
    }
}

/// Removes the generic code from server errors, and the repeated one from `error 1102: ERR1102: …`. JSON output keeps
/// both.
fn trim_error_codes(text: &str) -> String {
    const SERVER_ERROR_PREFIX: &str = "the server reported error ";
    let text = text.replace(&format!("{SERVER_ERROR_PREFIX}-311: "), "");
    let strip_code = |chunk| {
        let split = str::split_once(chunk, ": ERR");
        split.filter(|(code, rest)| rest.starts_with(&format!("{code}: "))).map_or(chunk, |(_, rest)| rest)
    };
    text.split(SERVER_ERROR_PREFIX).map(strip_code).collect::<Vec<&str>>().join(SERVER_ERROR_PREFIX)
}

/// Wraps a message for the terminal. Indented lines and long words stay whole, so that they can be copied.
fn wrap_for_stderr(text: &str) -> String {
    let Some(width) = width(&std::io::stderr()) else { return text.to_owned() };
    let keep_intact =
        |line: &str| line.starts_with(' ') || line.split(' ').any(|word| word.chars().count() > width);
    let wrapped = |line: &str| if keep_intact(line) { vec![line.to_owned()] } else { wrap(line, width) };
    text.split('\n').flat_map(wrapped).collect::<Vec<_>>().join("\n")
}

/// Prints a value as indented JSON, without the escaping applied to text output.
pub(crate) fn json(value: &impl Serialize) -> anyhow::Result<()> {
    let text = format!("{}\n", serde_json::to_string_pretty(value)?);
    // PowerShell decodes a program's output in the console's code page, which is rarely UTF-8.
    let text = if cfg!(windows) { escape_non_ascii(&text) } else { text.as_str().into() };
    print_raw(text.as_bytes());
    Ok(())
}

/// Returns the terminal width, or `None` if standard output is not a terminal.
pub(crate) fn terminal_width() -> Option<usize> {
    width(&std::io::stdout())
}

/// Returns true if tables should show all columns: on a wide terminal, or when output is redirected.
pub(crate) fn is_wide() -> bool {
    terminal_width().is_none_or(|width| width >= WIDE_COLUMNS)
}

/// Prints a table, or just its header if there are no rows. Empty columns are omitted on a terminal.
pub(crate) fn table(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    print_lines(&lay_out(header, rows, Table::fit_to_width));
}

/// Like [`table()`], but on a narrow terminal the last column's text is printed underneath each row.
pub(crate) fn table_with_long_text(header: &[&str], rows: impl IntoIterator<Item = Vec<String>>) {
    print_lines(&lay_out(header, rows, Table::fit_with_text_below));
}

fn lay_out(
    header: &[&str],
    rows: impl IntoIterator<Item = Vec<String>>,
    fit: fn(Table, usize) -> Vec<String>,
) -> Vec<String> {
    let escape_row = |row: Vec<String>| row.iter().map(|cell| sanitize(cell)).collect();
    let table = Table::new(header, rows.into_iter().map(escape_row));
    match terminal_width() {
        Some(width) => fit(table, width),
        None => table.lines(),
    }
}

fn print_lines(lines: &[String]) {
    lines.iter().for_each(|text| line(text));
}

/// Prints `value` with `print_text`, or as JSON.
pub(crate) fn show<T: Serialize>(
    format: Format,
    value: &T,
    print_text: impl FnOnce(&T),
) -> anyhow::Result<()> {
    match format {
        Format::Text => print_text(value),
        Format::Json => json(value)?,
    }
    Ok(())
}

/// Prints `text`, or `value` in JSON mode.
pub(crate) fn result(format: Format, text: &str, value: &impl Serialize) -> anyhow::Result<()> {
    print_results(format, [text], value)
}

/// Like [`result`], but a generated secret is alone on standard output, so that it can be redirected to a file.
pub(crate) fn result_with_secret(
    format: Format,
    text: &str,
    secret_name: &str,
    secret: Option<&str>,
    value: &Value,
) -> anyhow::Result<()> {
    if secret.is_some() && format == Format::Text {
        note(&format!("{text}; {secret_name} is shown only once:"));
    }
    result(format, secret.unwrap_or(text), value)
}

/// Prints each of `texts` on its own line, or `value` in JSON mode.
pub(crate) fn print_results(
    format: Format,
    texts: impl IntoIterator<Item = impl AsRef<str>>,
    value: &impl Serialize,
) -> anyhow::Result<()> {
    show(format, value, |_| texts.into_iter().for_each(|text| line(text.as_ref())))
}

/// Prints a table, or `value` in JSON mode.
pub(crate) fn list(
    format: Format,
    value: &impl Serialize,
    header: &[&str],
    rows: impl IntoIterator<Item = Vec<String>>,
) -> anyhow::Result<()> {
    show(format, value, |_| table(header, rows))
}

/// Adds a field to a JSON object.
pub(crate) fn add_field(object: &mut Value, name: &str, value: impl Serialize) {
    if let Some(fields) = object.as_object_mut() {
        fields.insert(name.to_owned(), serde_json::json!(value));
    }
}

/// Formats a JSON value as a table cell: strings without quotes, anything else as JSON.
pub(crate) fn to_plain_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Reports a missing object. In scripts, this only prints a warning to standard error, so that the caller can still
/// print its empty list.
///
/// # Errors
/// Returns the message as an error when printing text to a terminal.
pub(crate) fn not_found(format: Format, text: &str) -> anyhow::Result<()> {
    anyhow::ensure!(format == Format::Json || terminal_width().is_none(), "{text}");
    note(text);
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_progress_bar_is_full_on_completion() {
        assert_eq!(progress_bar(2, 4), format!("[{}{}] 2 of 4", "#".repeat(15), ".".repeat(15)));
        assert_eq!(progress_bar(4, 4), format!("[{}] 4 of 4", "#".repeat(30)));
        assert!(progress_bar(0, 0).ends_with("] 0 of 0"));
    }

    #[test]
    fn generic_and_repeated_error_codes_are_not_printed() {
        for (text, expected) in [
            (
                "L1: the server reported error 1102: ERR1102: no token",
                "L1: the server reported error 1102: no token",
            ),
            ("the server reported error -311: ERR1102: x", "ERR1102: x"),
            ("the server reported error 410: no right", "the server reported error 410: no right"),
            ("nothing", "nothing"),
        ] {
            assert_eq!(trim_error_codes(text), expected);
        }
    }

    #[test]
    fn untrusted_text_cannot_control_the_terminal() {
        let login = "eve\n7  yes\r\u{1b}[2J\u{9b}1A\u{7f}\u{202e}ecila\u{2066}";
        let expected = r"eve\n7  yes\r\u{1b}[2J\u{9b}1A\u{7f}\u{202e}ecila\u{2066}";
        assert_eq!(sanitize(login), expected);
        assert_eq!(sanitize(r"Zoë 李 CORP\zoe"), r"Zoë 李 CORP\zoe");
    }
}
