//! Pairing: the server displays a URL, and the phone responds with its public key.

use aes::Aes128;
use eax::aead::{Aead as _, KeyInit as _, Payload};
use eax::{Eax, Nonce};
use sha2::{Digest as _, Sha256};

use super::keys::{ServerKey, verify_signature};
use super::{
    PhoneError, PhoneTokenType, SERIAL_MAX, SMS_NUMBER_BYTES_MAX, URL_MAX, check_length, put_c_string,
};
use crate::text::base64url;

const VERSION: u8 = 2;
const HAS_KEY: u32 = 0x01;
const HAS_SERIAL: u32 = 0x02;
const HAS_URL: u32 = 0x04;
const HAS_SMS: u32 = 0x08;
const HAS_LENGTH: u32 = 0x10;

#[derive(Clone, Copy, Debug)]
pub struct Pairing<'a> {
    pub kind: PhoneTokenType,
    pub partition: u32,
    pub serial: &'a str,
    pub callback_url: Option<&'a str>,
    /// Phone number that receives the response by SMS.
    pub callback_sms: Option<&'a str>,
    /// OTP length, for `qr` tokens.
    pub digits: Option<u8>,
}

impl Pairing<'_> {
    /// Builds the pairing URL. With `is_signed`, the URL carries a signature instead of the server's public key, for
    /// phones that already know the key.
    pub fn url(&self, scheme: &str, key: &ServerKey, is_signed: bool) -> Result<String, PhoneError> {
        check_length(self.serial, SERIAL_MAX, "the serial number")?;
        check_length(self.callback_url.unwrap_or_default(), URL_MAX, "the callback URL")?;
        check_length(self.callback_sms.unwrap_or_default(), SMS_NUMBER_BYTES_MAX, "the callback number")?;
        let mut flags = HAS_SERIAL;
        let mut set = |flag: u32, is_set: bool| flags |= if is_set { flag } else { 0 };
        set(HAS_KEY, !is_signed);
        set(HAS_URL, self.callback_url.is_some());
        set(HAS_SMS, self.callback_sms.is_some());
        set(HAS_LENGTH, self.digits.is_some());
        let mut data = vec![VERSION, self.kind.number()];
        data.extend(flags.to_le_bytes());
        data.extend(self.partition.to_le_bytes());
        if !is_signed {
            data.extend(key.public_key());
        }
        put_c_string(&mut data, self.serial);
        for text in [self.callback_url, self.callback_sms].into_iter().flatten() {
            put_c_string(&mut data, text);
        }
        data.extend(self.digits);
        if is_signed {
            data.extend(key.sign(&data));
        }
        Ok(format!("{scheme}://pair/{}", base64url::encode(&data)))
    }
}

/// Length of the unencrypted header: version, partition and the phone's ephemeral key.
const HEADER_LEN: usize = 5 + 32;
const RESPONSE_VERSION: u8 = 1;
/// Maximum response size in bytes; enough for two names, a push address and keys.
const RESPONSE_MAX: usize = 4096;
const LOGIN_MAX: usize = 255;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PairingResponse {
    pub kind: PhoneTokenType,
    pub token_id: u32,
    /// The phone's key: X25519 for `qr`, Ed25519 for `push`.
    pub public_key: [u8; 32],
    pub serial: String,
    pub login: String,
    /// The phone's address at its push service.
    pub address: String,
}

/// Returns the partition number, which identifies the server key that the response was encrypted for.
pub fn partition_of(response: &str) -> Result<u32, PhoneError> {
    let bytes = decode_response(response)?;
    let number = bytes.get(1..5).and_then(|bytes| bytes.first_chunk::<4>()).ok_or(PhoneError::Malformed)?;
    Ok(u32::from_le_bytes(*number))
}

fn decode_response(response: &str) -> Result<Vec<u8>, PhoneError> {
    let bytes = if response.len() <= RESPONSE_MAX * 2 { base64url::decode(response) } else { None };
    let bytes = bytes.filter(|bytes| (HEADER_LEN + 16..=RESPONSE_MAX).contains(&bytes.len()));
    bytes.filter(|bytes| bytes.first() == Some(&RESPONSE_VERSION)).ok_or(PhoneError::Malformed)
}

impl PairingResponse {
    pub fn open(answer: &str, key: &ServerKey) -> Result<Self, PhoneError> {
        let bytes = decode_response(answer)?;
        let (head, rest) = bytes.split_first_chunk::<5>().ok_or(PhoneError::Malformed)?;
        let (point, sealed) = rest.split_first_chunk::<32>().ok_or(PhoneError::Malformed)?;
        let key_material: [u8; 32] = Sha256::digest(*key.shared_secret(point)?).into();
        let (secret, nonce) = key_material.split_first_chunk::<16>().ok_or(PhoneError::Key)?;
        let nonce = nonce.first_chunk::<16>().ok_or(PhoneError::Key)?;
        let cipher = Eax::<Aes128>::new(&(*secret).into());
        let opened = cipher.decrypt(&Nonce::from(*nonce), Payload { msg: sealed, aad: head });
        Self::parse(&opened.map_err(|_| PhoneError::Decryption)?)
    }

    pub fn parse(inner: &[u8]) -> Result<Self, PhoneError> {
        let (kind, rest) = inner.split_first().ok_or(PhoneError::Malformed)?;
        let kind =
            [PhoneTokenType::Qr, PhoneTokenType::Push].into_iter().find(|known| known.number() == *kind);
        let kind = kind.ok_or(PhoneError::Malformed)?;
        let (token_id, rest) = rest.split_first_chunk::<4>().ok_or(PhoneError::Malformed)?;
        let (public_key, rest) = rest.split_first_chunk::<32>().ok_or(PhoneError::Malformed)?;
        let texts = match kind {
            PhoneTokenType::Qr => rest,
            PhoneTokenType::Push => {
                let (texts, signature) = rest.split_last_chunk::<64>().ok_or(PhoneError::Malformed)?;
                let signed = inner.get(..inner.len() - signature.len()).ok_or(PhoneError::Malformed)?;
                if !verify_signature(public_key, signed, signature) {
                    return Err(PhoneError::Signature);
                }
                texts
            }
        };
        let mut texts = texts.split(|byte| *byte == 0).map(|text| str::from_utf8(text).ok());
        let mut next = || texts.next().flatten().unwrap_or_default().to_owned();
        let (serial, login) = (next(), next());
        let address = if kind == PhoneTokenType::Push { next() } else { String::new() };
        if serial.is_empty() || serial.len() > SERIAL_MAX || login.len() > LOGIN_MAX {
            return Err(PhoneError::Malformed);
        }
        // For push tokens, no data may follow the last string's terminator.
        if kind == PhoneTokenType::Push && texts.collect::<Vec<_>>() != [Some("")] {
            return Err(PhoneError::Malformed);
        }
        let token_id = u32::from_le_bytes(*token_id);
        Ok(Self { kind, token_id, public_key: *public_key, serial, login, address })
    }
}
