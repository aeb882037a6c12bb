//! Settings for familiar networks and against password spraying.

use std::net::IpAddr;

use ipnet::IpNet;

use super::Settings;

pub const FAMILIAR_NETWORKS: &str = "protection.familiar_networks";
pub const BLOCK_SPRAYING: &str = "protection.block_spraying";
pub const SPRAYING_USERS: &str = "protection.spraying_users";
pub const GATEWAYS: &str = "protection.gateways";

/// The parsed settings, which every login reads.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProtectionSettings {
    /// Whether failures from unfamiliar networks have their own counter.
    pub separates_failures: bool,
    pub blocks_spraying: bool,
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
            separates_failures: settings.separates_failures(),
            blocks_spraying: settings.blocks_spraying(),
            spraying_users: settings.spraying_users(),
            window_seconds: settings.spraying_window_seconds(),
            block_seconds: settings.block_seconds(),
            gateways: gateways.map(str::trim).filter_map(parse).collect(),
        }
    }

    #[must_use]
    pub const fn is_enabled(&self) -> bool {
        self.separates_failures || self.blocks_spraying
    }

    /// Returns true if an HTTP client at this address is trusted to report its users' addresses.
    #[must_use]
    pub fn is_gateway(&self, address: IpAddr) -> bool {
        self.gateways.iter().any(|network| network.contains(&address))
    }
}
