//! The URLs that OpenID Connect may send a browser to.

use std::net::{Ipv4Addr, Ipv6Addr};

/// Returns what is wrong with an issuer or redirect URI.
///
/// Stricter than a browser's parser, because the text is compared and sent as it is: no parser may find another host.
pub fn check(url: &str) -> Result<(), &'static str> {
    let Some((scheme @ ("http" | "https"), rest)) = url.split_once("://") else {
        return Err("must start with https://");
    };
    if rest.contains(['#', '*']) {
        return Err("must not have a fragment or a wildcard");
    }
    if !rest.chars().all(|c| c.is_ascii_alphanumeric() || "-._~:/?[]@!$&'()+,;=%".contains(c)) {
        return Err("has a character that must be percent-encoded");
    }
    let authority = rest.split(['/', '?']).next().unwrap_or_default();
    let (host, port) =
        authority.rsplit_once(':').filter(|_| !authority.ends_with(']')).unwrap_or((authority, "0"));
    let ipv6 = host.strip_prefix('[').and_then(|host| host.strip_suffix(']')?.parse::<Ipv6Addr>().ok());
    let is_label = |label: &str| {
        !label.is_empty() && label.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
    };
    let is_host = ipv6.is_some() || host.split('.').all(is_label);
    if !is_host || port.starts_with('+') || port.parse::<u16>().is_err() {
        return Err("must have a valid host and port, and no username");
    }
    let is_loopback = host == "localhost"
        || ipv6.is_some_and(|address| address.is_loopback())
        || host.parse::<Ipv4Addr>().is_ok_and(|address| address.is_loopback());
    if scheme == "https" || is_loopback { Ok(()) } else { Err("must use https, except on localhost") }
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
