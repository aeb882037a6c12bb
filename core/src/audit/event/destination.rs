//! The URL of a sink.

use std::fmt;

use tessera_texts::{Text, text};

use crate::text::url::Url;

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

impl Destination {
    pub fn parse(url: &str) -> Result<Self, Text> {
        if url.len() > URL_MAX || !url.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(text!(error_must_at_most_url, url_max = URL_MAX));
        }
        let url = Url::parse(url).ok_or(text!(error_must_start_with_tls))?;
        let (is_webhook, uses_tls, default_port) = match url.scheme.to_ascii_lowercase().as_str() {
            "tcp" => (false, false, 514),
            "tls" => (false, true, 6514),
            "http" => (true, false, 80),
            "https" => (true, true, 443),
            _ => return Err(text!(error_must_start_with_tls)),
        };
        if url.userinfo.is_some() {
            return Err(text!(error_must_not_contain_user));
        }
        if !is_webhook && !matches!(url.tail, "" | "/") {
            return Err(text!(error_must_not_path_for));
        }
        let port = url.port_or(default_port).filter(|port| *port != 0).ok_or(text!(error_invalid_port))?;
        // A fully qualified name ends in a dot.
        if !(Url { host: url.host.trim_end_matches('.'), ..url }).has_plain_host() {
            return Err(text!(error_invalid_host_name_put));
        }
        Ok(Self { is_webhook, uses_tls, host: url.bare_host().to_ascii_lowercase(), port })
    }
}

impl fmt::Display for Destination {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { host, port, .. } = self;
        if host.contains(':') { write!(f, "[{host}]:{port}") } else { write!(f, "{host}:{port}") }
    }
}
