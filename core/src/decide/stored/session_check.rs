//! The check that every user session and link passes on each use: it ends when its proof does.
//!
//! Revoking a token or blocking a user ends their sessions at once, in `tokens::revocation`. This module notices what
//! happens in the directory.

use std::sync::Arc;

use super::sessions;
use crate::audit::reason::FailureReason;
use crate::context::Context;
use crate::decide::directory::account_status::account_status_allows;
use crate::decide::directory::user::{KnownUser, UserParams, identify_user, resolver_ref};
use crate::decision::availability::Availability;
use crate::decision::facts::Question;
use crate::decision::{Refusal, Stop};
use crate::record::{Key, SessionStage, SessionV1};
use crate::secret::{PinHash, SecretText};
use crate::user::Owner;

/// Returns the session's user if the session still holds. Fails if an outage leaves that unknown.
pub(crate) fn check(cx: &mut Context<'_>, key: &Key, record: &SessionV1) -> Result<Option<KnownUser>, Stop> {
    let ended = match find_user(cx, record)? {
        Some(user) if !account_status_allows(cx, &user)? => match cx.login.failure {
            Some(FailureReason::AccountDisabled | FailureReason::AccountExpired) => {
                sessions::list_by_owner(cx, &record.owner)
            }
            // An outage only suspends the session.
            _ => Vec::new(),
        },
        Some(user) if has_same_password(cx, key, &user)? => return Ok(Some(user)),
        Some(_) | None => vec![(key.clone(), Arc::new(record.clone()))],
    };
    // An invitation may be opened before the new account is enabled.
    let ended = ended.into_iter().filter(|(_, session)| session.stage != SessionStage::Invited);
    cx.ended_sessions.extend(ended.map(|(key, _)| key));
    Ok(None)
}

/// Looks up a session's user again. Returns `None` if the login is gone or belongs to someone else.
fn find_user(cx: &mut Context<'_>, record: &SessionV1) -> Result<Option<KnownUser>, Stop> {
    let params =
        UserParams { user: record.login.to_string(), realm: Some(record.realm.to_string()), res_conf: None };
    let owns_session = |user: &KnownUser| user.owners().any(|owner| *owner == record.owner);
    let found = match identify_user(cx, &params)?.into_known_user() {
        Ok(found) if found.as_ref().is_none_or(owns_session) => found,
        // The login name alone can be ambiguous if the realm contains two Windows domains. The user specified the
        // domain when signing in, so repeat the lookup in the session's resolver.
        Ok(_) | Err(_) => {
            let res_conf = Some(record.owner.resolver.resolver().to_string());
            identify_user(cx, &UserParams { res_conf, ..params })?.into_known_user().ok().flatten()
        }
    };
    let user = found.filter(owns_session);
    if user.is_none() && cx.resolver_unavailable {
        return Err(outage());
    }
    Ok(user)
}

fn has_same_password(cx: &mut Context<'_>, key: &Key, user: &KnownUser) -> Result<bool, Stop> {
    let Some((session, Some(proof))) = sessions::get(cx, key) else { return Ok(true) };
    let Some(recorded) = proof.password_version else { return Ok(true) };
    let owner = user.owners().find(|owner| **owner == session.base().owner).unwrap_or(&user.owner);
    let current = ask_password_version(cx, owner)?.ok_or_else(outage)?;
    // A hash whose key has been retired proves nothing.
    Ok(cx.facts.keyring.verify_pin(&recorded, current.expose()).unwrap_or(false))
}

fn outage() -> Stop {
    Refusal::Unavailable("the resolver is unavailable".to_owned()).into()
}

/// Returns the value to record in a proof, unless the directory does not tell.
///
/// Call this after the password check, because some directories only report when the entry last changed, which a bind
/// can do.
pub(crate) fn password_version(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<PinHash>, Stop> {
    if !sessions::records_proofs(cx) {
        return Ok(None);
    }
    let Some(version) = ask_password_version(cx, owner)? else { return Ok(None) };
    Ok(Some(cx.facts.keyring.hash_pin(version.expose(), cx.random.bytes())?))
}

fn ask_password_version(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<SecretText>, Stop> {
    let Some(resolver) = resolver_ref(cx, &owner.resolver) else { return Ok(None) };
    let question = Question::PasswordFingerprint { resolver, user_id: owner.user_id.clone() };
    Ok(match cx.ask(question)?.hash()? {
        Availability::Available(version) => Some(version.clone()),
        Availability::Unavailable(_) => None,
    })
}
