//! Fault injection. A fault is injected, lasts for a while and is then healed. Faults can overlap.
//!
//! To add one, add a variant to [`Fault`], give it a name, list it in [`Fault::OUTAGE_FAULTS`] or [`Fault::DEGRADATION_FAULTS`], and handle it
//! in `Fault::inject`. Record anything that must be undone in `ActiveFaults`.

mod active;

use std::time::Duration;

use anyhow::{Context as _, Result};

pub use active::ActiveFaults;

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::wait;

/// How long responses are held back before being dropped. Shorter than the election timeout (450 ms), to avoid an
/// election.
const RESPONSE_HOLD_TIME: Duration = Duration::from_millis(250);

/// How long to wait for a node to exit after its disk fills up. The node exits on its next write.
const DISK_FULL_EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// 4 Mbit/s, in bytes per second.
pub const LOW_BANDWIDTH: u32 = 500_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// The leader is killed (SIGKILL) and restarted.
    LeaderKilled,
    /// A follower is killed and restarted.
    FollowerKilled,
    /// All nodes are killed simultaneously and restarted.
    AllKilled,
    /// The leader is frozen (SIGSTOP) and resumed.
    LeaderFrozen,
    /// A follower is frozen and resumed.
    FollowerFrozen,
    /// No node can talk to the leader.
    LeaderIsolated,
    /// A minority that excludes the leader is partitioned from the other nodes.
    MinorityCutOff,
    /// Traffic from the leader is dropped; traffic to it gets through.
    LeaderOutboundCut,
    /// Traffic to the leader is dropped; traffic from it gets through.
    LeaderInboundCut,
    /// One link is cut in one direction.
    OneWayPartition,
    /// The cluster is split in two, with one node connected to both sides.
    BridgedPartition,
    /// The leader's responses to a follower are repeatedly dropped and the connection is reset.
    ResponsesLost,
    /// A node's disk is full.
    DiskFull,
    /// Disk writes on one node block indefinitely.
    DiskHangs,
    /// The nodes are stopped (SIGTERM) and restarted one by one.
    RollingRestart,
    /// All traffic between nodes is delayed.
    Delay,
    /// Packets are lost and retransmitted.
    PacketLoss,
    /// A node's clock jumps by seconds, hours or days, and is later corrected.
    ClockStep,
    /// A node's disk is slow.
    SlowDisk,
    /// All disks are so slow that persisting a vote exceeds the usual timeout.
    SlowDisks,
    /// All links are throttled.
    LowBandwidth,
    /// All nodes take a snapshot.
    Snapshot,
    /// A node joins during other faults and is removed once they are healed.
    NodeJoins,
}

impl Fault {
    /// Faults that take down a node or link.
    pub const OUTAGE_FAULTS: [Self; 15] = [
        Self::LeaderKilled,
        Self::FollowerKilled,
        Self::AllKilled,
        Self::LeaderFrozen,
        Self::FollowerFrozen,
        Self::LeaderIsolated,
        Self::MinorityCutOff,
        Self::LeaderOutboundCut,
        Self::LeaderInboundCut,
        Self::OneWayPartition,
        Self::BridgedPartition,
        Self::ResponsesLost,
        Self::DiskFull,
        Self::DiskHangs,
        Self::RollingRestart,
    ];

    /// Faults that stress the cluster without taking down a node or link.
    pub const DEGRADATION_FAULTS: [Self; 8] = [
        Self::Delay,
        Self::PacketLoss,
        Self::ClockStep,
        Self::SlowDisk,
        Self::SlowDisks,
        Self::LowBandwidth,
        Self::Snapshot,
        Self::NodeJoins,
    ];

