//! RADIUS packets, for servers and clients (RFC 2865; RFC 2869 section 5.14 for Message-Authenticator).

pub mod accounting;
mod attribute_names;
pub(crate) mod data_type;
pub mod dictionary;
pub mod nas_identifier;
pub mod reply_attribute;
pub(crate) mod user_address;
mod value_names;

use hmac::{Hmac, Mac as _};
use md5::{Digest as _, Md5};
use zeroize::Zeroizing;

use self::dictionary::{MESSAGE_AUTHENTICATOR, USER_PASSWORD, VENDOR_SPECIFIC};
use crate::secret::{constant_time_eq, keyed_mac};
use crate::text::charset::decode_utf8_or_windows_1252;

pub const PACKET_MAX: usize = 4096;
/// Header length: code, identifier, length and authenticator.
pub const HEADER_LEN: usize = 20;
pub const VALUE_MAX: usize = 253;
const PASSWORD_LEN_MAX: usize = 128;

pub const ACCESS_REQUEST: u8 = 1;
pub const ACCESS_ACCEPT: u8 = 2;
pub const ACCESS_REJECT: u8 = 3;
pub const ACCOUNTING_REQUEST: u8 = 4;
pub const ACCOUNTING_RESPONSE: u8 = 5;
pub const ACCESS_CHALLENGE: u8 = 11;
/// Packet code for health checks (RFC 5997).
pub const STATUS_SERVER: u8 = 12;
pub const DISCONNECT_REQUEST: u8 = 40;
pub const DISCONNECT_NAK: u8 = 42;
/// Packet code for a change of authorization (RFC 5176).
pub const COA_REQUEST: u8 = 43;
pub const COA_NAK: u8 = 45;

/// The Request Authenticator: random bytes that are used to encrypt the password and to authenticate the reply.
pub type Authenticator = [u8; 16];

/// A well-formed packet whose sender has not been authenticated yet.
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Packet(code {code})")]
pub struct Packet<'a> {
    pub code: u8,
    /// Matches a reply to its request.
    pub identifier: u8,
    /// The Authenticator field, which holds random bytes in a request and a hash in a reply.
    pub authenticator: Authenticator,
    length: [u8; 2],
    attributes: &'a [u8],
}

/// The result of checking a packet's Message-Authenticator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signature {
    Valid,
    Invalid,
    Absent,
}

impl<'a> Packet<'a> {
    /// Parses a packet. Its attributes must end exactly at the declared length; any bytes beyond that are padding.
    #[must_use]
    pub fn read(bytes: &'a [u8]) -> Option<Self> {
        let [code, identifier, high, low, authenticator @ ..] = *bytes.first_chunk::<HEADER_LEN>()?;
        let length = usize::from(u16::from_be_bytes([high, low]));
        let attributes = bytes.get(HEADER_LEN..length).filter(|_| length <= PACKET_MAX)?;
        let packet = Self { code, identifier, authenticator, length: [high, low], attributes };
        let filled: usize = packet.attributes().map(|(_, value)| 2 + value.len()).sum();
        (filled == attributes.len()).then_some(packet)
    }

    pub fn attributes(&self) -> impl Iterator<Item = (u8, &'a [u8])> + use<'a> {
        split_attributes(self.attributes)
    }

    /// Returns all values of a vendor's attribute. Several may be packed into one Vendor-Specific attribute.
    pub(crate) fn vendor_values(
        &self,
        vendor: [u8; 4],
        attribute: u8,
    ) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.get_all(VENDOR_SPECIFIC)
            .filter_map(move |value| value.strip_prefix(&vendor))
            .flat_map(split_attributes)
            .filter_map(move |(kind, value)| (kind == attribute).then_some(value))
    }

    /// Returns all values of an attribute, in order.
    pub fn get_all(&self, attribute: u8) -> impl Iterator<Item = &'a [u8]> + use<'a> {
        self.attributes().filter(move |(kind, _)| *kind == attribute).map(|(_, value)| value)
    }

