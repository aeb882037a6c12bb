//! Wire formats for `qr` and `push` tokens, byte-compatible with LinOTP's app.
//!
//! Integers are little-endian and strings are NUL-terminated. Callers supply random bytes and the current time.

mod keys;
mod pairing;
mod push;
mod question;

#[cfg(test)]
mod tests;

pub use self::keys::ServerKey;
pub use self::pairing::{Paired, Pairing, partition_of};
pub use self::push::{Ask, Decision, Request, has_decided};
pub use self::question::{Content, Phone, Question, Questioned, tan};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Qr,
    Push,
}

impl Kind {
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
pub const SMS_MAX: usize = 31;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    #[error("malformed message from the phone")]
    Layout,
    /// The message was encrypted for another server or modified in transit.
    #[error("the phone's message was not encrypted for this server")]
    Sealed,
    /// The key is invalid or weak.
    #[error("the phone's public key is invalid")]
    Key,
    #[error("the phone's signature is invalid")]
    Signature,
    #[error("{0} is too long for the phone app")]
    Long(&'static str),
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

fn put_text(to: &mut Vec<u8>, text: &str) {
    to.extend_from_slice(text.as_bytes());
    to.push(0);
}

/// Rejects a string that is too long or contains NUL.
fn check(text: &str, most: usize, name: &'static str) -> Result<(), Unfit> {
    if text.len() > most || text.contains('\0') { Err(Unfit::Long(name)) } else { Ok(()) }
}
