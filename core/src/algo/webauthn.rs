//! Server-side verification of passkeys and security keys (Web Authentication, level 3).
//!
//! Attestation statements are not verified, so the authenticator model is self-reported.
//!
//! Existing libraries are not used because they generate randomness and read the clock, which `core` must not do.

mod cose_key;
pub mod origin;

use ciborium::Value;
use data_encoding::BASE64URL_NOPAD;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

pub use self::cose_key::Algorithm;
use self::cose_key::Key;

/// Maximum size of the client data and the attestation object. Browsers send a few kilobytes.
const BYTES_MAX: usize = 64 * 1024;
const ID_BYTES_MAX: usize = 1023;
/// Maximum nesting depth of CBOR. Attestation statements need four levels.
const DEPTH_MAX: usize = 10;

const USER_PRESENT: u8 = 0x01;
const USER_VERIFIED: u8 = 0x04;
/// The credential can be synced to other devices.
const BACKUP_ELIGIBLE: u8 = 0x08;
const BACKED_UP: u8 = 0x10;
const HAS_CREDENTIAL: u8 = 0x40;
const HAS_EXTENSIONS: u8 = 0x80;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WebauthnError {
    #[error("malformed client data")]
    InvalidClientData,
    /// A registration response was sent for a login, or vice versa.
    #[error("the response is for a different operation")]
    WrongOperation,
    #[error("the response is for a different challenge")]
    Challenge,
    /// The origin is not allowed, or the request was made in a cross-origin frame.
    #[error("the response comes from an origin that is not allowed")]
    OriginMismatch,
    #[error("the response is for a different relying party")]
    WrongRelyingParty,
    #[error("the user did not touch the authenticator")]
    UserNotPresent,
    #[error("the authenticator did not verify the user")]
    UserNotVerified,
    #[error("malformed authenticator data")]
    MalformedData,
    #[error("the key uses an unsupported algorithm")]
    UnsupportedAlgorithm,
    #[error("invalid signature")]
    InvalidSignature,
}

#[derive(Clone, Copy, Debug)]
pub struct Requirements<'a> {
    pub rp_id: &'a str,
    /// Origins allowed in addition to `https://<rp_id>`, such as `https://portal.example.net`.
    pub origins: &'a [&'a str],
    pub allows_subdomains: bool,
    pub challenge: &'a [u8],
    pub requires_user_verification: bool,
}

/// The counter and flags from the authenticator data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AuthenticatorStatus {
    /// The signature counter, or 0 if the authenticator has none.
    pub counter: u32,
    pub user_verified: bool,
    /// Whether the credential can be synced to other devices.
    pub may_be_backed_up: bool,
    pub is_backed_up: bool,
}

#[derive(Clone, Debug)]
pub struct Credential {
    pub origin: String,
    pub id: Vec<u8>,
    /// The CBOR-encoded public key, as received.
    pub public_key: Vec<u8>,
    pub algorithm: Algorithm,
    /// The authenticator's self-reported AAGUID.
    pub aaguid: [u8; 16],
    pub format: String,
    pub certificate: Option<Vec<u8>>,
    pub flags: u8,
    pub status: AuthenticatorStatus,
}

/// The client data fields that are checked. Browsers add others, sometimes at random.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ClientData<'a> {
    #[serde(rename = "type")]
    purpose: &'a str,
    challenge: &'a str,
    #[serde(borrow)]
    origin: std::borrow::Cow<'a, str>,
    #[serde(default)]
    cross_origin: bool,
}

