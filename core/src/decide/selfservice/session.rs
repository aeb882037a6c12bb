//! Self-service sessions and their permissions.

use std::sync::Arc;

use crate::context::{Context, Request};
use crate::decide::authentication::AuthContext;
use crate::decide::directory::account;
use crate::decide::directory::user::{KnownUser, UserParams, identify, tokens_of};
use crate::decide::login::autoenroll::may_finish;
use crate::decide::login::enrollment::{Enrollment, Owned};
use crate::decide::login::forward::is_forwarded;
use crate::decide::policies::{Who, value};
use crate::decide::selfservice::rights::allows;
use crate::decide::stored::sessions;
use crate::decide::stored::sessions::{Door, Issued};
use crate::decide::tokens::pending::{Origin, is_pending};
use crate::decision::{LoginSubject, Refusal, Stop, required};
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::catalogue::selfservice::{FRESH_FACTOR, MFA_PASS_ON_NO_TOKEN};
use crate::policy::value::IntOrDuration;
use crate::record::{Key, Record, SessionV1, Stage, TokenV1};
use crate::secret::SecretText;
use crate::user::{Serial, TransactionId};

/// How long a verified second factor stays fresh, unless a policy overrides it.
const FRESH_SECONDS: u64 = 300;

/// The session secret sent with a request.
#[derive(Clone, Debug)]
pub struct Presented {
    pub door: Door,
    /// The value of the cookie, or the key in the link.
    pub secret: SecretText,
}

/// An action that a user performs within a session.
pub trait Errand: Send + Sync {
    type Reply: Send;

    /// Whether the action is written to the audit log.
    const AUDITED: bool = true;

    /// Returns true if the action is allowed at this stage of an incomplete sign-in.
    fn admits(&self, stage: Stage) -> bool {
        let _ = stage;
        false
    }

    /// See [`Request::undelivered`].
    fn undelivered(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        let _ = challenge;
        reply
    }

    /// Runs the action. See [`Request::decide`].
    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Self::Reply, Stop>;
}

/// A self-service action together with its session credential.
#[derive(Clone, Debug)]
pub struct InSession<E>(pub Presented, pub E);

impl<E: Errand> Request for InSession<E> {
    type Reply = E::Reply;
    const AUDITED: bool = E::AUDITED;
    /// The session may have just been created on another node.
    const LISTS: bool = true;

    fn undelivered(reply: E::Reply, challenge: &TransactionId) -> E::Reply {
        E::undelivered(reply, challenge)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<E::Reply, Stop> {
        let Self(presented, errand) = self;
        let mut session = Session::resume(cx, presented)?;
        if session.record.stage != Stage::Complete && !errand.admits(session.record.stage) {
            return Err(Refusal::NoSession.into());
        }
        let reply = errand.run(cx, &mut session)?;
        session.save(cx);
        Ok(reply)
    }
}

/// A validated session.
#[derive(Debug)]
pub struct Session {
    pub(super) user: KnownUser,
    pub(super) door: Door,
    /// Saved after the action if it has changed.
    pub(super) record: SessionV1,
    key: Key,
}

impl Session {
    fn resume(cx: &mut Context<'_>, Presented { door, secret }: &Presented) -> Result<Self, Stop> {
        let key = door.key(secret);
        let record = Arc::unwrap_or_clone(sessions::live(cx, &key).ok_or(Refusal::NoSession)?);
        // LinOTP's cookie is readable by scripts and appears in URLs, so it is bound to the client address. The
        // portal's cookie has neither weakness, and phones change networks.
        if *door == Door::Userservice && *record.client != cx.facts.caller.client {
            return Err(Refusal::NoSession.into());
        }
        let params = UserParams {
            user: record.login.to_string(),
            realm: Some(record.realm.to_string()),
            res_conf: None,
        };
        let is_same = |user: &KnownUser| user.owners().any(|owner| *owner == record.owner);
        let Some(user) = identify(cx, &params)?.known().ok().flatten().filter(is_same) else {
            let silent = Refusal::Other("the resolver is unavailable".to_owned());
            return Err(if cx.store_is_silent { silent } else { Refusal::NoSession }.into());
        };
        if !account::allows(cx, &user)? {
            return Err(Refusal::NoSession.into());
        }
        cx.session = Some(key.clone());
        cx.about.insert(LoginSubject::User(user.owner.clone()));
        Ok(Self { user, door: *door, record, key })
    }

