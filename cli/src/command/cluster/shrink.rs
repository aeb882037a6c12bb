//! `tessera cluster shrink`: remove surplus members one at a time.

use anyhow::ensure;
use tessera_client::{ClusterStatus, LeaveCluster, NodeStatus, RemoveNode};
use tokio::time::{Instant, sleep};

use super::progress::quorum_summary;
use super::remove_and_transfer::{WAIT_SECONDS, retry_until_leader, wait_for_removal};
use crate::command::connection::{AdminClient, Connection};
use crate::command::prelude::*;
use crate::command::prompt::Confirmation;
use crate::exit;

/// A cluster that is unreachable for this long is considered down.
const UNREACHABLE_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_DELAY: Duration = Duration::from_secs(1);

#[derive(Args, Debug)]
pub(crate) struct Shrink {
    /// Cluster addresses of the members to keep
    #[arg(long, value_name = "HOST:PORT", value_delimiter = ',', required = true)]
    keep: Vec<String>,
    /// Previous node configuration; lets the command succeed while the cluster is down or rejects the
    /// credentials, provided that --keep includes every address in that file's `cluster.join`
    ///
    /// The command also succeeds if neither this file nor the CA file exists yet.
    #[arg(long, value_name = "FILE")]
    until_now: Option<PathBuf>,
    /// Let running nodes leave only when they receive SIGTERM, so that a failed deployment does not remove them
    ///
    /// Unreachable nodes are still removed immediately. After SIGTERM, a node drains its clients and takes up to two
    /// minutes to leave. If it stops in any other way, it forgets the request.
    #[arg(long)]
    on_stop: bool,
    /// Seconds to wait for each removal
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
    #[command(flatten)]
    confirmation: Confirmation,
}

pub(super) async fn fetch_status(connection: &Connection) -> anyhow::Result<(AdminClient, ClusterStatus)> {
    let admin = connection.connect().await?;
    let status = admin.client.cluster_status().await?;
    Ok((admin, status))
}

impl Shrink {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        if self.is_first_installation(connection) {
            let text = "no previous configuration or CA found, so no cluster exists yet; no nodes removed";
            return print_unchanged(connection, text);
        }
        let (admin, mut status) = match self.fetch_status(connection).await {
            // The deployment that follows may be the one that brings the API key.
            Err(error) if matches!(exit::code(&error), exit::UNREACHABLE | exit::NOT_LOGGED_IN) => {
                return self.handle_unreachable(connection, error);
            }
            found => found?,
        };
        let (mut removed, mut deferred) = (Vec::new(), Vec::new());
        let to_remove = members_to_remove(&status, &self.keep)?;
        if !to_remove.is_empty() {
            let ids: Vec<String> = to_remove.iter().map(|node| node.id.to_string()).collect();
            self.confirmation.confirm(&format!("Permanently remove these nodes: {}?", ids.join(", ")))?;
        }
        for node in to_remove {
            let (id, session) = (node.id, admin.client.session());
            if !node.api_url.is_empty()
                && (node.reachable || self.responds_directly(connection, &node).await?)
            {
                // Ask the node itself to leave, so that it drains its clients first.
                let node_client = connection.with_session(&[node.api_url], session)?;
                retry_until_leader(&node_client, &LeaveCluster { on_stop: self.on_stop }).await?;
                if self.on_stop {
                    deferred.push(id);
                    continue;
                }
            } else {
                retry_until_leader(&admin.client, &RemoveNode { node: id }).await?;
            }
            status = wait_for_removal(&admin.client, id, Duration::from_secs(self.wait)).await?;
            removed.push(id);
        }
        let text = describe_result(&removed, &deferred);
        let mut value = json!({ "removed": removed, "tolerates": status.tolerates });
        if self.on_stop {
            output::add_field(&mut value, "leaving_on_stop", &deferred);
        }
        output::result(connection.format(), &format!("{text}; {}", quorum_summary(&status)), &value)?;
        admin.finish()
    }

    /// With `--on-stop`, probes a node directly if it was reported as unreachable, because it may only have been slow
    /// to reply.
    async fn responds_directly(&self, connection: &Connection, node: &NodeStatus) -> anyhow::Result<bool> {
        if !self.on_stop {
            return Ok(false);
        }
        let direct = Connection { url: vec![node.api_url.clone()], connect_retry: 0, ..connection.clone() };
        Ok(direct.anonymous()?.readyz().await.iter().any(|health| health.error.is_none()))
    }

    /// Returns true if the cluster has not been installed yet.
    ///
    /// A missing configuration alone proves nothing, since it may have been deleted while the cluster runs.
    /// Without a CA, however, no node could start or be contacted.
    fn is_first_installation(&self, connection: &Connection) -> bool {
        let (Some(file), Some(ca)) = (&self.until_now, &connection.ca) else { return false };
        let missing =
            |path: &Path| matches!(path.try_exists(), Ok(false)) && path.parent().is_some_and(Path::is_dir);
        missing(file) && missing(ca)
    }

    /// Connects and fetches the cluster status. With `--until-now`, retries for a limited time if the cluster is
    /// unreachable.
    async fn fetch_status(&self, connection: &Connection) -> anyhow::Result<(AdminClient, ClusterStatus)> {
        let deadline = Instant::now() + UNREACHABLE_TIMEOUT.min(Duration::from_secs(self.wait));
        loop {
            match fetch_status(connection).await {
                Err(error)
                    if self.until_now.is_some()
                        && exit::code(&error) == exit::UNREACHABLE
                        && Instant::now() < deadline =>
                {
                    sleep(RETRY_DELAY).await;
                }
                found => return found,
            }
        }
    }

    /// Handles an unreachable cluster without blocking the deployment, which may be meant to start or repair the
    /// cluster.
    ///
    /// Fails only if members would be dropped. A member that disappears without leaving still counts towards the
    /// quorum, and the problem goes unnoticed until the next node fails.
    fn handle_unreachable(&self, connection: &Connection, error: anyhow::Error) -> anyhow::Result<()> {
        let Some(file) = &self.until_now else { return Err(error) };
        let dropped_nodes: Vec<String> =
            configured_addresses(file)?.into_iter().filter(|node| !self.keep.contains(node)).collect();
        if !dropped_nodes.is_empty() {
            return Err(error.context(format!(
                "no nodes removed: the cluster is unreachable or rejects the credentials, and {} would still \
                 count towards the quorum. Start all nodes, then retry",
                dropped_nodes.join(", ")
            )));
        }
        output::note(&exit::explain_error(&error));
        print_unchanged(connection, "all previously configured nodes are kept; no nodes removed")
    }
}

