//! An administrator's password check, and what their session is bound to. The `api` crate issues and parses the session token itself.

use data_encoding::HEXLOWER;
use zeroize::Zeroizing;

use super::local_accounts::{audit_name, put_admin};
use super::roles::bindings::bind_at_sign_in;
use super::{set_audit_user, stored_session};
use crate::algo::foreign_hash::ForeignHash;
use crate::decide::auth_context::AuthContext;
use crate::decide::directory::user::{KnownUser, UserLookup, resolver_ref, split_login, user_by_login};
use crate::decide::directory::{outage, prefetch_login};
use crate::decide::foreign_pin;
use crate::decide::password::{self, has_encoding_errors};
use crate::decide::person::account_status::{self, reported_restriction};
use crate::decide::person::administrator::is_in_grace_period;
use crate::decide::policy_lookup::PolicyTarget;
use crate::decide::prelude::*;
use crate::decide::protection;
use crate::decide::rights::grants::{lacks_role, local_account};
use crate::decide::stored::session_check::ask_password_version;
use crate::decision::LoginSubject;
use crate::decision::facts::{AdminSession, Administrator};
use crate::secret::{Keyring, SIGNING_KEY_NAME, SealError, hmac_sha256};
use crate::user::AdminLogin as Login;

/// A dummy hash that is checked for unknown local administrators, so that timing does not reveal which ones exist. It
/// has the same parameters as real hashes (argon2id, 19 MiB, 2 passes), and no known password matches it.
const DUMMY_HASH: &str =
    "$argon2id$v=19$m=19456,t=2,p=1$bm9ib2R5cyBzYWx0IDE2$bm9ib2R5IGtub3dzIHRoZSBwYXNzd29yZCBvZiB0aGk";

/// `admin/login`: tries the resolvers of the admin realm in order, until one accepts the password. The login is
/// split into user and realm only with `privacyidea_login_names`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdminLogin {
    /// The `username` parameter.
    pub login: String,
    pub password: SecretText,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AuthenticatedAdmin {
    pub administrator: Administrator,
    /// Binds the session to the resolver entry. It changes when the password changes or the login is reassigned.
    ///
    /// `None` if the resolver did not provide it, and for local administrators, who use `session_fingerprint` instead.
    pub credential: Option<SecretText>,
    /// Its token is set once the second factor has been checked.
    pub session: AdminSession,
}

impl AuthenticatedAdmin {
    fn new(
        cx: &mut Context<'_>,
        administrator: Administrator,
        owner: Owner,
        credential: Option<SecretText>,
    ) -> Self {
        Self { session: stored_session::open(cx, &administrator, owner), administrator, credential }
    }

    #[must_use]
    pub fn with_token(mut self, token: Option<Serial>) -> Self {
        self.session.token = token;
        self
    }
}

impl Request for AdminLogin {
    /// `None` if the login is refused, whatever the reason.
    type Reply = Option<AuthenticatedAdmin>;

    fn queue_key(&self) -> Option<String> {
        Some(format!("admin {}", self.login))
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<Option<AuthenticatedAdmin>, Stop> {
        let (login, password) = (self.login.trim().to_owned(), self.password.clone());
        Self { login, password }.authenticate(cx)
    }
}

/// An [`AdminLogin`] that tells an outage from a rejection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExplainedAdminLogin(pub AdminLogin);

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdminLoginResult {
    Accepted(Box<AuthenticatedAdmin>),
    Rejected,
    /// A resolver could not check the password. This is no refusal, because a guess at another one must be committed.
    Unavailable,
}

impl Request for ExplainedAdminLogin {
    type Reply = AdminLoginResult;

    fn queue_key(&self) -> Option<String> {
        self.0.queue_key()
    }

