//! One of the leader's replication tasks panics while the rest of the process keeps running.
//!
//! The node must exit with an error so that its supervisor restarts it. Otherwise it would report ready and return 503
//! for every login.

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::Choices;
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};

/// The switches of `raft/src/fault.rs`.
const PANICS: [&str; 4] = ["panic-in-batch", "panic-in-append", "panic-in-write", "panic-in-apply"];

/// Runs one round under load for each panic location.
pub async fn run() -> Result<Figures> {
    scenario::run("panicked", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    for (round, panic) in PANICS.into_iter().enumerate() {
        let users = Token::several(&format!("PANIC-{round}-"), 4, Kind::Hotp, choices);
        load::enrol_all(&sites, &users).await?;
        let leader = cluster.wait_leader().await?;
        let mut clients = Load::default();
        clients.logins(users, &sites);
        let begun = cluster.history().now();
        cluster.history().down(leader);
        cluster.set_fault(leader, panic)?;
        let status = cluster.ended(leader).await.context(panic)?;
        ensure!(!status.success(), "node {leader} ended with {status} after {panic}");
        let took = cluster.history().now().saturating_sub(begun);
        figures.add(&format!("time from {panic} to exit"), format!("{} ms", took.as_millis()));
        clients.stop().await?;
        cluster.clear_fault(leader, panic)?;
        cluster.restart(&[leader]).await?;
    }
    let listing = invariant::liveness::check(&sites, "after", choices).await?;
    invariant::equal_digests::check(&sites, 3).await?;
    let record = cluster.history().record();
    invariant::none("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))?;
    invariant::check_history(&record)
}
