//! OATH CSV: `serial, key, type, otplen or suite, time step, hash`.
//!
//! With a header row, columns may appear in any order, as in files for Microsoft Entra:
//! `upn, serial number, secret key, time interval, manufacturer, model`. Only files with a header can contain users and
//! PINs.

use std::borrow::Cow;

use super::columns::{ColumnMapping, Columns, Field};
use super::csv_reader::{self, strip_apostrophe};
use super::notes::ImportWarning;
use super::unread_columns::{Suspect, UnreadColumns, shifts_time, start_time_columns};
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, hash_for_seed_length, normalize};
use crate::record::TokenType;

/// For HOTP tokens, the time step column holds the counter, unless it contains one of these common time steps.
const TIME_STEPS: [u64; 3] = [0, 30, 60];

const SERIAL_IS_SPREADSHEET_ERROR: &str = "the serial number column contains a spreadsheet error";

pub(super) fn header(cells: &[Cow<'_, str>]) -> Option<Columns> {
    Columns::from_header(cells, &ColumnMapping::default())
}

pub(super) fn has_header(text: &str) -> bool {
    csv_reader::rows(text).any(|row| matches!(row, Ok((_, Ok(cells))) if header(&cells).is_some()))
}

/// Returns the line of a first row that has no numbers and names the serial or the key.
pub(super) fn partial_header(text: &str) -> Option<usize> {
    let mut rows =
        csv_reader::rows(text).map_while(Result::ok).filter_map(|(line, cells)| Some((line, cells.ok()?)));
    let (line, cells) = rows.find(|(_, cells)| cells.iter().filter(|cell| !cell.is_empty()).count() > 1)?;
    let has_name =
        cells.iter().any(|cell| matches!(Field::of_header(cell), Some(Field::Serial | Field::Key)));
    let has_number =
        cells.iter().take(2).any(|cell| cell.to_lowercase().replace("base32", "").contains(char::is_numeric));
    (has_name && !has_number).then_some(line)
}

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    parse_mapped(text, &ColumnMapping::default())
}

/// Parses a file. Fails if a column that probably affects the OTPs is neither known nor in `mapping`.
pub(super) fn parse_mapped(text: &str, mapping: &ColumnMapping) -> Result<ParsedTokens, ImportError> {
    let mut by_position = Vec::new();
    // Each round reads one more of the three optional columns of the default layout.
    loop {
        let mut reader = Reader {
            columns: Columns::without_header(),
            parsed: ParsedTokens::with_capacity_for(text),
            unread: UnreadColumns::default(),
            header: None,
        };
        reader.read(text, mapping, &by_position)?;
        let Some((line, header)) = reader.header else {
            return match partial_header(text).or((!mapping.is_empty()).then_some(1)) {
                Some(line) => Err(ImportError::new(line, ImportProblem::IncompleteHeader)),
                None => Ok(reader.parsed),
            };
        };
        match reader.unread.suspect(&reader.columns, &header) {
            None => return Ok(reader.parsed),
            // Existing scripts rely on files in the default layout, whatever their headers.
            Some(suspect) if suspect.has_default_layout => by_position.push(suspect),
            Some(Suspect { name, field, .. }) => {
                return Err(ImportError::new(line, ImportProblem::UnreadColumn { name, field }));
            }
        }
    }
}

struct Reader<'t> {
    columns: Columns,
    /// The header's line number and cells.
    header: Option<(usize, Vec<Cow<'t, str>>)>,
    unread: UnreadColumns,
    parsed: ParsedTokens,
}

