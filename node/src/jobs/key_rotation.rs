//! Cluster key rotation: tracks which nodes have which keys, and re-encrypts secrets with the current key.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use tessera_core::decide::cluster::key_rotation::{ClusterKeyUsage, Reseal, current_key, stale_records};
use tessera_core::record::Key;
use tessera_core::secret::KeyId;
use tessera_core::state::txn::Revision;
use tessera_raft::cluster::State;
use tokio::task::spawn_blocking;

use crate::announcements::disk_and_clock::NodeHealth;
use crate::announcements::member_names;
use crate::keys::hex;
use crate::keys::key_wrap::WrapMethod;
use crate::keys::keyring::parse_announcement;
use crate::node::Node;

/// How often the key file is read again.
const KEY_FILE_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of key file reloads between checks of whether keys removed from the file are still in use.
const RECHECK_ROUNDS: u32 = 15;
/// How often the leader checks for secrets to re-encrypt.
const RESEAL_INTERVAL: Duration = Duration::from_millis(500);
/// Retry delay after a pass that could not re-encrypt every secret.
const RESEAL_RETRY_DELAY: Duration = Duration::from_secs(30);
/// Number of records to re-encrypt at once. Keeps each transaction to a few tens of kilobytes.
const BATCH_SIZE: usize = 64;
/// Limit on records collected per scan of the state.
const SCAN_LIMIT: usize = 4096;

/// The keys of a cluster, as one node sees them.
#[derive(Clone, Debug)]
pub struct KeyStatus {
    /// The key that encrypts new secrets; `None` until the cluster is bootstrapped.
    pub current: Option<KeyId>,
    /// Number of secrets and PIN hashes per key.
    pub usage: ClusterKeyUsage,
    /// The keys and check values that each member announces; `None` for unreachable members.
    pub nodes: BTreeMap<u64, Option<Vec<(KeyId, String)>>>,
}

impl KeyStatus {
    /// Returns the number of secrets that are not encrypted with the current key.
    #[must_use]
    pub fn stale_count(&self) -> u64 {
        self.usage.sealed.iter().filter(|(id, _)| Some(**id) != self.current).map(|(_, count)| count).sum()
    }
}

impl Node {
    /// Reports how each key is used and which nodes have it. Scans all records.
    pub async fn key_status(&self) -> KeyStatus {
        let state = self.store().view();
        let usage_scan =
            spawn_blocking(move || (current_key(&*state).map(|(id, _)| id), ClusterKeyUsage::scan(&*state)));
        let (nodes, usage_scan) = (self.store().cluster_status().await, usage_scan.await);
        let (current, found) = usage_scan.unwrap_or_default();
        let announced_keys = |node: tessera_raft::cluster::NodeStatus| {
            (node.id, node.reachable.then(|| parse_announcement(&node.announcement)))
        };
        KeyStatus { current, usage: found, nodes: nodes.into_iter().map(announced_keys).collect() }
    }

    /// Returns how this node's key file is wrapped, or `None` if it is plain.
    #[must_use]
    pub fn key_wrap_method(&self) -> Option<WrapMethod> {
        self.key_loader().wrap_method()
    }

    /// Returns this node's highest key ID.
    #[must_use]
    pub fn newest_key(&self) -> KeyId {
        let ring = self.keyring();
        ring.key_check_values().map(|(id, _)| id).max().unwrap_or(KeyId(0))
    }

    /// Checks that every member has the same key for `id` as this node. The error lists those that do not.
    pub async fn check_key_on_all_nodes(&self, id: KeyId) -> Result<(), String> {
        let Some(own) = self.keyring().check_value(id).map(|check| hex(&check)) else {
            return Err(format!(
                "this node does not have key {}: add it to the key file of every node first",
                id.0
            ));
        };
        let (mut missing, mut different, mut unreachable) = (Vec::new(), Vec::new(), Vec::new());
        for node in self.store().cluster_status().await {
            let peer_keys = parse_announcement(&node.announcement);
            match peer_keys.iter().find(|(peer_keys, _)| *peer_keys == id) {
                _ if !node.reachable => unreachable.push(node.id),
                None => missing.push(node.id),
                Some((_, check)) if *check != own => different.push(node.id),
                Some(_) => {}
            }
        }
        let mut problems = Vec::new();
        for (nodes, problem) in [
            (missing, "the key is missing on"),
            (different, "its id refers to a different key on"),
            (unreachable, "there is no response from"),
        ] {
            if !nodes.is_empty() {
                problems.push(format!("{problem} {}", format_nodes(&nodes)));
            }
        }
        if problems.is_empty() {
            return Ok(());
        }
        Err(format!(
            "key {} cannot be activated: {}; copy the same key file to every node (it is reloaded automatically)",
            id.0,
            problems.join(", ")
        ))
    }
}