    #[must_use]
    pub fn get(&self, attribute: u8) -> Option<&'a [u8]> {
        self.get_all(attribute).next()
    }

    /// Returns an attribute as one trimmed line of text, or `None` if it is missing or blank.
    #[must_use]
    pub fn get_text(&self, attribute: u8) -> Option<String> {
        let text = decode_utf8_or_windows_1252(self.get(attribute)?).replace(char::is_control, " ");
        Some(text.trim().to_owned()).filter(|text| !text.is_empty())
    }

    /// Verifies a request. Only Access-Request and Status-Server have a random authenticator. In other requests it is
    /// a hash of the packet (RFC 2866 section 3), so they need no Message-Authenticator.
    #[must_use]
    pub fn request_signature(&self, secret: &[u8]) -> Signature {
        const ZEROS: Authenticator = [0; 16];
        if matches!(self.code, ACCESS_REQUEST | STATUS_SERVER) {
            self.signature(&self.authenticator, secret)
        } else if self.is_reply_to(&ZEROS, secret) && self.signature(&ZEROS, secret) != Signature::Invalid {
            Signature::Valid
        } else {
            Signature::Invalid
        }
    }

    /// Verifies the Message-Authenticator. For a reply, `request` is the authenticator of the original request.
    #[must_use]
    pub fn signature(&self, request: &Authenticator, secret: &[u8]) -> Signature {
        let Some(sent) = self.get(MESSAGE_AUTHENTICATOR) else { return Signature::Absent };
        let earlier = self.attributes().take_while(|(kind, _)| *kind != MESSAGE_AUTHENTICATOR);
        let at = 2 + earlier.map(|(_, value)| 2 + value.len()).sum::<usize>();
        let other_bytes = self.attributes.get(..at).zip(self.attributes.get(at + sent.len()..));
        let expected = other_bytes
            .map(|(before, after)| hmac(secret, &[&self.head(), request, before, &[0; 16], after]));
        if expected.is_some_and(|expected| constant_time_eq(&expected, sent)) {
            Signature::Valid
        } else {
            Signature::Invalid
        }
    }

    /// Verifies the Response Authenticator. This check alone does not prevent forgery (CVE-2024-3596).
    #[must_use]
    pub fn is_reply_to(&self, request: &Authenticator, secret: &[u8]) -> bool {
        constant_time_eq(&md5(&[&self.head(), request, self.attributes, secret]), &self.authenticator)
    }

    /// Decrypts the User-Password. Returns `None` if it is missing or has an invalid length.
    #[must_use]
    pub fn password(&self, secret: &[u8]) -> Option<Zeroizing<Vec<u8>>> {
        let hidden = self
            .get(USER_PASSWORD)
            .filter(|hidden| hidden.len() % 16 == 0 && hidden.len() <= PASSWORD_LEN_MAX)?;
        let mut plaintext = Zeroizing::new(hidden.to_vec());
        let before = std::iter::once(&self.authenticator[..]).chain(hidden.chunks(16));
        plaintext.chunks_mut(16).zip(before).for_each(|(block, before)| mask(block, secret, before));
        while plaintext.pop_if(|last| *last == 0).is_some() {}
        Some(plaintext)
    }

    #[must_use]
    pub fn is_password_too_long(&self) -> bool {
        self.get(USER_PASSWORD).is_some_and(|hidden| hidden.len() > PASSWORD_LEN_MAX)
    }

    const fn head(&self) -> [u8; 4] {
        let [high, low] = self.length;
        [self.code, self.identifier, high, low]
    }
}

/// A value or a packet is longer than RADIUS allows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("longer than RADIUS allows")]
pub struct TooLong;

/// Builds a packet. The first attribute is a Message-Authenticator, which prevents forged replies even for
/// clients that do not check it.
#[derive(derive_more::Debug)]
#[debug("PacketBuilder(code {code})")]
pub struct PacketBuilder<'a> {
    code: u8,
    identifier: u8,
    request: Authenticator,
    secret: &'a [u8],
    attributes: Vec<u8>,
}

/// Type and length of a Message-Authenticator.
const MAC_HEADER: [u8; 2] = [MESSAGE_AUTHENTICATOR, 18];
const SIGNED_PACKET_MIN: usize = HEADER_LEN + 18;

impl<'a> PacketBuilder<'a> {
    /// Starts building a packet. For a reply, pass the identifier and authenticator of the request.
    #[must_use]
    pub const fn new(code: u8, identifier: u8, request: Authenticator, secret: &'a [u8]) -> Self {
        Self { code, identifier, request, secret, attributes: Vec::new() }
    }

    pub fn add(&mut self, kind: u8, value: &[u8]) -> Result<(), TooLong> {
        let length = u8::try_from(value.len() + 2).map_err(|_| TooLong)?;
        if SIGNED_PACKET_MIN + self.attributes.len() + usize::from(length) > PACKET_MAX {
            return Err(TooLong);
        }
        self.attributes.extend([kind, length]);
        self.attributes.extend_from_slice(value);
        Ok(())
    }

    /// Adds a User-Password (RFC 2865 section 5.2).
    pub fn add_password(&mut self, password: &[u8]) -> Result<(), TooLong> {
        let mut buffer = [0; PASSWORD_LEN_MAX];
        let hidden = buffer.get_mut(..password.len().div_ceil(16).max(1) * 16).ok_or(TooLong)?;
        hidden.iter_mut().zip(password).for_each(|(slot, byte)| *slot = *byte);
        let mut before = self.request;
        for block in hidden.as_chunks_mut::<16>().0 {
            mask(block, self.secret, &before);
            before.copy_from_slice(block);
        }
        self.add(USER_PASSWORD, hidden)
    }

    /// Finishes the reply to an Accounting-Request. It has no Message-Authenticator, because RFC 2866 does not define
    /// one.
    #[must_use]
    pub fn finish_accounting(self) -> Vec<u8> {
        let Self { code, identifier, request, secret, attributes } = self;
        let [.., high, low] = (HEADER_LEN + attributes.len()).to_be_bytes();
        let head = [code, identifier, high, low];
        [&head[..], &md5(&[&head, &request, &attributes, secret]), &attributes].concat()
    }