impl<'t> Reader<'t> {
    fn read(
        &mut self,
        text: &'t str,
        mapping: &ColumnMapping,
        by_position: &[Suspect],
    ) -> Result<(), ImportError> {
        let mut start_times: Vec<(usize, String)> = Vec::new();
        for row in csv_reader::rows(text) {
            let Some((line_number, cells)) = self.parsed.cells(row?) else { continue };
            // Parsing every row as a header would be slow, and most serials have a digit.
            let serial = self.columns.of(Field::Serial).and_then(|index| cells.get(index));
            let may_be_header = self.parsed.rows.is_empty()
                || !serial.is_some_and(|serial| serial.contains(char::is_numeric));
            let named = may_be_header.then(|| Columns::from_header(&cells, mapping));
            let Some(mut columns) = named.flatten() else {
                if let Some((_, name)) = start_times
                    .iter()
                    .find(|(index, _)| cells.get(*index).is_some_and(|cell| shifts_time(cell)))
                {
                    let problem = format!(
                        "column '{name}' holds a start time other than 0, which is not supported; if it does not \
                         affect the OTPs, pass --column 'ignore={name}'"
                    );
                    return Err(ImportError::new(line_number, problem));
                }
                self.read_row(line_number, &cells)?;
                continue;
            };
            if !self.parsed.rows.is_empty() {
                if (&columns.fields, columns.algorithm) == (&self.columns.fields, self.columns.algorithm)
                    || self.header.as_ref().is_some_and(|(_, first)| *first == cells)
                {
                    continue;
                }
                return Err(ImportError::new(
                    line_number,
                    "a header must come first; remove the rows above it, or import them separately",
                ));
            }
            if let Some(name) = mapping.missing_from(&cells) {
                return Err(ImportError::new(line_number, format!("the header has no column '{name:.60}'")));
            }
            let notes = &mut self.parsed.notes;
            for Suspect { index, name, field, .. } in by_position {
                columns.fields.insert(*field, *index);
                notes.warnings.insert(ImportWarning::ReadByPosition { name: name.clone(), field: *field });
            }
            for (index, name) in cells.iter().enumerate().filter(|(index, _)| !columns.is_read(*index)) {
                if name.is_empty() { notes.ignore_column(index) } else { notes.ignore(name) }
            }
            start_times = start_time_columns(&columns, &cells);
            (self.columns, self.header) = (columns, Some((line_number, cells)));
        }
        Ok(())
    }

    fn read_row(&mut self, line_number: usize, cells: &[Cow<'_, str>]) -> Result<(), ImportError> {
        let (columns, parsed) = (&self.columns, &mut self.parsed);
        // An unquoted comma, as in `Adams, Bob`, shifts the columns, so a PIN could be read as a user name.
        if columns.of(Field::User).or(columns.of(Field::Pin)).is_some()
            && cells.iter().skip(columns.count).any(|cell| !cell.is_empty())
        {
            parsed.record_error(ImportError::new(line_number, ImportProblem::TooManyColumns));
            return Ok(());
        }
        let cell = |column: Option<usize>| {
            column.and_then(|index| cells.get(index)).map_or("", |cell| cell.as_ref())
        };
        let serial = cell(columns.of(Field::Serial));
        if csv_reader::is_spreadsheet_error(serial) {
            parsed.record_error(ImportError::new(line_number, SERIAL_IS_SPREADSHEET_ERROR));
            return Ok(());
        }
        if serial.is_empty() && !cell(columns.of(Field::Key)).is_empty() {
            parsed.skip(line_number, ImportProblem::NoSerial);
            return Ok(());
        }
        // LinOTP only treats a lone `#` as a comment, but no real serial starts with `#`.
        if serial.is_empty() || serial.starts_with('#') {
            return Ok(());
        }
        if cell(columns.of(Field::Key)).is_empty() {
            parsed.skip(line_number, ImportProblem::NoKey);
            return Ok(());
        }
        for index in (columns.count..cells.len())
            .filter(|index| !columns.is_read(*index) && !cell(Some(*index)).is_empty())
        {
            parsed.notes.ignore_column(index);
        }
        let mut observe = |row: Option<&Row>| {
            if columns.has_header {
                self.unread.observe(columns, cells, row);
            }
        };
        let kind = match token_type(columns, &cell) {
            Some("ocra2") if cell(columns.of(Field::Digits)).is_empty() => {
                observe(None);
                parsed.skip(line_number, "the OCRA suite is missing from the fourth column");
                return Ok(());
            }
            Some(kind) => kind,
            None => {
                // Do not echo the value: if the columns are mixed up, it may be the seed.
                parsed.record_error(ImportError::new(line_number, ImportProblem::UnknownTokenType));
                return Ok(());
            }
        };
        let lacks_type = cell(columns.of(Field::Type)).is_empty()
            && normalize::oath_type(cell(columns.algorithm)).is_none();
        if kind == "hmac" && lacks_type && matches!(cell(columns.of(Field::Step)), "30" | "60") {
            parsed.notes.warnings.insert(ImportWarning::AssumedHotpDespiteStep);
        }
        let row = parse_token(line_number, kind, columns, &cell);
        observe(row.as_ref().ok());
        parsed.add_result(row)
    }
}

/// Returns a row's token type. Without a type column, a time step and no counter mean TOTP.
fn token_type<'c>(columns: &Columns, cell: &impl Fn(Option<usize>) -> &'c str) -> Option<&'static str> {
    let has_only_step = match columns.of(Field::Counter) {
        None => columns.of(Field::Step).is_some(),
        Some(_) => cell(columns.of(Field::Counter)).is_empty() && !cell(columns.of(Field::Step)).is_empty(),
    };
    let default = if columns.of(Field::Type).is_none() && has_only_step { "totp" } else { "hmac" };
    match cell(columns.of(Field::Type)) {
        "" => normalize::oath_type(cell(columns.algorithm)).or(Some(default)),
        name => normalize::oath_type(name)
            .or_else(|| TokenType::find(&name.to_ascii_lowercase()).map(TokenType::name)),
    }
}

