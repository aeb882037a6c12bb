//! An administrator's session: created at login, checked on every call, renewed near its end.
//!
//! The signing key and revocations are replicated, so a session is valid on every node and ends on every node.

use http::{HeaderMap, Method};
use subtle::ConstantTimeEq as _;
use tessera_core::decide::admins::session::{Admitted, is_revoked, signing_key, standing};
use tessera_core::facts::Administrator;
use tessera_core::secret::{Keyring, SecretText, equal, hmac_sha256};
use tessera_core::state::StateRead;
use tessera_core::time::UnixMillis;
use tessera_core::user::ResolverSpec;
use uuid::Uuid;
use zeroize::Zeroizing;

use super::cookie::{self, Names};
use super::jwt::{self, Claims, Refused, Subject};

/// Header with the CSRF value.
const CSRF_HEADER: &str = "x-csrf-token";

/// The minimum time a logout is remembered, in seconds. While the nodes' configuration is being changed, others may issue
/// longer sessions than this one.
const LIFETIME_ELSEWHERE: u64 = 24 * 3600;

/// Lifetimes of sessions, in seconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lifetime {
    /// How long a token is valid; 0 means for ever.
    pub(crate) expires: u64,
    /// A token with less than this left is replaced; 0 means never.
    pub(crate) refresh: u64,
}

/// A new pair of cookie values.
pub(crate) struct Issued {
    /// The session token.
    pub(crate) token: String,
    /// The CSRF value.
    pub(crate) csrf: String,
    /// Stays the same when the session is renewed.
    pub(crate) id: String,
}

/// The key that signs sessions; `None` until the cluster's first start is complete.
fn key(state: &dyn StateRead, keyring: &Keyring) -> Option<Zeroizing<Vec<u8>>> {
    match signing_key(state, keyring) {
        Ok(key) => key,
        Err(error) => {
            tracing::error!(%error, "the key that signs administrators' sessions cannot be opened");
            None
        }
    }
}

/// An administrator's session, as a request presents it.
#[derive(Clone, Debug)]
pub(crate) struct Session {
    /// The claims of its token.
    pub(crate) claims: Claims,
    /// The cookies that hold it.
    pub(crate) names: Names,
    /// Whether the cookies say less than a user store has told us since.
    pub(crate) is_outdated: bool,
    /// Whether the call may extend it: only if the administrator is known to still exist.
    pub(crate) renews: bool,
}

/// The session a request presents, on a state that contains every logout so far.
///
/// It has ended if its administrator was removed or has a new password; for those from user stores, [`super::watch`] finds out.
pub(crate) fn resume(
    state: &dyn StateRead,
    keyring: &Keyring,
    presented: Presented<'_>,
    now: UnixMillis,
) -> Result<Session, Refused> {
    let key = key(state, keyring).ok_or(Refused)?;
    let session = presented.check(state, &key, now)?;
    let standing = standing(state, keyring, &key, &session.claims.administrator()).ok_or(Refused)?;
    if equal(standing.as_bytes(), session.claims.standing.as_bytes()) { Ok(session) } else { Err(Refused) }
}

/// Starts the session of an administrator who was admitted.
pub(crate) fn begin(
    state: &dyn StateRead,
    keyring: &Keyring,
    admitted: &Admitted,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<(Issued, Names), Refused> {
    let key = key(state, keyring).ok_or(Refused)?;
    let basis = basis(state, keyring, &key, admitted)?;
    Ok((issue(&admitted.administrator, basis, &key, now, lifetime)?, Names::new(&key)))
}

/// What a new session rests on.
fn basis(
    state: &dyn StateRead,
    keyring: &Keyring,
    key: &[u8],
    admitted: &Admitted,
) -> Result<Basis, Refused> {
    let standing = standing(state, keyring, key, &admitted.administrator).ok_or(Refused)?;
    let credential = admitted.credential.as_ref().map(|text| sealed_credential(key, text));
    Ok(Basis { jti: Uuid::new_v4().to_string(), standing, credential: credential.unwrap_or_default() })
}

/// A token that proves a sign-in for one purpose, without a session and without keeping anything here.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Proof {
    kind: &'static str,
    seconds: u64,
}

