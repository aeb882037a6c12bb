//! OTPs that a restore or recovery skipped, because they may have been used.
//!
//! A counter-based device still shows them, and its owner has to step through them. That must not lock the token.

use super::{Attempt, RestoreWindow, TokenError, Verification};
use crate::record::{TokenType, TokenV1, UsageV1, token_info};

/// The usage info key for the first skipped counter. The next accepted OTP removes it.
pub(crate) const INFO_KEY: &str = "skipped.from";
const SEARCH_COUNTERS_MAX: u32 = 1000;

/// Invalidates the OTPs in `window`.
pub(crate) fn skip(
    token: &TokenV1,
    usage: &mut UsageV1,
    window: RestoreWindow<'_>,
) -> Result<(), TokenError> {
    let first = first_skipped(usage).unwrap_or(usage.next_counter);
    token.token_type.rules().invalidate_after_restore(token, usage, window)?;
    if first < usage.next_counter
        && matches!(token.token_type, TokenType::Hmac | TokenType::Yubikey | TokenType::Ocra2)
    {
        token_info::set_number(&mut usage.info, INFO_KEY, first);
    }
    Ok(())
}

pub(crate) fn first_skipped(usage: &UsageV1) -> Option<u64> {
    token_info::number::<u64>(&usage.info, INFO_KEY).filter(|first| *first < usage.next_counter)
}

/// Returns true if a rejected OTP was skipped, or is the last one that was accepted before that.
pub(crate) fn contains(attempt: &Attempt<'_>) -> Result<bool, TokenError> {
    let Some(first) = first_skipped(attempt.usage) else { return Ok(false) };
    let usage = UsageV1 { next_counter: first.saturating_sub(1), auto_resync: None, ..attempt.usage.clone() };
    let count = u32::try_from(attempt.usage.next_counter - usage.next_counter).unwrap_or(u32::MAX);
    let token =
        TokenV1 { count_window: count.min(SEARCH_COUNTERS_MAX), sync_window: 0, ..attempt.token.clone() };
    let result = token.token_type.rules().verify(&Attempt { token: &token, usage: &usage, ..*attempt })?;
    Ok(matches!(result, Verification::Accepted(proof) if proof.counter < attempt.usage.next_counter))
}
