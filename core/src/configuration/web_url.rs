//! The URLs that OpenID Connect may send a browser to.

use crate::text::url::Url;

/// Schemes that a browser handles itself, or that name anything but one app.
const BROWSER_SCHEMES: [&str; 13] = [
    "about",
    "blob",
    "data",
    "file",
    "filesystem",
    "ftp",
    "http",
    "https",
    "intent",
    "javascript",
    "vbscript",
    "ws",
    "wss",
];

/// Like [`check`], but also allows a native app's private-use scheme (RFC 8252 section 7.1).
pub(crate) fn check_for_app(text: &str) -> Result<(), &'static str> {
    let is_private = |scheme: &str| {
        scheme.starts_with(|c: char| c.is_ascii_lowercase())
            && scheme.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || "+-.".contains(c))
            && !BROWSER_SCHEMES.contains(&scheme)
    };
    if text.split_once(":/").is_some_and(|(scheme, _)| is_private(scheme)) {
        check_characters(text)
    } else {
        check(text)
    }
}

/// Returns what is wrong with an issuer or redirect URI.
///
/// Stricter than a browser's parser, because the text is compared and sent as it is: no parser may find another host.
pub fn check(text: &str) -> Result<(), &'static str> {
    let url = Url::parse(text).filter(Url::is_http).ok_or("must start with https://")?;
    check_characters(text)?;
    if url.userinfo.is_some() || !url.has_plain_host() || !url.has_valid_port() {
        return Err("must have a valid host and port, and no username");
    }
    if url.scheme == "https" || url.is_loopback() {
        Ok(())
    } else {
        Err("must use https, except on localhost")
    }
}

fn check_characters(text: &str) -> Result<(), &'static str> {
    if text.contains(['#', '*']) {
        return Err("must not have a fragment or a wildcard");
    }
    if !text.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/?[]@!$&'()+,;=%".contains(c)) {
        return Err("has a character that must be percent-encoded");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{check, check_for_app};

    #[test]
    fn only_an_app_may_have_its_own_scheme() {
        for url in ["com.example.app:/callback", "app.immich:///oauth-callback", "oc://android.example"] {
            assert!(check_for_app(url).is_ok() && check(url).is_err(), "{url}");
        }
        for url in [
            "javascript://x/",
            "JavaScript:/x",
            "view-source:https://a/",
            "http://a.example/",
            "app:/x#y",
            "app:x",
        ] {
            assert!(check_for_app(url).is_err(), "{url}");
        }
    }

    #[test]
    fn urls_are_absolute_unambiguous_and_encrypted_unless_local() {
        for url in [
            "https://wiki.example",
            "https://wiki.example:8443/cb?a=b,c&d=x@y",
            "https://[2001:db8::1]/cb",
            "http://localhost:3000/cb",
            "http://127.0.0.1/cb",
            "http://[::1]:80/cb",
        ] {
            assert_eq!(check(url), Ok(()), "{url}");
        }
        for url in [
            "/cb",
            "javascript://wiki.example/",
            "https:///cb",
            "https://*.example/cb",
            "https://wiki.example/cb#x",
            "https://wiki.example/c b",
            "https://wiki.example\\.other.example/",
            "https://wiki.example;a/",
            "https://wiki.example:65536/",
            "https://user@wiki.example/",
            "http://wiki.example/cb",
            "http://localhost:80@wiki.example/",
            "http://127.0.0.1.wiki.example/",
        ] {
            assert!(check(url).is_err(), "{url}");
        }
    }
}