    fn decide(&self, cx: &mut Context<'_>) -> Result<AdminLoginResult, Stop> {
        Ok(match self.0.decide(cx)? {
            Some(admin) => AdminLoginResult::Accepted(Box::new(admin)),
            None if outage::affects_sign_in(cx)? => AdminLoginResult::Unavailable,
            None => AdminLoginResult::Rejected,
        })
    }
}

fn is_admitted(cx: &mut Context<'_>, owner: &Owner) -> bool {
    let auth = AuthContext::direct(cx, EntryPoint::Admin, None);
    is_in_grace_period(cx, owner) || protection::admit(cx, auth, Some(owner))
}

impl AdminLogin {
    fn authenticate(&self, cx: &mut Context<'_>) -> Result<Option<AuthenticatedAdmin>, Stop> {
        set_audit_user(cx, &self.login);
        let configuration = cx.view.configuration();
        if self.login.is_empty()
            || self.password.expose().is_empty()
            || has_encoding_errors(cx, self.password.expose())
        {
            return Ok(None);
        }
        let resolvers = configuration.admin_resolvers();
        let mut checked_accounts = Vec::new();
        for (position, spec) in resolvers.iter().enumerate() {
            // If this resolver's answer is not known yet, query the remaining resolvers at the same time, in case this
            // one is down or does not know the login.
            if prefetch_login(cx, &[spec], &self.login).is_err() {
                let all: Vec<&ResolverSpec> = resolvers.iter().skip(position).collect();
                prefetch_login(cx, &all, &self.login)?;
            }
            let unqualified = self.without_realm(cx, spec)?;
            let request = unqualified.as_ref().unwrap_or(self);
            let Some(authenticated) = request.authenticate_with(cx, spec, &mut checked_accounts)? else {
                continue;
            };
            let administrator = &authenticated.administrator;
            if lacks_role(cx, PolicyTarget::administrator(administrator).user.unwrap_or_default())? {
                cx.note("the user has no role");
                continue;
            }
            if administrator.login != self.login {
                cx.note(&format!("login typed as '{}'", self.login));
                cx.audit.user = administrator.login.as_str().into();
            }
            if cx.login.failure == Some(FailureReason::SourceBlocked) {
                // The block applied to a namesake in an earlier resolver.
                cx.audit.action_detail = "".into();
            }
            cx.audit.administrator = audit_name(administrator).into();
            cx.audit.success = true;
            return Ok(Some(authenticated));
        }
        if let Some(restriction) = reported_restriction(cx) {
            cx.record_failure_reason(restriction.reason());
        }
        let is_unexplained = cx.login.failure.is_none() && !cx.login.has_wrong_guess;
        if is_unexplained && !outage::record_unchecked_password(cx) && cx.resolver_unavailable {
            cx.record_failure_reason(FailureReason::ResolverUnavailable);
        }
        // The audit row has no reason for this case, but the failure counts as a guess.
        cx.login.failure.get_or_insert(FailureReason::WrongPassword);
        Ok(None)
    }

    /// Strips the realm from `name@realm` if that realm contains the resolver, and no user has the full name.
    fn without_realm(&self, cx: &mut Context<'_>, spec: &ResolverSpec) -> Result<Option<Self>, Stop> {
        let configuration = cx.view.configuration();
        let (login, Some(domain)) = split_login(&self.login) else { return Ok(None) };
        let realm = configuration.realms.get(&configuration.canonical_realm(domain));
        let is_qualified = configuration.settings.has_privacyidea_names()
            && !login.is_empty()
            && realm.is_some_and(|realm| realm.resolvers.contains(spec))
            && user_by_login(cx, spec, &self.login)? == UserLookup::Absent;
        Ok(is_qualified.then(|| Self { login: login.to_owned(), password: self.password.clone() }))
    }