impl Proof {
    /// To the second step of a sign-in, that the password was right.
    pub(crate) const FIRST_STEP: Self = Self { kind: jwt::PASSWORD, seconds: 300 };
    /// To the calls for privacyIDEA's plug-ins.
    pub(crate) const PLUGIN: Self = Self { kind: jwt::PLUGIN, seconds: 3600 };

    pub(crate) fn issue(
        self,
        state: &dyn StateRead,
        keyring: &Keyring,
        admitted: &Admitted,
        now: UnixMillis,
    ) -> Result<String, Refused> {
        let key = key(state, keyring).ok_or(Refused)?;
        let basis = basis(state, keyring, &key, admitted)?;
        let lifetime = Lifetime { expires: self.seconds, refresh: 0 };
        let claims =
            Claims { kind: self.kind.to_owned(), ..claims(&admitted.administrator, basis, now, lifetime) };
        jwt::sign(&claims, &key)
    }

    /// Who has shown the right password, and still has it.
    pub(crate) fn check(
        self,
        state: &dyn StateRead,
        keyring: &Keyring,
        proof: &str,
        now: UnixMillis,
    ) -> Result<Claims, Refused> {
        let key = key(state, keyring).ok_or(Refused)?;
        let claims = jwt::verify_kind(proof, &key, now.seconds(), self.kind)?;
        let standing = standing(state, keyring, &key, &claims.administrator()).ok_or(Refused)?;
        if equal(standing.as_bytes(), claims.standing.as_bytes()) { Ok(claims) } else { Err(Refused) }
    }
}

/// The names of this cluster's cookies.
pub(crate) fn names(state: &dyn StateRead, keyring: &Keyring) -> Result<Names, Refused> {
    Ok(Names::new(&key(state, keyring).ok_or(Refused)?))
}

/// Extends a session, which stays the same one.
pub(crate) fn renew(
    state: &dyn StateRead,
    keyring: &Keyring,
    claims: &Claims,
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<Issued, Refused> {
    let key = key(state, keyring).ok_or(Refused)?;
    let Claims { jti, standing, credential, .. } = claims.clone();
    issue(&claims.administrator(), Basis { jti, standing, credential }, &key, now, lifetime)
}

/// The token of a session with its current claims. It expires when the previous one would have, and pages keep their CSRF
/// value.
pub(crate) fn rewrite(state: &dyn StateRead, keyring: &Keyring, claims: &Claims) -> Result<Issued, Refused> {
    let key = key(state, keyring).ok_or(Refused)?;
    Ok(Issued { token: jwt::sign(claims, &key)?, csrf: claims.csrf.clone(), id: claims.jti.clone() })
}

/// What a session keeps of a user store's answer: enough to compare it, without revealing anything.
fn sealed_credential(key: &[u8], text: &SecretText) -> String {
    let [a, b, c, d, e, f, g, h, ..] = hmac_sha256(key, &[b"credential", text.expose().as_bytes()]);
    format!("{:016x}", u64::from_be_bytes([a, b, c, d, e, f, g, h]))
}

/// Whether the user store's current answer fits a session. The session adopts what it was started without.
pub(crate) fn still_fits(
    state: &dyn StateRead,
    keyring: &Keyring,
    claims: &mut Claims,
    now: &Admitted,
) -> bool {
    key(state, keyring).is_some_and(|key| claims.take_over(&key, now))
}

/// What all tokens of a session have in common, besides the administrator.
struct Basis {
    jti: String,
    standing: String,
    credential: String,
}

/// A new token.
fn issue(
    admin: &Administrator,
    basis: Basis,
    key: &[u8],
    now: UnixMillis,
    lifetime: Lifetime,
) -> Result<Issued, Refused> {
    let claims = claims(admin, basis, now, lifetime);
    Ok(Issued { token: jwt::sign(&claims, key)?, csrf: claims.csrf, id: claims.jti })
}

fn claims(admin: &Administrator, basis: Basis, now: UnixMillis, lifetime: Lifetime) -> Claims {
    Claims {
        fresh: false,
        iat: now.seconds(),
        jti: basis.jti,
        kind: jwt::ACCESS.to_owned(),
        sub: Subject {
            username: admin.login.clone(),
            realm: admin.realm.clone(),
            resolver: admin.resolver.as_str().to_owned(),
            ignores_case: admin.folded.is_some(),
        },
        nbf: now.seconds(),
        csrf: Uuid::new_v4().to_string(),
        standing: basis.standing,
        credential: basis.credential,
        exp: (lifetime.expires > 0).then(|| now.seconds().saturating_add(lifetime.expires)),
    }
}

/// What a request presents.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Presented<'a> {
    /// The request's method: all but GET and HEAD need the CSRF value.
    pub(crate) method: &'a Method,
    /// The request's headers.
    pub(crate) headers: &'a HeaderMap,
    /// The form field with the CSRF value, if forms may carry it.
    pub(crate) form_csrf: Option<&'a str>,
    /// What clients of `/admin/getsession` send instead: the session's id, because they miss renewals of the CSRF value.
    pub(crate) legacy: Option<&'a str>,
}

