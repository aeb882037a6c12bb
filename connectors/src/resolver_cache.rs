//! Cache of open resolvers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tessera_core::record::ResolverV1;
use tessera_core::resolver::resolver_name::ResolverRef;
use tessera_core::user::ResolverSpec;
use tokio::sync::OwnedMutexGuard;
use tokio::task::{JoinError, JoinHandle, spawn_blocking};

use crate::resolver::{PasswdResolver, ResolverError, UserIdResolver};

/// Limit on open resolvers. When it is reached, all are closed and reopened on demand.
const RESOLVERS_MAX: usize = 1024;
/// Maximum number of versions of one resolver that can be open at once.
const DEFINITIONS_MAX: usize = 4;
/// How long a resolver with an outdated definition stays open after its last use. A long-running listing keeps the
/// definition it started with, while logins use the new definition.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// The open resolvers of a node. A resolver is reopened when its definition changes.
#[derive(Default)]
pub(crate) struct ResolverCache {
    open: Mutex<BTreeMap<ResolverSpec, Vec<CachedResolver>>>,
    open_locks: Mutex<BTreeMap<ResolverSpec, Arc<tokio::sync::Mutex<PendingLoad>>>>,
}

type LoadResult = Result<PasswdResolver, ResolverError>;

/// A user file that is being loaded, if any. Loading a large file can outlast a request, so the next request resumes
/// waiting for the same load.
#[derive(Default)]
pub(crate) struct PendingLoad(Option<(Arc<ResolverV1>, JoinHandle<LoadResult>)>);

impl PendingLoad {
    /// Loads the resolver on a blocking thread. If the same definition is already being loaded, waits for that load
    /// instead.
    pub(crate) async fn finish(
        &mut self,
        definition: &Arc<ResolverV1>,
        read: impl FnOnce() -> LoadResult + Send + 'static,
    ) -> Result<LoadResult, JoinError> {
        self.0.take_if(|(started, _)| started != definition);
        let (_, in_flight) = self.0.get_or_insert_with(|| (Arc::clone(definition), spawn_blocking(read)));
        let ended = in_flight.await;
        self.0 = None;
        ended
    }
}

/// A resolver and the definition it was opened with.
struct CachedResolver {
    definition: Arc<ResolverV1>,
    attributes: Arc<[Box<str>]>,
    resolver: Arc<dyn UserIdResolver>,
    last_used: Instant,
}

impl CachedResolver {
    fn matches(&self, requested: &ResolverRef) -> bool {
        self.definition == requested.definition && self.attributes == requested.attributes
    }

    fn is_recently_used(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.last_used) < IDLE_TIMEOUT
    }
}

impl ResolverCache {
    /// Returns the open resolver with exactly this definition.
    pub(crate) fn get(&self, requested: &ResolverRef, now: Instant) -> Option<Arc<dyn UserIdResolver>> {
        let mut all = self.open.lock();
        let definitions = all.get_mut(&requested.spec)?;
        definitions.retain(|open| open.is_recently_used(now) || open.matches(requested));
        let cached = definitions.iter_mut().find(|open| open.matches(requested))?;
        cached.last_used = now;
        // Any configuration change reloads the definition. Keep the new copy, so that `Arc` only has to compare pointers.
        cached.definition = Arc::clone(&requested.definition);
        Some(Arc::clone(&cached.resolver))
    }

    /// Takes the lock for opening a resolver, so that concurrent requests do not each load all users into memory.
    pub(crate) async fn lock_for_open(&self, requested: &ResolverRef) -> OwnedMutexGuard<PendingLoad> {
        let lock = {
            let mut locks = self.open_locks.lock();
            if locks.len() >= RESOLVERS_MAX {
                locks.clear();
            }
            Arc::clone(locks.entry(requested.spec.clone()).or_default())
        };
        lock.lock_owned().await
    }

    pub(crate) fn put(&self, requested: &ResolverRef, resolver: Arc<dyn UserIdResolver>, now: Instant) {
        let mut all = self.open.lock();
        if all.len() >= RESOLVERS_MAX {
            all.clear();
        }
        let definitions = all.entry(requested.spec.clone()).or_default();
        definitions.retain(|open| !open.matches(requested) && open.is_recently_used(now));
        if definitions.len() >= DEFINITIONS_MAX {
            definitions.remove(0);
        }
        definitions.push(CachedResolver {
            definition: Arc::clone(&requested.definition),
            attributes: Arc::clone(&requested.attributes),
            resolver,
            last_used: now,
        });
    }

    /// Returns the name and file fingerprint of each file-based resolver.
    pub(crate) fn fingerprints(&self) -> Vec<(String, u64)> {
        let all = self.open.lock();
        let current = |(spec, open): (&ResolverSpec, &Vec<CachedResolver>)| {
            let open = open.iter().max_by_key(|open| open.last_used)?;
            Some((spec.resolver().to_string(), open.resolver.fingerprint()?))
        };
        all.iter().filter_map(current).collect()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tessera_core::record::ResolverKind;

    use super::*;
    use crate::test_servers::support::resolver;

    fn definition(users: &str) -> (ResolverRef, Arc<dyn UserIdResolver>) {
        let requested = resolver(ResolverKind::Passwd, &[("content".into(), users.into())].into());
        (requested, Arc::new(PasswdResolver::from_text("staff", &users.into()).unwrap()))
    }

    #[tokio::test]
    async fn abandoned_load_is_reused_for_the_same_definition() {
        let (requested, _) = definition("alice:x:1:1:Alice:/:/");
        let (changed, _) = definition("bob:x:2:2:Bob:/:/");
        let read = |users: &str| PasswdResolver::from_text("staff", &users.into());
        for (next, has_alice) in [(&requested, true), (&changed, false)] {
            let open = ResolverCache::default();
            let (release, held) = std::sync::mpsc::channel::<()>();
            let slow = move || {
                held.recv().unwrap();
                read("alice:x:1:1:Alice:/:/")
            };
            assert!(
                open.lock_for_open(&requested)
                    .await
                    .finish(&requested.definition, slow)
                    .now_or_never()
                    .is_none()
            );
            release.send(()).unwrap();
            let found = open
                .lock_for_open(next)
                .await
                .finish(&next.definition, move || read("bob:x:2:2:Bob:/:/"))
                .await;
            assert_eq!(
                found.unwrap().unwrap().find_by_login("alice").await.unwrap().len(),
                usize::from(has_alice)
            );
        }
    }

    #[test]
    fn old_and_new_definitions_stay_open_side_by_side() {
        let open = ResolverCache::default();
        let started = Instant::now();
        let (old, old_resolver) = definition("alice:x:1:1:Alice:/:/");
        let (new, new_resolver) = definition("bob:x:2:2:Bob:/:/");
        open.put(&old, old_resolver, started);
        open.put(&new, new_resolver, started);
        let is_open = |requested, now| open.get(requested, now).is_some();
        assert!(is_open(&old, started) && is_open(&new, started));

        // The resolver built from the old definition is closed once the listing has finished.
        let later = started + IDLE_TIMEOUT;
        assert!(is_open(&new, later) && !is_open(&old, later));
        let (newest, resolver) = definition("carol:x:3:3:Carol:/:/");
        open.put(&newest, resolver, later);
        assert_eq!([&old, &new, &newest].map(|requested| is_open(requested, later)), [false, true, true]);
    }
}