impl Requirements<'_> {
    /// Verifies the result of `navigator.credentials.create`.
    pub fn verify_registration(
        &self,
        client_data: &[u8],
        object: &[u8],
    ) -> Result<Credential, WebauthnError> {
        let origin = self.check_client_data("webauthn.create", client_data)?;
        let Attestation { format, certificate, authenticator_data } =
            Attestation::read(object).ok_or(WebauthnError::MalformedData)?;
        let (status, flags, credential) = self.check_authenticator(&authenticator_data)?;
        if flags & HAS_CREDENTIAL == 0 {
            return Err(WebauthnError::MalformedData);
        }
        let (model, credential) = credential.split_first_chunk::<16>().ok_or(WebauthnError::MalformedData)?;
        let (length, credential) = credential.split_first_chunk::<2>().ok_or(WebauthnError::MalformedData)?;
        let length = usize::from(u16::from_be_bytes(*length));
        let (id, keys) = credential.split_at_checked(length).ok_or(WebauthnError::MalformedData)?;
        if id.is_empty() || id.len() > ID_BYTES_MAX {
            return Err(WebauthnError::MalformedData);
        }
        let mut extensions = keys;
        let algorithm = Key::read(&mut extensions)?.algorithm;
        let public_key = keys.get(..keys.len() - extensions.len()).unwrap_or_default().to_vec();
        expect_end(extensions, flags)?;
        Ok(Credential {
            origin,
            id: id.to_vec(),
            public_key,
            algorithm,
            aaguid: *model,
            format,
            certificate,
            flags,
            status,
        })
    }

    /// Verifies the result of `navigator.credentials.get` against the credential's public key.
    pub fn verify_assertion(
        &self,
        public_key: &[u8],
        client_data: &[u8],
        authenticator_data: &[u8],
        signature: &[u8],
    ) -> Result<AuthenticatorStatus, WebauthnError> {
        self.check_client_data("webauthn.get", client_data)?;
        let (report, flags, rest) = self.check_authenticator(authenticator_data)?;
        if flags & HAS_CREDENTIAL != 0 {
            return Err(WebauthnError::MalformedData);
        }
        expect_end(rest, flags)?;
        let message = [authenticator_data, &Sha256::digest(client_data)].concat();
        let key = Key::read(&mut &*public_key)?;
        if key.verify(&message, signature) { Ok(report) } else { Err(WebauthnError::InvalidSignature) }
    }

    /// Validates the client data and returns its origin.
    fn check_client_data(&self, purpose: &str, client_data: &[u8]) -> Result<String, WebauthnError> {
        if client_data.len() > BYTES_MAX {
            return Err(WebauthnError::InvalidClientData);
        }
        // The specification's "UTF-8 decode" strips a byte order mark. The signature still covers it.
        let json = client_data.strip_prefix("\u{feff}".as_bytes()).unwrap_or(client_data);
        let sent: ClientData<'_> =
            serde_json::from_slice(json).map_err(|_| WebauthnError::InvalidClientData)?;
        if sent.purpose != purpose {
            return Err(WebauthnError::WrongOperation);
        }
        let challenge = BASE64URL_NOPAD.decode(sent.challenge.trim_end_matches('=').as_bytes());
        if !challenge.is_ok_and(|challenge| challenge == self.challenge) {
            return Err(WebauthnError::Challenge);
        }
        if !self.accepts_origin(&sent.origin) || sent.cross_origin {
            return Err(WebauthnError::OriginMismatch);
        }
        Ok(sent.origin.into_owned())
    }

    fn accepts_origin(&self, origin: &str) -> bool {
        self.origins.contains(&origin)
            || origin.strip_prefix("https://") == Some(self.rp_id)
            || (self.allows_subdomains && origin::is_within_domain(origin, self.rp_id))
            || origin::is_computer_name(origin)
    }

    /// Returns the status, the flags and the variable-length rest of the authenticator data.
    fn check_authenticator<'a>(
        &self,
        data: &'a [u8],
    ) -> Result<(AuthenticatorStatus, u8, &'a [u8]), WebauthnError> {
        let (site, data) = data.split_first_chunk::<32>().ok_or(WebauthnError::MalformedData)?;
        let (flags, data) = data.split_first().ok_or(WebauthnError::MalformedData)?;
        let (counter, bytes) = data.split_first_chunk::<4>().ok_or(WebauthnError::MalformedData)?;
        if site[..] != Sha256::digest(self.rp_id)[..] {
            return Err(WebauthnError::WrongRelyingParty);
        }
        let has = |flag: u8| flags & flag != 0;
        if !has(USER_PRESENT) {
            return Err(WebauthnError::UserNotPresent);
        }
        if self.requires_user_verification && !has(USER_VERIFIED) {
            return Err(WebauthnError::UserNotVerified);
        }
        if has(BACKED_UP) && !has(BACKUP_ELIGIBLE) {
            return Err(WebauthnError::MalformedData);
        }
        let report = AuthenticatorStatus {
            counter: u32::from_be_bytes(*counter),
            user_verified: has(USER_VERIFIED),
            may_be_backed_up: has(BACKUP_ELIGIBLE),
            is_backed_up: has(BACKED_UP),
        };
        Ok((report, *flags, bytes))
    }
}

/// Checks that no data remains, except for extensions if the extension flag is set.
fn expect_end(mut rest: &[u8], flags: u8) -> Result<(), WebauthnError> {
    let has_valid_extensions = flags & HAS_EXTENSIONS == 0 || CborMap::read(&mut rest).is_some();
    if has_valid_extensions && rest.is_empty() { Ok(()) } else { Err(WebauthnError::MalformedData) }
}

struct CborMap(Vec<(Value, Value)>);

impl CborMap {
    /// Consumes a map from the start of `bytes`.
    fn read(bytes: &mut &[u8]) -> Option<Self> {
        Self::new(ciborium::de::from_reader_with_recursion_limit(bytes, DEPTH_MAX).ok()?)
    }

    fn new(value: Value) -> Option<Self> {
        value.into_map().ok().map(Self)
    }

    /// Removes an entry. Of several with the same key, the last one counts.
    fn take(&mut self, key: impl Into<Value>) -> Option<Value> {
        let key = key.into();
        let position = self.0.iter().rposition(|(found, _)| *found == key)?;
        Some(self.0.remove(position).1)
    }
}

struct Attestation {
    format: String,
    /// The first element of `x5c` in the attestation statement.
    certificate: Option<Vec<u8>>,
    authenticator_data: Vec<u8>,
}

impl Attestation {
    fn read(mut object: &[u8]) -> Option<Self> {
        if object.len() > BYTES_MAX {
            return None;
        }
        let mut fields = CborMap::read(&mut object).filter(|_| object.is_empty())?;
        let chain = match fields.take("attStmt") {
            Some(statement) => CborMap::new(statement)?.take("x5c"),
            None => None,
        };
        Some(Self {
            format: fields.take("fmt")?.into_text().ok()?,
            certificate: chain.and_then(|chain| chain.as_array()?.first()?.as_bytes().cloned()),
            authenticator_data: fields.take("authData")?.into_bytes().ok()?,
        })
    }
}

#[cfg(test)]
mod tests;
