//! Injects every fault, alone and in pairs, under load, then checks all invariants.
//!
//! By default the faults follow a fixed sequence. With `TESSERA_CHAOS_SECONDS`, they run for that long in a seeded
//! random order: each occurs once before any repeats, usually paired with another fault. Between rounds the cluster is
//! healed, and every node must become ready and logins must succeed.

use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cluster::{Cluster, Options};
use crate::environment::{self, Choices};
use crate::fault::{Fault, Wounds};
use crate::history::{Outcome, Record};
use crate::invariant::{self, answers_again, no_replay, nothing_lost, one_order};
use crate::load::{self, Load};
use crate::oracle::{Kind, Token};
use crate::scenario::{self, Figures};
use crate::site::Site;
use crate::wait;

/// The default rounds. The faults of a round are injected in order and healed together.
const SEQUENCE: [&[Fault]; 15] = [
    &[Fault::LeaderKilled],
    &[Fault::FollowerKilled, Fault::Snapshot],
    &[Fault::ClockStep, Fault::LeaderFrozen],
    &[Fault::SlowDisks, Fault::LeaderUnheard],
    &[Fault::SlowDisk, Fault::AllKilled],
    &[Fault::NodeJoins, Fault::LeaderAlone],
    &[Fault::Delay, Fault::FollowerFrozen],
    &[Fault::AnswersLost],
    &[Fault::ThinLines, Fault::OneWay],
    &[Fault::DiskFull],
    &[Fault::DiskHangs],
    &[Fault::LeaderDeaf],
    &[Fault::MinorityCutOff, Fault::LeaderKilled],
    &[Fault::Loss, Fault::Bridge],
    &[Fault::RollingRestart],
];

/// Logins that must be accepted before each round, and after the last one.
const LOGINS_BETWEEN: usize = 50;

/// Default for `TESSERA_CHAOS_NODES`.
const NODES: u64 = 3;

/// Number of OTPs per token to replay at the end.
const SENT_AGAIN: usize = 6;

/// Keeps so few log entries after a snapshot that a lagging node has to install the snapshot.
const KEEP_ENTRIES: &str = "keep-entries 100";

/// Runs all rounds.
pub async fn run() -> Result<Figures> {
    let nodes = u16::try_from(environment::number("TESSERA_CHAOS_NODES", NODES)).unwrap_or(3);
    let options = Options {
        faults: vec![KEEP_ENTRIES.to_owned()],
        small_disk: true,
        default_commit_timeout: true,
        ..Options::default()
    };
    scenario::run_with("mixed", nodes, &options, scenario).await
}

async fn scenario(cluster: &mut Cluster, choices: &mut Choices, figures: &mut Figures) -> Result<()> {
    figures.add("nodes", cluster.ids().len());
    figures.add("network", "loopback addresses, with a proxy on every link");
    let disk = if cluster.with_small_disk().is_some() { "a tmpfs, and a switch" } else { "a switch" };
    figures.add("disk-full method", disk);
    let sites = cluster.sites().await?;
    let tokens = Tokens::new(choices);
    tokens.enrol(&sites).await?;
    let clients = tokens.clients(&sites, choices);
    let result = break_things(cluster, choices).await;
    // Report the progress so far even if a node failed to recover.
    add_figures(figures, &cluster.history().record());
    result?;
    clients.stop().await?;

    scenario::progress(cluster, "the faults are over");
    load::send_again(&sites, &tokens.all(), &cluster.history().record(), SENT_AGAIN, choices).await;
    let listing = invariant::liveness::check(&sites, "mixed", choices).await?;
    let compared = invariant::equal_digests::check(&sites, cluster.ids().len()).await?;
    let compared = if compared == 0 { "not reported".to_owned() } else { compared.to_string() };
    figures.add("nodes with equal digests", compared);
    scenario::progress(cluster, "the nodes agree");
    let record = cluster.history().record();
    let report = one_order::check(&record);
    let lost = nothing_lost::violations(&record, &listing);
    add_figures(figures, &record);
    figures.add("OTPs accepted twice", no_replay::violations(&record).len());
    figures.add("fresh OTPs refused", invariant::no_wrong_no::violations(&record).len());
    figures.add("acknowledged changes lost", lost.len());
    figures.add(
        "tokens with a linearizable history",
        format!(
            "{} of {}, {} undecided",
            report.explained,
            report.explained + report.violations.len() + report.undecided,
            report.undecided
        ),
    );
    invariant::none("nothing_lost", &lost)?;
    invariant::check_history(&record)?;
    ensure!(report.undecided * 20 <= report.explained, "too many histories could not be decided");
    Ok(())
}

/// The tokens, grouped by workload.
struct Tokens {
    /// OTPs sent to all nodes at once.
    contested: Vec<Token>,
    /// Users who log in at one node after another.
    owned: Vec<Token>,
    /// Tokens that an attacker tries to guess.
    guessed: Vec<Token>,
    /// Time-based tokens, sent to all nodes at once.
    timed: Vec<Token>,
}

impl Tokens {
    fn new(choices: &mut Choices) -> Self {
        Self {
            contested: Token::several("CONTESTED", 160, Kind::Hotp, choices),
            owned: Token::several("OWNED", 64, Kind::Hotp, choices),
            guessed: Token::several("GUESSED", 12, Kind::Hotp, choices),
            timed: Token::several("TIMED", 60, Kind::Totp, choices),
        }
    }

