//! A cluster key file as it is stored and copied: plain or wrapped.

use std::path::Path;

use zeroize::Zeroizing;

use super::wrapped::{self, WrappedKeys};
use super::{CheckValues, ClusterKeys, FILE_BYTES_MAX, KeyFileError, KeyLineProblem, significant_lines};
use crate::keys::key_wrap::{KeyWrap, WrapMethod};
use crate::keys::secret_file;

/// The content of a key file. Only [`Self::new`], [`Self::ensure_wrapped`] and [`Self::open`] use the HSM; they block
/// while they do.
#[derive(Clone, Debug)]
pub enum StoredKeys {
    Plain(ClusterKeys),
    Wrapped(WrappedKeys),
}

impl StoredKeys {
    /// Wraps `keys` if `wrap` is given, and verifies that they can be unwrapped again.
    pub fn new(keys: ClusterKeys, wrap: Option<&KeyWrap>) -> Result<Self, KeyFileError> {
        Self::Plain(keys).ensure_wrapped(wrap)
    }

    /// Wraps plain keys if `wrap` is given. Wrapped keys stay as they are.
    pub fn ensure_wrapped(self, wrap: Option<&KeyWrap>) -> Result<Self, KeyFileError> {
        let (Self::Plain(keys), Some(wrap)) = (&self, wrap) else { return Ok(self) };
        WrappedKeys::new(keys, wrap).map(Self::Wrapped).map_err(KeyFileError::Wrap)
    }

    pub fn open(&self, wrap: Option<&KeyWrap>) -> Result<ClusterKeys, KeyFileError> {
        match self {
            Self::Plain(keys) => Ok(keys.clone()),
            Self::Wrapped(keys) => keys.open(wrap).map_err(KeyFileError::Unwrap),
        }
    }

    /// Reads a key file, which must be accessible only to its owner.
    pub fn read(path: &Path) -> Result<Self, KeyFileError> {
        let content = secret_file::read_secret(path, FILE_BYTES_MAX)?;
        let text = std::str::from_utf8(&content).map_err(|_| (1, KeyLineProblem::Version));
        text.and_then(Self::parse).map_err(|(line, problem)| {
            let path = path.to_owned();
            if problem == KeyLineProblem::NoActiveKey {
                return KeyFileError::NoActiveKey { path };
            }
            KeyFileError::InvalidLine { path, line, problem }
        })
    }

    /// Parses a key file. The error includes the line number.
    pub fn parse(text: &str) -> Result<Self, (usize, KeyLineProblem)> {
        match significant_lines(text).next() {
            Some((line, wrapped::FIRST_LINE)) => {
                WrappedKeys::parse(text).map(Self::Wrapped).map_err(|problem| (line, problem))
            }
            _ => ClusterKeys::parse(text).map(Self::Plain),
        }
    }

    /// Returns `None` for a plain file.
    #[must_use]
    pub const fn wrap_method(&self) -> Option<WrapMethod> {
        match self {
            Self::Plain(_) => None,
            Self::Wrapped(keys) => Some(keys.method),
        }
    }

    #[must_use]
    pub fn check_values(&self) -> CheckValues {
        match self {
            Self::Plain(keys) => keys.check_values(),
            Self::Wrapped(keys) => keys.check_values.clone(),
        }
    }

    #[must_use]
    pub fn text(&self) -> Zeroizing<String> {
        match self {
            Self::Plain(keys) => keys.text(),
            Self::Wrapped(keys) => Zeroizing::new(keys.text()),
        }
    }

    /// Writes a new key file with mode 0600; an existing file is never overwritten.
    pub fn create(&self, path: &Path) -> Result<(), KeyFileError> {
        Ok(secret_file::create_secret_file(path, self.text().as_bytes())?)
    }

    /// Replaces an existing key file atomically, so that readers see either the old one or the new one.
    pub fn replace(&self, path: &Path) -> Result<(), KeyFileError> {
        // Replacing a symbolic link would leave the old keys in its target.
        let target = path.canonicalize().unwrap_or_else(|_| path.to_owned());
        Ok(secret_file::replace_secret_keeping_access(&target, self.text().as_bytes())?)
    }
}