    fn save(self, cx: &mut Context<'_>) {
        if sessions::live(cx, &self.key).is_some_and(|stored| *stored != self.record) {
            cx.view.put(self.key, Record::Session(Arc::new(self.record)));
        }
    }

    pub(super) fn end(&self, cx: &mut Context<'_>) {
        cx.view.delete(self.key.clone());
    }

    /// Ends the user's other sessions. Enrollment links stay valid, because the helpdesk may have just sent one.
    pub(super) fn end_others(&self, cx: &mut Context<'_>) {
        for (key, other) in sessions::of_owner(cx, &self.record.owner) {
            if key != self.key && other.stage != Stage::Invited {
                cx.view.delete(key);
            }
        }
    }

    /// Rotates the session secret, invalidating the old one.
    pub(super) fn reissue(&self, cx: &mut Context<'_>) -> Result<Issued, Refusal> {
        self.end(cx);
        let seconds = cx.view.configuration().settings.selfservice_seconds();
        let record = SessionV1 { expires_at: cx.facts.now.plus_seconds(seconds), ..self.record.clone() };
        sessions::issue(cx, self.door, record)
    }

    pub(super) fn who(&self) -> Who<'_> {
        Who::user(&self.user)
    }

    pub(super) fn auth<'a>(&'a self, cx: &Context<'a>) -> AuthContext<'a> {
        AuthContext::direct(cx, self.door.entry(), Some(&self.user))
    }

    pub(super) fn may(&self, cx: &mut Context<'_>, action: &str) -> Result<bool, Stop> {
        allows(cx, self.who(), action)
    }

    pub(super) fn require(&self, cx: &mut Context<'_>, action: &str) -> Result<(), Stop> {
        if self.may(cx, action)? {
            return Ok(());
        }
        Err(Refusal::NotAllowed(format!(
            "The policy settings do not allow you to issue this request: {action}"
        ))
        .into())
    }

    /// Returns true if this session started the token's pending enrollment.
    pub(super) fn sets_up(&self, serial: &Serial, token: &TokenV1) -> bool {
        self.record.setting_up.as_ref() == Some(serial) && is_pending(token)
    }

    /// Returns the tokens this session can access, oldest first. Excludes enrollments started by other sessions, which
    /// may be more strongly authenticated.
    pub(super) fn tokens(&self, cx: &mut Context<'_>) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
        if self.record.stage == Stage::Password {
            return self.proofs(cx);
        }
        let mut tokens = Vec::new();
        for serial in tokens_of(cx, &self.user)? {
            let Some(token) = cx.view.token(&serial) else { continue };
            if self.sets_up(&serial, &token) || !(is_pending(&token) || self.record.stage == Stage::Invited) {
                tokens.push((serial, token));
            }
        }
        tokens.sort_by_key(|(_, token)| token.created_at);
        Ok(tokens)
    }

    /// Returns the fully enrolled tokens that can serve as a second factor, oldest first.
    pub(super) fn proofs(&self, cx: &mut Context<'_>) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
        if self.record.stage == Stage::Invited {
            return Ok(Vec::new());
        }
        proofs(cx, &self.user, self.record.stage)
    }

    /// Returns one accessible token and records it in the audit row. Other users' tokens are reported as nonexistent.
    pub(super) fn token(
        &self,
        cx: &mut Context<'_>,
        wanted: Option<&str>,
    ) -> Result<(Serial, Arc<TokenV1>), Stop> {
        let tokens = self.tokens(cx)?;
        pick(cx, tokens, wanted)
    }

    /// Records a verified second factor. This ends a session created from a link.
    pub(super) fn confirm(&mut self, cx: &mut Context<'_>) {
        (self.record.confirmed_at, self.record.asked) = (Some(cx.facts.now), None);
        if self.record.stage == Stage::Invited {
            self.end(cx);
        }
    }

