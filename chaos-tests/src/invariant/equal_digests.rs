//! Once the injected faults have been removed, all nodes have byte-identical state.
//!
//! In `/cluster/status`, each node reports a digest of its replicated state at its latest checkpoint. Digests at the
//! same checkpoint must match. [`super::liveness`] compares only token lists; this check also covers sessions,
//! revisions and the head of the audit log.

use std::collections::BTreeMap;

use anyhow::Result;
use serde_json::Value;
use tessera_client::Method;

use crate::test_client::TestClient;
use crate::wait;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeDigest {
    pub node: u64,
    /// Position of the checkpoint in the log.
    pub checkpoint: u64,
    pub digest: String,
}

/// Waits until all nodes report the same checkpoint, then compares their digests. Returns the number of nodes
/// compared, or 0 if the binary under test does not report digests.
pub async fn check(node_clients: &[TestClient], nodes: usize) -> Result<usize> {
    let digests = wait::until("all nodes to report the same checkpoint", || async {
        let status = node_clients.first()?.client().call(Method::Get, "/cluster/status", &[]).await.ok()?;
        let statuses = status.pointer("/result/value").unwrap_or(&status).get("nodes")?.as_array()?;
        if statuses.iter().all(|node| node.get("checkpoint").is_none()) {
            return Some(Vec::new());
        }
        let digests: Vec<NodeDigest> = statuses.iter().filter_map(parse_digest).collect();
        are_comparable(&digests, nodes).then_some(digests)
    })
    .await?;
    super::ensure_no_violations("equal_digests", &violations(&digests))?;
    Ok(digests.len())
}

fn parse_digest(node: &Value) -> Option<NodeDigest> {
    Some(NodeDigest {
        node: node.get("id")?.as_u64()?,
        checkpoint: node.get("checkpoint")?.as_u64()?,
        digest: node.get("digest")?.as_str()?.to_owned(),
    })
}

/// Reports every pair of nodes that differ at the same checkpoint.
pub fn violations(digests: &[NodeDigest]) -> Vec<String> {
    let mut first: BTreeMap<u64, &NodeDigest> = BTreeMap::new();
    let mut found = Vec::new();
    for one in digests {
        let other = first.entry(one.checkpoint).or_insert(one);
        if other.digest != one.digest {
            found.push(format!(
                "at checkpoint {}, node {} has digest {} but node {} has {}",
                one.checkpoint, other.node, other.digest, one.node, one.digest
            ));
        }
    }
    found
}

/// Returns true if all nodes are at the same checkpoint and can therefore be compared.
fn are_comparable(digests: &[NodeDigest], nodes: usize) -> bool {
    let mut positions: Vec<u64> = digests.iter().map(|digests| digests.checkpoint).collect();
    positions.dedup();
    positions.len() == 1 && digests.len() == nodes
}

#[cfg(test)]
mod tests {
    use super::*;

    fn node_digest(node: u64, checkpoint: u64, digest: &str) -> NodeDigest {
        NodeDigest { node, checkpoint, digest: digest.into() }
    }

    #[test]
    fn detects_different_digests_at_same_checkpoint() {
        let matching = [node_digest(1, 7, "a"), node_digest(2, 7, "a"), node_digest(3, 6, "b")];
        assert_eq!(violations(&matching), Vec::<String>::new());
        assert!(!are_comparable(&matching, 3));
        let mismatched_digests = [node_digest(1, 7, "a"), node_digest(2, 7, "a"), node_digest(3, 7, "b")];
        assert_eq!(violations(&mismatched_digests).len(), 1);
        assert!(are_comparable(&mismatched_digests, 3) && !are_comparable(&mismatched_digests, 4));
    }
}
