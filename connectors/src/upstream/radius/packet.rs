//! Encodes RADIUS requests and decodes their replies.

use std::net::IpAddr;

use data_encoding::HEXLOWER_PERMISSIVE;
use tessera_core::algo::radius::dictionary::{
    NAS_IDENTIFIER, NAS_IP_ADDRESS, NAS_IPV6_ADDRESS, REPLY_MESSAGE, STATE, USER_NAME,
};
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_CHALLENGE, ACCESS_REJECT, ACCESS_REQUEST, Packet, PacketBuilder, Signature,
    VALUE_MAX,
};
use tessera_core::decision::facts::RemoteReply;
use tessera_core::secret::SecretText;

/// An error while building a request. An unresponsive server is not reported as an error.
#[derive(Debug, thiserror::Error)]
pub(crate) enum RadiusError {
    #[error("failed to get random bytes")]
    Entropy,
    #[error("the {0} is longer than RADIUS allows")]
    TooLong(&'static str),
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Request<'a> {
    pub(crate) user: &'a str,
    pub(crate) password: &'a SecretText,
    /// The State attribute of the challenge being answered.
    pub(crate) state: Option<&'a str>,
    pub(crate) nas_identifier: &'a str,
    /// Sent as the NAS's address, which the RADIUS modules of LinOTP and privacyIDEA pass on as `client`.
    pub(crate) client: Option<IpAddr>,
}

pub(super) struct PendingRequest<'a> {
    pub(super) identifier: u8,
    pub(super) authenticator: &'a [u8; 16],
    pub(super) secret: &'a [u8],
}

pub(super) fn encode(pending: &PendingRequest<'_>, request: &Request<'_>) -> Result<Vec<u8>, RadiusError> {
    let long = |field| move |_| RadiusError::TooLong(field);
    let mut packet =
        PacketBuilder::new(ACCESS_REQUEST, pending.identifier, *pending.authenticator, pending.secret);
    packet.add(USER_NAME, request.user.as_bytes()).map_err(long("login"))?;
    packet.add_password(request.password.expose().as_bytes()).map_err(long("password"))?;
    packet.add(NAS_IDENTIFIER, request.nas_identifier.as_bytes()).map_err(long("NAS identifier"))?;
    if let Some(address) = request.client {
        let added = match address {
            IpAddr::V4(address) => packet.add(NAS_IP_ADDRESS, &address.octets()),
            IpAddr::V6(address) => packet.add(NAS_IPV6_ADDRESS, &address.octets()),
        };
        added.map_err(long("address"))?;
    }
    if let Some(state) = request.state {
        packet.add(STATE, &state_bytes(state)).map_err(long("state"))?;
    }
    Ok(packet.finish())
}

/// Decodes a reply and reports whether it has a Message-Authenticator. Returns `None` if the reply does not match the
/// request or the shared secret.
pub(super) fn decode(packet: &[u8], pending: &PendingRequest<'_>) -> Option<(RemoteReply, bool)> {
    let packet = Packet::read(packet)?;
    let signature = packet.signature(pending.authenticator, pending.secret);
    let is_matching_reply =
        packet.identifier == pending.identifier && packet.is_reply_to(pending.authenticator, pending.secret);
    if !is_matching_reply || signature == Signature::Invalid {
        return None;
    }
    let reply = match packet.code {
        ACCESS_ACCEPT => RemoteReply::Accepted,
        ACCESS_REJECT => RemoteReply::Rejected,
        ACCESS_CHALLENGE => {
            let message = join_values(packet.get_all(REPLY_MESSAGE), b"\n");
            let message = String::from_utf8_lossy(&message).into_owned();
            RemoteReply::Challenged { state: state_text(&join_values(packet.get_all(STATE), b"")), message }
        }
        _ => return None,
    };
    Some((reply, signature == Signature::Valid))
}

/// Joins attribute values. A value of maximum length continues in the next attribute, without a separator.
fn join_values(values: impl Iterator<Item = impl AsRef<[u8]>>, separator: &[u8]) -> Vec<u8> {
    let mut all = Vec::new();
    let mut is_full = true;
    for value in values {
        let value = value.as_ref();
        if !is_full {
            all.extend_from_slice(separator);
        }
        all.extend_from_slice(value);
        is_full = value.len() == VALUE_MAX;
    }
    all
}

