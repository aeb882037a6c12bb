//! Plans the leader's next step towards the membership in the `Nodes` record.
//!
//! This module is pure: durations and reachability are passed in. It plans one step at a time, and never one that would
//! leave the cluster without a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tessera_core::decide::cluster::node_registry::format_id_list;
use tessera_core::record::{NodeEntry, NodeMemberV1, NodesV1};
use tessera_raft::cluster::{MAX_PROMOTION_LAG, Member};

/// How long a voter in the preferred zone must be healthy before it is made leader. This keeps leadership from moving
/// to a site that is only intermittently available.
const STABLE_TIME_BEFORE_LEADER_TRANSFER: Duration = Duration::from_secs(20);
/// How long a surplus voter must be unreachable before it is removed.
const REMOVE_SURPLUS_AFTER: Duration = Duration::from_secs(30);

/// A member's health as seen by the leader.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Health {
    /// How long the member has been reachable and caught up; `None` if it is unhealthy now.
    pub healthy_for: Option<Duration>,
    /// How long the member has been unreachable, or `None` if it is reachable.
    pub unreachable_for: Option<Duration>,
    /// Number of log entries that the member is missing, if known.
    pub lag: Option<u64>,
}

/// The members as the leader sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct ClusterView {
    /// The ID of this node, which is the leader.
    pub leader: u64,
    pub voters: BTreeSet<u64>,
    pub members: BTreeMap<u64, Member>,
    pub health: BTreeMap<u64, Health>,
    /// The members in the zone specified by `autopilot.leader_zone`.
    pub preferred_leaders: BTreeSet<u64>,
    /// The members that `cluster.voters_file` does not list.
    pub surplus_nodes: BTreeSet<u64>,
    /// The members that do not answer at the new address that they have registered.
    pub unconfirmed_addresses: BTreeSet<u64>,
}

/// The settings that are configured with `tessera config set autopilot.…`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct AutopilotSettings {
    /// How long a joining node must be healthy before it is promoted to voter.
    pub promote_after: Duration,
    /// A voter that is unreachable for this long is removed. `None` disables removal.
    pub remove_dead_after: Option<Duration>,
    /// Automatic removal never goes below this number of voters.
    pub voters_min: usize,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Step {
    AddLearner(u64, Member),
    /// Update a member's address.
    Move(u64, Member),
    /// Promote a learner to voter.
    Promote(u64),
    /// Promote the learner `new` and remove the voter `old`.
    Replace {
        old: u64,
        new: u64,
    },
    Remove(u64),
    /// Transfer leadership, because this node is being removed or is outside the preferred zone.
    TransferLeadership(u64),
    /// Retire an ID permanently. A later step removes the node.
    Retire(u64),
}

/// A membership change is not possible now. The message says what to do instead.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct ChangeRefused(pub String);

/// Returns true if `live` contains a majority of `voters`.
fn has_quorum(voters: &BTreeSet<u64>, live: &BTreeSet<u64>) -> bool {
    voters.intersection(live).count() > voters.len() / 2
}

/// Returns how many more voters may fail, or `None` if quorum is already lost.
#[must_use]
pub(super) fn failure_tolerance(voters: &BTreeSet<u64>, live: &BTreeSet<u64>) -> Option<usize> {
    voters.intersection(live).count().checked_sub(voters.len() / 2 + 1)
}

/// Checks that `node` can be removed without losing quorum.
pub(super) fn check_removal(
    voters: &BTreeSet<u64>,
    live: &BTreeSet<u64>,
    node: u64,
) -> Result<(), ChangeRefused> {
    if !voters.contains(&node) {
        return Ok(());
    }
    let rest: BTreeSet<u64> = voters.iter().copied().filter(|id| *id != node).collect();
    if rest.is_empty() {
        return Err(ChangeRefused(format!(
            "node {node} is the only voter and cannot be removed: add another node first (`tessera \
             setup token` or `tessera cluster token`)"
        )));
    }
    if has_quorum(&rest, live) {
        return Ok(());
    }
    let dead: Vec<u64> = rest.difference(live).copied().collect();
    let (need, have) = (rest.len() / 2 + 1, rest.len() - dead.len());
    let (verb, others) = if dead.len() == 1 { ("does", "it") } else { ("do", "them") };
    Err(ChangeRefused(format!(
        "removing node {node} would lose quorum: the voters would be {}, of which {} {verb} not respond ({need} of {} \
         needed, {have} available). Bring {others} back first, or replace {others} (`tessera cluster replace {}`)",
        format_nodes(&rest),
        format_id_list(dead.iter().copied()),
        rest.len(),
        dead.first().copied().unwrap_or_default(),
    )))
}

fn format_nodes(ids: &BTreeSet<u64>) -> String {
    let noun = if ids.len() == 1 { "node" } else { "nodes" };
    format!("{noun} {}", format_id_list(ids.iter().copied()))
}

struct Planner<'a> {
    record: &'a NodesV1,
    view: &'a ClusterView,
    settings: &'a AutopilotSettings,
    live_nodes: BTreeSet<u64>,
}

/// Returns the next step, or `None` if nothing needs doing or nothing can be done safely.
#[must_use]
pub(super) fn next_step(record: &NodesV1, view: &ClusterView, rules: &AutopilotSettings) -> Option<Step> {
    let id_if_live = |(id, health): (&u64, &Health)| health.unreachable_for.is_none().then_some(*id);
    let live = view.health.iter().filter_map(id_if_live).chain([view.leader]).collect();
    let planner = Planner { record, view, settings: rules, live_nodes: live };
    planner
        .finish_replacement()
        .or_else(|| planner.remove())
        .or_else(|| planner.plan_admission())
        .or_else(|| planner.promote())
        .or_else(|| planner.retire_dead_node())
        .or_else(|| planner.move_leader_to_preferred_zone())
}