fn parse_token<'c>(
    line_number: usize,
    kind: &'static str,
    columns: &Columns,
    cell: &impl Fn(Option<usize>) -> &'c str,
) -> Result<Row, ImportError> {
    let key = cell(columns.of(Field::Key));
    let serial = checked_serial(cell(columns.of(Field::Serial)), key)
        .map_err(|problem| ImportError::new(line_number, problem))?;
    let mut token = Device::new(kind, serial, key);
    let is_oath = matches!(kind, "hmac" | "totp" | "ocra2");
    if is_oath {
        token.seed = normalize::normalize_seed(key, columns.is_base32)
            .map_err(|problem| ImportError::new(line_number, problem))?;
    }
    let (length, step) = (cell(columns.of(Field::Digits)), cell(columns.of(Field::Step)));
    if kind == "ocra2" {
        token.ocra_suite = Some(length.into());
    } else {
        token.otplen = Some(parse_number(line_number, ImportProblem::InvalidOtpLength, length, 6)?);
    }
    if kind == "totp" {
        token.time_step = Some(parse_number(
            line_number,
            ImportProblem::InvalidTimeStep,
            normalize::strip_seconds(step),
            30,
        )?);
    }
    let hash_name = Some(cell(columns.of(Field::Hash).or(columns.algorithm)))
        .filter(|name| normalize::oath_type(name) != Some(kind))
        .unwrap_or_default();
    let hash = if hash_name.is_empty() && columns.is_entra {
        "sha1"
    } else if hash_name.is_empty() {
        hash_for_seed_length(token.seed.expose().len())
    } else {
        let unknown = || ImportError::new(line_number, ImportProblem::UnknownHash);
        // Non-OATH tokens do not use a hash.
        normalize::hash(hash_name).or((!is_oath).then_some("sha1")).ok_or_else(unknown)?
    };
    token.hashlib = Some(Cow::Borrowed(hash));
    let owner = cell(columns.of(Field::User));
    if csv_reader::is_spreadsheet_error(owner) {
        return Err(ImportError::new(line_number, "the user column contains a spreadsheet error"));
    }
    let pin = normalize::pin(cell(columns.of(Field::Pin)))
        .map_err(|problem| ImportError::new(line_number, problem))?;
    token.set_assignment(owner, pin);
    let counter = match cell(columns.of(Field::Counter)) {
        "" if kind == "hmac" && !columns.has_header => {
            step.parse().ok().filter(|step| !TIME_STEPS.contains(step))
        }
        "" => None,
        counter => Some(parse_number(line_number, ImportProblem::InvalidCounter, counter, 0)?),
    };
    Ok(Row { line_number, token, counter, identity: None })
}

