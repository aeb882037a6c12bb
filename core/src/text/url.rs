//! Splits a URL into its parts.
//!
//! Unlike the `url` crate, this repairs and normalizes nothing: the URLs that `core` checks are compared, signed and
//! sent as they were written.

use std::net::{IpAddr, Ipv6Addr};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Url<'a> {
    pub(crate) scheme: &'a str,
    /// Everything between `://` and the tail.
    pub(crate) authority: &'a str,
    pub(crate) userinfo: Option<&'a str>,
    /// An IPv6 address keeps its brackets.
    pub(crate) host: &'a str,
    pub(crate) port: Option<&'a str>,
    /// The path, query and fragment.
    pub(crate) tail: &'a str,
}

impl<'a> Url<'a> {
    /// Returns `None` without `://`.
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        text.split_once("://").map(|(scheme, rest)| Self::after_scheme(scheme, rest))
    }

    pub(crate) fn with_default_scheme(text: &'a str, scheme: &'a str) -> Self {
        Self::parse(text).unwrap_or_else(|| Self::after_scheme(scheme, text))
    }

    fn after_scheme(scheme: &'a str, rest: &'a str) -> Self {
        // Browsers and the connectors read a backslash as a slash.
        let (authority, tail) = rest.split_at(rest.find(['/', '\\', '?', '#']).unwrap_or(rest.len()));
        let (userinfo, server) =
            authority.rsplit_once('@').map_or((None, authority), |(user, server)| (Some(user), server));
        let (host, port) = match server.rsplit_once(':').filter(|_| !server.ends_with(']')) {
            Some((host, port)) => (host, Some(port)),
            None => (server, None),
        };
        Self { scheme, authority, userinfo, host, port, tail }
    }

    pub(crate) fn is_http(&self) -> bool {
        matches!(self.scheme, "http" | "https")
    }

    /// Returns the host without brackets.
    pub(crate) fn bare_host(&self) -> &'a str {
        self.host.strip_prefix('[').and_then(|host| host.strip_suffix(']')).unwrap_or(self.host)
    }

    /// Returns true for an IPv6 address in brackets, or ASCII labels without an empty one.
    pub(crate) fn has_plain_host(&self) -> bool {
        let is_label = |label: &str| {
            !label.is_empty()
                && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
        };
        match self.host.starts_with('[') {
            true => self.bare_host().parse::<Ipv6Addr>().is_ok(),
            false => self.host.split('.').all(is_label),
        }
    }

    /// Returns `None` if the port is invalid.
    pub(crate) fn port_or(&self, default: u16) -> Option<u16> {
        self.port.map_or(Some(default), |port| port.parse().ok().filter(|_| !port.starts_with('+')))
    }

    pub(crate) fn has_valid_port(&self) -> bool {
        self.port_or(0).is_some()
    }

    pub(crate) fn is_loopback(&self) -> bool {
        self.host == "localhost"
            || self.bare_host().parse::<IpAddr>().is_ok_and(|address| address.is_loopback())
    }

    /// Returns scheme and authority as browsers write them: in lower case, and without the default port.
    pub(crate) fn origin(&self) -> String {
        let origin = format!("{}://{}", self.scheme, self.authority).to_lowercase();
        let default_port = if origin.starts_with("https:") { ":443" } else { ":80" };
        origin.strip_suffix(default_port).unwrap_or(&origin).to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::Url;

    /// The first two are from RFC 3986, sections 3 and 1.1.2.
    #[test]
    fn parts_are_those_that_a_browser_finds() {
        for (text, userinfo, host, port, tail) in [
            (
                "foo://example.com:8042/over/there?name=ferret#nose",
                None,
                "example.com",
                Some("8042"),
                "/over/there?name=ferret#nose",
            ),
            (
                "ldap://[2001:db8::7]/c=GB?objectClass?one",
                None,
                "[2001:db8::7]",
                None,
                "/c=GB?objectClass?one",
            ),
            ("http://a:b@c@[::1]:80", Some("a:b@c"), "[::1]", Some("80"), ""),
            ("https://one.example\\@two.example", None, "one.example", None, "\\@two.example"),
            ("https://one.example?@two.example", None, "one.example", None, "?@two.example"),
        ] {
            let url = Url::parse(text).unwrap();
            assert_eq!((url.userinfo, url.host, url.port, url.tail), (userinfo, host, port, tail), "{text}");
        }
        assert_eq!(Url::parse("example.com/a"), None);
        assert_eq!(Url::parse("HTTPS://Example.com:443/a").unwrap().origin(), "https://example.com");
    }
}
