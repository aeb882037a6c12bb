//! Self-service sessions and their permissions.

use crate::configuration::application::Application;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, tokens_of};
use crate::decide::enrollment::pending::{EnrollmentOrigin, is_first_factor_only, is_pending};
use crate::decide::login::admin_factors::Requirement;
use crate::decide::login::application::has_pin;
use crate::decide::login::autoenroll::may_complete_enrollment;
use crate::decide::login::forward_server::is_forwarded;
use crate::decide::login::grant::{Evidence, Grant, has_lapsed, lasting_objection};
use crate::decide::login::without_pin::effective_token;
use crate::decide::person::administrator::is_admin_token;
use crate::decide::person::enrollment::{Enrollment, has_factor_in_realm};
use crate::decide::pin::otp_pin_mode;
use crate::decide::policy_lookup::{PolicyTarget, value};
use crate::decide::prelude::*;
use crate::decide::selfservice::rights::{allows, requires_factor, waives_factor};
use crate::decide::selfservice::{authority, proof};
use crate::decide::stored::session_check::{self, StoredSession};
use crate::decide::stored::sessions;
use crate::decide::stored::sessions::{IssuedSession, SessionKind};
use crate::decide::tokens::link_issuer::has_lost_its_issuer;
use crate::decide::tokens::revocation::is_enrolled;
use crate::decision::LoginSubject;
use crate::policy::catalogue::authentication::FORWARD_SERVER;
use crate::policy::catalogue::selfservice::{FRESH_FACTOR, MFA_PASS_ON_NO_TOKEN};
use crate::policy::value::{IntOrDuration, OtpPinMode};
use crate::record::{SessionProofV1, SessionStage, SessionV1, ShownFactorV1};

/// Default grace period: a user who verified a second factor this recently is not asked for it again.
const STEP_UP_GRACE_SECONDS: u64 = 300;

/// The token info key for [`Session::link_mark`].
pub(super) const LINK_MARK_KEY: &str = "enrollment_link";

#[derive(Clone, Debug)]
pub struct SessionCredential {
    pub kind: SessionKind,
    /// The value of the cookie, or the key in the link.
    pub secret: SecretText,
}

pub trait SelfServiceAction: Send + Sync {
    type Reply: Send;

    const AUDITED: bool = true;

    /// Returns true if the action is allowed at this stage of an incomplete sign-in.
    fn is_allowed_at(&self, stage: SessionStage) -> bool {
        let _ = stage;
        false
    }

    /// Returns true if a session from an enrollment link may run the action once its token is set up.
    fn is_allowed_after_invitation(&self) -> bool {
        false
    }

    /// See [`Request::on_delivery_failure`].
    fn on_delivery_failure(reply: Self::Reply, challenge: &TransactionId) -> Self::Reply {
        let _ = challenge;
        reply
    }

    /// Runs the action. See [`Request::decide`].
    fn run(&self, cx: &mut Context<'_>, session: &mut Session) -> Result<Self::Reply, Stop>;
}

#[derive(Clone, Debug)]
pub struct InSession<E>(pub SessionCredential, pub E);

impl<E: SelfServiceAction> Request for InSession<E> {
    type Reply = E::Reply;
    const AUDITED: bool = E::AUDITED;
    /// A read barrier is needed because the session may have just been created on another node.
    const NEEDS_READ_BARRIER: bool = true;

