//! Displays encrypted values as LinOTP's flat configuration does.

use data_encoding::HEXLOWER;

use crate::secret::Sealed;

/// Formats an encrypted value as `<nonce>:<ciphertext>` in hex, without decrypting it.
pub(super) fn ciphertext(sealed: &Sealed) -> String {
    format!("{}:{}", HEXLOWER.encode(&sealed.nonce), HEXLOWER.encode(&sealed.ciphertext))
}
