//! RADIUS clients and their lookup by address.

use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use zeroize::Zeroizing;

use crate::record::{GatewayCredential, GatewayV1};
use crate::secret::{Keyring, Purpose, SealError};
use crate::user::GatewayName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Gateway {
    pub name: GatewayName,
    pub record: Arc<GatewayV1>,
    pub(crate) networks: Vec<IpNet>,
}

impl Gateway {
    pub(crate) fn new(name: GatewayName, record: Arc<GatewayV1>) -> Self {
        Self { name, networks: record.networks.iter().filter_map(|text| text.parse().ok()).collect(), record }
    }

    /// Formats the client's networks, omitting the prefix length for single addresses.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        let is_single = |network: &IpNet| network.prefix_len() == network.max_prefix_len();
        let text = |network: &IpNet| {
            if is_single(network) { network.addr().to_string() } else { network.to_string() }
        };
        self.networks.iter().map(text).collect()
    }

    /// Returns the expected certificate name if the client connects over TLS.
    #[must_use]
    pub fn certificate(&self) -> Option<&str> {
        match &self.record.credential {
            GatewayCredential::Certificate(name) => Some(name),
            GatewayCredential::Secret(_) => None,
        }
    }

    /// Decrypts the shared secret. TLS clients use a fixed secret (RFC 6614 section 2.3).
    pub fn secret(&self, keyring: &Keyring) -> Result<Zeroizing<Vec<u8>>, SealError> {
        match &self.record.credential {
            GatewayCredential::Secret(sealed) => keyring.open(Purpose::Gateway, self.name.as_str(), sealed),
            GatewayCredential::Certificate(_) => Ok(Zeroizing::new(b"radsec".to_vec())),
        }
    }
}

/// Returns the eligible client with the most specific network that contains `address`.
pub fn closest(gateways: &[Gateway], address: IpAddr, fits: impl Fn(&Gateway) -> bool) -> Option<&Gateway> {
    let around = gateways.iter().filter_map(|gateway| {
        let networks = gateway.networks.iter().filter(|network| network.contains(&address));
        Some((networks.map(IpNet::prefix_len).max()?, gateway))
    });
    around.filter(|(_, gateway)| fits(gateway)).max_by_key(|(prefix, _)| *prefix).map(|(_, gateway)| gateway)
}
