//! Tests the harness on known defects (`raft/src/fault.rs`).
//!
//! Each is planted in all nodes and must be found by the invariant meant for it. Without the defect, the same scenario
//! must find nothing.
//!
//! This shows that passing the invariants in the other scenarios is meaningful.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::Choices;
use crate::history::Record;
use crate::invariant::{liveness, never_back, no_replay, no_wrong_no, nothing_lost, one_order};
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::site::{Listing, Site};
use crate::wait;

/// Requests that must have been answered before something breaks.
const REQUESTS_BEFORE: usize = 200;

/// How long entries are reported durable before they are written: well below an election timeout, since an election
/// waits for the log.
const REPORTED_EARLY: &str = "report-before-flush-ms 200";

/// About half of the kills lose nothing, because a node that had written the acknowledged entries is elected.
const KILLS_MAX: usize = 20;

/// How often the leader's answers are lost.
const ROUNDS: usize = 6;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Planted {
    /// The scenario without the defect.
    No,
    /// The defect is in every node.
    Yes,
}

/// Number of violations per invariant.
struct Found {
    no_replay: usize,
    no_wrong_no: usize,
    never_back: usize,
    nothing_lost: usize,
    one_order: usize,
}

impl Found {
    fn of(record: &Record, listing: &Listing, figures: &mut Figures) -> Self {
        let found = Self {
            no_replay: no_replay::violations(record).len(),
            no_wrong_no: no_wrong_no::violations(record).len(),
            never_back: never_back::violations(record).len(),
            nothing_lost: nothing_lost::violations(record, listing).len(),
            one_order: one_order::check(record).violations.len(),
        };
        figures.set_outcomes(record);
        figures.add("violations of no_replay", found.no_replay);
        figures.add("violations of no_false_rejection", found.no_wrong_no);
        figures.add("violations of monotonic_counters", found.never_back);
        figures.add("violations of nothing_lost", found.nothing_lost);
        figures.add("violations of linearizable", found.one_order);
        found
    }

    fn total(&self) -> usize {
        let Self { no_replay, no_wrong_no, never_back, nothing_lost, one_order } = self;
        no_replay + no_wrong_no + never_back + nothing_lost + one_order
    }
}

/// Checks that each of `detectors` found the planted defect, or that there are no violations if none was planted.
fn judge(planted: Planted, found: &Found, finders: &[(&str, usize)]) -> Result<()> {
    match planted {
        Planted::No => {
            ensure!(found.total() == 0, "violations without a defect");
        }
        Planted::Yes => {
            for (name, count) in finders {
                ensure!(*count > 0, "{name} did not detect the planted defect");
            }
        }
    }
    Ok(())
}

fn options(planted: Planted, defect: &str) -> Options {
    let faults = if planted == Planted::Yes { vec![defect.to_owned()] } else { Vec::new() };
    Options { faults, ..Options::default() }
}

/// Defect: transactions are applied despite stale reads. Exposed by sending the same OTPs to all nodes concurrently.
pub async fn skipped_revision_check(planted: Planted) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        // Enable the defect only after bootstrap, or one of two concurrent node admissions would be lost.
        for id in cluster.ids().into_iter().filter(|_| planted == Planted::Yes) {
            cluster.set_fault(id, "skip-revision-check")?;
        }
        let sites = cluster.sites().await?;
        let tokens = Token::several("TWICE", 60, Kind::Hotp, choices);
        load::enrol_all(&sites, &tokens).await?;
        for counter in 0..3 {
            for token in &tokens {
                load::everywhere(&sites, token, counter).await;
            }
        }
        let listing = sites.first().context("there are no nodes")?.tokens().await?;
        let found = Found::of(&cluster.history().record(), &listing, figures);
        judge(planted, &found, &[("no_replay", found.no_replay), ("linearizable", found.one_order)])
    };
    scenario::run("skipped_revision_check", 3, body).await
}

