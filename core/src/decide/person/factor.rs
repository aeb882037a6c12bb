//! Which tokens count as a second factor: those that do not await their setup. Disabled and locked ones do, or someone who
//! knows the password could lock the token and enroll another.

use crate::decide::prelude::*;
use crate::record::token_info::{LOST, REPLACED_METHODS};
use crate::record::{PAIRING_STATE_KEY, TokenHead, TokenInfo, UNVERIFIED_KEY, WAS_PAIRED_KEY};
use crate::state::stored_tokens;

/// Pairing state in which a token cannot be paired until it is enabled or unpaired. Types without pairing states get an
/// info key of this name.
pub(crate) const PAIRING_WITHDRAWN: &str = "pairing_withdrawn";

/// Returns true if an administrator has disabled the token before its device was paired.
pub(crate) fn is_withdrawn(token: &TokenV1) -> bool {
    !token.active
        && (token_info::text(&token.info, PAIRING_STATE_KEY) == Some(PAIRING_WITHDRAWN)
            || token.info.contains_key(PAIRING_WITHDRAWN))
}

pub(crate) fn has_completed_enrollment(token: &TokenV1) -> bool {
    token.token_type.rules().pending_state(&token.info).is_none() || token.info.contains_key(WAS_PAIRED_KEY)
}

/// Returns true for a paired push, QR or OCRA app that can log in, although only its first use completes the enrollment.
pub(crate) fn awaits_first_use(token: &TokenV1) -> bool {
    !has_completed_enrollment(token)
        && token.is_usable()
        && token.token_type.rules().has_paired_device(&token.info)
        && !TokenHead::from(token).info.is_unverified
}

/// Returns true for an invitation's placeholder, an unconfirmed token, and a device that was never paired.
pub(crate) fn awaits_setup(token: &TokenV1) -> bool {
    head_awaits_setup(&TokenHead::from(token), || !has_completed_enrollment(token))
}

/// [`awaits_setup`] for a scan of the stored tokens.
pub(crate) fn stored_awaits_setup(state: &dyn StateRead, serial: &str, token: &TokenHead<'_>) -> bool {
    head_awaits_setup(token, || {
        state.stored_token(&serial.into()).is_some_and(|token| !has_completed_enrollment(&token))
    })
}

/// Decoding a whole token is slow, so the common cases are ruled out first.
fn head_awaits_setup(token: &TokenHead<'_>, lacks_device: impl FnOnce() -> bool) -> bool {
    token.info.is_unverified
        || (!token.active && !matches!(token.token_type, TokenType::Hmac | TokenType::Totp) && lacks_device())
}

pub(crate) fn is_factor(token: &TokenV1) -> bool {
    token.owner.is_some() && !is_unverified(&token.info) && has_completed_enrollment(token)
}

/// Returns an account's tokens in all realms, except those whose enrollment awaits verification.
pub(crate) fn confirmed_tokens(cx: &mut Context<'_>, owner: &Owner) -> Vec<(Serial, Arc<TokenV1>)> {
    cx.view.owned_tokens(owner).filter(|(_, token)| !is_unverified(&token.info)).collect()
}

/// Returns the second factors that these accounts had before this request. Records no precondition.
pub(crate) fn stored_factors(cx: &Context<'_>, accounts: Vec<Owner>) -> BTreeMap<Serial, Arc<TokenV1>> {
    let state = cx.view.untracked_state();
    let owned = |account| stored_tokens(state, state.index(&IndexKey::TokensOfOwner(account)).1);
    accounts.into_iter().flat_map(owned).filter(|(_, token)| is_factor(token)).collect()
}

/// Returns true if the token is disabled because no OTP has shown that a device has its key.
pub(crate) fn is_unverified(info: &TokenInfo) -> bool {
    info.contains_key(UNVERIFIED_KEY)
}

/// The value of [`UNVERIFIED_KEY`] once an administrator has stopped the setup.
pub(crate) const CANCELLED: &str = "cancelled";

/// Returns true if a valid OTP would activate the token.
pub(crate) fn awaits_first_code(info: &TokenInfo) -> bool {
    is_unverified(info) && token_info::text(info, UNVERIFIED_KEY) != Some(CANCELLED)
}

pub(crate) fn is_lost(token: &TokenV1) -> bool {
    !token.active && token.info.contains_key(LOST)
}

/// Returns the methods that a temporary replacement counts as. Other tokens have none.
pub(crate) fn replaced_methods(token: &TokenV1) -> Vec<TokenType> {
    let Some(names) = token_info::text(&token.info, REPLACED_METHODS) else { return Vec::new() };
    TokenType::ALL
        .iter()
        .copied()
        .filter(|method| names.split(' ').any(|name| name == method.name()))
        .collect()
}
