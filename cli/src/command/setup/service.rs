//! Starts the packaged systemd service.

use std::net::{Ipv4Addr, ToSocketAddrs as _};
use std::process::Command;
use std::time::Instant;

use tessera_node::NodeConfig;
use tessera_node::membership::start_request;

use super::pinned_client::PinnedClient;
use crate::command::prelude::*;
use crate::command::prompt;

const READY_TIMEOUT: Duration = Duration::from_secs(300);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(crate) fn has_systemd() -> bool {
    Path::new("/run/systemd/system").exists()
}

pub(crate) fn start(config: &NodeConfig) -> anyhow::Result<()> {
    let status = Command::new("systemctl").args(["enable", "--now", "tessera"]).status();
    if status.context("failed to run systemctl")?.success() {
        return Ok(());
    }
    // A rejected node exits while systemctl is still waiting for it.
    check_not_rejected(config)?;
    anyhow::bail!("systemctl failed")
}

fn check_not_rejected(config: &NodeConfig) -> anyhow::Result<()> {
    if let Some(reason) = start_request::read_refusal(&config.node.data_dir) {
        anyhow::bail!("the cluster rejected the node: {reason}");
    }
    Ok(())
}

/// Needs a node with HTTPS and the CA's key that listens on the loopback address.
pub(crate) async fn wait_until_ready(config: &NodeConfig) -> anyhow::Result<()> {
    let NodeConfig { node, cluster, http, .. } = config;
    // A proxy on this machine makes the node expect a PROXY protocol header from the loopback address.
    let own =
        http.proxy_protocol.then(|| cluster.advertised_address.to_socket_addrs().ok()?.next()).flatten();
    let address = (own.map_or(Ipv4Addr::LOCALHOST.into(), |own| own.ip()), http.listen.port()).into();
    let client = PinnedClient::new(address, &cluster.id, &prompt::read_text(&cluster.tls.ca)?)?;
    output::note(&format!("waiting for node {} at {} to become ready", node.id, cluster.advertised_address));
    let deadline = Instant::now() + READY_TIMEOUT;
    while let Err(error) = client.check_ready().await {
        check_not_rejected(config)?;
        anyhow::ensure!(
            Instant::now() < deadline,
            "{error}; check that all nodes can reach each other's cluster port, including {}",
            cluster.advertised_address
        );
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}
