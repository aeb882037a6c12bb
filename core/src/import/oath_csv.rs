//! OATH CSV: `serial, key, type, otplen or suite, time step, hash`.
//!
//! With a header row, columns may appear in any order, as in files for Microsoft Entra:
//! `upn, serial number, secret key, time interval, manufacturer, model`. Only files with a header can contain users and
//! PINs.

use super::columns::{ALGORITHM, COUNTER, DIGITS, HASH, KEY, PIN, SERIAL, STEP, TYPE, USER};
use super::normalize::{column_name, is_spreadsheet_error, strip_apostrophe};
use super::table::{Record, Schema, Table, TableOptions, has_digit};
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, hash_for_seed_length, normalize};
use crate::record::TokenType;

/// For HOTP tokens, the time step column holds the counter, unless it contains one of these common time steps.
const TIME_STEPS: [u64; 3] = [0, 30, 60];

pub(super) const SCHEMA: Schema = Schema {
    fields: &[SERIAL, KEY, TYPE, DIGITS, STEP, HASH, ALGORITHM, COUNTER, USER, PIN],
    required: [SERIAL, KEY],
    order: &[SERIAL, KEY, TYPE, DIGITS, STEP, HASH],
    is_ragged: true,
    // Words could pass for a serial and a key in base32.
    fits_order: |cells, _| cells.iter().any(|cell| has_digit(cell)),
};

pub fn parse(text: &str, options: &TableOptions) -> Result<ParsedTokens, ImportError> {
    let table = Table::open(text, &SCHEMA, options)?;
    // Microsoft's format always has base32 keys and SHA-1.
    let is_entra = table
        .layout
        .header
        .iter()
        .any(|name| matches!(column_name(name).as_str(), "upn" | "userprincipalname"));
    let is_base32 = is_entra || column_name(table.layout.header_of(KEY)).contains("base32");
    let is_by_position = table.layout.header.is_empty() && !options.columns.has_fields();
    let dialect =
        Dialect { is_entra, is_base32, is_by_position, is_linotp: options.is_linotp && is_by_position };
    table.read_tokens(text, |row, parsed| {
        let kind = token_type(row, dialect);
        if row.get(KEY).is_empty() {
            parsed.skip(row.line, ImportProblem::NoKey);
        } else if row.get(SERIAL).is_empty() {
            parsed.skip(row.line, ImportProblem::NoSerial);
        } else if kind == Ok("ocra2") && row.get(DIGITS).is_empty() {
            parsed.skip(row.line, "the OCRA suite is missing from the fourth column");
        } else {
            return parse_token(row, kind, dialect).map(Some);
        }
        Ok(None)
    })
}

#[derive(Clone, Copy)]
struct Dialect {
    is_entra: bool,
    /// Whether all keys are in base32, even those that could be hexadecimal.
    is_base32: bool,
    is_by_position: bool,
    is_linotp: bool,
}

