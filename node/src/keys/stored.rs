//! A cluster key file as it is stored and copied: plain, or wrapped in this form:
//!
//! ```text
//! tessera-wrapped-cluster-key 1
//! method pkcs11
//! key 1 <check value>
//! data-key <Base64: a random key, wrapped by the token or command>
//! content <Base64: nonce, then the plain key file under that key with AES-256-GCM>
//! checksum <CRC-32 of the lines above>
//! ```
//!
//! The lines before `data-key` are the associated data. The check values and the checksum let a backup job verify the
//! file without access to the HSM.

use std::collections::BTreeMap;
use std::path::Path;

use aes_gcm::aead::{Aead as _, Payload};
use aes_gcm::{Aes256Gcm, KeyInit as _};
use data_encoding::BASE64;
use tessera_core::secret::KeyId;
use zeroize::Zeroizing;

use super::{CheckValues, ClusterKeys, FILE_BYTES_MAX, KeyFileError, KeyLineProblem, hex, significant_lines};
use crate::keys::key_wrap::{DataKey, KeyWrap, WrapError, WrapMethod};
use crate::keys::{entropy, secret_file};

const FIRST_LINE: &str = "tessera-wrapped-cluster-key 1";
const COMMENT: &str = "# Tessera cluster key file, wrapped by an HSM or KMS. The seeds are lost without either this file\n\
                       # or the wrapping key, so keep a copy of both.\n";
const NONCE_BYTES: usize = 12;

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
            Some((line, FIRST_LINE)) => {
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

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WrappedKeys {
    method: WrapMethod,
    check_values: CheckValues,
    wrapped_data_key: Vec<u8>,
    content: Vec<u8>,
}

impl WrappedKeys {
    /// Wraps `keys`, and verifies that the result can be unwrapped.
    fn new(keys: &ClusterKeys, wrap: &KeyWrap) -> Result<Self, WrapError> {
        let (data_key, nonce) = (Zeroizing::new(entropy::bytes()?), entropy::bytes::<NONCE_BYTES>()?);
        let mut wrapped = Self {
            method: wrap.method(),
            check_values: keys.check_values(),
            wrapped_data_key: wrap.wrap_key(&data_key)?,
            content: nonce.to_vec(),
        };
        let (text, header) = (keys.text(), wrapped.header());
        let payload = Payload { msg: text.as_bytes(), aad: header.as_bytes() };
        wrapped
            .content
            .extend(cipher(&data_key).encrypt(&nonce.into(), payload).map_err(|_| WrapError::TooManyKeys)?);
        if wrapped.text().len() as u64 > FILE_BYTES_MAX {
            return Err(WrapError::TooManyKeys);
        }
        wrapped.open(Some(wrap))?;
        Ok(wrapped)
    }

    pub(crate) fn open(&self, wrap: Option<&KeyWrap>) -> Result<ClusterKeys, WrapError> {
        let wrap =
            wrap.filter(|wrap| wrap.method() == self.method).ok_or(WrapError::NotConfigured(self.method))?;
        self.decrypt(&wrap.unwrap_key(&self.wrapped_data_key)?).ok_or(WrapError::WrongKey)
    }

    fn decrypt(&self, data_key: &DataKey) -> Option<ClusterKeys> {
        let (nonce, ciphertext) = self.content.split_first_chunk::<NONCE_BYTES>()?;
        let header = self.header();
        let payload = Payload { msg: ciphertext, aad: header.as_bytes() };
        let text = Zeroizing::new(cipher(data_key).decrypt(nonce.into(), payload).ok()?);
        ClusterKeys::parse(std::str::from_utf8(&text).ok()?).ok()
    }

    fn header(&self) -> String {
        let keys: Vec<String> =
            self.check_values.iter().map(|(id, check)| format!("key {} {}\n", id.0, hex(check))).collect();
        format!("{FIRST_LINE}\nmethod {}\n{}", self.method.name(), keys.concat())
    }

    fn text(&self) -> String {
        let (data_key, content) = (BASE64.encode(&self.wrapped_data_key), BASE64.encode(&self.content));
        let body = format!("{}data-key {data_key}\ncontent {content}\n", self.header());
        format!("{COMMENT}{body}checksum {:08x}\n", crc32fast::hash(body.as_bytes()))
    }

    fn parse(text: &str) -> Result<Self, KeyLineProblem> {
        let lines: Vec<&str> = significant_lines(text).map(|(_, line)| line).collect();
        // Serializing the fields again verifies both the layout and the checksum.
        Self::from_lines(&lines)
            .filter(|parsed| {
                significant_lines(&parsed.text()).map(|(_, line)| line).eq(lines.iter().copied())
            })
            .ok_or(KeyLineProblem::CorruptWrapping)
    }

    fn from_lines(lines: &[&str]) -> Option<Self> {
        let [_, method, keys @ .., data_key, content, _] = lines else { return None };
        let method = method.strip_prefix("method ")?;
        let mut check_values = BTreeMap::new();
        for line in keys {
            let (id, check) = line.strip_prefix("key ")?.split_once(' ')?;
            check_values.insert(KeyId(id.parse().ok()?), u64::from_str_radix(check, 16).ok()?.to_be_bytes());
        }
        Some(Self {
            method: WrapMethod::named(method)?,
            check_values,
            wrapped_data_key: BASE64.decode(data_key.strip_prefix("data-key ")?.as_bytes()).ok()?,
            content: BASE64.decode(content.strip_prefix("content ")?.as_bytes()).ok()?,
        })
    }
}

fn cipher(data_key: &DataKey) -> Aes256Gcm {
    Aes256Gcm::new((&**data_key).into())
}
