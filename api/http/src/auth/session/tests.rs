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

/// A state with at most one session that has ended.
struct EndedSession(Option<String>);

impl StateRead for EndedSession {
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

fn claims(login: &str, id: &str, now: UnixMillis, lifetime: Lifetime) -> Claims {
    let Administrator { realm, resolver, .. } = admin();
    let subject = serde_json::json!({ "username": login, "realm": realm, "resolver": resolver.as_str() });
    let started = serde_json::json!({
        "fresh": false, "iat": 0, "nbf": 0, "began_at": NOW.0, "jti": id, "type": "", "csrf": "", "sub": subject,
    });
    serde_json::from_value::<Claims>(started).unwrap().renewed(jwt::ACCESS_TOKEN_TYPE, now, lifetime)
}

fn issue(login: &str, lifetime: Lifetime) -> IssuedSession {
    let claims = claims(login, login, NOW, lifetime);
    IssuedSession { token: jwt::sign(&claims, KEY).unwrap(), csrf: claims.csrf, id: claims.jti }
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
fn is_accepted(method: &Method, headers: &HeaderMap, form_csrf: Option<&str>, state: &EndedSession) -> bool {
    match (RequestCredentials { method, headers, form_csrf, legacy_id: None }).check(state, KEY, NOW) {
        Ok(session) => session.claims.administrator() == admin(),
        Err(InvalidToken) => false,
    }
}

#[test]
fn unsafe_methods_require_the_csrf_token() {
    let issued = issue("admin", LIFETIME);
    let none_ended = EndedSession(None);
    let bare = headers(&issued, None);
    assert!(is_accepted(&Method::GET, &bare, None, &none_ended));
    assert!(!is_accepted(&Method::POST, &bare, None, &none_ended));
    assert!(!is_accepted(&Method::DELETE, &bare, None, &none_ended));
    assert!(is_accepted(&Method::POST, &headers(&issued, Some(&issued.csrf)), None, &none_ended));
    assert!(is_accepted(&Method::POST, &bare, Some(&issued.csrf), &none_ended));
    assert!(!is_accepted(&Method::POST, &headers(&issued, Some("wrong")), Some(&issued.csrf), &none_ended));
    assert!(!is_accepted(&Method::POST, &bare, Some(""), &none_ended));
    assert!(!is_accepted(&Method::GET, &HeaderMap::new(), None, &none_ended));
}

#[test]
fn cluster_specific_cookie_is_read_first_unless_its_session_has_ended() {
    let mut headers = headers(&issue("eve", LIFETIME), None);
    let [own, _] = CookieNames::new(KEY).cluster_specific_names();
    headers
        .append(COOKIE, HeaderValue::from_str(&format!("{own}={}", issue("admin", LIFETIME).token)).unwrap());
    for (ended, is_admin) in [(None, true), (Some("eve"), true), (Some("admin"), false)] {
        assert_eq!(
            is_accepted(&Method::GET, &headers, None, &EndedSession(ended.map(str::to_owned))),
            is_admin
        );
    }
}

#[test]
fn sessions_are_renewed_only_near_expiry() {
    let issued = issue("admin", LIFETIME);
    let claims = jwt::verify(&issued.token, KEY, NOW.seconds(), jwt::ACCESS_TOKEN_TYPE).unwrap();
    assert_eq!(claims.exp, Some(1_001_800));
    assert!(!claims.needs_renewal(NOW.plus_seconds(1500), LIFETIME));
    assert!(claims.needs_renewal(NOW.plus_seconds(1501), LIFETIME));
    assert!(!claims.needs_renewal(NOW.plus_seconds(1799), Lifetime { refresh: 0, ..LIFETIME }));
    let non_expiring = issue("admin", Lifetime { expires: 0, ..LIFETIME });
    let claims = jwt::verify(&non_expiring.token, KEY, NOW.seconds(), jwt::ACCESS_TOKEN_TYPE).unwrap();
    assert!(claims.exp.is_none() && !claims.needs_renewal(NOW.plus_seconds(1 << 40), LIFETIME));
}

#[test]
fn renewal_does_not_extend_the_absolute_lifetime() {
    let renew_after = |seconds: u64| claims("admin", "a", NOW.plus_seconds(seconds), LIFETIME);
    assert_eq!(renew_after(40_000).exp, Some(1_041_800));
    assert!(renew_after(40_000).needs_renewal(NOW.plus_seconds(41_700), LIFETIME));
    let last = renew_after(43_000);
    assert_eq!(last.exp, Some(1_043_200));
    assert!(!last.needs_renewal(NOW.plus_seconds(43_100), LIFETIME));
    assert!(!last.is_too_old(NOW.plus_seconds(43_199), LIFETIME));
    assert!(last.is_too_old(NOW.plus_seconds(43_200), LIFETIME));
}
