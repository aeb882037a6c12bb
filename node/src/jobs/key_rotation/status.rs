//! Reports the progress of a key rotation: which nodes have which cluster keys, and what each key encrypts.

use std::collections::BTreeMap;

use tessera_core::decide::cluster::key_rotation::{ClusterKeyUsage, current_key};
use tessera_core::secret::KeyId;
use tokio::task::spawn_blocking;

use crate::keys::hex;
use crate::keys::key_wrap::WrapMethod;
use crate::keys::keyring::parse_announcement;
use crate::node::Node;
use crate::request::RunError;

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
    pub async fn key_status(&self) -> Result<KeyStatus, RunError> {
        let state = self.store().view();
        let usage_scan =
            spawn_blocking(move || (current_key(&*state).map(|(id, _)| id), ClusterKeyUsage::scan(&*state)));
        let (nodes, usage_scan) = (self.store().cluster_status().await, usage_scan.await);
        let (current, usage) = usage_scan.map_err(|_| RunError::Unavailable)?;
        let announced_keys = |node: tessera_raft::cluster::NodeStatus| {
            (node.id, node.reachable.then(|| parse_announcement(&node.announcement)))
        };
        Ok(KeyStatus { current, usage, nodes: nodes.into_iter().map(announced_keys).collect() })
    }

    /// Returns how this node's key file is wrapped, or `None` if it is plain.
    #[must_use]
    pub fn key_wrap_method(&self) -> Option<WrapMethod> {
        self.inner.key_loader.wrap_method()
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
