//! A part of the leader's replication panics, while the rest of its process lives on.
//!
//! The node must end with an error, so that its supervisor starts it again. If it stayed, it would say that it is ready and
//! answer every login with 503.

use anyhow::{Context as _, Result, ensure};

use crate::cluster::Cluster;
use crate::environment::Choices;
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};

/// The switches of `raft/src/fault.rs`.
const PANICS: [&str; 4] = ["panic-in-batch", "panic-in-append", "panic-in-write", "panic-in-apply"];

/// One round for each place of a panic, during logins.
///
/// # Errors
/// If a node goes on after its panic, or something is lost.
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
        figures.add(&format!("from {panic} to the end of the node"), format!("{} ms", took.as_millis()));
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