/// Returns a row's token type. Without a type column, a time step and no counter mean TOTP.
fn token_type(row: &Record<'_>, dialect: Dialect) -> Result<&'static str, ImportProblem> {
    let (name, layout) = (row.get(TYPE), row.layout);
    if !name.is_empty() {
        let other = || TokenType::find(&name.to_ascii_lowercase()).map(TokenType::name);
        // Do not echo the value: if the columns are mixed up, it may be the seed.
        return normalize::oath_type(name).or_else(other).ok_or(ImportProblem::UnknownTokenType);
    }
    let has_only_step = layout.has(STEP)
        && (!layout.has(COUNTER) || (row.get(COUNTER).is_empty() && !row.get(STEP).is_empty()));
    match normalize::oath_type(row.get(ALGORITHM)) {
        Some(kind) => Ok(kind),
        None if has_only_step && !layout.has(TYPE) => Ok("totp"),
        None if has_only_step && !dialect.is_linotp && matches!(row.get(STEP), "30" | "60") => {
            Err("the row has a time step but no token type; enter hotp or totp".into())
        }
        None => Ok("hmac"),
    }
}

fn parse_token(
    row: &Record<'_>,
    kind: Result<&'static str, ImportProblem>,
    dialect: Dialect,
) -> Result<Row, ImportProblem> {
    let [key, length, step, owner] = [KEY, DIGITS, STEP, USER].map(|field| row.get(field));
    let (serial, kind) = (checked_serial(row.get(SERIAL), key)?, kind?);
    let mut token = Device::new(kind, serial, key);
    let is_oath = matches!(kind, "hmac" | "totp" | "ocra2");
    if is_oath {
        token.seed = normalize::normalize_seed(key, dialect.is_base32)?;
    }
    if kind == "ocra2" {
        token.ocra_suite = Some(length.into());
    } else {
        token.otplen = normalize::number(length, ImportProblem::InvalidOtpLength)?.or(Some(6));
    }
    if kind == "totp" {
        let seconds = normalize::strip_seconds(step);
        token.time_step = normalize::number(seconds, ImportProblem::InvalidTimeStep)?.or(Some(30));
    }
    let name = row.get(if row.layout.has(HASH) { HASH } else { ALGORITHM });
    let hash = match if normalize::oath_type(name) == Some(kind) { "" } else { name } {
        "" if dialect.is_entra => "sha1",
        "" => hash_for_seed_length(token.seed.expose().len()),
        // Non-OATH tokens do not use a hash.
        name => normalize::hash(name).or((!is_oath).then_some("sha1")).ok_or(ImportProblem::UnknownHash)?,
    };
    token.hashlib = Some(hash.into());
    if is_spreadsheet_error(owner) {
        return Err("the user column contains a spreadsheet error".into());
    }
    token.set_assignment(owner, normalize::pin(row.get(PIN))?);
    let counter = if kind == "hmac" && dialect.is_by_position {
        step.parse().ok().filter(|step| !TIME_STEPS.contains(step))
    } else {
        normalize::number(row.get(COUNTER), ImportProblem::InvalidCounter)?
    };
    Ok(Row { line_number: row.line, token, counter, identity: None })
}

/// Returns the serial in a cell, unless a spreadsheet has altered it or the columns are mixed up.
pub(super) fn checked_serial<'c>(cell: &'c str, key: &str) -> Result<&'c str, &'static str> {
    let serial = strip_apostrophe(cell);
    if is_spreadsheet_error(serial) {
        Err("the serial number column contains a spreadsheet error")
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

#[cfg(test)]
mod tests {
    use super::super::{SkippedRow, summarize};
    use super::*;

    fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
        super::parse(text, &TableOptions::default())
    }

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
    fn a_commented_header_is_read_but_a_legend_is_not() {
        for (text, row) in [
            (
                "# serial,key,type,digits,counter\nA1,1212,hotp,6,30",
                "2 hmac A1 1212 len=6 hash=sha1 count=30",
            ),
            ("#serial,key,type,step,digits\nA1,1212,totp,60,8", "2 totp A1 1212 len=8 hash=sha1 step=60"),
            ("# serial, seed, type, [otplen], [timestep]\nA1,1212", "2 hmac A1 1212 len=6 hash=sha1"),
            ("# serial, key, [hotp,totp], [6,8]\nA1,1212,hotp,8", "2 hmac A1 1212 len=8 hash=sha1"),
        ] {
            assert_eq!(summarize(&parse(text).unwrap()), [format!("{row} desc=imported")], "{text}");
        }
    }

    #[test]
    fn stray_quotes_in_a_dismissed_column_do_not_swallow_rows() {
        for text in ["serial,key,model\nA1,12,\"c\nA2,12,c 2\"", "serial,model,key\nA1,\"c,12\nA2,c 2\",12"] {
            assert!(
                parse(text).unwrap_err().to_string().starts_with("line 2: a value contains a line break")
            );
        }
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

    /// A file with mixed-up columns must not leak seeds in error messages.
    #[test]
    fn invalid_values_fail_row_without_being_echoed() {
        let text = "A1,1212,GEZDGNBVGY3TQOJQ\nA2,1212,hotp,6,,md5\nA3,3.13E+39,hotp\nA4,1212,,6,30\nA5,1212,hotp,6,250\nA6,1212,hotp,6,30";
        let parsed = parse(text).unwrap();
        let failed: Vec<String> = parsed.failures.iter().map(ToString::to_string).collect();
        assert_eq!(
            failed,
            [
                "line 1: unknown token type; expected hotp, totp or ocra2",
                "line 2: unknown hash algorithm; expected sha1, sha256 or sha512",
                "line 3: the seed was rounded by a spreadsheet; format the column as text",
                "line 4: the row has a time step but no token type; enter hotp or totp",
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
