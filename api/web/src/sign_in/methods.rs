//! Selects the second factors that a page offers.

use tessera_core::decide::selfservice::account::OwnToken;
use tessera_core::decide::usage::limits::UnusableReason;
use tessera_core::record::SessionStage;

use super::view::MfaStep;
use crate::flow::Flow;
use crate::prelude::*;
use crate::selfservice::context::PortalContext;
use crate::selfservice::form_error::FormError;
use crate::selfservice::second_factor::{self, FactorForm, FactorInput, OpenChallenge, can_drift};

pub(super) fn has_method(portal: &PortalContext) -> bool {
    portal.account.is_verified_upstream || !usable_methods(portal).is_empty()
}

/// Selects the methods to offer. Their forms are sent to `address`.
pub(super) fn mfa_step<'a>(
    call: &Call,
    portal: &'a PortalContext,
    address: &'a str,
    challenge: Option<OpenChallenge>,
    error: Option<FormError>,
) -> MfaStep<'a> {
    let mut tokens = usable_methods(portal);
    let serial =
        call.params.non_empty("serial").or(challenge.as_ref().and_then(|open| open.serial.as_deref()));
    // A button opens the challenge, unless that takes a PIN.
    let needs_button = |token: &OwnToken| token.needs_challenge() && !token.needs_pin;
    let chosen = (tokens.iter().copied().find(|token| Some(token.row.serial.as_str()) == serial))
        .filter(|token| challenge.is_some() || !needs_button(token));
    let preferred = tokens.first().copied().filter(|token| chosen.is_none() && needs_button(token));
    // A single input field accepts codes from any of the user's apps and hardware tokens.
    let mut code_tokens: Vec<&OwnToken> = tokens.iter().copied().filter(|token| can_drift(token)).collect();
    if chosen.is_some() || code_tokens.is_empty() {
        code_tokens =
            chosen.or(tokens.first().copied().filter(|_| preferred.is_none())).into_iter().collect();
    }
    let generic_form = |factor_input| FactorForm {
        address: String::new(),
        serial: String::new(),
        transaction: String::new(),
        name: String::new(),
        input: factor_input,
        pin: None,
        error: None,
        completes_enrollment: false,
    };
    let form = match code_tokens.as_slice() {
        [] => portal.account.is_verified_upstream.then(|| generic_form(FactorInput::Text)),
        [only] => Some(portal.factor_form(call, only, challenge, None)),
        several if several.iter().any(|token| token.needs_pin) => {
            Some(generic_form(FactorInput::with_pin(call)))
        }
        several => Some(generic_form(FactorInput::Code(second_factor::common_otp_length(several)))),
    };
    tokens.retain(|token| {
        !code_tokens.iter().chain(&preferred).any(|listed| listed.row.serial == token.row.serial)
    });
    let is_about_pin = form.as_ref().is_some_and(|form| form.input.asks_for_pin());
    let is_recovery_code = matches!(code_tokens.as_slice(), [only] if only.codes_left.is_some());
    let error = match error {
        Some(FormError::WrongCode) if is_about_pin => {
            Some(FormError::Message(msg::portal_incorrect_pin_or_code))
        }
        Some(FormError::WrongCode) if is_recovery_code => {
            Some(FormError::Message(msg::portal_recovery_code_incorrect_or))
        }
        other => other,
    };
    MfaStep {
        name: portal.name(),
        is_step_up: portal.account.stage == SessionStage::Complete || matches!(portal.flow, Flow::Setup(_)),
        has_invitation: portal.account.has_invitation,
        minutes_locked: minutes_locked(call, portal),
        address,
        preferred_token: preferred.map(|token| portal.token_card(call, token)),
        factor_form: form.map(|form| FactorForm { address: address.to_owned(), ..form }),
        other_tokens: tokens.iter().map(|token| portal.token_card(call, token)).collect(),
        error,
    }
}

fn minutes_locked(call: &Call, portal: &PortalContext) -> Option<u64> {
    let tokens = portal.account.second_factors.iter();
    let locked = tokens.filter(|token| token.unusable_reason == Some(UnusableReason::Locked));
    let end = locked.filter_map(|token| token.row.locked_until).min()?;
    Some(end.seconds().saturating_sub(call.shared.node.store().now().seconds()).div_ceil(60).max(1))
}

/// Returns the usable methods, most recently used first and recovery codes last. All passkeys share a single entry.
fn usable_methods(portal: &PortalContext) -> Vec<&OwnToken> {
    let mut has_passkey = false;
    let mut tokens: Vec<&OwnToken> = portal
        .account
        .second_factors
        .iter()
        .filter(|token| token.is_usable() && !portal.account.is_verified_upstream)
        .collect();
    tokens.sort_by_key(|token| {
        (
            token.codes_left.is_some(),
            std::cmp::Reverse(token.row.last_success_at),
            token.effective_type != TokenType::Fido2,
        )
    });
    // Browsers no longer support the U2F API.
    tokens.retain(|token| {
        token.effective_type != TokenType::U2f
            && (token.effective_type != TokenType::Fido2 || !std::mem::replace(&mut has_passkey, true))
    });
    tokens
}