    /// Returns the name used in reports.
    pub const fn name(self) -> &'static str {
        match self {
            Self::LeaderKilled => "leader killed",
            Self::FollowerKilled => "follower killed",
            Self::AllKilled => "all nodes killed",
            Self::LeaderFrozen => "leader frozen",
            Self::FollowerFrozen => "follower frozen",
            Self::LeaderIsolated => "leader cut off",
            Self::MinorityCutOff => "minority cut off",
            Self::LeaderOutboundCut => "leader cannot send",
            Self::LeaderInboundCut => "leader cannot receive",
            Self::OneWayPartition => "one direction of a link cut",
            Self::BridgedPartition => "bridge partition",
            Self::ResponsesLost => "responses lost",
            Self::DiskFull => "disk full",
            Self::DiskHangs => "disk hangs",
            Self::RollingRestart => "rolling restart",
            Self::Delay => "delay",
            Self::PacketLoss => "packet loss",
            Self::ClockStep => "clock step",
            Self::SlowDisk => "slow disk",
            Self::SlowDisks => "slow disks everywhere",
            Self::LowBandwidth => "limited bandwidth",
            Self::Snapshot => "snapshot",
            Self::NodeJoins => "node joins and leaves",
        }
    }

    /// Injects the fault and records what must be undone to recover from it.
    pub async fn inject(
        self,
        cluster: &mut Cluster,
        rng: &mut SeededRng,
        active_faults: &mut ActiveFaults,
    ) -> Result<()> {
        cluster.timeline().count_fault(self.name());
        let roles = Roles::find(cluster, rng).await?;
        let Roles { leader, follower, others } = &roles;
        match self {
            Self::LeaderKilled => active_faults.kill(cluster, &[*leader]).await?,
            Self::FollowerKilled => active_faults.kill(cluster, &[*follower]).await?,
            Self::AllKilled => active_faults.kill(cluster, &cluster.ids()).await?,
            Self::LeaderFrozen => active_faults.freeze(cluster, *leader)?,
            Self::FollowerFrozen => active_faults.freeze(cluster, *follower)?,
            Self::LeaderIsolated => cluster.network().partition(&[*leader], others),
            Self::MinorityCutOff => {
                let (minority, majority) = roles.split_minority_and_majority();
                cluster.network().partition(&minority, &majority);
            }
            Self::LeaderOutboundCut => others.iter().for_each(|other| cluster.network().cut(*leader, *other)),
            Self::LeaderInboundCut => others.iter().for_each(|other| cluster.network().cut(*other, *leader)),
            Self::OneWayPartition if rng.between(0, 1) == 0 => cluster.network().cut(*leader, *follower),
            Self::OneWayPartition => cluster.network().cut(*follower, *leader),
            Self::BridgedPartition => {
                let bridge = roles.leader_or_follower(rng);
                let rest: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != bridge).collect();
                let (one, other) = rest.split_at(rest.len() / 2);
                cluster.network().partition(one, other);
            }
            Self::ResponsesLost => drop_responses(cluster, &roles).await,
            Self::DiskFull => disk_full(cluster, rng, active_faults, *follower).await?,
            Self::DiskHangs => {
                active_faults.set_fault_switch(cluster, roles.leader_or_follower(rng), "disk-hangs")?;
            }
            Self::RollingRestart => rolling_restart(cluster).await?,
            Self::Delay => {
                // One-way latency, ranging from metropolitan to intercontinental.
                let delay = Duration::from_millis(rng.between(3, 80));
                cluster.network().update_all_links(|link| link.delay = delay);
            }
            Self::PacketLoss => {
                let lost = rng.between(5, 50);
                cluster.network().update_all_links(|link| link.loss_per_mille = lost);
            }
            Self::ClockStep => {
                let sign = if rng.between(0, 1) == 0 { "-" } else { "" };
                let unit = rng.pick(&[1_000, 60_000, 3_600_000, 86_400_000]).copied().unwrap_or(1_000);
                let step = format!("clock-step-ms {sign}{}", rng.between(2, 50) * unit);
                active_faults.set_fault_switch(cluster, roles.leader_or_follower(rng), &step)?;
            }
            Self::SlowDisk => {
                let delay = format!("sync-delay-ms {}", rng.between(20, 300));
                active_faults.set_fault_switch(cluster, roles.leader_or_follower(rng), &delay)?;
            }
            Self::SlowDisks => {
                let delay = format!("sync-delay-ms {}", rng.between(300, 450));
                cluster
                    .ids()
                    .into_iter()
                    .try_for_each(|id| active_faults.set_fault_switch(cluster, id, &delay))?;
            }
            Self::LowBandwidth => {
                cluster.network().update_all_links(|link| link.bytes_per_second = Some(LOW_BANDWIDTH));
            }
            Self::Snapshot => {
                let number = format!("snapshot {}", rng.between(1, 1 << 40));
                cluster.ids().into_iter().try_for_each(|id| cluster.set_fault(id, &number))?;
            }
            Self::NodeJoins => active_faults.start_joining_node(cluster).await?,
        }
        cluster.record_quorum();
        Ok(())
    }
}

