//! The leader dies with an entry that it has sent and not yet written, and the others die with it.
//!
//! When all start again it must not lead on as if there had been no such entry: the nodes would have different ones at
//! the same place.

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

/// The entry that meets the slow disk may be one of the leader's own jobs, and not the login.
const ROUNDS_MAX: usize = 12;
/// For a node to notice its switch, and for a login to reach the others. Twice this is less than an election timeout.
const MOMENT: Duration = Duration::from_millis(400);

/// Rounds, until the others have carried out a login that the leader never wrote.
///
/// # Errors
/// If that never happens, the leader answers without its disk, or the nodes differ afterwards.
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
        ensure!(outcome != Outcome::Accepted, "the leader has answered before its own disk had the entry");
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
