//! Parser for the two CSV formats that Yubico's tools produce.

use super::normalize::column_name;
use super::table::TableOptions;
use super::table::rows::{Line, Rows};
use super::{Device, ImportError, ImportProblem, ParsedTokens, Row, SerialCollision, YubikeyIdentity};
use crate::algo::yubikey::decode_modhex;
use crate::secret::random::Random;

/// The ignored columns of the personalization tool's log, listed here because the log has no header row.
const IGNORED_LOG_COLUMNS: &str = "date, private ID, access codes, initial counter, flags";

/// Parses a file. Keys without a public ID get a random serial number.
pub fn parse(text: &str, options: &TableOptions, random: &mut Random) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    parsed.last_slot_wins = true;
    for row in Rows::open(text, options)? {
        let Line { number: line_number, cells, .. } = row?;
        let columns: Vec<&str> = cells.iter().map(AsRef::as_ref).collect();
        let [kind, second, third, fourth, _, sixth, ..] = *columns.as_slice() else {
            parsed.skip(line_number, ImportProblem::TooFewColumns);
            continue;
        };
        if !kind.is_empty() && kind.bytes().all(|byte| byte.is_ascii_digit()) {
            for (index, _) in columns.iter().enumerate().skip(4).filter(|(_, cell)| !cell.is_empty()) {
                parsed.notes.ignore_column(index);
            }
            parse_yubico_row(&mut parsed, line_number, kind, [second, third, fourth])?;
            continue;
        }
        let number = || public_id_number(fourth);
        match column_name(kind).as_str() {
            "yubicootp" => {
                parsed.notes.ignore(IGNORED_LOG_COLUMNS);
                let serial = format!("UBAM{:08}_{third}", number().unwrap_or_else(|| random_number(random)));
                let identity = identity("UBAM", fourth, third);
                parsed.add(Row { identity, ..aes_row(line_number, &serial, fourth, sixth) })?;
            }
            "oathhotp" => {
                parsed.notes.ignore(IGNORED_LOG_COLUMNS);
                let serial = format!("UBOM{:08}_{third}", number().unwrap_or_else(|| random_number(random)));
                let mut row = Device::new("hmac", &serial, sixth);
                let length = columns.get(11).filter(|length| !length.is_empty()).unwrap_or(&"6").parse();
                let length = length.map_err(|_| {
                    ImportError::new(line_number, "the OTP length in column 12 is not a number")
                });
                parsed.add_result(length.map(|length| {
                    row.otplen = Some(length);
                    Row { line_number, token: row, counter: None, identity: identity("UBOM", fourth, third) }
                }))?;
            }
            "staticpassword" => parsed.skip(line_number, ImportProblem::StaticPassword),
            _ => parsed
                .skip(line_number, "expected Yubico OTP, OATH-HOTP or a serial number in the first column"),
        }
    }
    Ok(parsed)
}

/// Parses a row in Yubico's format: `serial, public id, private id, key, access code, date`.
fn parse_yubico_row(
    parsed: &mut ParsedTokens,
    line_number: usize,
    serial: &str,
    [public_id, private_id, key]: [&str; 3],
) -> Result<(), ImportError> {
    match private_id {
        "" => parsed.skip(line_number, ImportProblem::StaticPassword),
        "0" => {
            let mut row = Device::new("hmac", &format!("UBOM{serial}_X"), key);
            row.otplen = Some(6);
            parsed.add(Row::new(line_number, row))?;
        }
        _ => parsed.add(aes_row(line_number, &format!("UBAM{serial}_X"), public_id, key))?,
    }
    Ok(())
}

/// Builds the row for a key in AES mode, with the public ID as its description.
fn aes_row(line_number: usize, serial: &str, public_id: &str, key: &str) -> Row {
    let mut row = Device::new("yubikey", serial, key);
    row.otplen = u32::try_from(public_id.chars().count()).ok().map(|length| length.saturating_add(32));
    row.description = Some(public_id.to_owned().into());
    Row::new(line_number, row)
}

/// Builds a YubiKey's identity. Returns `None` for keys that send no public ID.
fn identity(prefix: &str, public_id: &str, slot: &str) -> Option<Box<YubikeyIdentity>> {
    let public_id = public_id.to_ascii_lowercase();
    let serial = format!("{prefix}{public_id}_{slot}");
    (!public_id.is_empty())
        .then(|| Box::new(YubikeyIdentity { public_id, serial, collision: SerialCollision::Unique }))
}

