//! Changes and removes existing tokens.

use crate::decide::prelude::*;
use crate::decide::protection::unfamiliar;
use crate::decide::usage::lockout;

/// Removes a token, its usage record and its challenges.
pub(crate) fn remove_token(cx: &mut Context<'_>, serial: &Serial) {
    cx.view.delete_members(&IndexKey::ChallengesOfToken(serial.clone()));
    cx.view.delete_existing(Key::Usage(serial.clone()));
    unfamiliar::clear(cx, serial);
    cx.view.delete(Key::Token(serial.clone()));
}

/// Applies `change` to a token and writes it back if the token was modified.
pub(crate) fn change_token(cx: &mut Context<'_>, serial: &Serial, change: impl FnOnce(&mut TokenV1)) {
    let Some(stored) = cx.view.token(serial) else { return };
    let mut token = TokenV1::clone(&stored);
    change(&mut token);
    if token != *stored {
        cx.view.put_token(serial, token);
    }
}

/// Resets a token's fail counter and lockout history.
pub(crate) fn clear_failures(cx: &mut Context<'_>, serial: &Serial) {
    unfamiliar::clear(cx, serial);
    let stored = cx.view.usage(serial);
    if lockout::has_failures(&stored) {
        let mut usage = UsageV1::clone(&stored);
        lockout::clear_lockout(&mut usage);
        cx.view.put_usage(serial, usage);
    }
}