    fn all(&self) -> Vec<Token> {
        [&self.contested, &self.owned, &self.guessed].into_iter().flatten().cloned().collect()
    }

    async fn enrol(&self, sites: &[Site]) -> Result<()> {
        for tokens in [&self.contested, &self.owned, &self.guessed, &self.timed] {
            load::enrol_all(sites, tokens).await?;
        }
        Ok(())
    }

    fn clients(&self, sites: &[Site], choices: &mut Choices) -> Load {
        let mut clients = Load::default();
        for own in self.contested.chunks(20) {
            clients.simultaneous_logins(own.to_vec(), sites);
        }
        for own in self.owned.chunks(8) {
            clients.logins(own.to_vec(), sites);
        }
        for own in self.guessed.chunks(4) {
            clients.guesses(own.to_vec(), sites);
        }
        clients.simultaneous_timed_logins(self.timed.clone(), sites);
        for admin in 0..2 {
            clients.enrolments(&format!("NEW-{admin}-"), choices.bits(), sites);
        }
        clients.looks(self.contested.clone(), sites);
        clients.looks([self.owned.clone(), self.guessed.clone()].concat(), sites);
        clients
    }
}

/// Faults in random order, each once before any repeats.
struct Deck {
    all: Vec<Fault>,
    left: Vec<Fault>,
}

impl Deck {
    fn of(all: &[Fault]) -> Self {
        Self { all: all.to_vec(), left: Vec::new() }
    }

    fn next(&mut self, choices: &mut Choices) -> Option<Fault> {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
            choices.shuffle(&mut self.left);
        }
        self.left.pop()
    }
}

async fn break_things(cluster: &mut Cluster, choices: &mut Choices) -> Result<()> {
    cluster.wait_accepted(LOGINS_BETWEEN).await?;
    if let Some(seconds) = environment::optional_number("TESSERA_CHAOS_SECONDS") {
        return random_rounds(cluster, choices, Duration::from_secs(seconds)).await;
    }
    for faults in SEQUENCE {
        let lasts = Duration::from_millis(choices.between(1_500, 2_500));
        round(cluster, choices, faults, lasts).await?;
    }
    Ok(())
}

async fn random_rounds(cluster: &mut Cluster, choices: &mut Choices, duration: Duration) -> Result<()> {
    let begun = cluster.history().now();
    let (mut hard, mut soft) = (Deck::of(&Fault::HARD), Deck::of(&Fault::SOFT));
    while cluster.history().now().saturating_sub(begun) < duration {
        wait::pause(Duration::from_millis(choices.between(500, 1_200))).await;
        let Some(first) = hard.next(choices) else { continue };
        let second = match choices.between(0, 3) {
            0 => None,
            1 | 2 => soft.next(choices),
            // A rolling restart waits for each node to be ready, which another hard fault may prevent.
            _ if first == Fault::RollingRestart => None,
            _ => choices.pick(&Fault::HARD).copied().filter(|second| *second != Fault::RollingRestart),
        };
        let faults: Vec<Fault> = second.into_iter().chain([first]).collect();
        let lasts = Duration::from_millis(choices.between(500, 3_500));
        round(cluster, choices, &faults, lasts).await?;
    }
    Ok(())
}

/// Injects faults, heals them after `lasts`, and waits until the cluster accepts logins again.
async fn round(
    cluster: &mut Cluster,
    choices: &mut Choices,
    faults: &[Fault],
    lasts: Duration,
) -> Result<()> {
    let mut wounds = Wounds::default();
    for fault in faults {
        scenario::progress(cluster, fault.name());
        fault.begin(cluster, choices, &mut wounds).await?;
    }
    wait::pause(lasts).await;
    wounds.heal(cluster).await?;
    scenario::progress(cluster, "healed");
    cluster.wait_accepted(LOGINS_BETWEEN).await
}

fn add_figures(figures: &mut Figures, record: &Record) {
    let total: usize = record.faults.values().sum();
    let kinds: Vec<String> = record.faults.iter().map(|(name, count)| format!("{count} {name}")).collect();
    figures.set("faults injected", format!("{total}: {}", kinds.join(", ")));
    let logins = record.attempts.len() - record.count(&Outcome::NotSent);
    figures.set("requests sent", logins + record.enrolments.len() + record.readings.len());
    figures.set(
        "enrollments acknowledged",
        record.enrolments.iter().filter(|enrolment| enrolment.acknowledged).count(),
    );
    figures.set_outcomes(record);
    let mut recoveries = answers_again::recoveries(record);
    recoveries.sort_unstable();
    let middle = recoveries.get(recoveries.len() / 2).copied().unwrap_or_default();
    let worst = recoveries.last().copied().unwrap_or_default();
    figures.set(
        "time from quorum to first response",
        format!(
            "{} times, median {} ms, worst {} ms",
            recoveries.len(),
            middle.as_millis(),
            worst.as_millis()
        ),
    );
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fixed_sequence_has_every_kind_of_fault() {
        for fault in Fault::HARD.iter().chain(&Fault::SOFT) {
            assert!(SEQUENCE.iter().any(|round| round.contains(fault)), "{fault:?}");
        }
    }
}
