//! Fuzz targets for RADIUS replies.

use md5::{Digest as _, Md5};
use tessera_core::algo::radius::dictionary::STATE;
use tessera_core::algo::radius::{ACCESS_ACCEPT, Packet, VALUE_MAX};
use tessera_core::decision::facts::RemoteReply;

use super::packet::{PendingRequest, decode, state_bytes};
use crate::fuzz::Target;

const PENDING: PendingRequest<'static> =
    PendingRequest { identifier: 7, authenticator: &[9; 16], secret: b"unknown to the fuzzer" };

pub(crate) const TARGETS: &[Target] = &[Target {
    name: "radius_reply",
    seeds: &[
        b"\x02\x07",
        b"\x03\x07\x12\x04no",
        b"\x0b\x07\x12\x05OTP\x18\x060x41",
        b"\x0b\x07\x18\x03a\x18\x04\xff\x01",
    ],
    check: radius_reply,
}];

/// A forged reply is ignored. In a genuine one, only the code accepts, and the state is sent back unchanged.
///
/// The input is the code, the identifier and the attributes. The rest is added as in RFC 2865, section 3.
fn radius_reply(input: &[u8]) -> Option<()> {
    assert!(decode(input, &PENDING).is_none());
    let (&[code, identifier], attributes) = input.split_first_chunk::<2>()?;
    let [high, low] = u16::try_from(20 + attributes.len()).ok()?.to_be_bytes();
    let head: &[u8] = &[code, identifier, high, low];
    let with_secret = |secret: &[u8]| {
        let authenticator = Md5::digest([head, PENDING.authenticator, attributes, secret].concat());
        [head, authenticator.as_slice(), attributes].concat()
    };
    assert!(decode(&with_secret(b"guessed"), &PENDING).is_none());
    let packet = with_secret(PENDING.secret);
    let (reply, is_signed) = decode(&packet, &PENDING)?;
    assert!(identifier == PENDING.identifier && !is_signed);
    assert_eq!(reply == RemoteReply::Accepted, code == ACCESS_ACCEPT);
    if let RemoteReply::Challenged { state, .. } = reply {
        assert!(Packet::read(&packet)?.get_all(STATE).flatten().take(VALUE_MAX).eq(&state_bytes(&state)));
    }
    Some(())
}
