//! Stateless OTP algorithms and wire formats, tested against the published test vectors.

pub mod cbc;
pub mod chap;
pub mod code_list;
mod counter_mac;
mod der;
pub mod dpw;
pub mod foreign_hash;
mod hash;
pub mod hotp;
pub mod motp;
pub mod ocra;
pub mod otpauth;
pub mod pbkdf2;
pub mod phone;
pub mod radius;
pub mod rsa;
pub mod seed;
pub mod totp;
pub mod u2f;
pub mod webauthn;
pub mod yubikey;

pub use hash::HashAlgorithm;
pub(crate) use hash::mac;
