//! Errors that prevent a file, or one of its rows, from being imported.

use std::borrow::Cow;

use crate::algo::seed::SeedError;
use crate::decision::Refusal;

/// Why a row was skipped or failed. Common cases have their own variants, so that the admin UI can translate them.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ImportProblem {
    #[error("no key")]
    NoKey,
    #[error("no serial number")]
    NoSerial,
    #[error("the serial or seed is missing")]
    NoSerialOrSeed,
    #[error("fewer than six columns")]
    TooFewColumns,
    #[error("a quote is not closed, or does not enclose its whole value")]
    BrokenQuotes,
    #[error("the columns may be separated by {0:?} or by {1:?}; pass --delimiter")]
    AmbiguousDelimiter(char, char),
    #[error(
        "the row has {found} columns, but line {first_line} has {expected}; quote values that contain the delimiter, \
         and start comments with #"
    )]
    Width { found: usize, expected: usize, first_line: usize },
    #[error("static passwords cannot be imported")]
    StaticPassword,
    #[error("the OTP length is not a number")]
    InvalidOtpLength,
    #[error("the time step is not a number")]
    InvalidTimeStep,
    #[error("the counter is not a number")]
    InvalidCounter,
    #[error("the file contains no tokens")]
    NoTokens,
    /// Holds the name of the format that the file probably has.
    #[error("the file appears to be in {0} format; select that format")]
    WrongFormat(&'static str),
    #[error("unknown token type; expected hotp, totp or ocra2")]
    UnknownTokenType,
    #[error("unknown hash algorithm; expected sha1, sha256 or sha512")]
    UnknownHash,
    #[error("{}", SeedError::NotHex)]
    SeedNotHex,
    #[error("a later line overwrites the same YubiKey slot")]
    SlotOverwritten,
    #[error(
        "user {login} not found in realm {realm}; if users log in without the domain part, use \
         owners=without-domain (--owners without-domain)"
    )]
    UnknownOwnerWithDomain { login: String, realm: String },
    #[error(
        "column '{name}' is unknown; dismiss it with --column 'ignore={name}', or read it with --column \
         'FIELD={name}', where FIELD is one of {fields}"
    )]
    UnknownColumn { name: String, fields: String },
    #[error("no column is named {0}; pass --column {0}=NAME")]
    MissingColumn(&'static str),
    /// Holds the fields in the default order.
    #[error(
        "the row is neither a known header nor in the order {0}; add a header with such names, or pass --column \
         FIELD=NAME or --column 'FIELD=column N'"
    )]
    NoHeader(String),
    #[error("the token already exists with another seed; import with --update to replace it")]
    OtherSeed,
    #[error("the token already exists with {0}; import with --update to apply the file's values")]
    OtherParameters(String),
    #[error(
        "the token already exists with another PIN; change that on the token, or keep it with --owners ignored"
    )]
    OtherPin,
    #[error("{0}")]
    Other(Cow<'static, str>),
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
