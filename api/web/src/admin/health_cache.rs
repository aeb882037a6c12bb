//! Caches cluster health for the page footer.
//!
//! Querying all nodes takes up to a second if one is down, so pages show the cached value and refresh it in the
//! background.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_api_http::call::Call;
use tessera_api_ops::doctor::cache::DoctorCache;
use tessera_node::Members;

use crate::layout::Health;

const REFRESH_INTERVAL: Duration = Duration::from_secs(3);
/// An older result is not shown: the first page after a break would report a dead node as online.
const MAX_AGE: Duration = Duration::from_secs(20);

#[derive(Clone, Debug, Default)]
pub(crate) struct HealthCache(Arc<Mutex<CacheEntry>>);

#[derive(Debug, Default)]
struct CacheEntry {
    health: Option<(Instant, Health)>,
    requested_at: Option<Instant>,
}

impl HealthCache {
    /// Returns the cached health. Waits only if there is no recent result.
    pub(crate) async fn health(&self, call: &Call) -> Health {
        let (cached, is_stale) = self.check_cache(Instant::now());
        let (cache, node, doctor) =
            (self.clone(), call.shared.node.clone(), call.shared.extension::<DoctorCache>());
        let refresh = async move { cache.store(&node.members().await, &doctor) };
        match cached {
            Some(health) => {
                if is_stale {
                    tokio::spawn(refresh);
                }
                health
            }
            None => refresh.await,
        }
    }

    fn check_cache(&self, now: Instant) -> (Option<Health>, bool) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_stale = last.requested_at.is_none_or(|requested_at| now - requested_at > REFRESH_INTERVAL);
        if is_stale {
            last.requested_at = Some(now);
        }
        (last.health.filter(|(at, _)| now - *at <= MAX_AGE).map(|(_, health)| health), is_stale)
    }

    /// Remembers what the nodes have just said. If that differs, the doctor's findings are out of date too.
    pub(crate) fn store(&self, members: &Members, doctor: &DoctorCache) -> Health {
        let has_warnings = |status| !tessera_node::warnings(status).is_empty();
        let health = Health {
            nodes: members.nodes.len(),
            reachable_nodes: members.nodes.iter().filter(|(status, _)| status.is_live()).count(),
            failure_tolerance: members.failure_tolerance,
            has_warnings: !members.findings.is_empty()
                || members.nodes.iter().any(|(status, _)| has_warnings(status)),
        };
        let last =
            self.0.lock().unwrap_or_else(PoisonError::into_inner).health.replace((Instant::now(), health));
        if last.is_some_and(|(_, last)| last != health) {
            doctor.expire();
        }
        health
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_health_is_not_shown() {
        let (cache, start) = (HealthCache::default(), Instant::now());
        let health = Health { nodes: 3, reachable_nodes: 3, failure_tolerance: Some(1), has_warnings: false };
        cache.0.lock().unwrap().health = Some((start, health));
        assert!(cache.check_cache(start + Duration::from_secs(5)).0.is_some());
        assert!(cache.check_cache(start + Duration::from_secs(3600)).0.is_none());
    }
}
