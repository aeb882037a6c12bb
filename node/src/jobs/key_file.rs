//! Watches this node's cluster key file.
//!
//! One job stops the node if a key is wrong or missing. The other reloads the file, so that keys can be added and removed
//! without a restart.

use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::{ClusterKeyUsage, current_key};
use tessera_core::secret::KeyId;
use tessera_raft::cluster::{State, Topic};
use tessera_raft::concurrency::ticks::next_tick;
use tokio::task::spawn_blocking;

use crate::jobs::announcer::announce;
use crate::keys::{self, KeyCheck};
use crate::node::{Fatal, Node};

/// The pause between attempts to find missing keys while there is no leader.
const RETRY_DELAY: Duration = Duration::from_millis(200);
/// How often the key file is read again.
const KEY_FILE_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of key file reloads between checks of whether keys removed from the file are still in use.
const RECHECK_ROUNDS: u32 = 15;

/// Stops the node if its keys do not match the cluster's. This is detected once the node has caught up, or when
/// another key becomes current.
pub(crate) async fn watch_keys(node: Node) {
    let mut changes = node.store().subscribe(Topic::ClusterSecrets);
    let mut is_complete = false;
    loop {
        if has_wrong_keys(&node).await {
            tracing::error!("{}", Fatal::WrongKeys);
            return node.fail(Fatal::WrongKeys);
        }
        if !is_complete && current_key(&*node.store().view()).is_some() {
            let Some(missing) = missing_keys(&node).await else {
                tokio::time::sleep(RETRY_DELAY).await;
                continue;
            };
            if !missing.is_empty() {
                tracing::error!(keys = ?missing, "{}", Fatal::MissingKeys);
                return node.fail(Fatal::MissingKeys);
            }
            is_complete = true;
        }
        changes.changed().await;
    }
}

/// A node that replays the log passes keys that have since been retired, so the newest available state decides.
async fn has_wrong_keys(node: &Node) -> bool {
    let store = node.store();
    let is_wrong = |state: &State| keys::check(state, &node.keys().keyring_for(state)) == KeyCheck::Mismatch;
    if !is_wrong(&store.view()) {
        return false;
    }
    let newest = store.barrier().await.unwrap_or_else(|_| store.view());
    is_wrong(&newest)
}

/// Returns the keys that the cluster needs but this node lacks, or `None` if the cluster is unavailable.
async fn missing_keys(node: &Node) -> Option<Vec<KeyId>> {
    let state = node.store().barrier().await.ok()?;
    let ring = node.keyring();
    let needed = spawn_blocking(move || ClusterKeyUsage::scan(&*state).required_keys().collect::<Vec<_>>())
        .await
        .ok()?;
    Some(needed.into_iter().filter(|id| ring.check_value(*id).is_none()).collect())
}

/// Periodically reloads the key file.
pub(crate) async fn watch_key_file(node: Node) {
    let mut last_problem = String::new();
    let mut missing_ids: Vec<KeyId> = Vec::new();
    let mut rounds = 0_u32;
    loop {
        next_tick(KEY_FILE_POLL_INTERVAL).await;
        let reader = node.clone();
        let reload = spawn_blocking(move || reader.inner.key_loader.reload(reader.config()));
        let problem = match reload.await {
            Ok(Ok(file)) => {
                let read = node.keys().update(&file);
                if !read.added.is_empty() {
                    tracing::info!(keys = ?read.added, "the key file has new keys");
                    announce(&node);
                }
                rounds = rounds.wrapping_add(1);
                if read.removed != missing_ids
                    || (!missing_ids.is_empty() && rounds.is_multiple_of(RECHECK_ROUNDS))
                {
                    missing_ids = drop_unused_keys(&node, read.removed).await;
                }
                let text = "ignoring a key in the key file that differs from the loaded key with the same id";
                if read.has_changed_key { text.to_owned() } else { String::new() }
            }
            Ok(Err(message)) => message,
            Err(error) => error.to_string(),
        };
        if !problem.is_empty() && problem != last_problem {
            tracing::error!(error = %problem, "failed to reload the cluster key file, keeping the keys in memory");
        }
        last_problem = problem;
    }
}

/// Drops the keys in `removed` that are no longer needed, and returns the ones that must stay in memory.
async fn drop_unused_keys(node: &Node, removed: Vec<KeyId>) -> Vec<KeyId> {
    // Without a barrier, a committed record that still needs the key could be missed.
    let Ok(state) = node.store().barrier().await else { return Vec::new() };
    let needed = spawn_blocking(move || {
        let mut needed: Vec<KeyId> = ClusterKeyUsage::scan(&*state).required_keys().collect();
        needed.extend(current_key(&*state).map(|(id, _)| id));
        needed
    });
    let Ok(needed) = needed.await else { return Vec::new() };
    let (needed, unneeded): (Vec<_>, Vec<_>) = removed.into_iter().partition(|id| needed.contains(id));
    if !unneeded.is_empty() {
        tracing::info!(keys = ?unneeded, "unused keys were removed from the key file");
        node.keys().forget(&unneeded);
        announce(node);
    }
    if !needed.is_empty() {
        tracing::error!(
            keys = ?needed,
            "keys that are still needed are missing from the key file: restore them, or the node cannot restart"
        );
    }
    needed
}
