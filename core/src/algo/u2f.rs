//! The forerunner of passkeys: raw messages of U2F keys. Browsers only make them by way of Web Authentication now, with the
//! extension `appid`; the signatures are the same.

use ring::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA256_ASN1, UnparsedPublicKey, VerificationAlgorithm,
};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use super::der::{PublicKey, length_of};
use crate::base64url;

/// The length of a point on P-256.
const POINT: usize = 65;
/// Object identifiers of curves.
const P256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];
const P384: &[u8] = &[0x2b, 0x81, 0x04, 0x00, 0x22];
/// Somebody has touched the key.
const PRESENT: u8 = 0x01;
/// The longest message that is read, in bytes.
const BYTES_MAX: usize = 64 * 1024;

/// Why a message is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The client data is no JSON with the members that it needs.
    #[error("the client data cannot be read")]
    ClientData,
    /// It is for something else.
    #[error("the answer is for something else")]
    Purpose,
    /// It answers another challenge.
    #[error("the answer belongs to another challenge")]
    Challenge,
    /// It comes from another site.
    #[error("the answer comes from another site")]
    Origin,
    /// The bytes do not have the layout.
    #[error("the message of the key cannot be read")]
    Layout,
    /// Its certificate has a curve that is not supported.
    #[error("the certificate of the key is for a curve that is not supported; P-256 and P-384 are")]
    Curve,
    /// Nobody was there.
    #[error("nobody has touched the key")]
    Absent,
    /// Somebody else has signed.
    #[error("the signature is wrong")]
    Signature,
}

/// What a browser signs along, and what it has to be.
#[derive(Clone, Copy, Debug)]
pub struct Client<'a> {
    /// The challenge, as text.
    pub challenge: &'a str,
    /// Where keys may be used; the application itself if there are none.
    pub facets: &'a [String],
    /// The application.
    pub app_id: &'a str,
}

impl Client<'_> {
    /// Checks the client data.
    ///
    /// # Errors
    /// If it is not the answer to what was asked.
    pub fn check(&self, data: &[u8], purposes: &[&str]) -> Result<(), Fault> {
        #[derive(Deserialize)]
        struct Sent {
            #[serde(rename = "type", alias = "typ")]
            purpose: String,
            challenge: String,
            origin: String,
            #[serde(default, rename = "crossOrigin")]
            is_in_foreign_frame: bool,
        }
        let sent: Sent = serde_json::from_slice(data).map_err(|_| Fault::ClientData)?;
        if !purposes.contains(&sent.purpose.as_str()) {
            return Err(Fault::Purpose);
        }
        if sent.challenge.trim_end_matches('=') != self.challenge.trim_end_matches('=') {
            return Err(Fault::Challenge);
        }
        let is_own = || {
            let rest = self.app_id.strip_prefix(&sent.origin);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let is_known = if self.facets.is_empty() { is_own() } else { self.facets.contains(&sent.origin) };
        if is_known && !sent.is_in_foreign_frame { Ok(()) } else { Err(Fault::Origin) }
    }
}

/// A key that was registered.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Registered<'a> {
    /// A point on P-256.
    pub public_key: &'a [u8],
    /// What the device finds its private key by.
    pub handle: &'a [u8],
}

/// Reads the registration of a key. Nobody vouches for its certificate; the signature shows that the message is whole.
///
/// # Errors
/// If it is none, or not for this application.
pub fn register<'a>(message: &'a [u8], app_id: &str, client_data: &[u8]) -> Result<Registered<'a>, Fault> {
    let layout = |part: Option<(&'a [u8], &'a [u8])>| part.ok_or(Fault::Layout);
    let message = message.strip_prefix(&[5]).filter(|rest| rest.len() < BYTES_MAX).ok_or(Fault::Layout)?;
    let (public_key, rest) = layout(message.split_at_checked(POINT))?;
    let (length, rest) = rest.split_first().ok_or(Fault::Layout)?;
    let (handle, rest) = layout(rest.split_at_checked(usize::from(*length)))?;
    let (certificate, signature) = layout(length_of(rest).and_then(|length| rest.split_at_checked(length)))?;
    let signer = PublicKey::of_certificate(certificate).ok_or(Fault::Layout)?;
    let algorithm: &dyn VerificationAlgorithm = match signer.curve {
        Some(P256) => &ECDSA_P256_SHA256_ASN1,
        Some(P384) => &ECDSA_P384_SHA256_ASN1,
        Some(_) | None => return Err(Fault::Curve),
    };
    let signed =
        [&[0][..], &Sha256::digest(app_id), &Sha256::digest(client_data), handle, public_key].concat();
    match UnparsedPublicKey::new(algorithm, signer.bits).verify(&signed, signature) {
        Ok(()) => Ok(Registered { public_key, handle }),
        Err(_) => Err(Fault::Signature),
    }
}

/// Verifies the answer of a key and returns its counter.
///
/// # Errors
/// If it is not that of this key.
pub fn log_in(public_key: &[u8], app_id: &str, client_data: &[u8], message: &[u8]) -> Result<u32, Fault> {
    let (head, signature) = message.split_first_chunk::<5>().ok_or(Fault::Layout)?;
    let [flags, counter @ ..] = head;
    if flags & PRESENT == 0 {
        return Err(Fault::Absent);
    }
    let signed = [&Sha256::digest(app_id)[..], head, &Sha256::digest(client_data)].concat();
    match UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, public_key).verify(&signed, signature) {
        Ok(()) => Ok(u32::from_be_bytes(*counter)),
        Err(_) => Err(Fault::Signature),
    }
}

/// A browser's answer as the key has made it: flags, counter and signature. `None` if it is for another application.
#[must_use]
pub fn of_browser(app_id: &str, authenticator_data: &[u8], signature: &[u8]) -> Option<Vec<u8>> {
    let head = authenticator_data.strip_prefix(&Sha256::digest(app_id)[..]).filter(|head| head.len() == 5)?;
    Some([head, signature].concat())
}

/// The text of a challenge as LinOTP writes it: padded.
#[must_use]
pub fn challenge_text(random: &[u8; 32]) -> String {
    format!("{}=", base64url::encode(random))
}

#[cfg(test)]
mod tests;
