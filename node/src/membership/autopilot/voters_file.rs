//! Reads `cluster.voters_file`, in which a deployment tool lists the addresses of the nodes that should be voters.

use std::collections::BTreeSet;

use tessera_raft::cluster::NodeStatus;
use tokio::task::spawn_blocking;

use crate::keys::secret_file::{self, FileError};
use crate::node::Node;

const FILE_BYTES_MAX: u64 = 64 * 1024;

/// The cluster addresses listed in the voters file. An empty set is treated as if there were no list.
#[derive(Debug, Default)]
pub(super) struct DeclaredVoters(BTreeSet<String>);

impl DeclaredVoters {
    pub(super) async fn read(node: &Node) -> Result<Self, FileError> {
        let Some(path) = node.config().cluster.voters_file.clone() else { return Ok(Self::default()) };
        match spawn_blocking(move || secret_file::read(&path, FILE_BYTES_MAX)).await {
            Ok(content) => Ok(Self::parse(&String::from_utf8_lossy(&content?))),
            // The runtime is shutting down.
            Err(_) => Ok(Self::default()),
        }
    }

    fn parse(text: &str) -> Self {
        Self(text.split(',').flat_map(str::split_whitespace).map(str::to_owned).collect())
    }

    /// Returns the addresses in the voters file that do not belong to any current voter.
    pub(super) fn missing_voters(&self, members: &[NodeStatus]) -> Vec<String> {
        let has_voter = |address: &str| members.iter().any(|node| node.voter && node.raft_addr == address);
        self.0.iter().filter(|address| !has_voter(address)).cloned().collect()
    }

    /// Returns the members that are not listed in the voters file. Returns an empty set while a listed voter is missing
    /// from the cluster, so that a mistyped address removes nothing and the cluster never shrinks below the declared
    /// size.
    pub(super) fn surplus_nodes(&self, members: &[NodeStatus]) -> BTreeSet<u64> {
        if self.0.is_empty() || !self.missing_voters(members).is_empty() {
            return BTreeSet::new();
        }
        members.iter().filter(|node| !self.0.contains(&node.raft_addr)).map(|node| node.id).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_surplus_only_if_every_declared_address_has_a_voter() {
        let members = [(1, "a:1", true), (2, "b:1", true), (3, "c:1", true), (4, "d:1", false)].map(
            |(id, address, voter)| NodeStatus {
                id,
                voter,
                raft_addr: address.to_owned(),
                ..NodeStatus::default()
            },
        );
        for (text, missing, surplus) in [
            ("a:1,b:1", "", &[3, 4][..]),
            ("a:1, b:1\r\nc:1\n", "", &[4]),
            (" ,\n", "", &[]),
            ("a:1 b:1 c:2", "c:2", &[]),
            ("a:1 b:1 d:1", "d:1", &[]),
        ] {
            let declared = DeclaredVoters::parse(text);
            assert_eq!(declared.missing_voters(&members).concat(), missing, "{text}");
            assert_eq!(Vec::from_iter(declared.surplus_nodes(&members)), surplus, "{text}");
        }
    }
}
