//! An OTP is accepted at most once, no matter how many times it is sent or which nodes receive it.
//!
//! This applies across all kills and restarts. Once an OTP is accepted, OTPs with lower counters must be rejected (RFC
//! 4226 section 7.2). An attempt with an unknown outcome may have consumed its OTP, so that OTP may later be accepted
//! or rejected, but never accepted twice.

use std::collections::BTreeMap;

use crate::timeline::{Attempt, Outcome, Record};

/// Reports accepted logins that should have been rejected.
pub fn violations(record: &Record) -> Vec<String> {
    let mut accepted: BTreeMap<&str, Vec<(u64, &Attempt)>> = BTreeMap::new();
    for attempt in record.attempts.iter().filter(|attempt| attempt.outcome == Outcome::Accepted) {
        match attempt.counter() {
            Some(counter) => accepted.entry(&attempt.serial).or_default().push((counter, attempt)),
            None => accepted.entry(&attempt.serial).or_default().push((u64::MAX, attempt)),
        }
    }
    accepted.values().flat_map(|logins| token_violations(logins)).collect()
}

fn token_violations(accepted: &[(u64, &Attempt)]) -> Vec<String> {
    let mut found = Vec::new();
    for (position, (counter, attempt)) in accepted.iter().enumerate() {
        if attempt.counter().is_none() {
            found.push(format!("invalid OTP accepted: {attempt}"));
            continue;
        }
        for (other_counter, other_attempt) in accepted.iter().skip(position.saturating_add(1)) {
            if other_attempt.counter().is_none() {
                continue;
            }
            let is_out_of_order = (other_counter < counter && attempt.ended_at < other_attempt.started)
                || (counter < other_counter && other_attempt.ended_at < attempt.started);
            if counter == other_counter {
                found.push(format!("OTP accepted twice: {attempt}; and {other_attempt}"));
            } else if is_out_of_order {
                found.push(format!("OTP accepted after a later one: {attempt}; and {other_attempt}"));
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Outcome::{Accepted, Rejected, Unavailable};
    use crate::timeline::SentOtp::{Valid, Wrong};

    #[test]
    fn detects_otp_accepted_on_two_nodes() {
        let attempts = [attempt(0, 9, 1, Valid(4), Accepted), attempt(1, 8, 2, Valid(4), Accepted)];
        assert_eq!(violations(&record(&attempts)).len(), 1);
    }

    #[test]
    fn detects_late_replay() {
        let again = [
            attempt(0, 9, 1, Valid(4), Accepted),
            attempt(20, 30, 1, Valid(5), Accepted),
            attempt(90, 99, 2, Valid(5), Accepted),
        ];
        assert_eq!(violations(&record(&again)).len(), 1);
    }

    #[test]
    fn detects_out_of_order_otps_unless_concurrent() {
        let later = [attempt(0, 9, 1, Valid(5), Accepted), attempt(20, 30, 2, Valid(4), Accepted)];
        assert_eq!(violations(&record(&later)).len(), 1);
        let concurrent = [attempt(0, 25, 1, Valid(5), Accepted), attempt(20, 30, 2, Valid(4), Accepted)];
        assert_eq!(violations(&record(&concurrent)), Vec::<String>::new());
    }

    #[test]
    fn detects_accepted_invalid_otp() {
        assert_eq!(violations(&record(&[attempt(0, 9, 1, Wrong, Accepted)])).len(), 1);
    }

    #[test]
    fn allows_a_single_acceptance() {
        let valid = [
            attempt(0, 9, 1, Valid(4), Unavailable),
            attempt(0, 9, 2, Valid(4), Rejected),
            attempt(10, 19, 3, Valid(4), Accepted),
            attempt(30, 39, 3, Valid(4), Rejected),
        ];
        assert_eq!(violations(&record(&valid)), Vec::<String>::new());
    }

    #[test]
    fn detects_replay_after_unknown_outcome() {
        let attempts = [
            attempt(0, 9, 1, Valid(4), Unavailable),
            attempt(10, 19, 3, Valid(4), Accepted),
            attempt(30, 39, 2, Valid(4), Accepted),
        ];
        assert_eq!(violations(&record(&attempts)).len(), 1);
    }
}