    fn on_delivery_failure(reply: E::Reply, challenge: &TransactionId) -> E::Reply {
        E::on_delivery_failure(reply, challenge)
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<E::Reply, Stop> {
        let Self(credential, action) = self;
        let session = Session::resume(cx, credential)?;
        let is_self_service =
            matches!(session.kind, SessionKind::Userservice | SessionKind::Portal | SessionKind::Link);
        if !is_self_service || !session.allows(action) {
            return Err(Refusal::NoSession.into());
        }
        session.run(cx, action)
    }
}

#[derive(Debug)]
pub struct Session {
    pub(crate) user: KnownUser,
    pub(super) kind: SessionKind,
    /// The session record. It is saved after the self-service action if it has changed.
    pub(super) record: SessionV1,
    pub(crate) proof: SessionProofV1,
    /// Whether this request only checks an enrolled token. What that writes is no change by the user.
    pub(super) is_login: bool,
    /// Set once this request has verified a second factor.
    pub(crate) granted: Option<(Grant, Evidence)>,
    /// The application for which a session of the kind [`SessionKind::Setup`] enrolls.
    pub(super) application: Option<Arc<Application>>,
    key: Key,
}

impl Session {
    pub(crate) fn resume(
        cx: &mut Context<'_>,
        SessionCredential { kind, secret }: &SessionCredential,
    ) -> Result<Self, Stop> {
        let key = kind.key(secret);
        let (stored, proof) = sessions::get(cx, &key).ok_or(Refusal::NoSession)?;
        let record = SessionV1::clone(stored.base());
        // LinOTP's cookie is readable by scripts and appears in URLs, so it is bound to the client address. The
        // portal's cookie is not bound to an address, because it has neither weakness and a phone's IP address changes
        // often.
        if *kind == SessionKind::Userservice && *record.client != cx.facts.caller.client {
            return Err(Refusal::NoSession.into());
        }
        let shown = proof.as_ref().and_then(|proof| proof.factor.as_ref()?.serial.as_ref());
        let rule = |cx: &mut Context<'_>, user: &KnownUser| {
            Ok(would_be_issued(cx, user, &record)?
                && !shown.map_or(Ok(false), |serial| has_lapsed(cx, user, serial))?)
        };
        let user =
            session_check::check(cx, &StoredSession(&key, &record), rule)?.ok_or(Refusal::NoSession)?;
        cx.session = Some(key.clone());
        cx.subjects.insert(LoginSubject::User(user.owner.clone()));
        // Without a recorded proof, a link or a passkey may have opened a session of the portal.
        let has_password = record.stage != SessionStage::Invited
            && (record.confirmed_at.is_none() || *kind == SessionKind::Userservice);
        let proof = proof.unwrap_or_else(|| SessionProofV1 { has_password, ..SessionProofV1::default() });
        Ok(Self { user, kind: *kind, record, proof, is_login: false, granted: None, application: None, key })
    }

    /// Returns the state of an administrator's sign-in after the password.
    pub(crate) fn of_administrator(cx: &Context<'_>, user: KnownUser, transaction: Option<&str>) -> Self {
        let record = sessions::new(cx, &user, SessionStage::Password, 0);
        Self {
            user,
            kind: SessionKind::Admin,
            record: SessionV1 { pending_challenge: transaction.map(TransactionId::from), ..record },
            proof: SessionProofV1 { has_password: true, ..SessionProofV1::default() },
            is_login: false,
            granted: None,
            application: None,
            key: SessionKind::Admin.key(&SecretText::default()),
        }
    }

    /// Gives an unfinished sign-in to an application the stage that it would have reached in the portal.
    pub(crate) fn act_as_portal(
        &mut self,
        cx: &mut Context<'_>,
        application: Arc<Application>,
    ) -> Result<(), Stop> {
        (self.kind, self.application) = (SessionKind::Setup, Some(application));
        if self.record.confirmed_at.is_some() || password_suffices(cx, &self.user)? {
            self.record.stage = SessionStage::Complete;
        }
        Ok(())
    }

    pub(crate) fn extend_until(&mut self, end: UnixMillis) {
        self.record.expires_at = self.record.expires_at.max(end);
    }

    /// Returns the token that this session has set up and used.
    pub(crate) fn new_token(&self, cx: &mut Context<'_>) -> Option<(Serial, Arc<TokenV1>)> {
        let serial = self.record.enrolling_token.clone().filter(|_| self.record.confirmed_at.is_some())?;
        cx.view.token(&serial).filter(|token| is_enrolled(token)).map(|token| (serial, token))
    }

    /// Returns true if the session has got far enough for the action.
    pub(crate) fn allows(&self, action: &impl SelfServiceAction) -> bool {
        if self.is_finished_invitation() {
            return action.is_allowed_after_invitation();
        }
        self.record.stage == SessionStage::Complete || action.is_allowed_at(self.record.stage)
    }

