//! Keeps a forward token from following its target's serial to someone else's device.

use crate::context::view::TokenChange;
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::ForwardTokens;

/// Fails if a forward token's target is created again or gets a new owner, unless that is the forward token's own. It
/// makes no difference whether the forward token is disabled. A removed one guards nothing, so no undo restores it.
pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Refusal> {
    if matches!(cx.intent, Intent::Undo | Intent::Move | Intent::ResolverReplacement) {
        return Ok(());
    }
    let forwards = ForwardTokens::default();
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let Some(token) = after else { continue };
        if before.is_none_or(|before| token.owner.is_some() && before.owner != token.owner)
            && let Some((forward, _)) = forwards
                .to(cx, &serial)
                .iter()
                .find(|(_, own)| token.owner.is_none() || own.owner != token.owner)
        {
            return Err(Refusal::Conflict(text!(error_forward_token_forward_would, forward, serial)));
        }
    }
    Ok(())
}
