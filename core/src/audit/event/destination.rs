//! The URL of a sink.

use std::fmt;
use std::net::Ipv6Addr;

const URL_MAX: usize = 2000;

/// The protocol and server that a sink's URL names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Destination {
    pub is_webhook: bool,
    pub uses_tls: bool,
    /// A host name or an IP address, without brackets.
    pub host: String,
    pub port: u16,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UrlError {
    #[error("must start with tls:// or tcp:// for syslog, or with https:// or http:// for a webhook")]
    Scheme,
    #[error("must be at most {URL_MAX} ASCII characters, without spaces")]
    Characters,
    #[error("must not contain a user name or password; set the Authorization header instead")]
    Credentials,
    #[error("has an invalid host name; put an IPv6 address in brackets")]
    Host,
    #[error("has an invalid port")]
    Port,
    #[error("must not have a path for syslog")]
    Path,
}

impl Destination {
    pub fn parse(url: &str) -> Result<Self, UrlError> {
        if url.len() > URL_MAX || !url.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(UrlError::Characters);
        }
        let (scheme, rest) = url.split_once("://").ok_or(UrlError::Scheme)?;
        let (is_webhook, uses_tls, default_port) = match scheme.to_ascii_lowercase().as_str() {
            "tcp" => (false, false, 514),
            "tls" => (false, true, 6514),
            "http" => (true, false, 80),
            "https" => (true, true, 443),
            _ => return Err(UrlError::Scheme),
        };
        let (authority, path) = rest.split_at(rest.find(['/', '?', '#']).unwrap_or(rest.len()));
        if authority.contains('@') {
            return Err(UrlError::Credentials);
        }
        if !is_webhook && !matches!(path, "" | "/") {
            return Err(UrlError::Path);
        }
        let (host, port) = match authority.rsplit_once(':').filter(|_| !authority.ends_with(']')) {
            Some((host, port)) => (host, port.parse().ok().filter(|port| *port != 0).ok_or(UrlError::Port)?),
            None => (authority, default_port),
        };
        let is_plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte);
        let host = match host.strip_prefix('[').and_then(|host| host.strip_suffix(']')) {
            Some(address) if address.parse::<Ipv6Addr>().is_ok() => address,
            None if !host.is_empty() && host.bytes().all(is_plain) => host,
            Some(_) | None => return Err(UrlError::Host),
        };
        Ok(Self { is_webhook, uses_tls, host: host.to_ascii_lowercase(), port })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}
