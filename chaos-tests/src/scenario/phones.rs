//! Users confirm push logins while leaders are killed.
//!
//! Each confirmation, and the request that completes the login, is sent to all nodes concurrently. A confirmation must
//! allow only one login, and unconfirmed logins must fail.

use anyhow::Result;

use super::leader_killed::{Fault, break_leaders};
use crate::cluster::Cluster;
use crate::environment::Choices;
use crate::history::Sent;
use crate::invariant;
use crate::load::Load;
use crate::phone;
use crate::scenario::{self, Figures};

/// How many leaders are killed.
const KILLS: usize = 4;
const PEOPLE: usize = 8;
/// Logins that must be accepted before each kill.
const LOGINS_BETWEEN: usize = 5;

pub async fn run() -> Result<Figures> {
    scenario::run("phones", 3, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    let sites = cluster.sites().await?;
    let observer = cluster.site_of_all().await?;
    let phones = phone::several(&observer, PEOPLE).await?;
    let mut clients = Load::default();
    for phone in phones {
        clients.confirmed_logins(phone, &sites);
    }
    break_leaders(cluster, choices, Fault::Killed, KILLS, LOGINS_BETWEEN).await?;
    clients.stop().await?;

    let record = cluster.history().record();
    figures.add("leaders killed", KILLS);
    figures.set_outcomes(&record);
    // Replay every transaction after all restarts.
    let mut sent: Vec<(&str, Sent)> =
        record.attempts.iter().map(|attempt| (attempt.serial.as_str(), attempt.sent)).collect();
    sent.dedup();
    for ((login, sent), site) in sent.into_iter().zip(sites.iter().cycle()) {
        site.go_on(login, sent).await;
    }
    invariant::none("no_replay", &invariant::no_replay::violations(&cluster.history().record()))
}
