//! A node that was not killed answers every request that reached it.
//!
//! The response is a definite result, or 503 if the outcome is unknown. The node must not drop the connection or hang.
//! Requests are exempt if their node was down or frozen while they were in flight, or if they may have used a
//! connection broken by a recent outage.

use std::time::Duration;

use crate::timeline::{Attempt, Outage, Outcome, Record};

/// How long a client may take to notice a broken pooled connection.
const RECONNECT_GRACE: Duration = Duration::from_secs(5);

/// Reports requests to live nodes that got no response or an unexpected one.
pub fn violations(record: &Record) -> Vec<String> {
    let mut found = Vec::new();
    for attempt in &record.attempts {
        let is_exempt = record.outages.iter().any(|outage| is_explained_by_outage(outage, attempt));
        match &attempt.outcome {
            Outcome::Unanswered(_) | Outcome::NotSent if !is_exempt => {
                found.push(format!("no response from a running node: {attempt}"));
            }
            Outcome::Unexpected(_) => found.push(format!("unexpected response: {attempt}")),
            Outcome::Unanswered(_)
            | Outcome::NotSent
            | Outcome::Accepted
            | Outcome::Rejected
            | Outcome::Unavailable => {}
        }
    }
    found
}

fn is_explained_by_outage(outage: &Outage, attempt: &Attempt) -> bool {
    attempt.node.is_none_or(|node| node == outage.node)
        && outage.from <= attempt.ended_at
        && outage.until.is_none_or(|until| attempt.started <= until.saturating_add(RECONNECT_GRACE))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::attempt;
    use crate::timeline::Outcome::{NotSent, Rejected, Unanswered, Unavailable, Unexpected};
    use crate::timeline::SentOtp::Valid;

    #[track_caller]
    fn check(attempts: &[Attempt], expected: usize) {
        let outage =
            Outage { node: 2, from: Duration::from_millis(100), until: Some(Duration::from_millis(200)) };
        let record = Record { attempts: attempts.to_vec(), outages: vec![outage], ..Record::default() };
        let found = violations(&record);
        assert_eq!(found.len(), expected, "{found:?}");
    }

    #[test]
    fn detects_dropped_request_on_live_node() {
        check(&[attempt(90, 150, 1, Valid(0), Unanswered("broken".into()))], 1);
        check(&[attempt(90, 150, 1, Valid(0), NotSent)], 1);
        check(&[attempt(10, 50, 2, Valid(0), Unanswered("broken".into()))], 1);
    }

    #[test]
    fn detects_unexpected_response_during_outage() {
        check(&[attempt(90, 150, 2, Valid(0), Unexpected("500".into()))], 1);
    }

    #[test]
    fn allows_unanswered_requests_to_dead_node() {
        check(
            &[
                attempt(90, 150, 1, Valid(0), Unavailable),
                attempt(90, 150, 3, Valid(0), Rejected),
                attempt(90, 150, 2, Valid(0), Unanswered("broken".into())),
                attempt(150, 151, 2, Valid(0), NotSent),
            ],
            0,
        );
    }
}
