//! The check that every session passes, whether a user's, a link's or an administrator's: it ends when its proof does, and
//! works only while it would still be issued.
//!
//! Revoking a token or blocking a user ends their sessions at once, in `tokens::revocation`. This module notices what
//! happens in the directory.

use super::sessions;
use crate::decide::directory::user::{KnownUser, UserParams, UserResolution, identify_user, resolver_ref};
use crate::decide::person::account_status::account_status_allows;
use crate::decide::prelude::*;
use crate::record::{SessionStage, SessionV1};
use crate::secret::PinHash;

/// What the check needs to know of a kind of session.
pub(crate) trait CheckedSession {
    /// Looks up the user again. Returns `None` if the login is gone or belongs to someone else.
    fn find_user(&self, cx: &mut Context<'_>) -> Result<Option<KnownUser>, Stop>;

    /// Returns the recorded password's account, unless no password was recorded.
    fn password_account(&self, cx: &mut Context<'_>, user: &KnownUser) -> Option<Owner>;

    fn has_password_version(
        &self,
        cx: &mut Context<'_>,
        account: &Owner,
        current: &SecretText,
    ) -> Result<bool, Stop>;

    /// Ends the session for good.
    fn end(&self, cx: &mut Context<'_>);
}

/// Returns the session's user if the session still holds. Fails if an outage leaves that unknown.
///
/// `would_be_issued` applies today's rules for this kind of session to its proof.
pub(crate) fn check(
    cx: &mut Context<'_>,
    session: &impl CheckedSession,
    would_be_issued: impl FnOnce(&mut Context<'_>, &KnownUser) -> Result<bool, Stop>,
) -> Result<Option<KnownUser>, Stop> {
    let Some(user) = session.find_user(cx)? else {
        if cx.resolver_unavailable {
            return Err(outage());
        }
        session.end(cx);
        return Ok(None);
    };
    if !account_status_allows(cx, &user)? {
        // Any other reason, such as an outage, only suspends the session.
        if cx.disabled_accounts.contains(&user.owner) {
            session.end(cx);
        }
        return Ok(None);
    }
    if let Some(account) = session.password_account(cx, &user) {
        let current = ask_password_version(cx, &account)?.ok_or_else(outage)?;
        if !session.has_password_version(cx, &account, &current)? {
            session.end(cx);
            return Ok(None);
        }
    }
    let (holds, has_met_outage) = cx.isolating_outages(|cx| would_be_issued(cx, &user))?;
    cx.resolver_unavailable |= has_met_outage;
    // A recorded reason says more than an outage that may have played no part.
    if !holds && (cx.login.is_outage() || (has_met_outage && cx.login.failure.is_none())) {
        return Err(outage());
    }
    Ok(holds.then_some(user))
}

/// Ends the stored sessions that this request has found to be over, and all others of a disabled account. Returns
/// those accounts.
pub(crate) fn end_sessions(cx: &mut Context<'_>) -> BTreeSet<Owner> {
    let accounts = std::mem::take(&mut cx.disabled_accounts);
    for (key, session) in
        accounts.iter().flat_map(|owner| sessions::list_by_owner(cx, owner)).collect::<Vec<_>>()
    {
        StoredSession(&key, &session).end(cx);
    }
    for key in std::mem::take(&mut cx.ended_sessions) {
        cx.view.delete(key);
    }
    accounts
}

/// A session of the portal, `/userservice`, single sign-on or a link.
#[derive(Clone, Copy)]
pub(crate) struct StoredSession<'a>(pub(crate) &'a Key, pub(crate) &'a SessionV1);

impl CheckedSession for StoredSession<'_> {
    fn find_user(&self, cx: &mut Context<'_>) -> Result<Option<KnownUser>, Stop> {
        find_user(cx, self.1)
    }

    fn password_account(&self, cx: &mut Context<'_>, _: &KnownUser) -> Option<Owner> {
        sessions::proof(cx, self.0)?.password_version.map(|_| self.1.owner.clone())
    }

    fn has_password_version(
        &self,
        cx: &mut Context<'_>,
        _: &Owner,
        current: &SecretText,
    ) -> Result<bool, Stop> {
        let recorded = sessions::proof(cx, self.0).and_then(|proof| proof.password_version);
        // A hash whose key has been retired proves nothing.
        Ok(recorded.is_some_and(|recorded| {
            cx.facts.keyring.verify_pin(&recorded, current.expose()).unwrap_or(false)
        }))
    }

    fn end(&self, cx: &mut Context<'_>) {
        // An invitation may be opened before the new account is enabled.
        if self.1.stage != SessionStage::Invited {
            cx.ended_sessions.push(self.0.clone());
        }
    }
}

fn find_user(cx: &mut Context<'_>, record: &SessionV1) -> Result<Option<KnownUser>, Stop> {
    let params =
        UserParams { user: record.login.to_string(), realm: Some(record.realm.to_string()), res_conf: None };
    let owns_session = |user: &KnownUser| user.owners().any(|owner| *owner == record.owner);
    let found = match identify_user(cx, &params)? {
        // The silent resolver may have disabled the same person.
        UserResolution::Unavailable(..) => return Err(outage()),
        UserResolution::NoUser | UserResolution::Unknown(_) => None,
        UserResolution::Known(user) if owns_session(&user) => Some(user),
        // The login name alone can be ambiguous if the realm contains two Windows domains. The user specified the
        // domain when signing in, so repeat the lookup in the session's resolver.
        UserResolution::Known(_) | UserResolution::Ambiguous(_) => {
            let res_conf = Some(record.owner.resolver.resolver().to_string());
            identify_user(cx, &UserParams { res_conf, ..params })?.into_known_user().ok().flatten()
        }
    };
    Ok(found.filter(owns_session))
}

fn outage() -> Stop {
    Refusal::Unavailable(text!(error_resolver_unavailable)).into()
}

/// Returns the value to record in a proof, unless the directory does not tell.
///
/// Call this after the password check, because some directories only report when the entry last changed, which a bind
/// can do.
pub(crate) fn password_version(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<PinHash>, Stop> {
    let Some(version) = ask_password_version(cx, owner)? else { return Ok(None) };
    Ok(Some(cx.facts.keyring.hash_pin(version.expose(), cx.random.bytes())?))
}

pub(crate) fn ask_password_version(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<SecretText>, Stop> {
    let Some(resolver) = resolver_ref(cx, &owner.resolver) else { return Ok(None) };
    let question = Question::PasswordFingerprint { resolver, user_id: owner.user_id.clone() };
    Ok(match cx.ask(question)?.hash()? {
        Availability::Available(version) => Some(version.clone()),
        Availability::Unavailable(_) => None,
    })
}
