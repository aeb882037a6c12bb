//! An administrator's session: created at login, checked on every call, renewed before it expires.
//!
//! The signing key and revocations are replicated, so both logins and logouts take effect on every node.

use http::{HeaderMap, Method};
use subtle::ConstantTimeEq as _;
use tessera_core::decide::admins::end_all_sessions::is_signed_out;
use tessera_core::decide::admins::session::{
    AuthenticatedAdmin, credential_fingerprint, is_revoked, session_fingerprint, signing_key,
};
use tessera_core::decision::facts::{AdminSession, Administrator};
use tessera_core::resolver::resolver_name::is_local_admin_resolver;
use tessera_core::secret::{Keyring, constant_time_eq};
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tessera_core::user::{Owner, ResolverSpec, Serial};
use uuid::Uuid;
use zeroize::Zeroizing;

use super::cookie::{self, CookieNames};
use super::jwt::{self, Claims, InvalidToken, Subject};
use super::lifetime::Lifetime;

const CSRF_HEADER: &str = "x-csrf-token";

/// The cookie values for a newly issued session.
pub struct IssuedSession {
    pub token: String,
    pub csrf: String,
    /// The session ID, which is preserved across renewals.
    pub id: String,
}

/// Returns the session signing key, or `None` until the cluster is bootstrapped.
fn key(state: &dyn StateRead, keyring: &Keyring) -> Option<Zeroizing<Vec<u8>>> {
    match signing_key(state, keyring) {
        Ok(key) => key,
        Err(error) => {
            tracing::error!(%error, "failed to decrypt the signing key for administrator sessions");
            None
        }
    }
}

/// A validated administrator session.
#[derive(Clone, Debug)]
pub struct Session {
    pub claims: Claims,
    pub names: CookieNames,
    /// Whether the cookies must be reissued to include the credential fingerprint.
    pub(crate) is_outdated: bool,
    /// Whether this call may renew the session. True only if the administrator is known to still exist.
    pub(crate) may_renew: bool,
}

/// Validates the request's session. `state` must be up to date so that no logout is missed.
///
/// Fails if the administrator was removed, was signed out or has changed their password. What depends on a
/// resolver or a policy is checked in [`super::admin_recheck`].
pub(crate) fn resume(
    state: &dyn StateRead,
    keyring: &Keyring,
    presented: RequestCredentials<'_>,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<Session, InvalidToken> {
    let key = key(state, keyring).ok_or(InvalidToken)?;
    let session = presented.check(state, &key, now)?;
    if session.claims.is_too_old(now, lifetime) || session.claims.is_signed_out(state) {
        return Err(InvalidToken);
    }
    let fingerprint =
        session_fingerprint(state, keyring, &key, &session.claims.administrator()).ok_or(InvalidToken)?;
    if constant_time_eq(fingerprint.as_bytes(), session.claims.standing.as_bytes()) {
        Ok(session)
    } else {
        Err(InvalidToken)
    }
}

