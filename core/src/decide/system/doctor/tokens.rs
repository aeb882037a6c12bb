//! Checks for static password tokens and unknown owners.

use std::ops::ControlFlow;

use super::finding::{AffectedTokens, Finding};
use crate::decide::person::departure::has_unknown_owner;
use crate::decide::tokens::verify_enrollment::is_unverified;
use crate::record::{TokenType, TokenV1};
use crate::state::StateRead;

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

/// Scans all tokens. `include_serials` must be false unless the caller may list tokens.
#[must_use]
pub fn check_tokens(state: &dyn StateRead, include_serials: bool) -> Vec<Finding> {
    let (mut passwords, mut suspended) = (AffectedTokens::default(), AffectedTokens::default());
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
        ControlFlow::Continue(())
    });
    let passwords = (passwords.count > 0).then_some(Finding::StaticTokens(passwords));
    let suspended = (suspended.count > 0).then_some(Finding::UnknownOwners(suspended));
    passwords.into_iter().chain(suspended).collect()
}
