//! Limits the directory lookups for clients that are over their failure limit. Only a lookup can tell whether a name
//! belongs to a user who is familiar with the client's network, and therefore exempt.

use std::collections::{BTreeMap, BTreeSet};

use parking_lot::Mutex;

use super::{LimitKey, TRACKED_KEYS_MAX};

/// Lookups per minute for an address from which no user has logged in at this node.
const LOOKUPS_MAX: u32 = 6000;

#[derive(Debug, Default)]
pub(super) struct Lookups(Mutex<Clients>);

#[derive(Debug, Default)]
struct Clients {
    /// Like listed gateways, these clients have no limit on lookups, so no flood can shut out their users.
    with_users: BTreeSet<LimitKey>,
    minute: u64,
    counts: BTreeMap<LimitKey, u32>,
}

impl Lookups {
    pub(super) fn record_login(&self, client: LimitKey) {
        let mut clients = self.0.lock();
        if clients.with_users.len() >= TRACKED_KEYS_MAX {
            clients.with_users.clear();
        }
        clients.with_users.insert(client);
    }

    /// Counts a lookup against the client's widest network. Returns true if it is allowed.
    pub(super) fn claim(&self, client: LimitKey, network: LimitKey, minute: u64) -> bool {
        let mut clients = self.0.lock();
        if clients.with_users.contains(&client) {
            return true;
        }
        if clients.minute < minute || clients.counts.len() >= TRACKED_KEYS_MAX {
            (clients.minute, clients.counts) = (minute, BTreeMap::new());
        }
        let count = clients.counts.entry(network).or_default();
        *count = count.saturating_add(1);
        *count <= LOOKUPS_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lookups_are_limited_until_a_user_logs_in_from_the_address() {
        let (lookups, client) = (Lookups::default(), LimitKey::Client([192, 0, 2, 1].into(), 32));
        let allowed = |minute| (0..7000).filter(|_| lookups.claim(client, client, minute)).count();
        assert_eq!([allowed(0), allowed(0), allowed(1)], [6000, 0, 6000]);
        lookups.record_login(client);
        assert_eq!(allowed(1), 7000);
    }
}
