//! Checks for static password tokens and unknown owners.

use std::ops::ControlFlow;

use tessera_texts::Text;

use super::finding::{AffectedObject, Finding};
use crate::decide::person::departure::has_unknown_owner;
use crate::decide::person::factor::is_unverified;
use crate::decide::prelude::*;

/// Maximum number of serials listed in a finding.
const SERIALS_MAX: usize = 20;

#[derive(Default)]
pub(super) struct AffectedTokens {
    pub(super) count: usize,
    /// The first few serials. Empty if the caller may not list tokens.
    pub(super) serials: Vec<String>,
}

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
    let passwords = (passwords.count > 0).then(|| passwords.static_passwords());
    let suspended = (suspended.count > 0).then(|| suspended.unknown_owners());
    passwords.into_iter().chain(suspended).collect()
}

impl AffectedTokens {
    pub(super) fn static_passwords(&self) -> Finding {
        let problem = text!(doctor_assigned_spass_or_pw);
        let fix = text!(doctor_issue_replacement_tokens_then);
        self.finding("static_tokens", &problem, fix)
    }

    pub(super) fn unknown_owners(&self) -> Finding {
        let problem = text!(doctor_tokens_suspended_because_their);
        let fix = text!(doctor_find_each_owner_with);
        self.finding("token_owner_unknown", &problem, fix)
    }

    fn finding(&self, code: &'static str, problem: &Text, fix: Text) -> Finding {
        let Self { count, serials } = self;
        let total = text!(doctor_problem_count_in_total, problem, count);
        let (named, more) = (serials.join(", "), count.saturating_sub(serials.len()));
        let message = match (serials.is_empty(), more) {
            (true, _) => total.clone(),
            (false, 0) => text!(doctor_problem_named, problem, named),
            _ => text!(doctor_problem_named_and_more, problem, named, more),
        };
        let finding = Finding::warning(code, message, fix).about(AffectedObject::Token, serials);
        Finding { message_without_names: Some(total), ..finding }
    }
}
