//! Measurements for `docs/reliability.md`: login downtime when the leader is killed or stopped, and during a rolling
//! restart.
//!
//! Sixteen clients that can fail over to any node log in continuously with fresh OTPs. The usual invariants are
//! checked.

use std::time::Duration;

use anyhow::Result;

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::history::{Outcome, Record};
use crate::invariant::{self, no_wrong_no};
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::site::Site;
use crate::wait;

const CLIENTS: usize = 16;
const TOKENS_EACH: usize = 8;

/// How long to observe after the leader stops. Any longer gap would be a bug.
const WATCHED: Duration = Duration::from_millis(2_500);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Leaving {
    /// SIGKILL.
    Killed,
    /// SIGTERM: the leader transfers leadership first.
    Asked,
}

/// Measures downtime after killing the leader.
pub async fn failover(times: usize) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        leaders_leave(cluster, choices, figures, Leaving::Killed, times).await
    };
    scenario::run_with("failover", 3, &options(), body).await
}

/// Measures downtime after stopping the leader gracefully.
pub async fn handover(times: usize) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        leaders_leave(cluster, choices, figures, Leaving::Asked, times).await
    };
    scenario::run_with("handover", 3, &options(), body).await
}

/// Measures downtime during rolling restarts.
pub async fn rolling_restart(times: usize) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        let (clients, sites) = busy(cluster, choices).await?;
        let mut gaps = Vec::new();
        for _ in 0..times {
            for id in cluster.ids() {
                let asked_at = cluster.history().now();
                cluster.terminate(id).await?;
                cluster.restart(&[id]).await?;
                wait::pause(Duration::from_secs(1)).await;
                gaps.push(cluster.history().record().longest_gap(asked_at));
            }
        }
        clients.stop().await?;
        add_gaps(figures, "longest time without a success around each restart", gaps);
        finish(cluster, &sites, choices, figures).await
    };
    scenario::run_with("rolling_restart", 3, &options(), body).await
}

/// Measurements use the default configuration.
fn options() -> Options {
    Options { default_commit_timeout: true, ..Options::default() }
}

pub(super) async fn busy(cluster: &Cluster, choices: &mut Choices) -> Result<(Load, Vec<Site>)> {
    let sites = cluster.sites().await?;
    let everywhere = cluster.site_of_all().await?;
    let tokens = Token::several("BUSY", CLIENTS * TOKENS_EACH, Kind::Hotp, choices);
    load::enrol_all(&sites, &tokens).await?;
    let mut clients = Load::default();
    for own in tokens.chunks(TOKENS_EACH) {
        clients.logins(own.to_vec(), std::slice::from_ref(&everywhere));
    }
    Ok((clients, sites))
}

async fn leaders_leave(
    cluster: &mut Cluster,
    choices: &mut Choices,
    figures: &mut Figures,
    leaving: Leaving,
    times: usize,
) -> Result<()> {
    let (clients, sites) = busy(cluster, choices).await?;
    let everywhere = cluster.site_of_all().await?;
    let mut gaps = Vec::new();
    for time in 1..=times {
        wait::pause(Duration::from_millis(choices.between(700, 1_200))).await;
        let leader = cluster.leader(&everywhere).await?;
        let gone_at = cluster.history().now();
        match leaving {
            Leaving::Killed => cluster.kill(&[leader]).await?,
            Leaving::Asked => cluster.terminate(leader).await?,
        }
        let history = cluster.history().clone();
        let accepted = || async { history.accepted_since(gone_at).then_some(()) };
        wait::until("a success after the leader has gone", accepted).await?;
        let watched = cluster.history().now().saturating_sub(gone_at);
        wait::pause(WATCHED.saturating_sub(watched)).await;
        let gap = history.record().longest_gap(gone_at);
        scenario::progress(cluster, &format!("{time} of {times}: {} ms without a success", gap.as_millis()));
        gaps.push(gap);
        cluster.restart(&[leader]).await?;
    }
    clients.stop().await?;
    add_gaps(figures, "longest time without a success after each stop", gaps);
    finish(cluster, &sites, choices, figures).await
}

fn add_gaps(figures: &mut Figures, name: &str, mut gaps: Vec<Duration>) {
    gaps.sort_unstable();
    let at = |part: usize| gaps.get((gaps.len() * part / 100).min(gaps.len().saturating_sub(1)));
    let ms = |gap: Option<&Duration>| gap.map_or(0, Duration::as_millis);
    figures.add("times", gaps.len());
    figures.add(
        name,
        format!(
            "min {} ms, median {} ms, p90 {} ms, max {} ms",
            ms(gaps.first()),
            ms(at(50)),
            ms(at(90)),
            ms(gaps.last())
        ),
    );
}

pub(super) async fn finish(
    cluster: &Cluster,
    sites: &[Site],
    choices: &mut Choices,
    figures: &mut Figures,
) -> Result<()> {
    let record = cluster.history().record();
    figures.set_outcomes(&record);
    figures.add("correct OTPs refused", no_wrong_no::violations(&record).len());
    figures.add("requests with no definite result", without_verdict(&record));
    let listing = invariant::liveness::check(sites, "measured", choices).await?;
    let record = cluster.history().record();
    invariant::check_history(&record)?;
    invariant::none("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}

/// Counts logins by failover clients that were neither accepted nor rejected.
fn without_verdict(record: &Record) -> usize {
    let attempts = record.attempts.iter().filter(|attempt| attempt.node.is_none());
    attempts.filter(|attempt| !matches!(attempt.outcome, Outcome::Accepted | Outcome::Refused)).count()
}
