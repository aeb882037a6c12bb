//! An administrator's session: created at login, checked on every call, renewed before it expires.
//!
//! The signing key and the sessions are replicated, so both logins and logouts take effect on every node.

use http::{HeaderMap, Method, StatusCode};
use subtle::ConstantTimeEq as _;
use tessera_core::decide::admins::session::{
    AuthenticatedAdmin, credential_fingerprint, session_fingerprint, signing_key,
};
use tessera_core::decide::admins::stored_session::{CompleteSession, SIGN_IN_SECONDS, is_live};
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::{AdminSession, Administrator, Caller};
use tessera_core::resolver::resolver_name::is_local_admin_resolver;
use tessera_core::secret::{Keyring, SecretText, constant_time_eq};
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tessera_core::user::{Owner, ResolverSpec, Serial};
use tessera_node::Node;
use uuid::Uuid;
use zeroize::Zeroizing;

use super::cookie::{self, CookieNames};
use super::jwt::{self, Claims, InvalidToken, Subject};
use super::lifetime::Lifetime;
use crate::error::Failure;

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

/// Validates the request's session token. The session itself may have ended; see [`Claims::is_live`].
///
/// Fails if the administrator was removed or has changed their password. What depends on a resolver or a policy is
/// checked in [`super::admin_recheck`].
pub(crate) fn verify(
    state: &dyn StateRead,
    keyring: &Keyring,
    presented: RequestCredentials<'_>,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<Session, InvalidToken> {
    let key = key(state, keyring).ok_or(InvalidToken)?;
    let session = presented.check(state, &key, now)?;
    let is_valid =
        !session.claims.is_too_old(now, lifetime) && session.claims.has_standing(state, keyring, &key);
    is_valid.then_some(session).ok_or(InvalidToken)
}

/// Like [`verify`], with the local state and without the CSRF check, so the result must not authorize a change.
pub(crate) fn peek(node: &Node, headers: &HeaderMap, lifetime: Lifetime) -> Option<Session> {
    let presented = RequestCredentials { method: &Method::GET, headers, form_csrf: None, legacy_id: None };
    verify(&*node.store().view(), &node.keyring(), presented, node.store().now(), lifetime).ok()
}

/// Returns the claims for a sign-in whose first step has succeeded.
pub fn claims_of(node: &Node, admitted: &AuthenticatedAdmin) -> Result<Claims, Failure> {
    let (state, keyring, AuthenticatedAdmin { administrator: admin, credential, session }) =
        (node.store().view(), node.keyring(), admitted);
    let key = key(&*state, &keyring).ok_or_else(not_ready)?;
    let is_local = is_local_admin_resolver(&admin.resolver);
    Ok(Claims {
        fresh: false,
        iat: 0,
        began_at: session.started_at.0,
        jti: session.id.clone(),
        kind: String::new(),
        sub: Subject {
            username: admin.login.clone(),
            realm: admin.realm.clone(),
            resolver: admin.resolver.as_str().to_owned(),
            ignores_case: admin.lowercase_login.is_some(),
            user_id: if is_local { String::new() } else { session.owner.user_id.to_string() },
        },
        nbf: 0,
        csrf: String::new(),
        standing: session_fingerprint(&*state, &keyring, &key, admin).ok_or_else(not_ready)?,
        credential: credential.as_ref().map(|text| credential_fingerprint(&key, text)).unwrap_or_default(),
        token: session.token.as_ref().map(ToString::to_string),
        exp: None,
    })
}

fn not_ready() -> Failure {
    Failure::unavailable_here("failed to start the session; try again".to_owned())
}

/// Completes a sign-in, and returns its cookies.
pub async fn begin(
    node: &Node,
    caller: &Caller,
    claims: &Claims,
    lifetime: Lifetime,
) -> Result<(IssuedSession, CookieNames), Failure> {
    complete(node, caller, claims, lifetime).await?;
    let (state, keyring) = (node.store().view(), node.keyring());
    let issued =
        reissue(&*state, &keyring, &claims.renewed(jwt::ACCESS_TOKEN_TYPE, node.store().now(), lifetime));
    issued.ok().zip(key(&*state, &keyring).map(|key| CookieNames::new(&key))).ok_or_else(not_ready)
}

/// Completes the sign-in of a privacyIDEA plugin, and returns its token.
pub async fn begin_for_plugin(node: &Node, caller: &Caller, claims: &Claims) -> Result<String, Failure> {
    complete(node, caller, claims, ScopedToken::PRIVACYIDEA.lifetime()).await?;
    ScopedToken::PRIVACYIDEA.issue(node, claims)
}

