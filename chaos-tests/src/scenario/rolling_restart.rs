//! Restarts the nodes one by one with SIGTERM under load. No login may fail.
//!
//! A variant restarts them with a higher format level, so that the cluster temporarily runs two versions.
//!
//! The target for the longest gap is half a second. It is reported but not asserted, because it depends on machine
//! load.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::cluster::Cluster;
use crate::environment::Choices;
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::wait;

const CONNECTIONS: usize = 32;
const TOKENS_EACH: usize = 4;

/// Restarts the leader first, then the others.
pub async fn run() -> Result<Figures> {
    scenario::run("rolling_restart", 3, scenario).await
}

/// Restarts all nodes with a version that has the next format level.
pub async fn run_upgrading() -> Result<Figures> {
    let upgrade = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        let observer = cluster.site_of_all().await?;
        let level = async || anyhow::Ok(observer.client().cluster_status().await?.format_level);
        let old = level().await?.context("the cluster reports no format level")?;
        cluster.upgrade_to(old + 1);
        scenario(cluster, choices, figures).await?;
        wait::until("the new format level", || async {
            (level().await.ok()? == Some(old + 1)).then_some(())
        })
        .await?;
        figures.add("format level", format!("{old}, then {}", old + 1));
        Ok(())
    };
    scenario::run("rolling_upgrade", 3, upgrade).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    let everywhere = cluster.site_of_all().await?;
    let tokens = Token::several("ROLL", CONNECTIONS * TOKENS_EACH, Kind::Hotp, choices);
    load::enrol_all(&sites, &tokens).await?;
    let mut clients = Load::default();
    for own in tokens.chunks(TOKENS_EACH) {
        clients.logins(own.to_vec(), std::slice::from_ref(&everywhere));
    }
    wait::pause(Duration::from_secs(1)).await;
    let leader = cluster.leader(&everywhere).await?;
    let mut order = cluster.ids();
    order.sort_by_key(|id| *id != leader);
    for id in order {
        let role = if cluster.leader(&everywhere).await? == id { "leader" } else { "follower" };
        let begun = cluster.history().now();
        cluster.terminate(id).await?;
        let stopped = cluster.history().now();
        cluster.restart(&[id]).await?;
        wait::pause(Duration::from_secs(1)).await;
        cluster.wait_accepted(1).await?;
        let gap = cluster.history().record().longest_gap(begun);
        figures.add(
            &format!("restart of {role} {id}"),
            format!(
                "stopped within {} ms, longest time without a success {} ms",
                stopped.saturating_sub(begun).as_millis(),
                gap.as_millis()
            ),
        );
    }
    clients.stop().await?;
    let record = cluster.history().record();
    figures.set_outcomes(&record);
    invariant::all_accepted(&record)?;
    invariant::check_history(&record)?;
    let listing = invariant::liveness::check(&sites, "roll", choices).await?;
    let record = cluster.history().record();
    invariant::none("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}
