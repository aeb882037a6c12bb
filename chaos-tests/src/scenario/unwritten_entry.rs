//! Kills all nodes after the leader has replicated an entry but before it has written the entry itself.
//!
//! After the restart, the leader must not continue as if the entry never existed, or the nodes would have different
//! entries at the same log index.

use std::time::Duration;

use anyhow::{Result, bail, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load;
use crate::oracle::{Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::timeline::Outcome;
use crate::wait;

/// Maximum number of rounds. Several may be needed, because the delayed entry may belong to a background job instead of
/// the login.
const ROUNDS_MAX: usize = 12;
/// Time for a node to notice a fault switch, or for a login to replicate. Less than half the election timeout.
const SETTLE_TIME: Duration = Duration::from_millis(400);

/// Repeats the scenario until the followers have applied a login that the leader never wrote to its own log.
pub async fn run() -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("unwritten_entry", 3, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    for round in 1..=ROUNDS_MAX {
        let token = Token::new(format!("AHEAD-{round}"), TokenKind::Hotp, rng);
        load::enroll_all(&node_clients, std::slice::from_ref(&token)).await?;
        let leader = cluster.wait_for_leader().await?;
        let client = cluster.client_for(&[leader]).await?;
        cluster.set_fault(leader, "sync-delay-ms 60000")?;
        wait::pause(SETTLE_TIME).await;
        let (outcome, killed) = tokio::join!(client.login(&token, 0), async {
            wait::pause(SETTLE_TIME).await;
            cluster.kill(&cluster.ids()).await
        });
        killed?;
        ensure!(
            outcome != Outcome::Accepted,
            "the leader responded before writing the entry to its own disk"
        );
        cluster.clear_fault(leader, "sync-delay-ms")?;
        cluster.restart(&cluster.ids()).await?;
        invariant::liveness::check(&node_clients, &format!("round-{round}"), rng).await?;
        if client.login(&token, 0).await == Outcome::Rejected {
            summary.add("rounds", round);
            invariant::audited::check(cluster, &node_clients).await?;
            invariant::equal_digests::check(&node_clients, 3).await?;
            return invariant::check_timeline(&cluster.timeline().record());
        }
    }
    bail!("no login was replicated to the followers before the leader wrote it to disk")
}
