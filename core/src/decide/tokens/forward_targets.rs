//! Keeps a forward token from following its target's serial to someone else's device.

use crate::context::view::TokenChange;
use crate::context::{Context, TokenIntent};
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decision::Refusal;
use crate::user::Serial;

/// Fails if a forward token's target is created again or gets a new owner, unless that is the forward token's own. It
/// makes no difference whether the forward token is disabled, or was removed and comes back by an undo.
pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Refusal> {
    let forwards = ForwardTokens::default();
    for TokenChange { serial, before, after } in cx.view.token_changes() {
        let Some(token) = after else { continue };
        if cx.intent == TokenIntent::Undo {
            if let Some((name, target)) = cx.view.forward_target(&token).filter(|_| before.is_none())
                && target.created_at > token.created_at
            {
                return Err(refusal(&serial, &name));
            }
        } else if cx.intent != TokenIntent::Move
            && before.is_none_or(|before| token.owner.is_some() && before.owner != token.owner)
            && let Some((name, _)) = forwards.to(cx, &serial).iter().find(|(_, own)| own.owner != token.owner)
        {
            return Err(refusal(name, &serial));
        }
    }
    Ok(())
}

fn refusal(forward: &Serial, target: &Serial) -> Refusal {
    Refusal::Conflict(format!(
        "the forward token {forward} would accept the OTPs of {target} for another user; remove it, and enroll it again \
         afterwards if that is meant"
    ))
}
