//! Uses a PKCS#11 key through the helper process, and keeps a wrong PIN from locking the token.

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use argon2::Argon2;
use tessera_core::secret::SecretText;
use tessera_core::user::user_input::trim_secret_line;
use zeroize::Zeroizing;

use super::pkcs11_helper::{Failure, HELPER_FLAG, Operation, Request, parse_reply};
use super::{DataKey, WrapError, process};
use crate::keys::{entropy, secret_file};

const PIN_BYTES_MAX: u64 = 1024;

/// An AES key in a PKCS#11 token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pkcs11Key {
    /// The vendor's library.
    pub module: PathBuf,
    pub token_label: String,
    pub key_label: String,
    pub pin_file: PathBuf,
    /// Where rejected PINs are recorded. A service manager restarts a failed node until the token would lock.
    pub state_dir: Option<PathBuf>,
}

impl Pkcs11Key {
    /// Returns the IV followed by the ciphertext.
    pub(super) fn encrypt(&self, key: &DataKey, timeout: Duration) -> Result<Vec<u8>, WrapError> {
        let iv = entropy::bytes()?;
        let ciphertext = self.call(Operation::Encrypt, iv, key.as_slice(), timeout)?;
        Ok([iv.as_slice(), ciphertext.as_slice()].concat())
    }

    pub(super) fn decrypt(&self, wrapped: &[u8], timeout: Duration) -> Result<DataKey, WrapError> {
        let (iv, ciphertext) = wrapped.split_first_chunk().ok_or(WrapError::WrongKey)?;
        let key = self.call(Operation::Decrypt, *iv, ciphertext, timeout)?;
        key.as_slice().try_into().map(Zeroizing::new).map_err(|_| WrapError::WrongKey)
    }

    fn call(
        &self,
        operation: Operation,
        iv: [u8; 16],
        data: &[u8],
        timeout: Duration,
    ) -> Result<Zeroizing<Vec<u8>>, WrapError> {
        let pin = self.read_pin()?;
        let marker = self.state_dir.as_deref().map(|dir| self.marker_path(dir, &pin)).transpose()?;
        if let Some(marker) = marker.clone().filter(|marker| marker.exists()) {
            return Err(WrapError::PinRejectedEarlier { pin_file: self.pin_file.clone(), marker });
        }
        let request = Request {
            operation,
            module: &self.module.to_string_lossy(),
            token_label: &self.token_label,
            key_label: &self.key_label,
            pin: pin.expose(),
            iv,
            data,
        };
        let name = format!("the PKCS#11 module {}", self.module.display());
        let output = process::run(helper_command(), &name, &request.encode(), timeout)?;
        match parse_reply(&output).ok_or(WrapError::NotAKey(name))? {
            Ok(data) => Ok(data),
            Err(Failure::Other(message)) => Err(WrapError::Pkcs11(message)),
            Err(Failure::PinRejected) => {
                marker.map(record_rejection).transpose()?;
                Err(WrapError::PinRejected(self.pin_file.clone()))
            }
        }
    }

    fn read_pin(&self) -> Result<SecretText, WrapError> {
        let content = secret_file::read_secret(&self.pin_file, PIN_BYTES_MAX).map_err(WrapError::PinFile)?;
        let pin = std::str::from_utf8(&content).ok().map(trim_secret_line);
        pin.filter(|pin| !pin.is_empty() && !pin.contains(char::is_control))
            .map(SecretText::from)
            .ok_or_else(|| WrapError::MalformedPin(self.pin_file.clone()))
    }

    /// Returns the file whose existence means that the token has rejected `pin`. A mistyped PIN resembles the right
    /// one, so the name reveals only 12 bits of a slow hash.
    fn marker_path(&self, dir: &Path, pin: &SecretText) -> Result<PathBuf, WrapError> {
        let salt = format!("tessera rejected PIN {}", self.token_label);
        let mut hash = [0; 4];
        Argon2::default()
            .hash_password_into(pin.expose().as_bytes(), salt.as_bytes(), &mut hash)
            .map_err(|error| WrapError::Pkcs11(format!("failed to hash the PIN: {error}")))?;
        Ok(dir.join(format!("rejected-pin-{:03x}", u32::from_le_bytes(hash) & 0xfff)))
    }
}

fn record_rejection(marker: PathBuf) -> Result<(), WrapError> {
    let directory = marker.parent().map_or(Ok(()), secret_file::create_private_dir);
    let result = directory.and_then(|()| secret_file::create_private_file(&marker)?.sync_all());
    result.map_err(|source| WrapError::RejectionNotRecorded { marker, source })
}

fn helper_command() -> Command {
    // On Linux this link works even after an upgrade has replaced the program's file.
    let link = PathBuf::from("/proc/self/exe");
    let mut command =
        Command::new(if link.exists() { link } else { std::env::current_exe().unwrap_or(link) });
    // A module's debug output may contain the PIN.
    command.arg(HELPER_FLAG).stderr(Stdio::null());
    command
}