/// Returns the serial in a cell, unless a spreadsheet has altered it or the columns are mixed up.
pub(super) fn checked_serial<'c>(cell: &'c str, key: &str) -> Result<&'c str, &'static str> {
    let serial = strip_apostrophe(cell);
    if csv_reader::is_spreadsheet_error(serial) {
        Err(SERIAL_IS_SPREADSHEET_ERROR)
    } else if csv_reader::is_total_row(&[serial]) {
        Err("this row looks like a spreadsheet's total, not a token")
    } else if normalize::is_scientific_notation(serial) {
        Err("the serial number was rounded by a spreadsheet; format the column as text")
    } else if normalize::is_formatted_number(serial) {
        Err("the serial number was reformatted by a spreadsheet; format the column as text")
    } else if looks_like_seed(serial) && (key.len() < serial.len() || key == serial) {
        Err("the serial number column contains a seed; add a header row that names the columns: serial, key")
    } else {
        Ok(serial)
    }
}

/// Returns true if `text` has the alphabet and length of a typical seed: at least 16 bytes in hex, or 10 in base32.
fn looks_like_seed(text: &str) -> bool {
    let is_base32 = |byte: u8| matches!(byte, b'A'..=b'Z' | b'2'..=b'7');
    matches!(text.len(), 32 | 40 | 64 | 128) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
        || matches!(text.len(), 16 | 24 | 26 | 32)
            && text.bytes().all(is_base32)
            && !text.bytes().all(|byte| byte.is_ascii_digit())
}

fn parse_number<T: std::str::FromStr>(
    line_number: usize,
    problem: ImportProblem,
    text: &str,
    fallback: T,
) -> Result<T, ImportError> {
    let number =
        normalize::number(text, problem).map_err(|problem| ImportError::new(line_number, problem))?;
    Ok(number.unwrap_or(fallback))
}

#[cfg(test)]
mod tests {
    use super::super::{SkippedRow, summarize};
    use super::*;

    #[test]
    fn parses_columns_and_applies_defaults() {
        let (long, longer) = ("ab".repeat(32), "ab".repeat(64));
        let text = format!(
            "# serial, key\n\ntok1, 1212, totp, 8, 60, SHA256\r\ntok2,1212\ntok3, 1212, hotp, 6,, sha1\n\
             tok4, {long}, TOTP\ntok5,{longer},hmac\n tok6 , 1212 , ocra2 , OCRA-1:HOTP-SHA256-8:C-QN08\n\
             tok7, 1212, ocra2\ntok8,,hotp\n,1212,hotp\ntok9,1212,motp\n"
        );
        let parsed = parse(&text).unwrap();
        let expected = [
            "3 totp tok1 1212 len=8 hash=sha256 step=60 desc=imported".to_owned(),
            "4 hmac tok2 1212 len=6 hash=sha1 desc=imported".to_owned(),
            "5 hmac tok3 1212 len=6 hash=sha1 desc=imported".to_owned(),
            format!("6 totp tok4 {long} len=6 hash=sha256 step=30 desc=imported"),
            format!("7 hmac tok5 {longer} len=6 hash=sha512 desc=imported"),
            "8 ocra2 tok6 1212 hash=sha1 suite=OCRA-1:HOTP-SHA256-8:C-QN08 desc=imported".to_owned(),
            "12 motp tok9 1212 len=6 hash=sha1 desc=imported".to_owned(),
        ];
        assert_eq!(summarize(&parsed), expected);
        let skipped: Vec<usize> = parsed.skipped.iter().map(|skipped| skipped.line_number).collect();
        assert_eq!(skipped, [9, 10, 11]);
    }

    /// Uses the column layout that hardware token vendors supply for Microsoft Entra.
    #[test]
    fn named_columns_may_appear_in_any_order() {
        let hex = "3132333435363738393031323334353637383930";
        let text = "Tokens of the order 4711\r\nupn,serial number,secret key,time interval,manufacturer,model\r\n\
                    alice@example.com,1000001,GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ,60,Example,T1\r\n";
        assert_eq!(
            summarize(&parse(text).unwrap()),
            [format!("3 totp 1000001 {hex} len=6 hash=sha1 step=60 desc=imported user=alice@example.com")]
        );
        let text = format!("Hash;Seed;Serial;Counter\nSHA-256;{hex};A1;7\n");
        assert_eq!(
            summarize(&parse(&text).unwrap()),
            [format!("2 hmac A1 {hex} len=6 hash=sha256 count=7 desc=imported")]
        );
    }

