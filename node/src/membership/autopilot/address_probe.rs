//! Checks the members' new addresses before the leader commits to them.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::join_all;
use tessera_core::decide::system::doctor::FaultKind;
use tessera_core::record::{NodeEntry, NodesV1};
use tessera_raft::cluster::{Member, NodeStatus};

use crate::announcements;
use crate::node::Node;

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
    /// Returns the members that must not move to their new address.
    pub(super) async fn unconfirmed(
        &mut self,
        leader: &Node,
        record: &NodesV1,
        members: &BTreeMap<u64, Member>,
        statuses: &[NodeStatus],
    ) -> BTreeSet<u64> {
        // A single node has no quorum to lose, and behind NAT it may be unable to reach itself.
        if members.len() == 1 {
            return BTreeSet::new();
        }
        let mut probes = Vec::new();
        for (&node, member) in members {
            if let Some(address) = new_address(record, node, &member.raft_addr) {
                let status = statuses.iter().find(|status| status.id == node);
                let announced =
                    status.and_then(|status| announcements::value(&status.announcement, "address"));
                probes.push(async move {
                    (node, address, check(leader, node, (&member.raft_addr, address), announced).await)
                });
            }
        }
        let logged = std::mem::take(&mut self.failed);
        for (node, address, result) in join_all(probes).await {
            let Err(error) = result else { continue };
            if logged.get(&node).is_none_or(|known| known != address) {
                tracing::warn!(node, address, %error, "a member does not answer at its new address, or not only there; keeping the old one");
            }
            self.failed.insert(node, address.to_owned());
        }
        self.failed.keys().copied().collect()
    }
}

/// `announced` is the address that the member's machine advertises. If it has moved, or merely has a new name, that is `new`.
async fn check(
    leader: &Node,
    node: u64,
    (old, new): (&str, &str),
    announced: Option<&str>,
) -> Result<(), String> {
    let store = leader.store();
    store.probe(node, new).await.map_err(|error| error.to_string())?;
    if announced == Some(old) && store.probe(node, old).await.is_ok() {
        leader.faults().record(FaultKind::Clone, &node.to_string(), &format!("{old}, {new}"));
        return Err(format!("another machine with this ID still answers at {old}"));
    }
    Ok(())
}
