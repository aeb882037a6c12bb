//! Challenges for `push` tokens: the message sent through a push service and the phone's signed response.

use aes::Aes128;
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _};
use sha2::{Digest as _, Sha256};

use super::keys::{ServerKey, derive_public_key, to_x25519, verify_signature, x25519};
use super::{MESSAGE_MAX, PhoneError, SERIAL_MAX, URL_MAX, check_length, put_c_string};
use crate::text::base64url;

const VERSION: u8 = 2;
const LOGIN_MAX: usize = 127;
const HOST_MAX: usize = 255;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PushContent<'a> {
    /// An arbitrary message.
    Sign(&'a str),
    /// The first request after pairing. Carries the serial number.
    Pairing(&'a str),
    Login {
        login: &'a str,
        host: &'a str,
    },
}

#[derive(Clone, Copy, Debug)]
pub struct PushChallenge<'a> {
    pub request: PushContent<'a>,
    /// The transaction ID in the app's numeric form.
    pub transaction: u64,
    /// The current time in seconds.
    pub now: u64,
    pub callback_url: &'a str,
}

impl PushChallenge<'_> {
    /// Returns the URL for the phone and the data that the phone must sign. `random` must never be reused.
    pub fn url(
        &self,
        scheme: &str,
        server: &ServerKey,
        (token_id, public_key): (u32, &[u8; 32]),
        random: [u8; 32],
    ) -> Result<(String, Vec<u8>), PhoneError> {
        check_length(self.callback_url, URL_MAX, "the callback URL")?;
        let (number, texts) = match self.request {
            PushContent::Sign(message) => {
                check_length(message, MESSAGE_MAX, "the message")?;
                (0, vec![message])
            }
            PushContent::Pairing(serial) => {
                check_length(serial, SERIAL_MAX, "the serial number")?;
                (1, vec![serial])
            }
            PushContent::Login { login, host } => {
                check_length(login, LOGIN_MAX, "the login")?;
                check_length(host, HOST_MAX, "the host")?;
                (2, vec![login, host])
            }
        };
        let mut plain = vec![number];
        plain.extend(self.transaction.to_le_bytes());
        plain.extend(self.now.to_le_bytes());
        for text in texts.into_iter().chain([self.callback_url]) {
            put_c_string(&mut plain, text);
        }
        let shared = x25519(random, &to_x25519(public_key)?)?;
        let key_material: [u8; 32] = Sha256::digest(*shared).into();
        let (secret, counter) = key_material.split_first_chunk::<16>().ok_or(PhoneError::Key)?;
        let counter = counter.first_chunk::<16>().ok_or(PhoneError::Key)?;
        let mut sealed = plain.clone();
        Ctr128BE::<Aes128>::new(&(*secret).into(), &(*counter).into()).apply_keystream(&mut sealed);
        let mut raw = [&[VERSION][..], &token_id.to_le_bytes(), &derive_public_key(random), &sealed].concat();
        let signature = server.sign(&raw);
        raw.extend(&signature);
        Ok((format!("{scheme}://push/{}", base64url::encode(&raw)), [signature, plain].concat()))
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Accept,
    Deny,
}

#[must_use]
pub fn verify_decision(public_key: &[u8; 32], signed: &[u8], decision: Decision, signature: &[u8]) -> bool {
    let word: &[u8] = match decision {
        Decision::Accept => b"\x02ACCEPT\0",
        Decision::Deny => b"\x02DENY\0",
    };
    verify_signature(public_key, &[word, signed].concat(), signature)
}
