//! Invariants that every timeline must satisfy, one per file.
//!
//! Each check returns a list of violation messages, so that the check itself can be tested with a bad timeline.

pub mod answered;
pub mod audited;
pub mod equal_digests;
pub mod linearizable;
pub mod liveness;
pub mod monotonic_counters;
pub mod no_false_rejection;
pub mod no_replay;
pub mod nothing_lost;
pub mod ready_serves;
pub mod recovers;

use anyhow::{Result, bail};

use crate::cluster::Cluster;
use crate::environment::SeededRng;
use crate::test_client::TestClient;
use crate::timeline::{Outcome, Record};

/// Runs the final checks: all nodes accept logins, the timeline is valid, and no write or audit row was lost.
pub async fn check_all(cluster: &Cluster, clients: &[TestClient], rng: &mut SeededRng) -> Result<()> {
    let listing = liveness::check(clients, "final", rng).await?;
    let record = cluster.timeline().record();
    check_timeline(&record)?;
    ensure_no_violations("nothing_lost", &nothing_lost::violations(&record, &listing))?;
    audited::check(cluster, clients).await
}

/// Runs all checks that need only the timeline.
pub fn check_timeline(record: &Record) -> Result<()> {
    ensure_no_violations("no_replay", &no_replay::violations(record))?;
    ensure_no_violations("no_false_rejection", &no_false_rejection::violations(record))?;
    ensure_no_violations("answered", &answered::violations(record))?;
    ensure_no_violations("monotonic_counters", &monotonic_counters::violations(record))?;
    ensure_no_violations("recovers", &recovers::violations(record))?;
    ensure_no_violations("linearizable", &linearizable::check(record).violations)
}

/// Returns an error if there are any violations.
pub fn ensure_no_violations(invariant: &str, violations: &[String]) -> Result<()> {
    if violations.is_empty() {
        return Ok(());
    }
    let first: Vec<&str> = violations.iter().take(10).map(String::as_str).collect();
    bail!("invariant {invariant} was violated {} times:\n  {}", violations.len(), first.join("\n  "))
}

/// Checks that every login was accepted, as is required during planned maintenance.
pub fn ensure_all_accepted(record: &Record) -> Result<()> {
    let failed: Vec<_> = record.attempts.iter().filter(|a| a.outcome != Outcome::Accepted).collect();
    anyhow::ensure!(failed.is_empty(), "{} logins failed, for example {:?}", failed.len(), failed.first());
    Ok(())
}

#[cfg(test)]
pub(crate) mod histories {
    //! Helpers for building timelines in tests.

    use std::time::Duration;

    use crate::oracle::TokenKind;
    use crate::timeline::{Attempt, Outcome, Record, SentOtp};

    pub(crate) fn attempt(from: u64, to: u64, node: u64, sent: SentOtp, outcome: Outcome) -> Attempt {
        Attempt {
            serial: "T".into(),
            kind: TokenKind::Hotp,
            sent,
            node: Some(node),
            started: Duration::from_millis(from),
            ended_at: Duration::from_millis(to),
            outcome,
        }
    }

    pub(crate) fn record(attempts: &[Attempt]) -> Record {
        Record { attempts: attempts.to_vec(), ..Record::default() }
    }
}