/// Returns the first four bytes of a public ID as a number.
fn public_id_number(public_id: &str) -> Option<u32> {
    let bytes = decode_modhex(&public_id.to_ascii_lowercase()).filter(|bytes| !bytes.is_empty())?;
    Some(bytes.iter().take(4).fold(0, |number, byte| number << 8 | u32::from(*byte)))
}

fn random_number(random: &mut Random) -> u32 {
    u32::from_be_bytes(random.bytes())
}

#[cfg(test)]
mod tests {
    use super::super::summarize;
    use super::*;

    fn read(text: &str) -> ParsedTokens {
        parse(text, &TableOptions::default(), &mut Random::new(&[1; 32])).unwrap()
    }

    /// `ecebeeej` is the modhex form of the bytes 30 31 33 38, or 808530744 in decimal.
    #[test]
    fn parses_personalization_tool_log() {
        let key = "9163508031b20d2fbb1868954e041729";
        let text = format!(
            "LOGGING START,11.12.2013 18:55\n\
             Yubico OTP,12/11/2013 11:10,1,ecebeeejedecebeg,4092429ab9f5,{key},,,0,0,0,0,0,0,0,0,0,0\n\
             OATH-HOTP,11.12.13 18:55,1,cccccccccccc,,916821d3a138bf855e70069605559a206ba854cd,,,0,0,0,6,0,0,0,0,0,0\n\
             OATH-HOTP,11.12.13 19:06,2,,,8474fc9f6a3d4c7b0af6f6c9d3a5d0a5a9d1d5d6,,,0,0,0,8,0\n\
             Static Password,11.12.13 19:08,1,,d5a3d50327dc,0e8e37b0e38b314a56748c030f58d21d,,,0\n\
             Static Password: Scan Code,11.12.13,1,,,00,,\n\
             oath-hotp,11.12.13 19:06,1,cccccccc,,00112233,,,\n"
        );
        let parsed = read(&text);
        let rows = summarize(&parsed);
        assert_eq!(rows[0], format!("2 yubikey UBAM808530744_1 {key} len=48 desc=ecebeeejedecebeg"));
        assert_eq!(
            rows[1],
            "3 hmac UBOM00000000_1 916821d3a138bf855e70069605559a206ba854cd len=6 desc=imported"
        );
        assert!(rows[2].starts_with("4 hmac UBOM") && rows[2].contains("_2 8474fc9f"), "{}", rows[2]);
        assert!(rows[2].ends_with("len=8 desc=imported"));
        assert_eq!(rows[3], "7 hmac UBOM00000000_1 00112233 len=6 desc=imported");
        let skipped: Vec<usize> = parsed.skipped.iter().map(|skipped| skipped.line_number).collect();
        assert_eq!(skipped, [1, 5, 6]);
    }

    #[test]
    fn parses_yubico_key_list() {
        let key = "9163508031b20d2fbb1868954e041729";
        let text = format!(
            "1382015,ecebeeejedecebeg,adb0ee7dd24a,{key},000000000000,2013-12-12T11:10:00,\n\
             1382016,,0,11223344,000000000000,2013-12-12T11:10:00,\n\
             1382017,,,11223344,000000000000,2013-12-12T11:10:00,\n"
        );
        let parsed = read(&text);
        assert_eq!(
            summarize(&parsed),
            [
                format!("1 yubikey UBAM1382015_X {key} len=48 desc=ecebeeejedecebeg"),
                "2 hmac UBOM1382016_X 11223344 len=6 desc=imported".to_owned(),
            ]
        );
        assert_eq!(parsed.skipped.len(), 1, "LinOTP fails on static rows");
    }

    #[test]
    fn invalid_number_fails_only_its_row() {
        let text = "OATH-HOTP,d,1,cccccccc,,00,,,0,0,0,six\nOATH-HOTP,d,2,cccccccc,,00,,,0,0,0,8";
        let parsed = parse(text, &TableOptions::default(), &mut Random::new(&[1; 32])).unwrap();
        let problem = parsed.failures.first().unwrap().to_string();
        assert_eq!(problem, "line 1: the OTP length in column 12 is not a number");
        assert_eq!(parsed.rows.len(), 1);
    }
}
