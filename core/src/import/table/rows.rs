//! Splits a delimited file into rows of trimmed cells, without blank rows and comments.

use std::io::{Cursor, SeekFrom};

use csv::{ByteRecord, Position, Reader, ReaderBuilder, StringRecord};
use zeroize::Zeroizing;

use super::TableOptions;
use crate::import::normalize::is_spreadsheet_error;
use crate::import::{ImportError, ImportProblem, LINE_MAX, strip_banner};

const DELIMITERS: [u8; 4] = *b",;\t|";
/// The delimiter is chosen from this many rows, within this many bytes.
const SAMPLE_ROWS: usize = 20;
const SAMPLE_BYTES: usize = 64 * 1024;
/// The buffer is filled again for each row, so a larger one would only copy more.
const BUFFER_BYTES: usize = 256;

pub(in crate::import) struct Line {
    /// The line on which the row starts, counting from 1.
    pub(in crate::import) number: usize,
    pub(in crate::import) cells: Zeroizing<Vec<String>>,
    /// Whether a space follows some commas but not all, as in `bob,Baker, Jr.`.
    pub(in crate::import) has_prose_comma: bool,
}

pub(in crate::import) struct Rows<'t> {
    rest: &'t str,
    number: usize,
    pub(super) delimiter: char,
    quote: Option<char>,
    reader: Reader<Cursor<&'t [u8]>>,
    record: StringRecord,
    /// The number of cells from which a line that starts with `#` could be data, and is therefore an error.
    pub(super) ambiguous_comment_width: Option<usize>,
}

impl<'t> Rows<'t> {
    pub(in crate::import) fn open(text: &'t str, options: &TableOptions) -> Result<Self, ImportError> {
        let declared = text.trim_start_matches('\u{feff}').split(['\r', '\n']).next().and_then(sep_directive);
        let delimiter = options.delimiter.or(declared).map_or_else(|| find_delimiter(text, options), Ok)?;
        Ok(Self::new(text, delimiter, Some(options.quote())))
    }

    pub(in crate::import) fn new(text: &'t str, delimiter: u8, quote: Option<u8>) -> Self {
        let (banner_lines, rest) = strip_banner(text);
        let mut reader = ReaderBuilder::new()
            .delimiter(delimiter)
            .quote(quote.unwrap_or_default())
            .quoting(quote.is_some())
            .flexible(true)
            .buffer_capacity(BUFFER_BYTES)
            .from_reader(Cursor::default());
        // Otherwise the reader would take its first row for the header.
        reader.set_byte_headers(ByteRecord::new());
        Self {
            rest,
            number: banner_lines + 1,
            delimiter: delimiter.into(),
            quote: quote.map(char::from),
            reader,
            record: StringRecord::new(),
            ambiguous_comment_width: None,
        }
    }

    /// Continues below a line that has been read without an error before.
    pub(super) fn skip_through(&mut self, line: usize) {
        while self.number <= line && !self.rest.is_empty() && self.read().is_ok() {}
    }

    /// Consumes a blank line or a comment, or else the next row.
    fn read(&mut self) -> Result<Vec<String>, ImportProblem> {
        // The window bounds the memory for a row, which the library does not.
        let window = self.rest.get(..self.rest.floor_char_boundary(LINE_MAX)).unwrap_or_default();
        let line = window.split(['\r', '\n']).next().unwrap_or_default();
        let is_cut_off = window.len() < self.rest.len();
        if is_cut_off && line.len() == window.len() {
            return Err(format!("longer than {LINE_MAX} bytes").into());
        }
        let start = line.trim_start_matches(|c| c == ' ' || Some(c) == self.quote);
        let is_comment = start.starts_with('#') && !is_spreadsheet_error(start);
        if is_comment
            && self.ambiguous_comment_width.is_some_and(|min| line.split(self.delimiter).count() >= min)
        {
            return Err(
                "the # may start a comment or a value; remove the line, or move the first column".into()
            );
        }
        if is_comment
            || sep_directive(line).is_some()
            || line.chars().all(|c| c == self.delimiter || is_padding(c))
        {
            self.advance(line.len() + 1);
            return Ok(Vec::new());
        }
        *self.reader.get_mut() = Cursor::new(window.as_bytes());
        let start = self.reader.seek_raw(SeekFrom::Start(0), Position::new());
        start
            .and_then(|()| self.reader.read_record(&mut self.record))
            .map_err(|_| "the row is not valid CSV")?;
        let length = usize::try_from(self.reader.position().byte()).unwrap_or(usize::MAX);
        let cells = self.checked_cells(window).ok_or(ImportProblem::BrokenQuotes)?;
        if is_cut_off && length >= window.len() {
            return Err(format!("longer than {LINE_MAX} bytes").into());
        }
        self.advance(length);
        Ok(cells)
    }