impl Presented<'_> {
    /// Checks the session on a state that contains every logout so far.
    ///
    /// Of two valid sessions the newest counts. A node that knows only the common names leaves the other cookies as they are,
    /// and a page finds the newest CSRF value; otherwise reading calls would run as somebody else than writing ones.
    pub(crate) fn check(
        self,
        state: &dyn StateRead,
        key: &[u8],
        now: UnixMillis,
    ) -> Result<Session, Refused> {
        let mut names = Names::new(key);
        let tokens = names.tokens(self.headers);
        let [_, common] = tokens;
        names.common = common.is_none_or(|token| token.is_empty() || jwt::is_signed(token, key));
        let good = tokens
            .into_iter()
            .flatten()
            .filter_map(|token| self.check_token(token, &names, state, key, now).ok());
        let newest = good.max_by_key(|claims| claims.iat).ok_or(Refused)?;
        Ok(Session { claims: newest, names, is_outdated: false, renews: true })
    }

    fn check_token(
        self,
        token: &str,
        names: &Names,
        state: &dyn StateRead,
        key: &[u8],
        now: UnixMillis,
    ) -> Result<Claims, Refused> {
        let claims = jwt::verify(token, key, now.seconds())?;
        let is_meant = matches!(*self.method, Method::GET | Method::HEAD)
            || self.csrf_matches(&claims.csrf, names)
            || self.legacy.is_some_and(|id| equal(id.as_bytes(), claims.jti.as_bytes()));
        if !is_meant {
            return Err(Refused);
        }
        if is_revoked(state, &claims.jti) {
            tracing::warn!(
                session.login = claims.sub.username,
                "a session that was logged out is still in use"
            );
            return Err(Refused);
        }
        Ok(claims)
    }

    /// Whether one of our pages made the request.
    ///
    /// If another cluster on this host holds the common cookies, a page finds that cluster's value. Having read it and set a
    /// header is then the proof, which a form cannot give.
    fn csrf_matches(self, expected: &str, names: &Names) -> bool {
        let same = |presented: &[u8], expected: &str| presented.ct_eq(expected.as_bytes()).into();
        match self.headers.get(CSRF_HEADER).map(http::HeaderValue::as_bytes) {
            Some(header) => {
                let read =
                    cookie::common_csrf(self.headers).filter(|value| !names.common && !value.is_empty());
                same(header, expected) || read.is_some_and(|read| same(header, read))
            }
            None => self.form_csrf.is_some_and(|form| same(form.as_bytes(), expected)),
        }
    }
}

impl Claims {
    /// Adopts what a user store now says about the administrator; `false` if they are somebody else or have a new password.
    ///
    /// Sessions of version 0.1.0 hold the login as typed instead of the one that rights apply to.
    fn take_over(&mut self, key: &[u8], now: &Admitted) -> bool {
        if let Some(text) = &now.credential {
            let credential = sealed_credential(key, text);
            if self.credential.is_empty() {
                self.credential = credential;
            } else if !equal(credential.as_bytes(), self.credential.as_bytes()) {
                return false;
            }
        }
        self.sub.username.clone_from(&now.administrator.login);
        self.sub.ignores_case = now.administrator.folded.is_some();
        true
    }