/// The nodes' roles when a fault is injected.
#[derive(Debug)]
struct Roles {
    leader: u64,
    /// A randomly chosen follower.
    follower: u64,
    /// All nodes except the leader.
    others: Vec<u64>,
}

impl Roles {
    /// Determines the current roles. If there is no leader, a random node is treated as the leader.
    async fn find(cluster: &Cluster, rng: &mut SeededRng) -> Result<Self> {
        let ids = cluster.ids();
        let current_leader = cluster.current_leader().await;
        let leader = current_leader.or_else(|| rng.pick(&ids).copied()).context("there are no nodes")?;
        let others: Vec<u64> = ids.into_iter().filter(|id| *id != leader).collect();
        let follower = rng.pick(&others).copied().context("there is only one node")?;
        Ok(Self { leader, follower, others })
    }

    /// Picks the leader or the follower at random, since they fail in different ways.
    fn leader_or_follower(&self, rng: &mut SeededRng) -> u64 {
        if rng.between(0, 1) == 0 { self.leader } else { self.follower }
    }

    /// Splits the nodes into the largest possible minority (including `follower`) and the rest (including the leader).
    fn split_minority_and_majority(&self) -> (Vec<u64>, Vec<u64>) {
        let size = self.others.len() / 2;
        let mut order = self.others.clone();
        order.sort_by_key(|id| *id != self.follower);
        let majority = order.split_off(size).into_iter().chain([self.leader]).collect();
        (order, majority)
    }
}

async fn drop_responses(cluster: &Cluster, roles: &Roles) {
    for _ in 0..3 {
        cluster.network().cut(roles.leader, roles.follower);
        wait::pause(RESPONSE_HOLD_TIME).await;
        cluster.network().reset(roles.follower, roles.leader);
        cluster.network().update_link(roles.leader, roles.follower, |link| link.is_cut = false);
        wait::pause(RESPONSE_HOLD_TIME).await;
    }
}

/// Fills a node's disk. The node exits only when it next writes, which might not happen before the timeout. `heal`
/// restarts the node in either case.
async fn disk_full(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    active_faults: &mut ActiveFaults,
    follower: u64,
) -> Result<()> {
    let disk_node = cluster.small_disk_node().filter(|_| rng.between(0, 2) > 0);
    let node = disk_node.unwrap_or(follower);
    active_faults.fill_disk(cluster, node, disk_node.is_some())?;
    cluster.exits_within(node, DISK_FULL_EXIT_TIMEOUT).await?;
    Ok(())
}

async fn rolling_restart(cluster: &mut Cluster) -> Result<()> {
    for id in cluster.responsive_ids() {
        cluster.terminate(id).await?;
        cluster.restart(&[id]).await?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_names_are_unique() {
        let mut names: Vec<&str> =
            Fault::OUTAGE_FAULTS.iter().chain(&Fault::DEGRADATION_FAULTS).map(|fault| fault.name()).collect();
        let count = names.len();
        names.sort_unstable();
        names.dedup();
        assert_eq!(names.len(), count);
    }

    #[test]
    fn minority_excludes_the_leader() {
        let roles = |leader, follower, others: &[u64]| Roles { leader, follower, others: others.to_vec() };
        assert_eq!(roles(1, 3, &[2, 3]).split_minority_and_majority(), (vec![3], vec![2, 1]));
        assert_eq!(roles(2, 4, &[1, 3, 4, 5]).split_minority_and_majority(), (vec![4, 1], vec![3, 5, 2]));
    }
}
