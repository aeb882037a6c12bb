//! A valid OTP is never rejected, unless that OTP or a later OTP may already have been accepted.
//!
//! A rejection is justified by an accepted or indeterminate attempt that started before the rejection was returned. A
//! server that does not know the outcome must return 503, because clients treat `false` as a user error. OTPs beyond
//! the look-ahead window are exempt. TOTPs are checked even if a node's clock is wrong, since cluster time stays
//! correct.

use std::collections::BTreeMap;

use crate::cluster::COUNT_WINDOW;
use crate::oracle::TokenKind;
use crate::timeline::{Attempt, Outcome, Record};

/// Reports rejected logins that should have been accepted.
pub fn violations(record: &Record) -> Vec<String> {
    let mut by_token: BTreeMap<&str, Vec<&Attempt>> = BTreeMap::new();
    for attempt in &record.attempts {
        by_token.entry(&attempt.serial).or_default().push(attempt);
    }
    by_token.values().flat_map(|attempts| token_violations(attempts)).collect()
}

fn token_violations(attempts: &[&Attempt]) -> Vec<String> {
    let mut found = Vec::new();
    let refused = attempts.iter().filter(|attempt| attempt.outcome == Outcome::Rejected);
    for (attempt, counter) in refused.filter_map(|attempt| Some((*attempt, attempt.counter()?))) {
        let is_justified = attempts.iter().any(|other| {
            other.may_have_been_accepted()
                && other.started <= attempt.ended_at
                && other.counter().is_some_and(|used| used >= counter)
        });
        let used = attempts
            .iter()
            .filter(|other| other.outcome == Outcome::Accepted && other.ended_at <= attempt.started)
            .filter_map(|other| other.counter())
            .max();
        let next = used.map_or(0, |used| used.saturating_add(1));
        let in_window = attempt.kind == TokenKind::Totp || counter.saturating_sub(next) < COUNT_WINDOW;
        if !is_justified && in_window {
            found.push(format!("a fresh OTP was rejected: {attempt}"));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Outcome::{Accepted, NotSent, Rejected, Unavailable};
    use crate::timeline::SentOtp::{Valid, Wrong};

    #[test]
    fn detects_rejected_fresh_otp() {
        assert_eq!(violations(&record(&[attempt(0, 9, 1, Valid(0), Rejected)])).len(), 1);
        let after_older_otp = [attempt(0, 9, 1, Valid(0), Accepted), attempt(20, 30, 1, Valid(1), Rejected)];
        assert_eq!(violations(&record(&after_older_otp)).len(), 1);
    }

    #[test]
    fn later_acceptance_does_not_justify_rejection() {
        let before = [attempt(0, 9, 1, Valid(3), Rejected), attempt(10, 20, 2, Valid(3), Accepted)];
        assert_eq!(violations(&record(&before)).len(), 1);
        let unsent = [attempt(0, 9, 1, Valid(3), Rejected), attempt(0, 9, 2, Valid(3), NotSent)];
        assert_eq!(violations(&record(&unsent)).len(), 1);
    }

    #[test]
    fn replays_skipped_counters_and_wrong_digits_may_be_refused() {
        let valid = [
            attempt(0, 9, 1, Valid(3), Accepted),
            attempt(5, 9, 2, Valid(3), Rejected),
            attempt(20, 29, 2, Valid(2), Rejected),
            attempt(30, 39, 2, Valid(4), Unavailable),
            attempt(40, 49, 2, Valid(4), Rejected),
            attempt(50, 59, 2, Wrong, Rejected),
        ];
        assert_eq!(violations(&record(&valid)), Vec::<String>::new());
    }

    #[test]
    fn ignores_otp_beyond_the_window() {
        let out_of_window =
            [attempt(0, 9, 1, Valid(3), Accepted), attempt(20, 29, 2, Valid(4 + COUNT_WINDOW), Rejected)];
        assert_eq!(violations(&record(&out_of_window)), Vec::<String>::new());
    }
}