    /// Returns true if the user must verify a second factor before changing login methods.
    pub(super) fn is_stale(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let seconds = match value(cx, &FRESH_FACTOR, self.who())? {
            None if self.door == Door::Userservice
                && !cx.view.configuration().settings.userservice_needs_factor() =>
            {
                return Ok(false);
            }
            Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0)) => return Ok(false),
            // The action without a value reads as 1.
            None | Some(IntOrDuration::Int(1)) => FRESH_SECONDS,
            Some(IntOrDuration::Int(seconds)) => u64::try_from(seconds).unwrap_or(FRESH_SECONDS),
            Some(IntOrDuration::Seconds(seconds)) => seconds,
        };
        if self.record.confirmed_at.is_some_and(|at| cx.facts.now <= at.plus_seconds(seconds)) {
            return Ok(false);
        }
        Ok(has_factor(cx, &self.user)? || is_checked_elsewhere(cx, &self.user)?)
    }

    /// Fails if the enrollment was started with only a password and the user has since gained a second factor.
    pub(super) fn require_still_first(&self, cx: &mut Context<'_>, token: &TokenV1) -> Result<(), Stop> {
        if self.record.confirmed_at.is_some() || Origin::Administrator.has_begun(token) {
            return Ok(());
        }
        if Origin::Login.has_begun(token) {
            return if may_finish(cx, &self.user)? { Ok(()) } else { Err(Refusal::StaleFactor.into()) };
        }
        self.require_fresh(cx)
    }

    pub(super) fn require_fresh(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if self.is_stale(cx)? { Err(Refusal::StaleFactor.into()) } else { Ok(()) }
    }
}

/// Selects the requested token and records it in the audit row.
pub(super) fn pick(
    cx: &mut Context<'_>,
    tokens: Vec<(Serial, Arc<TokenV1>)>,
    wanted: Option<&str>,
) -> Result<(Serial, Arc<TokenV1>), Stop> {
    let wanted = required(wanted, "serial")?;
    cx.audit.serial = wanted.into();
    let found = tokens.into_iter().find(|(serial, _)| serial.as_str() == wanted);
    let (serial, token) = found.ok_or_else(|| Refusal::UnknownSerial(wanted.to_owned()))?;
    cx.audit.token_type = token.token_type.stored_name().into();
    Ok((serial, token))
}

/// Returns true if the user has, or might have, a fully enrolled token in any realm.
pub(super) fn has_factor(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Ok(Enrollment::of(cx, user)?.finished != Owned::Nothing)
}

/// Returns the fully enrolled tokens that can serve as a second factor at this stage, oldest first.
///
/// A token from another realm is accepted for sign-in only where users without a token could also sign in.
pub(super) fn proofs(
    cx: &mut Context<'_>,
    user: &KnownUser,
    stage: Stage,
) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
    let enrollment = Enrollment::of(cx, user)?;
    if enrollment.finished == Owned::Elsewhere
        && stage == Stage::Password
        && !allows(cx, Who::user(user), MFA_PASS_ON_NO_TOKEN.name)?
    {
        return Ok(Vec::new());
    }
    let read = |serial| cx.view.token(&serial).map(|token| (serial, token));
    let mut tokens: Vec<_> = enrollment.proofs().into_iter().filter_map(read).collect();
    tokens.retain(|(_, token)| token.token_type.rules().unfinished(&token.info).is_none());
    tokens.sort_by_key(|(_, token)| token.created_at);
    Ok(tokens)
}

/// Returns true if another server verifies the user's second factor.
pub(super) fn is_checked_elsewhere(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let has_server = value(cx, &FORWARD_SERVER, Who::user(user))?.is_some();
    Ok(has_server
        && (is_forwarded(cx, user)?
            || Enrollment::of(cx, user)?.finished.permits(cx, user, &FORWARD_SERVER)?))
}

/// `userservice/logout`: ends a session, if there is one. Works even if the resolver is down.
#[derive(Clone, Debug)]
pub struct SignOut(pub Presented);

impl Request for SignOut {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let key = self.0.door.key(&self.0.secret);
        if let Some(session) = sessions::live(cx, &key) {
            (cx.audit.user, cx.audit.realm) = ((*session.login).into(), session.realm.as_str().into());
            cx.view.delete(key);
        }
        cx.audit.success = true;
        Ok(())
    }
}
