//! Describes how the protections affect a user, for `admin/why`.

use std::net::IpAddr;

use super::{familiar, unfamiliar};
use crate::decide::prelude::*;
use crate::record::LoginNetwork;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ProtectionStatus {
    /// The most recently renewed network comes first.
    pub familiar_networks: Vec<LoginNetwork>,
    /// The tokens that have failures from unfamiliar networks.
    pub tokens: Vec<UnfamiliarAttempts>,
    /// Whether an address was given that is in none of the familiar networks.
    pub is_client_unfamiliar: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnfamiliarAttempts {
    pub serial: Serial,
    /// All failed attempts, including those during a lock.
    pub attempts: u64,
    /// The attempts whose credential was checked.
    pub checked: u32,
    pub is_locked: bool,
    /// When the lock ends, if it is temporary.
    pub locked_until: Option<UnixMillis>,
}

impl ProtectionStatus {
    pub(crate) fn load(
        cx: &mut Context<'_>,
        owner: &Owner,
        serials: &[Serial],
        client: Option<IpAddr>,
    ) -> Self {
        let networks = familiar::networks(cx.view.untracked_state(), owner, cx.facts.now);
        let familiar_networks: Vec<_> = networks.into_iter().rev().map(|(network, _)| network).collect();
        let client = client.filter(|address| !familiar_networks.contains(&LoginNetwork::from(*address)));
        let serials = serials.iter().filter(|_| !familiar_networks.is_empty());
        Self {
            tokens: serials.filter_map(|serial| UnfamiliarAttempts::load(cx, serial)).collect(),
            familiar_networks,
            is_client_unfamiliar: client.is_some(),
        }
    }

    /// Returns the token's lock, if it applies to the given address.
    pub(crate) fn lock_for_client(&self, serial: &Serial) -> Option<&UnfamiliarAttempts> {
        self.tokens
            .iter()
            .find(|token| self.is_client_unfamiliar && token.is_locked && token.serial == *serial)
    }
}

impl UnfamiliarAttempts {
    fn load(cx: &mut Context<'_>, serial: &Serial) -> Option<Self> {
        let failures = unfamiliar::load(cx, serial).filter(|failures| failures.total > 0)?;
        let is_locked = failures.is_locked(cx.view.token(serial)?.fail_count_max, cx.facts.now);
        // Untracked, because the counter changes constantly during an attack.
        let unchecked = cx.view.untracked_state().stored(&key::LockedAttempts(serial.clone())).unwrap_or(0);
        Some(Self {
            serial: serial.clone(),
            attempts: unchecked.saturating_add(failures.total.into()),
            checked: failures.total,
            is_locked,
            locked_until: failures.locked_until.filter(|_| is_locked),
        })
    }
}
