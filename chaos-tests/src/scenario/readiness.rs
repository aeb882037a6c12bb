//! Nodes that are running but cannot commit a login must report this to load balancers and operators.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant::{self, ready_serves};
use crate::oracle::Token;
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::{load, operator, wait};

const HUNG_DISK_FAULT: &str = "disk-hangs";

/// Makes the leader's disk hang, then a follower's disk. The affected node must report that it is not ready, while the
/// other nodes keep serving requests.
pub async fn hung_disk() -> Result<ScenarioReport> {
    scenario::run("hung_disk", 3, async |cluster, rng, summary| {
        let (node_clients, mut tokens) = enroll(cluster, rng).await?;
        let probe_token = tokens.next().context("there is no token")?;
        for (role, is_leader) in [("leader", true), ("follower", false)] {
            let leader = cluster.wait_for_leader().await?;
            let hung_node =
                cluster.ids().into_iter().find(|id| (*id == leader) == is_leader).context("no such node")?;
            let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != hung_node).collect();
            cluster.timeline().mark_down(hung_node);
            cluster.set_fault(hung_node, HUNG_DISK_FAULT)?;
            // Keep writing, because the fault takes a moment to apply and a node only notices it when it writes.
            let writer = cluster.client_for(&others).await?;
            let writes = async {
                loop {
                    writer.login_with_wrong_otp(&probe_token, "000000").await;
                    wait::pause(Duration::from_millis(100)).await;
                }
            };
            let reason = tokio::select! {
                reason = ready_serves::wait_until_not_ready(cluster, hung_node) => reason,
                failed = writes => failed,
            };
            summary.add(&format!("/readyz of the {role}"), reason?);
            wait_all_serving(cluster, &node_clients, &others, &mut tokens).await?;
            wait_for_status_warning(cluster, &writer, &others, hung_node).await?;
            cluster.clear_fault(hung_node, HUNG_DISK_FAULT)?;
            wait_all_serving(cluster, &node_clients, &cluster.ids(), &mut tokens).await?;
        }
        invariant::ensure_no_violations(
            "no_false_rejection",
            &invariant::no_false_rejection::violations(&cluster.timeline().record()),
        )
    })
    .await
}

async fn wait_for_status_warning(
    cluster: &Cluster,
    client: &TestClient,
    node_ids: &[u64],
    hung_node: u64,
) -> Result<()> {
    wait::until("one leader, three reachable nodes and no failure tolerance", || async {
        let status = client.client().cluster_status().await.ok()?;
        let leaders = status.nodes.iter().filter(|node| node.is_leader()).count();
        let all_reachable = status.nodes.iter().all(|node| node.reachable);
        (all_reachable && leaders == 1 && status.tolerates == Some(0)).then_some(())
    })
    .await?;
    let warning = format!("node {hung_node}: a write to its disk has stalled");
    wait::until(&warning, || async {
        operator::run_ok(cluster, node_ids, &["cluster", "status"])
            .await
            .ok()?
            .contains(&warning)
            .then_some(())
    })
    .await
}

/// Partitions the leader and one follower from the rest of a five-node cluster.
pub async fn minority_scenario() -> Result<ScenarioReport> {
    scenario::run("minority", 5, async |cluster, rng, summary| {
        let (node_clients, mut tokens) = enroll(cluster, rng).await?;
        let leader = cluster.wait_for_leader().await?;
        let mut majority: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
        let follower = majority.pop().context("there is no follower")?;
        cluster.network().partition(&[leader, follower], &majority);
        for (role, node) in [("leader", leader), ("follower", follower)] {
            summary.add(
                &format!("/readyz of the {role}"),
                ready_serves::wait_until_not_ready(cluster, node).await?,
            );
        }
        wait_all_serving(cluster, &node_clients, &majority, &mut tokens).await?;
        cluster.network().heal();
        wait_all_serving(cluster, &node_clients, &cluster.ids(), &mut tokens).await
    })
    .await
}

async fn enroll(
    cluster: &Cluster,
    rng: &mut SeededRng,
) -> Result<(Vec<TestClient>, std::vec::IntoIter<Token>)> {
    let node_clients = cluster.node_clients().await?;
    let tokens = load::enroll_hotp(&node_clients, "READY", 40, rng).await?;
    Ok((node_clients, tokens.into_iter()))
}

async fn wait_all_serving(
    cluster: &mut Cluster,
    node_clients: &[TestClient],
    nodes: &[u64],
    tokens: &mut impl Iterator<Item = Token>,
) -> Result<()> {
    for client in node_clients.iter().filter(|client| client.node.is_some_and(|id| nodes.contains(&id))) {
        ready_serves::wait_until_serving(cluster, client, tokens).await?;
    }
    Ok(())
}
