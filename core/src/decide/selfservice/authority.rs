//! No credential is stronger than the proof that issued it: checks a session's token writes by their effect.

use crate::configuration::application::{Application, is_second_factor};
use crate::context::Context;
use crate::context::view::TokenChange;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::without_pin::effective_token;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::rights::reach::Reach;
use crate::decide::rights::token_effects::{affected_realms, forwarded_reach};
use crate::decide::tokens::trust::{confirmed_tokens, is_factor};
use crate::decision::{Refusal, Stop};
use crate::record::{Key, ShownFactorV1, TokenType, TokenV1};

/// Fails if a write changes who can log in where `factor` gives no access.
pub(super) fn check_writes(
    cx: &mut Context<'_>,
    user: &KnownUser,
    factor: &ShownFactorV1,
) -> Result<(), Stop> {
    let (configuration, forwards) = (cx.view.configuration(), ForwardTokens::default());
    for change in cx.view.token_changes() {
        let TokenChange { serial, before, after } = &change;
        let affected = affected_realms(cx, &forwards, serial, before.as_deref(), after.as_deref());
        if affected == Reach::NOWHERE {
            continue;
        }
        let mut opened = Reach::of_realms(&factor.realms).union(Reach::Realms([user.realm.clone()].into()));
        if let Some(shown) = &factor.serial {
            opened = opened.union(forwarded_reach(cx, &forwards, shown));
        }
        if !opened.includes(&affected) {
            return Err(refusal(&format!("a token that is valid in all realms of token {serial}")));
        }
        for application in configuration.applications.values() {
            if affected.contains(&application.record.realm)
                && !factor.methods.iter().any(|method| application.allows_method(*method))
                && opens_without_proof(cx, user, factor, application, &change)
            {
                return Err(refusal(&format!("a method that application {} accepts", application.name)));
            }
        }
    }
    Ok(())
}

fn refusal(needed: &str) -> Stop {
    Refusal::OtherFactorRequired(needed.to_owned()).into()
}

/// Returns true if the change would lead into an application that refuses `factor`.
///
/// One real second factor may add another, or nobody could get their first passkey.
fn opens_without_proof(
    cx: &mut Context<'_>,
    user: &KnownUser,
    factor: &ShownFactorV1,
    application: &Application,
    TokenChange { before, after, .. }: &TokenChange,
) -> bool {
    let Some(token) = after.as_ref().or(before.as_ref()) else { return false };
    if !application.allows_method(effective_token(cx, token).token_type) {
        return false;
    }
    let is_password = !factor.methods.is_empty() && !factor.methods.iter().copied().any(is_second_factor);
    let is_gained = after.as_ref().is_some_and(|after| after.owner.is_some())
        && !is_only_new_pin(before.as_deref(), token);
    if is_password && !factor.is_temporary && is_gained {
        return true;
    }
    // Removing the passkey counts too, or the next one would pass as the first.
    application.demands_passkeys()
        && (after.is_none() || !is_only_new_pin(before.as_deref(), token))
        && has_passkey(cx, user, application)
}

fn is_only_new_pin(before: Option<&TokenV1>, after: &TokenV1) -> bool {
    before.is_some_and(|before| *before == TokenV1 { pin: before.pin.clone(), ..after.clone() })
}

/// Looks at the tokens from before the request. Disabled ones count, because a password is enough to disable them.
fn has_passkey(cx: &mut Context<'_>, user: &KnownUser, application: &Application) -> bool {
    let mut tokens: Vec<_> = cx.view.token_changes().into_iter().filter_map(|change| change.before).collect();
    for (serial, token) in user.owners().flat_map(|owner| confirmed_tokens(cx, owner)).collect::<Vec<_>>() {
        tokens.extend((!cx.view.is_written(&Key::Token(serial))).then_some(token));
    }
    tokens.iter().any(|token| {
        token.token_type == TokenType::Fido2
            && is_factor(token)
            && Reach::of(token).contains(&application.record.realm)
    })
}
