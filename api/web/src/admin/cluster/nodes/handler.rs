//! Converts this node's view of the membership into page data.

use std::sync::Arc;

use tessera_api_http::call::Call;
use tessera_core::decide::cluster::node_registry::nodes;
use tessera_core::record::{NodeEntry, NodesV1};
use tessera_node::store::{LocalStatus, NodeStatus, Role};
use tessera_node::{HealthWarning, Members, MembershipState, Node};

use super::view::{self, JoiningNode, Menu, Removal, Stage};
use crate::admin::cluster::page::{ClusterPermissions, PAGE};
use crate::admin::cluster::quorum::QuorumStatus;
use crate::admin::cluster::warning::Warning;
use crate::admin::context::AdminContext;

pub(crate) struct ClusterView {
    pub(crate) members: Members,
    pub(crate) local_status: LocalStatus,
    pub(crate) record: Arc<NodesV1>,
}

impl ClusterView {
    /// Queries all members. Takes a second if one is unreachable.
    pub(crate) async fn fetch(node: &Node) -> Self {
        let members = node.members().await;
        Self { members, local_status: node.store().status(), record: nodes(&*node.store().view()) }
    }

    fn unreachable_voters(&self) -> Vec<u64> {
        let unreachable = self.members.nodes.iter().filter(|(node, _)| node.voter && !node.is_live());
        unreachable.map(|(node, _)| node.id).collect()
    }

    pub(crate) fn quorum_status(&self) -> QuorumStatus {
        let voters = self.members.nodes.iter().filter(|(node, _)| node.voter).count();
        QuorumStatus {
            voters,
            unreachable: self.unreachable_voters(),
            tolerated_failures: self.members.failure_tolerance,
        }
    }

    pub(crate) fn warnings(&self, rights: ClusterPermissions) -> Vec<Warning> {
        let mut warnings = Vec::new();
        if self.members.failure_tolerance.is_some() {
            if self.local_status.leader.is_none() || !self.local_status.has_quorum {
                warnings.push(Warning::NoLeader);
            }
            // Without a quorum, the page's summary already lists the unreachable nodes.
            let unreachable = self.members.nodes.iter().filter(|(node, _)| !node.is_live());
            warnings.extend(
                unreachable
                    .map(|(node, _)| Warning::Unreachable { node: node.id, may_replace: rights.members }),
            );
        }
        warnings.extend(self.members.findings.iter().cloned().map(Warning::Member));
        for (status, condition) in &self.members.nodes {
            let node = status.id;
            warnings.extend(tessera_node::health_warnings(status).into_iter().map(|cause| match cause {
                HealthWarning::Disk(free) => Warning::Disk { node, free },
                HealthWarning::AuditLog(problem) => Warning::AuditLog(node, problem),
                HealthWarning::ClockOffset(behind_ms) => Warning::Clock {
                    node,
                    seconds: behind_ms.unsigned_abs() / 1000,
                    is_behind: behind_ms > 0,
                },
            }));
            if matches!(condition, MembershipState::Leaving(Some(_))) {
                let unreachable = self.unreachable_voters().into_iter().filter(|id| *id != node).collect();
                warnings.push(Warning::RemovalBlocked { node, unreachable });
            }
        }
        warnings.extend(self.members.zone_warnings.iter().cloned().map(Warning::Zone));
        warnings
    }

    pub(crate) fn nodes(&self, rights: ClusterPermissions) -> Vec<view::Node<'_>> {
        let all = self.members.nodes.iter();
        all.map(|(node, condition)| view::Node {
            status: node,
            condition,
            name: self.members.name(node.id),
            is_local: node.id == self.local_status.node_id,
            menu: self.menu(node, condition, rights),
        })
        .collect()
    }

    fn menu(&self, node: &NodeStatus, condition: &MembershipState, rights: ClusterPermissions) -> Menu {
        let is_staying = !matches!(condition, MembershipState::Leaving(_));
        let is_leader = node.role == Some(Role::Leader);
        Menu {
            can_make_leader: rights.members
                && is_staying
                && node.voter
                && node.is_live()
                && !node.quarantined
                && !is_leader,
            snapshot: rights.maintenance && node.reachable,
            removal: (rights.members && is_staying).then(|| self.removal_status(node.id)),
        }
    }

    fn removal_status(&self, node: u64) -> Removal {
        if self.members.check_may_remove(node).is_ok() {
            return Removal::Possible;
        }
        let has_others = self.members.nodes.iter().any(|(other, _)| other.voter && other.id != node);
        match has_others {
            true => {
                Removal::LosesQuorum(self.unreachable_voters().into_iter().filter(|id| *id != node).collect())
            }
            false => Removal::LastVoter,
        }
    }

    pub(crate) fn joining_nodes(
        &self,
        call: &Call,
        ctx: &AdminContext,
        may_change: bool,
    ) -> Vec<JoiningNode> {
        let stage = |(node, entry): (&u64, &NodeEntry)| {
            let stage = self.join_stage(call, ctx, *node, entry)?;
            Some(JoiningNode { node: *node, stage, may_change })
        };
        self.record.nodes.iter().filter_map(stage).collect()
    }

    fn join_stage(&self, call: &Call, ctx: &AdminContext, node: u64, entry: &NodeEntry) -> Option<Stage> {
        match entry {
            NodeEntry::Expected => Some(Stage::Expected),
            NodeEntry::Invited(invitation) => {
                let until = invitation.expires_at;
                (until > ctx.now).then(|| Stage::Invited(ctx.timestamp(call, until)))
            }
            NodeEntry::Member(_) => {
                let member =
                    self.members.nodes.iter().map(|(status, _)| status).find(|member| member.id == node);
                let progress = member.map_or((0, 1), |member| (member.applied_index, member.lag));
                let percent = progress.0.saturating_mul(100) / progress.0.saturating_add(progress.1).max(1);
                member.is_none_or(|member| !member.voter).then_some(Stage::Syncing(percent))
            }
            NodeEntry::Retired(_) => None,
        }
    }

    /// Returns this page's URL on another node, if `node` is the local node.
    pub(crate) fn fallback_url(&self, node: u64) -> Option<String> {
        let others = self.members.nodes.iter().map(|(status, _)| status);
        let mut others = others.filter(|other| other.id != node && other.reachable);
        (node == self.local_status.node_id)
            .then(|| others.next().map(|other| format!("{}{PAGE}", other.api_url)))?
    }
}
