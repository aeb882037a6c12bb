//! Settings for familiar networks and against password spraying.
//!
//! Both protections are enabled in new clusters. Upgraded clusters leave them unset, because they change which failures
//! a token's fail counter shows.

use std::net::IpAddr;

use ipnet::IpNet;

use super::Settings;

pub const FAMILIAR_NETWORKS: &str = "protection.familiar_networks";
pub const BLOCK_SPRAYING: &str = "protection.block_spraying";
pub const SPRAYING_USERS: &str = "protection.spraying_users";
pub const SPRAYING_WINDOW: &str = "protection.spraying_window";
pub const BLOCK_TIME: &str = "protection.block_time";
pub const GATEWAYS: &str = "protection.gateways";

pub(super) const SPRAYING_USERS_MIN: u32 = 2;
/// Limits the size of a watched source.
pub(super) const SPRAYING_USERS_MAX: u32 = 100;
pub(super) const SECONDS_MAX: u64 = 7 * 86_400;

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
        let gateways = settings.text(GATEWAYS).unwrap_or_default().split(',');
        Self {
            separates_failures: settings.flag(FAMILIAR_NETWORKS, false),
            blocks_spraying: settings.flag(BLOCK_SPRAYING, false),
            spraying_users: settings.number(SPRAYING_USERS, 20).clamp(SPRAYING_USERS_MIN, SPRAYING_USERS_MAX),
            window_seconds: settings.seconds(SPRAYING_WINDOW, 600).clamp(1, SECONDS_MAX),
            block_seconds: settings.seconds(BLOCK_TIME, 900).clamp(1, SECONDS_MAX),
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
