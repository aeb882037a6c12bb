//! Every acknowledged login and enrollment has its audit row on every node and at every sink.
//!
//! Rows are matched with requests by action, token and result. The row of a request with an unknown outcome could stand
//! in for a lost one, so the row numbers must also be consecutive, and all copies must be equal.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result};
use futures::future::try_join_all;

use crate::cluster::Cluster;
use crate::event_receiver::Event;
use crate::test_client::{AuditLog, AuditRow, TestClient};
use crate::timeline::{Outcome, Record};
use crate::wait;

const LOGIN: &str = "validate/check_s";
const ENROLLMENT: &str = "admin/init";

/// Waits until the nodes have fetched missing rows and the sinks have caught up, then checks all copies.
pub async fn check(cluster: &Cluster, node_clients: &[TestClient]) -> Result<()> {
    let record = cluster.timeline().record();
    let export = async |client: &TestClient| {
        let name = format!("node {}", client.node.context("the client has several nodes")?);
        let log =
            wait::until_ok(&format!("the audit log of {name}"), async || client.audit_log().await).await?;
        anyhow::Ok((name, log))
    };
    let logs = try_join_all(node_clients.iter().map(export)).await.context("invariant audited")?;
    let (_, reference) = logs.first().context("there are no nodes")?;
    for (name, log) in &logs {
        super::ensure_no_violations(&format!("audited ({name})"), &node_violations(&record, log, reference))?;
    }
    let last = audit_rows(reference).last().map_or(0, |(number, _)| number);
    for receiver in cluster.event_receivers() {
        let name = format!("audited (sink {})", receiver.name);
        let caught_up = wait::until(&name, || async { receiver.has_reached(last).then_some(()) }).await;
        super::ensure_no_violations(&name, &sink_violations(&record, &receiver.events(), reference))?;
        caught_up?;
    }
    Ok(())
}

fn audit_rows(log: &AuditLog) -> impl Iterator<Item = (u64, &AuditRow)> {
    log.iter().filter_map(|(number, row)| Some((*number, row.as_ref()?)))
}

/// Either log may be longer than the other, because each export adds rows.
fn node_violations(record: &Record, log: &AuditLog, reference: &AuditLog) -> Vec<String> {
    let mut found = Vec::new();
    let mut next = 1;
    for (number, row) in log {
        if *number > next {
            found.push(format!("rows {next} to {} are missing", number - 1));
        }
        next = number + 1;
        if let Some(other) = reference.get(number).filter(|other| *other != row) {
            found.push(format!("row {number} is {row:?}, but {other:?} on another node"));
        }
    }
    found.extend(unaudited_requests(record, log));
    found
}

/// A sink may get an event several times, and gets none from before it was added.
fn sink_violations(record: &Record, events: &[Event], reference: &AuditLog) -> Vec<String> {
    let mut found = Vec::new();
    for Event { sequence, data } in events {
        if let Some(row) = reference.get(sequence).filter(|row| row.as_ref() != Some(data)) {
            found.push(format!("event {sequence} is {data:?}, but its row is {row:?}"));
        }
    }
    let received: AuditLog = events.iter().map(|event| (event.sequence, Some(event.data.clone()))).collect();
    let first = received.keys().next().copied().unwrap_or_default();
    let missing =
        audit_rows(reference).filter(|(number, _)| *number > first && !received.contains_key(number));
    found.extend(missing.map(|(number, _)| format!("row {number} was not delivered")));
    found.extend(unaudited_requests(record, &received));
    found
}

fn unaudited_requests(record: &Record, log: &AuditLog) -> Vec<String> {
    let mut unmatched: BTreeMap<(&str, &str, bool), usize> = BTreeMap::new();
    for login in record.attempts.iter().filter(|attempt| attempt.outcome.is_definite()) {
        *unmatched.entry((LOGIN, &login.serial, login.outcome == Outcome::Accepted)).or_default() += 1;
    }
    for enrollment in record.enrollments.iter().filter(|enrollment| enrollment.acknowledged) {
        *unmatched.entry((ENROLLMENT, &enrollment.serial, true)).or_default() += 1;
    }
    for (_, row) in audit_rows(log) {
        unmatched
            .entry((&row.action, &row.serial, row.success))
            .and_modify(|count| *count = count.saturating_sub(1));
    }
    unmatched.retain(|_, count| *count > 0);
    let describe = |((action, serial, success), count)| {
        format!("{serial}: no row for {count} of the {action} requests with success={success}")
    };
    unmatched.into_iter().map(describe).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::{Enrollment, SentOtp};

    fn row(action: &str, success: bool, request_id: &str) -> AuditRow {
        AuditRow { action: action.into(), serial: "T".into(), success, request_id: request_id.into() }
    }

    fn requests() -> Record {
        let outcomes = [Outcome::Accepted, Outcome::Unavailable, Outcome::Rejected, Outcome::Unavailable];
        let logins = outcomes.map(|outcome| attempt(0, 1, 1, SentOtp::Valid(0), outcome));
        Record { enrollments: vec![Enrollment { serial: "T".into(), acknowledged: true }], ..record(&logins) }
    }

    /// Row 3 is a signature, and row 5 belongs to a login that got 503.
    fn log_without(lost: &[u64]) -> AuditLog {
        let rows = [
            Some(row("admin/login", true, "a")),
            Some(row(ENROLLMENT, true, "b")),
            None,
            Some(row(LOGIN, true, "c")),
            Some(row(LOGIN, true, "d")),
            Some(row(LOGIN, false, "e")),
        ];
        (1..).zip(rows).filter(|(number, _)| !lost.contains(number)).collect()
    }

    fn events(numbers: &[u64]) -> Vec<Event> {
        let log = log_without(&[]);
        numbers.iter().map(|number| Event { sequence: *number, data: log[number].clone().unwrap() }).collect()
    }

    #[test]
    fn detects_rows_that_all_nodes_lack() {
        let check = |lost: &[u64]| node_violations(&requests(), &log_without(lost), &log_without(lost));
        assert_eq!(check(&[]), Vec::<String>::new());
        assert_eq!(check(&[1]), ["rows 1 to 1 are missing"]);
        assert_eq!(check(&[3, 4]), ["rows 3 to 4 are missing"]);
        assert_eq!(check(&[6]), ["T: no row for 1 of the validate/check_s requests with success=false"]);
    }

    #[test]
    fn detects_undelivered_rows_and_allows_duplicates() {
        let check = |numbers: &[u64]| sink_violations(&requests(), &events(numbers), &log_without(&[]));
        assert_eq!(check(&[2, 4, 5, 4, 5, 6]), Vec::<String>::new());
        assert_eq!(check(&[2, 5, 5, 6]), ["row 4 was not delivered"]);
        assert_eq!(check(&[4, 5, 6]), ["T: no row for 1 of the admin/init requests with success=true"]);
    }

    #[test]
    fn detects_different_rows_with_the_same_number() {
        let mut other = log_without(&[]);
        other.insert(4, Some(row(LOGIN, true, "another request")));
        assert_eq!(node_violations(&requests(), &log_without(&[]), &other).len(), 1);
        assert_eq!(sink_violations(&requests(), &events(&[2, 4, 5, 6]), &other).len(), 1);
    }
}
