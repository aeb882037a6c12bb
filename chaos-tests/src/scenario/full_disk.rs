//! Fills the disks of one node or of all nodes. Logins continue, because the Raft log is
//! preallocated, but their audit rows cannot be written. Once there is space, the rows must appear without a restart.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use futures::future::join_all;

use crate::cluster::{Cluster, Disks, Options};
use crate::environment::{self, SeededRng};
use crate::oracle::Token;
use crate::scenario::{self, ScenarioReport};
use crate::snapshot_watch::SnapshotWatch;
use crate::test_client::TestClient;
use crate::{invariant, load, wait};

const WRITE_FAILURES: &str = "tessera_raft_history_failures_total";
const USERS: usize = 12;

/// Limits the load, so that the preallocated part of the Raft log usually lasts.
const LOGIN_PAUSE: Duration = Duration::from_millis(200);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Round {
    Follower,
    Leader,
    All,
    /// The nodes are killed while their disks are full.
    AllThenKill,
    /// A snapshot is requested while the disks are full, and the nodes are killed once they have written it.
    AllThenSnapshot,
}

const ROUNDS_WITH_PEERS: [Round; 2] = [Round::Follower, Round::Leader];
const ROUNDS: [Round; 3] = [Round::All, Round::AllThenKill, Round::AllThenSnapshot];

pub async fn run(nodes: u16) -> Result<ScenarioReport> {
    let options = Options {
        disks: Disks::Small { bytes: 64 << 20 },
        sinks: true,
        faults: vec!["keep-entries 5".to_owned()],
        ..Options::default()
    };
    scenario::run_with("full_disk", nodes, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let client = node_clients.first().context("there are no nodes")?;
    let rounds = ROUNDS_WITH_PEERS.into_iter().filter(|_| node_clients.len() > 1).chain(ROUNDS);
    let cycles = environment::number("TESSERA_DISK_CYCLES", 1);
    for (number, round) in (0..cycles).flat_map(|_| rounds.clone()).enumerate() {
        scenario::report_progress(cluster, &format!("disk full: {round:?}"));
        let users = load::enroll_hotp(&node_clients, &format!("USER{number}-"), USERS, rng).await?;
        let leader = cluster.wait_for_leader().await?;
        let victims = match round {
            Round::Follower => cluster.ids().into_iter().filter(|id| *id != leader).take(1).collect(),
            Round::Leader => vec![leader],
            Round::All | Round::AllThenKill | Round::AllThenSnapshot => cluster.ids(),
        };
        log_in_with_full_disks(cluster, &victims, &node_clients, &users).await?;
        let snapshots = SnapshotWatch::new(cluster, &victims)?;
        if round == Round::AllThenKill {
            cluster.kill(&cluster.running()).await?;
        } else if round == Round::AllThenSnapshot {
            // This fails if nodes have exited; `take` repeats the request.
            let _ = client.client().run(&tessera_client::TakeSnapshot::default()).await;
        }
        victims.iter().try_for_each(|id| cluster.free_disk_space(*id))?;
        restart_exited_nodes(cluster, &node_clients).await?;
        if round == Round::AllThenSnapshot {
            snapshots.take(client).await?;
            cluster.kill(&victims).await?;
            cluster.restart(&victims).await?;
        }
        invariant::audited::check(cluster, &node_clients).await?;
    }
    summary.set_outcomes(&cluster.timeline().record());
    invariant::check_all(cluster, &node_clients, rng).await
}

/// Fills the disks, and logs in until a node has exited or every victim has failed to write audit rows.
async fn log_in_with_full_disks(
    cluster: &mut Cluster,
    victims: &[u64],
    node_clients: &[TestClient],
    users: &[Token],
) -> Result<()> {
    let mut earlier_failures = Vec::new();
    for id in victims {
        earlier_failures.push((*id, cluster.metric(*id, WRITE_FAILURES).await?));
        cluster.fill_disk(*id, true)?;
    }
    let mut counter = 0;
    let mut log_in = async || {
        let logins = users.iter().zip(node_clients.iter().cycle());
        join_all(logins.map(|(user, client)| client.login(user, counter))).await;
        counter += 1;
    };
    wait::until_ok("writes to fail", async || {
        log_in().await;
        wait::pause(LOGIN_PAUSE).await;
        if cluster.stopped()?.is_empty() {
            for (id, earlier) in &earlier_failures {
                // Rows can wait in memory for a minute, but a verification stores them first, and fails with that.
                if let Some(client) = node_clients.iter().find(|client| client.node == Some(*id)) {
                    let _ = client.client().verify_history_with_gaps(cluster.url(*id)?, 1).await;
                }
                ensure!(
                    cluster.metric(*id, WRITE_FAILURES).await? > *earlier,
                    "node {id} reports no failure"
                );
            }
        }
        Ok(())
    })
    .await?;
    log_in().await;
    Ok(())
}

/// Acts as the service manager, since a node exits if its Raft log cannot grow. Returns once every node has applied a
/// new entry, which proves that none is still about to exit.
async fn restart_exited_nodes(cluster: &mut Cluster, node_clients: &[TestClient]) -> Result<()> {
    wait::until_ok("all nodes to apply a write", async || {
        cluster.stopped()?.into_iter().try_for_each(|id| cluster.launch(id))?;
        for client in node_clients {
            client.client().set_config("DefaultOtpLen", "6", None).await?;
            client.tokens().await?;
        }
        Ok(())
    })
    .await?;
    cluster.wait_ready(&cluster.ids()).await
}
