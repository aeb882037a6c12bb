//! Invalidates the OTPs that may have been used after a backup was taken, or after a node lost contact.

use crate::decide::login::passkey;
use crate::decide::prelude::*;
use crate::decide::stored::tokens::change_token;
use crate::record::token_info::REPLACED_METHODS;
use crate::record::{OtpSkipV1, UndoEntryV1, UsedOtpsV1};
use crate::time::validity_date::format_validity;
use crate::token::{RestoreWindow, skipped_otps};

/// Counts the tokens whose OTPs were skipped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SkipSummary {
    pub advanced: u64,
    /// Tokens that accept no OTP, and whose counters could not be advanced.
    pub unusable: u64,
    /// Lists of recovery codes, which are now used up.
    pub code_lists: u64,
}

/// Skips `counters` OTPs and all past time steps of each token. That includes removed tokens and archived keys, which
/// may have been restored or enrolled again. Recovery codes and temporary passwords end unless `counters` is 0.
pub(super) fn skip(cx: &mut Context<'_>, counters: u64) -> SkipSummary {
    let applies = |token: &TokenV1| counters > 0 || token.token_type != TokenType::Tan;
    cx.intent = Intent::Restore;
    // Nothing runs concurrently, so the many reads need not be recorded as preconditions.
    let (state, configuration) = (cx.view.untracked_state(), cx.view.configuration());
    let window = RestoreWindow { counters, now: cx.facts.now, settings: &configuration.settings };
    let mut summary = SkipSummary::default();
    for (key, record) in state.records(Key::first()) {
        match (&key, &record) {
            (Key::Token(serial), Record::Token(token)) if counters > 0 && is_temporary_password(token) => {
                // Its last logins may have been used. The date names the last valid minute.
                let end = format_validity(UnixMillis::from_seconds(window.now.seconds().saturating_sub(60)));
                change_token(cx, serial, |token| {
                    token_info::set_text(&mut token.info, "validity_period_end", &end);
                });
            }
            (Key::Token(serial), Record::Token(token)) if applies(token) => {
                let mut usage = UsageV1::clone(&state.usage(serial));
                if skipped_otps::skip(token, &mut usage, window).is_ok() {
                    summary.advanced += 1;
                    summary.code_lists += u64::from(token.token_type == TokenType::Tan);
                    cx.view.put_usage(serial, usage);
                } else {
                    summary.unusable += 1;
                }
            }
            (_, Record::Undo(entry)) if entry.action.keeps_seed() && applies(&entry.token) => {
                let mut entry = UndoEntryV1::clone(entry);
                match skipped_otps::skip(&entry.token, &mut entry.usage, window) {
                    Ok(()) => cx.view.put(key, Record::Undo(Arc::new(entry))),
                    Err(_) => cx.view.delete(key),
                }
            }
            (_, Record::UsedOtps(used)) => {
                let counters = counters.saturating_add(used.pending_skip.map_or(0, |skip| skip.counters));
                let pending_skip = Some(OtpSkipV1 { counters, until: window.now });
                cx.view.put(key, Record::UsedOtps(UsedOtpsV1 { pending_skip, ..*used }));
            }
            _ => {}
        }
    }
    passkey::revoke_challenges(cx);
    cx.note(&format!("{} counters advanced by {counters}", summary.advanced));
    summary
}

fn is_temporary_password(token: &TokenV1) -> bool {
    token.token_type == TokenType::Pw && token.info.contains_key(REPLACED_METHODS)
}
