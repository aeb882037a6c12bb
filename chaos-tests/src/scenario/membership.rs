//! Uses the CLI to grow a cluster from one node to five and then shrink it to three, while clients log in.
//!
//! Along the way, an unsafe removal is rejected, leadership is transferred, the leader is removed and a node leaves.
//! Finally the bootstrap node's disk is wiped. That node must be rejected under its old ID and must not create a second
//! cluster. It then rejoins using the documented procedure.

use std::fs;
use std::process::ExitStatus;
use std::time::Instant;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::operator::{self, JoinMethod};
use crate::oracle::{Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::wait;

const TOKENS_PER_NODE: usize = 30;
/// Number of logins between steps, so that every step happens under load.
const LOGINS_PER_STEP: usize = 30;

pub async fn run() -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("membership", 1, &options, scenario).await
}

/// State shared by the steps of the scenario.
struct ScenarioState<'a> {
    cluster: &'a mut Cluster,
    load: Load,
    tokens: Vec<Token>,
    observer: TestClient,
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let tokens = Token::generate_batch("GROW", 5 * TOKENS_PER_NODE, TokenKind::Hotp, rng);
    let node_clients = cluster.node_clients().await?;
    load::enroll_all(&node_clients, &tokens).await?;
    let observer = cluster.cluster_client().await?;
    let mut steps = ScenarioState { cluster, load: Load::default(), tokens, observer };
    steps.start_clients(1).await?;
    for id in 2..=5 {
        steps.add_node(id).await?;
        steps.wait_for_logins().await?;
    }
    steps.wait_for_voters(&[1, 2, 3, 4, 5]).await?;
    summary.add("refused", steps.try_unsafe_removal().await?);
    steps.wait_for_logins().await?;
    summary.add("hand-over", steps.transfer_leadership(4).await?);
    steps.wait_for_logins().await?;
    steps.remove_node(4, &["cluster", "remove", "4"], &[1, 2, 3]).await?;
    steps.wait_for_voters(&[1, 2, 3, 5]).await?;
    steps.remove_node(5, &["cluster", "leave"], &[5]).await?;
    steps.wait_for_voters(&[1, 2, 3]).await?;
    steps.wait_for_logins().await?;
    summary.add("wiped", steps.wipe_bootstrap_node().await?);
    steps.wait_for_voters(&[2, 3, 6]).await?;
    steps.wait_for_logins().await?;
    let stdout = operator::run_ok(steps.cluster, &[2, 3], &["cluster", "snapshot"]).await?;
    ensure!(stdout.lines().count() == 3, "expected snapshots on three nodes: {stdout}");
    steps.load.stop().await?;

    let record = steps.cluster.timeline().record();
    summary.set_outcomes(&record);
    let node_clients = steps.cluster.node_clients().await?;
    invariant::check_all(steps.cluster, &node_clients, rng).await
}

