//! Watches this node's cluster key file.
//!
//! One job stops the node if a key is wrong or missing. The other reloads the file, so that keys can be added and removed
//! without a restart.

use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::{ClusterKeyUsage, current_key};
use tessera_core::secret::KeyId;
use tokio::task::spawn_blocking;

use crate::jobs::announcer::announce;
use crate::keys::{self, KeyCheck};
use crate::node::{Fatal, Node};

/// How often this node's keys are verified against the replicated key check record.
const KEY_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// How often the key file is read again.
const KEY_FILE_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of key file reloads between checks of whether keys removed from the file are still in use.
const RECHECK_ROUNDS: u32 = 15;

/// Stops the node if its keys do not match the cluster's. This is detected once the node has caught up, or when
/// another key becomes current.
pub(crate) async fn watch_keys(node: Node) {
    let (mut checked, mut complete) = (None, false);
    loop {
        let state = node.store().view();
        let found = current_key(&*state);
        if checked != found {
            match keys::check(&*state, &node.keyring()) {
                KeyCheck::Mismatch => {
                    tracing::error!("{}", Fatal::WrongKeys);
                    return node.fail(Fatal::WrongKeys);
                }
                KeyCheck::Match | KeyCheck::Unknown => checked = found,
            }
        }
        if !complete && checked.is_some() {
            // The check fails while there is no leader, and is retried in the next round.
            if let Some(missing) = missing_keys(&node).await {
                if !missing.is_empty() {
                    tracing::error!(keys = ?missing, "{}", Fatal::MissingKeys);
                    return node.fail(Fatal::MissingKeys);
                }
                complete = true;
            }
        }
        tokio::time::sleep(KEY_CHECK_INTERVAL).await;
    }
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
        tokio::time::sleep(KEY_FILE_POLL_INTERVAL).await;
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
