//! Vendors' files for Duo: `serial, key, time step or counter`, or for a YubiKey `serial, private ID, key`.
//!
//! Duo asks for the token type and the OTP length in its upload form, so the file has neither.

use super::columns::{COUNTER, Field, KEY, SERIAL, STEP};
use super::notes::ImportWarning;
use super::table::rows::Rows;
use super::table::{Schema, Table, TableOptions, has_digit};
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, normalize, oath_csv};

const SCHEMA: Schema =
    Schema { fields: &[SERIAL, KEY, STEP, COUNTER], order: &[SERIAL, KEY, STEP], ..oath_csv::SCHEMA };
const PRIVATE_ID: Field = Field::new("privateid", "privateidentity privateidentifier");
const YUBIKEY_FIELDS: [Field; 3] = [SERIAL, PRIVATE_ID, KEY];
const YUBIKEY_SCHEMA: Schema = Schema { fields: &YUBIKEY_FIELDS, order: &YUBIKEY_FIELDS, ..oath_csv::SCHEMA };

/// The token properties that a Duo file does not specify.
#[derive(Clone, Copy, Debug, Default)]
pub struct TokenModel {
    pub is_time_based: Option<bool>,
    pub digits: Option<u32>,
}

/// The length of an OTP with a public ID of six bytes, which Yubico's tools program by default.
const YUBIKEY_OTP_CHARS: u32 = 44;
/// The number of rows in which a YubiKey list must have its first key.
const SAMPLE_ROWS: usize = 20;

pub fn parse(text: &str, mut model: TokenModel, options: &TableOptions) -> Result<ParsedTokens, ImportError> {
    if is_yubikey_list(text) {
        return parse_yubikeys(text, model.digits, options);
    }
    let table = Table::open(text, &SCHEMA, options)?;
    let third = if table.layout.has(COUNTER) { COUNTER } else { STEP };
    if table.layout.has(COUNTER) && table.layout.has(STEP) {
        return Err(ImportError::new(1, ImportProblem::WrongFormat("oathcsv")));
    } else if !table.layout.header_of(third).is_empty() {
        model.is_time_based.get_or_insert(table.layout.has(STEP));
    }
    let mut parsed = table.read_tokens(text, |row, parsed| {
        if row.get(SERIAL).is_empty() || row.get(KEY).is_empty() {
            parsed.skip(row.line, ImportProblem::NoSerialOrSeed);
            return Ok(None);
        }
        parse_row(row.line, [SERIAL, KEY, third].map(|field| row.get(field)), model).map(Some)
    })?;
    let is_time_based = model.is_time_based.map_or_else(|| has_time_steps(&parsed.rows), Ok)?;
    for row in parsed.rows.iter_mut().filter(|_| is_time_based) {
        row.token.token_type = "totp".into();
        row.token.time_step = row.counter.take().or(Some(30));
    }
    let assumed_type = if is_time_based { ImportWarning::AssumedTotp } else { ImportWarning::AssumedHotp };
    parsed.notes.warnings.extend(model.is_time_based.is_none().then_some(assumed_type));
    parsed.notes.warnings.extend(model.digits.is_none().then_some(ImportWarning::AssumedSixDigits));
    Ok(parsed)
}

fn is_yubikey([serial, private_id, key]: [&str; 3]) -> bool {
    has_digit(serial) && normalize::is_hex(private_id, 12) && normalize::is_hex(key, 32)
}

pub(super) fn is_yubikey_list(text: &str) -> bool {
    let options = TableOptions::lenient();
    let has_layout =
        Table::open(text, &YUBIKEY_SCHEMA, &options).is_ok_and(|table| table.layout.has(PRIVATE_ID));
    let mut rows = Rows::open(text, &options).into_iter().flatten().take(SAMPLE_ROWS).flatten();
    has_layout
        && rows.any(|row| match row.cells.as_slice() {
            [serial, id, key, rest @ ..] => {
                is_yubikey([serial, id, key]) && rest.iter().all(String::is_empty)
            }
            _ => false,
        })
}

fn parse_yubikeys(
    text: &str,
    length: Option<u32>,
    options: &TableOptions,
) -> Result<ParsedTokens, ImportError> {
    let mut parsed = Table::open(text, &YUBIKEY_SCHEMA, options)?.read_tokens(text, |row, _| {
        Ok(Some(Row::new(row.line, parse_yubikey(YUBIKEY_FIELDS.map(|field| row.get(field)), length)?)))
    })?;
    // The token learns it from the first OTP.
    parsed.notes.ignore("private ID");
    parsed.notes.warnings.extend(length.is_none().then_some(ImportWarning::AssumedPublicIdLength));
    Ok(parsed)
}

fn parse_yubikey(cells @ [serial, _, key]: [&str; 3], length: Option<u32>) -> Result<Device, &'static str> {
    if !is_yubikey(cells) {
        return Err("expected a serial, a private ID and an AES key");
    }
    // Yubico's own list yields the same serial, so importing both creates no duplicate.
    let serial = format!("UBAM{}_X", oath_csv::checked_serial(serial, key)?);
    let (seed, otplen) = (normalize::normalize_seed(key, false)?, length.or(Some(YUBIKEY_OTP_CHARS)));
    Ok(Device { seed, otplen, ..Device::new("yubikey", &serial, "") })
}

/// Parses a row, provisionally as an HOTP token. The actual type is known only once all rows have been read.
fn parse_row(
    line_number: usize,
    [serial, key, number]: [&str; 3],
    model: TokenModel,
) -> Result<Row, ImportProblem> {
    let token = Device {
        seed: normalize::normalize_seed(key, false)?,
        otplen: model.digits.or(Some(6)),
        hashlib: Some("sha1".into()),
        ..Device::new("hmac", oath_csv::checked_serial(serial, key)?, "")
    };
    let counter = normalize::number(number, "the third column is neither a time step nor a counter".into())?;
    Ok(Row { line_number, token, counter, identity: None })
}

/// Returns true if every value in the third column is a common time step (30 or 60), and false if none is. A mix is an
/// error.
fn has_time_steps(rows: &[Row]) -> Result<bool, ImportError> {
    let has_step = |row: &Row| matches!(row.counter, Some(30 | 60));
    let first = rows.first().is_some_and(has_step);
    match rows.iter().find(|row| has_step(row) != first) {
        None => Ok(first),
        Some(row) => Err(ImportError::new(
            row.line_number,
            "the third column could hold time steps or counters; specify the token type (--type)",
        )),
    }
}
