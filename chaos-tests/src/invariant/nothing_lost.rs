//! Acknowledged writes are never lost.
//!
//! Every acknowledged enrollment is listed, each token's counter is past all accepted OTPs, and its fail counter
//! includes every rejection since the last success, except replays of the last accepted OTP. Conversely, neither
//! counter may be higher than the requests can account for. Only counter-based tokens are checked, because
//! administrators can read their counter (`LinOtp.Count`).

use std::collections::BTreeMap;
use std::time::Duration;

use crate::oracle::TokenKind;
use crate::test_client::Listing;
use crate::timeline::{Attempt, Outcome, Record, TokenCounters};

/// Reports mismatches between the timeline and `listing`, which must be fetched after all other requests.
pub fn violations(record: &Record, listing: &Listing) -> Vec<String> {
    let acknowledged = record.enrollments.iter().filter(|enrollment| enrollment.acknowledged);
    let mut found: Vec<String> = acknowledged
        .filter(|enrollment| !listing.contains_key(&enrollment.serial))
        .map(|enrollment| {
            format!("the enrollment of {} was acknowledged, but the token is missing", enrollment.serial)
        })
        .collect();
    let mut by_token: BTreeMap<&str, Vec<&Attempt>> = BTreeMap::new();
    for attempt in record.attempts.iter().filter(|attempt| attempt.kind == TokenKind::Hotp) {
        by_token.entry(&attempt.serial).or_default().push(attempt);
    }
    for (serial, attempts) in by_token {
        if let Some(counters) = listing.get(serial) {
            found.extend(otp_counter_violation(serial, &attempts, *counters));
            found.extend(fail_counter_violation(serial, &attempts, *counters));
        }
    }
    found
}

fn otp_counter_violation(serial: &str, attempts: &[&Attempt], counters: TokenCounters) -> Option<String> {
    let next = |attempt: &&&Attempt| attempt.counter().map(|counter| counter.saturating_add(1));
    let accepted = attempts.iter().filter(|attempt| attempt.outcome == Outcome::Accepted);
    let lower_bound = accepted.filter_map(|attempt| next(&attempt)).max().unwrap_or(0);
    let maybe_accepted = attempts.iter().filter(|attempt| attempt.may_have_been_accepted());
    let upper_bound = maybe_accepted.filter_map(|attempt| next(&attempt)).max().unwrap_or(0);
    let in_range =
        u64::try_from(counters.next_counter).is_ok_and(|next| (lower_bound..=upper_bound).contains(&next));
    (!in_range).then(|| {
        format!("{serial}: the counter is {}, expected {lower_bound} to {upper_bound}", counters.next_counter)
    })
}

fn fail_counter_violation(serial: &str, attempts: &[&Attempt], counters: TokenCounters) -> Option<String> {
    // A success resets the fail counter. Rejections after the last login that may have succeeded must be included in
    // the counter; those before the last login that definitely succeeded must not.
    let last_possible_success = attempts
        .iter()
        .filter(|attempt| attempt.may_have_been_accepted())
        .map(|attempt| attempt.ended_at)
        .max();
    let lower_bound = attempts
        .iter()
        .filter(|attempt| attempt.outcome == Outcome::Rejected)
        .filter(|attempt| {
            attempt
                .counter()
                .is_none_or(|counter| i64::try_from(counter.saturating_add(1)) != Ok(counters.next_counter))
        })
        .filter(|attempt| last_possible_success.is_none_or(|success| success < attempt.started))
        .count();
    let last_success: Option<Duration> = attempts
        .iter()
        .filter(|attempt| attempt.outcome == Outcome::Accepted)
        .map(|attempt| attempt.started)
        .max();
    let upper_bound = attempts
        .iter()
        .filter(|attempt| attempt.outcome == Outcome::Rejected || attempt.outcome.is_unknown())
        .filter(|attempt| last_success.is_none_or(|success| success <= attempt.ended_at))
        .count();
    let in_range =
        usize::try_from(counters.fail_count).is_ok_and(|count| (lower_bound..=upper_bound).contains(&count));
    (!in_range).then(|| {
        format!(
            "{serial}: the fail counter is {}, expected {lower_bound} to {upper_bound}",
            counters.fail_count
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Enrollment;
    use crate::timeline::Outcome::{Accepted, Rejected, Unavailable};
    use crate::timeline::SentOtp::{Valid, Wrong};

    #[track_caller]
    fn check(attempts: &[Attempt], next_counter: i64, fail_count: i64, expected: usize) {
        let listing = Listing::from([("T".to_owned(), TokenCounters { next_counter, fail_count })]);
        let found = violations(&record(attempts), &listing);
        assert_eq!(found.len(), expected, "{found:?}");
    }

    #[test]
    fn detects_lost_enrollment() {
        let enrollment = |serial: &str, acknowledged| Enrollment { serial: serial.into(), acknowledged };
        let enrollments = vec![enrollment("A", true), enrollment("B", false), enrollment("C", true)];
        let record = Record { enrollments, ..Record::default() };
        let listing = Listing::from([("A".to_owned(), TokenCounters { next_counter: 0, fail_count: 0 })]);
        let found = violations(&record, &listing);
        assert!(found.len() == 1 && found[0].contains("of C "), "{found:?}");
    }

    #[test]
    fn detects_wrong_counter() {
        let accepted = [attempt(0, 9, 1, Valid(3), Accepted)];
        check(&accepted, 4, 0, 0);
        check(&accepted, 3, 0, 1);
        check(&accepted, 5, 0, 1);
    }

    #[test]
    fn otp_with_unknown_outcome_may_have_advanced_the_counter() {
        let unknown = [attempt(0, 9, 1, Valid(3), Accepted), attempt(10, 19, 1, Valid(4), Unavailable)];
        check(&unknown, 4, 0, 0);
        check(&unknown, 5, 0, 0);
        check(&unknown, 6, 0, 1);
    }

    #[test]
    fn detects_wrong_fail_counter() {
        let refused = [attempt(0, 9, 1, Wrong, Rejected), attempt(10, 19, 2, Wrong, Rejected)];
        check(&refused, 0, 2, 0);
        check(&refused, 0, 1, 1);
        check(&refused, 0, 3, 1);
        let one_unknown = [refused[0].clone(), refused[1].clone(), attempt(20, 29, 1, Wrong, Unavailable)];
        check(&one_unknown, 0, 2, 0);
        check(&one_unknown, 0, 3, 0);
        check(&one_unknown, 0, 1, 1);
    }

    #[test]
    fn only_the_last_accepted_otp_is_refused_without_being_counted() {
        let accepted = attempt(0, 9, 1, Valid(3), Accepted);
        check(&[accepted.clone(), attempt(10, 19, 1, Valid(3), Rejected)], 4, 0, 0);
        check(&[accepted, attempt(10, 19, 1, Valid(2), Rejected)], 4, 0, 1);
    }

    #[test]
    fn success_resets_fail_counter() {
        let after_success = [
            attempt(0, 9, 1, Wrong, Rejected),
            attempt(10, 19, 1, Valid(0), Accepted),
            attempt(20, 29, 1, Wrong, Rejected),
        ];
        check(&after_success, 1, 1, 0);
        check(&after_success, 1, 0, 1);
        check(&after_success, 1, 2, 1);
    }
}
