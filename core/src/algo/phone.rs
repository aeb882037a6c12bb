//! Wire formats for `qr` and `push` tokens, byte-compatible with LinOTP's app.
//!
//! Integers are little-endian and strings are NUL-terminated. Callers supply random bytes and the current time.

mod keys;
mod pairing;
mod push;
mod qr;

#[cfg(test)]
mod tests;

pub use self::keys::ServerKey;
pub use self::pairing::{Pairing, PairingResponse, partition_of};
pub use self::push::{Decision, PushChallenge, PushContent, verify_decision};
pub use self::qr::{EncryptedChallenge, PairedPhone, QrChallenge, QrContent, tan};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PhoneTokenType {
    Qr,
    Push,
}

impl PhoneTokenType {
    const fn number(self) -> u8 {
        match self {
            Self::Qr => 2,
            Self::Push => 4,
        }
    }
}

/// The longest URL that phones accept, in bytes.
pub const URL_MAX: usize = 511;
/// The longest message that phones show, in bytes.
pub const MESSAGE_MAX: usize = 511;
/// The longest serial number, in bytes.
const SERIAL_MAX: usize = 63;
/// Maximum length of the SMS callback number in bytes.
pub const SMS_NUMBER_BYTES_MAX: usize = 31;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PhoneError {
    #[error("malformed message from the phone")]
    Malformed,
    /// The message was encrypted for another server or modified in transit.
    #[error("the phone's message was not encrypted for this server")]
    Decryption,
    /// The key is invalid or weak.
    #[error("the phone's public key is invalid")]
    Key,
    #[error("the phone's signature is invalid")]
    Signature,
    #[error("{0} is too long for the phone app")]
    TooLong(&'static str),
}

/// Converts a transaction ID to the app's numeric form by removing the dot, or appending `00` if there is none.
#[must_use]
pub fn transaction_number(id: &str) -> Option<u64> {
    match id.split_once('.') {
        Some((root, part)) if part.len() == 2 => format!("{root}{part}").parse().ok(),
        Some(_) => None,
        None => format!("{id}00").parse().ok(),
    }
}

fn put_c_string(out: &mut Vec<u8>, text: &str) {
    out.extend_from_slice(text.as_bytes());
    out.push(0);
}

/// Rejects a string that is too long or contains NUL.
fn check_length(text: &str, max_len: usize, name: &'static str) -> Result<(), PhoneError> {
    if text.len() > max_len || text.contains('\0') { Err(PhoneError::TooLong(name)) } else { Ok(()) }
}
