//! OATH CSV: `serial, key, type, otplen or suite, time step, hash`.
//!
//! With a header row, columns may appear in any order, as in files for Microsoft Entra:
//! `upn, serial number, secret key, time interval, manufacturer, model`. Only files with a header can contain users and
//! PINs.

use std::borrow::Cow;

use super::csv_reader::{self, column_name, strip_apostrophe};
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, hash_for_seed_length, normalize};
use crate::record::TokenType;

#[derive(Clone, Copy)]
struct Columns {
    serial: usize,
    key: usize,
    kind: Option<usize>,
    /// The OTP length or OCRA suite.
    otp_length: Option<usize>,
    step: Option<usize>,
    hash: Option<usize>,
    /// Vendors use this column for either the hash or the token type.
    algorithm: Option<usize>,
    counter: Option<usize>,
    owner: Option<usize>,
    pin: Option<usize>,
    has_header: bool,
    /// Whether all keys are in base32, even those that could be hexadecimal.
    is_base32: bool,
    /// Whether the file is for Microsoft Entra, where the hash defaults to SHA-1 regardless of key length.
    is_entra: bool,
    count: usize,
}

/// The layout of files without a header.
const DEFAULT_COLUMNS: Columns = Columns {
    serial: 0,
    key: 1,
    kind: Some(2),
    otp_length: Some(3),
    step: Some(4),
    hash: Some(5),
    algorithm: None,
    counter: None,
    owner: None,
    pin: None,
    has_header: false,
    is_base32: false,
    is_entra: false,
    count: 6,
};

/// For HOTP tokens, the time step column holds the counter, unless it contains one of these common time steps.
const TIME_STEPS: [u64; 3] = [0, 30, 60];

const SERIAL_IS_SPREADSHEET_ERROR: &str = "the serial number column contains a spreadsheet error";

