//! The parts of a file that a parser ignored, and the assumptions that it made.

use std::collections::BTreeSet;

const NAME_CHARS_MAX: usize = 60;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ImportNotes {
    /// The names of ignored columns, elements and options. Their values are never listed.
    pub ignored: BTreeSet<String>,
    pub warnings: BTreeSet<ImportWarning>,
    /// Why the file yields no tokens.
    pub why_empty: Option<super::ImportError>,
    pub unlisted: UnlistedRows,
}

/// The numbers of rows that did not fit into a report.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, serde::Serialize)]
pub struct UnlistedRows {
    pub skipped: usize,
    pub failed: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum ImportWarning {
    #[error("the file does not state the token type; assuming TOTP, with the time step in the third column")]
    AssumedTotp,
    #[error("the file does not state the token type; assuming HOTP, with the counter in the third column")]
    AssumedHotp,
    #[error("the file does not state the OTP length; assuming 6 digits")]
    AssumedSixDigits,
    #[error(
        "this export has no counters or hash algorithms, so used OTPs become valid again and the hash is inferred \
         from the key length; prefer the PSKC export or tessera migrate"
    )]
    NoCountersOrHashes,
    #[error("the file has no public IDs; assuming the usual 12 characters, so that an OTP has 44")]
    AssumedPublicIdLength,
    #[error(
        "some seeds were used before, so their counters stay ahead of the file's; if the file is right, import it \
         with --reset-counter"
    )]
    CountersAhead,
}

impl UnlistedRows {
    #[must_use]
    pub const fn total(self) -> usize {
        self.skipped.saturating_add(self.failed)
    }
}

impl ImportNotes {
    pub(super) const NAMES_MAX: usize = 50;

    pub(super) fn ignore(&mut self, name: &str) {
        if !name.is_empty() && self.ignored.len() < Self::NAMES_MAX && !self.ignored.contains(name) {
            self.ignored.insert(printable(name));
        }
    }

    /// Records a column that has no name, by its 0-based index.
    pub(super) fn ignore_column(&mut self, index: usize) {
        self.ignore(&format!("column {}", index + 1));
    }
}

/// Shortens a name from the file and removes its control characters.
pub(super) fn printable(name: &str) -> String {
    name.chars().filter(|c| !c.is_control()).take(NAME_CHARS_MAX).collect()
}