/// Defect: entries are reported durable before they are flushed. Exposed by killing all nodes at once under load.
///
/// Only a majority is restarted. The third node may have applied entries that the others lost; Raft cannot recover from
/// that, and the node would stop. With two nodes, the elected one has every entry that the other has.
pub async fn reported_before_flush(planted: Planted) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        let mut sites = cluster.sites().await?;
        let (mut lost, mut kills) = (0, 0);
        while lost == 0 && kills < KILLS_MAX && (kills == 0 || planted == Planted::Yes) {
            kills += 1;
            lost = kill_all_under_load(cluster, &mut sites, &format!("{kills}"), choices).await?;
        }
        let listing = sites.first().context("there are no nodes")?.tokens().await?;
        let mut found = Found::of(&cluster.history().record(), &listing, figures);
        found.nothing_lost = found.nothing_lost.saturating_add(lost);
        figures.add("kills of all nodes", kills);
        figures.add("acknowledged changes lost with the last kill", lost);
        judge(planted, &found, &[("nothing_lost", lost)])
    };
    let options = options(planted, REPORTED_EARLY);
    scenario::run_with("reported_before_flush", 3, &options, body).await
}

/// Kills all nodes, restarts a majority and replays every OTP. Returns the number of acknowledged writes lost. The
/// client list is truncated to the restarted nodes.
async fn kill_all_under_load(
    cluster: &mut Cluster,
    sites: &mut Vec<Site>,
    name: &str,
    choices: &mut Choices,
) -> Result<usize> {
    let users = Token::several(&format!("LOST-{name}-"), 64, Kind::Hotp, choices);
    load::enrol_all(sites, &users).await?;
    let mut clients = Load::default();
    for own in users.chunks(8) {
        clients.logins(own.to_vec(), sites);
    }
    for admin in 0..4 {
        clients.enrolments(&format!("NEW-{name}-{admin}-"), choices.bits(), sites);
    }
    enough(&clients).await?;
    cluster.kill(&cluster.running()).await?;
    clients.stop().await?;
    let before = cluster.history().record();
    sites.truncate(cluster.ids().len() / 2 + 1);
    cluster.restart(&sites.iter().filter_map(|site| site.node).collect::<Vec<_>>()).await?;
    let listed = || async { sites.first()?.tokens().await.ok() };
    let listing = wait::until("a list of tokens", listed).await?;
    load::send_again(sites, &users, &before, load::ALL, choices).await;
    Ok(nothing_lost::violations(&before, &listing).len())
}

/// Defect: the reply table is dropped. Exposed by losing the leader's responses, so that a follower proposes its
/// transactions again.
pub async fn dropped_reply_table(planted: Planted) -> Result<Figures> {
    let body = async |cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures| {
        let sites = cluster.sites().await?;
        let leader = cluster.wait_leader().await?;
        let follower =
            sites.iter().find(|site| site.node != Some(leader)).context("there is no follower")?.clone();
        let at = std::slice::from_ref(&follower);
        let users = Token::several("AGAIN", 96, Kind::Hotp, choices);
        load::enrol_all(&sites, &users).await?;
        let guessed = Token::several("GUESSED", 16, Kind::Hotp, choices);
        load::enrol_all(&sites, &guessed).await?;
        let mut clients = Load::default();
        for own in users.chunks(6) {
            clients.logins(own.to_vec(), at);
        }
        for own in guessed.chunks(2) {
            clients.guesses(own.to_vec(), at);
        }
        enough(&clients).await?;
        for _ in 0..ROUNDS {
            lose_answers(cluster, leader, follower.node.unwrap_or_default()).await;
            // The next round needs requests in flight.
            cluster.wait_accepted(1).await?;
        }
        clients.stop().await?;
        let listing = liveness::check(&sites, "again", choices).await?;
        let found = Found::of(&cluster.history().record(), &listing, figures);
        let finders = [("no_false_rejection", found.no_wrong_no), ("linearizable", found.one_order)];
        judge(planted, &found, &finders)
    };
    scenario::run_with("dropped_reply_table", 3, &options(planted, "drop-replies"), body).await
}

/// Drops the leader's responses to a follower, then resets the connections.
async fn lose_answers(cluster: &Cluster, leader: u64, follower: u64) {
    let network = cluster.network();
    network.cut(leader, follower);
    wait::pause(Duration::from_millis(200)).await;
    network.reset(follower, leader);
    network.heal();
    wait::pause(Duration::from_millis(400)).await;
}

async fn enough(clients: &Load) -> Result<()> {
    wait::until("requests to be answered", || async { (clients.done() >= REQUESTS_BEFORE).then_some(()) })
        .await
}
