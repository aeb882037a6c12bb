//! Operator actions: running CLI commands and provisioning new nodes.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Output;

use anyhow::{Context as _, Result, bail, ensure};
use serde::Deserialize;
use tokio::process::Command;

use crate::cluster::Cluster;
use crate::layout::{ADMIN, ADMIN_PASSWORD};
use crate::wait;

/// The output of `tessera cluster token --json` and `replace --json`.
#[derive(Debug, Deserialize)]
pub struct JoinToken {
    /// ID of the new node.
    pub node: u64,
    pub token: String,
}

/// How a new node finds its cluster.
#[derive(Debug)]
pub enum JoinMethod<'a> {
    /// The node waits for `tessera cluster join`.
    Command,
    /// The node's configuration contains a peer address and the join token.
    Configuration {
        /// `host:port` of a member.
        peer: &'a str,
        token: &'a str,
    },
}

/// Runs a CLI command against the given nodes as the administrator.
pub async fn run(cluster: &Cluster, nodes: &[u64], arguments: &[&str]) -> Result<Output> {
    let urls: Result<Vec<&str>> = nodes.iter().map(|id| cluster.url(*id)).collect();
    let output = Command::new(cluster.program())
        .args(arguments)
        .env("TESSERA_URL", urls?.join(","))
        .env("TESSERA_USER", ADMIN)
        .env("TESSERA_PASSWORD", ADMIN_PASSWORD)
        .env("XDG_STATE_HOME", cluster.directory().join("operator"))
        .kill_on_drop(true)
        .output()
        .await?;
    Ok(output)
}

/// Runs a command that must succeed; returns its output.
pub async fn run_ok(cluster: &Cluster, nodes: &[u64], arguments: &[&str]) -> Result<String> {
    let output = run(cluster, nodes, arguments).await?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "tessera {} exited with {}:\n{stderr}",
        arguments.join(" "),
        output.status
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Runs a command that must exit with status 1 and returns its stderr.
pub async fn run_expecting_error(cluster: &Cluster, nodes: &[u64], arguments: &[&str]) -> Result<String> {
    let output = run(cluster, nodes, arguments).await?;
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    if output.status.code() != Some(1) {
        bail!(
            "tessera {} should have been rejected, but exited with {}:\n{stderr}",
            arguments.join(" "),
            output.status
        );
    }
    Ok(stderr)
}

/// Makes `target` the leader. A transfer can lose against an election, so it is repeated.
pub async fn transfer_leadership(cluster: &Cluster, target: u64) -> Result<()> {
    wait::until_ok(&format!("node {target} to lead"), async || {
        if cluster.wait_for_leader().await? != target {
            run_ok(cluster, &[target], &["cluster", "transfer-leadership", &target.to_string()]).await?;
        }
        Ok(())
    })
    .await
}

/// Returns a join token, from `tessera cluster token` or `replace`.
pub async fn join_token(cluster: &Cluster, nodes: &[u64], arguments: &[&str]) -> Result<JoinToken> {
    let all: Vec<&str> = ["cluster"].iter().chain(arguments).chain(&["--json"]).copied().collect();
    let stdout = run_ok(cluster, nodes, &all).await?;
    serde_json::from_str(&stdout).with_context(|| format!("failed to parse the join token: {stdout}"))
}

/// Replaces a lost node using the documented procedure. Returns the new node's ID once it is ready.
pub async fn replace_node(cluster: &mut Cluster, nodes: &[u64], old: u64) -> Result<u64> {
    let token = join_token(cluster, nodes, &["replace", &old.to_string()]).await?;
    cluster.remove_node(old);
    let config = provision(cluster, token.node, &JoinMethod::Command).await?.display().to_string();
    cluster.launch(token.node)?;
    let limit = wait::TIMEOUT.as_secs().to_string();
    let arguments = ["cluster", "join", "--config", &config, "--token", &token.token, "--wait", &limit];
    run_ok(cluster, nodes, &arguments).await?;
    cluster.wait_ready(&[token.node]).await?;
    Ok(token.node)
}

/// Writes the certificate and configuration of a new node and adds it to the harness. Nothing is started.
pub async fn provision(cluster: &mut Cluster, id: u64, method: &JoinMethod<'_>) -> Result<PathBuf> {
    let node_layout = cluster.layout().extra_node(id)?;
    let cluster_id = cluster.layout().cluster_id().to_owned();
    let directory =
        node_layout.config.parent().context("the configuration file has no parent directory")?.to_owned();
    fs::create_dir_all(&directory)?;
    let number = id.to_string();
    let path = |directory: &Path, name: &str| directory.join(name).display().to_string();
    let ca_dir = cluster.layout().directory();
    let (ca, ca_key) = (path(ca_dir, "ca.pem"), path(ca_dir, "ca-key.pem"));
    let (certificate, key) = (path(&directory, "node.pem"), path(&directory, "key.pem"));
    let mut arguments = vec!["cert", "node", "--cluster-id", &cluster_id, "--node-id", &number];
    arguments.extend(["--ca", &ca, "--ca-key", &ca_key, "--out", &certificate, "--key-out", &key]);
    run_ok(cluster, &[], &arguments).await?;
    let joining = match method {
        JoinMethod::Command => String::new(),
        JoinMethod::Configuration { peer, token } => {
            format!("join = [\"{peer}\"]\njoin_token = \"{token}\"\n")
        }
    };
    let text = cluster.layout().base_configuration(&node_layout, &joining);
    let config = node_layout.config.clone();
    fs::write(&config, text)?;
    cluster.add_node(node_layout).await?;
    Ok(config)
}

/// Like [`run_ok`], but retries the command as long as it exits with status 3, "cluster unavailable".
pub async fn retry_while_unavailable(cluster: &Cluster, nodes: &[u64], arguments: &[&str]) -> Result<()> {
    let attempt = || async {
        run(cluster, nodes, arguments).await.ok().filter(|output| output.status.code() != Some(3))
    };
    let output = wait::until("the cluster to become available", attempt).await?;
    ensure!(output.status.success(), "tessera {} failed: {output:?}", arguments.join(" "));
    Ok(())
}
