//! Sends each token's next OTP to all three nodes concurrently. Exactly one request must be accepted.

use anyhow::{Result, ensure};
use futures::stream::{self, StreamExt as _};

use crate::cluster::{Cluster, Options};
use crate::environment::SeededRng;
use crate::invariant;
use crate::load;
use crate::oracle::{self, Token, TokenKind};
use crate::scenario::{self, ScenarioReport};
use crate::test_client::TestClient;
use crate::timeline::Outcome;

/// Number of tokens tested concurrently, with three requests each.
const CONCURRENCY: usize = 16;

const TOTP_TOKENS: usize = 50;

pub async fn run(hotp_tokens: usize) -> Result<ScenarioReport> {
    let options = Options { wan_timing: true, ..Options::default() };
    scenario::run_with("concurrent_replay", 3, &options, async |cluster, rng, summary| {
        scenario(cluster, rng, summary, hotp_tokens).await
    })
    .await
}

async fn scenario(
    cluster: &mut Cluster,
    rng: &mut SeededRng,
    summary: &mut ScenarioReport,
    hotp_tokens: usize,
) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let hotp = Token::generate_batch("HOTP", hotp_tokens, TokenKind::Hotp, rng);
    let totp = Token::generate_batch("TOTP", TOTP_TOKENS, TokenKind::Totp, rng);
    let tokens = hotp_tokens + TOTP_TOKENS;
    let started = cluster.timeline().now();
    load::enroll_all(&node_clients, &hotp).await?;
    load::enroll_all(&node_clients, &totp).await?;
    summary.add(
        &format!("enrollment of {tokens} tokens"),
        format!("{} ms", (cluster.timeline().now() - started).as_millis()),
    );

    let started = cluster.timeline().now();
    let counter = rng.between(0, 9);
    check_accepted_once(&node_clients, &hotp, |_| counter).await?;
    summary.add(
        &format!("{} logins", 3 * hotp_tokens),
        format!("{} ms", (cluster.timeline().now() - started).as_millis()),
    );
    check_accepted_once(&node_clients, &totp, |_| oracle::time_step()).await?;

    let record = cluster.timeline().record();
    summary.set_outcomes(&record);
    invariant::check_timeline(&record)?;
    ensure!(
        record.count(&Outcome::Accepted) == tokens,
        "expected {tokens} accepted logins, got {}",
        record.count(&Outcome::Accepted)
    );
    ensure!(
        record.count(&Outcome::Rejected) == 2 * tokens,
        "expected {} rejected logins, got {}",
        2 * tokens,
        record.count(&Outcome::Rejected)
    );

    // Replay the OTPs sequentially, round-robin across the nodes.
    for (token, client) in hotp.iter().take(100).zip(node_clients.iter().cycle()) {
        let outcome = client.login(token, counter).await;
        ensure!(outcome == Outcome::Rejected, "the replay of {} returned {outcome:?}", token.serial);
    }
    invariant::audited::check(cluster, &node_clients).await?;
    let listing = invariant::liveness::check(&node_clients, "simultaneous", rng).await?;
    let mut record = cluster.timeline().record();
    record.attempts.retain(|attempt| !attempt.serial.starts_with("TOTP"));
    invariant::ensure_no_violations("no_replay", &invariant::no_replay::violations(&record))?;
    invariant::ensure_no_violations("nothing_lost", &invariant::nothing_lost::violations(&record, &listing))
}

/// Sends one OTP per token to all nodes and checks that it is accepted exactly once.
async fn check_accepted_once(
    node_clients: &[TestClient],
    tokens: &[Token],
    counter: impl Fn(&Token) -> u64,
) -> Result<()> {
    let counter = &counter;
    let outcomes: Vec<(&Token, Vec<Outcome>)> =
        stream::iter(tokens)
            .map(|token| async move {
                (token, load::login_on_all_nodes(node_clients, token, counter(token)).await)
            })
            .buffer_unordered(CONCURRENCY)
            .collect()
            .await;
    for (token, outcomes) in &outcomes {
        let accepted = outcomes.iter().filter(|outcome| **outcome == Outcome::Accepted).count();
        ensure!(
            accepted == 1,
            "{} of 3 requests with the same OTP for {} were accepted: {outcomes:?}",
            accepted,
            token.serial
        );
    }
    Ok(())
}
