//! No credential is stronger than the proof that issued it: checks a session's token writes by their effect.

use crate::configuration::application::{Application, is_second_factor};
use crate::context::view::TokenChange;
use crate::decide::directory::user::KnownUser;
use crate::decide::login::without_pin::effective_token;
use crate::decide::person::factor::{confirmed_tokens, is_factor};
use crate::decide::prelude::*;
use crate::decide::rights::device_routes::ForwardTokens;
use crate::decide::rights::reach::Reach;
use crate::decide::rights::token_effects::{affected_realms, forwarded_reach};
use crate::record::ShownFactorV1;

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
        require_realms(cx, &forwards, factor, serial, &affected)?;
        for application in configuration.applications.values().filter(|one| !one.record.is_linotp()) {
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

/// Unlocking a token allows more guesses wherever it is valid.
pub(super) fn check_unlock(
    cx: &mut Context<'_>,
    factor: &ShownFactorV1,
    (serial, token): (&Serial, &TokenV1),
) -> Result<(), Stop> {
    require_realms(cx, &ForwardTokens::default(), factor, serial, &Reach::of(token))
}

fn require_realms(
    cx: &mut Context<'_>,
    forwards: &ForwardTokens,
    factor: &ShownFactorV1,
    serial: &Serial,
    affected: &Reach,
) -> Result<(), Stop> {
    let mut opened = Reach::of_realms(&factor.realms);
    // Tokens that forward to the shown one must not keep its holder from replacing it.
    if factor.serial.as_ref() == Some(serial) {
        opened = opened.union(forwarded_reach(cx, forwards, serial));
    }
    if opened.includes(affected) {
        return Ok(());
    }
    Err(refusal(&format!("a token that is valid in all realms of token {serial}")))
}

fn refusal(needed: &str) -> Stop {
    Refusal::OtherFactorRequired(needed.to_owned()).into()
}

/// Returns true if the change could lead into an application that refuses `factor`.
///
/// One real second factor may add another, or nobody could get their first passkey. Removals count like additions,
/// because the next token would then pass as the first.
fn opens_without_proof(
    cx: &mut Context<'_>,
    user: &KnownUser,
    factor: &ShownFactorV1,
    application: &Application,
    TokenChange { before, after, .. }: &TokenChange,
) -> bool {
    let Some(token) = after.as_ref().or(before.as_ref()) else { return false };
    if after.is_some() && is_only_new_pin(before.as_deref(), token) {
        return false;
    }
    let method = effective_token(cx, token).token_type;
    let is_password = !factor.methods.is_empty() && !factor.methods.iter().copied().any(is_second_factor);
    (is_password && !factor.is_temporary)
        || (application.demands_passkeys()
            && application.allows_method(method)
            && has_passkey(cx, user, application))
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