    /// Returns the cells if they spell `source` again. The library accepts any quoting, so that a quote that is not
    /// closed would silently swallow the following users.
    fn checked_cells(&self, mut source: &str) -> Option<Vec<String>> {
        let mut cells = Vec::with_capacity(self.record.len());
        for cell in &self.record {
            let mut value = cell.trim_matches(is_padding);
            let mut length = cell.len();
            if let Some(quote) = self.quote.filter(|quote| source.starts_with(*quote)) {
                let escaped = Zeroizing::new(cell.replace(quote, &format!("{quote}{quote}")));
                source.get(1..)?.strip_prefix(escaped.as_str())?.strip_prefix(quote)?;
                length = escaped.len() + 2;
            } else if let Some(quote) = self.quote.filter(|quote| value.starts_with(*quote)) {
                // A space precedes the quote, as in `"a", "b"`.
                value = value.get(1..)?.strip_suffix(quote).filter(|inner| !inner.contains(quote))?.trim();
            }
            source = source.get(length + 1..).unwrap_or_default();
            cells.push(value.to_owned());
        }
        Some(cells)
    }

    fn has_prose_comma(&self) -> bool {
        let mut values = self.record.iter().skip(1).filter(|cell| !cell.trim().is_empty());
        let first = values.next().map(|cell| cell.starts_with(' '));
        self.delimiter == ',' && values.any(|cell| Some(cell.starts_with(' ')) != first)
    }

    /// Consumes `length` bytes and counts their line breaks, which may be LF, CRLF or CR.
    fn advance(&mut self, length: usize) {
        let (read, rest) = self.rest.split_at_checked(length).unwrap_or((self.rest, ""));
        self.number += read.matches(['\r', '\n']).count() - read.matches("\r\n").count();
        let rest = rest.strip_prefix('\n').filter(|_| read.ends_with('\r')).unwrap_or(rest);
        // Files that were joined have a byte order mark in the middle.
        self.rest = rest.trim_start_matches('\u{feff}');
    }
}

impl Iterator for Rows<'_> {
    type Item = Result<Line, ImportError>;

    /// An error ends the file, because the start of the next row is then unknown.
    fn next(&mut self) -> Option<Self::Item> {
        while !self.rest.is_empty() {
            let number = self.number;
            match self.read() {
                Ok(cells) if cells.iter().all(String::is_empty) => {}
                Ok(cells) => {
                    let has_prose_comma = self.has_prose_comma();
                    return Some(Ok(Line { number, cells: Zeroizing::new(cells), has_prose_comma }));
                }
                Err(problem) => {
                    self.rest = "";
                    return Some(Err(ImportError::new(number, problem)));
                }
            }
        }
        None
    }
}

fn is_padding(character: char) -> bool {
    character.is_whitespace() || matches!(character, '\u{feff}' | '\u{200b}')
}

/// Parses Excel's `sep=;`.
fn sep_directive(line: &str) -> Option<u8> {
    match line.trim_matches([' ', '"']).as_bytes() {
        [name @ .., delimiter] if name.eq_ignore_ascii_case(b"sep=") => Some(*delimiter),
        _ => None,
    }
}

