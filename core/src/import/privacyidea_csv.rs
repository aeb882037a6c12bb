//! The CSV export of privacyIDEA's token janitor: `owner, serial, key, type, digits, time step`.

use super::columns::{DIGITS, Field, KEY, SERIAL, STEP, TYPE, USER};
use super::notes::ImportWarning;
use super::table::{Schema, Table, TableOptions};
use super::{
    Device, ImportError, ImportProblem, ParsedTokens, Row, hash_for_seed_length, normalize, oath_csv,
};

/// The owner column of an unassigned token.
const NO_OWNER: &str = "n/a";
const FIELDS: [Field; 6] = [USER, SERIAL, KEY, TYPE, DIGITS, STEP];
const SCHEMA: Schema = Schema { fields: &FIELDS, order: &FIELDS, ..oath_csv::SCHEMA };

pub fn parse(text: &str, options: &TableOptions) -> Result<ParsedTokens, ImportError> {
    let mut parsed = Table::open(text, &SCHEMA, options)?.read_tokens(text, |row, parsed| {
        if row.get(SERIAL).is_empty() || row.get(KEY).is_empty() {
            parsed.skip(row.line, ImportProblem::NoSerialOrSeed);
            return Ok(None);
        }
        Ok(Some(Row::new(row.line, parse_token(FIELDS.map(|field| row.get(field)))?)))
    })?;
    parsed.notes.warnings.insert(ImportWarning::NoCountersOrHashes);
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
