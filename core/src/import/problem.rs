//! Errors that prevent a token file, or one of its rows, from being imported.

use std::borrow::Cow;

use super::columns::Field;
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
    #[error("the row has more columns than the header")]
    TooManyColumns,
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
        "column '{name}' probably holds the {}; pass --column '{}={name}' to read it, or --column \
         'ignore={name}' (in the API: columns)",
        .field.label(),
        .field.name()
    )]
    UnreadColumn { name: String, field: Field },
    #[error(
        "the header does not name both the serial and the key; pass --column serial=NAME or --column key=NAME"
    )]
    IncompleteHeader,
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
