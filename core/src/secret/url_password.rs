//! Extraction and masking of passwords in URLs such as `https://user:password@host/`.

use percent_encoding::{NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};

pub const SECRET_MASK: &str = "********";

/// A URL split into its password and the parts before and after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UrlParts<'a> {
    /// Scheme and user.
    pub before_password: &'a str,
    /// The password, still percent-encoded. `None` if there is only a user name.
    pub password: Option<&'a str>,
    /// The `@`, and everything after it.
    pub after_password: &'a str,
}

impl<'a> UrlParts<'a> {
    /// Splits a URL. Returns `None` if it has no user name.
    #[must_use]
    pub fn parse(url: &'a str) -> Option<Self> {
        let begin = url.find("://")? + 3;
        let rest = url.get(begin..)?;
        let end = rest.find(['/', '?', '#']).unwrap_or(rest.len());
        let authority = rest.get(..end)?;
        // Also find passwords that contain an unescaped slash, which would normally end the URL's authority.
        let extended_authority = || {
            let (_, port) = authority.rsplit_once(':')?;
            (!port.bytes().all(|byte| byte.is_ascii_digit()) && !port.ends_with(']')).then_some(rest)
        };
        let at = authority.rfind('@').or_else(|| extended_authority()?.rfind('@'))?;
        let (login, after_login) = rest.split_at_checked(at)?;
        let (user, password) = login.split_once(':').map_or((login, None), |(user, word)| (user, Some(word)));
        Some(Self { before_password: url.get(..begin + user.len())?, password, after_password: after_login })
    }

    #[must_use]
    pub fn decoded_password(&self) -> Option<String> {
        self.password.map(|text| percent_decode_str(text).decode_utf8_lossy().into_owned())
    }

    #[must_use]
    pub fn without_password(&self) -> String {
        format!("{}{}", self.before_password, self.after_password)
    }

    /// Returns the URL with the given password, which this method percent-encodes.
    #[must_use]
    pub fn with_password(&self, plaintext: &str) -> String {
        format!(
            "{}:{}{}",
            self.before_password,
            utf8_percent_encode(plaintext, NON_ALPHANUMERIC),
            self.after_password
        )
    }
}

/// Masks a URL's password. Returns `None` if it has none.
#[must_use]
pub fn with_masked_password(url: &str) -> Option<String> {
    let parts = UrlParts::parse(url)?;
    parts.password.map(|_| format!("{}:{SECRET_MASK}{}", parts.before_password, parts.after_password))
}

/// Masks every password in a list of URLs. Returns `None` if there are none.
#[must_use]
pub fn mask_all(urls: &str) -> Option<String> {
    let pieces = urls.split_inclusive([' ', ',']);
    let has_password = pieces.clone().any(|piece| with_masked_password(piece).is_some());
    let mask = |piece: &str| with_masked_password(piece).unwrap_or_else(|| piece.to_owned());
    has_password.then(|| pieces.map(mask).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn finds_and_masks_passwords() {
        for (url, password, redacted) in [
            (
                "https://me:geheim@h.example/x?a=b@c",
                Some("geheim"),
                Some("https://me:********@h.example/x?a=b@c"),
            ),
            ("http://me:a%40b%3A@h:8080", Some("a@b:"), Some("http://me:********@h:8080")),
            ("http://me:a:b@c@h", Some("a:b@c"), Some("http://me:********@h")),
            ("http://me:a/b@h/", Some("a/b"), Some("http://me:********@h/")),
            ("http://me:@h", Some(""), Some("http://me:********@h")),
            ("http://me@h", None, None),
            ("http://h:80/a@b", None, None),
            ("http://[::1]/a@b", None, None),
            ("http://[::1]:80/a:b@c", None, None),
            ("me:geheim@h", None, None),
            ("", None, None),
        ] {
            assert_eq!(
                UrlParts::parse(url).and_then(|parts| parts.decoded_password()).as_deref(),
                password,
                "{url}"
            );
            assert_eq!(with_masked_password(url).as_deref(), redacted, "{url}");
        }
        let all = "http://a:x@b, http://c http://d:y@e/";
        let redacted = "http://a:********@b, http://c http://d:********@e/";
        assert_eq!(mask_all(all).as_deref(), Some(redacted));
        assert_eq!(mask_all("http://a, http://b"), None);
    }

    #[test]
    fn password_round_trips() {
        for password in ["geheim", "a@b:/ ?#%&,\"", "ü", ""] {
            let url = UrlParts::parse("https://me@h/x").unwrap().with_password(password);
            let parts = UrlParts::parse(&url).unwrap();
            assert_eq!(parts.decoded_password().as_deref(), Some(password), "{url}");
            assert_eq!(parts.without_password(), "https://me@h/x");
        }
    }
}
