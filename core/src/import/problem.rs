//! Errors that prevent a file, or one of its rows, from being imported.

use std::borrow::Cow;

use tessera_texts::{Text, text};

use crate::algo::seed::SeedError;
use crate::decision::Refusal;

/// Why a row was skipped or failed. Common cases have their own variants, so that the admin UI can translate them.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Text::from(self))]
pub enum ImportProblem {
    NoKey,
    NoSerial,
    NoSerialOrSeed,
    TooFewColumns,
    BrokenQuotes,
    AmbiguousDelimiter(char, char),
    Width {
        found: usize,
        expected: usize,
        first_line: usize,
    },
    StaticPassword,
    InvalidOtpLength,
    InvalidTimeStep,
    InvalidCounter,
    NoTokens,
    /// Holds the name of the format that the file probably has.
    WrongFormat(&'static str),
    UnknownTokenType,
    UnknownHash,
    SeedNotHex,
    SlotOverwritten,
    UnknownOwnerWithDomain {
        login: String,
        realm: String,
    },
    UnknownColumn {
        name: String,
        fields: String,
    },
    MissingColumn(&'static str),
    /// Holds the fields in the default order.
    NoHeader(String),
    OtherSeed,
    OtherParameters(String),
    OtherPin,
    Other(Cow<'static, str>),
}

impl From<&ImportProblem> for Text {
    fn from(error: &ImportProblem) -> Self {
        match error {
            ImportProblem::NoKey => text!(import_no_key),
            ImportProblem::NoSerial => text!(import_no_serial_number),
            ImportProblem::NoSerialOrSeed => text!(import_serial_or_seed_missing),
            ImportProblem::TooFewColumns => text!(import_fewer_than_six_columns),
            ImportProblem::BrokenQuotes => text!(import_quote_not_closed_or),
            ImportProblem::AmbiguousDelimiter(one, other) => {
                text!(import_columns_may_separated_by, one = format!("{one:?}"), other = format!("{other:?}"))
            }
            ImportProblem::Width { found, expected, first_line } => {
                text!(import_row_found_columns_but, found, first_line, expected)
            }
            ImportProblem::StaticPassword => text!(import_static_passwords_cannot_imported),
            ImportProblem::InvalidOtpLength => text!(import_otp_length_not_number),
            ImportProblem::InvalidTimeStep => text!(import_time_step_not_number),
            ImportProblem::InvalidCounter => text!(import_counter_not_number),
            ImportProblem::NoTokens => text!(import_file_contains_no_tokens),
            ImportProblem::WrongFormat(name) => text!(import_file_appears_in_name, name),
            ImportProblem::UnknownTokenType => text!(import_unknown_token_type_expected),
            ImportProblem::UnknownHash => text!(import_unknown_hash_algorithm_expected),
            ImportProblem::SeedNotHex => (&SeedError::NotHex).into(),
            ImportProblem::SlotOverwritten => text!(import_later_line_overwrites_same),
            ImportProblem::UnknownOwnerWithDomain { login, realm } => {
                text!(import_user_login_not_found, login, realm)
            }
            ImportProblem::UnknownColumn { name, fields } => {
                text!(import_column_name_unknown_dismiss, name, fields)
            }
            ImportProblem::MissingColumn(field) => text!(import_no_column_named_field_pass, field),
            ImportProblem::NoHeader(order) => text!(import_row_neither_known_header_nor, order),
            ImportProblem::OtherSeed => text!(import_token_already_exists_with_another),
            ImportProblem::OtherParameters(differences) => {
                text!(import_token_already_exists_with_differences, differences)
            }
            ImportProblem::OtherPin => text!(import_token_already_exists_with_another_pin),
            ImportProblem::Other(text) => text.to_string().into(),
        }
    }
}

impl From<&'static str> for ImportProblem {
    fn from(text: &'static str) -> Self {
        Self::Other(text.into())
    }
}

impl From<String> for ImportProblem {
    fn from(text: String) -> Self {
        Self::Other(text.into())
    }
}

impl From<Refusal> for ImportProblem {
    fn from(refusal: Refusal) -> Self {
        if refusal == Refusal::InvalidSeed(SeedError::NotHex) {
            Self::SeedNotHex
        } else if let Refusal::UnknownOwner { login, realm } = &refusal
            && login.contains('@')
        {
            Self::UnknownOwnerWithDomain { login: login.clone(), realm: realm.clone() }
        } else {
            refusal.to_string().into()
        }
    }
}

impl serde::Serialize for ImportProblem {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}