fn format_nodes(nodes: &[u64]) -> String {
    let numbers: Vec<String> = nodes.iter().map(ToString::to_string).collect();
    format!("{} {}", if nodes.len() == 1 { "node" } else { "nodes" }, numbers.join(", "))
}

/// Periodically announces this node's keys and health. Separate from reloading, which may wait for an HSM.
pub(crate) async fn announce_periodically(node: Node) {
    loop {
        announce(&node);
        tokio::time::sleep(KEY_FILE_POLL_INTERVAL).await;
    }
}

fn announce(node: &Node) {
    let (keys, key_file) = (node.keys().announcement(), node.key_loader().announcement());
    let health = NodeHealth::measure(node.store()).announcement();
    let certificates = node.certificates().announcement();
    let name = member_names::announcement(node.name());
    node.store().set_announcement(format!("{keys} {key_file} {health} {certificates} {name}"));
}

/// Periodically reloads the key file.
pub(crate) async fn watch_key_file(node: Node) {
    let mut last_problem = String::new();
    let mut missing_ids: Vec<KeyId> = Vec::new();
    let mut rounds = 0_u32;
    loop {
        tokio::time::sleep(KEY_FILE_POLL_INTERVAL).await;
        let reader = node.clone();
        let problem = match spawn_blocking(move || reader.key_loader().reload(reader.config())).await {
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

/// On the leader, re-encrypts secrets that use an old key. Progress is derived from the state alone, so a new leader
/// resumes where the previous one stopped.
pub(crate) async fn reseal(node: Node) {
    let mut done_revision: Option<Revision> = None;
    loop {
        tokio::time::sleep(RESEAL_INTERVAL).await;
        if !node.is_leader() {
            continue;
        }
        let Some((current, revision)) = current_key(&*node.store().view()) else { continue };
        if done_revision == Some(revision) {
            continue;
        }
        match reseal_pass(&node, current).await {
            Some(0) => done_revision = Some(revision),
            Some(left) => {
                tracing::warn!(
                    secrets = left,
                    "failed to re-encrypt some secrets that use an old cluster key"
                );
                tokio::time::sleep(RESEAL_RETRY_DELAY).await;
            }
            // Leadership was lost or the cluster is unavailable. Retry in the next round.
            None => {}
        }
    }
}

/// Makes one pass over all records. Returns the number of unreadable secrets, or `None` if interrupted.
async fn reseal_pass(node: &Node, current: KeyId) -> Option<u64> {
    let (mut after, mut done, mut unreadable): (Option<Key>, u64, u64) = (None, 0, 0);
    loop {
        let state = node.store().view();
        let found = find_records_with_old_key(state, after.clone(), current).await?;
        let Some(last) = found.last().cloned() else { break };
        // Several of these records could exceed the size limit of a transaction.
        let is_large = |key: &Key| matches!(key, Key::ConfigChange(_) | Key::Resolver(_));
        let runs = found.chunk_by(|a, b| !is_large(a) && !is_large(b));
        let batches: Vec<&[Key]> = runs.flat_map(|run| run.chunks(BATCH_SIZE)).collect();
        for batch in batches {
            if !node.is_leader() {
                return None;
            }
            let started = tokio::time::Instant::now();
            match node.run_internal("reseal", Reseal { keys: batch.to_vec() }).await {
                Ok(Ok(batch)) => {
                    done += batch.done;
                    unreadable += batch.unreadable;
                }
                Ok(Err(error)) => {
                    tracing::warn!(error = %error, "failed to re-encrypt secrets");
                    return None;
                }
                Err(error) => {
                    tracing::debug!(error = %error, "failed to re-encrypt secrets");
                    return None;
                }
            }
            // Sleep for as long as the work took, so that at least half of the time remains available for logins.
            tokio::time::sleep(started.elapsed()).await;
        }
        after = Some(last);
    }
    if done > 0 && unreadable == 0 {
        tracing::info!(
            secrets = done,
            key = current.0,
            "finished re-encrypting secrets with the current cluster key"
        );
    }
    Some(unreadable)
}

async fn find_records_with_old_key(
    state: Arc<State>,
    after: Option<Key>,
    current: KeyId,
) -> Option<Vec<Key>> {
    spawn_blocking(move || stale_records(&*state, after.as_ref(), current, SCAN_LIMIT)).await.ok()
}
