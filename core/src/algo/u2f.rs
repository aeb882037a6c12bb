//! Raw U2F messages. Current browsers support U2F keys only through the Web Authentication `appid` extension, which
//! produces the same signatures.

use ring::signature::{
    ECDSA_P256_SHA256_ASN1, ECDSA_P384_SHA256_ASN1, UnparsedPublicKey, VerificationAlgorithm,
};
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

use super::der::{PublicKey, encoded_len};
use crate::text::base64url;

/// Length of an uncompressed P-256 point.
const POINT_LEN: usize = 65;
/// Object identifier of the P-256 curve.
const P256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07];
const P384: &[u8] = &[0x2b, 0x81, 0x04, 0x00, 0x22];
const USER_PRESENT: u8 = 0x01;
const BYTES_MAX: usize = 64 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum U2fError {
    #[error("malformed client data")]
    ClientData,
    #[error("the response is for a different operation")]
    WrongOperation,
    #[error("the response is for a different challenge")]
    Challenge,
    #[error("the response comes from an origin that is not allowed")]
    Origin,
    #[error("malformed message from the security key")]
    Malformed,
    #[error("the key's certificate uses an unsupported curve; expected P-256 or P-384")]
    UnsupportedCurve,
    #[error("the user did not touch the security key")]
    UserNotPresent,
    #[error("invalid signature")]
    InvalidSignature,
}

/// The values that the browser's client data must contain.
#[derive(Clone, Copy, Debug)]
pub struct ExpectedClientData<'a> {
    pub challenge: &'a str,
    /// Allowed origins. If empty, only the origin of `app_id` is allowed.
    pub facets: &'a [String],
    pub app_id: &'a str,
}

impl ExpectedClientData<'_> {
    pub fn check(&self, data: &[u8], purposes: &[&str]) -> Result<(), U2fError> {
        #[derive(Deserialize)]
        struct ClientData {
            #[serde(rename = "type", alias = "typ")]
            purpose: String,
            challenge: String,
            origin: String,
            #[serde(default, rename = "crossOrigin")]
            is_cross_origin: bool,
        }
        let sent: ClientData = serde_json::from_slice(data).map_err(|_| U2fError::ClientData)?;
        if !purposes.contains(&sent.purpose.as_str()) {
            return Err(U2fError::WrongOperation);
        }
        if sent.challenge.trim_end_matches('=') != self.challenge.trim_end_matches('=') {
            return Err(U2fError::Challenge);
        }
        let is_own = || {
            let rest = self.app_id.strip_prefix(&sent.origin);
            rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        let is_known = if self.facets.is_empty() { is_own() } else { self.facets.contains(&sent.origin) };
        if is_known && !sent.is_cross_origin { Ok(()) } else { Err(U2fError::Origin) }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RegisteredKey<'a> {
    /// The public key, as a point on the P-256 curve.
    pub public_key: &'a [u8],
    /// Identifies the private key on the device.
    pub handle: &'a [u8],
}

/// Parses and verifies a registration message. The certificate is not validated, so the signature only proves the
/// integrity of the message.
pub fn verify_registration<'a>(
    message: &'a [u8],
    app_id: &str,
    client_data: &[u8],
) -> Result<RegisteredKey<'a>, U2fError> {
    let layout = |part: Option<(&'a [u8], &'a [u8])>| part.ok_or(U2fError::Malformed);
    let message =
        message.strip_prefix(&[5]).filter(|rest| rest.len() < BYTES_MAX).ok_or(U2fError::Malformed)?;
    let (public_key, rest) = layout(message.split_at_checked(POINT_LEN))?;
    let (length, rest) = rest.split_first().ok_or(U2fError::Malformed)?;
    let (handle, rest) = layout(rest.split_at_checked(usize::from(*length)))?;
    let (certificate, signature) =
        layout(encoded_len(rest).and_then(|length| rest.split_at_checked(length)))?;
    let signer = PublicKey::from_certificate(certificate).ok_or(U2fError::Malformed)?;
    let algorithm: &dyn VerificationAlgorithm = match signer.curve {
        Some(P256) => &ECDSA_P256_SHA256_ASN1,
        Some(P384) => &ECDSA_P384_SHA256_ASN1,
        Some(_) | None => return Err(U2fError::UnsupportedCurve),
    };
    let signed =
        [&[0][..], &Sha256::digest(app_id), &Sha256::digest(client_data), handle, public_key].concat();
    match UnparsedPublicKey::new(algorithm, signer.bits).verify(&signed, signature) {
        Ok(()) => Ok(RegisteredKey { public_key, handle }),
        Err(_) => Err(U2fError::InvalidSignature),
    }
}

/// Verifies an authentication response and returns its counter.
pub fn verify_assertion(
    public_key: &[u8],
    app_id: &str,
    client_data: &[u8],
    message: &[u8],
) -> Result<u32, U2fError> {
    let (head, signature) = message.split_first_chunk::<5>().ok_or(U2fError::Malformed)?;
    let [flags, counter @ ..] = head;
    if flags & USER_PRESENT == 0 {
        return Err(U2fError::UserNotPresent);
    }
    let signed = [&Sha256::digest(app_id)[..], head, &Sha256::digest(client_data)].concat();
    match UnparsedPublicKey::new(&ECDSA_P256_SHA256_ASN1, public_key).verify(&signed, signature) {
        Ok(()) => Ok(u32::from_be_bytes(*counter)),
        Err(_) => Err(U2fError::InvalidSignature),
    }
}

/// Converts a browser assertion to a raw U2F message: flags, counter and signature. Returns `None` if the assertion is
/// for another application.
#[must_use]
pub fn from_webauthn(app_id: &str, authenticator_data: &[u8], signature: &[u8]) -> Option<Vec<u8>> {
    let head = authenticator_data.strip_prefix(&Sha256::digest(app_id)[..]).filter(|head| head.len() == 5)?;
    Some([head, signature].concat())
}

/// Encodes a challenge with padding, as LinOTP does.
#[must_use]
pub fn challenge_text(random: &[u8; 32]) -> String {
    format!("{}=", base64url::encode(random))
}

#[cfg(test)]
mod tests;