    /// Checks the password against one resolver.
    ///
    /// Skips the Active Directory accounts in `checked_accounts`, so that one typo counts only once towards each
    /// account's lockout threshold.
    fn authenticate_with(
        &self,
        cx: &mut Context<'_>,
        spec: &ResolverSpec,
        checked_accounts: &mut Vec<[u8; 16]>,
    ) -> Result<Option<AuthenticatedAdmin>, Stop> {
        if is_local_admin_resolver(spec) {
            let owner = local_account(&self.login);
            cx.subjects.insert(LoginSubject::User(owner.clone()));
            if !is_admitted(cx, &owner) {
                return Ok(None);
            }
            let administrator = Administrator {
                login: self.login.clone(),
                lowercase_login: None,
                realm: ADMIN_REALM.to_owned(),
                resolver: spec.clone(),
            };
            return Ok(self
                .local_password_matches(cx)?
                .then(|| AuthenticatedAdmin::new(cx, administrator, owner, None)));
        }
        let UserLookup::Entry(entry) = user_by_login(cx, spec, &self.login)? else { return Ok(None) };
        let owner = entry.account_in(spec);
        cx.subjects.insert(LoginSubject::User(owner.clone()));
        if !is_admitted(cx, &owner) || entry.account.guid.is_some_and(|guid| checked_accounts.contains(&guid))
        {
            return Ok(None);
        }
        checked_accounts.extend(entry.account.guid);
        if let Some(block_reason) = account_status::check_administrator(cx, &owner, &entry)? {
            account_status::record_for(cx, block_reason, [owner]);
            return Ok(None);
        }
        // Read the stored credential before checking the password. That way, if the password changes in between, the
        // session ends immediately instead of surviving the change.
        let credential = credential(cx, &owner)?;
        let Some(resolver) = resolver_ref(cx, spec) else { return Ok(None) };
        let (user_id, password) = (owner.user_id.clone(), self.password.clone());
        let is_correct =
            password::check(cx, Question::CheckPassword { resolver, user_id, password })?.is_correct();
        if is_correct {
            cx.verified_subject = Some(LoginSubject::User(owner.clone()));
            bind_at_sign_in(cx, name_of(spec), &entry);
        }
        let administrator = administrator_from_entry(&entry, &self.login, spec);
        Ok(is_correct.then(|| AuthenticatedAdmin::new(cx, administrator, owner, credential)))
    }

    /// Verifies the password of a migrated administrator. If it is correct, replaces the old server's hash with
    /// Tessera's own.
    fn verify_and_replace(&self, cx: &mut Context<'_>, hash: ForeignHash) -> Result<bool, Stop> {
        if !foreign_pin::verify(cx, hash, self.password.expose())?.needed_to("check the password")? {
            return Ok(false);
        }
        put_admin(cx, &self.login, &self.password)?;
        Ok(true)
    }

    fn matches_hash(&self, cx: &Context<'_>, hash: SecretText) -> Result<bool, Stop> {
        let question = Question::VerifyPasswordHash { hash, password: self.password.clone() };
        Ok(cx.ask(question)?.verdict()?.needed_to("check the password")?)
    }

