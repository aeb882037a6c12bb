//! On the leader, reconciles Raft's membership with the `Nodes` record and monitors the members.
//!
//! The record holds the desired state and survives leader changes, and `plan` derives the next step from it. A new
//! leader therefore finishes what its predecessor started.

mod address_probe;
mod member_health;
mod plan;
mod redundancy;
mod voters_file;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use tessera_core::decide::cluster::node_registry::{RetireNode, format_id_list, nodes};
use tessera_core::decide::system::doctor::Finding;
use tessera_core::record::{NodeEntry, NodesV1};
use tessera_raft::cluster::{LocalStatus, NodeStatus, Role, Topic};
use tessera_raft::concurrency::ticks::TICK;
use tokio::time::Instant;

use self::address_probe::AddressProbe;
use self::member_health::HealthTracker;
pub use self::plan::ChangeRefused;
use self::plan::{AutopilotSettings, ClusterView, Step};
pub use self::redundancy::ZoneWarning;
use self::voters_file::DeclaredVoters;
use crate::jobs::leader_loop::{Failure, JobError, LeaderJob, Progress, StepResult};
use crate::node::Node;

/// The time that a new learner gets to acknowledge an entry. Promoting it earlier would fail, and delay the next attempt.
const FIRST_CONTACT_DELAY: Duration = Duration::from_millis(100);

/// Manages membership whenever this node is the leader.
#[derive(Default)]
pub(crate) struct Autopilot {
    tracker: HealthTracker,
    probe: AddressProbe,
}

impl LeaderJob for Autopilot {
    const TOPICS: &[Topic] = &[Topic::Nodes];
    const RETRY_DELAY: Duration = TICK;

    async fn step(&mut self, node: &Node) -> StepResult {
        let status = node.store().status();
        if status.role != Role::Leader || !status.has_quorum {
            self.stand_by();
            return Ok(Progress::Soon);
        }
        // Wait while a membership change is in progress, but keep the health data, which remains valid.
        if status.in_joint_consensus {
            return Ok(Progress::Soon);
        }
        let record = nodes(&*node.store().view());
        if *record == NodesV1::default() {
            return Ok(Progress::Idle);
        }
        // Nothing reports that a learner has caught up, or that a member has failed.
        let progress = if needs_reconciling(&record, &status) { Progress::Soon } else { Progress::NextTick };
        let answers = node.store().cluster_status().await;
        self.tracker.record(&answers, Instant::now(), |id| node.store().lag(id));
        let zone = leader_zone(node);
        let preferred = answers.iter().filter(|member| zone.is_some() && member.zone == zone);
        let preferred_leaders = preferred.map(|member| member.id).collect();
        let view = ClusterView {
            leader: status.node_id,
            voters: status.voters.iter().copied().collect(),
            preferred_leaders,
            // If the voters file cannot be read, no member is removed, and the cluster status reports the problem.
            surplus_nodes: DeclaredVoters::read(node).await.unwrap_or_default().surplus_nodes(&answers),
            unconfirmed_addresses: self.probe.unconfirmed(node, &record, &status.members, &answers).await,
            health: self.tracker.health(Instant::now()),
            members: status.members,
        };
        if let Some(step) = plan::next_step(&record, &view, &read_settings(node)) {
            // A leadership transfer pauses logins, so do not retry a failed one every second.
            if let Step::TransferLeadership(target) = step {
                self.tracker.reset_health(target);
            }
            if let Step::Retire(id) = step
                && let Some(dead) =
                    answers.iter().find(|member| member.id == id && member.voter && !member.reachable)
            {
                tracing::warn!(node = id, address = dead.raft_addr, "removing an unreachable voter");
            }
            tracing::info!(?step, "changing cluster membership");
            execute(node, step)
                .await
                .map_err(|error| Failure::warning("failed to change cluster membership, retrying", &error))?;
        }
        Ok(progress)
    }

    fn stand_by(&mut self) {
        self.tracker = HealthTracker::default();
    }
}

