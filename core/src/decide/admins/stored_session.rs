//! Stores administrators' sessions beside those of users.
//!
//! The cookie is a signed token, as LinOTP's clients expect, but it works only while its session is stored. The session
//! exists from the first step of the sign-in, so that whatever signs the administrator out also ends a sign-in in progress.

use data_encoding::HEXLOWER;

use super::unstored_sessions;
use crate::decide::prelude::*;
use crate::decide::stored::sessions::{self, admin_key, is_admin_key};
use crate::decision::facts::{AdminSession, Administrator};
use crate::record::{SessionStage, SessionV1};
use crate::state::is_level_current;

pub use super::unstored_sessions::SESSION_SECONDS_MAX;

/// The time for the steps after the password.
pub const SIGN_IN_SECONDS: u64 = 300;
/// The most sessions per administrator and stage. It is higher than for users, because the workers of a program share an
/// account, and many programs never sign out.
const SESSIONS_MAX: usize = 1000;

/// Starts the session of an administrator who has passed the first step. No cookie names it before [`CompleteSession`].
pub(crate) fn open(cx: &mut Context<'_>, administrator: &Administrator, owner: Owner) -> AdminSession {
    let (id, started_at) = (HEXLOWER.encode(&cx.random.bytes::<16>()), cx.facts.now);
    let record = SessionV1 {
        owner: owner.clone(),
        login: administrator.login.as_str().into(),
        realm: administrator.realm.as_str().into(),
        client: cx.facts.caller.client.as_str().into(),
        expires_at: started_at.plus_seconds(SIGN_IN_SECONDS),
        stage: SessionStage::Password,
        confirmed_at: None,
        pending_challenge: None,
        enrolling_token: None,
    };
    store(cx, &id, record);
    let session = AdminSession { id, owner, started_at, token: None };
    unstored_sessions::begin(cx, &session);
    session
}

/// Makes room by ending the sessions that would expire first. Those of the other stage stay, so that the password alone
/// signs nobody out. The limit needs no precondition, which would make an account's parallel sign-ins conflict.
fn store(cx: &mut Context<'_>, id: &str, session: SessionV1) {
    let (state, index) = (cx.view.untracked_state(), IndexKey::SessionsOfOwner(session.owner.clone()));
    if state.index_len(&index) >= SESSIONS_MAX {
        let stored = state.index(&index).1.into_iter().filter(is_admin_key).filter_map(|key| {
            let Record::Session(other) = state.stored(&key)? else { return None };
            (other.stage == session.stage).then_some((other.expires_at, key))
        });
        for (_, key) in stored.collect::<BTreeSet<_>>().into_iter().rev().skip(SESSIONS_MAX - 1) {
            cx.view.delete(key);
        }
    }
    cx.view.put(admin_key(id), Record::Session(Arc::new(session)));
}

/// The last step of a sign-in. The caller must have verified everything that the account needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CompleteSession {
    pub session: AdminSession,
    pub expires_at: UnixMillis,
}

impl Request for CompleteSession {
    /// False if the sign-in has been ended meanwhile.
    type Reply = bool;
    const AUDITED: bool = false;
    const NEEDS_READ_BARRIER: bool = true;

    fn decide(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let started = sessions::get_unexpired(cx, &admin_key(&self.session.id));
        let is_live = is_live(cx.view.untracked_state(), &self.session);
        if let Some(started) = started.filter(|started| is_live && started.stage == SessionStage::Password) {
            let (stage, expires_at) = (SessionStage::Complete, self.expires_at);
            store(cx, &self.session.id, SessionV1 { stage, expires_at, ..(*started).clone() });
        }
        Ok(is_live)
    }
}

/// Returns false once a session has been ended. The caller checks its expiry, which the signed token holds.
#[must_use]
pub fn is_live(state: &dyn StateRead, session: &AdminSession) -> bool {
    (state.stored(&admin_key(&session.id)).is_some() || !is_level_current(state))
        && !unstored_sessions::has_ended(state, session)
}

/// Like [`is_live`], as a precondition of the transaction.
pub(crate) fn check_live(cx: &mut Context<'_>, session: &AdminSession) -> bool {
    cx.view.read(&admin_key(&session.id));
    is_live(cx.view.untracked_state(), session)
}

/// `admin/logout`: ends the session with this ID.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EndSession(pub String);

impl Request for EndSession {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        end(cx, &self.0);
        cx.audit.success = true;
        Ok(())
    }
}

pub(crate) fn end(cx: &mut Context<'_>, id: &str) {
    cx.view.delete(admin_key(id));
    unstored_sessions::end(cx, id);
}

/// Returns true if a user's resolver belongs to the administrators' realm.
pub(crate) fn may_be_administrator(cx: &mut Context<'_>, owner: &Owner) -> bool {
    cx.view.configuration().admin_resolvers().contains(&owner.resolver)
}

/// Ends the sessions that `users` have as administrators, except the caller's own. Returns true if there may have been one.
pub(crate) fn sign_out(cx: &mut Context<'_>, users: &BTreeSet<Owner>) -> bool {
    let owners: Vec<&Owner> = users.iter().filter(|owner| may_be_administrator(cx, owner)).collect();
    let own = cx.facts.caller.session.as_ref().map(|session| admin_key(&session.id));
    let mut has_ended = unstored_sessions::sign_out(cx, &owners);
    for owner in &owners {
        let keys = sessions::keys_for_sign_out(cx, owner, users.len());
        for key in keys.into_iter().filter(|key| is_admin_key(key) && Some(key) != own.as_ref()) {
            cx.view.delete(key);
            has_ended = true;
        }
    }
    has_ended
}
