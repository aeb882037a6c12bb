//! `tessera cluster init` and `join`: tell a node with an empty data directory to bootstrap or join a
//! cluster.

use tessera_client::NodeHealth;
use tessera_node::NodeConfig;
use tessera_node::membership::start_request::{self, StartRequest};

use super::progress::{self, Poll};
use crate::command::connection::Connection;
use crate::command::prelude::*;
use crate::command::{prompt, server};

/// Default time to wait for the node, in seconds.
const WAIT_SECONDS: u64 = 600;

#[derive(Args, Debug)]
pub(crate) struct Init {
    /// Node configuration file
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Seconds to wait for the node to become ready; 0 returns without waiting
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
}

#[derive(Args, Debug)]
pub(crate) struct Join {
    /// Node configuration file
    #[arg(long, value_name = "FILE")]
    config: PathBuf,
    /// Join token from `tessera cluster token` or `replace`; `-` reads it from standard input
    #[arg(long, env = "TESSERA_CLUSTER_JOIN_TOKEN", hide_env_values = true, value_name = "TOKEN")]
    token: String,
    /// Cluster address of an existing member; may be repeated
    #[arg(long, value_name = "HOST:PORT")]
    peer: Vec<String>,
    /// Seconds to wait for the node to become ready; 0 returns without waiting
    #[arg(long, value_name = "SECONDS", default_value_t = WAIT_SECONDS)]
    wait: u64,
}

/// Loads and validates the configuration of a node that is not yet a cluster member.
fn load_new_node_config(path: &Path) -> anyhow::Result<NodeConfig> {
    let config = NodeConfig::load(path, std::env::vars())?;
    server::check_files(path, &config)?;
    anyhow::ensure!(
        !start_request::is_admitted(&config.node.data_dir),
        "{} already belongs to a cluster; a new node needs an empty data directory",
        config.node.data_dir.display()
    );
    Ok(config)
}

impl Init {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        let config = load_new_node_config(&self.config)?;
        StartRequest::Init.write(&config.node.data_dir)?;
        wait_until_ready(&self.config, &config, connection, self.wait, "will bootstrap the cluster").await
    }
}

impl Join {
    pub(super) async fn run(&self, connection: &Connection) -> anyhow::Result<()> {
        let config = load_new_node_config(&self.config)?;
        let token = self.token()?;
        let id = config.node.id;
        if token.split_once('-').is_none_or(|(node, _)| node != id.to_string()) {
            let text = format!(
                "the join token was not issued for node {id}, the node configured in {}",
                self.config.display()
            );
            return Err(usage(text));
        }
        let mut peers = self.peer.clone();
        if peers.is_empty() && config.cluster.join.is_empty() {
            peers = known_peers(connection).await?;
        }
        StartRequest::Join { peers, token: token.as_str().into() }.write(&config.node.data_dir)?;
        wait_until_ready(&self.config, &config, connection, self.wait, "will join").await
    }

    fn token(&self) -> anyhow::Result<String> {
        if self.token != "-" {
            return Ok(self.token.clone());
        }
        Ok(prompt::secret_from_stdin("Join token")?.expose().trim().to_owned())
    }
}

/// Fetches the cluster addresses of the reachable members from a server.
async fn known_peers(connection: &Connection) -> anyhow::Result<Vec<String>> {
    let admin = connection.connect().await.context(
        "cannot find the cluster; pass --peer HOST:PORT, set `cluster.join` in the configuration, or \
         log in to one of its nodes",
    )?;
    let status = admin.client.cluster_status().await?;
    let peers: Vec<String> =
        status.nodes.iter().filter(|node| node.reachable).map(|node| node.raft_addr.clone()).collect();
    admin.finish()?;
    anyhow::ensure!(!peers.is_empty(), "the server reports no reachable members");
    Ok(peers)
}

async fn wait_until_ready(
    path: &Path,
    config: &NodeConfig,
    connection: &Connection,
    seconds: u64,
    action: &str,
) -> anyhow::Result<()> {
    let (id, url) = (config.node.id, &config.http.url);
    let pending = format!("node {id} {action} as soon as `tessera server --config {}` runs", path.display());
    if seconds == 0 {
        return output::result(connection.format(), &pending, &json!({ "node": id, "ready": false }));
    }
    let client = connection.anonymous_client(std::slice::from_ref(url))?;
    let action = format!("node {id} to start");
    let waiting = progress::wait(&action, Duration::from_secs(seconds), async || {
        if let Some(reason) = start_request::read_refusal(&config.node.data_dir) {
            anyhow::bail!("the cluster rejected node {id}: {reason}");
        }
        let health = client.readyz().await.into_iter().next();
        Ok(match health {
            Some(health) if health.healthy => Poll::Done(()),
            // The node may be running already, with a certificate that this client does not trust.
            Some(NodeHealth { error: Some(error), .. }) => {
                Poll::Pending(format!("{pending}; {url}: {}", anyhow::Error::from(error).root_cause()))
            }
            Some(health) => Poll::Pending(format!("node {id}: {}", health.message)),
            None => Poll::Pending(pending.clone()),
        })
    });
    waiting.await?;
    output::result(connection.format(), &format!("node {id} is ready"), &json!({ "node": id, "ready": true }))
}