    /// Runs an action, checks its writes against the proof, and saves the session.
    pub(crate) fn run<E: SelfServiceAction>(
        mut self,
        cx: &mut Context<'_>,
        action: &E,
    ) -> Result<E::Reply, Stop> {
        let proof = self.proof.clone();
        // A link can only set up the token that an administrator has prepared.
        let is_unused_link = self.record.stage == SessionStage::Invited && !self.is_finished_invitation();
        let reply = action.run(cx, &mut self)?;
        if !is_unused_link && !self.is_login {
            self.authorize_writes(cx, proof)?;
        }
        self.save(cx);
        Ok(reply)
    }

    /// Fails if the request's token writes so far go beyond what the proof opens.
    pub(super) fn authorize_writes(&self, cx: &mut Context<'_>, proof: SessionProofV1) -> Result<(), Stop> {
        if cx.view.written_keys().any(|key| matches!(key, Key::Token(_)))
            && let Some(factor) = self.limiting_factor(cx, proof)?
        {
            authority::check_writes(cx, &self.user, &factor)?;
        }
        Ok(())
    }

    pub(crate) fn save(mut self, cx: &mut Context<'_>) {
        if self.kind == SessionKind::Setup {
            self.record.stage = SessionStage::Password;
        }
        let proof = self.proof_to_store();
        sessions::update(cx, self.key, |record, stored| {
            // Reading a session without a proof must not rewrite it.
            if *record != self.record || stored.is_some() || self.proof.factor.is_some() {
                (*record, *stored) = (self.record, proof);
            }
        });
    }

    fn proof_to_store(&self) -> Option<SessionProofV1> {
        (self.proof != SessionProofV1::default()).then(|| self.proof.clone())
    }

    pub(super) fn end(&self, cx: &mut Context<'_>) {
        cx.view.delete(self.key.clone());
    }

    /// Ends the user's other sessions. Enrollment links stay valid, because the helpdesk may have just sent one.
    pub(super) fn end_other_sessions(&self, cx: &mut Context<'_>) {
        for (key, other) in sessions::list_by_owner(cx, &self.record.owner) {
            if key != self.key && other.stage != SessionStage::Invited {
                cx.view.delete(key);
            }
        }
    }

    /// Rotates the session secret, invalidating the old one.
    pub(super) fn reissue(&self, cx: &mut Context<'_>) -> IssuedSession {
        self.end(cx);
        self.issue_copy(cx, self.kind)
    }

    pub(super) fn issue_copy(&self, cx: &mut Context<'_>, kind: SessionKind) -> IssuedSession {
        let seconds = cx.view.configuration().settings.selfservice_session_seconds();
        let record = SessionV1 { expires_at: cx.facts.now.plus_seconds(seconds), ..self.record.clone() };
        sessions::issue(cx, kind, record, self.proof_to_store())
    }

    pub(super) fn policy_subject(&self) -> PolicyTarget<'_> {
        PolicyTarget::user(&self.user)
    }

    pub(super) fn auth_context<'a>(&'a self, cx: &Context<'a>) -> AuthContext<'a> {
        AuthContext::direct(cx, self.kind.entry(), Some(&self.user))
    }

    pub(super) fn is_permitted(&self, cx: &mut Context<'_>, action: &str) -> Result<bool, Stop> {
        allows(cx, self.policy_subject(), action)
    }

    pub(super) fn require_permission(&self, cx: &mut Context<'_>, action: &str) -> Result<(), Stop> {
        if self.is_permitted(cx, action)? {
            return Ok(());
        }
        Err(Refusal::NotAllowed(text!(error_policy_settings_do_not_allow_issue, action)).into())
    }

    /// Returns true if this session started the token's pending enrollment.
    pub(super) fn is_enrolling(&self, serial: &Serial, token: &TokenV1) -> bool {
        self.record.enrolling_token.as_ref() == Some(serial) && is_pending(token)
    }

