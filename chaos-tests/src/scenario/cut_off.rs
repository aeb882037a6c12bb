//! Partitions the leader from all nodes, in one direction only, or from half of the nodes.
//!
//! The majority must resume serving, the old leader must return no wrong results, and all nodes must agree afterwards.
//!
//! The worst case is a leader that cannot receive: its heartbeats prevent an election until its connections break.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::fault::{Fault, Wounds};
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::wait;

const CUTS: [Fault; 4] = [Fault::LeaderAlone, Fault::LeaderUnheard, Fault::LeaderDeaf, Fault::Bridge];

/// Logins that must be accepted during each cut.
const LOGINS_EACH: usize = 30;

pub async fn run(options: &Options) -> Result<Figures> {
    scenario::run_with("cut_off", 3, options, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    let tokens = Token::several("CUT", 48, Kind::Hotp, choices);
    load::enrol_all(&sites, &tokens).await?;
    let mut clients = Load::default();
    for (own, site) in tokens.chunks(8).zip(sites.iter().cycle()) {
        clients.logins(own.to_vec(), std::slice::from_ref(site));
    }
    for cut in CUTS {
        let leader = cluster.wait_leader().await?;
        let mut wounds = Wounds::default();
        cut.begin(cluster, choices, &mut wounds).await?;
        let begun = cluster.history().now();
        let history = cluster.history().clone();
        let served = || async { history.accepted_elsewhere_since(begun, leader).then_some(()) };
        wait::until("a login on a node other than the old leader", served)
            .await
            .with_context(|| format!("fault: {}", cut.name()))?;
        let took = cluster.history().now().saturating_sub(begun);
        figures
            .add(&format!("{}: first login elsewhere after", cut.name()), format!("{} ms", took.as_millis()));
        wait::pause(Duration::from_secs(1)).await;
        cluster.wait_accepted(LOGINS_EACH).await?;
        wounds.heal(cluster).await?;
    }
    clients.stop().await?;
    let record = cluster.history().record();
    figures.set_outcomes(&record);
    let listing = invariant::liveness::check(&sites, "cut", choices).await?;
    let record = cluster.history().record();
    invariant::check_history(&record)?;
    invariant::none("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}
