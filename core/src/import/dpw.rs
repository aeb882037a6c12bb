//! Daily password (DPW) token lists: a serial and a secret per line, separated by whitespace.

use super::columns::SERIAL;
use super::normalize::is_scientific_notation;
use super::{Device, ImportError, ParsedTokens, Row, numbered_lines};

pub fn parse(text: &str) -> Result<ParsedTokens, ImportError> {
    let mut parsed = ParsedTokens::with_capacity_for(text);
    for line in numbered_lines(text) {
        let (line_number, line) = line?;
        if line.starts_with('#') || line.trim().is_empty() {
            continue;
        }
        // Spreadsheets separate the fields with commas or semicolons and may quote them.
        let is_separator = |c: char| c.is_whitespace() || matches!(c, ',' | ';');
        let cells = line.split_once(is_separator).map(|(serial, secret)| {
            (unquote(serial), unquote(secret.trim_start_matches(is_separator).trim_end()))
        });
        match cells {
            Some((serial, _)) if SERIAL.has_name(serial) => {}
            Some((_, secret)) if is_scientific_notation(secret) => {
                let problem = "the secret was rounded by a spreadsheet; format the column as text";
                parsed.record_error(ImportError::new(line_number, problem));
            }
            Some((serial, secret)) if !serial.is_empty() && !secret.is_empty() => {
                let token = Device::new("dpw", serial, secret);
                parsed.add(Row::new(line_number, token))?;
            }
            _ => parsed.skip(line_number, "expected a serial and a secret, separated by a space"),
        }
    }
    Ok(parsed)
}

fn unquote(cell: &str) -> &str {
    cell.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(cell)
}

#[cfg(test)]
mod tests {
    use super::super::summarize;
    use super::*;

    #[test]
    fn serial_ends_at_first_whitespace() {
        let text = "DOTP1 3412\r\nDOTP2\t a b c  \n DOTP3 1234\nDOTP4\n\nDOTP5  \n";
        let parsed = parse(text).unwrap();
        assert_eq!(summarize(&parsed), ["1 dpw DOTP1 3412 desc=imported", "2 dpw DOTP2 a b c desc=imported"]);
        let skipped: Vec<usize> = parsed.skipped.iter().map(|skipped| skipped.line_number).collect();
        assert_eq!(skipped, [3, 4, 6]);
    }

    #[test]
    fn parses_spreadsheet_exports() {
        let text = "# of 12 November\nSerial Secret\n\"DOTP1\" \"3412\"\nDOTP2, 3413\nDOTP3;3414\n\"DOTP4\",\"3415\"\n";
        let expected = [1, 2, 3, 4]
            .map(|number| format!("{} dpw DOTP{number} 341{} desc=imported", number + 2, number + 1));
        assert_eq!(summarize(&parse(text).unwrap()), expected);
    }
}
