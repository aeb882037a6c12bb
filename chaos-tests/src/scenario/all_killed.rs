//! Kills all three nodes simultaneously under load and restarts them, three times in a row. Every acknowledged
//! enrollment, counter update and fail counter update must survive.

use std::time::Duration;

use anyhow::Result;
use futures::stream::{self, StreamExt as _};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{self, Load};
use crate::oracle::{Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::{Outcome, Record};
use crate::wait;

const ROUNDS: usize = 3;

/// Number of requests that must complete before the nodes are killed.
const REQUESTS_BEFORE_KILL: usize = 300;

/// Number of logins that must be accepted before the nodes are killed.
const LOGINS_BEFORE_KILL: usize = 60;

pub async fn run() -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, sinks: true, ..Options::default() };
    scenario::run_with("all_killed", 3, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    for round in 1..=ROUNDS {
        let users = Token::generate_batch(&format!("USER{round}-"), 96, TokenKind::Hotp, rng);
        let guess_targets = Token::generate_batch(&format!("GUESSED{round}-"), 12, TokenKind::Hotp, rng);
        load::enroll_all(&node_clients, &users).await?;
        load::enroll_all(&node_clients, &guess_targets).await?;
        let mut clients = Load::default();
        for chunk in users.chunks(8) {
            clients.spawn_logins(chunk.to_vec(), &node_clients);
        }
        for chunk in guess_targets.chunks(3) {
            clients.spawn_wrong_otp_logins(chunk.to_vec(), &node_clients);
        }
        for admin in 0..6 {
            clients.spawn_enrollments(&format!("NEW{round}-{admin}-"), rng.next_u64(), &node_clients);
        }
        cluster.wait_for_logins(LOGINS_BEFORE_KILL).await?;
        wait::until("requests to be answered", || async {
            (clients.completed() >= REQUESTS_BEFORE_KILL).then_some(())
        })
        .await?;
        wait::pause(Duration::from_millis(rng.between(0, 500))).await;
        cluster.kill(&cluster.ids()).await?;
        clients.stop().await?;
        let before = cluster.timeline().record();
        cluster.restart(&cluster.ids()).await?;
        check_after_restart(cluster, &node_clients, &users, &before, round, rng).await?;
    }
    let record = cluster.timeline().record();
    summary.add("rounds", ROUNDS);
    summary.add("acknowledged enrollments", record.enrollments.iter().filter(|one| one.acknowledged).count());
    summary.add(
        "enrollments with unknown outcome",
        record.enrollments.iter().filter(|one| !one.acknowledged).count(),
    );
    summary.set_outcomes(&record);
    invariant::audited::check(cluster, &node_clients).await
}

async fn check_after_restart(
    cluster: &Cluster,
    node_clients: &[TestClient],
    users: &[Token],
    before: &Record,
    round: usize,
    rng: &mut SeededRng,
) -> Result<()> {
    let listing = invariant::liveness::check(node_clients, &format!("round-{round}"), rng).await?;
    let record = cluster.timeline().record();
    invariant::ensure_no_violations("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))?;
    // Replay each user's last accepted OTP.
    let last_otps = users.iter().filter_map(|token| {
        let accepted =
            before.attempts_of(&token.serial).filter(|attempt| attempt.outcome == Outcome::Accepted);
        Some((token, accepted.filter_map(crate::timeline::Attempt::counter).max()?))
    });
    let replays: Vec<_> = last_otps.zip(node_clients.iter().cycle()).collect();
    stream::iter(replays)
        .for_each_concurrent(16, |((token, counter), client)| async move {
            client.login(token, counter).await;
        })
        .await;
    invariant::check_timeline(&cluster.timeline().record())
}
