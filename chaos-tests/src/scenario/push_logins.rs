//! Users confirm push logins while leaders are killed.
//!
//! Each confirmation, and the request that completes the login, is sent to all nodes concurrently. A confirmation must
//! allow only one login, and unconfirmed logins must fail.

use anyhow::Result;
use futures::{StreamExt as _, stream};

use super::leader_killed::{Fault, disrupt_leaders};
use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::invariant;
use crate::load::{Load, REPLAY_CONCURRENCY};
use crate::push_app;
use crate::scenario::{self, ScenarioReport};
use crate::timeline::SentOtp;

/// Number of times to kill the leader.
const KILL_COUNT: usize = 4;
const PHONE_COUNT: usize = 8;
/// Number of logins that must be accepted before each kill.
const LOGINS_PER_ROUND: usize = 5;

pub async fn run() -> Result<ScenarioReport> {
    scenario::run("push_logins", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, rng: &mut SeededRng, summary: &mut ScenarioReport) -> Result<()> {
    let node_clients = cluster.node_clients().await?;
    let observer = cluster.cluster_client().await?;
    let phones = push_app::enroll_phones(&observer, PHONE_COUNT).await?;
    let mut clients = Load::default();
    for phone in phones {
        clients.spawn_push_logins(phone, &node_clients);
    }
    disrupt_leaders(cluster, rng, Fault::Killed, KILL_COUNT, LOGINS_PER_ROUND).await?;
    clients.stop().await?;

    let record = cluster.timeline().record();
    summary.add("leaders killed", KILL_COUNT);
    summary.set_outcomes(&record);
    // Replay every transaction after all restarts.
    let mut sent: Vec<(&str, SentOtp)> =
        record.attempts.iter().map(|attempt| (attempt.serial.as_str(), attempt.sent)).collect();
    sent.dedup();
    stream::iter(sent.into_iter().zip(node_clients.iter().cycle()))
        .for_each_concurrent(REPLAY_CONCURRENCY, |((login, sent), client)| async move {
            client.finish_push_login(login, sent).await;
        })
        .await;
    invariant::ensure_no_violations(
        "no_replay",
        &invariant::no_replay::violations(&cluster.timeline().record()),
    )
}
