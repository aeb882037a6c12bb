//! Fuzz targets for SMTP replies.

use super::reply::{Stage, concern_of};
use crate::fuzz::{Target, utf8};
use crate::message::Concern;

pub(crate) const TARGETS: &[Target] = &[Target {
    name: "smtp_reply",
    seeds: &[
        b"5.1.1 <a@example.com>: Recipient address rejected",
        b"4.2.2 STOREDRV.Submission.Exception:SendAsDenied",
    ],
    check: smtp_reply,
}];

/// Only an enhanced status code (RFC 3463) can blame the recipient, and not before the recipient was named.
fn smtp_reply(input: &[u8]) -> Option<()> {
    let text = utf8(input)?;
    assert_eq!(concern_of(Stage::Sender, Some(550), text), Concern::Account);
    if concern_of(Stage::Recipient, Some(550), text) == Concern::Recipient {
        assert!(["4.", "5."].iter().any(|class| text.trim_start().starts_with(class)));
    }
    Some(())
}
