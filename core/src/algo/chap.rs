//! CHAP (RFC 1994) and MS-CHAPv2 in RADIUS packets (RFC 2865 section 2.2, RFC 2548).

mod ms_chap;

use std::fmt;

use data_encoding::HEXUPPER;
use md5::{Digest as _, Md5};

pub use self::ms_chap::{MsChapResponse, MsChapSession};
use super::radius::dictionary::{USER_NAME, USER_PASSWORD, VENDOR_SPECIFIC};
use super::radius::{Authenticator, Packet, PacketBuilder, TooLong};
use crate::secret::constant_time_eq;

const CHAP_PASSWORD: u8 = 3;
const CHAP_CHALLENGE: u8 = 60;

/// Microsoft's vendor ID. The constants below are its vendor-specific attribute types.
const MICROSOFT_VENDOR_ID: [u8; 4] = 311_u32.to_be_bytes();
const MS_CHAP_ERROR: u8 = 2;
const MPPE_ENCRYPTION_POLICY: u8 = 7;
const MPPE_ENCRYPTION_TYPES: u8 = 8;
const MS_CHAP_CHALLENGE: u8 = 11;
const MPPE_SEND_KEY: u8 = 16;
const MPPE_RECV_KEY: u8 = 17;
const MS_CHAP2_RESPONSE: u8 = 25;
const MS_CHAP2_SUCCESS: u8 = 26;

const ENCRYPTION_ALLOWED: u32 = 1;
const ENCRYPTION_128_BIT: u32 = 4;

/// A challenge and the user's response. Treat them as secret, because a short credential can be recovered from them.
#[derive(Clone, PartialEq, Eq)]
pub enum ChapResponse {
    Chap { identifier: u8, challenge: Vec<u8>, hash: [u8; 16] },
    MsChapV2(MsChapResponse),
}

impl ChapResponse {
    /// Reads the CHAP response from a request. Returns `None` if the request has no well-formed response, or if it also
    /// contains a User-Password attribute.
    #[must_use]
    pub fn read(request: &Packet<'_>) -> Option<Self> {
        if request.get(USER_PASSWORD).is_some() {
            return None;
        }
        if let Some(value) = request.get(CHAP_PASSWORD) {
            let [identifier, hash @ ..] = <[u8; 17]>::try_from(value).ok()?;
            let challenge = request.get(CHAP_CHALLENGE).unwrap_or(&request.authenticator).to_vec();
            return Some(Self::Chap { identifier, challenge, hash });
        }
        let [identifier, _flags, fields @ ..] =
            <[u8; 50]>::try_from(microsoft_attribute(request, MS_CHAP2_RESPONSE)?).ok()?;
        Some(Self::MsChapV2(MsChapResponse {
            identifier,
            challenge: microsoft_attribute(request, MS_CHAP_CHALLENGE)?.try_into().ok()?,
            peer_challenge: *fields.first_chunk()?,
            nt_response: *fields.last_chunk()?,
            user: request.get(USER_NAME)?.to_vec(),
        }))
    }

    /// Returns the name by which policies refer to this protocol.
    #[must_use]
    pub const fn protocol(&self) -> &'static str {
        match self {
            Self::Chap { .. } => "chap",
            Self::MsChapV2(_) => "mschapv2",
        }
    }

    /// Returns a byte string that is unique to this CHAP exchange. Used to recognize retransmissions.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        match self {
            Self::Chap { identifier, challenge, hash } => {
                [&[CHAP_PASSWORD, *identifier][..], hash, challenge].concat()
            }
            Self::MsChapV2(MsChapResponse { identifier, challenge, peer_challenge, nt_response, .. }) => {
                [&[MS_CHAP2_RESPONSE, *identifier][..], nt_response, peer_challenge, challenge].concat()
            }
        }
    }

    /// Returns true if the response was computed from `password`.
    #[must_use]
    pub fn matches(&self, password: &str) -> bool {
        match self {
            Self::Chap { identifier, challenge, hash } => {
                let expected =
                    Md5::new().chain_update([*identifier]).chain_update(password).chain_update(challenge);
                constant_time_eq(&expected.finalize(), hash)
            }
            Self::MsChapV2(response) => response.matches(password),
        }
    }

    /// Derives the MS-CHAPv2 session from the matching password. Returns `None` for plain CHAP.
    #[must_use]
    pub fn session(&self, password: &str) -> Option<MsChapSession> {
        match self {
            Self::Chap { .. } => None,
            Self::MsChapV2(response) => Some(response.session(password)),
        }
    }
}

impl fmt::Debug for ChapResponse {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "ChapResponse({})", self.protocol())
    }
}