    #[must_use]
    pub fn finish(self) -> Vec<u8> {
        let Self { code, identifier, request, secret, attributes } = self;
        let [.., high, low] = (SIGNED_PACKET_MIN + attributes.len()).to_be_bytes();
        let head = [code, identifier, high, low];
        let mac = hmac(secret, &[&head, &request, &MAC_HEADER, &[0; 16], &attributes]);
        let authenticator = match code {
            ACCESS_REQUEST | STATUS_SERVER => request,
            _ => md5(&[&head, &request, &MAC_HEADER, &mac, &attributes, secret]),
        };
        [&head[..], &authenticator, &MAC_HEADER, &mac, &attributes].concat()
    }
}

/// Yields types and values, up to the first malformed attribute.
fn split_attributes(mut rest: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let (&[kind, length], tail) = rest.split_first_chunk()?;
        let (value, tail) = tail.split_at_checked(usize::from(length).checked_sub(2)?)?;
        rest = tail;
        Some((kind, value))
    })
}

fn mask(block: &mut [u8], secret: &[u8], previous: &[u8]) {
    block.iter_mut().zip(md5(&[secret, previous])).for_each(|(byte, pad)| *byte ^= pad);
}

fn md5(parts: &[&[u8]]) -> [u8; 16] {
    parts.iter().fold(Md5::new(), Md5::chain_update).finalize().into()
}

fn hmac(secret: &[u8], parts: &[&[u8]]) -> [u8; 16] {
    parts.iter().fold(keyed_mac::<Hmac<Md5>>(secret), Hmac::chain_update).finalize().into_bytes().into()
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    const SECRET: &[u8] = b"xyzzy5461";
    /// The example packet from RFC 2865 section 7.1, with user `nemo` and password `arctangent`.
    const LOGIN_PACKET_HEX: &str = "010000380f403f9473978057bd83d5cb98f4227a01066e656d6f\
        02120dbe708d93d413ce3196e43f782a0aee0406c0a80110050600000003";
    /// The example Status-Server packet from RFC 5997 section 6.1.
    const STATUS: &str = "0cda00268a54f4686fb394c52866e302185d062350125a665e2e1e8411f3e243822097c84fa3";

    fn hex(text: &str) -> Vec<u8> {
        data_encoding::HEXLOWER.decode(text.as_bytes()).unwrap()
    }

    #[test]
    fn password_encryption_matches_rfc() {
        let bytes = hex(LOGIN_PACKET_HEX);
        let packet = Packet::read(&bytes).unwrap();
        assert_eq!(*packet.password(SECRET).unwrap(), b"arctangent");
        assert_eq!(packet.signature(&packet.authenticator, SECRET), Signature::Absent);
        let mut draft = PacketBuilder::new(ACCESS_REQUEST, 0, packet.authenticator, SECRET);
        assert_eq!(draft.add_password(&[b'x'; 129]), Err(TooLong));
        draft.add_password(b"arctangent").unwrap();
        assert_eq!(Packet::read(&draft.finish()).unwrap().get(USER_PASSWORD), packet.get(USER_PASSWORD));
    }

    #[test]
    fn signature_matches_rfc_and_detects_tampering() {
        let is_signed = |bytes: &[u8]| {
            Packet::read(bytes)
                .is_some_and(|packet| packet.signature(&packet.authenticator, SECRET) == Signature::Valid)
        };
        let bytes = hex(STATUS);
        assert!(is_signed(&bytes));
        assert!(is_signed(&[&bytes[..], b"padding"].concat()));
        assert_eq!(
            PacketBuilder::new(STATUS_SERVER, 0xda, bytes[4..20].try_into().unwrap(), SECRET).finish(),
            bytes
        );
        for bit in 0..bytes.len() * 8 {
            let mut changed = bytes.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(!is_signed(&changed) && !is_signed(&bytes[..bit / 8]), "{bit}");
        }
    }

    #[test]
    fn attribute_lengths_must_match_packet_length() {
        for length in [0, 1, 5, 7, 255] {
            let mut bytes = hex(LOGIN_PACKET_HEX);
            bytes[51] = length;
            assert!(Packet::read(&bytes).is_none(), "{length}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 64, ..ProptestConfig::default() })]

        #[test]
        fn built_packets_round_trip(password in vec(1_u8.., 0..=128), mut values in vec(vec(any::<u8>(), 0..270), 0..50)) {
            let mut draft = PacketBuilder::new(ACCESS_REQUEST, 7, [3; 16], SECRET);
            draft.add_password(&password).unwrap();
            values.retain(|value| draft.add(25, value).is_ok());
            let bytes = draft.finish();
            let packet = Packet::read(&bytes).unwrap();
            prop_assert_eq!(&*packet.password(SECRET).unwrap(), &password);
            prop_assert_eq!(packet.get_all(25).collect::<Vec<_>>(), values);
        }
    }
}
