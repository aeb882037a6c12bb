//! Tracks injected faults so that they can be undone.

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::operator::{self, JoinMethod};

#[derive(Debug, Default)]
pub struct ActiveFaults {
    fault_switches: BTreeSet<(u64, String)>,
    full_disks: BTreeSet<u64>,
    joining_node: Option<u64>,
}

impl ActiveFaults {
    /// Kills the given nodes, skipping any that are not running.
    pub(super) async fn kill(&self, cluster: &mut Cluster, ids: &[u64]) -> Result<()> {
        let running = cluster.running();
        let victims: Vec<u64> = ids.iter().copied().filter(|id| running.contains(id)).collect();
        if victims.is_empty() { Ok(()) } else { cluster.kill(&victims).await }
    }

    /// Freezes a node if it is running.
    pub(super) fn freeze(&self, cluster: &mut Cluster, id: u64) -> Result<()> {
        if cluster.responsive_ids().contains(&id) { cluster.freeze(id) } else { Ok(()) }
    }

    /// Enables a fault switch until the next `heal`.
    pub(super) fn set_fault_switch(&mut self, cluster: &mut Cluster, id: u64, line: &str) -> Result<()> {
        let name = line.split(' ').next().unwrap_or_default().to_owned();
        self.fault_switches.insert((id, name));
        cluster.set_fault(id, line)
    }

    pub(super) fn fill_disk(&mut self, cluster: &mut Cluster, id: u64, use_real_disk: bool) -> Result<()> {
        self.full_disks.insert(id);
        cluster.fill_disk(id, use_real_disk)
    }

    /// Creates a join token and starts a new node without waiting, so that the next fault can disrupt the join.
    pub(super) async fn start_joining_node(&mut self, cluster: &mut Cluster) -> Result<()> {
        let status = cluster.cluster_client().await?.client().cluster_status().await?;
        let peer = status.nodes.first().context("the cluster has no nodes")?.raft_addr.clone();
        let token = operator::join_token(cluster, &cluster.ids(), &["token"]).await?;
        let method = JoinMethod::Configuration { peer: &peer, token: &token.token };
        operator::provision(cluster, token.node, &method).await?;
        self.joining_node = Some(token.node);
        cluster.launch(token.node)
    }

    /// Heals all faults, waits until all nodes are ready, and removes any node that joined in the meantime.
    pub async fn heal(self, cluster: &mut Cluster) -> Result<()> {
        cluster.network().heal();
        for (id, name) in self.fault_switches {
            cluster.clear_fault(id, &name)?;
        }
        for id in self.full_disks {
            cluster.free_disk_space(id)?;
            // The node may be about to exit. The scenario `full_disk` covers recovery without a restart.
            if cluster.running().contains(&id) {
                cluster.kill(&[id]).await?;
            }
        }
        let live_ids = cluster.responsive_ids();
        let running = cluster.running();
        for id in cluster.ids() {
            if !running.contains(&id) {
                cluster.launch(id)?;
            } else if !live_ids.contains(&id) {
                cluster.thaw(id)?;
            }
        }
        cluster.record_quorum();
        cluster.wait_ready(&cluster.ids()).await?;
        let Some(new_node) = self.joining_node else { return Ok(()) };
        let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != new_node).collect();
        cluster.timeline().mark_down(new_node);
        // Retry, since an election can outlast the commit timeout on a busy machine. Removal is idempotent.
        operator::retry_while_unavailable(cluster, &others, &["cluster", "remove", &new_node.to_string()])
            .await?;
        let status = cluster.wait_for_exit(new_node).await?;
        ensure!(status.success(), "the removed node {new_node} exited with {status}");
        cluster.remove_node(new_node);
        cluster.record_quorum();
        Ok(())
    }
}
