//! The `[radius]` section. RADIUS is off by default, because FreeRADIUS may run on the same machine.

use std::net::SocketAddr;
use std::path::PathBuf;

use super::values::Reader;
use super::wildcard_address;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RadiusSection {
    /// The UDP listen address for logins and accounting.
    pub listen: Option<SocketAddr>,
    /// An additional UDP listen address for accounting. It has no default, because another server may use port 1813.
    pub accounting_listen: Option<SocketAddr>,
    /// The TLS listen address, and the CA file for RADIUS client certificates.
    pub tls: Option<(SocketAddr, PathBuf)>,
}

impl RadiusSection {
    pub(super) fn read(reader: &mut Reader<'_>) -> Self {
        let (tls, ca_file) =
            (address(reader, "radius.tls_listen"), reader.take_path("radius.client_ca_file"));
        if tls.is_some() && ca_file.is_none() {
            reader.reject("radius.tls_listen", "radius.client_ca_file is missing");
        }
        let listen = address(reader, "radius.listen");
        let accounting_listen = address(reader, "radius.accounting_listen");
        if accounting_listen.is_some_and(|address| address.port() != 0 && Some(address) == listen) {
            reader.reject(
                "radius.accounting_listen",
                "must differ from radius.listen, which already serves accounting",
            );
        }
        Self { listen, accounting_listen, tls: tls.zip(ca_file) }
    }

    /// Formats the listen addresses and their transports for display.
    #[must_use]
    pub fn describe_listeners(&self) -> Vec<String> {
        let udp = self.listen.map(|address| format!("{address} (UDP)"));
        let accounting = self.accounting_listen.map(|address| format!("{address} (UDP, accounting)"));
        let tls = self.tls.as_ref().map(|(address, _)| format!("{address} (TLS)"));
        [udp, accounting, tls].into_iter().flatten().collect()
    }
}

/// Reads a listen address. A bare port such as `:1812` means all interfaces.
fn address(reader: &mut Reader<'_>, key: &str) -> Option<SocketAddr> {
    let text: String = reader.take(key)?;
    let address = match text.strip_prefix(':') {
        Some(port) => port.parse().ok().map(wildcard_address),
        None => text.parse().ok(),
    };
    if address.is_none() {
        reader.reject(
            key,
            "expected a port with an optional IP address, such as \":1812\" or \"192.0.2.1:1812\"",
        );
    }
    address
}
