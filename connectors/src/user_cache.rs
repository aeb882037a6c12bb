//! Cache of single-user lookups (`user_lookup_cache`).
//!
//! An entry is tied to the resolver definition it came from, so it becomes invalid as soon as the node learns of a
//! change to that definition. Negative results are never cached.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tessera_core::record::ResolverV1;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::{ResolverSpec, UserEntry};

/// Limit on entries. When it is reached, the cache is cleared.
const USERS_MAX: usize = 100_000;
/// Memory limit. An LDAP user can have thousands of groups and is cached once for each spelling of the login name.
const BYTES_MAX: usize = 128 * 1024 * 1024;
/// Approximate overhead per entry and per string, in bytes.
const ENTRY_OVERHEAD: usize = 400;
const STRING_OVERHEAD: usize = 40;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum LookupKey {
    Login(Box<str>),
    Id(Box<str>),
}

#[derive(Debug)]
struct CacheEntry {
    definition: Arc<ResolverV1>,
    attributes: Arc<[Box<str>]>,
    user: Arc<UserEntry>,
    at: Instant,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Users {
    entries: HashMap<(ResolverSpec, LookupKey), CacheEntry>,
    bytes: usize,
}

impl Users {
    fn remove(&mut self, key: &(ResolverSpec, LookupKey)) {
        if let Some(entry) = self.entries.remove(key) {
            self.bytes = self.bytes.saturating_sub(entry.bytes);
        }
    }

    fn insert(&mut self, key: (ResolverSpec, LookupKey), answer: CacheEntry) {
        self.remove(&key);
        if self.entries.len() >= USERS_MAX || self.bytes.saturating_add(answer.bytes) > BYTES_MAX {
            *self = Self::default();
        }
        self.bytes = self.bytes.saturating_add(answer.bytes);
        self.entries.insert(key, answer);
    }
}

#[derive(Debug, Default)]
pub(crate) struct UserCache {
    users: Mutex<Users>,
}

fn estimated_size(user: &UserEntry) -> usize {
    let one = user.attributes.iter().flat_map(|(name, value)| [name, value]);
    let several = user.multi_valued.iter().flat_map(|(name, values)| values.iter().chain([name]));
    let groups =
        user.groups.list.iter().flat_map(|group| [group.id.len(), group.name.len(), group.full_name.len()]);
    one.chain(several).map(String::len).chain(groups).map(|length| length + STRING_OVERHEAD).sum::<usize>()
        + ENTRY_OVERHEAD
}

impl UserCache {
    /// Returns the cached user, unless the entry is older than the resolver's `max_age`.
    pub(crate) fn get(
        &self,
        resolver: &ResolverRef,
        lookup: &LookupKey,
        now: Instant,
    ) -> Option<Arc<UserEntry>> {
        let mut users = self.users.lock();
        let Some(max_age) = resolver.max_age else {
            // The cache is disabled. Clear it, so that no stale entries reappear when it is enabled again.
            *users = Users::default();
            return None;
        };
        let entry = users.entries.get(&(resolver.spec.clone(), lookup.clone()))?;
        let is_same = entry.definition == resolver.definition && entry.attributes == resolver.attributes;
        let is_fresh = now.saturating_duration_since(entry.at) < Duration::from_secs(max_age);
        (is_same && is_fresh).then(|| entry.user.clone())
    }

    /// Caches a lookup result, or evicts the entry if the user was not found.
    pub(crate) fn put(
        &self,
        resolver: &ResolverRef,
        lookup: LookupKey,
        user: Option<&Arc<UserEntry>>,
        now: Instant,
    ) {
        if resolver.max_age.is_none() {
            return;
        }
        let mut users = self.users.lock();
        let key = (resolver.spec.clone(), lookup);
        let Some(user) = user else {
            users.remove(&key);
            return;
        };
        let (definition, attributes) = (resolver.definition.clone(), resolver.attributes.clone());
        let bytes = estimated_size(user);
        users.insert(key, CacheEntry { definition, attributes, user: user.clone(), at: now, bytes });
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use tessera_core::record::ResolverKind;

    use super::*;

    fn resolver(max_age: Option<u64>, readonly: bool) -> ResolverRef {
        let definition = ResolverV1 { kind: ResolverKind::Passwd, parameters: BTreeMap::new(), readonly };
        ResolverRef {
            spec: "a.b".into(),
            definition: Arc::new(definition),
            max_age,
            attributes: Arc::default(),
        }
    }

    #[test]
    fn entries_expire_and_are_invalidated() {
        let (cache, start) = (UserCache::default(), Instant::now());
        let user = Arc::new(UserEntry::new("1".into(), "a".into(), BTreeMap::new()));
        let lookup = LookupKey::Login("a".into());
        let on = resolver(Some(60), false);
        let after = |seconds| start + Duration::from_secs(seconds);
        cache.put(&on, lookup.clone(), Some(&user), start);
        assert_eq!(cache.get(&on, &lookup, after(59)), Some(user.clone()));
        assert_eq!(cache.get(&on, &lookup, after(60)), None);
        // Logins bypass the cache.
        assert_eq!(cache.get(&resolver(Some(0), false), &lookup, start), None);
        assert_eq!(cache.get(&resolver(Some(60), true), &lookup, start), None);
        assert_eq!(cache.get(&on, &LookupKey::Id("a".into()), start), None);
        // The user was deleted from the resolver.
        cache.put(&on, lookup.clone(), None, start);
        assert_eq!(cache.get(&on, &lookup, start), None);
        // Disable the cache and enable it again.
        cache.put(&on, lookup.clone(), Some(&user), start);
        assert_eq!(cache.get(&resolver(None, false), &lookup, start), None);
        assert_eq!(cache.get(&on, &lookup, start), None);
    }

    #[test]
    fn memory_is_bounded_for_users_with_many_groups() {
        let (cache, now) = (UserCache::default(), Instant::now());
        let on = resolver(Some(60), false);
        let groups = vec!["g".repeat(100); 5000];
        let several = BTreeMap::from([("memberOf".to_owned(), groups)]);
        let user =
            UserEntry { multi_valued: several, ..UserEntry::new("1".into(), "a".into(), BTreeMap::new()) };
        let user = Arc::new(user);
        let lookup = |number: usize| LookupKey::Login(number.to_string().into());
        for number in 0..1000 {
            // Replacing an entry must not count it twice.
            for _ in 0..2 {
                cache.put(&on, lookup(number), Some(&user), now);
            }
            assert!(cache.get(&on, &lookup(number), now).is_some());
            let users = cache.users.lock();
            assert!(users.entries.len() * 500_000 <= BYTES_MAX);
            assert_eq!(users.bytes, users.entries.len() * estimated_size(&user));
        }
        cache.put(&on, lookup(999), None, now);
        let users = cache.users.lock();
        assert_eq!(users.bytes, users.entries.len() * estimated_size(&user));
    }
}
