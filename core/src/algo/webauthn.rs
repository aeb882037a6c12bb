//! Server-side verification of passkeys and security keys (Web Authentication, level 3).
//!
//! Attestation statements are not verified, so the authenticator model is self-reported.
//!
//! Existing libraries generate the challenge and read the clock themselves, which `core` must not do.

mod cbor;
mod key;
pub mod origin;

use data_encoding::BASE64URL_NOPAD;
use serde::Deserialize;
use sha2::{Digest as _, Sha256};

pub use self::cbor::Malformed;
use self::cbor::{Item, Reader};
pub use self::key::Algorithm;
use self::key::Key;

/// Maximum size of the client data and the attestation object. Browsers send a few kilobytes.
const BYTES_MAX: usize = 64 * 1024;
/// Maximum length of a credential ID.
const ID_MAX: usize = 1023;

const PRESENT: u8 = 0x01;
const VERIFIED: u8 = 0x04;
/// The credential can be synced to other devices.
const MAY_BE_BACKED_UP: u8 = 0x08;
const BACKED_UP: u8 = 0x10;
const CREDENTIAL: u8 = 0x40;
const EXTENSIONS: u8 = 0x80;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("malformed client data")]
    ClientData,
    /// A registration response was sent for a login, or vice versa.
    #[error("the response is for a different operation")]
    Purpose,
    #[error("the response is for a different challenge")]
    Challenge,
    /// The origin is not allowed, or the request was made in a cross-origin frame.
    #[error("the response comes from an origin that is not allowed")]
    Origin,
    #[error("the response is for a different relying party")]
    RelyingParty,
    #[error("the user did not touch the authenticator")]
    Absent,
    #[error("the authenticator did not verify the user")]
    Unverified,
    #[error("malformed authenticator data")]
    Layout,
    #[error("the key uses an unsupported algorithm")]
    Algorithm,
    #[error("invalid signature")]
    Signature,
}

impl From<Malformed> for Fault {
    fn from(Malformed: Malformed) -> Self {
        Self::Layout
    }
}

/// The requirements that a response must meet.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// The domain that the credential is for.
    pub rp_id: &'a str,
    /// Origins allowed in addition to `https://<rp_id>`, such as `https://portal.example.net`.
    pub origins: &'a [&'a str],
    /// Whether subdomains of `rp_id` are allowed too.
    pub allows_subdomains: bool,
    pub challenge: &'a [u8],
    pub is_verification_needed: bool,
}

/// The counter and flags from the authenticator data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// The signature counter, or 0 if the authenticator has none.
    pub counter: u32,
    pub is_verified: bool,
    /// Whether the credential can be synced to other devices.
    pub may_be_backed_up: bool,
    pub is_backed_up: bool,
}

/// A newly registered credential.
#[derive(Clone, Debug)]
pub struct Credential<'a> {
    /// The origin that requested the credential.
    pub origin: String,
    pub id: &'a [u8],
    /// The CBOR-encoded public key, as received.
    pub public_key: &'a [u8],
    pub algorithm: Algorithm,
    /// The authenticator's self-reported AAGUID.
    pub model: [u8; 16],
    /// The attestation statement format.
    pub format: &'a str,
    /// The first attestation certificate.
    pub certificate: Option<&'a [u8]>,
    /// The raw flags from the authenticator data.
    pub flags: u8,
    pub report: Report,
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

