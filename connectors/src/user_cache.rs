//! Cache of single-user lookups (`user_lookup_cache`).
//!
//! An entry is tied to the resolver definition it came from, so it becomes invalid as soon as the node learns of a
//! change to that definition. Negative results are never cached.

use std::collections::HashMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::facts::ResolverRef;
use tessera_core::record::ResolverV1;
use tessera_core::user::{ResolverSpec, UserEntry};

/// Limit on entries. When it is reached, the cache is cleared.
const USERS_MAX: usize = 100_000;
/// Memory limit. An LDAP user can have thousands of groups, and one entry per spelling of the login.
const BYTES_MAX: usize = 128 * 1024 * 1024;
/// Approximate overhead per entry and per string, in bytes.
const ANSWER_BYTES: usize = 400;
const TEXT_BYTES: usize = 40;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum AskedFor {
    Login(Box<str>),
    Id(Box<str>),
}

#[derive(Debug)]
struct Remembered {
    definition: Arc<ResolverV1>,
    attributes: Arc<[Box<str>]>,
    user: Arc<UserEntry>,
    at: Instant,
    bytes: usize,
}

#[derive(Debug, Default)]
struct Users {
    known: HashMap<(ResolverSpec, AskedFor), Remembered>,
    bytes: usize,
}

impl Users {
    fn remove(&mut self, key: &(ResolverSpec, AskedFor)) {
        if let Some(known) = self.known.remove(key) {
            self.bytes = self.bytes.saturating_sub(known.bytes);
        }
    }

    fn insert(&mut self, key: (ResolverSpec, AskedFor), answer: Remembered) {
        self.remove(&key);
        if self.known.len() >= USERS_MAX || self.bytes.saturating_add(answer.bytes) > BYTES_MAX {
            *self = Self::default();
        }
        self.bytes = self.bytes.saturating_add(answer.bytes);
        self.known.insert(key, answer);
    }
}

#[derive(Debug, Default)]
pub(crate) struct UserCache {
    users: Mutex<Users>,
}

fn bytes_of(user: &UserEntry) -> usize {
    let one = user.attributes.iter().flat_map(|(name, value)| [name, value]);
    let several = user.several.iter().flat_map(|(name, values)| values.iter().chain([name]));
    one.chain(several).map(|text| text.len() + TEXT_BYTES).sum::<usize>() + ANSWER_BYTES
}

impl UserCache {
    /// Returns the cached user, unless the entry is older than the resolver's `max_age`.
    pub(crate) fn get(
        &self,
        resolver: &ResolverRef,
        asked: &AskedFor,
        now: Instant,
    ) -> Option<Arc<UserEntry>> {
        let mut users = self.users.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(max_age) = resolver.max_age else {
            // The cache is disabled. Clear it, so that no stale entries reappear when it is enabled again.
            *users = Users::default();
            return None;
        };
        let known = users.known.get(&(resolver.spec.clone(), asked.clone()))?;
        let same =
            Arc::ptr_eq(&known.definition, &resolver.definition) || known.definition == resolver.definition;
        let young = now.saturating_duration_since(known.at) < Duration::from_secs(max_age);
        (same && young && known.attributes == resolver.attributes).then(|| known.user.clone())
    }

    /// Caches a lookup result, or evicts the entry if the user was not found.
    pub(crate) fn put(
        &self,
        resolver: &ResolverRef,
        asked: AskedFor,
        user: Option<&Arc<UserEntry>>,
        now: Instant,
    ) {
        if resolver.max_age.is_none() {
            return;
        }
        let mut users = self.users.lock().unwrap_or_else(PoisonError::into_inner);
        let key = (resolver.spec.clone(), asked);
        let Some(user) = user else {
            users.remove(&key);
            return;
        };
        let (definition, attributes) = (resolver.definition.clone(), resolver.attributes.clone());
        let bytes = bytes_of(user);
        users.insert(key, Remembered { definition, attributes, user: user.clone(), at: now, bytes });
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
    fn an_answer_is_remembered_until_it_is_old_changed_or_gone() {
        let (cache, begin) = (UserCache::default(), Instant::now());
        let user = Arc::new(UserEntry::new("1".into(), "a".into(), BTreeMap::new()));
        let asked = AskedFor::Login("a".into());
        let on = resolver(Some(60), false);
        let after = |seconds| begin + Duration::from_secs(seconds);
        cache.put(&on, asked.clone(), Some(&user), begin);
        assert_eq!(cache.get(&on, &asked, after(59)), Some(user.clone()));
        assert_eq!(cache.get(&on, &asked, after(60)), None);
        // Logins bypass the cache.
        assert_eq!(cache.get(&resolver(Some(0), false), &asked, begin), None);
        assert_eq!(cache.get(&resolver(Some(60), true), &asked, begin), None);
        assert_eq!(cache.get(&on, &AskedFor::Id("a".into()), begin), None);
        // The user was deleted from the resolver.
        cache.put(&on, asked.clone(), None, begin);
        assert_eq!(cache.get(&on, &asked, begin), None);
        // Switching it off and on again.
        cache.put(&on, asked.clone(), Some(&user), begin);
        assert_eq!(cache.get(&resolver(None, false), &asked, begin), None);
        assert_eq!(cache.get(&on, &asked, begin), None);
    }

    #[test]
    fn memory_is_bounded_also_for_users_with_many_groups() {
        let (cache, now) = (UserCache::default(), Instant::now());
        let on = resolver(Some(60), false);
        let groups = vec!["g".repeat(100); 5000];
        let several = BTreeMap::from([("memberOf".to_owned(), groups)]);
        let user = UserEntry { several, ..UserEntry::new("1".into(), "a".into(), BTreeMap::new()) };
        let user = Arc::new(user);
        let asked = |number: usize| AskedFor::Login(number.to_string().into());
        for number in 0..1000 {
            // A replaced entry counts once.
            for _ in 0..2 {
                cache.put(&on, asked(number), Some(&user), now);
            }
            assert!(cache.get(&on, &asked(number), now).is_some());
            let users = cache.users.lock().unwrap();
            assert!(users.known.len() * 500_000 <= BYTES_MAX);
            assert_eq!(users.bytes, users.known.len() * bytes_of(&user));
        }
        cache.put(&on, asked(999), None, now);
        let users = cache.users.lock().unwrap();
        assert_eq!(users.bytes, users.known.len() * bytes_of(&user));
    }
}
