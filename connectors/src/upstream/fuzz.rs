//! Fuzz targets for the replies of OTP servers over HTTP.

use tessera_core::token::yubico_verdict;

use super::forward::http::is_rejection;
use super::yubico::inconclusive_error;
use crate::fuzz::{Target, json, utf8};

pub(crate) const TARGETS: &[Target] = &[
    Target {
        name: "forwarded_error",
        seeds: &[br#"{"result":{"status":false,"error":{"code":905}}}"#],
        check: forwarded_error,
    },
    Target {
        name: "yubico_reply",
        seeds: &[b"h=AAAAAAAAAAAAAAAAAAAAAAAAAAA=\r\notp=o\r\nnonce=n\r\nstatus=OK\r\n"],
        check: yubico_reply,
    },
];

/// The body of an HTTP error is passed on only if it reports a failure.
fn forwarded_error(input: &[u8]) -> Option<()> {
    is_rejection(utf8(input)?).then_some(())?;
    assert_eq!(json(input).and_then(|reply| reply.get("result")?.get("status")?.as_bool()), Some(false));
    Some(())
}

/// A reply without the right signature accepts no OTP, and cannot forge a line in the log.
fn yubico_reply(input: &[u8]) -> Option<()> {
    let body = utf8(input)?;
    assert_ne!(yubico_verdict(body, "o", "n", &"c2VjcmV0".into()), Some(true));
    let message = inconclusive_error("server", body).to_string();
    assert!(message.len() < 200 && !message.contains(char::is_control));
    Some(())
}