async fn complete(node: &Node, caller: &Caller, claims: &Claims, lifetime: Lifetime) -> Result<(), Failure> {
    let request = CompleteSession {
        session: claims.session(),
        expires_at: claims.started_at().plus_seconds(lifetime.max),
    };
    let is_live = node.run(request, caller.clone()).await?.map_err(Failure::Unaudited)?;
    is_live
        .then_some(())
        .ok_or(Failure::Status { refusal: Refusal::NoSession, status: StatusCode::UNAUTHORIZED })
}

/// A signed token that is valid for one purpose only.
#[derive(Clone, Copy, Debug)]
pub struct ScopedToken {
    kind: &'static str,
    seconds: u64,
}

impl ScopedToken {
    /// The token issued after the first sign-in step. In the second step, it proves that the password was correct.
    pub const FIRST_STEP: Self = Self { kind: jwt::PASSWORD, seconds: SIGN_IN_SECONDS };
    /// Authenticates privacyIDEA plugins.
    pub const PRIVACYIDEA: Self = Self { kind: jwt::PRIVACYIDEA_PLUGIN, seconds: 3600 };

    const fn lifetime(self) -> Lifetime {
        Lifetime { expires: self.seconds, refresh: 0, max: self.seconds }
    }

    pub fn issue(self, node: &Node, claims: &Claims) -> Result<String, Failure> {
        let claims = claims.renewed(self.kind, node.store().now(), self.lifetime());
        Ok(reissue(&*node.store().view(), &node.keyring(), &claims).map_err(|_| not_ready())?.token)
    }

    /// Verifies the token and checks that the administrator's password has not changed. Its session may have ended.
    pub fn check(
        self,
        state: &dyn StateRead,
        keyring: &Keyring,
        proof: &str,
        now: UnixMillis,
    ) -> Result<Claims, InvalidToken> {
        let key = key(state, keyring).ok_or(InvalidToken)?;
        let claims = jwt::verify(proof, &key, now.seconds(), self.kind)?;
        claims.has_standing(state, keyring, &key).then_some(claims).ok_or(InvalidToken)
    }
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

/// Signs the claims as they are.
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
    current: Option<&SecretText>,
) {
    if claims.credential.is_empty()
        && let Some(credential) = current
        && let Some(key) = key(state, keyring)
    {
        claims.credential = credential_fingerprint(&key, credential);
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
    /// Of a browser's two cookies, prefers one whose session is known to be alive.
    fn check(self, state: &dyn StateRead, key: &[u8], now: UnixMillis) -> Result<Session, InvalidToken> {
        let names = names_for(key, self.headers);
        let tokens = names.tokens(self.headers).into_iter().flatten();
        let valid = tokens.filter_map(|token| self.check_token(token, &names, key, now).ok());
        let claims = valid.min_by_key(|claims| !claims.is_live(state)).ok_or(InvalidToken)?;
        Ok(Session { claims, names, is_outdated: false, may_renew: true })
    }

    fn check_token(
        self,
        token: &str,
        names: &CookieNames,
        key: &[u8],
        now: UnixMillis,
    ) -> Result<Claims, InvalidToken> {
        let claims = jwt::verify(token, key, now.seconds(), jwt::ACCESS_TOKEN_TYPE)?;
        let passes_csrf = matches!(*self.method, Method::GET | Method::HEAD)
            || self.csrf_matches(&claims.csrf, names)
            || self.legacy_id.is_some_and(|id| constant_time_eq(id.as_bytes(), claims.jti.as_bytes()));
        passes_csrf.then_some(claims).ok_or(InvalidToken)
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

    /// `state` must be up to date, so that no sign-in or sign-out is missed.
    pub(crate) fn is_live(&self, state: &dyn StateRead) -> bool {
        is_live(state, &self.session())
    }

    fn has_standing(&self, state: &dyn StateRead, keyring: &Keyring, key: &[u8]) -> bool {
        session_fingerprint(state, keyring, key, &self.administrator())
            .is_some_and(|current| constant_time_eq(current.as_bytes(), self.standing.as_bytes()))
    }

    /// Returns the claims of another token for the same session.
    pub(crate) fn renewed(&self, kind: &str, now: UnixMillis, lifetime: Lifetime) -> Self {
        let (kind, csrf, exp) =
            (kind.to_owned(), Uuid::new_v4().to_string(), lifetime.expiry(self.started_at(), now));
        Self { iat: now.seconds(), nbf: now.seconds(), kind, csrf, exp, ..self.clone() }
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
