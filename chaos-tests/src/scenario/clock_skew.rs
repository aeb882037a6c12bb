//! Steps the nodes' wall clocks, including the leader's, by seconds, hours and days during TOTP logins.
//!
//! A single wrong clock must have no effect, even on the leader or at startup. If all clocks are wrong, cluster time is
//! wrong too, but it recovers soon after the clocks are corrected.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::http;
use crate::invariant;
use crate::load;
use crate::oracle::{self, Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::Outcome;
use crate::wait;

const SECOND: i64 = 1_000;
const HOUR: i64 = 3_600 * SECOND;
const DAY: i64 = 24 * HOUR;

/// Long enough for each node's samples of the other nodes' clocks to expire.
const SETTLE_TIME: Duration = Duration::from_millis(1_500);

/// Shifts each node's clock in turn, then all clocks at once.
pub async fn run() -> Result<ScenarioReport> {
    scenario::run("clock_skew", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let cluster_client = cluster.cluster_client().await?;
    let tokens = Token::generate_batch("CLOCK", 320, TokenKind::Totp, rng);
    load::enroll_all(&node_clients, &tokens).await?;
    let mut users = TotpTokenPool { tokens: tokens.into_iter() };

    // Fail over to a new leader whose clock is either still skewed or has only just been corrected.
    let leader = cluster.leader(&cluster_client).await?;
    let successor = cluster.ids().into_iter().find(|id| *id != leader).context("there is no follower")?;
    step_clock(cluster, successor, DAY)?;
    cluster.kill(&[leader]).await?;
    wait::until("another leader", || async { cluster.current_leader().await.filter(|now| *now != leader) })
        .await?;
    cluster.restart(&[leader]).await?;
    users.log_in(&node_clients, "after the leader was killed").await?;

    // Restart all nodes, so that none remembers the cluster time.
    let all = cluster.ids();
    cluster.kill(&all).await?;
    cluster.restart(&all).await?;
    users.log_in(&node_clients, "after restarting with one skewed clock").await?;
    cluster.clear_fault(successor, "clock-step-ms")?;
    wait::pause(SETTLE_TIME).await;

    // This must run right after the restart: a node never moves cluster time backwards in its first minute of uptime.
    for node in cluster.ids() {
        for step in [90 * SECOND, 5 * HOUR, DAY, -DAY] {
            scenario::report_progress(cluster, &format!("stepping the clock of node {node} by {step} ms"));
            step_clock(cluster, node, step)?;
            users.log_in(&node_clients, "right after the clock step").await?;
            wait::pause(SETTLE_TIME).await;
            users.log_in(&node_clients, "with a skewed clock").await?;
        }
        cluster.clear_fault(node, "clock-step-ms")?;
        users.log_in(&node_clients, "after the clock was corrected").await?;
    }
    wait::pause(SETTLE_TIME).await;
    users.log_in(&node_clients, "before skewing all clocks").await?;
    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::check_timeline(&record)?;

    for node in cluster.ids() {
        step_clock(cluster, node, DAY)?;
    }
    wait::until("cluster time to follow the skewed clocks", || {
        users.outcome(&node_clients, Outcome::Rejected)
    })
    .await?;
    for node in cluster.ids() {
        cluster.clear_fault(node, "clock-step-ms")?;
    }
    let started = cluster.timeline().now();
    wait::until("valid OTPs to be accepted again", || users.outcome(&node_clients, Outcome::Accepted))
        .await?;
    let elapsed = cluster.timeline().now().saturating_sub(started);
    summary.add("recovery time after all clocks were a day ahead", format!("{:.1} s", elapsed.as_secs_f64()));
    wait::pause(SETTLE_TIME).await;
    users.log_in(&node_clients, "after correcting all clocks").await
}

/// Restarts all nodes a day later. One of the first two nodes to start has a clock that is an hour behind.
pub async fn cold_start() -> Result<ScenarioReport> {
    const STEPS_PER_DAY: u64 = 2880;
    scenario::run("cold_start", 3, async |cluster, rng, _| {
        let node_clients = cluster.node_clients().await?;
        let tokens = Token::generate_batch("COLD", node_clients.len(), TokenKind::Totp, rng);
        load::enroll_all(&node_clients, &tokens).await?;
        cluster.kill(&[1, 2, 3]).await?;
        for (node, step) in [(1, DAY - HOUR), (2, DAY), (3, DAY)] {
            step_clock(cluster, node, step)?;
        }
        cluster.launch(1)?;
        cluster.launch(2)?;
        let url = cluster.url(1)?.to_owned();
        wait::until("the first two nodes to elect a leader", || async {
            let answer = http::request(&url, "/readyz", None).await.ok()?;
            (answer.status == 200 || String::from_utf8_lossy(&answer.body).contains("time is not known"))
                .then_some(())
        })
        .await?;
        cluster.launch(3)?;
        cluster.wait_ready(&[3, 2, 1]).await?;
        wait::pause(SETTLE_TIME).await;
        for (client, token) in node_clients.iter().zip(&tokens) {
            let outcome = client.login(token, oracle::time_step() + STEPS_PER_DAY).await;
            ensure!(
                outcome == Outcome::Accepted,
                "node {:?} returned {outcome:?} for a valid OTP",
                client.node
            );
        }
        Ok(())
    })
    .await
}

fn step_clock(cluster: &mut Cluster, node: u64, step_ms: i64) -> Result<()> {
    cluster.set_fault(node, &format!("clock-step-ms {step_ms}"))
}

/// A pool of TOTP tokens. Each is used only once, because a second login would have to wait for the next time step.
struct TotpTokenPool {
    tokens: std::vec::IntoIter<Token>,
}

impl TotpTokenPool {
    /// Logs in once on every node.
    async fn log_in(&mut self, node_clients: &[TestClient], when: &str) -> Result<()> {
        for client in node_clients {
            let token = self.tokens.next().context("ran out of test tokens")?;
            let outcome = client.login(&token, oracle::time_step()).await;
            ensure!(
                outcome == Outcome::Accepted,
                "{when}: a valid OTP got {outcome:?} on node {:?}",
                client.node
            );
        }
        Ok(())
    }

    /// Returns `Some` if a login has the expected outcome on every node.
    fn outcome(
        &mut self,
        node_clients: &[TestClient],
        expected: Outcome,
    ) -> impl Future<Output = Option<()>> + use<> {
        let logins: Vec<(TestClient, Option<Token>)> =
            node_clients.iter().map(|client| (client.clone(), self.tokens.next())).collect();
        async move {
            for (client, token) in logins {
                if client.login(&token?, oracle::time_step()).await != expected {
                    wait::pause(Duration::from_secs(2)).await;
                    return None;
                }
            }
            Some(())
        }
    }
}
