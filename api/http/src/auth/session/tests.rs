//! Tests for issuing and checking session tokens.

use std::ops::ControlFlow;

use http::header::{COOKIE, HeaderValue};
use tessera_core::record::{IndexKey, Key, Record, RevocationV1};
use tessera_core::state::txn::Revision;
use tessera_core::state::{Slot, TokenScanVisitor};

use super::*;

const KEY: &[u8] = &[7; 32];
const NOW: UnixMillis = UnixMillis::from_seconds(1_000_000);
const LIFETIME: Lifetime = Lifetime { expires: 1800, refresh: 300, max: 43_200 };

/// A state with at most one revoked session.
struct RevocationState(Option<String>);

impl StateRead for RevocationState {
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
    fn tokens<'s>(&'s self, _: &str, _: TokenScanVisitor<'_, 's>) {}
    fn time(&self) -> UnixMillis {
        NOW
    }
}

fn admin() -> Administrator {
    Administrator {
        login: "admin".to_owned(),
        lowercase_login: None,
        realm: "linotp_admins".to_owned(),
        resolver: ResolverSpec::from("useridresolver.SQLIdResolver.IdResolver.LinOTP_local_admins"),
    }
}

fn identity() -> SessionIdentity {
    SessionIdentity {
        token: None,
        jti: "a session".to_owned(),
        fingerprint: String::new(),
        credential: String::new(),
        user_id: String::new(),
        started_at: NOW,
    }
}

fn headers(issued: &IssuedSession, csrf: Option<&str>) -> HeaderMap {
    let mut headers = HeaderMap::new();
    let cookie = format!("access_token_cookie={}", issued.token);
    headers.insert(COOKIE, HeaderValue::from_str(&cookie).unwrap());
    if let Some(csrf) = csrf {
        headers.insert(CSRF_HEADER, HeaderValue::from_str(csrf).unwrap());
    }
    headers
}

#[track_caller]
fn is_accepted(
    method: &Method,
    headers: &HeaderMap,
    form_csrf: Option<&str>,
    state: &RevocationState,
) -> bool {
    match (RequestCredentials { method, headers, form_csrf, legacy_id: None }).check(state, KEY, NOW) {
        Ok(session) => session.claims.administrator() == admin(),
        Err(InvalidToken) => false,
    }
}

#[test]
fn unsafe_methods_require_the_csrf_token() {
    let issued = issue(&admin(), identity(), KEY, NOW, LIFETIME).unwrap();
    let no_revocations = RevocationState(None);
    let bare = headers(&issued, None);
    assert!(is_accepted(&Method::GET, &bare, None, &no_revocations));
    assert!(!is_accepted(&Method::POST, &bare, None, &no_revocations));
    assert!(!is_accepted(&Method::DELETE, &bare, None, &no_revocations));
    assert!(is_accepted(&Method::POST, &headers(&issued, Some(&issued.csrf)), None, &no_revocations));
    assert!(is_accepted(&Method::POST, &bare, Some(&issued.csrf), &no_revocations));
    assert!(!is_accepted(
        &Method::POST,
        &headers(&issued, Some("wrong")),
        Some(&issued.csrf),
        &no_revocations
    ));
    assert!(!is_accepted(&Method::POST, &bare, Some(""), &no_revocations));
    assert!(!is_accepted(&Method::GET, &HeaderMap::new(), None, &no_revocations));
}

#[test]
fn cluster_specific_cookie_is_read_first() {
    let eve = Administrator { login: "eve".to_owned(), ..admin() };
    let mut headers = headers(&issue(&eve, identity(), KEY, NOW, LIFETIME).unwrap(), None);
    let token = issue(&admin(), identity(), KEY, NOW, LIFETIME).unwrap().token;
    let [own, _] = CookieNames::new(KEY).cluster_specific_names();
    headers.append(COOKIE, HeaderValue::from_str(&format!("{own}={token}")).unwrap());
    assert!(is_accepted(&Method::GET, &headers, None, &RevocationState(None)));
}

#[test]
fn a_revoked_session_is_refused() {
    let issued = issue(&admin(), identity(), KEY, NOW, LIFETIME).unwrap();
    let claims = jwt::verify(&issued.token, KEY, NOW.seconds()).unwrap();
    assert!(!is_accepted(&Method::GET, &headers(&issued, None), None, &RevocationState(Some(claims.jti))));
    assert!(is_accepted(
        &Method::GET,
        &headers(&issued, None),
        None,
        &RevocationState(Some("other".to_owned()))
    ));
}

#[test]
fn sessions_are_renewed_only_near_expiry() {
    let issued = issue(&admin(), identity(), KEY, NOW, LIFETIME).unwrap();
    let claims = jwt::verify(&issued.token, KEY, NOW.seconds()).unwrap();
    assert_eq!(claims.exp, Some(1_001_800));
    assert!(!claims.needs_renewal(NOW.plus_seconds(1500), LIFETIME));
    assert!(claims.needs_renewal(NOW.plus_seconds(1501), LIFETIME));
    assert!(!claims.needs_renewal(NOW.plus_seconds(1799), Lifetime { refresh: 0, ..LIFETIME }));
    let non_expiring = issue(&admin(), identity(), KEY, NOW, Lifetime { expires: 0, ..LIFETIME }).unwrap();
    let claims = jwt::verify(&non_expiring.token, KEY, NOW.seconds()).unwrap();
    assert!(claims.exp.is_none() && !claims.needs_renewal(NOW.plus_seconds(1 << 40), LIFETIME));
}

#[test]
fn renewal_does_not_extend_the_absolute_lifetime() {
    let renew_after = |seconds: u64| claims(&admin(), identity(), NOW.plus_seconds(seconds), LIFETIME);
    assert_eq!(renew_after(40_000).exp, Some(1_041_800));
    assert!(renew_after(40_000).needs_renewal(NOW.plus_seconds(41_700), LIFETIME));
    let last = renew_after(43_000);
    assert_eq!(last.exp, Some(1_043_200));
    assert!(!last.needs_renewal(NOW.plus_seconds(43_100), LIFETIME));
    assert!(!last.is_too_old(NOW.plus_seconds(43_199), LIFETIME));
    assert!(last.is_too_old(NOW.plus_seconds(43_200), LIFETIME));
}
