//! Vendors' files for Duo: `serial, key, time step or counter`, or for a YubiKey `serial, private ID, key`.
//!
//! Duo asks for the token type and the OTP length in its upload form, so the file has neither.

use std::borrow::Cow;

use super::columns::{Columns, Field};
use super::notes::ImportWarning;
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, csv_reader, normalize, oath_csv};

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

pub fn parse(text: &str, mut model: TokenModel) -> Result<ParsedTokens, ImportError> {
    if is_yubikey_list(text) {
        return parse_yubikeys(text, model.digits);
    }
    let mut parsed = ParsedTokens::with_capacity_for(text);
    for row in csv_reader::rows(text) {
        let Some((line_number, cells)) = parsed.cells(row?) else { continue };
        let [serial, key, number] =
            [0, 1, 2].map(|column| cells.get(column).map_or("", |cell| cell.as_ref()));
        if let Some(header) = oath_csv::header(&cells) {
            model = apply_header(&header, model).map_err(|problem| ImportError::new(line_number, problem))?;
            continue;
        }
        if cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        if serial.is_empty() || key.is_empty() {
            parsed.skip(line_number, ImportProblem::NoSerialOrSeed);
            continue;
        }
        parsed.notes.ignore_columns_from(3, &cells);
        let row = parse_row(line_number, [serial, key, number], model);
        parsed.add_result(row.map_err(|problem| ImportError::new(line_number, problem)))?;
    }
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

/// Takes the token type from the name of the third column. Fails if the header describes another layout.
fn apply_header(header: &Columns, model: TokenModel) -> Result<TokenModel, ImportProblem> {
    let named = [Field::Step, Field::Counter].into_iter().find(|field| header.of(*field) == Some(2));
    let given = [model.is_time_based.and(Some(Field::Type)), model.digits.and(Some(Field::Digits))];
    let given: Vec<Field> = given.into_iter().flatten().collect();
    if header.contradicts(&[Field::Serial, Field::Key, named.unwrap_or(Field::Step)], &given) {
        return Err(ImportProblem::WrongFormat("oathcsv"));
    }
    Ok(TokenModel { is_time_based: model.is_time_based.or(named.map(|field| field == Field::Step)), ..model })
}

/// Returns the serial and the AES key if the row describes a YubiKey.
fn yubikey_cells<'c>(cells: &'c [Cow<'_, str>]) -> Option<(&'c str, &'c str)> {
    let [serial, private_id, key, rest @ ..] = cells else { return None };
    let is_yubikey = serial.contains(char::is_numeric)
        && normalize::is_hex(private_id, 12)
        && normalize::is_hex(key, 32)
        && rest.iter().all(|cell| cell.is_empty());
    is_yubikey.then_some((serial.as_ref(), key.as_ref()))
}

fn is_yubikey_header(cells: &[Cow<'_, str>]) -> bool {
    cells.get(1).is_some_and(|name| csv_reader::column_name(name).starts_with("private"))
}

pub(super) fn is_yubikey_list(text: &str) -> bool {
    let rows = csv_reader::rows(text).take(SAMPLE_ROWS).filter_map(|row| row.ok()?.1.ok());
    rows.take_while(|cells| is_yubikey_header(cells) || oath_csv::header(cells).is_none())
        .any(|cells| yubikey_cells(&cells).is_some())
}

fn parse_yubikeys(text: &str, length: Option<u32>) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    // The token learns it from the first OTP.
    parsed.notes.ignore("private ID");
    parsed.notes.warnings.extend(length.is_none().then_some(ImportWarning::AssumedPublicIdLength));
    for row in csv_reader::rows(text) {
        let Some((line_number, cells)) = parsed.cells(row?) else { continue };
        if is_yubikey_header(&cells) || cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        let row = yubikey_cells(&cells).ok_or("expected a serial, a private ID and an AES key").and_then(
            |(serial, key)| {
                // Yubico's own list yields the same serial, so importing both creates no duplicate.
                let serial = format!("UBAM{}_X", oath_csv::checked_serial(serial, key)?);
                let token = Device {
                    seed: normalize::normalize_seed(key, false)?,
                    otplen: length.or(Some(YUBIKEY_OTP_CHARS)),
                    ..Device::new("yubikey", &serial, "")
                };
                Ok(Row { line_number, token, counter: None, identity: None })
            },
        );
        parsed.add_result(row.map_err(|problem| ImportError::new(line_number, problem)))?;
    }
    Ok(parsed)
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