impl Expected<'_> {
    /// Verifies the result of `navigator.credentials.create`.
    pub fn registration<'a>(&self, client_data: &[u8], object: &'a [u8]) -> Result<Credential<'a>, Fault> {
        let origin = self.check_client("webauthn.create", client_data)?;
        let Attestation { format, certificate, authenticator_data } = Attestation::read(object)?;
        let (report, rest) = self.check_authenticator(authenticator_data)?;
        let (credential, flags) = (rest.bytes, rest.flags);
        if flags & CREDENTIAL == 0 {
            return Err(Fault::Layout);
        }
        let (model, credential) = credential.split_first_chunk::<16>().ok_or(Fault::Layout)?;
        let (length, credential) = credential.split_first_chunk::<2>().ok_or(Fault::Layout)?;
        let length = usize::from(u16::from_be_bytes(*length));
        let (id, keys) = credential.split_at_checked(length).ok_or(Fault::Layout)?;
        if id.is_empty() || id.len() > ID_MAX {
            return Err(Fault::Layout);
        }
        let mut reader = Reader::new(keys);
        let algorithm = Key::read(&mut reader)?.algorithm();
        let public_key = keys.get(..keys.len() - reader.rest().len()).unwrap_or_default();
        end(reader, flags)?;
        Ok(Credential {
            origin,
            id,
            public_key,
            algorithm,
            model: *model,
            format,
            certificate,
            flags,
            report,
        })
    }

    /// Verifies the result of `navigator.credentials.get` against the credential's public key.
    pub fn login(
        &self,
        public_key: &[u8],
        client_data: &[u8],
        authenticator_data: &[u8],
        signature: &[u8],
    ) -> Result<Report, Fault> {
        self.check_client("webauthn.get", client_data)?;
        let (report, rest) = self.check_authenticator(authenticator_data)?;
        if rest.flags & CREDENTIAL != 0 {
            return Err(Fault::Layout);
        }
        end(Reader::new(rest.bytes), rest.flags)?;
        let message = [authenticator_data, &Sha256::digest(client_data)].concat();
        let key = Key::read(&mut Reader::new(public_key))?;
        if key.has_signed(&message, signature) { Ok(report) } else { Err(Fault::Signature) }
    }

    /// Returns the origin.
    fn check_client(&self, purpose: &str, client_data: &[u8]) -> Result<String, Fault> {
        if client_data.len() > BYTES_MAX {
            return Err(Fault::ClientData);
        }
        let sent: ClientData<'_> = serde_json::from_slice(client_data).map_err(|_| Fault::ClientData)?;
        if sent.purpose != purpose {
            return Err(Fault::Purpose);
        }
        let challenge = BASE64URL_NOPAD.decode(sent.challenge.trim_end_matches('=').as_bytes());
        if challenge.is_ok_and(|challenge| challenge == self.challenge) {
            if self.accepts(&sent.origin) && !sent.cross_origin {
                Ok(sent.origin.into_owned())
            } else {
                Err(Fault::Origin)
            }
        } else {
            Err(Fault::Challenge)
        }
    }

    fn accepts(&self, origin: &str) -> bool {
        self.origins.contains(&origin)
            || origin.strip_prefix("https://") == Some(self.rp_id)
            || (self.allows_subdomains && origin::is_within(origin, self.rp_id))
            || origin::is_computer_name(origin)
    }

    fn check_authenticator<'a>(&self, data: &'a [u8]) -> Result<(Report, Rest<'a>), Fault> {
        let (site, data) = data.split_first_chunk::<32>().ok_or(Fault::Layout)?;
        let (flags, data) = data.split_first().ok_or(Fault::Layout)?;
        let (counter, bytes) = data.split_first_chunk::<4>().ok_or(Fault::Layout)?;
        if site[..] != Sha256::digest(self.rp_id)[..] {
            return Err(Fault::RelyingParty);
        }
        let has = |flag: u8| flags & flag != 0;
        if !has(PRESENT) {
            return Err(Fault::Absent);
        }
        if self.is_verification_needed && !has(VERIFIED) {
            return Err(Fault::Unverified);
        }
        if has(BACKED_UP) && !has(MAY_BE_BACKED_UP) {
            return Err(Fault::Layout);
        }
        let report = Report {
            counter: u32::from_be_bytes(*counter),
            is_verified: has(VERIFIED),
            may_be_backed_up: has(MAY_BE_BACKED_UP),
            is_backed_up: has(BACKED_UP),
        };
        Ok((report, Rest { flags: *flags, bytes }))
    }
}

/// The variable-length part of the authenticator data.
struct Rest<'a> {
    flags: u8,
    bytes: &'a [u8],
}

/// Checks that only extensions remain, and only if the flags announce them.
fn end(mut reader: Reader<'_>, flags: u8) -> Result<(), Fault> {
    if flags & EXTENSIONS != 0 {
        let mut extensions = reader;
        extensions.map()?;
        reader.skip()?;
    }
    if reader.rest().is_empty() { Ok(()) } else { Err(Fault::Layout) }
}

struct Attestation<'a> {
    format: &'a str,
    certificate: Option<&'a [u8]>,
    authenticator_data: &'a [u8],
}

impl<'a> Attestation<'a> {
    fn read(object: &'a [u8]) -> Result<Self, Fault> {
        if object.len() > BYTES_MAX {
            return Err(Fault::Layout);
        }
        let mut reader = Reader::new(object);
        let (mut format, mut certificate, mut authenticator_data) = (None, None, None);
        for _ in 0..reader.map()? {
            let Item::Text(name) = reader.item()? else { return Err(Fault::Layout) };
            match name {
                "fmt" => {
                    let Item::Text(text) = reader.item()? else { return Err(Fault::Layout) };
                    format = Some(text);
                }
                "authData" => {
                    let Item::Bytes(bytes) = reader.item()? else { return Err(Fault::Layout) };
                    authenticator_data = Some(bytes);
                }
                "attStmt" => {
                    let statement = reader;
                    reader.skip()?;
                    certificate = first_certificate(statement)?;
                }
                _ => reader.skip()?,
            }
        }
        match (format, authenticator_data) {
            (Some(format), Some(authenticator_data)) if reader.rest().is_empty() => {
                Ok(Self { format, certificate, authenticator_data })
            }
            _ => Err(Fault::Layout),
        }
    }
}

/// Returns the first element of `x5c` in an attestation statement.
fn first_certificate(mut statement: Reader<'_>) -> Result<Option<&[u8]>, Malformed> {
    for _ in 0..statement.map()? {
        if statement.item()? != Item::Text("x5c") {
            statement.skip()?;
            continue;
        }
        return Ok(match (statement.item()?, statement.item()) {
            (Item::Array(1..), Ok(Item::Bytes(certificate))) => Some(certificate),
            _ => None,
        });
    }
    Ok(None)
}

#[cfg(test)]
mod tests;