/// Returns the delimiter that splits the most rows, or among several the one that gives them the same width.
fn find_delimiter(text: &str, options: &TableOptions) -> Result<u8, ImportError> {
    let sample = text.get(..text.floor_char_boundary(SAMPLE_BYTES)).unwrap_or_default();
    let fit = |delimiter: u8| {
        let rows =
            Rows::new(sample, delimiter, Some(options.quote())).take(SAMPLE_ROWS).map_while(Result::ok);
        let split: Vec<_> = rows.map(|row| (row.number, row.cells.len())).filter(|row| row.1 > 1).collect();
        let is_even = split.iter().zip(split.iter().skip(1)).all(|(one, next)| one.1 == next.1);
        ((split.len(), is_even), delimiter, split.first().map(|row| row.0))
    };
    let mut fits: Vec<_> =
        DELIMITERS.into_iter().filter(|byte| sample.as_bytes().contains(byte)).map(fit).collect();
    fits.sort_by_key(|(fit, ..)| std::cmp::Reverse(*fit));
    match *fits.as_slice() {
        // LinOTP's own delimiter comes first.
        [(best, one, Some(line)), (next, other, _), ..]
            if best == next && !(options.is_linotp && one == b',') =>
        {
            Err(ImportError::new(line, ImportProblem::AmbiguousDelimiter(one.into(), other.into())))
        }
        [(_, delimiter, _), ..] => Ok(delimiter),
        [] => Ok(b','),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn read(text: &str) -> Result<Vec<(usize, Vec<String>)>, String> {
        let rows = Rows::open(text, &TableOptions::default()).map_err(|error| error.to_string())?;
        rows.map(|row| row.map(|row| (row.number, row.cells.to_vec())).map_err(|error| error.to_string()))
            .collect()
    }

    #[test]
    fn parses_all_csv_dialects() {
        for text in [
            "A1,31 32,,x\nA2,33,totp,y\n",
            "\u{feff}A1,31 32,,x\r\n\u{feff}A2,33,totp,y\r\n",
            "A1,31 32,,x\rA2,33,totp,y\r",
            "# a,\"comment\r\rA1 , 31 32 ,, x\r\r\"# b, c\",,,\rA2,33,totp,y",
            "sep=;\r\nA1;31 32;;x\r\nA2;33;totp;y\r\n",
            "\"sep=;\"\nA1;31 32;;x\nA2;33;totp;y",
            "A1;31 32;;x\n;;;\nA2;33;totp;y\n",
            "A1\t31 32\t\tx\nA2\t33\ttotp\ty\n",
            "A1|31 32||x\nA2|33|totp|y\n",
            "\"A1\",\"31 32\",\"\",\"x\"\n\"\",\"\"\n\"A2\", \"33\" , totp,\"y\"",
            "\u{a0}A1\u{a0},31 32,,x\n,,,\nA2,33,totp,y\n",
        ] {
            let cells: Vec<_> = read(text).unwrap().into_iter().map(|(_, cells)| cells).collect();
            assert_eq!(cells, [["A1", "31 32", "", "x"], ["A2", "33", "totp", "y"]], "{text:?}");
        }
    }

    #[test]
    fn rows_have_the_number_of_their_first_line() {
        for end in ["\n", "\r\n", "\r"] {
            let rows = read(&"\n# x\na,\"b\n# c\"\n\nd,e\nf,g".replace('\n', end)).unwrap();
            assert_eq!(rows.iter().map(|(number, _)| *number).collect::<Vec<_>>(), [3, 6, 7], "{end:?}");
            assert_eq!(rows[0].1[1], format!("b{end}# c"));
        }
    }

    #[test]
    fn frequent_commas_do_not_outvote_the_delimiter() {
        for text in
            ["id;dn\n1;CN=a,OU=b,DC=c", "Staff, May\nid;dn\n1;CN=a,OU=b,DC=c", "sep=;\n1;CN=a,OU=b,DC=c"]
        {
            assert_eq!(read(text).unwrap().pop().unwrap().1, ["1", "CN=a,OU=b,DC=c"], "{text}");
        }
        let problem = read("\nalice;1001;Adams, Alice, Dr.").unwrap_err();
        assert!(problem.starts_with("line 2: ") && problem.contains("--delimiter"), "{problem}");
    }

    #[test]
    fn broken_quotes_and_long_rows_end_the_file() {
        let long = "x".repeat(LINE_MAX);
        for (row, cause) in [
            ("a,\"b,c\nd,e,f", "quote"),
            ("a,\"b,c\nd,\"e,f", "quote"),
            ("a,\"b\"c,d", "quote"),
            ("a, \"b,c\",d", "quote"),
            ("a,\"", "quote"),
            (&format!("a,\"b\n{long}\""), "quote"),
            (&format!("a,\"b\nc\",{long}"), "longer than"),
            (&format!("a,{long}"), "longer than"),
        ] {
            let problem = read(&format!("x,y,z\n{row}")).unwrap_err();
            assert!(problem.starts_with("line 2: ") && problem.contains(cause), "{row:.20}: {problem}");
        }
    }

    proptest! {
        /// Quoting a cell and doubling its quotation marks (RFC 4180 section 2) must parse back to the original text.
        #[test]
        fn quoted_cells_round_trip(cells in prop::collection::vec("[a-zü,;\"]{1,5}(\n[a-z])?", 2..5), at in 0..4_usize) {
            let quoted: Vec<String> = cells.iter().map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).collect();
            let text = quoted.join(&char::from(DELIMITERS[at]).to_string());
            prop_assert_eq!(&read(&text).unwrap()[0].1, &cells);
        }
    }
}
