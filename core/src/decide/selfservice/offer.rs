//! Whether an application's sign-in page has a second factor to offer.

use super::session::{is_verified_upstream, second_factors};
use crate::decide::directory::user::KnownUser;
use crate::decide::login::grant::{lasting_objection, upstream_objection};
use crate::decide::login::without_pin::effective_token;
use crate::decide::prelude::*;
use crate::decide::usage::limits::{UsageContext, find_unusable_reason};
use crate::token::LoginModes;

/// Returns the reason if no code that the other server accepts would count at the login's application.
pub(super) fn forwarding_obstacle(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<Option<FailureReason>, Stop> {
    let Some(reason) = upstream_objection(cx, user, None)? else { return Ok(None) };
    for (serial, token) in second_factors(cx, user)? {
        let modes = effective_token(cx, &token).token_type.rules().profile().modes;
        if modes != LoginModes::Challenge && upstream_objection(cx, user, Some(&serial))?.is_none() {
            return Ok(None);
        }
    }
    Ok(Some(reason))
}

/// Returns the reason if the user has no second factor that can succeed at the login's application.
pub(super) fn obstacle(cx: &mut Context<'_>, user: &KnownUser) -> Result<Option<FailureReason>, Stop> {
    let mut fallback = FailureReason::UserHasNoToken;
    if is_verified_upstream(cx, user)? {
        let Some(reason) = forwarding_obstacle(cx, user)? else { return Ok(None) };
        fallback = reason;
    }
    let (mut exhausted, mut excluded) = (None, None);
    for (serial, token) in second_factors(cx, user)? {
        match lasting_objection(cx, user, &serial)? {
            Some(reason) if token.active => excluded = Some(reason),
            Some(reason) => fallback = reason,
            None => {
                let usage = cx.view.usage(&serial);
                let context = UsageContext { now: cx.facts.now, realm: None, entry: EntryPoint::Oidc };
                exhausted = match find_unusable_reason(&token, &usage, context) {
                    Ok(None) if token.token_type.rules().codes_left(&usage) != Some(0) => return Ok(None),
                    Ok(None) => Some(FailureReason::TokenUseLimit),
                    Ok(Some(unusable)) => unusable.reason(),
                    Err(_) => Some(FailureReason::TokenDisabled),
                };
            }
        }
    }
    // The token that comes closest to working tells the help desk what to fix.
    Ok(Some(exhausted.or(excluded).unwrap_or(fallback)))
}