    /// Returns the tokens this session can access, oldest first. Excludes enrollments started by other sessions,
    /// because those sessions may have used stronger authentication.
    pub(super) fn tokens(&self, cx: &mut Context<'_>) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
        if self.record.stage == SessionStage::Password {
            return self.second_factors(cx);
        }
        let serials = tokens_of(cx, &self.user);
        let mut tokens = cx.view.tokens(serials);
        tokens.retain(|(serial, token)| {
            self.is_enrolling(serial, token)
                || (self.is_finished_invitation() && self.record.enrolling_token.as_ref() == Some(serial))
                || self.has_made_through_link(token)
                || !(is_pending(token) || self.record.stage == SessionStage::Invited)
        });
        tokens.sort_by_key(|(_, token)| token.created_at);
        Ok(tokens)
    }

    /// Returns the fully enrolled tokens that can serve as a second factor, oldest first.
    pub(super) fn second_factors(&self, cx: &mut Context<'_>) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
        if self.record.stage == SessionStage::Invited {
            return Ok(Vec::new());
        }
        if self.kind == SessionKind::Admin {
            let serials = Requirement::load(cx, &self.user)?.into_tokens();
            return Ok(cx.view.tokens(serials));
        }
        let mut accepted = Vec::new();
        for (serial, token) in second_factors(cx, &self.user)? {
            if self.kind != SessionKind::Oidc || lasting_objection(cx, &self.user, &serial)?.is_none() {
                accepted.push((serial, token));
            }
        }
        Ok(accepted)
    }

    /// Returns true if the token's PIN is needed despite the password. A passkey's never is.
    pub(super) fn needs_pin(
        &self,
        cx: &mut Context<'_>,
        (serial, token): (&Serial, &Arc<TokenV1>),
    ) -> Result<bool, Stop> {
        if !self.kind.entry().rules().needs_pin_after_password {
            return Ok(false);
        }
        let (auth, source) = (self.auth_context(cx), effective_token(cx, token));
        Ok(source.token_type != TokenType::Fido2
            && otp_pin_mode(cx, auth, std::slice::from_ref(serial))? == OtpPinMode::TokenPin
            && has_pin(cx, serial, token)?)
    }

    /// Returns one accessible token and records it in the audit row. Other users' tokens are reported as nonexistent.
    pub(super) fn token(
        &self,
        cx: &mut Context<'_>,
        serial: Option<&str>,
    ) -> Result<(Serial, Arc<TokenV1>), Stop> {
        let tokens = self.tokens(cx)?;
        select_token(cx, tokens, serial)
    }

    /// Records that a second factor was verified. A session from an enrollment link then lasts only for its last page.
    pub(super) fn confirm(&mut self, cx: &mut Context<'_>, evidence: &Evidence) {
        // A token that the session has just enrolled is no stronger than the one that it had shown before.
        if self.is_login || self.proof.factor.is_none() {
            self.proof.factor = proof::factor(cx, &self.user, evidence);
        }
        (self.record.confirmed_at, self.record.pending_challenge) = (Some(cx.facts.now), None);
        if self.record.stage == SessionStage::Invited {
            self.record.expires_at = cx.facts.now.plus_seconds(STEP_UP_GRACE_SECONDS);
        }
    }

    pub(super) fn is_finished_invitation(&self) -> bool {
        self.record.stage == SessionStage::Invited && self.record.confirmed_at.is_some()
    }

    /// Returns true if this session may add recovery codes. A link may replace only those that it has made itself,
    /// whose page may never have arrived.
    pub(super) fn may_add_recovery_codes(&self, cx: &mut Context<'_>) -> bool {
        let has_other_codes = tokens_of(cx, &self.user).iter().any(|serial| {
            cx.view.token(serial).is_some_and(|token| {
                token.token_type == TokenType::Tan && !self.has_made_through_link(&token)
            })
        });
        // They are only a fallback for an application's sign-in, and an administrator's accepts no self-enrolled token.
        (self.application.is_none() || self.new_token(cx).is_some())
            && !self.user.is_administrator()
            && (self.record.stage != SessionStage::Invited || !has_other_codes)
    }