    pub(crate) fn local_password_matches(&self, cx: &mut Context<'_>) -> Result<bool, Stop> {
        let Some(admin) = cx.view.get(&key::Admin(Login::from(self.login.as_str()))) else {
            self.matches_hash(cx, DUMMY_HASH.into())?;
            return Ok(false);
        };
        let hash = cx.facts.keyring.open(Purpose::Administrator, &self.login, &admin.password)?;
        let corrupt = SealError::Corrupt(admin.password.key);
        let hash = SecretText::from(std::str::from_utf8(&hash).or(Err(corrupt))?);
        let is_correct = match ForeignHash::from_stored(hash.expose().as_bytes()) {
            Some(foreign) => self.verify_and_replace(cx, foreign)?,
            None => self.matches_hash(cx, hash)?,
        };
        cx.login.has_wrong_guess |= !is_correct;
        if is_correct {
            cx.verified_subject = Some(LoginSubject::User(local_account(&self.login)));
        }
        Ok(is_correct)
    }
}

/// Builds an administrator from a resolver entry. A resolver may accept several spellings of a login, so permissions
/// are based on the spelling stored in the resolver.
pub(crate) fn administrator_from_entry(
    entry: &UserEntry,
    input: &str,
    resolver: &ResolverSpec,
) -> Administrator {
    let login = if entry.login.is_empty() { input } else { &entry.login }.to_owned();
    Administrator {
        lowercase_login: entry.ignores_case.then(|| login.to_lowercase()),
        login,
        realm: ADMIN_REALM.to_owned(),
        resolver: resolver.clone(),
    }
}

/// Returns a fingerprint that changes whenever the administrator's sessions must be invalidated.
///
/// Returns `None` if the administrator was removed or their resolver is no longer in the admin realm.
#[must_use]
pub fn session_fingerprint(
    state: &dyn StateRead,
    keyring: &Keyring,
    key: &[u8],
    administrator: &Administrator,
) -> Option<String> {
    let realm = state.stored(&key::Realm(ADMIN_REALM.into()))?;
    if !realm.resolvers.contains(&administrator.resolver) {
        return None;
    }
    if !is_local_admin_resolver(&administrator.resolver) {
        return Some(String::new());
    }
    let login = administrator.login.as_str();
    let admin = state.stored(&key::Admin(Login::from(login)))?;
    let hash = keyring.open(Purpose::Administrator, login, &admin.password).ok()?;
    let fingerprint = hmac_sha256(key, &[b"standing", &hash]);
    Some(HEXLOWER.encode(fingerprint.first_chunk::<8>()?))
}

/// Describes an administrator whose passkey has been granted a login in place of the password.
pub(crate) fn admit_without_password(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<AuthenticatedAdmin, Stop> {
    // As after a password, the session is bound to this record.
    cx.view.read(&Key::Admin(user.login.as_str().into()));
    if !is_local_admin_resolver(&user.owner.resolver) {
        bind_at_sign_in(cx, name_of(&user.owner.resolver), &user.entry);
    }
    let administrator = administrator_from_entry(&user.entry, &user.submitted_login, &user.owner.resolver);
    let credential = credential(cx, &user.owner)?;
    Ok(AuthenticatedAdmin::new(cx, administrator, user.owner.clone(), credential))
}

/// Returns a value that changes when the user ID changes, or when the password changes (if the resolver can detect
/// that).
pub(crate) fn credential(cx: &mut Context<'_>, owner: &Owner) -> Result<Option<SecretText>, Stop> {
    if is_local_admin_resolver(&owner.resolver) {
        return Ok(None);
    }
    Ok(ask_password_version(cx, owner)?.map(|version| credential_of(owner, &version)))
}

pub(crate) fn credential_of(owner: &Owner, password_version: &SecretText) -> SecretText {
    SecretText::new(format!("{}\n{}", password_version.expose(), owner.user_id))
}

/// Returns what a session token holds in place of [`AuthenticatedAdmin::credential`]. `key` is the signing key.
#[must_use]
pub fn credential_fingerprint(key: &[u8], credential: &SecretText) -> String {
    let [a, b, c, d, e, f, g, h, ..] = hmac_sha256(key, &[b"credential", credential.expose().as_bytes()]);
    format!("{:016x}", u64::from_be_bytes([a, b, c, d, e, f, g, h]))
}

/// Returns the key that signs session tokens, or `None` before bootstrap has completed.
pub fn signing_key(
    state: &dyn StateRead,
    keyring: &Keyring,
) -> Result<Option<Zeroizing<Vec<u8>>>, SealError> {
    cluster_secret(state, keyring, SIGNING_KEY_NAME)
}

pub fn cluster_secret(
    state: &dyn StateRead,
    keyring: &Keyring,
    name: &str,
) -> Result<Option<Zeroizing<Vec<u8>>>, SealError> {
    let Some(secret) = state.stored(&key::ClusterSecret(name.into())) else {
        return Ok(None);
    };
    keyring.open(Purpose::Cluster, name, &secret.secret).map(Some)
}

#[cfg(test)]
mod tests;
