//! Handles logins by users who have no token.

use super::autoassign;
use super::autoenroll;
use super::enrollment::Owned;
use super::forward::forwarded_without_token;
use super::validate::{Check, Verdict, passed};
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::directory::user::{KnownUser, resolver_ref};
use crate::decide::pin::is_unreadable;
use crate::decide::policies::{Who, is_on, is_set, value};
use crate::decision::Stop;
use crate::facts::Question;
use crate::policy::catalogue::authentication::{FORWARD_SERVER, PASS_ON_NO_TOKEN, PASSTHRU};
use crate::policy::catalogue::enrollment::{AUTOASSIGNMENT, AUTOASSIGNMENT_WITHOUT_PASSWORD, AUTOENROLLMENT};
use crate::secret::SecretText;

/// Decides the login of a user who has no token in this realm. The first rule that applies is final.
pub(crate) fn without_tokens(
    cx: &mut Context<'_>,
    user: &KnownUser,
    check: &Check,
    owned: Owned,
) -> Result<Verdict, Stop> {
    if owned.permits(cx, user, &AUTOASSIGNMENT)?
        && let Some(verdict) = autoassign::by_password(cx, user, check)?
    {
        return Ok(verdict);
    }
    if let Some(verdict) = autoenroll::by_password(cx, user, check, owned)? {
        return Ok(verdict);
    }
    // These rules apply to logins only. Self-service uses `mfa_passOnNoToken`.
    let door = if check.source.entry.is_login() { open_door(cx, user, owned)? } else { None };
    match door {
        Some(OpenDoor::Setting) => return Ok(passed(cx, "authenticated by PassOnUserNoToken")),
        Some(OpenDoor::Passthru) if is_password(cx, user, check.pass.as_ref())? => {
            return Ok(passed(cx, "Authenticated against Resolver"));
        }
        Some(OpenDoor::Passthru) => {
            cx.note_failure(FailureReason::WrongPassword);
            return Ok(Verdict::default());
        }
        Some(OpenDoor::PassOnNoToken) => return Ok(passed(cx, "Authenticated by passOnNoToken policy")),
        None => {}
    }
    if owned.permits(cx, user, &FORWARD_SERVER)?
        && let Some(verdict) = forwarded_without_token(cx, user, check)?
    {
        return Ok(verdict);
    }
    if owned == Owned::Elsewhere {
        cx.note("the user has tokens in other realms only");
    } else if owned == Owned::Unknown && !cx.store_is_silent {
        cx.note("another user of the same name in the realm has a token");
    }
    cx.note_failure(FailureReason::UserHasNoToken);
    Ok(Verdict::default())
}

/// A rule that lets users without a token log in without an OTP.
#[derive(Clone, Copy)]
enum OpenDoor {
    /// The `PassOnUserNoToken` setting, which accepts any input.
    Setting,
    /// The `passthru` policy, which accepts the resolver password.
    Passthru,
    /// The `passOnNoToken` policy, which accepts any input.
    PassOnNoToken,
}

impl OpenDoor {
    const fn name(self) -> &'static str {
        match self {
            Self::Setting => "PassOnUserNoToken",
            Self::Passthru => PASSTHRU.name,
            Self::PassOnNoToken => PASS_ON_NO_TOKEN.name,
        }
    }
}

/// Returns the first bypass that applies to the user.
fn open_door(cx: &mut Context<'_>, user: &KnownUser, owned: Owned) -> Result<Option<OpenDoor>, Stop> {
    let who = Who::user(user);
    if owned.is_tokenless(user) && cx.view.configuration().settings.passes_users_without_token() {
        return Ok(Some(OpenDoor::Setting));
    }
    if is_set(cx, &PASSTHRU, who)? && owned.permits(cx, user, &PASSTHRU)? {
        return Ok(Some(OpenDoor::Passthru));
    }
    let is_open = is_on(cx, &PASS_ON_NO_TOKEN, who)? && owned.permits(cx, user, &PASS_ON_NO_TOKEN)?;
    Ok(is_open.then_some(OpenDoor::PassOnNoToken))
}

/// Returns the settings and policy actions that may admit a user with no token in this realm, in evaluation order. Most
/// are final, whether or not they succeed.
pub(super) fn rules_without_token(
    cx: &mut Context<'_>,
    user: &KnownUser,
    owned: Owned,
) -> Result<Vec<&'static str>, Stop> {
    let who = Who::user(user);
    let mut rules = Vec::new();
    if owned.is_tokenless(user) && is_on(cx, &AUTOASSIGNMENT_WITHOUT_PASSWORD, who)? {
        rules.push(AUTOASSIGNMENT_WITHOUT_PASSWORD.name);
    }
    if is_on(cx, &AUTOASSIGNMENT, who)? && owned.permits(cx, user, &AUTOASSIGNMENT)? {
        rules.push(AUTOASSIGNMENT.name);
    }
    if autoenroll::is_on(cx, user, owned)? {
        rules.push(AUTOENROLLMENT.name);
        return Ok(rules);
    }
    if let Some(door) = open_door(cx, user, owned)? {
        rules.push(door.name());
        return Ok(rules);
    }
    if value(cx, &FORWARD_SERVER, who)?.is_some() && owned.permits(cx, user, &FORWARD_SERVER)? {
        rules.push(FORWARD_SERVER.name);
    }
    Ok(rules)
}

/// Verifies the user's password. An empty password always fails, because directories treat it as an anonymous bind.
pub(crate) fn is_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
    submitted: Option<&SecretText>,
) -> Result<bool, Stop> {
    let Some(password) = submitted.filter(|password| !password.expose().is_empty()) else { return Ok(false) };
    if is_unreadable(cx, password.expose()) {
        return Ok(false);
    }
    let Some(resolver) = resolver_ref(cx, &user.owner.resolver) else { return Ok(false) };
    let (user_id, password) = (user.owner.user_id.clone(), password.clone());
    cx.ask_verdict(Question::CheckPassword { resolver, user_id, password })
}