    /// Returns what marks the recovery codes that a finished invitation makes. A serial alone could be used again.
    pub(super) fn link_mark(&self) -> Option<String> {
        let (serial, at) = self.record.enrolling_token.as_ref().zip(self.record.confirmed_at)?;
        self.is_finished_invitation().then(|| format!("{serial} {}", at.0))
    }

    fn has_made_through_link(&self, token: &TokenV1) -> bool {
        token_info::text(&token.info, LINK_MARK_KEY)
            .is_some_and(|mark| self.link_mark().as_deref() == Some(mark))
    }

    /// Returns when a second factor was last verified. A session that does not say which one has to ask again.
    pub(super) fn confirmed_at(&self) -> Option<UnixMillis> {
        let is_known = self.proof.factor.is_some() || self.record.stage == SessionStage::Invited;
        self.record.confirmed_at.filter(|_| is_known)
    }

    /// Returns for how long a second factor allows changes, or `None` if they need none.
    fn fresh_seconds(&self, cx: &mut Context<'_>) -> Result<Option<u64>, Stop> {
        Ok(match value(cx, &FRESH_FACTOR, self.policy_subject())? {
            Some(IntOrDuration::Int(0) | IntOrDuration::Seconds(0)) => None,
            // An action without a value is parsed as 1.
            None | Some(IntOrDuration::Int(1)) => Some(STEP_UP_GRACE_SECONDS),
            Some(IntOrDuration::Int(seconds)) => {
                Some(u64::try_from(seconds).unwrap_or(STEP_UP_GRACE_SECONDS))
            }
            Some(IntOrDuration::Seconds(seconds)) => Some(seconds),
        })
    }

    /// Returns true if the user must verify a second factor before changing login methods.
    pub(super) fn needs_step_up(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let Some(seconds) = self.fresh_seconds(cx)? else { return Ok(false) };
        if self.confirmed_at().is_some_and(|at| cx.facts.now <= at.plus_seconds(seconds)) {
            return Ok(false);
        }
        has_factor(cx, &self.user)
    }

    /// Returns the factor beyond whose access a session with this proof may change nothing, unless the password suffices.
    fn limiting_factor(
        &self,
        cx: &mut Context<'_>,
        proof: SessionProofV1,
    ) -> Result<Option<ShownFactorV1>, Stop> {
        let needs_factor = self.fresh_seconds(cx)?.is_some() || requires_factor(cx)?;
        // Whether a password alone may make this change was the action's question, with `require_recent_mfa`.
        let is_unconfirmed =
            sessions::get_unexpired(cx, &self.key).is_some_and(|stored| stored.confirmed_at.is_none());
        // No policy lets a password replace an administrator's token.
        let changes = cx.view.token_changes();
        let mut tokens = changes.iter().flat_map(|change| change.before.iter().chain(&change.after));
        if proof.has_password
            && (is_unconfirmed || !needs_factor)
            && !tokens.any(|token| is_admin_token(token))
        {
            return Ok(None);
        }
        let unknown = || ShownFactorV1 { realms: vec![self.user.realm.clone()], ..ShownFactorV1::default() };
        Ok(Some(proof.factor.unwrap_or_else(unknown)))
    }

    pub(super) fn authorize_unlock(
        &self,
        cx: &mut Context<'_>,
        token: (&Serial, &TokenV1),
    ) -> Result<(), Stop> {
        let factor = self.limiting_factor(cx, self.proof.clone())?;
        factor.map_or(Ok(()), |factor| authority::check_unlock(cx, &factor, token))
    }

    /// Fails if the enrollment was started with only a password and the user has since gained a second factor.
    pub(super) fn authorize_completion(&self, cx: &mut Context<'_>, token: &TokenV1) -> Result<(), Stop> {
        if self.confirmed_at().is_some() || EnrollmentOrigin::Administrator.is_origin_of(token) {
            return Ok(());
        }
        if !EnrollmentOrigin::Login.is_origin_of(token) {
            return self.require_recent_mfa(cx);
        }
        if may_complete_enrollment(cx, &self.user)? { Ok(()) } else { Err(Refusal::StepUpRequired.into()) }
    }

    pub(super) fn require_recent_mfa(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        if self.needs_step_up(cx)? { Err(Refusal::StepUpRequired.into()) } else { Ok(()) }
    }
}

