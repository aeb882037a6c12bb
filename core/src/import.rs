//! Token files: what vendors deliver with hardware tokens, read into enrolments.
//!
//! Every parser is a function from text to [`Parsed`]. Files are untrusted: size, number and length are bounded,
//! nothing panics, and no message repeats a seed.

pub mod assignments;
pub mod device;
pub mod dpw;
pub mod etoken;
pub mod format;
pub mod guess;
pub mod oath_csv;
pub mod owners;
pub mod pskc;
pub mod safenet;
pub(crate) mod spelling;
pub(crate) mod table;
mod xml;
pub mod yubikey_csv;

use std::borrow::Cow;

pub use device::{Device, Holder};

/// The most tokens in one file.
pub const TOKENS_MAX: usize = 1_000_000;
/// The longest line, in bytes.
pub const LINE_MAX: usize = 16 * 1024;

/// The description of an imported token unless the file has one.
const DESCRIPTION: &str = "imported";

/// A token of a file.
#[derive(Clone, Debug)]
pub struct Row {
    /// The line it is on or begins at, or the number of its element; from 1.
    pub place: usize,
    /// What the file says about it.
    pub token: Device,
    /// The counter of the device, if the file tells.
    pub counter: Option<u64>,
    /// The identity of the device, if it is a Yubikey that sends one.
    pub identity: Option<Box<Identity>>,
}

/// The public identity of a Yubikey, only the beginning of which is in its serial.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// What precedes each OTP, in modhex.
    pub public_id: String,
    /// The serial with the whole identity, for a key that cannot have the short one.
    pub serial: String,
    /// Which other keys in the file have the same short serial.
    pub sharing: Sharing,
}

/// Whether other keys of a file have the same short serial.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sharing {
    /// No other key has.
    Nobody,
    /// Only later keys have.
    First,
    /// An earlier key has.
    Later,
}

impl Row {
    /// The serial.
    #[must_use]
    pub fn serial(&self) -> &str {
        &self.token.serial
    }
}

/// A row that is not a token to be imported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Skipped {
    /// As in [`Row`].
    pub place: usize,
    /// Why.
    pub reason: &'static str,
}

/// A file that was read.
#[derive(Clone, Debug, Default)]
pub struct Parsed {
    /// The tokens, in their order.
    pub rows: Vec<Row>,
    /// Rows that were skipped because they are not tokens.
    pub skipped: Vec<Skipped>,
    /// Tokens that cannot be read. The others are not affected.
    pub failed: Vec<ImportError>,
}

/// Why a file, or a token in it, cannot be imported. Names the place, never a value that may be secret.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {place}: {problem}")]
pub struct ImportError {
    /// As in [`Row`].
    pub place: usize,
    /// What is wrong, and what would be right.
    pub problem: String,
}

impl ImportError {
    fn at(place: usize, problem: impl Into<String>) -> Self {
        Self { place, problem: problem.into() }
    }
}

impl Parsed {
    /// For a file with a token in each line. A list that grows step by step leaves as much behind as it takes in the end.
    fn for_lines_of(text: &str) -> Self {
        let filled = lines(text).map_while(Result::ok).filter(|(_, line)| !line.trim().is_empty());
        Self { rows: Vec::with_capacity(filled.take(TOKENS_MAX).count()), ..Self::default() }
    }

    fn add(&mut self, row: Row) -> Result<(), ImportError> {
        if row.token.seed.expose().trim().is_empty() {
            // Everybody would know its OTPs.
            self.skip(row.place, "no key");
            return Ok(());
        }
        if self.rows.len() >= TOKENS_MAX {
            return Err(ImportError::at(row.place, format!("a file may have {TOKENS_MAX} tokens")));
        }
        self.rows.push(row);
        Ok(())
    }

    /// Notes a token that cannot be read.
    fn fail(&mut self, error: ImportError) {
        // As for skipped rows.
        if self.failed.len() < TOKENS_MAX {
            self.failed.push(error);
        }
    }

    /// The cells of a row with its line number. An unreadable row is noted.
    fn cells<'t>(&mut self, (place, cells): table::Row<'t>) -> Option<(usize, Vec<Cow<'t, str>>)> {
        cells.map_err(|problem| self.fail(problem)).ok().map(|cells| (place, cells))
    }

    /// Takes a token, or why it could not be read.
    fn take(&mut self, row: Result<Row, ImportError>) -> Result<(), ImportError> {
        match row {
            Ok(row) => self.add(row),
            Err(error) => {
                self.fail(error);
                Ok(())
            }
        }
    }

    fn skip(&mut self, place: usize, reason: &'static str) {
        // If very many rows are skipped, the first ones tell enough.
        if self.skipped.len() < TOKENS_MAX {
            self.skipped.push(Skipped { place, reason });
        }
    }
}

/// The numbered lines of a text without their ends, which may be those of Unix, Windows or old Macs. A leading byte
/// order mark is dropped.
fn lines(text: &str) -> impl Iterator<Item = Result<(usize, &str), ImportError>> {
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    let lines = text.lines().flat_map(|line| line.split('\r'));
    lines.enumerate().map(|(number, line)| {
        if line.len() > LINE_MAX {
            return Err(ImportError::at(number + 1, format!("longer than {LINE_MAX} bytes")));
        }
        Ok((number + 1, line))
    })
}

/// The hash that a seed with this many hex digits is made for.
const fn hash_by_length(digits: usize) -> &'static str {
    match digits {
        128 => "sha512",
        64 => "sha256",
        _ => "sha1",
    }
}

/// What the tests of the formats compare: everything that matters of a row, the seed included.
#[cfg(test)]
fn shown(parsed: &Parsed) -> Vec<String> {
    parsed
        .rows
        .iter()
        .map(|Row { place, token, counter, .. }| {
            let mut line = format!("{place} {} {} {}", token.token_type, token.serial, token.seed.expose());
            let mut add = |name: &str, value: Option<String>| {
                if let Some(value) = value.filter(|value| !value.is_empty()) {
                    line.push_str(&format!(" {name}={value}"));
                }
            };
            add("len", token.otplen.map(|number| number.to_string()));
            add("hash", token.hashlib.as_deref().map(str::to_owned));
            add("step", token.time_step.map(|number| number.to_string()));
            add("shift", token.time_shift.map(|number| number.to_string()));
            add("suite", token.ocra_suite.as_deref().map(str::to_owned));
            add("count", counter.map(|number| number.to_string()));
            add("desc", token.description.as_deref().map(str::to_owned));
            let holder = token.holder.as_ref();
            add("user", holder.and_then(|holder| holder.user.as_deref()).map(str::to_owned));
            add("pin", holder.and_then(|holder| holder.pin.as_ref()).map(|pin| pin.expose().to_owned()));
            line
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_lines_are_refused_by_number() {
        let text = format!("a\n{}\n", "x".repeat(LINE_MAX + 1));
        let problem = lines(&text).find_map(Result::err).unwrap();
        assert_eq!(problem.to_string(), "line 2: longer than 16384 bytes");
        assert_eq!(lines("\u{feff}a\r\nb").filter_map(Result::ok).collect::<Vec<_>>(), [(1, "a"), (2, "b")]);
    }
}
