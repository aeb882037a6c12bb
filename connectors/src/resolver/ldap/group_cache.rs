//! Remembers which group has which DN, so that `memberOf` proves a membership without a second search.
//!
//! Memberships are never cached: removing a user from a group takes effect at the next login.

use std::collections::HashMap;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use tessera_core::user::group::{Group, KnownGroups, normalize_dn};

/// For this long, a new group can be mistaken for one that had its DN.
const MAX_AGE: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
struct Groups {
    expires_at: Option<Instant>,
    by_dn: HashMap<String, Arc<Group>>,
}

#[derive(Debug, Default)]
pub(super) struct GroupCache(OnceLock<Mutex<Groups>>);

impl GroupCache {
    /// From now on, user lookups request the attributes that hold groups.
    pub(super) fn enable(&self) {
        self.0.get_or_init(Mutex::default);
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.0.get().is_some()
    }

    fn lock(&self, now: Instant) -> MutexGuard<'_, Groups> {
        let mut all = self.0.get_or_init(Mutex::default).lock();
        if all.expires_at.is_some_and(|end| end <= now) {
            *all = Groups::default();
        }
        all
    }

    /// Returns the groups that were recently seen under these DNs.
    pub(super) fn get<'a, I: Iterator<Item = &'a str>>(&self, dns: I, now: Instant) -> KnownGroups {
        if !self.is_enabled() {
            return KnownGroups::default();
        }
        let all = self.lock(now);
        let list = dns.filter_map(|dn| all.by_dn.get(&normalize_dn(dn)).cloned()).collect();
        KnownGroups { list, ..KnownGroups::default() }
    }

    pub(super) fn insert(&self, groups: &[Arc<Group>], now: Instant) {
        let mut all = self.lock(now);
        all.expires_at.get_or_insert(now + MAX_AGE);
        all.by_dn.extend(groups.iter().map(|group| (normalize_dn(&group.full_name), Arc::clone(group))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dn_is_forgotten_after_five_seconds() {
        let (cache, start) = (GroupCache::default(), Instant::now());
        cache.insert(&[Arc::new(Group::new("1", "cn=vpn"))], start);
        let found = |seconds| {
            cache.get(["cn=vpn", "cn=x"].into_iter(), start + Duration::from_secs(seconds)).list.len()
        };
        assert_eq!([found(4), found(5)], [1, 0]);
    }
}
