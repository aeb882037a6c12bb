//! Token assignment lists: `serial, login, PIN`, or named columns in any order.

use super::columns::{OWNER_COLUMN_HEADERS, PIN_HEADERS, SERIAL_HEADERS};
use super::csv_reader::{self, column_name, strip_apostrophe};
use super::normalize;
use super::notes::ImportNotes;
use super::{ImportError, TOKENS_MAX};
use crate::secret::SecretText;

#[derive(Clone, Debug)]
pub struct Assignment {
    pub serial: String,
    /// The login name, optionally including a realm.
    pub login: String,
    /// The new PIN, or `None` to keep the current one.
    pub pin: Option<SecretText>,
}

/// Parses an assignment list. Fails if the list is empty or any line is invalid, because a partial import would leave
/// it unclear which users got a token.
pub fn parse(text: &str) -> Result<(Vec<Assignment>, ImportNotes), ImportError> {
    let mut notes = ImportNotes::default();
    let mut all: Vec<Assignment> = Vec::new();
    let (mut serial_at, mut login_at, mut pin_at) = (0, 1, Some(2));
    let mut width = None;
    for row in csv_reader::rows(text) {
        let (line_number, cells) = row?;
        let cells = cells?;
        let names = || cells.iter().map(|cell| column_name(cell));
        let find_column = |aliases: &[&str]| names().position(|name| aliases.contains(&name.as_str()));
        if all.is_empty()
            && let (Some(serial), Some(login)) =
                (find_column(&SERIAL_HEADERS), find_column(&OWNER_COLUMN_HEADERS))
        {
            (serial_at, login_at, pin_at) = (serial, login, find_column(&PIN_HEADERS));
            width = Some(cells.len());
            for (index, name) in cells.iter().enumerate() {
                if ![Some(serial), Some(login), pin_at].contains(&Some(index)) {
                    notes.ignore(name);
                }
            }
            continue;
        }
        if all.is_empty() && width.is_none() && find_column(&SERIAL_HEADERS).is_some() {
            return Err(ImportError::new(line_number, "missing a column named user, login, owner or upn"));
        }
        if cells.iter().all(|cell| cell.is_empty()) {
            continue;
        }
        if cells.iter().skip(width.unwrap_or(3)).any(|cell| !cell.is_empty()) {
            return Err(ImportError::new(
                line_number,
                "too many columns; put a PIN in quotes if it contains the delimiter",
            ));
        }
        let cell = |at: usize| cells.get(at).map_or("", |cell| cell.as_ref());
        let (serial, login) = (strip_apostrophe(cell(serial_at)), cell(login_at));
        if serial.is_empty() || login.is_empty() {
            return Err(ImportError::new(
                line_number,
                "expected a serial number, a login and an optional PIN",
            ));
        }
        if all.len() >= TOKENS_MAX {
            return Err(ImportError::new(
                line_number,
                format!("a list may contain at most {TOKENS_MAX} tokens"),
            ));
        }
        let pin = normalize::pin(pin_at.map_or("", cell))
            .map_err(|problem| ImportError::new(line_number, problem))?;
        all.push(Assignment {
            serial: serial.to_owned(),
            login: login.to_owned(),
            pin: Some(SecretText::from(pin)).filter(|_| !pin.is_empty()),
        });
    }
    if all.is_empty() { Err(ImportError::new(1, "the list contains no tokens")) } else { Ok((all, notes)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<(String, String, Option<String>)> {
        let pin = |pin: Option<SecretText>| pin.map(|pin| pin.expose().to_owned());
        parse(text).unwrap().0.into_iter().map(|row| (row.serial, row.login, pin(row.pin))).collect()
    }

    #[test]
    fn parses_all_csv_dialects() {
        let row = |serial: &str, login: &str, pin: Option<&str>| {
            (serial.to_owned(), login.to_owned(), pin.map(str::to_owned))
        };
        let expected =
            [row("A1", "alice", None), row("A2", "bob", Some("12,\"34")), row("A3", "eve@shop", Some("007"))];
        for text in [
            "\u{feff}A1, alice \r\n\r\n# phones\r\nA2,bob,\"12,\"\"34\"\r\nA3,eve@shop,'007\r\n",
            "Serial;Login;PIN\rA1;alice;\rA2;bob;\"12,\"\"34\"\rA3;eve@shop;007\r",
            "sep=\t\nPIN\tSeriennummer\tBenutzer\tRoom\n\tA1\talice\t7\n\"12,\"\"34\"\tA2\tbob\t\n007\tA3\teve@shop\t8\n",
        ] {
            assert_eq!(read(text), expected, "{text:?}");
        }
    }

    #[test]
    fn invalid_line_rejects_whole_list() {
        let expected_error = "expected a serial number, a login and an optional PIN";
        for (text, problem) in [
            ("A1,alice\nA2 bob\n", format!("line 2: {expected_error}")),
            ("A1,alice\n,bob\n", format!("line 2: {expected_error}")),
            (
                "Serial number;Employee;Department\nA1;alice;7\n",
                "line 1: missing a column named user, login, owner or upn".to_owned(),
            ),
            ("serial,login\n", "line 1: the list contains no tokens".to_owned()),
            ("A1,\"alice\nA2,bob", "line 1: unclosed quote".to_owned()),
            (
                "A1,alice,1234.0\n",
                "line 1: the PIN was altered by a spreadsheet; format the column as text".to_owned(),
            ),
            (
                "A1,alice,1,2\n",
                "line 1: too many columns; put a PIN in quotes if it contains the delimiter".to_owned(),
            ),
        ] {
            assert_eq!(parse(text).unwrap_err().to_string(), problem);
        }
    }
}
