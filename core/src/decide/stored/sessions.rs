//! Storage for users' sessions.

use std::sync::Arc;

use data_encoding::HEXLOWER;
use sha2::{Digest as _, Sha256};

use crate::context::{Context, SESSIONS_FORMAT_LEVEL, format_level};
use crate::decide::directory::user::{KnownUser, UserParams, identify_user};
use crate::decision::{Refusal, Stop};
use crate::record::{EntryPoint, IndexKey, Key, Record, SessionStage, SessionV1};
use crate::secret::SecretText;
use crate::time::UnixMillis;
use crate::user::{Owner, Serial};

/// Maximum sessions per user and stage; the oldest is evicted. Stages are counted separately, so that an attacker with
/// only the password cannot evict signed-in sessions. So are those of OpenID Connect, because a password may be enough
/// for a complete session in the portal.
const SESSIONS_MAX: usize = 16;

/// The kind of a session. Each kind has its own rules, so a secret is valid only for the kind it was issued for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SessionKind {
    /// `/userservice`, for LinOTP's frontends.
    Userservice,
    Portal,
    /// A one-time enrollment link.
    Link,
    /// Single sign-on to applications. It allows no self-service.
    Oidc,
}

impl SessionKind {
    pub(crate) const fn entry(self) -> EntryPoint {
        match self {
            Self::Userservice => EntryPoint::Userservice,
            Self::Portal | Self::Link => EntryPoint::Portal,
            Self::Oidc => EntryPoint::Oidc,
        }
    }

    pub(crate) fn key(self, secret: &SecretText) -> Key {
        Key::Session(self.id(secret))
    }

    pub(crate) fn id(self, secret: &SecretText) -> Arc<str> {
        let prefix = match self {
            Self::Userservice => "calls ",
            Self::Portal => "pages ",
            Self::Link => "link ",
            Self::Oidc => "oidc ",
        };
        let hash = Sha256::new().chain_update(prefix).chain_update(secret.expose()).finalize();
        HEXLOWER.encode(&hash).into()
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
    let issued = allocate(cx, kind, &session);
    cx.view.put(kind.key(&issued.secret), Record::Session(Arc::new(session)));
    Ok(issued)
}

/// Makes room for a session and generates its secret.
pub(crate) fn allocate(cx: &mut Context<'_>, kind: SessionKind, session: &SessionV1) -> IssuedSession {
    let mut others = Vec::new();
    for key in cx.view.index(&IndexKey::SessionsOfOwner(session.owner.clone())) {
        // The index guards the count. A precondition for each session would make up most of the transaction.
        let (other, is_oidc) = match cx.view.peek(&key) {
            Some(Record::Session(other)) => (other, false),
            Some(Record::OidcSession(other)) => (other.base.clone(), true),
            _ => continue,
        };
        if other.stage == session.stage
            && is_oidc == (kind == SessionKind::Oidc)
            && cx.facts.now < other.expires_at
        {
            others.push((key, other.expires_at));
        }
    }
    others.sort_by_key(|(_, expires_at)| std::cmp::Reverse(*expires_at));
    for (key, _) in others.into_iter().skip(SESSIONS_MAX - 1) {
        cx.view.delete(key);
    }
    let secret = SecretText::new(HEXLOWER.encode(&cx.random.bytes::<32>()));
    IssuedSession { secret, expires_at: session.expires_at }
}

/// Replaces the part that all kinds of session have in common.
pub(crate) fn update(cx: &mut Context<'_>, key: Key, session: SessionV1) {
    let record = if let Some(Record::OidcSession(mut stored)) = cx.view.get(&key) {
        Arc::make_mut(&mut stored).base = Arc::new(session);
        Record::OidcSession(stored)
    } else {
        Record::Session(Arc::new(session))
    };
    cx.view.put(key, record);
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
    let session = match cx.view.get(key) {
        Some(Record::Session(session)) => session,
        Some(Record::OidcSession(session)) => session.base.clone(),
        _ => return None,
    };
    (cx.facts.now < session.expires_at).then_some(session)
}

/// Returns a user's unexpired sessions and enrollment links.
pub(crate) fn list_by_owner(cx: &mut Context<'_>, owner: &Owner) -> Vec<(Key, Arc<SessionV1>)> {
    let keys = cx.view.index(&IndexKey::SessionsOfOwner(owner.clone()));
    keys.into_iter().filter_map(|key| get_unexpired(cx, &key).map(|session| (key, session))).collect()
}

/// Looks up a session's user again. Returns `None` if the login is gone or belongs to someone else.
pub(crate) fn find_user(cx: &mut Context<'_>, record: &SessionV1) -> Result<Option<KnownUser>, Stop> {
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
        return Err(Refusal::Unavailable("the resolver is unavailable".to_owned()).into());
    }
    Ok(user)
}
