//! Disables or deletes an expired or used-up token when a login is attempted with it.

use crate::context::Context;
use crate::decide::directory::user::KnownUser;
use crate::decide::policy_lookup::is_on;
use crate::decide::stored::tokens::{change_token, remove_token};
use crate::decide::token_holder::applies_to_token;
use crate::decide::usage::limits::UnusableReason;
use crate::decision::Stop;
use crate::policy::catalogue::authentication::{
    DELETE_ON_AUTHENTICATION_EXCEED, DISABLE_ON_AUTHENTICATION_EXCEED,
};
use crate::record::TokenV1;
use crate::user::Serial;

/// Disables or deletes an exhausted token if a policy requires it; deletion takes precedence. Returns true if the token
/// was deleted. The token is rejected either way.
pub(crate) fn retire(
    cx: &mut Context<'_>,
    user: Option<&KnownUser>,
    serial: &Serial,
    token: &TokenV1,
    reason: UnusableReason,
) -> Result<bool, Stop> {
    match reason {
        UnusableReason::CountExceeded | UnusableReason::SuccessCountExceeded | UnusableReason::Expired => {}
        UnusableReason::RealmMismatch
        | UnusableReason::Inactive
        | UnusableReason::Locked
        | UnusableReason::OutOfScope
        | UnusableReason::NotYetValid => return Ok(false),
    }
    if applies_to_token(cx, is_on, &DELETE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was deleted"));
        remove_token(cx, serial);
        return Ok(true);
    }
    if applies_to_token(cx, is_on, &DISABLE_ON_AUTHENTICATION_EXCEED, user, token)? {
        cx.note(&format!("token {serial} was disabled"));
        change_token(cx, serial, |token| token.active = false);
    }
    Ok(false)
}
