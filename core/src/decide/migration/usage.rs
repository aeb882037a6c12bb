//! Merges the login state of a token that has been used on both servers.

use super::draft::ConvertedToken;
use crate::decide::usage::lockout;
use crate::record::{TokenType, TokenV1, UsageV1, token_info};

/// Advances `usage`, which belongs to `token`, past all logins that the old server has seen.
pub(super) fn advance(usage: &mut UsageV1, token: &TokenV1, source: &ConvertedToken) {
    let counter = rescale_counter(source.usage.next_counter, &source.token, token);
    let source = &source.usage;
    // The server that saw the latest OTP has the better estimate of the clock drift.
    if counter > usage.next_counter {
        (usage.next_counter, usage.time_shift, usage.auto_resync) = (counter, source.time_shift, None);
    }
    usage.count_auth = usage.count_auth.max(source.count_auth);
    usage.count_auth_success = usage.count_auth_success.max(source.count_auth_success);
    usage.last_match_at = usage.last_match_at.max(source.last_match_at);
    usage.last_success_at = usage.last_success_at.max(source.last_success_at);
}

/// Applies a change in the old server's fail counter from `before` to `now`. An unchanged counter does not undo a reset
/// in Tessera, and a reset on the old server does not erase failures that Tessera has counted.
pub(super) fn sync_fail_count(usage: &mut UsageV1, before: u32, now: u32) {
    if now > before {
        usage.fail_count = usage.fail_count.max(now);
    } else if now < before && usage.fail_count == before {
        lockout::clear_lockout(usage);
        usage.fail_count = now;
    }
}

/// Converts a TOTP counter between two versions of a token, whose time steps may differ.
pub(super) fn rescale_counter(counter: u64, from: &TokenV1, to: &TokenV1) -> u64 {
    let step = |token: &TokenV1| token_info::limit(&token.info, "timeStep").ok().flatten();
    match (step(from), step(to)) {
        (Some(old), Some(new)) if to.token_type == TokenType::Totp && old != new => {
            counter.saturating_mul(old).div_ceil(new)
        }
        _ => counter,
    }
}
