//! Nodes that are running but cannot commit a login must report this to load balancers and operators.

use std::time::Duration;

use anyhow::{Context as _, Result};

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::invariant::{self, ready_serves};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::site::Site;
use crate::{load, operator, wait};

const HANGS: &str = "disk-hangs";

fn options() -> Options {
    Options { default_commit_timeout: true, ..Options::default() }
}

/// Hangs the leader's disk, then a follower's. The node must report not ready while the others keep serving.
pub async fn hung_disk() -> Result<Figures> {
    scenario::run_with("hung_disk", 3, &options(), async |cluster, choices, figures| {
        let (sites, mut tokens) = enroll(cluster, choices).await?;
        let guessed = tokens.next().context("there is no token")?;
        for (role, leads) in [("leader", true), ("follower", false)] {
            let leader = cluster.wait_leader().await?;
            let hung =
                cluster.ids().into_iter().find(|id| (*id == leader) == leads).context("no such node")?;
            let others: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != hung).collect();
            cluster.history().down(hung);
            cluster.set_fault(hung, HANGS)?;
            // Only a write shows that a disk hangs, and the node reads its switches with a delay.
            let writer = cluster.site_of(&others).await?;
            let writes = async {
                loop {
                    writer.wrong_login(&guessed, "000000").await;
                    wait::pause(Duration::from_millis(100)).await;
                }
            };
            let reason = tokio::select! {
                reason = ready_serves::is_not_ready(cluster, hung) => reason,
                failed = writes => failed,
            };
            figures.add(&format!("/readyz of the {role}"), reason?);
            all_serve(cluster, &sites, &others, &mut tokens).await?;
            status_names(cluster, &writer, &others, hung).await?;
            cluster.clear_fault(hung, HANGS)?;
            all_serve(cluster, &sites, &cluster.ids(), &mut tokens).await?;
        }
        invariant::none("no_false_rejection", &invariant::no_wrong_no::violations(&cluster.history().record()))
    })
    .await
}

async fn status_names(cluster: &Cluster, site: &Site, at: &[u64], hung: u64) -> Result<()> {
    wait::until("one leader, three reachable nodes and no failure tolerance", || async {
        let status = site.client().cluster_status().await.ok()?;
        let leaders = status.nodes.iter().filter(|node| node.role == "leader").count();
        let all_answer = status.nodes.iter().all(|node| node.reachable);
        (all_answer && leaders == 1 && status.tolerates == Some(0)).then_some(())
    })
    .await?;
    let warning = format!("node {hung}: a write to its disk has stalled");
    wait::until(&warning, || async {
        operator::succeed(cluster, at, &["cluster", "status"]).await.ok()?.contains(&warning).then_some(())
    })
    .await
}

/// Of five nodes, the leader and one follower are cut off from the rest.
pub async fn minority() -> Result<Figures> {
    scenario::run_with("minority", 5, &options(), async |cluster, choices, figures| {
        let (sites, mut tokens) = enroll(cluster, choices).await?;
        let leader = cluster.wait_leader().await?;
        let mut majority: Vec<u64> = cluster.ids().into_iter().filter(|id| *id != leader).collect();
        let follower = majority.pop().context("there is no follower")?;
        cluster.network().separate(&[leader, follower], &majority);
        for (role, node) in [("leader", leader), ("follower", follower)] {
            figures.add(&format!("/readyz of the {role}"), ready_serves::is_not_ready(cluster, node).await?);
        }
        all_serve(cluster, &sites, &majority, &mut tokens).await?;
        cluster.network().heal();
        all_serve(cluster, &sites, &cluster.ids(), &mut tokens).await
    })
    .await
}

async fn enroll(cluster: &Cluster, choices: &mut Choices) -> Result<(Vec<Site>, std::vec::IntoIter<Token>)> {
    let sites = cluster.sites().await?;
    let tokens = Token::several("READY", 40, Kind::Hotp, choices);
    load::enrol_all(&sites, &tokens).await?;
    Ok((sites, tokens.into_iter()))
}

async fn all_serve(
    cluster: &mut Cluster,
    sites: &[Site],
    nodes: &[u64],
    tokens: &mut impl Iterator<Item = Token>,
) -> Result<()> {
    for site in sites.iter().filter(|site| site.node.is_some_and(|id| nodes.contains(&id))) {
        ready_serves::serves(cluster, site, tokens).await?;
    }
    Ok(())
}
