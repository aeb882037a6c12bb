//! The CSV export of privacyIDEA's token janitor: `owner, serial, key, type, digits, time step`.

use super::columns::Field;
use super::notes::ImportWarning;
use super::{
    Device, ImportError, ImportProblem, ParsedTokens, Row, csv_reader, hash_for_seed_length, normalize,
    oath_csv,
};

/// The owner column of an unassigned token.
const NO_OWNER: &str = "n/a";
const LAYOUT: [Field; 6] = [Field::User, Field::Serial, Field::Key, Field::Type, Field::Digits, Field::Step];

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    parsed.notes.warnings.insert(ImportWarning::NoCountersOrHashes);
    for row in csv_reader::rows(text) {
        let Some((line_number, cells)) = parsed.cells(row?) else { continue };
        if let Some(header) = oath_csv::header(&cells) {
            if header.contradicts(&LAYOUT, &[]) {
                return Err(ImportError::new(line_number, ImportProblem::WrongFormat("oathcsv")));
            }
            continue;
        }
        if cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        let columns @ [_, serial, key, ..]: [&str; 6] =
            std::array::from_fn(|column| cells.get(column).map_or("", |cell| cell.as_ref()));
        if serial.is_empty() || key.is_empty() {
            parsed.skip(line_number, ImportProblem::NoSerialOrSeed);
            continue;
        }
        parsed.notes.ignore_columns_from(columns.len(), &cells);
        let token = parse_token(columns).map_err(|problem| ImportError::new(line_number, problem));
        parsed.add_result(token.map(|token| Row { line_number, token, counter: None, identity: None }))?;
    }
    Ok(parsed)
}

fn parse_token([owner, serial, key, type_name, digits, step]: [&str; 6]) -> Result<Device, ImportProblem> {
    let kind = normalize::oath_type(type_name).ok_or("the fourth column is neither hotp nor totp")?;
    let mut token = Device::new(kind, oath_csv::checked_serial(serial, key)?, "");
    token.seed = normalize::normalize_seed(key, false)?;
    token.hashlib = Some(hash_for_seed_length(token.seed.expose().len()).into());
    token.otplen = normalize::number(digits, ImportProblem::InvalidOtpLength)?.or(Some(6));
    if kind == "totp" {
        // privacyIDEA writes Python's `None` for a token that has no time step of its own.
        let step = if step == "None" { "" } else { step };
        token.time_step = normalize::number(step, ImportProblem::InvalidTimeStep)?.or(Some(30));
    }
    token.set_assignment(if owner.eq_ignore_ascii_case(NO_OWNER) { "" } else { owner }, "");
    Ok(token)
}
