//! The one definition of an enrolled user: the owner of a token that does not await its setup.

use crate::record::{Key, PAIRING_STATE_KEY, Record, TokenHead, TokenType, TokenV1, token_info};
use crate::state::StateRead;
use crate::token::phone::WAS_PAIRED_KEY;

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
        let record = state.record(&Key::Token(serial.into())).map(|slot| slot.record);
        matches!(record, Some(Record::Token(token)) if !has_completed_enrollment(&token))
    })
}

/// Decoding a whole token is slow, so the common cases are ruled out first.
fn head_awaits_setup(token: &TokenHead<'_>, lacks_device: impl FnOnce() -> bool) -> bool {
    token.info.is_unverified
        || (!token.active && !matches!(token.token_type, TokenType::Hmac | TokenType::Totp) && lacks_device())
}
