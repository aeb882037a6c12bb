//! Yubikey OTPs in AES mode: one modhex-encoded AES block.

use aes::Aes128;
use aes::cipher::{BlockCipherDecrypt, KeyInit};
use data_encoding::{Encoding, Specification};
use zeroize::Zeroizing;

/// Number of distinct values of the session counter. Plugging in the Yubikey advances the combined counter to the next
/// multiple of this number.
pub const OTPS_PER_SESSION: u64 = 256;
/// Length of the encrypted part, which follows the public ID.
pub const OTP_CHARS: usize = 32;

/// The CRC residue of an intact block.
const CRC_RESIDUE: u16 = 0xf0b8;

#[derive(Clone, derive_more::Debug, PartialEq, Eq)]
#[debug("OtpPayload(counter {counter})")]
pub struct OtpPayload {
    pub private_id: [u8; 6],
    /// The combined counter: 256 times the power-up count, plus the number of OTPs since the last power-up.
    pub counter: u64,
}

/// Returns the modhex encoding. Never fails, because the alphabet has sixteen distinct ASCII characters.
fn modhex() -> Option<Encoding> {
    let mut alphabet = Specification::new();
    alphabet.symbols.push_str("cbdefghijklnrtuv");
    alphabet.encoding().ok()
}

#[must_use]
pub fn is_modhex(text: &str) -> bool {
    text.bytes().all(|byte| b"cbdefghijklnrtuv".contains(&byte))
}

#[must_use]
pub fn decode_modhex(text: &str) -> Option<Vec<u8>> {
    modhex()?.decode(text.as_bytes()).ok()
}

/// Decrypts the last 32 characters of an OTP, which must be lowercase. Returns `None` if they are malformed or the
/// checksum is wrong.
#[must_use]
pub fn decrypt(key: &[u8; 16], otp: &str) -> Option<OtpPayload> {
    let cipher: [u8; 16] = decode_modhex(otp)?.try_into().ok()?;
    let mut block = aes::Block::from(cipher);
    Aes128::new(&(*key).into()).decrypt_block(&mut block);
    let plain: Zeroizing<[u8; 16]> = Zeroizing::new(block.into());
    if crc(&*plain) != CRC_RESIDUE {
        return None;
    }
    let [a, b, c, d, e, f, usage_low, usage_high, _, _, _, session, ..] = *plain;
    let usage = u16::from_le_bytes([usage_low, usage_high]);
    Some(OtpPayload {
        private_id: [a, b, c, d, e, f],
        counter: u64::from(usage) * OTPS_PER_SESSION + u64::from(session),
    })
}

/// CRC-16 with initial value 0xFFFF and the reflected polynomial 0x8408 (ISO 13239).
fn crc(bytes: &[u8]) -> u16 {
    bytes.iter().fold(0xffff, |crc, byte| {
        (0..8).fold(crc ^ u16::from(*byte), |crc, _| if crc & 1 == 1 { crc >> 1 ^ 0x8408 } else { crc >> 1 })
    })
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;

    use super::*;

    /// OTPs generated with the test key, and their counters.
    pub(crate) const OTPS: [(&str, u64); 13] = [
        ("fcniufvgvjturjgvinhebbbertjnihit", 256),
        ("tbkfkdhnfjbjnkcbtbcckklhvgkljifu", 257),
        ("ktvkekfgufndgbfvctgfrrkinergbtdj", 258),
        ("jbefledlhkvjjcibvrdfcfetnjdjitrn", 259),
        ("druecevifbfufgdegglttghghhvhjcbh", 260),
        ("nvfnejvhkcililuvhntcrrulrfcrukll", 261),
        ("kttkktdergcenthdredlvbkiulrkftuk", 262),
        ("hutbgchjucnjnhlcnfijckbniegbglrt", 512),
        ("vneienejjnedbfnjnnrfhhjudjgghckl", 513),
        ("krgevltjnujcnuhtngjndbhbiiufbnki", 514),
        ("kehbefcrnlfejedfdulubuldfbhdlicc", 768),
        ("ljlhjbkejkctubnejrhuvljkvglvvlbk", 769),
        ("eihtnehtetluntirtirrvblfkttbjuih", 770),
    ];

    fn key() -> [u8; 16] {
        HEXLOWER.decode(b"9163508031b20d2fbb1868954e041729").unwrap().try_into().unwrap()
    }

    #[test]
    fn otps_contain_identity_and_counter() {
        for (otp, counter) in OTPS {
            let token = decrypt(&key(), otp).unwrap();
            assert_eq!(HEXLOWER.encode(&token.private_id), "adb0ee7dd24a", "{otp}");
            assert_eq!(token.counter, counter, "{otp}");
        }
    }

    #[test]
    fn rejects_invalid_otps() {
        let table = [
            "fcniufvgvjturjgvinhebbvvvvvvvvvv",
            "fcniufvgvjturjgvinhebbbertjnihi",
            "fcniufvgvjturjgvinhebbbertjnihitc",
            "fcniufvgvjturjgvinhebbbertjnihia",
            "FCNIUFVGVJTURJGVINHEBBBERTJNIHIT",
            "",
        ];
        for otp in table {
            assert_eq!(decrypt(&key(), otp), None, "{otp}");
        }
        assert_eq!(decrypt(&[0; 16], OTPS[0].0), None, "another key");
    }

    /// The test input is the modhex encoding of ASCII digits.
    #[test]
    fn decodes_modhex() {
        assert_eq!(decode_modhex("ecebeeejedecebeg").as_deref(), Some(&b"01382015"[..]));
        assert!(is_modhex("cbdefghijklnrtuv") && is_modhex("") && !is_modhex("cba"));
        assert_eq!(decode_modhex("c"), None);
    }
}
