//! The cluster recovers once a quorum is connected.
//!
//! If a quorum has been up and connected for [`TIMEOUT`], a login sent in that period must have been accepted or
//! rejected. Clients send continuously during faults, so a period without any definite result means that the cluster is
//! unavailable. Each run reports the actual recovery times ([`recovery_times`]).

use std::time::Duration;

use crate::timeline::Record;
use crate::wait::TIMEOUT;

/// Reports every period in which the cluster should have answered but did not.
pub fn violations(record: &Record) -> Vec<String> {
    let is_too_slow = |(from, answer, until): &(Duration, Option<Duration>, Duration)| {
        let first = answer.unwrap_or(*until);
        first.saturating_sub(*from) > TIMEOUT
    };
    quorum_periods(record)
        .iter()
        .filter(|span| is_too_slow(span))
        .map(|(from, answer, until)| {
            format!(
                "a quorum was connected from {} to {} ms; first response: {}",
                from.as_millis(),
                until.as_millis(),
                answer.map_or("none".to_owned(), |at| format!("at {} ms", at.as_millis()))
            )
        })
        .collect()
}

/// Returns the time to the first response after each recovery of quorum, excluding startup.
pub fn recovery_times(record: &Record) -> Vec<Duration> {
    let spans = quorum_periods(record);
    spans.iter().skip(1).filter_map(|(from, answer, _)| Some((*answer)?.saturating_sub(*from))).collect()
}

/// Returns each period with a quorum as `(start, first response, end)`. Only responses to requests sent during the
/// period count.
fn quorum_periods(record: &Record) -> Vec<(Duration, Option<Duration>, Duration)> {
    let mut answers: Vec<(Duration, Duration)> = record
        .attempts
        .iter()
        .filter(|attempt| attempt.outcome.is_definite())
        .map(|attempt| (attempt.started, attempt.ended_at))
        .collect();
    answers.sort_unstable();
    let Some(((first, _), (last, _))) = answers.first().zip(answers.last()) else { return Vec::new() };
    let ends = record.quorum_changes.iter().skip(1).map(|next| next.from).chain([*last]);
    record
        .quorum_changes
        .iter()
        .zip(ends)
        .filter(|(majority, until)| majority.has_quorum && *until > *first)
        .map(|(majority, until)| {
            // Time before the first request does not count.
            let from = majority.from.max(*first);
            let in_period = answers.iter().filter(|(sent, _)| (from..until).contains(sent));
            (from, in_period.map(|(_, answered)| *answered).min(), until)
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Outcome::{Accepted, Rejected, Unavailable};
    use crate::timeline::QuorumChange;
    use crate::timeline::SentOtp::Valid;

    const SECOND_MS: u64 = 1000;

    /// Checks a timeline in which quorum is lost at 10 s and regained at 20 s.
    #[track_caller]
    fn assert_recovery_results(attempts: &[crate::timeline::Attempt], violations: usize, recoveries: &[u64]) {
        let to_change =
            |(seconds, exists)| QuorumChange { from: Duration::from_secs(seconds), has_quorum: exists };
        let changes = [(0, true), (10, false), (20, true)].map(to_change).to_vec();
        let record = Record { quorum_changes: changes, ..record(attempts) };
        let found = super::violations(&record);
        assert_eq!(found.len(), violations, "{found:?}");
        let expected: Vec<Duration> = recoveries.iter().map(|ms| Duration::from_millis(*ms)).collect();
        assert_eq!(recovery_times(&record), expected);
    }

    #[test]
    fn accepts_fast_recovery() {
        let answered = [
            attempt(SECOND_MS, 1100, 1, Valid(0), Accepted),
            attempt(12 * SECOND_MS, 17 * SECOND_MS, 1, Valid(1), Unavailable),
            attempt(19 * SECOND_MS, 21 * SECOND_MS, 2, Valid(1), Rejected),
            attempt(21 * SECOND_MS, 22 * SECOND_MS, 2, Valid(2), Accepted),
            attempt(60 * SECOND_MS, 61 * SECOND_MS, 2, Valid(3), Accepted),
        ];
        assert_recovery_results(&answered, 0, &[2000]);
    }

    #[test]
    fn detects_slow_recovery() {
        let unanswered = [
            attempt(SECOND_MS, 1100, 1, Valid(0), Accepted),
            attempt(20 * SECOND_MS, 25 * SECOND_MS, 1, Valid(1), Unavailable),
            attempt(27 * SECOND_MS, 150 * SECOND_MS, 2, Valid(2), Accepted),
            attempt(200 * SECOND_MS, 201 * SECOND_MS, 2, Valid(3), Accepted),
        ];
        assert_recovery_results(&unanswered, 1, &[130_000]);
        assert_recovery_results(
            &[unanswered[0].clone(), unanswered[1].clone(), unanswered[3].clone()],
            1,
            &[],
        );
    }
}
