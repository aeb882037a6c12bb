//! Storage for self-service sessions.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::context::{Context, SESSIONS_FORMAT_LEVEL, format_level};
use crate::decide::directory::user::KnownUser;
use crate::decision::Refusal;
use crate::record::{EntryPoint, IndexKey, Key, Record, SessionStage, SessionV1};
use crate::secret::SecretText;
use crate::time::UnixMillis;
use crate::user::{Owner, Serial};

/// Maximum sessions per user and stage; the oldest is evicted. Stages are counted separately, so that an attacker with
/// only the password cannot evict signed-in sessions.
const SESSIONS_MAX: usize = 16;

/// The kind of a session. Each kind has its own rules, so a secret is valid only for the kind it was issued for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionKind {
    /// `/userservice`, for LinOTP's frontends.
    Userservice,
    Portal,
    /// A one-time enrollment link.
    Link,
}

impl SessionKind {
    pub(crate) const fn entry(self) -> EntryPoint {
        match self {
            Self::Userservice => EntryPoint::Userservice,
            Self::Portal | Self::Link => EntryPoint::Portal,
        }
    }

    pub(crate) fn key(self, secret: &SecretText) -> Key {
        let prefix = match self {
            Self::Userservice => "calls ",
            Self::Portal => "pages ",
            Self::Link => "link ",
        };
        let hash = Sha256::new().chain_update(prefix).chain_update(secret.expose()).finalize();
        Key::Session(HEXLOWER.encode(&hash).into())
    }
}

/// The secret of a new session, for a cookie or a link.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct IssuedSession {
    /// The session secret, as 64 hexadecimal digits.
    pub secret: SecretText,
    pub expires_at: UnixMillis,
}

/// Creates a session record with no verified factor and no pending challenge.
pub(crate) fn new(cx: &Context<'_>, user: &KnownUser, stage: SessionStage, seconds: u64) -> SessionV1 {
    SessionV1 {
        owner: user.owner.clone(),
        login: user.login.as_str().into(),
        realm: user.realm.clone(),
        client: cx.facts.caller.client.as_str().into(),
        expires_at: cx.facts.now.plus_seconds(seconds),
        stage,
        confirmed_at: None,
        pending_challenge: None,
        enrolling_token: None,
    }
}

/// Fails unless every cluster member can read session records.
pub(crate) fn require_session_support(cx: &mut Context<'_>) -> Result<(), Refusal> {
    if format_level(cx) < SESSIONS_FORMAT_LEVEL {
        return Err(Refusal::UpgradePending(
            "self-service will be available once all nodes run this version".to_owned(),
        ));
    }
    Ok(())
}

/// Stores a session under a new secret.
pub(crate) fn issue(
    cx: &mut Context<'_>,
    kind: SessionKind,
    session: SessionV1,
) -> Result<IssuedSession, Refusal> {
    require_session_support(cx)?;
    let mut others = list_by_owner(cx, &session.owner);
    others.retain(|(_, other)| other.stage == session.stage);
    others.sort_by_key(|(_, other)| std::cmp::Reverse(other.expires_at));
    for (key, _) in others.into_iter().skip(SESSIONS_MAX - 1) {
        cx.view.delete(key);
    }
    let secret = SecretText::new(HEXLOWER.encode(&cx.random.bytes::<32>()));
    let expires_at = session.expires_at;
    cx.view.put(kind.key(&secret), Record::Session(Arc::new(session)));
    Ok(IssuedSession { secret, expires_at })
}

/// Ends the link to a token and the sessions opened from it, except the one that sent the request.
pub(crate) fn end_other_links(cx: &mut Context<'_>, owner: &Owner, serial: &Serial) {
    for (key, session) in list_by_owner(cx, owner) {
        if session.stage == SessionStage::Invited
            && session.enrolling_token.as_ref() == Some(serial)
            && cx.session.as_ref() != Some(&key)
        {
            cx.view.delete(key);
        }
    }
}

pub(crate) fn get_unexpired(cx: &mut Context<'_>, key: &Key) -> Option<Arc<SessionV1>> {
    let Some(Record::Session(session)) = cx.view.get(key) else { return None };
    (cx.facts.now < session.expires_at).then_some(session)
}

/// Returns a user's unexpired sessions and enrollment links.
pub(crate) fn list_by_owner(cx: &mut Context<'_>, owner: &Owner) -> Vec<(Key, Arc<SessionV1>)> {
    let keys = cx.view.index(&IndexKey::SessionsOfOwner(owner.clone()));
    keys.into_iter().filter_map(|key| get_unexpired(cx, &key).map(|session| (key, session))).collect()
}
