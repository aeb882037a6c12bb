//! All three nodes are killed at the same instant under load and restarted, three times: no acknowledged enrollment,
//! counter or fail counter is lost.

use std::time::Duration;

use anyhow::Result;
use futures::stream::{self, StreamExt as _};

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::history::{Outcome, Record};
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::site::Site;
use crate::wait;

const ROUNDS: usize = 3;

/// Requests that must have been answered before the kill.
const REQUESTS_BEFORE_KILL: usize = 300;

/// Logins that must have been accepted before the kill.
const LOGINS_BEFORE_KILL: usize = 60;

pub async fn run() -> Result<Figures> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("all_killed", 3, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    for round in 1..=ROUNDS {
        let users = Token::several(&format!("USER{round}-"), 96, Kind::Hotp, choices);
        let guessed = Token::several(&format!("GUESSED{round}-"), 12, Kind::Hotp, choices);
        load::enrol_all(&sites, &users).await?;
        load::enrol_all(&sites, &guessed).await?;
        let mut clients = Load::default();
        for own in users.chunks(8) {
            clients.logins(own.to_vec(), &sites);
        }
        for own in guessed.chunks(3) {
            clients.guesses(own.to_vec(), &sites);
        }
        for admin in 0..6 {
            clients.enrolments(&format!("NEW{round}-{admin}-"), choices.bits(), &sites);
        }
        cluster.wait_accepted(LOGINS_BEFORE_KILL).await?;
        wait::until("requests to be answered", || async {
            (clients.done() >= REQUESTS_BEFORE_KILL).then_some(())
        })
        .await?;
        wait::pause(Duration::from_millis(choices.between(0, 500))).await;
        cluster.kill(&cluster.ids()).await?;
        clients.stop().await?;
        let before = cluster.history().record();
        cluster.restart(&cluster.ids()).await?;
        check_after(cluster, &sites, &users, &before, round, choices).await?;
    }
    let record = cluster.history().record();
    figures.add("rounds", ROUNDS);
    figures.add("acknowledged enrollments", record.enrolments.iter().filter(|one| one.acknowledged).count());
    figures.add(
        "enrollments of unknown outcome",
        record.enrolments.iter().filter(|one| !one.acknowledged).count(),
    );
    figures.set_outcomes(&record);
    Ok(())
}

async fn check_after(
    cluster: &Cluster,
    sites: &[Site],
    users: &[Token],
    before: &Record,
    round: usize,
    choices: &mut Choices,
) -> Result<()> {
    let listing = invariant::liveness::check(sites, &format!("round-{round}"), choices).await?;
    let record = cluster.history().record();
    invariant::none("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))?;
    // Send the last accepted OTP of every user again.
    let last = users.iter().filter_map(|token| {
        let accepted = before.attempts_of(&token.serial).filter(|one| one.outcome == Outcome::Accepted);
        Some((token, accepted.filter_map(crate::history::Attempt::counter).max()?))
    });
    let replays: Vec<_> = last.zip(sites.iter().cycle()).collect();
    stream::iter(replays)
        .for_each_concurrent(16, |((token, counter), site)| async move {
            site.login(token, counter).await;
        })
        .await;
    invariant::check_history(&cluster.history().record())
}
