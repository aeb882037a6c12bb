//! Kills all nodes after the leader has replicated an entry but before it has written the entry itself.
//!
//! After the restart, the leader must not continue as if the entry never existed, or the nodes would have different
//! entries at the same log index.

use std::time::Duration;

use anyhow::{Result, bail, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::history::Outcome;
use crate::invariant;
use crate::load;
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::wait;

/// Retries are needed because the delayed entry may belong to a background job instead of the login.
const ROUNDS_MAX: usize = 12;
/// Time for a node to notice a fault switch, or for a login to replicate. Less than half the election timeout.
const MOMENT: Duration = Duration::from_millis(400);

/// Repeats until the followers have applied a login that the leader never wrote.
pub async fn run() -> Result<Figures> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("sent_ahead", 3, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    for round in 1..=ROUNDS_MAX {
        let token = Token::new(format!("AHEAD-{round}"), Kind::Hotp, choices);
        load::enrol_all(&sites, std::slice::from_ref(&token)).await?;
        let leader = cluster.wait_leader().await?;
        let site = cluster.site_of(&[leader]).await?;
        cluster.set_fault(leader, "sync-delay-ms 60000")?;
        wait::pause(MOMENT).await;
        let (outcome, killed) = tokio::join!(site.login(&token, 0), async {
            wait::pause(MOMENT).await;
            cluster.kill(&cluster.ids()).await
        });
        killed?;
        ensure!(outcome != Outcome::Accepted, "the leader responded before writing the entry to its own disk");
        cluster.clear_fault(leader, "sync-delay-ms")?;
        cluster.restart(&cluster.ids()).await?;
        invariant::liveness::check(&sites, &format!("round-{round}"), choices).await?;
        if site.login(&token, 0).await == Outcome::Refused {
            figures.add("rounds", round);
            invariant::equal_digests::check(&sites, 3).await?;
            return invariant::check_history(&cluster.history().record());
        }
    }
    bail!("no login reached the others before the leader had written it")
}