    #[test]
    fn reads_user_and_pin_columns() {
        let text = "serial,key,type,digits,PIN,Login\nA1,1212,hotp,6,0815,alice\nA2,1212,hotp,6,,\nA3,1212,totp,6,'007,\n";
        let rows = [
            "2 hmac A1 1212 len=6 hash=sha1 desc=imported user=alice pin=0815",
            "3 hmac A2 1212 len=6 hash=sha1 desc=imported",
            "4 totp A3 1212 len=6 hash=sha1 step=30 desc=imported pin=007",
        ];
        assert_eq!(summarize(&parse(text).unwrap()), rows);
    }

    /// If such rows were accepted, the seeds would appear as serials in every token list.
    #[test]
    fn rejects_seed_in_serial_column() {
        for seed in ["3132333435363738393031323334353637383930", "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"] {
            let parsed = parse(&format!("{seed},DE000001,totp\n")).unwrap();
            let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
            let problem = "line 1: the serial number column contains a seed; add a header row that names the columns: serial, key";
            assert_eq!((parsed.rows.len(), failed), (0, vec![problem.to_owned()]));
            assert_eq!(parse(&format!("{seed},{seed},totp\n")).unwrap().rows.len(), 0);
        }
    }

    #[test]
    fn default_column_order_allows_unknown_headers() {
        let text = "serial,key,type,digits or OCRA suite,time step (s),function\nA1,1212,totp,8,60,sha256\nA2,1212,hotp,8,120\n";
        let rows = [
            "2 totp A1 1212 len=8 hash=sha256 step=60 desc=imported",
            "3 hmac A2 1212 len=8 hash=sha1 desc=imported",
        ];
        assert_eq!(summarize(&parse(text).unwrap()), rows);
    }

    /// A file with mixed-up columns must not leak seeds in error messages.
    #[test]
    fn invalid_values_fail_row_without_being_echoed() {
        let text = "A1,1212,GEZDGNBVGY3TQOJQ\nA2,1212,hotp,6,,md5\nA3,3.13E+39,hotp\nA4,\"12,hotp\nA5,1212,hotp,6,250\nA6,1212,hotp,6,30";
        let parsed = parse(text).unwrap();
        let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
        assert_eq!(
            failed,
            [
                "line 1: unknown token type; expected hotp, totp or ocra2",
                "line 2: unknown hash algorithm; expected sha1, sha256 or sha512",
                "line 3: the seed was rounded by a spreadsheet; format the column as text",
                "line 4: unclosed quote",
            ]
        );
        let counters: Vec<Option<u64>> = parsed.rows.iter().map(|row| row.counter).collect();
        assert_eq!(counters, [Some(250), None]);
    }

    #[test]
    fn rejects_serial_mangled_by_spreadsheet() {
        let text = "serial,key,type,digits\n#REF!,1212,hotp,6.0\n\"1,000,001\",1212,hotp,6\nA1,1212,hotp,6.0\n,1212,hotp,6\n";
        let parsed = parse(text).unwrap();
        assert_eq!(summarize(&parsed), ["4 hmac A1 1212 len=6 hash=sha1 desc=imported"]);
        let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
        assert_eq!(
            failed,
            [
                "line 2: the serial number column contains a spreadsheet error",
                "line 3: the serial number was reformatted by a spreadsheet; format the column as text",
            ]
        );
        assert_eq!(parsed.skipped, [SkippedRow { line_number: 5, reason: ImportProblem::NoSerial }]);
    }

    #[test]
    fn invalid_number_fails_only_its_row() {
        let parsed = parse("t1,12\nt2,12,hotp,six\nt3,12,totp,6,-30\nt4,12").unwrap();
        assert_eq!(parsed.rows.iter().map(|row| row.line_number).collect::<Vec<_>>(), [1, 4]);
        let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
        assert_eq!(
            failed,
            ["line 2: the OTP length is not a number", "line 3: the time step is not a number"]
        );
    }
}
