//! RADIUS clients and their lookup by address.

use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use zeroize::Zeroizing;

use crate::record::{RadiusClientV1, RadiusCredential};
use crate::secret::{Keyring, Purpose, SealError};
use crate::user::RadiusClientName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RadiusClientEntry {
    pub name: RadiusClientName,
    pub record: Arc<RadiusClientV1>,
    pub(crate) networks: Vec<IpNet>,
}

impl RadiusClientEntry {
    pub(crate) fn new(name: RadiusClientName, record: Arc<RadiusClientV1>) -> Self {
        Self { name, networks: record.networks.iter().filter_map(|text| text.parse().ok()).collect(), record }
    }

    /// Formats the client's networks, omitting the prefix length for single addresses.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        let is_host = |network: &IpNet| network.prefix_len() == network.max_prefix_len();
        let text = |network: &IpNet| {
            if is_host(network) { network.addr().to_string() } else { network.to_string() }
        };
        self.networks.iter().map(text).collect()
    }

    /// Returns the expected certificate name if the client connects over TLS.
    #[must_use]
    pub fn certificate(&self) -> Option<&str> {
        match &self.record.credential {
            RadiusCredential::Certificate(name) => Some(name),
            RadiusCredential::Secret(_) => None,
        }
    }

    /// Decrypts the shared secret. TLS clients use a fixed secret (RFC 6614 section 2.3).
    pub fn secret(&self, keyring: &Keyring) -> Result<Zeroizing<Vec<u8>>, SealError> {
        match &self.record.credential {
            RadiusCredential::Secret(sealed) => {
                keyring.open(Purpose::RadiusClient, self.name.as_str(), sealed)
            }
            RadiusCredential::Certificate(_) => Ok(Zeroizing::new(b"radsec".to_vec())),
        }
    }
}

/// Returns the eligible client with the most specific network that contains `address`.
pub fn longest_prefix_match(
    clients: &[RadiusClientEntry],
    address: IpAddr,
    is_eligible: impl Fn(&RadiusClientEntry) -> bool,
) -> Option<&RadiusClientEntry> {
    let candidates = clients.iter().filter_map(|client| {
        let networks = client.networks.iter().filter(|network| network.contains(&address));
        Some((networks.map(IpNet::prefix_len).max()?, client))
    });
    candidates
        .filter(|(_, client)| is_eligible(client))
        .max_by_key(|(prefix, _)| *prefix)
        .map(|(_, client)| client)
}
