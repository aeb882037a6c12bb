//! Settings for familiar networks and against password spraying.

use std::net::IpAddr;

use ipnet::IpNet;

use super::Settings;

pub const SPRAYING_USERS: &str = "protection.spraying_users";
pub const GATEWAYS: &str = "protection.gateways";

/// The parsed settings, which every login reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProtectionSettings {
    /// A source is blocked once it has failed for this many users within the window.
    pub spraying_users: u32,
    pub window_seconds: u64,
    pub block_seconds: u64,
    gateways: Vec<IpNet>,
}

impl ProtectionSettings {
    pub(crate) fn new(settings: &Settings) -> Self {
        let parse = |text: &str| text.parse().ok().or_else(|| text.parse::<IpAddr>().ok().map(IpNet::from));
        let gateways = settings.trusted_gateways().split(',');
        Self {
            spraying_users: settings.spraying_users(),
            window_seconds: settings.spraying_window_seconds(),
            block_seconds: settings.block_seconds(),
            gateways: gateways.map(str::trim).filter_map(parse).collect(),
        }
    }

    /// Returns true if an HTTP client at this address is trusted to report its users' addresses.
    #[must_use]
    pub fn is_gateway(&self, address: IpAddr) -> bool {
        self.gateways.iter().any(|network| network.contains(&address))
    }
}
