//! Validates and decodes what the user has typed.

use encoding_rs::WINDOWS_1252;
use tessera_client::Secret;
use zeroize::Zeroizing;

use crate::Failure;

/// PAM's size limit for a response. Not every application enforces it.
const INPUT_BYTES_MAX: usize = 512;
/// If sshd is going to deny a login anyway, it replaces each response with this pattern, repeated or truncated
/// to the same length.
const SSHD_DUMMY_PATTERN: &[u8] = b"\x08\n\r\x7fINCORRECT";

/// User input, in the encoding of the user's terminal.
pub(crate) type Input = Zeroizing<Vec<u8>>;

/// Fails for sshd's dummy password, which would count as a wrong guess if it reached the cluster.
pub(crate) fn reject_dummy(input: &[u8]) -> Result<(), Failure> {
    let is_dummy = input.chunks(SSHD_DUMMY_PATTERN.len()).all(|chunk| SSHD_DUMMY_PATTERN.starts_with(chunk));
    if is_dummy && !input.is_empty() {
        return Err(Failure::rejected(
            "sshd sent its dummy password: the account does not exist on this host, or sshd_config denies it",
        ));
    }
    Ok(())
}

/// Decodes input as UTF-8, falling back to Windows-1252, which includes the printable characters of Latin-1.
pub(crate) fn decode(input: &[u8]) -> Result<Secret, Failure> {
    if input.len() > INPUT_BYTES_MAX {
        return Err(Failure::Rejected(format!("the input is longer than {INPUT_BYTES_MAX} bytes")));
    }
    Ok(Secret::new(
        str::from_utf8(input)
            .map_or_else(|_| WINDOWS_1252.decode_without_bom_handling(input).0.into_owned(), str::to_owned),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_dummy_password_is_recognised_at_every_length() {
        let dummy = b"\x08\x0a\x0d\x7fINCORRECT".repeat(80);
        for length in 1..=dummy.len() {
            assert!(reject_dummy(&dummy[..length]).is_err(), "{length}");
        }
        for typed in ["", "INCORRECT", "\x081234", "\x08\n\r\x7fINCORRECT755224"] {
            assert_eq!(reject_dummy(typed.as_bytes()), Ok(()), "{typed:?}");
        }
    }

    #[test]
    fn decodes_utf_8_and_windows_1252() {
        for bytes in ["Grüße-€".as_bytes(), b"Gr\xfc\xdfe-\x80"] {
            assert_eq!(decode(bytes).unwrap().expose(), "Grüße-€");
        }
    }
}
