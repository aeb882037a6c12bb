//! What a server has to verify of passkeys and security keys (Web Authentication, level 3): a text in JSON, a fixed layout of
//! bytes with a key in CBOR, and one signature.
//!
//! Attestation statements are taken as they are: nobody vouches for the model that they name.
//!
//! Libraries for this draw the challenge and read the clock themselves, which `core` must not.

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

/// The longest client data and attestation object that are read; those of browsers have a few kilobytes.
const BYTES_MAX: usize = 64 * 1024;
/// The longest id of a credential.
const ID_MAX: usize = 1023;

/// Somebody has touched the authenticator.
const PRESENT: u8 = 0x01;
/// The authenticator knows who: by a PIN, a finger, a face.
const VERIFIED: u8 = 0x04;
/// The credential may be on several devices.
const MAY_BE_BACKED_UP: u8 = 0x08;
/// It is.
const BACKED_UP: u8 = 0x10;
/// A credential follows.
const CREDENTIAL: u8 = 0x40;
/// Extensions follow.
const EXTENSIONS: u8 = 0x80;

/// Why something is refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// The client data is no JSON with the members that it needs.
    #[error("the client data cannot be read")]
    ClientData,
    /// It is for a registration instead of a login, or the other way round.
    #[error("the answer is for something else")]
    Purpose,
    /// It answers another challenge.
    #[error("the answer belongs to another challenge")]
    Challenge,
    /// It comes from another site, or from a frame of one.
    #[error("the answer comes from another site")]
    Origin,
    /// The authenticator was asked by another site.
    #[error("the authenticator answered another site")]
    RelyingParty,
    /// Nobody was there.
    #[error("nobody has touched the authenticator")]
    Absent,
    /// The authenticator does not know who was there.
    #[error("the authenticator has not verified its user")]
    Unverified,
    /// The bytes do not have the layout.
    #[error("the data of the authenticator cannot be read")]
    Layout,
    /// The key is for an algorithm that is not offered.
    #[error("the key is of another kind than asked for")]
    Algorithm,
    /// Somebody else has signed.
    #[error("the signature is wrong")]
    Signature,
}

impl From<Malformed> for Fault {
    fn from(Malformed: Malformed) -> Self {
        Self::Layout
    }
}

/// What was asked for.
#[derive(Clone, Copy, Debug)]
pub struct Expected<'a> {
    /// The domain that the credential is for.
    pub rp_id: &'a str,
    /// The origins that may use it besides `https://` and the domain, such as `https://portal.example.net`.
    pub origins: &'a [&'a str],
    /// Whether every site below the domain may use it too.
    pub allows_subdomains: bool,
    /// The challenge.
    pub challenge: &'a [u8],
    /// Whether the authenticator has to verify its user.
    pub is_verification_needed: bool,
}

/// What an authenticator says beside its signature.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Report {
    /// How often it has signed; 0 if it does not count.
    pub counter: u32,
    /// Whether it has verified its user.
    pub is_verified: bool,
    /// Whether the credential may be on several devices.
    pub may_be_backed_up: bool,
    /// Whether it is.
    pub is_backed_up: bool,
}

/// A credential that was made.
#[derive(Clone, Debug)]
pub struct Credential<'a> {
    /// The origin that has asked for it.
    pub origin: String,
    /// Its id.
    pub id: &'a [u8],
    /// Its public key, in CBOR as it came.
    pub public_key: &'a [u8],
    /// What it signs with.
    pub algorithm: Algorithm,
    /// The model of the authenticator, as it says itself.
    pub model: [u8; 16],
    /// The kind of its attestation.
    pub format: &'a str,
    /// The first certificate of its attestation.
    pub certificate: Option<&'a [u8]>,
    /// What the authenticator's data says, bit by bit.
    pub flags: u8,
    /// What it says of itself.
    pub report: Report,
}

/// The members of the client data that are looked at. Browsers add others, even random ones.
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
    /// Reads what a browser got from `navigator.credentials.create`.
    ///
    /// # Errors
    /// If it is not the answer to what was asked.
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

    /// Verifies what a browser got from `navigator.credentials.get`, for the credential with this public key.
    ///
    /// # Errors
    /// If it is not the answer of this credential to what was asked.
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

/// What stands behind the fixed part of the authenticator's data.
struct Rest<'a> {
    flags: u8,
    bytes: &'a [u8],
}

/// Nothing but extensions may follow, and only if the flags say so.
fn end(mut reader: Reader<'_>, flags: u8) -> Result<(), Fault> {
    if flags & EXTENSIONS != 0 {
        let mut extensions = reader;
        extensions.map()?;
        reader.skip()?;
    }
    if reader.rest().is_empty() { Ok(()) } else { Err(Fault::Layout) }
}

/// The envelope of a new credential.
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

/// The first member of `x5c` in an attestation statement.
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
