//! Checks that administrators from resolvers still exist and have not changed their password.
//!
//! The replicated account state is checked on every request. Querying an external resolver that often would overload
//! it, so each node revalidates an active session only periodically (`ApiSettings::revalidation_ttl`).

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

use http::StatusCode;
use tessera_core::decide::admins::session::{AdminStatus, RevalidateAdmin};
use tessera_core::decision::facts::Caller;
use tessera_core::resolver::resolver_name::is_local_admin_resolver;
use tessera_node::Node;

use super::jwt::Claims;
use super::lifetime::Lifetime;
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

/// A session's last revalidation. A copy of its cookie that lacks the credential fingerprint triggers another one.
#[derive(Debug)]
struct CacheEntry {
    at: Instant,
    credential: String,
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
        claims: &mut Claims,
        lifetime: Lifetime,
    ) -> Result<bool, Failure> {
        let administrator = claims.administrator();
        if is_local_admin_resolver(&administrator.resolver) || self.is_fresh(claims, Instant::now()) {
            return Ok(true);
        }
        let request = RevalidateAdmin {
            administrator,
            session: claims.session(),
            credential: claims.credential.clone(),
            expires_at: claims.latest_expiry(node.store().now(), lifetime),
        };
        let status = node.run(request, Caller::default()).await?;
        let status =
            status.map_err(|refusal| Failure::Status { refusal, status: StatusCode::SERVICE_UNAVAILABLE })?;
        let AdminStatus::Active(current) = status else { return Ok(false) };
        add_credential(&*node.store().view(), &node.keyring(), claims, &current);
        self.remember(claims, Instant::now());
        Ok(true)
    }

    fn is_fresh(&self, claims: &Claims, now: Instant) -> bool {
        let entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        entries.get(&claims.jti).is_some_and(|entry| {
            entry.credential == claims.credential && now.saturating_duration_since(entry.at) < self.ttl
        })
    }

    fn remember(&self, claims: &Claims, now: Instant) {
        let mut entries = self.entries.lock().unwrap_or_else(PoisonError::into_inner);
        if entries.len() >= SESSIONS_MAX {
            entries.retain(|_, entry| now.saturating_duration_since(entry.at) < self.ttl);
        }
        if entries.len() >= SESSIONS_MAX {
            entries.clear();
        }
        let entry = CacheEntry { at: now, credential: claims.credential.clone() };
        entries.insert(claims.jti.clone(), entry);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::auth::jwt::Subject;

    const CACHE_TTL: Duration = Duration::from_secs(10);

    fn claims(jti: &str, credential: &str) -> Claims {
        let sub = Subject {
            username: "eve".to_owned(),
            realm: "linotp_admins".to_owned(),
            resolver: "x.directory".to_owned(),
            ignores_case: false,
            user_id: String::new(),
        };
        Claims {
            fresh: false,
            iat: 0,
            began_at: 0,
            jti: jti.to_owned(),
            kind: "access".to_owned(),
            sub,
            nbf: 0,
            csrf: String::new(),
            standing: String::new(),
            credential: credential.to_owned(),
            exp: None,
        }
    }

    #[test]
    fn entries_are_per_session_and_expire() {
        let (cache, now) = (RevalidationCache::new(CACHE_TTL), Instant::now());
        let (one, other) = (claims("a", "x"), claims("b", "x"));
        assert!(!cache.is_fresh(&one, now));
        cache.remember(&one, now);
        assert!(cache.is_fresh(&one, now) && !cache.is_fresh(&other, now));
        assert!(!cache.is_fresh(&one, now + CACHE_TTL));
        assert!(!cache.is_fresh(&claims("a", ""), now));
    }

    #[test]
    fn memory_is_bounded() {
        let (cache, now) = (RevalidationCache::new(CACHE_TTL), Instant::now());
        for number in 0..=SESSIONS_MAX {
            cache.remember(&claims(&number.to_string(), "x"), now);
        }
        assert!(cache.entries.lock().unwrap().len() <= SESSIONS_MAX);
    }
}