/// Starts a session for an authenticated administrator.
pub fn begin(
    state: &dyn StateRead,
    keyring: &Keyring,
    admitted: &AuthenticatedAdmin,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<(IssuedSession, CookieNames), InvalidToken> {
    let key = key(state, keyring).ok_or(InvalidToken)?;
    let identity = new_identity(state, keyring, &key, admitted)?;
    Ok((issue(&admitted.administrator, identity, &key, now, lifetime)?, CookieNames::new(&key)))
}

fn new_identity(
    state: &dyn StateRead,
    keyring: &Keyring,
    key: &[u8],
    admitted: &AuthenticatedAdmin,
) -> Result<SessionIdentity, InvalidToken> {
    let fingerprint =
        session_fingerprint(state, keyring, key, &admitted.administrator).ok_or(InvalidToken)?;
    let credential = admitted.credential.as_ref().map(|text| credential_fingerprint(key, text));
    let is_local = is_local_admin_resolver(&admitted.administrator.resolver);
    Ok(SessionIdentity {
        jti: Uuid::new_v4().to_string(),
        fingerprint,
        credential: credential.unwrap_or_default(),
        user_id: if is_local { String::new() } else { admitted.user_id.to_string() },
        started_at: admitted.at,
        token: admitted.token.as_ref().map(ToString::to_string),
    })
}

/// A stateless authentication token that is valid for one purpose only.
#[derive(Clone, Copy, Debug)]
pub struct ScopedToken {
    kind: &'static str,
    seconds: u64,
}

impl ScopedToken {
    /// The token issued after the first sign-in step. In the second step, it proves that the password was correct.
    pub const FIRST_STEP: Self = Self { kind: jwt::PASSWORD, seconds: 300 };
    /// Authenticates privacyIDEA plugins.
    pub const PRIVACYIDEA: Self = Self { kind: jwt::PRIVACYIDEA_PLUGIN, seconds: 3600 };

    pub fn issue(
        self,
        state: &dyn StateRead,
        keyring: &Keyring,
        admitted: &AuthenticatedAdmin,
        now: UnixMillis,
    ) -> Result<String, InvalidToken> {
        let key = key(state, keyring).ok_or(InvalidToken)?;
        let identity = new_identity(state, keyring, &key, admitted)?;
        let lifetime = Lifetime { expires: self.seconds, refresh: 0, max: self.seconds };
        let claims =
            Claims { kind: self.kind.to_owned(), ..claims(&admitted.administrator, identity, now, lifetime) };
        jwt::sign(&claims, &key)
    }

    /// Verifies the token and checks that the administrator's password has not changed.
    pub fn check(
        self,
        state: &dyn StateRead,
        keyring: &Keyring,
        proof: &str,
        now: UnixMillis,
    ) -> Result<Claims, InvalidToken> {
        let key = key(state, keyring).ok_or(InvalidToken)?;
        let claims = jwt::verify_token_of_kind(proof, &key, now.seconds(), self.kind)?;
        if claims.is_signed_out(state) || is_revoked(state, &claims.jti) {
            return Err(InvalidToken);
        }
        let fingerprint =
            session_fingerprint(state, keyring, &key, &claims.administrator()).ok_or(InvalidToken)?;
        if constant_time_eq(fingerprint.as_bytes(), claims.standing.as_bytes()) {
            Ok(claims)
        } else {
            Err(InvalidToken)
        }
    }
}

pub fn names(state: &dyn StateRead, keyring: &Keyring) -> Result<CookieNames, InvalidToken> {
    Ok(CookieNames::new(&key(state, keyring).ok_or(InvalidToken)?))
}

/// Returns the names of this cluster's cookies if the request has one, even one whose session is over.
pub(crate) fn presented_names(
    state: &dyn StateRead,
    keyring: &Keyring,
    headers: &HeaderMap,
) -> Option<CookieNames> {
    let key = key(state, keyring)?;
    let names = names_for(&key, headers);
    let has_cookie =
        names.tokens(headers).into_iter().flatten().any(|token| jwt::is_signed_with_key(token, &key));
    has_cookie.then_some(names)
}

/// Leaves LinOTP's names to another cluster that is using them.
fn names_for(key: &[u8], headers: &HeaderMap) -> CookieNames {
    let mut names = CookieNames::new(key);
    let [_, common] = names.tokens(headers);
    names.sets_linotp_names =
        common.is_none_or(|token| token.is_empty() || jwt::is_signed_with_key(token, key));
    names
}

/// Extends a session, keeping its ID.
pub fn renew(
    state: &dyn StateRead,
    keyring: &Keyring,
    claims: &Claims,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<IssuedSession, InvalidToken> {
    let key = key(state, keyring).ok_or(InvalidToken)?;
    let Claims { jti, standing: fingerprint, credential, sub, token, .. } = claims.clone();
    let identity = SessionIdentity {
        jti,
        fingerprint,
        credential,
        user_id: sub.user_id,
        started_at: claims.started_at(),
        token,
    };
    issue(&claims.administrator(), identity, &key, now, lifetime)
}

/// Reissues the token with updated claims, keeping its expiry and CSRF token.
pub(crate) fn reissue(
    state: &dyn StateRead,
    keyring: &Keyring,
    claims: &Claims,
) -> Result<IssuedSession, InvalidToken> {
    let key = key(state, keyring).ok_or(InvalidToken)?;
    Ok(IssuedSession { token: jwt::sign(claims, &key)?, csrf: claims.csrf.clone(), id: claims.jti.clone() })
}

/// Adds the credential fingerprint to a session that has none, because the resolver did not report one at login.
pub(crate) fn add_credential(
    state: &dyn StateRead,
    keyring: &Keyring,
    claims: &mut Claims,
    current: &AuthenticatedAdmin,
) {
    if claims.credential.is_empty()
        && let Some(credential) = &current.credential
        && let Some(key) = key(state, keyring)
    {
        claims.credential = credential_fingerprint(&key, credential);
    }
}

/// The claims, other than the subject, that are preserved when a session is renewed.
struct SessionIdentity {
    jti: String,
    fingerprint: String,
    credential: String,
    user_id: String,
    started_at: UnixMillis,
    token: Option<String>,
}

fn issue(
    admin: &Administrator,
    identity: SessionIdentity,
    key: &[u8],
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<IssuedSession, InvalidToken> {
    let claims = claims(admin, identity, now, lifetime);
    Ok(IssuedSession { token: jwt::sign(&claims, key)?, csrf: claims.csrf, id: claims.jti })
}

fn claims(admin: &Administrator, identity: SessionIdentity, now: UnixMillis, lifetime: Lifetime) -> Claims {
    Claims {
        fresh: false,
        iat: now.seconds(),
        began_at: identity.started_at.0,
        jti: identity.jti,
        kind: jwt::ACCESS_TOKEN_TYPE.to_owned(),
        sub: Subject {
            username: admin.login.clone(),
            realm: admin.realm.clone(),
            resolver: admin.resolver.as_str().to_owned(),
            ignores_case: admin.lowercase_login.is_some(),
            user_id: identity.user_id,
        },
        nbf: now.seconds(),
        csrf: Uuid::new_v4().to_string(),
        standing: identity.fingerprint,
        credential: identity.credential,
        token: identity.token,
        exp: lifetime.expiry(identity.started_at, now),
    }
}

/// The parts of a request that carry session credentials.
#[derive(Clone, Copy, Debug)]
pub struct RequestCredentials<'a> {
    /// All methods except GET and HEAD require the CSRF token.
    pub method: &'a Method,
    pub headers: &'a HeaderMap,
    /// The CSRF token from the form body, if the endpoint accepts it there.
    pub(crate) form_csrf: Option<&'a str>,
    /// The session ID. `/admin/getsession` clients send it in place of the CSRF token, which changes on renewal.
    pub(crate) legacy_id: Option<&'a str>,
}

impl RequestCredentials<'_> {
    /// Validates the session. `state` must be up to date so that no logout is missed.
    pub fn check(self, state: &dyn StateRead, key: &[u8], now: UnixMillis) -> Result<Session, InvalidToken> {
        let names = names_for(key, self.headers);
        let claims = names
            .tokens(self.headers)
            .into_iter()
            .flatten()
            .find_map(|token| self.check_token(token, &names, state, key, now).ok())
            .ok_or(InvalidToken)?;
        Ok(Session { claims, names, is_outdated: false, may_renew: true })
    }

    fn check_token(
        self,
        token: &str,
        names: &CookieNames,
        state: &dyn StateRead,
        key: &[u8],
        now: UnixMillis,
    ) -> Result<Claims, InvalidToken> {
        let claims = jwt::verify(token, key, now.seconds())?;
        let passes_csrf = matches!(*self.method, Method::GET | Method::HEAD)
            || self.csrf_matches(&claims.csrf, names)
            || self.legacy_id.is_some_and(|id| constant_time_eq(id.as_bytes(), claims.jti.as_bytes()));
        if !passes_csrf {
            return Err(InvalidToken);
        }
        if is_revoked(state, &claims.jti) {
            tracing::warn!(session.login = claims.sub.username, "a session token was used after logout");
            return Err(InvalidToken);
        }
        Ok(claims)
    }

    /// Returns true if the request came from one of our pages.
    ///
    /// Some cookie names are shared by all clusters. If another cluster on this host set those cookies, our pages read
    /// that cluster's CSRF token. Sending that token in a header still proves that the request is same-origin, because
    /// a cross-site form cannot set headers.
    fn csrf_matches(self, expected: &str, names: &CookieNames) -> bool {
        let same = |presented: &[u8], expected: &str| presented.ct_eq(expected.as_bytes()).into();
        match self.headers.get(CSRF_HEADER).map(http::HeaderValue::as_bytes) {
            Some(header) => {
                let read = cookie::linotp_csrf(self.headers)
                    .filter(|value| !names.sets_linotp_names && !value.is_empty());
                same(header, expected) || read.is_some_and(|read| same(header, read))
            }
            None => self.form_csrf.is_some_and(|form| same(form.as_bytes(), expected)),
        }
    }
}

impl Claims {
    /// Converts to the core's session type.
    pub fn session(&self) -> AdminSession {
        let resolver = ResolverSpec::from(self.sub.resolver.as_str());
        let user_id = if is_local_admin_resolver(&resolver) { &self.sub.username } else { &self.sub.user_id };
        let owner = Owner { resolver, user_id: user_id.as_str().into() };
        let token = self.token.as_deref().map(Serial::from);
        AdminSession { id: self.jti.clone(), owner, started_at: self.started_at(), token }
    }

    fn is_signed_out(&self, state: &dyn StateRead) -> bool {
        is_signed_out(state, &self.session())
    }

    pub fn administrator(&self) -> Administrator {
        Administrator {
            login: self.sub.username.clone(),
            lowercase_login: self.sub.ignores_case.then(|| self.sub.username.to_lowercase()),
            realm: self.sub.realm.clone(),
            resolver: ResolverSpec::from(self.sub.resolver.as_str()),
        }
    }
}

#[cfg(test)]
mod tests;