#[cfg(feature = "server")]
fn configured_addresses(file: &Path) -> anyhow::Result<Vec<String>> {
    Ok(tessera_node::NodeConfig::addresses(file)?)
}

#[cfg(not(feature = "server"))]
fn configured_addresses(_: &Path) -> anyhow::Result<Vec<String>> {
    let error = crate::command::server_only::unavailable("cluster shrink --until-now");
    Err(anyhow::Error::new(error).context("no nodes removed: the cluster is unreachable"))
}

fn describe_result(removed: &[u64], deferred: &[u64]) -> String {
    let describe = |ids: &[u64], outcome: &str| match ids {
        [] => None,
        [one] => Some(format!("node {one} {outcome}")),
        several => Some(format!("{} nodes {outcome}", several.len())),
    };
    let parts: Vec<String> = describe(removed, "removed")
        .into_iter()
        .chain(describe(deferred, "will leave when stopped"))
        .collect();
    if parts.is_empty() { "no nodes to remove".to_owned() } else { parts.join(", ") }
}

/// Prints the command's result when the cluster could not be reached.
fn print_unchanged(connection: &Connection, message: &str) -> anyhow::Result<()> {
    output::result(connection.format(), message, &json!({ "removed": [], "tolerates": null }))
}

/// Returns the members to remove, unreachable ones first, which makes it easier to keep quorum.
fn members_to_remove(status: &ClusterStatus, keep: &[String]) -> anyhow::Result<Vec<NodeStatus>> {
    let (kept, mut others): (Vec<_>, Vec<_>) =
        status.nodes.iter().cloned().partition(|node| keep.contains(&node.raft_addr));
    let live_voters = kept.iter().filter(|node| node.voter && node.reachable).count();
    ensure!(
        others.is_empty() || live_voters * 2 > kept.len(),
        "no nodes removed: only {live_voters} of the {} members to keep are reachable voters, which is not \
         a quorum",
        kept.len()
    );
    others.sort_by_key(|node| (node.reachable, std::cmp::Reverse(node.id)));
    Ok(others)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster(nodes: &[(u64, bool)]) -> ClusterStatus {
        let nodes = nodes.iter().map(|(id, reachable)| NodeStatus {
            id: *id,
            raft_addr: format!("otp{id}:7580"),
            voter: true,
            reachable: *reachable,
            ..NodeStatus::default()
        });
        ClusterStatus { nodes: nodes.collect(), ..ClusterStatus::default() }
    }

    fn keep_arguments(ids: &[&str]) -> Vec<String> {
        ids.iter().map(|id| format!("otp{id}:7580")).collect()
    }

    #[test]
    fn unreachable_nodes_are_removed_first_then_the_newest() {
        let status = cluster(&[(1, true), (2, true), (3, false), (10, true), (9, true)]);
        let to_remove = members_to_remove(&status, &keep_arguments(&["1", "2"])).unwrap();
        assert_eq!(to_remove.iter().map(|node| node.id).collect::<Vec<_>>(), [3, 10, 9]);
        assert!(
            members_to_remove(&status, &keep_arguments(&["1", "2", "3", "9", "10", "11"]))
                .unwrap()
                .is_empty()
        );
    }

    #[test]
    fn shrinking_below_quorum_is_rejected() {
        let status = cluster(&[(1, true), (2, false), (3, true)]);
        assert!(members_to_remove(&status, &keep_arguments(&["1", "2"])).is_err());
        assert!(
            members_to_remove(&status, &keep_arguments(&["7"])).is_err(),
            "a mistyped address must not remove everything"
        );
        assert!(members_to_remove(&status, &keep_arguments(&["1", "3"])).is_ok());
    }
}
