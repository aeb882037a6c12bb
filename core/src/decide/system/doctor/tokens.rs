//! Checks for static password tokens, unknown owners and pairings that never expire.

use std::ops::ControlFlow;

use super::finding::{AffectedTokens, Finding};
use crate::decide::person::departure::has_unknown_owner;
use crate::decide::tokens::verify_enrollment::is_unverified;
use crate::record::{Key, PAIRING_STATE_KEY, Record, TokenInfo, TokenType, TokenV1, token_info};
use crate::state::StateRead;
use crate::token::phone::pairing::PAIRING_EXPIRY_KEY;
use crate::token::push;

/// Maximum number of serials listed in a finding.
const SERIALS_MAX: usize = 20;

const fn is_static(token_type: TokenType) -> bool {
    matches!(token_type, TokenType::Pw | TokenType::Spass)
}

/// Returns true if a token is enabled, fully enrolled and not a static password.
pub(crate) fn is_second_factor(token: &TokenV1) -> bool {
    token.active
        && !is_static(token.token_type)
        && !is_unverified(&token.info)
        && token.token_type.rules().pending_state(&token.info).is_none()
}

/// Returns true if a `qr` or `push` token is waiting to be paired with LinOTP's app and has no pairing deadline.
fn pairing_never_expires(info: &TokenInfo) -> bool {
    matches!(token_info::text(info, PAIRING_STATE_KEY), Some("pairing_url_sent" | "unpaired"))
        && !push::uses_privacyidea_app(info)
        && !info.contains_key(PAIRING_EXPIRY_KEY)
}

/// Scans all tokens. `include_serials` must be false unless the caller may list tokens, because the serial is the only
/// secret that protects such a pairing.
#[must_use]
pub fn check_tokens(state: &dyn StateRead, include_serials: bool) -> Vec<Finding> {
    let (mut pairings, mut passwords) = (AffectedTokens::default(), AffectedTokens::default());
    let mut suspended = AffectedTokens::default();
    let add = |tokens: &mut AffectedTokens, serial: &str| {
        tokens.count += 1;
        if include_serials && tokens.serials.len() < SERIALS_MAX {
            tokens.serials.push(serial.into());
        }
    };
    state.tokens("", &mut |serial, _, head, _| {
        // Skip static passwords that expire, such as the temporary replacements for lost tokens.
        if is_static(head.token_type)
            && head.active
            && head.owner.is_some()
            && head.info.validity_end.is_none()
        {
            add(&mut passwords, serial);
        }
        if has_unknown_owner(state, &serial.into()) {
            add(&mut suspended, serial);
        }
        if matches!(head.token_type, TokenType::Qr | TokenType::Push)
            && let Some(Record::Token(token)) =
                state.record(&Key::Token(serial.into())).map(|slot| slot.record)
            && pairing_never_expires(&token.info)
        {
            add(&mut pairings, serial);
        }
        ControlFlow::Continue(())
    });
    let pairings = (pairings.count > 0).then_some(Finding::UnlimitedPairing(pairings));
    let passwords = (passwords.count > 0).then_some(Finding::StaticTokens(passwords));
    let suspended = (suspended.count > 0).then_some(Finding::UnknownOwners(suspended));
    pairings.into_iter().chain(passwords).chain(suspended).collect()
}
