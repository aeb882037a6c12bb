//! Token assignment lists: `serial, login, PIN`, or named columns in any order.

use std::collections::BTreeSet;

use super::columns::{PIN, SERIAL, USER};
use super::normalize::{self, strip_apostrophe};
use super::notes::ImportNotes;
use super::table::{Schema, Table, TableOptions};
use super::{ImportError, TOKENS_MAX};
use crate::secret::SecretText;

const SCHEMA: Schema = Schema {
    fields: &[SERIAL, USER, PIN],
    required: [SERIAL, USER],
    order: &[SERIAL, USER, PIN],
    is_ragged: true,
    fits_order: |_, _| true,
};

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
pub fn parse(text: &str, options: &TableOptions) -> Result<(Vec<Assignment>, ImportNotes), ImportError> {
    let mut all: Vec<Assignment> = Vec::new();
    let mut serials = BTreeSet::new();
    let notes = Table::open(text, &SCHEMA, options)?.read(|row| {
        let (serial, login) = (strip_apostrophe(row.get(SERIAL)), row.get(USER));
        if serial.is_empty() || login.is_empty() {
            return Err(ImportError::new(row.line, "expected a serial number, a login and an optional PIN"));
        }
        if !serials.insert(serial.to_owned()) {
            return Err(ImportError::new(row.line, "duplicate serial number"));
        }
        if all.len() >= TOKENS_MAX {
            return Err(ImportError::new(
                row.line,
                format!("a list may contain at most {TOKENS_MAX} tokens"),
            ));
        }
        let pin = normalize::pin(row.get(PIN)).map_err(|problem| ImportError::new(row.line, problem))?;
        let pin = (!pin.is_empty()).then(|| SecretText::from(pin));
        all.push(Assignment { serial: serial.to_owned(), login: login.to_owned(), pin });
        Ok(())
    })?;
    if all.is_empty() { Err(ImportError::new(1, "the list contains no tokens")) } else { Ok((all, notes)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(text: &str) -> Vec<(String, String, Option<String>)> {
        let pin = |pin: Option<SecretText>| pin.map(|pin| pin.expose().to_owned());
        parse(text, &TableOptions::default())
            .unwrap()
            .0
            .into_iter()
            .map(|row| (row.serial, row.login, pin(row.pin)))
            .collect()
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
            "sep=\t\nPIN\tSeriennummer\tBenutzer\tRoom\n\tA1\talice\t\n\"12,\"\"34\"\tA2\tbob\t\n007\tA3\teve@shop\t\n",
        ] {
            assert_eq!(read(text), expected, "{text:?}");
        }
    }

    #[test]
    fn invalid_line_rejects_whole_list() {
        for (text, problem) in [
            ("A1,alice\nA2 bob\n", "line 2: expected a serial number"),
            ("A1,alice\n,bob\n", "line 2: expected a serial number"),
            ("Serial number;Employee;Department\nA1;alice;7\n", "line 1: no column is named user"),
            ("serial,user,Code\nA1,dan,1", "line 2: column 'Code' is unknown"),
            ("#serial,user,department\nA1,bob,Sales", "line 2: column 'department' is unknown"),
            ("A1,bob,\"12\nA2,bob,34\"", "line 1: a value contains a line break"),
            ("A1,bob\nA1,alice", "line 2: duplicate serial"),
            ("serial,login\n", "line 1: the list contains no tokens"),
            ("A1,\"alice\nA2,bob", "line 1: a quote is not closed"),
            ("A1,alice,1234.0\n", "line 1: the PIN was altered by a spreadsheet"),
            ("A1,alice,NULL\n", "line 1: the PIN is a placeholder"),
            ("A1,alice,1,2\n", "line 1: column 'column 4' is unknown"),
        ] {
            let message = parse(text, &TableOptions::default()).unwrap_err().to_string();
            assert!(message.starts_with(problem), "{message}");
        }
    }
}