/// Prefix of a hex-encoded State attribute.
const HEX_PREFIX: &str = "0x";

/// Converts a State attribute to a transaction ID, hex-encoding it unless it is printable.
fn state_text(state: &[u8]) -> String {
    match std::str::from_utf8(state) {
        Ok(text) if text.bytes().all(|byte| byte.is_ascii_graphic()) && !text.starts_with(HEX_PREFIX) => {
            text.to_owned()
        }
        _ => format!("{HEX_PREFIX}{}", HEXLOWER_PERMISSIVE.encode(state)),
    }
}

pub(super) fn state_bytes(text: &str) -> Vec<u8> {
    let from_hex = |digits: &str| HEXLOWER_PERMISSIVE.decode(digits.as_bytes()).ok();
    let bytes = text.strip_prefix(HEX_PREFIX).and_then(from_hex).unwrap_or_else(|| text.as_bytes().to_vec());
    bytes.into_iter().take(VALUE_MAX).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn hex(text: &str) -> Vec<u8> {
        let digits: String = text.split_whitespace().collect();
        (0..digits.len()).step_by(2).map(|at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap()).collect()
    }

    const SECRET: &[u8] = b"xyzzy5461";

    fn authenticator(text: &str) -> [u8; 16] {
        hex(text).try_into().unwrap()
    }

    /// The Access-Accept example from RFC 2865 section 7.1.
    #[test]
    fn decodes_only_authentic_replies() {
        let request = authenticator("0f403f9473978057bd83d5cb98f4227a");
        let pending = PendingRequest { identifier: 0, authenticator: &request, secret: SECRET };
        let packet =
            hex("02000026 86fe220e7624ba2a1005f6bf9b55e0b2 0606 00000001 0f06 00000000 0e06 c0a80103");
        assert_eq!(decode(&packet, &pending), Some((RemoteReply::Accepted, false)));
        for wrong in [
            PendingRequest { identifier: 1, ..pending },
            PendingRequest { secret: b"other", ..pending },
            PendingRequest { authenticator: &[0; 16], ..pending },
        ] {
            assert_eq!(decode(&packet, &wrong), None);
        }
        for length in 0..packet.len() {
            assert_eq!(decode(&packet[..length], &pending), None, "{length}");
        }
        for at in 0..packet.len() {
            let mut changed = packet.clone();
            changed[at] ^= 1;
            assert_eq!(decode(&changed, &pending), None, "{at}");
        }
    }

    /// The Access-Challenge example from RFC 2865 section 7.3.
    #[test]
    fn decodes_challenge_state_and_message() {
        let request = authenticator("f3a47a1f6a6d76710b947ab93041a039");
        let pending = PendingRequest { identifier: 2, authenticator: &request, secret: SECRET };
        let packet =
            hex("0b02004e 36f3c8764ae8c71157403c0c71ff9c45 1230 4368616c6c656e67652033323736393433302e2020 \
                          456e74657220726573706f6e73652061742070726f6d70742e 180a 3332373639343330");
        let Some((RemoteReply::Challenged { state, message }, false)) = decode(&packet, &pending) else {
            panic!("not a challenge")
        };
        assert_eq!(
            (state.as_str(), message.as_str()),
            ("32769430", "Challenge 32769430.  Enter response at prompt.")
        );
    }

    #[test]
    fn joins_reply_messages() {
        let long = "x".repeat(VALUE_MAX);
        for (messages, expected) in [
            (&["Choose:", "1 push", "2 SMS"][..], "Choose:\n1 push\n2 SMS"),
            (&[&long, "y", "z"], &format!("{long}y\nz")),
            (&["one"], "one"),
            (&[], ""),
        ] {
            assert_eq!(String::from_utf8(join_values(messages.iter(), b"\n")).unwrap(), expected);
        }
    }

    #[test]
    fn state_round_trips_through_text() {
        for (bytes, text) in [
            (&b"abc"[..], "abc"),
            (&[0, 255], "0x00ff"),
            (b"two words", "0x74776f20776f726473"),
            (b"0xab", "0x30786162"),
            (b"", ""),
        ] {
            assert_eq!(state_text(bytes), text);
            assert_eq!(state_bytes(text), bytes);
        }
        for other in ["0x", "0xa", "0xzz", "12345"] {
            assert!(state_bytes(other).len() <= other.len());
        }
    }
}
