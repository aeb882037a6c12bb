//! Vendors' files for Duo: `serial, key, time step or counter`.
//!
//! Duo asks for the token type and the OTP length in its upload form, so the file has neither.

use super::notes::ImportWarning;
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, csv_reader, normalize, oath_csv};

/// The token properties that a Duo file does not specify.
#[derive(Clone, Copy, Debug, Default)]
pub struct TokenModel {
    pub is_time_based: Option<bool>,
    pub digits: Option<u32>,
}

pub fn parse(text: &str, model: TokenModel) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    for row in csv_reader::rows(text) {
        let Some((line_number, cells)) = parsed.cells(row?) else { continue };
        let [serial, key, number] =
            [0, 1, 2].map(|column| cells.get(column).map_or("", |cell| cell.as_ref()));
        if cells.iter().all(|cell| cell.is_empty()) || oath_csv::is_header(&cells) {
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
