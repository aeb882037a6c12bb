//! Caches cluster health for the page footer.
//!
//! Querying all nodes takes up to a second if one is down, so pages show the cached value and refresh it in the
//! background.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use tessera_node::Node;

use crate::layout::Health;

const AGE_MAX: Duration = Duration::from_secs(3);

#[derive(Clone, Debug, Default)]
pub(crate) struct HealthCache(Arc<Mutex<Last>>);

#[derive(Debug, Default)]
struct Last {
    health: Option<Health>,
    asked: Option<Instant>,
}

impl HealthCache {
    /// Returns the cached health. Waits only if nothing is cached yet.
    pub(crate) async fn health(&self, node: &Node) -> Health {
        let (known, is_due) = self.look();
        match known {
            Some(health) => {
                if is_due {
                    let (pulse, node) = (self.clone(), node.clone());
                    tokio::spawn(async move { pulse.ask(&node).await });
                }
                health
            }
            None => self.ask(node).await,
        }
    }

    fn look(&self) -> (Option<Health>, bool) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let is_due = last.asked.is_none_or(|asked| asked.elapsed() > AGE_MAX);
        if is_due {
            last.asked = Some(Instant::now());
        }
        (last.health, is_due)
    }

    async fn ask(&self, node: &Node) -> Health {
        let members = node.members().await;
        let warns = |status| !tessera_node::warnings(status).is_empty();
        let health = Health {
            nodes: members.nodes.len(),
            tolerates: members.tolerates,
            has_warnings: members.nodes.iter().any(|(status, _)| warns(status)),
        };
        self.0.lock().unwrap_or_else(PoisonError::into_inner).health = Some(health);
        health
    }
}
