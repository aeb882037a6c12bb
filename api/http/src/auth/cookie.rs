//! Administrator session cookies.
//!
//! Each session is stored twice: under LinOTP's cookie names (the "common" names), which clients expect, and under
//! cluster-specific names, which are read first. Browsers ignore the port when sending cookies, so with only the common
//! names, two clusters on one host would overwrite each other's sessions.

use http::HeaderMap;
use http::header::{COOKIE, HeaderValue, SET_COOKIE};
use tessera_core::secret::hmac_sha256;

use crate::reply::Reply;

const SESSION_COOKIE_NAME: &str = "access_token_cookie";
/// Carries the CSRF token. Readable by page scripts.
const CSRF_COOKIE_NAME: &str = "csrf_access_token";
/// LinOTP's refresh cookies, which its clients may hold. Cleared at logout.
const LEGACY_NAMES: [&str; 2] = ["refresh_token_cookie", "csrf_refresh_token"];
/// Lifetime of the cookies in seconds.
const MAX_AGE: u32 = 31_540_000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CookieOptions {
    /// Whether the cookies have the `Secure` attribute.
    pub(crate) secure: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CookieNames {
    /// Distinguishes this cluster's cookies from those of others.
    cluster: String,
    /// Whether to also set the cookies under LinOTP's names. False if another cluster's session is already using those
    /// names.
    pub(crate) sets_linotp_names: bool,
}

impl CookieNames {
    /// Derives the cluster's cookie names from its session signing key.
    pub fn new(key: &[u8]) -> Self {
        let [a, b, c, d, ..] = hmac_sha256(key, &[b"cookies"]);
        Self { cluster: format!("{:08x}", u32::from_be_bytes([a, b, c, d])), sets_linotp_names: true }
    }

    /// Returns the cluster-specific names of the session and CSRF cookies.
    pub(super) fn cluster_specific_names(&self) -> [String; 2] {
        [SESSION_COOKIE_NAME, CSRF_COOKIE_NAME].map(|name| format!("{name}_{}", self.cluster))
    }

    fn name_pairs(&self) -> Vec<[String; 2]> {
        let common =
            self.sets_linotp_names.then(|| [SESSION_COOKIE_NAME, CSRF_COOKIE_NAME].map(str::to_owned));
        common.into_iter().chain([self.cluster_specific_names()]).collect()
    }

    /// Returns the session tokens from the cluster-specific cookie and from the cookie whose name is the same for all
    /// clusters.
    pub fn tokens<'a>(&self, headers: &'a HeaderMap) -> [Option<&'a str>; 2] {
        let [own, _] = self.cluster_specific_names();
        [read(headers, &own), read(headers, SESSION_COOKIE_NAME)]
    }
}

/// Returns the CSRF token stored under LinOTP's cookie name, rather than the cluster-specific name.
pub(crate) fn linotp_csrf(headers: &HeaderMap) -> Option<&str> {
    read(headers, CSRF_COOKIE_NAME)
}

pub(crate) fn read<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get_all(COOKIE).iter().filter_map(|header| header.to_str().ok()).find_map(|header| {
        header.split(';').find_map(|pair| {
            let (key, value) = pair.trim().split_once('=')?;
            (key == name).then_some(value)
        })
    })
}

impl CookieOptions {
    /// Formats a `Set-Cookie` value. `SameSite=Lax` allows cross-site links but not cross-site form posts.
    fn format(self, name: &str, value: &str, http_only: bool) -> String {
        let secure = if self.secure { " Secure;" } else { "" };
        let http_only = if http_only { " HttpOnly;" } else { "" };
        format!("{name}={value}; Max-Age={MAX_AGE};{secure}{http_only} Path=/; SameSite=Lax")
    }

    /// Adds the legacy session cookie. Clients of `/admin/getsession` send its value back in later calls.
    pub fn set_legacy_cookie(self, reply: Reply, id: &str) -> Reply {
        with_cookie(reply, &self.format("admin_session", id, true))
    }