/// Adds MS-CHAP2-Success and the MPPE keys to an Access-Accept.
pub fn add_success(
    reply: &mut PacketBuilder<'_>,
    session: &MsChapSession,
    request: &Authenticator,
    secret: &[u8],
) -> Result<(), TooLong> {
    let proof = format!("S={}", HEXUPPER.encode(&session.authenticator_response));
    add_microsoft_attribute(
        reply,
        MS_CHAP2_SUCCESS,
        &[&[session.identifier][..], proof.as_bytes()].concat(),
    )?;
    for (kind, key) in [(MPPE_SEND_KEY, &session.send_key), (MPPE_RECV_KEY, &session.receive_key)] {
        // A salt needs its top bit set and must be unique within the packet.
        let [varying, ..] = session.authenticator_response;
        add_microsoft_attribute(reply, kind, &encrypt_key(key, [0x80 | kind, varying], request, secret))?;
    }
    add_microsoft_attribute(reply, MPPE_ENCRYPTION_POLICY, &ENCRYPTION_ALLOWED.to_be_bytes())?;
    add_microsoft_attribute(reply, MPPE_ENCRYPTION_TYPES, &ENCRYPTION_128_BIT.to_be_bytes())
}

/// Adds MS-CHAP-Error to an Access-Reject if the request used MS-CHAPv2. The error is the same for every cause.
pub fn add_failure(reply: &mut PacketBuilder<'_>, request: &Packet<'_>) -> Result<(), TooLong> {
    let Some(ChapResponse::MsChapV2(response)) = ChapResponse::read(request) else { return Ok(()) };
    // The MS-CHAP-Error format requires a new challenge for a retry, even though `R=0` tells the client not to retry.
    let error =
        format!("E=691 R=0 C={} V=3 M=Authentication failed", HEXUPPER.encode(&request.authenticator));
    add_microsoft_attribute(reply, MS_CHAP_ERROR, &[&[response.identifier][..], error.as_bytes()].concat())
}

/// Encrypts an MPPE key (RFC 2548 section 2.4.2).
fn encrypt_key(key: &[u8; 16], salt: [u8; 2], request: &Authenticator, secret: &[u8]) -> Vec<u8> {
    let mut blocks = [&[16_u8][..], key, &[0; 15]].concat();
    let mut previous = [&request[..], &salt].concat();
    for block in blocks.as_chunks_mut::<16>().0 {
        let pad = Md5::new().chain_update(secret).chain_update(&previous).finalize();
        block.iter_mut().zip(pad).for_each(|(byte, pad)| *byte ^= pad);
        previous = block.to_vec();
    }
    [&salt[..], &blocks].concat()
}

/// Returns true if the request tries any form of CHAP, even a malformed or unsupported one.
#[must_use]
pub fn is_attempted(request: &Packet<'_>) -> bool {
    request.get(CHAP_PASSWORD).is_some() || microsoft_attribute(request, MS_CHAP_CHALLENGE).is_some()
}

fn microsoft_attribute<'a>(packet: &Packet<'a>, attribute: u8) -> Option<&'a [u8]> {
    packet.vendor_values(MICROSOFT_VENDOR_ID, attribute).next()
}

fn add_microsoft_attribute(packet: &mut PacketBuilder<'_>, kind: u8, value: &[u8]) -> Result<(), TooLong> {
    let length = u8::try_from(value.len() + 2).map_err(|_| TooLong)?;
    packet.add(VENDOR_SPECIFIC, &[&MICROSOFT_VENDOR_ID[..], &[kind, length], value].concat())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::algo::radius::ACCESS_REQUEST;

    fn read(kind: u8, value: &[u8]) -> Option<ChapResponse> {
        let mut request = PacketBuilder::new(ACCESS_REQUEST, 0, [0; 16], b"secret");
        request.add(USER_NAME, b"User").unwrap();
        request.add(kind, value).unwrap();
        ChapResponse::read(&Packet::read(&request.finish()).unwrap())
    }

    #[test]
    fn packed_attributes_are_read_and_malformed_ones_ignored() {
        let packed = [&MICROSOFT_VENDOR_ID[..], &[11, 18], &[1; 16], &[25, 52], &[2; 50]].concat();
        assert_eq!(format!("{:?}", read(VENDOR_SPECIFIC, &packed)), "Some(ChapResponse(mschapv2))");
        for length in 0..packed.len() {
            assert_eq!(read(VENDOR_SPECIFIC, &packed[..length]), None, "{length}");
            assert_eq!(read(CHAP_PASSWORD, &packed[..length]).is_some(), length == 17, "{length}");
        }
        assert_eq!(read(VENDOR_SPECIFIC, &[0, 0, 1, 55, 11, 0]), None);
    }
}
