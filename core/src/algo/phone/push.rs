//! Challenges for `push` tokens: the message sent through a push service and the phone's signed response.

use aes::Aes128;
use ctr::Ctr128BE;
use ctr::cipher::{KeyIvInit as _, StreamCipher as _};
use sha2::{Digest as _, Sha256};

use super::keys::{ServerKey, agree, for_agreement, has_signed, public_of};
use super::{MESSAGE_MAX, SERIAL_MAX, URL_MAX, Unfit, check, put_text};
use crate::base64url;

const VERSION: u8 = 2;
const LOGIN_MAX: usize = 127;
const HOST_MAX: usize = 255;

/// The action that the user is asked to approve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request<'a> {
    /// An arbitrary message.
    Sign(&'a str),
    /// The serial number: the first request after pairing.
    Pairing(&'a str),
    Login {
        login: &'a str,
        host: &'a str,
    },
}

#[derive(Clone, Copy, Debug)]
pub struct Ask<'a> {
    pub request: Request<'a>,
    /// The transaction ID in the app's numeric form.
    pub transaction: u64,
    /// The current time in seconds.
    pub now: u64,
    /// URL that receives the user's decision.
    pub callback_url: &'a str,
}

impl Ask<'_> {
    /// Returns the URL for the phone and the data that the phone must sign. `random` must never be reused.
    pub fn url(
        &self,
        scheme: &str,
        server: &ServerKey,
        (token_id, public_key): (u32, &[u8; 32]),
        random: [u8; 32],
    ) -> Result<(String, Vec<u8>), Unfit> {
        check(self.callback_url, URL_MAX, "the callback URL")?;
        let (number, texts) = match self.request {
            Request::Sign(message) => {
                check(message, MESSAGE_MAX, "the message")?;
                (0, vec![message])
            }
            Request::Pairing(serial) => {
                check(serial, SERIAL_MAX, "the serial number")?;
                (1, vec![serial])
            }
            Request::Login { login, host } => {
                check(login, LOGIN_MAX, "the login")?;
                check(host, HOST_MAX, "the host")?;
                (2, vec![login, host])
            }
        };
        let mut plain = vec![number];
        plain.extend(self.transaction.to_le_bytes());
        plain.extend(self.now.to_le_bytes());
        for text in texts.into_iter().chain([self.callback_url]) {
            put_text(&mut plain, text);
        }
        let shared = agree(random, &for_agreement(public_key)?)?;
        let derived: [u8; 32] = Sha256::digest(*shared).into();
        let (secret, counter) = derived.split_first_chunk::<16>().ok_or(Unfit::Key)?;
        let counter = counter.first_chunk::<16>().ok_or(Unfit::Key)?;
        let mut sealed = plain.clone();
        Ctr128BE::<Aes128>::new(&(*secret).into(), &(*counter).into()).apply_keystream(&mut sealed);
        let mut raw = [&[VERSION][..], &token_id.to_le_bytes(), &public_of(random), &sealed].concat();
        let signature = server.sign(&raw);
        raw.extend(&signature);
        Ok((format!("{scheme}://push/{}", base64url::encode(&raw)), [signature, plain].concat()))
    }
}

/// The user's choice on the phone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Decision {
    Accept,
    Deny,
}

/// Verifies the phone's signature on `decision`.
#[must_use]
pub fn has_decided(public_key: &[u8; 32], signed: &[u8], decision: Decision, signature: &[u8]) -> bool {
    let word: &[u8] = match decision {
        Decision::Accept => b"\x02ACCEPT\0",
        Decision::Deny => b"\x02DENY\0",
    };
    has_signed(public_key, &[word, signed].concat(), signature)
}
