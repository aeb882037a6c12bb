//! Short stalls of the disks and pauses of the whole host, with the default timing. Neither is a reason for an election.

use std::time::Duration;

use anyhow::{Result, ensure};

use super::measure;
use crate::cluster::Cluster;
use crate::load::{self, Load};
use crate::scenario::{self, ScenarioReport};
use crate::{invariant, wait};

const ROUNDS: usize = 8;
const STALL: Duration = Duration::from_secs(1);
const PAUSE: Duration = Duration::from_millis(800);

#[derive(Clone, Copy, Debug)]
pub enum Hiccup {
    /// Each disk stalls for a third of the time. In every other round, all stall together.
    StallingDisks,
    PausedHost,
}

pub async fn run(hiccup: Hiccup) -> Result<ScenarioReport> {
    scenario::run("hiccups", 3, async |cluster, rng, summary| {
        let node_clients = cluster.node_clients().await?;
        let tokens = load::enroll_hotp(&node_clients, "HIC", 6, rng).await?;
        let before = term(cluster).await?;
        let mut clients = Load::default();
        for chunk in tokens.chunks(2) {
            clients.spawn_logins(chunk.to_vec(), &node_clients);
        }
        for round in 0..ROUNDS {
            let ids = cluster.ids();
            match hiccup {
                Hiccup::StallingDisks if round.is_multiple_of(2) => {
                    for id in ids {
                        stall(cluster, &[id]).await?;
                    }
                }
                Hiccup::StallingDisks => {
                    stall(cluster, &ids).await?;
                    wait::pause(STALL * 2).await;
                }
                Hiccup::PausedHost => {
                    ids.iter().try_for_each(|id| cluster.freeze(*id))?;
                    wait::pause(PAUSE).await;
                    ids.iter().try_for_each(|id| cluster.thaw(*id))?;
                    wait::pause(PAUSE).await;
                }
            }
        }
        clients.stop().await?;
        let elections = term(cluster).await? - before;
        summary.add("elections", elections);
        ensure!(elections <= 1, "{hiccup:?} caused {elections} elections");
        invariant::ensure_all_accepted(&cluster.timeline().record())?;
        measure::finish(cluster, &node_clients, rng, summary).await
    })
    .await
}

async fn stall(cluster: &mut Cluster, ids: &[u64]) -> Result<()> {
    ids.iter().try_for_each(|id| cluster.set_fault(*id, "disk-hangs"))?;
    wait::pause(STALL).await;
    ids.iter().try_for_each(|id| cluster.clear_fault(*id, "disk-hangs"))
}

async fn term(cluster: &Cluster) -> Result<u64> {
    cluster.metric(cluster.wait_for_leader().await?, "tessera_raft_term").await
}
