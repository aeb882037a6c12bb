//! `tessera cluster remove`, `leave` and `transfer-leadership`.

use tessera_client::{ClusterStatus, LeaveCluster, Operation, RemoveNode};
use tokio::time::{Instant, sleep};

use super::progress::{self, Poll, quorum_summary};
use crate::command::backup_reminder;
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::prompt::Confirmation;

/// Default time to wait for a change, in seconds.
pub(super) const WAIT_SECONDS: u64 = 120;
/// Delay before retrying an idempotent request that no leader accepted.
const RETRY_DELAY: Duration = Duration::from_millis(300);
/// How long to keep retrying while there is no leader.
const NO_LEADER_TIMEOUT: Duration = Duration::from_secs(15);

#[derive(Args, Debug)]
pub(crate) struct Remove {
    /// ID of the node to remove
    #[arg(value_name = "ID")]
    node: u64,
    /// Seconds to wait for the removal
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
    #[command(flatten)]
    confirmation: Confirmation,
}

#[derive(Args, Debug)]
pub(crate) struct Leave {
    /// ID of the node [default: the node at --url]
    #[arg(value_name = "ID")]
    node: Option<u64>,
    /// Seconds to wait for the removal
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
    #[command(flatten)]
    confirmation: Confirmation,
}

#[derive(Args, Debug)]
pub(crate) struct TransferLeadership {
    /// ID of the new leader [default: the voter with the most complete log]
    #[arg(value_name = "ID")]
    node: Option<u64>,
}

/// Sends an idempotent request, retrying while there is no leader to accept it.
pub(super) async fn retry_until_leader<O: Operation>(
    client: &Client,
    request: &O,
) -> Result<O::Reply, ClientError> {
    let deadline = Instant::now() + NO_LEADER_TIMEOUT;
    loop {
        match client.run(request).await {
            Err(
                ClientError::Status { code: 503 } | ClientError::Broken { .. } | ClientError::Connect { .. },
            ) if Instant::now() < deadline => sleep(RETRY_DELAY).await,
            other => return other,
        }
    }
}

impl Remove {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        self.confirmation.confirm(&removal_prompt(self.node))?;
        retry_until_leader(client, &RemoveNode { node: self.node }).await?;
        let final_status = wait_for_removal(client, self.node, Duration::from_secs(self.wait)).await?;
        backup_reminder::remind(client, self.node).await;
        report(format, self.node, &final_status)
    }
}

impl Leave {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        if self.node.is_none() && connection.urls()?.len() != 1 {
            return Err(usage("`leave` requires a node's ID, or exactly one --url"));
        }
        let admin = connection.connect().await?;
        let before = admin.client.cluster_status().await?;
        let own_id = self.node.unwrap_or(before.node);
        let own = before.nodes.iter().find(|node| node.id == own_id);
        let own_url = [own.with_context(|| format!("node {own_id} is not a member"))?.api_url.clone()];
        let client = match self.node {
            Some(_) => &connection.with_session(&own_url, admin.client.session())?,
            None => &admin.client,
        };
        // The URL could be that of a load balancer, or of a node that has taken over the address.
        let answering = client.cluster_status().await.with_context(|| {
            format!("failed to reach node {own_id}; if it is gone, run `tessera cluster remove {own_id}`")
        })?;
        anyhow::ensure!(
            answering.node == own_id,
            "another node answers for node {own_id}; pass its own URL as --url"
        );
        self.confirmation.confirm(&removal_prompt(own_id))?;
        let others = before.nodes.iter().filter(|node| node.id != own_id && node.reachable);
        let others: Vec<String> =
            others.map(|node| node.api_url.clone()).filter(|url| !url.is_empty()).collect();
        let node = retry_until_leader(client, &LeaveCluster { on_stop: false }).await?.node;
        let others = connection.with_session(&others, admin.client.session())?;
        let final_status = wait_for_removal(&others, node, Duration::from_secs(self.wait)).await?;
        backup_reminder::remind(&others, node).await;
        report(connection.format(), node, &final_status)?;
        admin.finish_without(&own_url)
    }
}

/// Returns the confirmation prompt. It stresses that removal is permanent, since `leave` is reversible in
/// other systems.
fn removal_prompt(node: u64) -> String {
    format!("Permanently remove node {node}? For maintenance, just stop it.")
}

fn report(format: Format, node: u64, after: &ClusterStatus) -> anyhow::Result<()> {
    let text = format!("node {node} removed; {}", quorum_summary(after));
    output::result(format, &text, &json!({ "removed": node, "tolerates": after.tolerates }))
}

/// Waits until a node is no longer a member.
pub(super) async fn wait_for_removal(
    client: &Client,
    node: u64,
    limit: Duration,
) -> anyhow::Result<ClusterStatus> {
    progress::wait_for_status(client, &format!("the removal of node {node}"), limit, |status| {
        let Some(member) = status.nodes.iter().find(|other| other.id == node) else {
            return Poll::Done(status);
        };
        Poll::Pending(if let Some(hindrance) = &member.hindrance {
            format!("node {node} cannot be removed yet: {hindrance}")
        } else if member.is_leader() {
            format!("node {node} is transferring leadership")
        } else {
            format!("removing node {node}")
        })
    })
    .await
}

impl TransferLeadership {
    pub(super) async fn run(self, client: &Client, format: Format) -> anyhow::Result<()> {
        let target = match self.node {
            Some(node) => node,
            None => best_successor(&client.cluster_status().await?)?,
        };
        output::note(&format!("transferring leadership to node {target}"));
        let request = tessera_client::TransferLeadership { node: target };
        let milliseconds = retry_until_leader(client, &request).await?.milliseconds;
        let text = format!("node {target} became leader after {milliseconds} ms");
        let value = json!({ "leader": target, "milliseconds": milliseconds });
        output::result(format, &text, &value)
    }
}

/// Picks the reachable follower with the most complete log.
fn best_successor(status: &ClusterStatus) -> anyhow::Result<u64> {
    let candidates = status.nodes.iter().filter(|node| node.voter && node.reachable && !node.is_leader());
    let best = candidates.min_by_key(|node| node.lag);
    Ok(best.context("cannot transfer leadership: no other voter is reachable")?.id)
}

#[cfg(test)]
mod tests {
    use tessera_client::NodeStatus;

    use super::*;

    #[test]
    fn the_follower_with_the_most_complete_log_is_chosen() {
        let node = |id, role: &str, lag| NodeStatus {
            id,
            role: Some(role.to_owned()),
            voter: role != "learner",
            reachable: true,
            lag,
            ..NodeStatus::default()
        };
        let nodes =
            vec![node(1, "leader", 0), node(2, "follower", 7), node(3, "follower", 2), node(4, "learner", 0)];
        let mut status = ClusterStatus { nodes, ..ClusterStatus::default() };
        assert_eq!(best_successor(&status).unwrap(), 3);
        status.nodes[2].reachable = false;
        assert_eq!(best_successor(&status).unwrap(), 2);
        status.nodes.truncate(1);
        assert!(best_successor(&status).is_err());
    }
}
