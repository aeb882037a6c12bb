//! Challenges for `qr` tokens: a QR code that only the paired phone can decrypt, and the expected response.

use aes::Aes128;
use eax::aead::{Aead as _, KeyInit as _, Payload};
use eax::{Eax, Nonce};
use sha2::{Digest as _, Sha256};

use super::keys::{ServerKey, derive_public_key, x25519};
use super::{MESSAGE_MAX, PhoneError, SMS_NUMBER_BYTES_MAX, URL_MAX, check_length, put_c_string};
use crate::algo::hotp::truncate;
use crate::secret::hmac_sha256;
use crate::text::base64url;

const VERSION: u8 = 1;
const HAS_URL: u8 = 0x02;
const HAS_SMS: u8 = 0x04;
/// Set only during pairing: the challenge is signed, and the phone must store the callback URL.
const IS_SIGNED: u8 = 0x08 | 0x10;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QrContent<'a> {
    /// An arbitrary message.
    FreeText(&'a str),
    /// The first challenge after pairing. Carries the serial number.
    Pairing(&'a str),
    /// A login request, in the form `login@server`.
    Login(&'a str),
}

#[derive(Clone, Copy, Debug)]
pub struct QrChallenge<'a> {
    pub content: QrContent<'a>,
    /// The transaction ID in the app's numeric form.
    pub transaction: u64,
    pub callback_url: Option<&'a str>,
    /// Phone number that receives the response by SMS.
    pub callback_sms: Option<&'a str>,
}

#[derive(Clone, Copy, Debug)]
pub struct PairedPhone<'a> {
    pub token_id: u32,
    /// The phone's X25519 key.
    pub public_key: &'a [u8; 32],
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EncryptedChallenge {
    /// The content of the QR code.
    pub url: String,
    /// The expected response, from which the phone also derives the TAN.
    pub answer: [u8; 32],
}

impl QrChallenge<'_> {
    /// Encrypts the challenge for `phone`. `random` must never be reused.
    pub fn encrypt(
        &self,
        scheme: &str,
        server: &ServerKey,
        phone: PairedPhone<'_>,
        random: [u8; 32],
    ) -> Result<EncryptedChallenge, PhoneError> {
        let (number, message) = match self.content {
            QrContent::FreeText(message) => (0, message),
            QrContent::Pairing(serial) => (1, serial),
            QrContent::Login(login) => (2, login),
        };
        check_length(message, MESSAGE_MAX, "the message")?;
        check_length(self.callback_url.unwrap_or_default(), URL_MAX, "the callback URL")?;
        check_length(self.callback_sms.unwrap_or_default(), SMS_NUMBER_BYTES_MAX, "the callback number")?;
        let is_signed = number == 1;
        let mut flags = if is_signed { IS_SIGNED } else { 0 };
        flags |= if self.callback_url.is_some() { HAS_URL } else { 0 };
        flags |= if self.callback_sms.is_some() { HAS_SMS } else { 0 };
        let header = [&[number, flags][..], &self.transaction.to_le_bytes()].concat();
        let mut package = Vec::new();
        for text in [Some(message), self.callback_url, self.callback_sms].into_iter().flatten() {
            put_c_string(&mut package, text);
        }

        let shared = x25519(random, phone.public_key)?;
        let first: [u8; 32] = Sha256::digest(*shared).into();
        let second: [u8; 32] = Sha256::digest(first).into();
        let secret = *first.first_chunk::<16>().ok_or(PhoneError::Key)?;
        let (response_key, nonce) = second.split_first_chunk::<16>().ok_or(PhoneError::Key)?;
        let nonce = *nonce.first_chunk::<16>().ok_or(PhoneError::Key)?;
        let signature = match is_signed {
            true => {
                let key = server.shared_secret(phone.public_key)?;
                hmac_sha256(&key[..], &[&nonce, &header, &package]).to_vec()
            }
            false => Vec::new(),
        };
        let plain = [&header[..], &signature, &package].concat();
        let outer_header = [&[VERSION][..], &phone.token_id.to_le_bytes()].concat();
        let cipher = Eax::<Aes128>::new(&secret.into());
        let sealed = cipher.encrypt(&Nonce::from(nonce), Payload { msg: &plain, aad: &outer_header });
        let sealed = sealed.map_err(|_| PhoneError::TooLong("the message"))?;
        let raw = [&outer_header[..], &derive_public_key(random), &sealed].concat();
        let answer = hmac_sha256(response_key, &[&nonce, &plain]);
        Ok(EncryptedChallenge { url: format!("{scheme}://chal/{}", base64url::encode(&raw)), answer })
    }
}

/// Derives the TAN that the phone displays for manual entry.
#[must_use]
pub fn tan(answer: &[u8; 32], digits: u32) -> String {
    let number = u64::from(truncate(answer));
    let width = usize::try_from(digits).unwrap_or(10).min(12);
    format!("{:0width$}", number % 10_u64.pow(digits.min(12)))
}
