//! OTP counters never decrease, and fail counters decrease only after a successful login.
//!
//! If one read of a token finished before another started, the second must not show a lower counter (RFC 4226 section
//! 7.2), regardless of which nodes served the reads. The fail counter may drop only if a login may have succeeded in
//! between.

use std::collections::BTreeMap;

use crate::timeline::{Attempt, Record, TokenRead};

/// Reports reads that show a lower counter than an earlier read.
pub fn violations(record: &Record) -> Vec<String> {
    let mut attempts: BTreeMap<&str, Vec<&Attempt>> = BTreeMap::new();
    for attempt in record.attempts.iter().filter(|attempt| attempt.may_have_been_accepted()) {
        attempts.entry(&attempt.serial).or_default().push(attempt);
    }
    let mut readings: BTreeMap<&str, Vec<&TokenRead>> = BTreeMap::new();
    for reading in &record.reads {
        readings.entry(&reading.serial).or_default().push(reading);
    }
    let mut found = Vec::new();
    for (serial, mut reads) in readings {
        reads.sort_by_key(|reading| reading.ended_at);
        let successes = attempts.get(serial).map(Vec::as_slice).unwrap_or_default();
        for (position, later) in reads.iter().enumerate() {
            let mut before = reads.iter().take(position);
            let higher_read = before.rfind(|earlier| {
                earlier.ended_at < later.started_at && has_decreased(earlier, later, successes)
            });
            found.extend(
                higher_read.map(|earlier| format!("counter decreased from {earlier:?} to {later:?}")),
            );
        }
    }
    found
}

fn has_decreased(earlier: &TokenRead, later: &TokenRead, successes: &[&Attempt]) -> bool {
    // An attempt whose outcome is unknown may take effect long after the client gave up.
    let may_have_reset = |attempt: &&Attempt| {
        attempt.started <= later.ended_at
            && (attempt.outcome.is_unknown() || attempt.ended_at >= earlier.started_at)
    };
    later.counters.next_counter < earlier.counters.next_counter
        || (later.counters.fail_count < earlier.counters.fail_count && !successes.iter().any(may_have_reset))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Outcome::{Accepted, Rejected, Unavailable};
    use crate::timeline::SentOtp::{Valid, Wrong};
    use crate::timeline::TokenCounters;

    #[track_caller]
    fn assert_violation_count(attempts: &[Attempt], samples: &[(u64, u64, i64, i64)], violations: usize) {
        let reading = |(from, to, next_counter, fail_count): &(u64, u64, i64, i64)| TokenRead {
            serial: "T".into(),
            started_at: Duration::from_millis(*from),
            ended_at: Duration::from_millis(*to),
            counters: TokenCounters { next_counter: *next_counter, fail_count: *fail_count },
        };
        let record = Record { reads: samples.iter().map(reading).collect(), ..record(attempts) };
        let found = super::violations(&record);
        assert_eq!(found.len(), violations, "{found:?}");
    }

    #[test]
    fn detects_decreasing_counter() {
        assert_violation_count(&[], &[(0, 1, 3, 0), (2, 3, 4, 0), (4, 5, 4, 0)], 0);
        assert_violation_count(&[], &[(0, 1, 4, 0), (2, 3, 5, 0), (4, 5, 4, 0)], 1);
        assert_violation_count(&[], &[(0, 4, 4, 0), (2, 3, 3, 0)], 0);
    }

    #[test]
    fn fail_counter_decreases_only_after_success() {
        let samples = [(0, 1, 3, 2), (20, 21, 3, 0)];
        assert_violation_count(&[], &samples, 1);
        assert_violation_count(&[attempt(5, 9, 1, Wrong, Rejected)], &samples, 1);
        assert_violation_count(&[attempt(5, 9, 1, Valid(3), Accepted)], &samples, 0);
        assert_violation_count(&[attempt(5, 9, 1, Valid(3), Unavailable)], &samples, 0);
        assert_violation_count(&[attempt(30, 39, 1, Valid(3), Accepted)], &samples, 1);
    }
}
