//! Records that tell a token's owner from an attacker: familiar networks, failures from elsewhere and blocked sources.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::Record;
use crate::time::UnixMillis;

/// The network that a login came from. Variants are stored by position, so only append new ones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LoginNetwork {
    /// A /24.
    V4([u8; 3]),
    /// A /56.
    V6([u8; 7]),
    /// A host name or MAC address that a gateway reported, in lower case.
    Name(Box<str>),
}

/// The networks from which a user has logged in with a second factor.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FamiliarNetworksV1 {
    /// Each network with its expiry time, earliest first.
    pub networks: Vec<(LoginNetwork, UnixMillis)>,
}

/// A token's second fail counter, for networks that are not familiar to its owner.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnfamiliarFailuresV1 {
    /// All wrong guesses that were checked.
    pub total: u32,
    /// The failures that count towards the next lock.
    pub fail_count: u32,
    /// The number of temporary locks so far.
    pub lock_count: u32,
    pub locked_until: Option<UnixMillis>,
    /// The networks of the latest failures since the last lock, oldest first.
    pub recent: Vec<LoginNetwork>,
    /// `None` while the token is locked until a reset.
    pub expires_at: Option<UnixMillis>,
}

/// One bucket of the fixed-size table of sources with recent failures.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceFailuresV1 {
    pub sources: Vec<WatchedSourceV1>,
    pub expires_at: UnixMillis,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct WatchedSourceV1 {
    /// An IPv4 address, or the first address of an IPv6 /64.
    pub address: IpAddr,
    /// A short hash of each user whose login failed, and when that failure stops counting.
    pub users: Vec<([u8; 4], UnixMillis)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SourceBlockV1 {
    /// The number of users whose logins failed.
    pub users: u32,
    pub blocked_at: UnixMillis,
    pub expires_at: UnixMillis,
}

impl Record {
    /// Returns the record to store when `self` is written over `stored`. Only [`Self::Increment`] depends on `stored`.
    #[must_use]
    pub fn written_over(self, stored: Option<&Self>) -> Self {
        match (self, stored) {
            (Self::Increment, Some(Self::Counter(count))) => Self::Counter(count.saturating_add(1)),
            (Self::Increment, _) => Self::Counter(1),
            (record, _) => record,
        }
    }
}