    /// The administrator the session belongs to.
    pub(crate) fn administrator(&self) -> Administrator {
        Administrator {
            login: self.sub.username.clone(),
            folded: self.sub.ignores_case.then(|| self.sub.username.to_lowercase()),
            realm: self.sub.realm.clone(),
            resolver: ResolverSpec::from(self.sub.resolver.as_str()),
        }
    }

    /// When the last copy of the session expires if it is not renewed again: one may have been renewed just now, perhaps by a
    /// node with longer sessions.
    pub(crate) fn last_end(&self, now: UnixMillis, lifetime: Lifetime) -> UnixMillis {
        match self.exp {
            Some(end) if lifetime.expires > 0 => {
                let longest = lifetime.expires.max(LIFETIME_ELSEWHERE);
                UnixMillis::from_seconds(end.max(now.seconds().saturating_add(longest)))
            }
            // A session without an end is remembered for ever.
            _ => UnixMillis(u64::MAX),
        }
    }

    /// Whether the session is close enough to its end to be renewed.
    pub(crate) fn due(&self, now: UnixMillis, lifetime: Lifetime) -> bool {
        self.exp.is_some_and(|end| end.saturating_sub(now.seconds()) < lifetime.refresh)
    }
}

#[cfg(test)]
mod tests {
    use std::ops::ControlFlow;

    use http::header::{COOKIE, HeaderValue};
    use tessera_core::record::{IndexKey, Key, Record, RevocationV1};
    use tessera_core::state::{Slot, TokenStep};
    use tessera_core::txn::Revision;

    use super::*;

    const KEY: &[u8] = &[7; 32];
    const NOW: UnixMillis = UnixMillis::from_seconds(1_000_000);
    const LIFETIME: Lifetime = Lifetime { expires: 1800, refresh: 300 };

    /// A state with at most one revoked session.
    struct Revoked(Option<String>);