impl Planner<'_> {
    fn recorded_members(&self) -> impl Iterator<Item = (u64, &NodeMemberV1)> {
        self.record.nodes.iter().filter_map(|(id, entry)| match entry {
            NodeEntry::Member(member) => Some((*id, member)),
            NodeEntry::Expected | NodeEntry::Invited(_) | NodeEntry::Retired(_) => None,
        })
    }

    fn is_member(&self, id: u64) -> bool {
        matches!(self.record.nodes.get(&id), Some(NodeEntry::Member(_)))
    }

    fn health(&self, id: u64) -> Health {
        self.view.health.get(&id).copied().unwrap_or_default()
    }

    /// Retires a node once its replacement has become a voter or has taken over the old node's address.
    fn finish_replacement(&self) -> Option<Step> {
        self.recorded_members().find_map(|(new, member)| {
            let old = member.replaces.filter(|old| self.is_member(*old))?;
            let same_address =
                self.view.members.get(&old).is_some_and(|address| *address.raft_addr == *member.raft_addr);
            let is_safe = check_removal(&self.view.voters, &self.live_nodes, old).is_ok();
            (self.view.voters.contains(&new) || (same_address && is_safe)).then_some(Step::Retire(old))
        })
    }

    /// Removes a member whose ID is retired.
    fn remove(&self) -> Option<Step> {
        let to_remove = self.view.members.keys().copied().filter(|id| !self.is_member(*id));
        for id in to_remove {
            if !self.view.voters.contains(&id) {
                return Some(Step::Remove(id));
            }
            if check_removal(&self.view.voters, &self.live_nodes, id).is_err() {
                continue;
            }
            if id != self.view.leader {
                return Some(Step::Remove(id));
            }
            if let Some(successor) = self.successor() {
                return Some(Step::TransferLeadership(successor));
            }
        }
        None
    }

    /// Picks the next leader: the most up-to-date reachable voter that is not being removed, preferably a healthy one.
    fn successor(&self) -> Option<u64> {
        let is_staying =
            |id: &&u64| **id != self.view.leader && self.is_member(**id) && self.live_nodes.contains(*id);
        let candidates = self.view.voters.iter().filter(is_staying).copied();
        candidates.min_by_key(|id| {
            (self.health(*id).healthy_for.is_none(), self.health(*id).lag.unwrap_or(u64::MAX))
        })
    }

    /// Adds a node from the `Nodes` record to the Raft membership, or updates its address there.
    fn plan_admission(&self) -> Option<Step> {
        self.recorded_members().find_map(|(id, member)| {
            let address =
                Member { raft_addr: member.raft_addr.to_string(), api_url: member.api_url.to_string() };
            match self.view.members.get(&id) {
                Some(known) if *known == address || self.view.unconfirmed_addresses.contains(&id) => None,
                Some(_) => Some(Step::Move(id, address)),
                None => {
                    let is_in_use =
                        self.view.members.values().any(|known| known.raft_addr == address.raft_addr);
                    (!is_in_use).then_some(Step::AddLearner(id, address))
                }
            }
        })
    }

    /// Promotes a learner that has caught up.
    fn promote(&self) -> Option<Step> {
        self.recorded_members().find_map(|(id, member)| {
            let waiting = self.view.members.contains_key(&id) && !self.view.voters.contains(&id);
            let health = self.health(id);
            let wait = if member.first { Duration::ZERO } else { self.settings.promote_after };
            let ready = health.healthy_for.is_some_and(|time| time >= wait)
                && health.lag.is_some_and(|lag| lag < MAX_PROMOTION_LAG);
            if !waiting || !ready {
                return None;
            }
            let old = member.replaces.filter(|old| self.view.voters.contains(old) && self.is_member(*old));
            let voters = self.view.voters.iter().copied().filter(|voter| Some(*voter) != old);
            if !has_quorum(&voters.chain([id]).collect(), &self.live_nodes) {
                return None;
            }
            match old {
                Some(old) if old == self.view.leader => self.successor().map(Step::TransferLeadership),
                Some(old) => Some(Step::Replace { old, new: id }),
                None => Some(Step::Promote(id)),
            }
        })
    }

    /// Retires a voter that has been unreachable for too long, if that is safe.
    fn retire_dead_node(&self) -> Option<Step> {
        if self.view.voters.len() <= self.settings.voters_min {
            return None;
        }
        let dead = |id: &u64| {
            let Some(time) = self.health(*id).unreachable_for else { return false };
            self.settings.remove_dead_after.is_some_and(|limit| time >= limit)
                || (self.view.surplus_nodes.contains(id) && time >= REMOVE_SURPLUS_AFTER)
        };
        let candidates = self.view.voters.iter().copied().filter(|id| self.is_member(*id) && dead(id));
        candidates
            .filter(|id| *id != self.view.leader)
            .find(|id| check_removal(&self.view.voters, &self.live_nodes, *id).is_ok())
            .map(Step::Retire)
    }

    fn move_leader_to_preferred_zone(&self) -> Option<Step> {
        if self.view.preferred_leaders.contains(&self.view.leader) {
            return None;
        }
        let mut candidates = self.view.preferred_leaders.intersection(&self.view.voters).copied();
        candidates
            .find(|id| {
                self.is_member(*id)
                    && self.health(*id).healthy_for >= Some(STABLE_TIME_BEFORE_LEADER_TRANSFER)
            })
            .map(Step::TransferLeadership)
    }
}

#[cfg(test)]
mod tests;
