//! Checks the members' new addresses before the leader commits to them.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use tessera_core::record::{NodeEntry, NodesV1};
use tessera_raft::cluster::{Member, Store};

/// Returns the address that a member has registered, if Raft still uses another one.
pub(super) fn new_address<'a>(record: &'a NodesV1, node: u64, in_use: &str) -> Option<&'a str> {
    let Some(NodeEntry::Member(member)) = record.nodes.get(&node) else { return None };
    Some(&*member.raft_addr).filter(|address| *address != in_use)
}

#[derive(Default)]
pub(super) struct AddressProbe {
    /// The addresses that failed in the previous round, so that each is logged once.
    failed: BTreeMap<u64, String>,
}

impl AddressProbe {
    /// Returns the members that do not answer at their new address.
    pub(super) async fn unconfirmed(
        &mut self,
        store: &Store,
        record: &NodesV1,
        members: &BTreeMap<u64, Member>,
    ) -> BTreeSet<u64> {
        // A single node has no quorum to lose, and behind NAT it may be unable to reach itself.
        if members.len() == 1 {
            return BTreeSet::new();
        }
        let mut probes = Vec::new();
        for (&node, member) in members {
            if let Some(address) = new_address(record, node, &member.raft_addr) {
                probes.push(async move { (node, address, store.probe(node, address).await) });
            }
        }
        let logged = std::mem::take(&mut self.failed);
        for (node, address, result) in join_all(probes).await {
            let Err(error) = result else { continue };
            if logged.get(&node).is_none_or(|known| known != address) {
                tracing::warn!(node, address, %error, "a member does not answer at its new address; keeping the old one");
            }
            self.failed.insert(node, address.to_owned());
        }
        self.failed.keys().copied().collect()
    }
}
