//! Classifies a mail server's errors.

use std::error::Error as _;

use lettre::transport::smtp::Error;

use crate::message::{Concern, ProviderError, rejection};

/// Exchange Online reports these with codes that other servers use for the recipient, so only the name identifies them.
const EXCHANGE_SENDER_EXCEPTIONS: [&str; 3] =
    ["QuotaExceededException", "SendAsDenied", "OutboundSpamException"];
/// Postfix reports these after RCPT, with codes that do not identify the sender.
const POSTFIX_SENDER_REASONS: [&str; 2] = ["Sender address rejected", "Helo command rejected"];
/// The server requires authentication (RFC 4954, section 6) or TLS (RFC 3207, section 4).
const AUTHENTICATION_REQUIRED: u16 = 530;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// Up to and including MAIL, when the server does not know the recipient yet.
    Sender,
    Recipient,
    Message,
}

/// Classifies an error from before the recipient is named.
pub(super) fn classify_error(error: Error) -> ProviderError {
    classify_at(Stage::Sender, error)
}

/// 4xx is temporary and 5xx is final (RFC 5321, section 4.2.1).
pub(super) fn classify_at(stage: Stage, error: Error) -> ProviderError {
    let text = error.source().map(ToString::to_string).unwrap_or_default();
    let concern = concern_of(stage, error.status().map(u16::from), &text);
    if error.is_transient() {
        // A server whose DNS or directory is down defers every recipient with a code about the address.
        let concern = concern.min(Concern::Unclear);
        ProviderError::Temporary { problem: error.to_string(), concern, retry_after: None }
    } else if error.is_permanent() || error.is_client() {
        rejection(concern, error)
    } else {
        ProviderError::Unavailable(error.to_string())
    }
}

/// The stage alone is not enough: Postfix rejects a sender only after RCPT, and Exchange Online after the message.
///
/// A denied relay stays unclear. It may affect only external recipients, and one of them must not stop a job.
pub(super) fn concern_of(stage: Stage, code: Option<u16>, text: &str) -> Concern {
    let is_exchange_sender = text.contains("STOREDRV.Submission")
        && EXCHANGE_SENDER_EXCEPTIONS.iter().any(|name| text.contains(name));
    // Skips the quoted address, which a user may have chosen.
    let reason = text.rsplit_once('>').map_or(text, |(_, reason)| reason);
    let is_postfix_sender = POSTFIX_SENDER_REASONS.iter().any(|known| reason.contains(known));
    if stage == Stage::Sender
        || code == Some(AUTHENTICATION_REQUIRED)
        || is_exchange_sender
        || is_postfix_sender
    {
        return Concern::Account;
    }
    match enhanced_status(text) {
        // RFC 3463: the sender's address; a full, closed or congested system. Gmail reports its daily limit as 5.4.5.
        Some((1, 7 | 8) | (3, 1 | 2) | (4, 5)) => Concern::Account,
        // Exchange Online: the sender or tenant is over a limit, throttled, not authorized or blocked.
        Some((1, 90) | (2, 251..=255) | (7, 57 | 60 | 232 | 233 | 705 | 708 | 750)) => Concern::Account,
        Some((1, 1..=4 | 6 | 10)) => Concern::Recipient,
        // A disabled or full mailbox.
        Some((2, 1 | 2)) if stage == Stage::Recipient => Concern::Recipient,
        // An address that Exchange Online's directory lacks. A denied relay has the same code.
        Some((4, 1)) if reason.contains("Recipient address rejected") => Concern::Recipient,
        _ => Concern::Unclear,
    }
}

/// Returns the subject and detail of a leading status code such as `5.1.1` (RFC 2034, section 4).
fn enhanced_status(text: &str) -> Option<(u16, u16)> {
    let code = text.split_whitespace().next()?;
    let (subject, detail) = code.strip_prefix(['4', '5'])?.strip_prefix('.')?.split_once('.')?;
    Some((subject.parse().ok()?, detail.parse().ok()?))
}
