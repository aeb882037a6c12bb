//! Keeps a forward token from following its target's serial to someone else's device.

use std::collections::BTreeMap;

use super::revocation::forwarding_tokens;
use crate::context::view::TokenChange;
use crate::context::{Context, TokenIntent};
use crate::decision::Refusal;

/// Fails if the target of an enabled forward token is created again, or gets an owner other than that token's.
pub(crate) fn check_writes(cx: &mut Context<'_>) -> Result<(), Refusal> {
    if matches!(cx.intent, TokenIntent::Undo | TokenIntent::Move) {
        return Ok(());
    }
    let new_owner = |TokenChange { serial, before, after }| {
        let owner = after?.owner.clone();
        before.is_none_or(|before| owner.is_some() && before.owner != owner).then_some((serial, owner))
    };
    let owners: BTreeMap<_, _> = cx.view.token_changes().into_iter().filter_map(new_owner).collect();
    for (serial, _) in forwarding_tokens(cx, &owners.keys().cloned().collect()) {
        // The request may have changed the forward token too.
        if let Some(token) = cx.view.token(&serial).filter(|token| token.active)
            && let Some((target, _)) = cx.view.forward_target(&token)
            && owners.get(&target).is_some_and(|owner| *owner != token.owner)
        {
            return Err(Refusal::Conflict(format!(
                "the forward token {serial} would accept the OTPs of {target} for another user, so disable or remove it first"
            )));
        }
    }
    Ok(())
}
