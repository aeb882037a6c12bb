//! Tells which servers are on this machine. Connections to them need neither encryption nor signatures.

use std::net::IpAddr;

use crate::text::url::Url;

/// Returns true for a loopback address, with or without a port, and for the path of a Unix socket.
#[must_use]
pub fn is_local(server: &str) -> bool {
    server.starts_with('/')
        || server.parse().is_ok_and(|address: IpAddr| address.is_loopback())
        || Url::with_default_scheme(server, "").is_loopback()
}

/// Returns true if a RADIUS server's replies need a Message-Authenticator.
#[must_use]
pub fn needs_signed_replies(server: &str, allows_unsigned: Option<bool>) -> bool {
    !allows_unsigned.unwrap_or_else(|| is_local(server))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_loopback_and_sockets_are_local() {
        for server in ["localhost", "localhost:25", "127.0.0.2:5432", "::1", "[::1]:25", "/run/postgresql"] {
            assert!(is_local(server) && !needs_signed_replies(server, None), "{server}");
        }
        for server in ["", "db", "localhost.example", "192.0.2.1:25", "2001:db8::1", "127.0.0.1.example"] {
            assert!(!is_local(server) && needs_signed_replies(server, None), "{server}");
        }
    }
}
