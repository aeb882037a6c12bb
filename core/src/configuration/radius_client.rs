//! RADIUS clients and their lookup by address and NAS-Identifier.

use std::cmp::Reverse;
use std::net::IpAddr;
use std::sync::Arc;

use ipnet::IpNet;
use zeroize::Zeroizing;

use crate::algo::radius::nas_identifier::NasKey;
use crate::record::{RadiusClientV1, RadiusCredential, RadiusOptionsV1};
use crate::secret::{Keyring, Purpose, SealError};
use crate::user::RadiusClientName;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RadiusClientEntry {
    pub name: RadiusClientName,
    pub record: Arc<RadiusClientV1>,
    pub options: RadiusOptionsV1,
    pub(crate) networks: Vec<IpNet>,
    pub(crate) nas: Option<NasKey>,
}

impl RadiusClientEntry {
    pub(crate) fn new(name: RadiusClientName, record: Arc<RadiusClientV1>, options: RadiusOptionsV1) -> Self {
        let networks = record.networks.iter().filter_map(|text| text.parse().ok()).collect();
        let nas = options.nas_identifier.as_deref().map(NasKey::new);
        Self { name, record, options, networks, nas }
    }

    /// Returns true if requests with this NAS-Identifier are accepted for this RADIUS client.
    #[must_use]
    pub fn accepts_nas(&self, nas: Option<NasKey>) -> bool {
        self.nas.is_none() || self.nas == nas
    }

    /// Formats the client's networks, omitting the prefix length for single addresses.
    #[must_use]
    pub fn addresses(&self) -> Vec<String> {
        self.networks.iter().map(format_network).collect()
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

pub(crate) fn format_network(network: &IpNet) -> String {
    let is_host = network.prefix_len() == network.max_prefix_len();
    if is_host { network.addr().to_string() } else { network.to_string() }
}

/// Returns the eligible clients at `address`, most specific first. Smaller networks come first; for networks of equal
/// size, clients with a NAS-Identifier come first.
pub fn clients_for_address(
    clients: &[RadiusClientEntry],
    address: IpAddr,
    is_eligible: impl Fn(&RadiusClientEntry) -> bool,
) -> Vec<&RadiusClientEntry> {
    let prefix_len = |client: &RadiusClientEntry| {
        client.networks.iter().filter(|network| network.contains(&address)).map(IpNet::prefix_len).max()
    };
    let mut found: Vec<_> =
        clients.iter().filter(|client| prefix_len(client).is_some() && is_eligible(client)).collect();
    // The name breaks the tie if one certificate is valid for several clients.
    found.sort_by_key(|&client| Reverse((prefix_len(client), client.nas.is_some(), &client.name)));
    found
}
