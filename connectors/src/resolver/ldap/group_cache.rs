//! Remembers which group has which DN, so that `memberOf` proves a membership without a second search.
//!
//! Memberships are never cached: removing a user from a group takes effect at the next login.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, OnceLock, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::group::Group;

/// For this long, a new group can be mistaken for one that had its DN.
const MAX_AGE: Duration = Duration::from_secs(5);
/// Limit on entries. When it is reached, the cache is cleared.
const GROUPS_MAX: usize = 20_000;

type ByDn = HashMap<Box<str>, (Arc<Group>, Instant)>;

#[derive(Debug, Default)]
pub(super) struct GroupCache(OnceLock<Mutex<ByDn>>);

impl GroupCache {
    /// From now on, user lookups request the attributes that hold groups.
    pub(super) fn enable(&self) {
        self.0.get_or_init(Mutex::default);
    }

    pub(super) fn is_enabled(&self) -> bool {
        self.0.get().is_some()
    }

    /// Returns the groups that were recently seen under these DNs.
    pub(super) fn get<'a, I: Iterator<Item = &'a str>>(&self, dns: I, now: Instant) -> Vec<Arc<Group>> {
        let Some(all) = self.0.get() else { return Vec::new() };
        let all = all.lock().unwrap_or_else(PoisonError::into_inner);
        let fresh =
            dns.filter_map(|dn| all.get(dn)).filter(|(_, at)| now.saturating_duration_since(*at) < MAX_AGE);
        fresh.map(|(group, _)| Arc::clone(group)).collect()
    }

    pub(super) fn insert(&self, groups: &[Arc<Group>], now: Instant) {
        let mut all = self.0.get_or_init(Mutex::default).lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= GROUPS_MAX {
            all.clear();
        }
        all.extend(groups.iter().map(|group| (group.full_name.clone(), (Arc::clone(group), now))));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dn_is_forgotten_after_five_seconds() {
        let (cache, start) = (GroupCache::default(), Instant::now());
        cache.insert(&[Arc::new(Group::new("1", "cn=vpn"))], start);
        let found =
            |seconds| cache.get(["cn=vpn", "cn=x"].into_iter(), start + Duration::from_secs(seconds)).len();
        assert_eq!([found(4), found(5)], [1, 0]);
    }
}
