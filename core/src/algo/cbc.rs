//! AES-CBC decryption for seed files (NIST SP 800-38A section 6.2).

use aes::cipher::block_padding::NoPadding;
use aes::cipher::{BlockCipherDecrypt, BlockModeDecrypt, KeyInit, KeyIvInit, consts::U16};
use aes::{Aes128, Aes192, Aes256};
use cbc::Decryptor;
use zeroize::Zeroizing;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DecryptError {
    #[error("the key must be 16, 24 or 32 bytes long")]
    Key,
    /// The data must be an initialisation vector followed by at least one whole block.
    #[error("the ciphertext length is not a multiple of the block size")]
    InvalidLength,
}

/// Decrypts `IV || ciphertext` without removing the padding.
pub fn decrypt(key: &[u8], data: &[u8]) -> Result<Zeroizing<Vec<u8>>, DecryptError> {
    match key.len() {
        16 => decrypt_with::<Aes128>(key, data),
        24 => decrypt_with::<Aes192>(key, data),
        32 => decrypt_with::<Aes256>(key, data),
        _ => Err(DecryptError::Key),
    }
}

fn decrypt_with<C: BlockCipherDecrypt + KeyInit>(
    key: &[u8],
    data: &[u8],
) -> Result<Zeroizing<Vec<u8>>, DecryptError>
where
    Decryptor<C>: KeyIvInit + BlockModeDecrypt<BlockSize = U16>,
{
    let (iv, encrypted) =
        data.split_at_checked(16).filter(|(_, rest)| !rest.is_empty()).ok_or(DecryptError::InvalidLength)?;
    let mut plain = Zeroizing::new(encrypted.to_vec());
    let cipher = Decryptor::<C>::new_from_slices(key, iv).map_err(|_| DecryptError::Key)?;
    cipher.decrypt_padded::<NoPadding>(&mut plain).map_err(|_| DecryptError::InvalidLength)?;
    Ok(plain)
}

/// Strips PKCS#7 padding. Returns the input unchanged if the padding is invalid.
#[must_use]
pub fn strip_padding(plain: &[u8]) -> &[u8] {
    let Some(length @ 1..=16) = plain.last().copied() else { return plain };
    plain.strip_suffix(vec![length; length.into()].as_slice()).unwrap_or(plain)
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    fn hex(text: &str) -> Vec<u8> {
        HEXLOWER.decode(text.as_bytes()).unwrap()
    }

    /// NIST SP 800-38A F.2.2, F.2.4 and F.2.6, the first two blocks.
    #[test]
    fn matches_sp_800_38a_vectors() {
        let iv = "000102030405060708090a0b0c0d0e0f";
        let plain = "6bc1bee22e409f96e93d7e117393172aae2d8a571e03ac9c9eb76fac45af8e51";
        for (key, cipher) in [
            (
                "2b7e151628aed2a6abf7158809cf4f3c",
                "7649abac8119b246cee98e9b12e9197d5086cb9b507219ee95db113a917678b2",
            ),
            (
                "8e73b0f7da0e6452c810f32b809079e562f8ead2522c6b7b",
                "4f021db243bc633d7178183a9fa071e8b4d9ada9ad7dedf4e5e738763f69145a",
            ),
            (
                "603deb1015ca71be2b73aef0857d77811f352c073b6108d72d9810a30914dff4",
                "f58c4c04d6e5f1ba779eabfb5f7bfbd69cfc4e967edb808d679f777bc6702c7d",
            ),
        ] {
            let data = hex(&format!("{iv}{cipher}"));
            assert_eq!(decrypt(&hex(key), &data).unwrap().as_slice(), hex(plain));
        }
    }

    #[test]
    fn lengths_are_checked() {
        for (key, data, problem) in [
            (16, 16, DecryptError::InvalidLength),
            (16, 0, DecryptError::InvalidLength),
            (16, 40, DecryptError::InvalidLength),
            (15, 32, DecryptError::Key),
            (0, 32, DecryptError::Key),
        ] {
            assert_eq!(decrypt(&vec![0; key], &vec![0; data]), Err(problem), "{key} {data}");
        }
    }

    #[test]
    fn only_consistent_padding_is_removed() {
        for (padded, plain) in [
            (&b"abc\x02\x02"[..], &b"abc"[..]),
            (b"abc\x01", b"abc"),
            (b"abc\x01\x02", b"abc\x01\x02"),
            (b"abc\x00", b"abc\x00"),
            (b"\x03\x03\x03", b""),
            (b"\x04\x04\x04", b"\x04\x04\x04"),
            (&[16; 16], b""),
            (&[17; 32], &[17; 32]),
            (b"", b""),
        ] {
            assert_eq!(strip_padding(padded), plain, "{padded:?}");
        }
    }
}