/// Returns true if Raft's membership differs from the node registry in `record`.
fn needs_reconciling(record: &NodesV1, status: &LocalStatus) -> bool {
    let desired = ids_where(record, |entry| matches!(entry, NodeEntry::Member(_)));
    !desired.iter().eq(status.members.keys()) || !desired.iter().eq(status.voters.iter())
}

/// Returns the IDs of the matching entries, in ascending order.
fn ids_where(record: &NodesV1, is_match: fn(&NodeEntry) -> bool) -> Vec<u64> {
    record.nodes.iter().filter(|(_, entry)| is_match(entry)).map(|(id, _)| *id).collect()
}

fn leader_zone(node: &Node) -> Option<String> {
    node.configuration().settings.leader_zone().map(str::to_owned)
}

fn read_settings(node: &Node) -> AutopilotSettings {
    let configuration = node.configuration();
    let settings = &configuration.settings;
    AutopilotSettings {
        promote_after: Duration::from_secs(settings.promote_after_seconds()),
        remove_dead_after: settings.remove_dead_after_seconds().map(Duration::from_secs),
        voters_min: settings.voters_min(),
    }
}

async fn execute(node: &Node, step: Step) -> Result<(), JobError> {
    let store = node.store();
    match step {
        Step::AddLearner(id, member) => {
            store.add_learner(id, member).await?;
            tokio::time::sleep(FIRST_CONTACT_DELAY).await;
        }
        Step::Move(id, member) => store.set_address(id, member).await?,
        Step::Promote(id) => store.promote(id).await?,
        Step::Replace { old, new } => store.replace(old, new).await?,
        Step::Remove(id) => store.remove(id).await?,
        Step::TransferLeadership(id) => store.transfer_leadership(id).await?,
        Step::Retire(id) => {
            node.run_internal("cluster/autopilot", RetireNode { node: id }).await??;
        }
    }
    Ok(())
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MembershipState {
    /// No change is pending.
    Settled,
    /// A learner that becomes a voter once it has caught up.
    Joining,
    /// The node is being removed. Contains the reason if the removal is blocked.
    Leaving(Option<String>),
}

/// This node's view of the cluster membership, including pending changes.
#[derive(Clone, Debug)]
pub struct Members {
    /// All members, including nodes that are joining.
    pub nodes: Vec<(NodeStatus, MembershipState)>,
    /// The name of each member, by node ID.
    pub names: BTreeMap<u64, String>,
    /// Addresses listed in `cluster.voters_file` that do not belong to any current voter.
    pub missing_voters: Vec<String>,
    voters_file_error: Option<String>,
    /// Initial members that have not joined yet.
    pub expected: Vec<u64>,
    /// Nodes that have a join token but have not joined yet.
    pub invited_nodes: Vec<u64>,
    /// The number of additional voter failures that the cluster can tolerate, or `None` if it has no quorum.
    pub failure_tolerance: Option<usize>,
    /// Problems of individual members, such as a diverged state.
    pub findings: Vec<Finding>,
    /// Problems with how the voters are spread over zones.
    pub zone_warnings: Vec<ZoneWarning>,
}

impl Members {
    #[must_use]
    pub fn name(&self, node: u64) -> &str {
        self.names.get(&node).map_or("", String::as_str)
    }

    /// Reports declared voters that are missing, and a `cluster.voters_file` that cannot be read.
    pub fn voter_warnings(&self) -> impl Iterator<Item = String> {
        let describe = |address| format!("{address} is listed in cluster.voters_file but is not a voter");
        self.missing_voters.iter().map(describe).chain(self.voters_file_error.clone())
    }

    /// The quorum check of [`Node::check_may_remove`], with the statuses already collected.
    pub fn check_may_remove(&self, node: u64) -> Result<(), ChangeRefused> {
        let is_voter = |(status, condition): &&(NodeStatus, MembershipState)| {
            status.voter && (status.id == node || !matches!(condition, MembershipState::Leaving(_)))
        };
        let voters = self.nodes.iter().filter(is_voter).map(|(status, _)| status.id).collect();
        let live = self.nodes.iter().filter(|(status, _)| status.is_live()).map(|(status, _)| status.id);
        plan::check_removal(&voters, &live.collect(), node)
    }
}

impl Node {
    /// Returns the members, querying each for its status with a one-second timeout.
    pub async fn members(&self) -> Members {
        self.describe_members(self.store().cluster_status().await).await
    }

    pub(crate) async fn describe_members(&self, statuses: Vec<NodeStatus>) -> Members {
        let record = nodes(&*self.store().view());
        let (voters, live) = voter_and_live_ids(&statuses);
        let (missing_voters, voters_file_error) = match DeclaredVoters::read(self).await {
            Ok(declared) => (declared.missing_voters(&statuses), None),
            Err(error) => (Vec::new(), Some(format!("cluster.voters_file is ignored: {error}"))),
        };
        let states: Vec<_> =
            statuses.iter().map(|status| membership_state(&record, &voters, &live, status)).collect();
        Members {
            names: self.inner.member_names.update(&statuses),
            missing_voters,
            voters_file_error,
            expected: ids_where(&record, |entry| matches!(entry, NodeEntry::Expected)),
            invited_nodes: ids_where(&record, |entry| matches!(entry, NodeEntry::Invited(_))),
            failure_tolerance: redundancy::failure_tolerance(&statuses),
            findings: redundancy::findings(&record, &statuses),
            zone_warnings: redundancy::zone_warnings(&statuses, leader_zone(self).as_deref()),
            nodes: statuses.into_iter().zip(states).collect(),
        }
    }

    /// Checks that the node exists and that the remaining voters would have a quorum.
    ///
    /// # Errors
    /// The message tells the administrator what to do instead.
    pub async fn check_may_remove(&self, node: u64) -> Result<(), ChangeRefused> {
        let record = nodes(&*self.store().view());
        let answers = self.store().cluster_status().await;
        let (mut voters, live) = voter_and_live_ids(&answers);
        if !record.nodes.contains_key(&node) {
            let known = format_id_list(answers.iter().map(|status| status.id));
            return Err(ChangeRefused(format!(
                "cannot remove unknown node {node}; current members: {known}"
            )));
        }
        // Nodes that are already being removed do not count as voters.
        voters.retain(|id| *id == node || matches!(record.nodes.get(id), Some(NodeEntry::Member(_))));
        redundancy::check_removal(&answers, node)?;
        plan::check_removal(&voters, &live, node)
    }

    /// Checks that leadership can be transferred to the node.
    pub async fn check_may_lead(&self, node: u64) -> Result<(), ChangeRefused> {
        let answers = self.store().cluster_status().await;
        let (voters, live) = voter_and_live_ids(&answers);
        let refusal = if !voters.contains(&node) {
            format!("node {node} is not a voter and cannot become leader; voters: {}", format_id_list(voters))
        } else if answers.iter().any(|status| status.id == node && status.quarantined) {
            format!("node {node} is quarantined and cannot become leader: replace it")
        } else if !live.contains(&node) {
            format!("node {node} is unreachable and cannot become leader: start it first")
        } else {
            return Ok(());
        };
        Err(ChangeRefused(refusal))
    }
}

/// Returns the voters, and the members that are reachable and able to write.
fn voter_and_live_ids(statuses: &[NodeStatus]) -> (BTreeSet<u64>, BTreeSet<u64>) {
    let voters = statuses.iter().filter(|status| status.voter).map(|status| status.id).collect();
    let live = statuses.iter().filter(|status| status.is_live()).map(|status| status.id).collect();
    (voters, live)
}

fn membership_state(
    record: &NodesV1,
    voters: &BTreeSet<u64>,
    live: &BTreeSet<u64>,
    status: &NodeStatus,
) -> MembershipState {
    match record.nodes.get(&status.id) {
        Some(NodeEntry::Member(_)) if !status.voter => MembershipState::Joining,
        Some(NodeEntry::Member(_)) => MembershipState::Settled,
        // The record is empty until the cluster is bootstrapped.
        None if record.nodes.is_empty() => MembershipState::Settled,
        _ => MembershipState::Leaving(
            plan::check_removal(voters, live, status.id).err().map(|refused| refused.0),
        ),
    }
}
