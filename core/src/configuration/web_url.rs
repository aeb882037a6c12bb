//! The URLs that OpenID Connect may send a browser to.

use crate::text::url::Url;

/// Returns what is wrong with an issuer or redirect URI.
///
/// Stricter than a browser's parser, because the text is compared and sent as it is: no parser may find another host.
pub fn check(text: &str) -> Result<(), &'static str> {
    let url = Url::parse(text).filter(Url::is_http).ok_or("must start with https://")?;
    if text.contains(['#', '*']) {
        return Err("must not have a fragment or a wildcard");
    }
    if !text.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/?[]@!$&'()+,;=%".contains(c)) {
        return Err("has a character that must be percent-encoded");
    }
    if url.userinfo.is_some() || !url.has_plain_host() || !url.has_valid_port() {
        return Err("must have a valid host and port, and no username");
    }
    if url.scheme == "https" || url.is_loopback() {
        Ok(())
    } else {
        Err("must use https, except on localhost")
    }
}

#[cfg(test)]
mod tests {
    use super::check;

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
