//! Checks that an administrator's sign-in would still be granted.
//!
//! The replicated account state is checked on every request. Querying an external resolver that often would overload
//! it, so each node repeats this check only periodically (`ApiSettings::revalidation_ttl`), and whenever the
//! configuration or the session's address changes.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use http::StatusCode;
use parking_lot::Mutex;
use tessera_core::decide::admin_sign_in::recheck::{AdminStatus, RevalidateAdmin};
use tessera_core::decision::facts::Caller;
use tessera_core::state::txn::Revision;
use tessera_node::Node;

use super::jwt::Claims;
use super::session::add_credential;
use crate::error::Failure;

/// Cache capacity. When it is exceeded, all sessions are revalidated.
const SESSIONS_MAX: usize = 10_000;

/// Records when each session was last checked against its resolver.
#[derive(Debug)]
pub struct RevalidationCache {
    ttl: Duration,
    entries: Mutex<HashMap<String, CacheEntry>>,
}

#[derive(Debug)]
struct CacheEntry {
    at: Instant,
    basis: Basis,
}

/// What a revalidation was based on. A request that differs in any of these gets another one.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Basis {
    /// A copy of the session's cookie may lack the fingerprint.
    credential: String,
    client: String,
    configuration: Revision,
}

impl RevalidationCache {
    pub fn new(ttl: Duration) -> Self {
        Self { ttl, entries: Mutex::default() }
    }

    /// Returns true if the session may continue, and adds a missing credential fingerprint. Fails if an outage
    /// leaves that unknown, so that the session waits for its resolver.
    pub(crate) async fn allows(
        &self,
        node: &Node,
        caller: &Caller,
        claims: &mut Claims,
    ) -> Result<bool, Failure> {
        let (credential, client) = (claims.credential.clone(), caller.client.clone());
        let basis = Basis { credential, client, configuration: node.configuration().revision };
        if self.is_fresh(&claims.jti, &basis, Instant::now()) {
            return Ok(true);
        }
        let request = RevalidateAdmin {
            administrator: claims.administrator(),
            session: claims.session(),
            credential: claims.credential.clone(),
        };
        let status = node.run(request, caller.clone()).await?;
        let status =
            status.map_err(|refusal| Failure::Status { refusal, status: StatusCode::SERVICE_UNAVAILABLE })?;
        let AdminStatus::Active(current) = status else { return Ok(false) };
        add_credential(&*node.store().view(), &node.keyring(), claims, current.as_ref());
        self.remember(&claims.jti, Basis { credential: claims.credential.clone(), ..basis }, Instant::now());
        Ok(true)
    }

    fn is_fresh(&self, id: &str, basis: &Basis, now: Instant) -> bool {
        let entries = self.entries.lock();
        entries
            .get(id)
            .is_some_and(|entry| entry.basis == *basis && now.saturating_duration_since(entry.at) < self.ttl)
    }

    fn remember(&self, id: &str, basis: Basis, now: Instant) {
        let mut entries = self.entries.lock();
        if entries.len() >= SESSIONS_MAX {
            entries.retain(|_, entry| now.saturating_duration_since(entry.at) < self.ttl);
        }
        if entries.len() >= SESSIONS_MAX {
            entries.clear();
        }
        entries.insert(id.to_owned(), CacheEntry { at: now, basis });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CACHE_TTL: Duration = Duration::from_secs(10);

    fn basis(credential: &str, client: &str, revision: u64) -> Basis {
        Basis {
            credential: credential.to_owned(),
            client: client.to_owned(),
            configuration: Revision(revision),
        }
    }

    #[test]
    fn entries_are_per_session_and_expire() {
        let (cache, now, one) = (RevalidationCache::new(CACHE_TTL), Instant::now(), basis("x", "::1", 1));
        assert!(!cache.is_fresh("a", &one, now));
        cache.remember("a", one.clone(), now);
        assert!(cache.is_fresh("a", &one, now) && !cache.is_fresh("b", &one, now));
        assert!(!cache.is_fresh("a", &one, now + CACHE_TTL));
        for other in [basis("", "::1", 1), basis("x", "::2", 1), basis("x", "::1", 2)] {
            assert!(!cache.is_fresh("a", &other, now), "{other:?}");
        }
    }

    #[test]
    fn memory_is_bounded() {
        let (cache, now) = (RevalidationCache::new(CACHE_TTL), Instant::now());
        for number in 0..=SESSIONS_MAX {
            cache.remember(&number.to_string(), basis("x", "::1", 1), now);
        }
        assert!(cache.entries.lock().len() <= SESSIONS_MAX);
    }
}
