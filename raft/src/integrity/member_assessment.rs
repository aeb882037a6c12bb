//! Judges members by their status replies: whose state differs from the majority's, and who is behind.

use std::collections::{BTreeMap, BTreeSet};

use crate::consensus::election::is_quorum;
use crate::format::type_config::{Membership, NodeId};
use crate::proto::node_status_reply::Role;
use crate::proto::{Checkpoint, NodeStatusReply};

/// How a node's state compares with that of a majority of the voters.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Agreement {
    Confirmed,
    /// A majority has one digest at this log index, and the node has another.
    Outvoted(u64),
    /// Too few voters have a comparable digest, or no majority agrees.
    Unknown,
}

pub(crate) struct Assessment<'a> {
    pub(crate) members: &'a Membership,
    /// The replies of the reachable members.
    pub(crate) replies: BTreeMap<NodeId, NodeStatusReply>,
}

impl Assessment<'_> {
    /// Compares at the node's latest checkpoint that a majority has.
    ///
    /// Quarantined nodes do not count, even if their digests match again. A node is therefore outvoted only while a
    /// majority remains in service without it.
    pub(crate) fn agreement(&self, node: NodeId) -> Agreement {
        let compare = |own: &Checkpoint| {
            let mut holders = BTreeMap::<_, BTreeSet<NodeId>>::new();
            for (id, reply) in self.replies.iter().filter(|(_, reply)| !reply.quarantined) {
                let is_comparable = |other: &&Checkpoint| (other.index, other.form) == (own.index, own.form);
                if let Some(other) = reply.checkpoints.iter().find(is_comparable) {
                    holders.entry(&*other.digest).or_default().insert(*id);
                }
            }
            match holders.iter().find(|(_, ids)| is_quorum(self.members, ids)) {
                Some((digest, _)) if **digest == *own.digest => Some(Agreement::Confirmed),
                Some(_) => Some(Agreement::Outvoted(own.index)),
                None => (holders.len() > 1).then_some(Agreement::Unknown),
            }
        };
        let own = self.replies.get(&node);
        own.and_then(|own| own.checkpoints.iter().rev().find_map(compare)).unwrap_or(Agreement::Unknown)
    }

    fn is_quarantined(&self, node: NodeId) -> bool {
        self.replies.get(&node).is_some_and(|reply| reply.quarantined)
    }

    /// Returns true if the node's state is wrong, or differs from another's and it is unknown which is right.
    pub(crate) fn is_diverged(&self, node: NodeId) -> bool {
        let Some(reply) = self.replies.get(&node) else { return false };
        reply.quarantined
            || match self.agreement(node) {
                Agreement::Confirmed => false,
                Agreement::Outvoted(_) => true,
                Agreement::Unknown => reply.diverged_from.iter().any(|other| !self.is_quarantined(*other)),
            }
    }

    /// Returns true if the node reports that it is behind, or needs a snapshot. Without a quorum, no node is behind.
    pub(crate) fn is_behind(&self, node: NodeId) -> bool {
        let Some(reply) = self.replies.get(&node) else { return false };
        let mut leaders = self.replies.values().filter(|other| other.role() == Role::Leader);
        (reply.behind || leaders.any(|leader| reply.last_log_index < leader.purged_index))
            && is_quorum(self.members, &self.replies.keys().copied().collect())
    }

    pub(crate) fn was_rolled_back(&self, node: NodeId) -> bool {
        self.replies.values().any(|reply| reply.rolled_back.contains(&node))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each word is a node, and each letter its digest at one checkpoint; capitals use another digest version. `-` is
    /// an unreachable node, and `!` marks a quarantined one.
    fn assess<'a>(members: &'a Membership, nodes: &str) -> Assessment<'a> {
        let checkpoint = |(index, letter): (u64, u8)| Checkpoint {
            index,
            digest: vec![letter].into(),
            form: letter.is_ascii_uppercase().into(),
        };
        let reply = |word: &str| NodeStatusReply {
            checkpoints: (1..).zip(word.trim_end_matches('!').bytes()).map(checkpoint).collect(),
            quarantined: word.ends_with('!'),
            ..NodeStatusReply::default()
        };
        let reachable = (1..).zip(nodes.split(' ')).filter(|(_, word)| *word != "-");
        Assessment { members, replies: reachable.map(|(id, word)| (id, reply(word))).collect() }
    }

    fn voters(count: u64) -> Membership {
        Membership::new_with_defaults(vec![(1..=count).collect()], [])
    }

    #[test]
    fn only_an_agreeing_majority_in_service_outvotes_a_node() {
        for (count, nodes, expected) in [
            (3, "a a b", &[3][..]),
            (3, "a a a", &[]),
            (3, "a b c", &[]),
            (3, "a - b", &[]),
            (2, "a b", &[]),
            (4, "a a b b", &[]),
            (5, "a a a b b", &[4, 5]),
            (5, "a a - - b", &[]),
            (3, "ab ab a", &[]),
            (3, "ac ac bc", &[]),
            (3, "a a B", &[]),
            (3, "a b a!", &[]),
            (3, "a - b a a", &[]),
            (3, "a a a b", &[4]),
        ] {
            let members = voters(count);
            let assessment = assess(&members, nodes);
            let outvoted = (1..=5).filter(|id| matches!(assessment.agreement(*id), Agreement::Outvoted(_)));
            assert_eq!(outvoted.collect::<Vec<_>>(), expected, "{count} voters: {nodes}");
        }
    }

    #[test]
    fn a_difference_is_blamed_on_both_nodes_only_if_nothing_decides_it() {
        let members = voters(3);
        for (nodes, expected) in [("a a b", false), ("a a -", false), ("a - b!", false), ("aa - ab", true)] {
            let mut assessment = assess(&members, nodes);
            assessment.replies.get_mut(&1).unwrap().diverged_from = vec![3];
            assert_eq!(assessment.is_diverged(1), expected, "{nodes}");
        }
    }

    #[test]
    fn a_node_that_needs_a_snapshot_is_behind() {
        let follower = |last_log_index| NodeStatusReply { last_log_index, ..NodeStatusReply::default() };
        let leader = NodeStatusReply { role: Role::Leader.into(), purged_index: 50, ..follower(60) };
        let replies = [(1, leader), (2, follower(50)), (3, follower(49))].into();
        let assessment = Assessment { members: &voters(3), replies };
        assert_eq!([1, 2, 3].map(|id| assessment.is_behind(id)), [false, false, true]);
    }
}