    impl StateRead for Revoked {
        fn record(&self, key: &Key) -> Option<Slot> {
            let revoked = matches!(key, Key::Revocation(jti) if self.0.as_deref() == Some(jti));
            let record = Record::Revocation(RevocationV1 { expires_at: NOW });
            revoked.then_some(Slot { revision: Revision(1), created: 1, record })
        }
        fn index(&self, _: &IndexKey) -> (Revision, Vec<Key>) {
            Default::default()
        }
        fn index_revision(&self, _: &IndexKey) -> Revision {
            Revision(0)
        }
        fn index_len(&self, _: &IndexKey) -> usize {
            0
        }
        fn scan(&self, _: &Key, _: &mut dyn FnMut(&Key, &Slot) -> ControlFlow<()>) {}
        fn tokens<'s>(&'s self, _: &str, _: TokenStep<'_, 's>) {}
        fn time(&self) -> UnixMillis {
            NOW
        }
    }

    fn admin() -> Administrator {
        Administrator {
            login: "admin".to_owned(),
            folded: None,
            realm: "linotp_admins".to_owned(),
            resolver: ResolverSpec::from("useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins"),
        }
    }

    fn basis() -> Basis {
        Basis { jti: "a session".to_owned(), standing: String::new(), credential: String::new() }
    }

    fn headers(issued: &Issued, csrf: Option<&str>) -> HeaderMap {
        let mut headers = HeaderMap::new();
        let cookie = format!("access_token_cookie={}", issued.token);
        headers.insert(COOKIE, HeaderValue::from_str(&cookie).unwrap());
        if let Some(csrf) = csrf {
            headers.insert(CSRF_HEADER, HeaderValue::from_str(csrf).unwrap());
        }
        headers
    }

    #[track_caller]
    fn accepted(method: &Method, headers: &HeaderMap, form_csrf: Option<&str>, state: &Revoked) -> bool {
        match (Presented { method, headers, form_csrf, legacy: None }).check(state, KEY, NOW) {
            Ok(session) => session.claims.administrator() == admin(),
            Err(Refused) => false,
        }
    }

    #[test]
    fn changing_methods_need_the_csrf_value() {
        let issued = issue(&admin(), basis(), KEY, NOW, LIFETIME).unwrap();
        let nothing = Revoked(None);
        let bare = headers(&issued, None);
        assert!(accepted(&Method::GET, &bare, None, &nothing));
        assert!(!accepted(&Method::POST, &bare, None, &nothing));
        assert!(!accepted(&Method::DELETE, &bare, None, &nothing));
        assert!(accepted(&Method::POST, &headers(&issued, Some(&issued.csrf)), None, &nothing));
        assert!(accepted(&Method::POST, &bare, Some(&issued.csrf), &nothing));
        assert!(!accepted(&Method::POST, &headers(&issued, Some("wrong")), Some(&issued.csrf), &nothing));
        assert!(!accepted(&Method::POST, &bare, Some(""), &nothing));
        assert!(!accepted(&Method::GET, &HeaderMap::new(), None, &nothing));
    }

    /// Version 0.1.0 knows only the common cookie names, and leaves the others as they are.
    #[test]
    fn of_two_sessions_the_newest_counts_for_all_methods() {
        let eve = Administrator { login: "eve".to_owned(), ..admin() };
        let older = issue(&eve, basis(), KEY, UnixMillis::from_seconds(999_000), LIFETIME).unwrap();
        let newer = issue(&admin(), basis(), KEY, NOW, LIFETIME).unwrap();
        let [own, _] = Names::new(KEY).own();
        for (first, second) in [(&older, &newer), (&newer, &older)] {
            let mut headers = headers(second, Some(&newer.csrf));
            headers.append(COOKIE, HeaderValue::from_str(&format!("{own}={}", first.token)).unwrap());
            for method in [Method::GET, Method::POST] {
                assert!(accepted(&method, &headers, None, &Revoked(None)), "{method}");
            }
        }
    }

    #[test]
    fn a_session_takes_over_what_it_was_begun_without() {
        let stored = |password: Option<&str>| Admitted {
            administrator: Administrator {
                login: "eve".to_owned(),
                folded: Some("eve".to_owned()),
                ..admin()
            },
            credential: password.map(SecretText::from),
        };
        let typed = Administrator { login: "EVE".to_owned(), ..admin() };
        let issued = issue(&typed, basis(), KEY, NOW, LIFETIME).unwrap();
        let mut claims = jwt::verify(&issued.token, KEY, NOW.seconds()).unwrap();
        assert!(claims.take_over(KEY, &stored(None)) && claims.credential.is_empty());
        assert_eq!(claims.administrator(), stored(None).administrator);
        assert!(claims.take_over(KEY, &stored(Some("first"))));
        assert!(claims.take_over(KEY, &stored(Some("first"))) && claims.take_over(KEY, &stored(None)));
        assert!(!claims.take_over(KEY, &stored(Some("second"))));
    }

    #[test]
    fn a_revoked_session_is_refused() {
        let issued = issue(&admin(), basis(), KEY, NOW, LIFETIME).unwrap();
        let claims = jwt::verify(&issued.token, KEY, NOW.seconds()).unwrap();
        assert!(!accepted(&Method::GET, &headers(&issued, None), None, &Revoked(Some(claims.jti))));
        assert!(accepted(&Method::GET, &headers(&issued, None), None, &Revoked(Some("other".to_owned()))));
    }

    #[test]
    fn sessions_are_renewed_only_near_their_end() {
        let issued = issue(&admin(), basis(), KEY, NOW, LIFETIME).unwrap();
        let claims = jwt::verify(&issued.token, KEY, NOW.seconds()).unwrap();
        assert_eq!(claims.exp, Some(1_001_800));
        assert!(!claims.due(NOW.plus_seconds(1500), LIFETIME));
        assert!(claims.due(NOW.plus_seconds(1501), LIFETIME));
        assert!(!claims.due(NOW.plus_seconds(1799), Lifetime { refresh: 0, ..LIFETIME }));
        let endless = issue(&admin(), basis(), KEY, NOW, Lifetime { expires: 0, refresh: 300 }).unwrap();
        let claims = jwt::verify(&endless.token, KEY, NOW.seconds()).unwrap();
        assert!(claims.exp.is_none() && !claims.due(NOW.plus_seconds(1 << 40), LIFETIME));
    }
}