impl Columns {
    /// Parses a header row. Returns `None` if the row is not a header.
    fn from_header(cells: &[Cow<'_, str>]) -> Option<Self> {
        // Units are often given in brackets, as in `Time Step (s)`.
        let names: Vec<String> =
            cells.iter().map(|cell| column_name(cell.split(['(', '[']).next().unwrap_or_default())).collect();
        let find = |known: &[&str]| names.iter().position(|name| known.contains(&name.as_str()));
        let key = find(&[
            "key",
            "secret",
            "secretkey",
            "seed",
            "otpkey",
            "tokenseed",
            "secretkeybase32",
            "schlüssel",
        ])?;
        let serial = find(&normalize::SERIAL_HEADERS)?;
        // A UPN column identifies Microsoft's format, which always uses base32 keys.
        let upn = find(&["upn", "userprincipalname"]);
        let algorithm = find(&["algorithm"]);
        let mut columns = Self {
            serial,
            key,
            kind: find(&["type", "tokentype", "otptype", "typ"]),
            otp_length: find(&[
                "digits",
                "otplen",
                "otplength",
                "length",
                "otpdigits",
                "digitsorsuite",
                "suite",
                "stellen",
            ]),
            step: find(&[
                "timestep",
                "timeinterval",
                "interval",
                "period",
                "step",
                "timeintervalseconds",
                "timestepseconds",
            ]),
            hash: find(&["hash", "hashlib", "hashfunction", "hashalgorithm"]).or(algorithm),
            algorithm,
            counter: find(&["counter", "count", "movingfactor", "eventcounter"]),
            owner: find(&normalize::OWNER_COLUMN_HEADERS),
            pin: find(&normalize::PIN_HEADERS),
            has_header: true,
            is_base32: upn.is_some()
                || cells.get(key).is_some_and(|name| column_name(name).contains("base32")),
            is_entra: upn.is_some(),
            count: names.len(),
        };
        if (columns.serial, columns.key, columns.kind)
            == (DEFAULT_COLUMNS.serial, DEFAULT_COLUMNS.key, DEFAULT_COLUMNS.kind)
        {
            // If the first columns are in default order, columns with unrecognized headers are identified by position.
            let taken = [
                columns.otp_length,
                columns.step,
                columns.algorithm,
                columns.hash,
                columns.counter,
                columns.owner,
                columns.pin,
            ];
            let free =
                |default_value: Option<usize>| default_value.filter(|_| !taken.contains(&default_value));
            columns.otp_length = columns.otp_length.or(free(DEFAULT_COLUMNS.otp_length));
            columns.step = columns.step.or(free(DEFAULT_COLUMNS.step));
            columns.hash = columns.hash.or(free(DEFAULT_COLUMNS.hash));
        }
        Some(columns)
    }

    fn is_used(&self, index: usize) -> bool {
        let optional = [
            self.kind,
            self.otp_length,
            self.step,
            self.hash,
            self.algorithm,
            self.counter,
            self.owner,
            self.pin,
        ];
        index == self.serial || index == self.key || optional.contains(&Some(index))
    }
}

pub(super) fn is_header(cells: &[Cow<'_, str>]) -> bool {
    Columns::from_header(cells).is_some()
}

pub(super) fn has_header(text: &str) -> bool {
    csv_reader::rows(text).any(|row| matches!(row, Ok((_, Ok(cells))) if is_header(&cells)))
}

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    let mut columns = DEFAULT_COLUMNS;
    for row in csv_reader::rows(text) {
        let Some((line_number, cells)) = parsed.cells(row?) else { continue };
        if parsed.rows.is_empty()
            && let Some(named) = Columns::from_header(&cells)
        {
            columns = named;
            for (index, name) in cells.iter().enumerate().filter(|(index, _)| !columns.is_used(*index)) {
                if name.is_empty() { parsed.notes.ignore_column(index) } else { parsed.notes.ignore(name) }
            }
            continue;
        }
        // An unquoted comma, as in `Adams, Bob`, shifts the columns, so a PIN could be read as a user name.
        if columns.owner.or(columns.pin).is_some()
            && cells.iter().skip(columns.count).any(|cell| !cell.is_empty())
        {
            parsed.record_error(ImportError::new(line_number, ImportProblem::TooManyColumns));
            continue;
        }
        let cell = |column: usize| cells.get(column).map_or("", |cell| cell.as_ref());
        let serial = cell(columns.serial);
        if csv_reader::is_spreadsheet_error(serial) {
            parsed.record_error(ImportError::new(line_number, SERIAL_IS_SPREADSHEET_ERROR));
            continue;
        }
        if serial.is_empty() && !cell(columns.key).is_empty() {
            parsed.skip(line_number, ImportProblem::NoSerial);
            continue;
        }
        // LinOTP only treats a lone `#` as a comment, but no real serial starts with `#`.
        if serial.is_empty() || serial.starts_with('#') {
            continue;
        }
        if cell(columns.key).is_empty() {
            parsed.skip(line_number, ImportProblem::NoKey);
            continue;
        }
        let cell = |column: Option<usize>| column.map_or("", cell);
        parsed.notes.ignore_columns_from(columns.count, &cells);
        let kind = match token_type(&columns, &cell) {
            Some("ocra2") if cell(columns.otp_length).is_empty() => {
                parsed.skip(line_number, "the OCRA suite is missing from the fourth column");
                continue;
            }
            Some(kind) => kind,
            None => {
                // Do not echo the value: if the columns are mixed up, it may be the seed.
                parsed.record_error(ImportError::new(line_number, ImportProblem::UnknownTokenType));
                continue;
            }
        };
        parsed.add_result(parse_token(line_number, kind, &columns, &cell))?;
    }
    Ok(parsed)
}

/// Returns a row's token type. Without a type column, a time step and no counter mean TOTP.
fn token_type<'c>(columns: &Columns, cell: &impl Fn(Option<usize>) -> &'c str) -> Option<&'static str> {
    let has_only_step = match columns.counter {
        None => columns.step.is_some(),
        Some(_) => cell(columns.counter).is_empty() && !cell(columns.step).is_empty(),
    };
    let default = if columns.kind.is_none() && has_only_step { "totp" } else { "hmac" };
    match cell(columns.kind) {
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
    let key = cell(Some(columns.key));
    let serial = checked_serial(cell(Some(columns.serial)), key)
        .map_err(|problem| ImportError::new(line_number, problem))?;
    let mut token = Device::new(kind, serial, key);
    let is_oath = matches!(kind, "hmac" | "totp" | "ocra2");
    if is_oath {
        token.seed = normalize::normalize_seed(key, columns.is_base32)
            .map_err(|problem| ImportError::new(line_number, problem))?;
    }
    let (length, step) = (cell(columns.otp_length), cell(columns.step));
    if kind == "ocra2" {
        token.ocra_suite = Some(length.into());
    } else {
        token.otplen = Some(parse_number(line_number, ImportProblem::InvalidOtpLength, length, 6)?);
    }
    if kind == "totp" {
        token.time_step = Some(parse_number(line_number, ImportProblem::InvalidTimeStep, step, 30)?);
    }
    let hash_name =
        Some(cell(columns.hash)).filter(|name| normalize::oath_type(name) != Some(kind)).unwrap_or_default();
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
    let owner = cell(columns.owner);
    if csv_reader::is_spreadsheet_error(owner) {
        return Err(ImportError::new(line_number, "the user column contains a spreadsheet error"));
    }
    let pin = normalize::pin(cell(columns.pin)).map_err(|problem| ImportError::new(line_number, problem))?;
    token.set_assignment(owner, pin);
    let counter = match cell(columns.counter) {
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
