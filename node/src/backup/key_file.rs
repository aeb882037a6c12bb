//! The backup key file: 32 random bytes that encrypt backups instead of a passphrase.
//!
//! The file has two lines: `tessera-backup-key 1` and 64 hexadecimal digits. Store it separately from the backups.

use std::path::Path;

use data_encoding::HEXLOWER;
use tessera_core::secret::constant_time_eq;
use zeroize::Zeroizing;

use super::container::BackupKey;
use crate::keys::entropy::{self, NoEntropy};
use crate::keys::secret_file::{self, FileError};
use crate::keys::{from_hex, significant_lines};

const FIRST_LINE: &str = "tessera-backup-key 1";
const FILE_BYTES_MAX: u64 = 4096;

/// An error reading or writing a backup key file. Never includes the file's contents.
#[derive(Debug, thiserror::Error)]
pub enum BackupKeyError {
    /// The file cannot be read or written, or other users can access it.
    #[error(transparent)]
    File(#[from] FileError),
    #[error(
        "{0} is not a backup key file: expected 'tessera-backup-key 1' and a line of 64 hexadecimal digits"
    )]
    InvalidContent(String),
    #[error(transparent)]
    NoEntropy(#[from] NoEntropy),
}

impl BackupKey {
    /// Reads a backup key file, which must be accessible only to its owner.
    pub fn load(path: &Path) -> Result<Self, BackupKeyError> {
        let content = secret_file::read_secret(path, FILE_BYTES_MAX)?;
        let key = std::str::from_utf8(&content).ok().and_then(|text| {
            let mut lines = significant_lines(text).map(|(_, line)| line);
            let (first, key, rest) = (lines.next()?, lines.next()?, lines.next());
            (first == FIRST_LINE && rest.is_none()).then(|| from_hex(key))?
        });
        key.map(Self).ok_or_else(|| BackupKeyError::InvalidContent(path.display().to_string()))
    }

    /// Writes a file with a new random key and mode 0600; an existing file is never overwritten.
    pub fn create(path: &Path) -> Result<(), BackupKeyError> {
        Self(Zeroizing::new(entropy::bytes()?)).save(path)
    }

    #[must_use]
    pub fn is_same(&self, other: &Self) -> bool {
        constant_time_eq(&*self.0, &*other.0)
    }

    /// Writes this key to a file with mode 0600; an existing file is never overwritten.
    pub fn save(&self, path: &Path) -> Result<(), BackupKeyError> {
        let mut text = Zeroizing::new(String::with_capacity(256));
        text.push_str("# This key is needed to decrypt your backups. Store it separately from them.\n");
        text.push_str(FIRST_LINE);
        text.push('\n');
        HEXLOWER.encode_append(&*self.0, &mut text);
        text.push('\n');
        Ok(secret_file::create_secret_file(path, text.as_bytes())?)
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn new_key_file_is_private_and_loads() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("backup.key");
        BackupKey::create(&path).unwrap();
        assert_eq!(std::fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
        let key = BackupKey::load(&path).unwrap();
        assert_ne!(*key.0, [0; 32]);
        assert_eq!(*BackupKey::load(&path).unwrap().0, *key.0);
        assert!(BackupKey::create(&path).is_err(), "an existing key must never be overwritten");
        std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o644)).unwrap();
        assert!(matches!(BackupKey::load(&path), Err(BackupKeyError::File(_))));
    }

    #[test]
    fn a_file_that_was_saved_on_windows_loads() {
        let dir = tempfile::tempdir().unwrap();
        let (path, text) =
            (dir.path().join("key"), format!("\u{feff}# key\r\n{FIRST_LINE}\r\n{}\r\n", "ab".repeat(32)));
        secret_file::create_secret_file(&path, text.as_bytes()).unwrap();
        assert_eq!(*BackupKey::load(&path).unwrap().0, [0xab; 32]);
    }

    #[test]
    fn invalid_file_is_rejected_without_leaking_content() {
        let dir = tempfile::tempdir().unwrap();
        let digits = "ab".repeat(32);
        for (number, text) in [
            String::new(),
            digits.clone(),
            format!("tessera-cluster-key 1\n{digits}\n"),
            format!("tessera-backup-key 1\n{}\n", &digits[2..]),
            format!("tessera-backup-key 1\n{digits}\n{digits}\n"),
        ]
        .iter()
        .enumerate()
        {
            let path = dir.path().join(number.to_string());
            secret_file::create_secret_file(&path, text.as_bytes()).unwrap();
            let error = BackupKey::load(&path).unwrap_err();
            assert!(matches!(error, BackupKeyError::InvalidContent(_)), "{text}");
            assert!(!format!("{error} {error:?}").contains("abab"));
        }
    }
}
