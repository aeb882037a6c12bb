//! Fuzz targets for SMPP.

use futures::FutureExt as _;

use super::session::{as_response, read};
use crate::fuzz::Target;

pub(crate) const TARGETS: &[Target] = &[Target {
    name: "smpp_pdu",
    seeds: &[
        b"\x00\x00\x00\x13\x80\x00\x00\x04\x00\x00\x00\x00\x00\x00\x00\x02id\x00",
        b"\x00\x00\x00\x10\x80\x00\x00\x00\x00\x00\x00\x03\x00\x00\x00\x02\x00\x00\x00\x10\x00\x00\x00\
              \x15\x00\x00\x00\x00\x00\x00\x00\x07",
    ],
    check: smpp_pdu,
}];

/// Exactly one PDU is consumed, and only a response with status 0 is a success (SMPP 3.4, section 3.2).
fn smpp_pdu(input: &[u8]) -> Option<()> {
    let mut rest = input;
    let header = read(&mut rest).now_or_never()?.ok()?;
    let (command, status, sequence) = header;
    let length = u32::try_from(input.len() - rest.len()).ok()?;
    assert!(input.starts_with([length, command, status, sequence].map(u32::to_be_bytes).as_flattened()));
    assert_eq!(as_response(header) == Some((sequence, 0)), command > 0x8000_0000 && status == 0);
    Some(())
}
