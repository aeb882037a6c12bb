//! Cache of open resolvers.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_core::facts::ResolverRef;
use tessera_core::record::ResolverV1;
use tessera_core::user::ResolverSpec;
use tokio::sync::OwnedMutexGuard;
use tokio::task::{JoinError, JoinHandle, spawn_blocking};

use crate::resolver::{PasswdResolver, ResolverError, UserIdResolver};

/// Limit on open resolvers. When it is reached, all are closed and reopened on demand.
const OPEN_MAX: usize = 1024;
/// Limit on simultaneously open definitions of one resolver.
const DEFINITIONS_MAX: usize = 4;
/// How long an old definition stays open after its last use. A long listing keeps the definition it started with,
/// while logins use the new one.
const UNUSED_MAX: Duration = Duration::from_secs(60);

/// The open resolvers of a node. A resolver is reopened when its definition changes.
#[derive(Default)]
pub(crate) struct OpenResolvers {
    open: Mutex<BTreeMap<ResolverSpec, Vec<Open>>>,
    turns: Mutex<BTreeMap<ResolverSpec, Arc<tokio::sync::Mutex<Reading>>>>,
}

type Read = Result<PasswdResolver, ResolverError>;

/// A user file that is being loaded, if any. Loading a large file can outlast a request, so the next request resumes
/// waiting for the same load.
#[derive(Default)]
pub(crate) struct Reading(Option<(Arc<ResolverV1>, JoinHandle<Read>)>);

impl Reading {
    /// Loads on a blocking thread, or joins the load in progress for this definition.
    pub(crate) async fn finish(
        &mut self,
        definition: &Arc<ResolverV1>,
        read: impl FnOnce() -> Read + Send + 'static,
    ) -> Result<Read, JoinError> {
        self.0.take_if(|(begun, _)| begun != definition);
        let (_, under_way) = self.0.get_or_insert_with(|| (Arc::clone(definition), spawn_blocking(read)));
        let ended = under_way.await;
        self.0 = None;
        ended
    }
}

/// A resolver and the definition it was opened with.
struct Open {
    definition: Arc<ResolverV1>,
    attributes: Arc<[Box<str>]>,
    resolver: Arc<dyn UserIdResolver>,
    used: Instant,
}

impl fmt::Debug for OpenResolvers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("OpenResolvers")
    }
}

impl Open {
    fn is(&self, wanted: &ResolverRef) -> bool {
        (Arc::ptr_eq(&self.definition, &wanted.definition) || self.definition == wanted.definition)
            && self.attributes == wanted.attributes
    }

    fn is_used(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.used) < UNUSED_MAX
    }
}

impl OpenResolvers {
    /// Returns the open resolver with exactly this definition.
    pub(crate) fn get(&self, wanted: &ResolverRef, now: Instant) -> Option<Arc<dyn UserIdResolver>> {
        let mut all = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let definitions = all.get_mut(&wanted.spec)?;
        definitions.retain(|open| open.is(wanted) || open.is_used(now));
        let known = definitions.iter_mut().find(|open| open.is(wanted))?;
        known.used = now;
        Some(Arc::clone(&known.resolver))
    }

    /// Takes the lock for opening a resolver, so that concurrent requests do not each load all users into memory.
    pub(crate) async fn turn(&self, wanted: &ResolverRef) -> OwnedMutexGuard<Reading> {
        let turn = {
            let mut turns = self.turns.lock().unwrap_or_else(PoisonError::into_inner);
            if turns.len() >= OPEN_MAX {
                turns.clear();
            }
            Arc::clone(turns.entry(wanted.spec.clone()).or_default())
        };
        turn.lock_owned().await
    }

    pub(crate) fn put(&self, wanted: &ResolverRef, resolver: Arc<dyn UserIdResolver>, now: Instant) {
        let mut all = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= OPEN_MAX {
            all.clear();
        }
        let definitions = all.entry(wanted.spec.clone()).or_default();
        definitions.retain(|open| !open.is(wanted) && open.is_used(now));
        if definitions.len() >= DEFINITIONS_MAX {
            definitions.remove(0);
        }
        definitions.push(Open {
            definition: Arc::clone(&wanted.definition),
            attributes: Arc::clone(&wanted.attributes),
            resolver,
            used: now,
        });
    }

    /// Returns the name and file fingerprint of each file-based resolver.
    pub(crate) fn fingerprints(&self) -> Vec<(String, u64)> {
        let all = self.open.lock().unwrap_or_else(PoisonError::into_inner);
        let current = |(spec, open): (&ResolverSpec, &Vec<Open>)| {
            let open = open.iter().max_by_key(|open| open.used)?;
            Some((spec.resolver().to_string(), open.resolver.fingerprint()?))
        };
        all.iter().filter_map(current).collect()
    }
}

#[cfg(test)]
mod tests {
    use futures::FutureExt as _;
    use tessera_core::record::{Parameter, ResolverKind};

    use super::*;

    fn definition(users: &str) -> (ResolverRef, Arc<dyn UserIdResolver>) {
        let parameters = [("content".into(), Parameter::Plain(users.into()))].into();
        let definition = ResolverV1 { kind: ResolverKind::Passwd, parameters, readonly: false };
        let wanted = ResolverRef {
            spec: "a.b".into(),
            definition: Arc::new(definition),
            max_age: None,
            attributes: Arc::default(),
        };
        (wanted, Arc::new(PasswdResolver::of_text("staff", &users.into()).unwrap()))
    }

    #[tokio::test]
    async fn a_reading_that_nobody_has_waited_for_serves_the_next_request_for_the_same_definition() {
        let (wanted, _) = definition("alice:x:1:1:Alice:/:/");
        let (changed, _) = definition("bob:x:2:2:Bob:/:/");
        let read = |users: &str| PasswdResolver::of_text("staff", &users.into());
        for (next, has_alice) in [(&wanted, true), (&changed, false)] {
            let open = OpenResolvers::default();
            let (go_on, held) = std::sync::mpsc::channel::<()>();
            let slow = move || {
                held.recv().unwrap();
                read("alice:x:1:1:Alice:/:/")
            };
            assert!(open.turn(&wanted).await.finish(&wanted.definition, slow).now_or_never().is_none());
            go_on.send(()).unwrap();
            let found =
                open.turn(next).await.finish(&next.definition, move || read("bob:x:2:2:Bob:/:/")).await;
            assert_eq!(
                found.unwrap().unwrap().find_by_login("alice").await.unwrap().len(),
                usize::from(has_alice)
            );
        }
    }

    #[test]
    fn a_long_list_and_logins_after_a_change_do_not_close_each_others_resolver() {
        let open = OpenResolvers::default();
        let begun = Instant::now();
        let (old, old_resolver) = definition("alice:x:1:1:Alice:/:/");
        let (new, new_resolver) = definition("bob:x:2:2:Bob:/:/");
        open.put(&old, old_resolver, begun);
        open.put(&new, new_resolver, begun);
        let is_open = |wanted, now| open.get(wanted, now).is_some();
        assert!(is_open(&old, begun) && is_open(&new, begun));

        // The old definition is closed once the listing has finished.
        let later = begun + UNUSED_MAX;
        assert!(is_open(&new, later) && !is_open(&old, later));
        let (newest, resolver) = definition("carol:x:3:3:Carol:/:/");
        open.put(&newest, resolver, later);
        assert_eq!([&old, &new, &newest].map(|wanted| is_open(wanted, later)), [false, true, true]);
    }
}
