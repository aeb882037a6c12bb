//! An administrator session: a session cookie and a CSRF cookie. The client does not use a cookie store,
//! because the cookies must be shared across all base URLs.

use reqwest::header::{HeaderMap, SET_COOKIE};
use serde::{Deserialize, Serialize};
use tessera_proto::secret::{self, Secret};

const ACCESS_COOKIE: &str = "access_token_cookie";
const CSRF_COOKIE: &str = "csrf_access_token";

/// The credentials of a logged-in administrator.
///
/// A session can be saved to a file between runs; make that file readable only by its owner. `Debug` omits the
/// credentials.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Session {
    /// The administrator's login name.
    pub user: String,
    /// The base URL of the node that created the session. With [`crate::UrlChoice::Pinned`], requests go
    /// there first.
    #[serde(default)]
    pub url: String,
    #[serde(serialize_with = "secret::plain")]
    access_token: Secret,
    #[serde(serialize_with = "secret::plain")]
    csrf_token: Secret,
}

impl Session {
    /// Builds a session from the two cookies set by `/admin/login`. Returns `None` if either is missing.
    pub(crate) fn from_login(user: &str, url: &str, headers: &HeaderMap) -> Option<Self> {
        let (access_token, csrf_token) = cookie_pair(headers)?;
        Some(Self { user: user.to_owned(), url: url.to_owned(), access_token, csrf_token })
    }

    /// The value of the `Cookie` header.
    pub(crate) fn cookie_header(&self) -> Secret {
        let (access, csrf) = (self.access_token.expose(), self.csrf_token.expose());
        Secret::new(format!("{ACCESS_COOKIE}={access}; {CSRF_COOKIE}={csrf}"))
    }

    /// The value of the `X-CSRF-TOKEN` header.
    pub(crate) fn csrf_header(&self) -> &str {
        self.csrf_token.expose()
    }

    /// Returns true if both sessions have the same cookie. A renewed session differs from the original.
    pub fn is_same(&self, other: &Self) -> bool {
        self.access_token.expose() == other.access_token.expose()
    }

    /// Stores the renewed cookies that any authenticated reply may carry.
    ///
    /// Ignores an incomplete pair, because the session cookie and CSRF token only work together.
    pub(crate) fn refresh(&mut self, headers: &HeaderMap) {
        if let Some((access_token, csrf_token)) = cookie_pair(headers) {
            self.access_token = access_token;
            self.csrf_token = csrf_token;
        }
    }
}

/// Returns the access and CSRF tokens, unless either is missing or cleared.
fn cookie_pair(headers: &HeaderMap) -> Option<(Secret, Secret)> {
    let (mut access, mut csrf) = (None, None);
    for header in headers.get_all(SET_COOKIE) {
        let Some((name, value)) = header.to_str().ok().and_then(cookie) else { continue };
        match name {
            ACCESS_COOKIE => access = Some(value),
            CSRF_COOKIE => csrf = Some(value),
            _ => {}
        }
    }
    let secret = |value: Option<&str>| value.filter(|value| !value.is_empty()).map(Secret::new);
    secret(access).zip(secret(csrf))
}

/// Parses the name and value of a `Set-Cookie` header (RFC 6265 section 5.2), ignoring attributes.
fn cookie(header: &str) -> Option<(&str, &str)> {
    let (name, value) = header.split(';').next()?.split_once('=')?;
    let value = value.trim();
    let value = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).unwrap_or(value);
    Some((name.trim(), value))
}

#[cfg(test)]
mod tests {
    use reqwest::header::HeaderValue;

    use super::*;

    fn headers(cookies: &[&'static str]) -> HeaderMap {
        let mut map = HeaderMap::new();
        for cookie in cookies {
            map.append(SET_COOKIE, HeaderValue::from_static(cookie));
        }
        map
    }

    fn session() -> Session {
        let both =
            headers(&["access_token_cookie=aaa.bbb.ccc; HttpOnly; Path=/", "csrf_access_token=c-1; Path=/"]);
        Session::from_login("admin", "http://a", &both).unwrap()
    }

    #[test]
    fn both_cookies_are_sent_without_attributes() {
        let session = session();
        assert_eq!(
            session.cookie_header().expose(),
            "access_token_cookie=aaa.bbb.ccc; csrf_access_token=c-1"
        );
        assert_eq!(session.csrf_header(), "c-1");
    }

    #[test]
    fn an_incomplete_cookie_pair_is_ignored() {
        assert!(Session::from_login("admin", "", &headers(&["access_token_cookie=x; Path=/"])).is_none());
        assert!(Session::from_login("admin", "", &headers(&["csrf_access_token=x; Path=/"])).is_none());
        let mut session = session();
        session.refresh(&headers(&["access_token_cookie=new; Path=/"]));
        assert_eq!(session.csrf_header(), "c-1");
        assert!(session.cookie_header().expose().contains("aaa.bbb.ccc"));
    }

    #[test]
    fn cleared_cookies_do_not_create_a_session() {
        let cleared = headers(&[
            "access_token_cookie=; Expires=Thu, 01 Jan 1970 00:00:00 GMT",
            "csrf_access_token=; Expires=Thu, 01 Jan 1970 00:00:00 GMT",
        ]);
        assert!(Session::from_login("admin", "", &cleared).is_none());
    }

    #[test]
    fn debug_redacts_credentials() {
        let debug = format!("{:?}", session());
        assert!(!debug.contains("aaa") && !debug.contains("c-1"), "{debug}");
    }

    #[test]
    fn a_session_round_trips_through_json() {
        let text = serde_json::to_string(&session()).unwrap();
        let restored: Session = serde_json::from_str(&text).unwrap();
        assert!(restored.is_same(&session()));
        assert_eq!((restored.user.as_str(), restored.csrf_header()), ("admin", "c-1"));
    }
}