    /// Adds the session cookies to a reply.
    pub fn set(self, reply: Reply, names: &CookieNames, token: &str, csrf: &str) -> Reply {
        names.name_pairs().iter().fold(reply, |reply, [access, readable]| {
            let reply = with_cookie(reply, &self.format(access, token, true));
            with_cookie(reply, &self.format(readable, csrf, false))
        })
    }
}

/// Clears all cookies of a session.
pub fn clear(reply: Reply, names: &CookieNames) -> Reply {
    let legacy_names = LEGACY_NAMES.iter().filter(|_| names.sets_linotp_names).map(|name| (*name).to_owned());
    names.name_pairs().into_iter().flatten().chain(legacy_names).fold(reply, |reply, name| {
        let expiry = "Expires=Thu, 01 Jan 1970 00:00:00 GMT; Max-Age=0; Path=/; SameSite=Lax";
        with_cookie(reply, &format!("{name}=; {expiry}"))
    })
}

pub fn with_cookie(reply: Reply, line: &str) -> Reply {
    // Cookie values are base64url strings, UUIDs or language codes, so the line is always a valid header value.
    match HeaderValue::from_str(line) {
        Ok(value) => reply.header(SET_COOKIE, value),
        Err(_) => reply,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::reply;

    fn set_cookie_headers(reply: &Reply) -> Vec<&str> {
        reply.headers.get_all(SET_COOKIE).iter().map(|value| value.to_str().unwrap()).collect()
    }

    fn names(common: bool) -> CookieNames {
        CookieNames { cluster: "00c0ffee".to_owned(), sets_linotp_names: common }
    }

    #[test]
    fn only_the_session_cookie_is_http_only() {
        let rules = CookieOptions { secure: true };
        let reply = rules.set(reply::value(true), &names(true), "TOKEN", "CSRF");
        assert_eq!(
            set_cookie_headers(&reply),
            [
                "access_token_cookie=TOKEN; Max-Age=31540000; Secure; HttpOnly; Path=/; SameSite=Lax",
                "csrf_access_token=CSRF; Max-Age=31540000; Secure; Path=/; SameSite=Lax",
                "access_token_cookie_00c0ffee=TOKEN; Max-Age=31540000; Secure; HttpOnly; Path=/; SameSite=Lax",
                "csrf_access_token_00c0ffee=CSRF; Max-Age=31540000; Secure; Path=/; SameSite=Lax",
            ]
        );
        let rules = CookieOptions { secure: false };
        let reply = rules.set(reply::value(true), &names(false), "TOKEN", "CSRF");
        assert_eq!(
            set_cookie_headers(&reply),
            [
                "access_token_cookie_00c0ffee=TOKEN; Max-Age=31540000; HttpOnly; Path=/; SameSite=Lax",
                "csrf_access_token_00c0ffee=CSRF; Max-Age=31540000; Path=/; SameSite=Lax"
            ]
        );
    }

    #[test]
    fn logout_keeps_shared_cookies_set_by_another_cluster() {
        for (common, count) in [(true, 6), (false, 2)] {
            let reply = clear(reply::value(true), &names(common));
            assert_eq!(set_cookie_headers(&reply).len(), count);
            assert!(
                set_cookie_headers(&reply).iter().all(|line| line.contains("Thu, 01 Jan 1970 00:00:00 GMT"))
            );
        }
    }

    #[test]
    fn cookies_are_found_in_any_header_and_position() {
        let mut headers = HeaderMap::new();
        headers.append(COOKIE, HeaderValue::from_static("a=1; access_token_cookie_2=no"));
        headers.append(COOKIE, HeaderValue::from_static("b=2;access_token_cookie=x.y.z=; c=3"));
        assert_eq!(names(true).tokens(&headers), [None, Some("x.y.z=")]);
        headers.append(COOKIE, HeaderValue::from_static("access_token_cookie_00c0ffee=own"));
        assert_eq!(names(true).tokens(&headers), [Some("own"), Some("x.y.z=")]);
        assert_eq!(linotp_csrf(&headers), None);
    }

    #[test]
    fn clusters_with_different_keys_have_different_cookie_names() {
        assert_eq!(CookieNames::new(&[1; 32]), CookieNames::new(&[1; 32]));
        assert_ne!(CookieNames::new(&[1; 32]), CookieNames::new(&[2; 32]));
    }
}