/// Selects the requested token and records it in the audit row.
pub(super) fn select_token(
    cx: &mut Context<'_>,
    tokens: Vec<(Serial, Arc<TokenV1>)>,
    requested: Option<&str>,
) -> Result<(Serial, Arc<TokenV1>), Stop> {
    let requested = required(requested, "serial")?;
    cx.audit.serial = requested.into();
    let found = tokens.into_iter().find(|(serial, _)| serial.as_str() == requested);
    let (serial, token) = found.ok_or_else(|| Refusal::UnknownSerial(requested.to_owned()))?;
    cx.audit.token_type = token.token_type.stored_name().into();
    Ok((serial, token))
}

/// Returns true if the rule that has opened a session without a second factor, or its link, still applies.
fn would_be_issued(cx: &mut Context<'_>, user: &KnownUser, record: &SessionV1) -> Result<bool, Stop> {
    let own = record.enrolling_token.as_ref().and_then(|serial| Some((serial, cx.view.token(serial)?)));
    match (record.stage, own) {
        (SessionStage::Invited, Some((serial, token))) => Ok(!((is_first_factor_only(&token)
            && has_factor_in_realm(cx, user)?)
            || has_lost_its_issuer(cx, user, (serial, &token))?)),
        (SessionStage::Complete, own) if record.confirmed_at.is_none() => {
            // The token that the session is setting up or activating must not end it.
            let challenge = record.pending_challenge.clone().and_then(|id| cx.view.get(&key::Challenge(id)));
            let has_own_token = own.is_some_and(|(_, token)| is_enrolled(&token))
                || challenge.is_some_and(|challenge| challenge.valid);
            Ok((has_own_token && admits_without_token(cx, user)?) || password_suffices(cx, user)?)
        }
        (SessionStage::Password | SessionStage::Complete | SessionStage::Invited, _) => Ok(true),
    }
}

/// Returns true if the portal lets this user in with the password alone.
pub(super) fn password_suffices(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Ok(waives_factor(cx, PolicyTarget::user(user))?
        || (admits_without_token(cx, user)? && !has_factor(cx, user)?))
}

fn admits_without_token(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Ok(!requires_factor(cx)? || allows(cx, PolicyTarget::user(user), MFA_PASS_ON_NO_TOKEN.name)?)
}

/// Returns true if the user has, had or might have a second factor in any realm.
pub(super) fn has_factor(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    Ok(Enrollment::load(cx, user)?.needs_factor())
}

/// Returns the fully enrolled tokens that can serve as a second factor, oldest first.
pub(super) fn second_factors(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<Vec<(Serial, Arc<TokenV1>)>, Stop> {
    let serials = Enrollment::load(cx, user)?.serials_in_realm;
    let mut tokens = cx.view.tokens(serials);
    tokens.retain(|(_, token)| token.token_type.rules().pending_state(&token.info).is_none());
    tokens.sort_by_key(|(_, token)| token.created_at);
    Ok(tokens)
}

/// Returns true if another server verifies the user's second factor.
pub(crate) fn is_verified_upstream(cx: &mut Context<'_>, user: &KnownUser) -> Result<bool, Stop> {
    let has_server =
        !user.is_administrator() && value(cx, &FORWARD_SERVER, PolicyTarget::user(user))?.is_some();
    Ok(has_server
        && (is_forwarded(cx, user)?
            || Enrollment::load(cx, user)?.completed.permits(cx, user, &FORWARD_SERVER)?))
}

/// `userservice/logout`: ends a session, if there is one. Works even if the resolver is down.
#[derive(Clone, Debug)]
pub struct SignOut(pub SessionCredential);

impl Request for SignOut {
    type Reply = ();

    fn decide(&self, cx: &mut Context<'_>) -> Result<(), Stop> {
        let key = self.0.kind.key(&self.0.secret);
        if let Some(session) = sessions::get_unexpired(cx, &key) {
            sessions::audit_user(cx, &session);
            cx.view.delete(key);
        }
        cx.audit.success = true;
        Ok(())
    }
}