impl ScenarioState<'_> {
    /// Starts clients that log in on the given node.
    async fn start_clients(&mut self, id: u64) -> Result<()> {
        let chunk = self.tokens.split_off(self.tokens.len().saturating_sub(TOKENS_PER_NODE));
        let client = self.cluster.node_client(id).await?;
        for part in chunk.chunks(TOKENS_PER_NODE / 2) {
            self.load.spawn_logins(part.to_vec(), std::slice::from_ref(&client));
        }
        Ok(())
    }

    async fn wait_for_logins(&self) -> Result<()> {
        self.cluster.wait_for_logins(LOGINS_PER_STEP).await
    }

    /// Waits until the members are exactly `expected` and all of them are voters.
    async fn wait_for_voters(&mut self, expected: &[u64]) -> Result<()> {
        let observer = self.cluster.client_for(expected).await?;
        wait::until(&format!("voters {expected:?}"), || async {
            let status = observer.client().cluster_status().await.ok()?;
            let ids_match = status.nodes.iter().map(|node| &node.id).eq(expected);
            (ids_match && status.nodes.iter().all(|node| node.voter && node.reachable)).then_some(())
        })
        .await?;
        self.observer = observer;
        Ok(())
    }

    /// Adds a node. Nodes with even IDs join through the CLI; nodes with odd IDs join through their configuration file.
    async fn add_node(&mut self, id: u64) -> Result<()> {
        let token = operator::join_token(self.cluster, &[1], &["token"]).await?;
        ensure!(token.node == id, "expected a join token for node {id}, got one for node {}", token.node);
        let peer = self.peer_address(1).await?;
        let uses_cli = id.is_multiple_of(2);
        let method = if uses_cli {
            JoinMethod::Command
        } else {
            JoinMethod::Configuration { peer: &peer, token: &token.token }
        };
        let config = operator::provision(self.cluster, id, &method).await?;
        self.cluster.launch(id)?;
        if uses_cli {
            self.join(&config.display().to_string(), &token.token, &[1]).await?;
        }
        self.cluster.wait_ready(&[id]).await?;
        self.start_clients(id).await
    }

    async fn join(&self, config: &str, token: &str, nodes: &[u64]) -> Result<()> {
        let limit = wait::TIMEOUT.as_secs().to_string();
        let arguments = ["cluster", "join", "--config", config, "--token", token, "--wait", &limit];
        operator::run_ok(self.cluster, nodes, &arguments).await.map(drop)
    }

    /// Returns a member's cluster address.
    async fn peer_address(&self, id: u64) -> Result<String> {
        let status = self.observer.client().cluster_status().await?;
        let node = status.nodes.into_iter().find(|node| node.id == id).context("there is no such member")?;
        Ok(node.raft_addr)
    }

    /// Kills two of five nodes and checks that removing a third is rejected because the cluster would lose quorum.
    async fn try_unsafe_removal(&mut self) -> Result<String> {
        let leader = self.cluster.leader(&self.observer).await?;
        let others: Vec<u64> = (1..=5).filter(|id| *id != leader).collect();
        let [first, second, third, ..] = others.as_slice() else { anyhow::bail!("expected five nodes") };
        self.cluster.kill(&[*first, *second]).await?;
        let observer = self.cluster.client_for(&[leader, *third]).await?;
        wait::until("two nodes to be reported unreachable", || async {
            let status = observer.client().cluster_status().await.ok()?;
            (status.nodes.iter().filter(|node| !node.reachable).count() == 2).then_some(())
        })
        .await?;
        let id = third.to_string();
        let stderr =
            operator::run_expecting_error(self.cluster, &[leader, *third], &["cluster", "remove", &id])
                .await?;
        let expected = [
            format!("removing node {third} would lose quorum"),
            format!("{first} and {second} do not respond"),
        ];
        for part in &expected {
            ensure!(stderr.contains(part), "the error does not contain {part:?}: {stderr}");
        }
        ensure!(stderr.contains("tessera cluster replace"), "the error does not say what to do: {stderr}");
        self.cluster.restart(&[*first, *second]).await?;
        self.wait_for_voters(&[1, 2, 3, 4, 5]).await?;
        Ok(stderr.trim().to_owned())
    }

    async fn transfer_leadership(&mut self, to: u64) -> Result<String> {
        let id = to.to_string();
        let stdout =
            operator::run_ok(self.cluster, &[1, 2, 3], &["cluster", "transfer-leadership", &id]).await?;
        let leader = self.cluster.leader(&self.observer).await?;
        ensure!(leader == to, "expected leader {to}, got {leader}");
        Ok(stdout.trim().to_owned())
    }

    /// Runs a command that removes a node and waits for the node to exit.
    async fn remove_node(&mut self, id: u64, arguments: &[&str], nodes: &[u64]) -> Result<()> {
        // Mark the node as down, because it is about to stop responding to its clients.
        self.cluster.timeline().mark_down(id);
        operator::run_ok(self.cluster, nodes, arguments).await?;
        let status = self.cluster.wait_for_exit(id).await?;
        ensure!(status.success(), "the removed node {id} exited with {status}");
        let marker = self.cluster.data_dir(id)?.join("removed");
        ensure!(marker.exists(), "removed node {id} left no marker for `tessera cluster provision`");
        self.cluster.remove_node(id);
        Ok(())
    }

    /// Starts a node that must exit on its own. Retries while the killed process still holds its ports.
    async fn start_expecting_exit(&mut self, id: u64) -> Result<(ExitStatus, String)> {
        let started = Instant::now();
        loop {
            let (status, text) = self.cluster.launch_expecting_exit(id).await?;
            if !text.contains("Address already in use") || started.elapsed() > wait::TIMEOUT {
                return Ok((status, text));
            }
        }
    }

    async fn wipe_bootstrap_node(&mut self) -> Result<String> {
        self.cluster.kill(&[1]).await?;
        fs::remove_dir_all(self.cluster.data_dir(1)?)?;
        let (status, text) = self.start_expecting_exit(1).await?;
        ensure!(
            !status.success() && !text.contains("panicked"),
            "the wiped node exited with {status}:\n{text}"
        );
        ensure!(
            text.contains("tessera cluster replace 1"),
            "the error does not explain how to rejoin:\n{text}"
        );
        ensure!(!text.contains("creating a new cluster"), "the wiped node created a second cluster:\n{text}");
        let new = operator::replace_node(self.cluster, &[2, 3], 1).await?;
        ensure!(new == 6, "expected the replacement to be node 6, got {new}");
        let last = text.lines().rev().find(|line| line.contains("replace 1")).unwrap_or_default();
        Ok(last.to_owned())
    }
}
