//! The timeline is linearizable.
//!
//! Each counter-based token is checked separately, which suffices because linearizability is local (Herlihy and Wing
//! 1990, theorem 1). Its logins and reads must have a total order that respects real time and in which a model token
//! (RFC 4226 section 7.2, plus a fail counter) gives the same responses. A request with an unknown outcome may take
//! effect at any time after it was sent, or never. This implies that no OTP is accepted twice and no fresh OTP is
//! rejected. It also detects rejections that were counted twice.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use crate::cluster::COUNT_WINDOW;
use crate::linearizability_checker::{self, Call, Specification, Verdict};
use crate::oracle::TokenKind;
use crate::timeline::{Attempt, Outcome, Record, SentOtp, TokenCounters, TokenRead};

/// Maximum number of states searched per token (a few hundred megabytes).
const STATES_MAX: usize = 2_000_000;

/// Number of calls to print on either side of a violation.
const CONTEXT_CALLS: usize = 12;

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// One message per token whose timeline is not linearizable.
    pub violations: Vec<String>,
    /// Number of tokens whose timeline is linearizable.
    pub linearizable: usize,
    /// Number of tokens for which the linearizability search gave up without a result.
    pub undecided: usize,
}

/// Model of an RFC 4226 token.
struct HotpToken;

#[derive(Debug, Clone, PartialEq)]
enum Operation {
    Login { sent: SentOtp, accepted: Option<bool> },
    Read(TokenCounters),
}

/// The next acceptable counter and the fail count. Replaying the last accepted OTP does not count as a failure.
type Counters = (u64, u64);

impl Specification for HotpToken {
    type State = Counters;
    type Operation = Operation;

    fn initial(&self) -> Counters {
        (0, 0)
    }

    fn apply(&self, (next, failures): &Counters, operation: &Operation) -> Option<Counters> {
        match operation {
            Operation::Read(observed) => {
                let is_consistent = u64::try_from(observed.next_counter) == Ok(*next)
                    && u64::try_from(observed.fail_count) == Ok(*failures);
                is_consistent.then_some((*next, *failures))
            }
            Operation::Login { sent, accepted } => {
                let fresh = match sent {
                    SentOtp::Valid(counter)
                        if (*next..next.saturating_add(COUNT_WINDOW)).contains(counter) =>
                    {
                        Some(counter.saturating_add(1))
                    }
                    SentOtp::Valid(_) | SentOtp::Wrong => None,
                };
                if accepted.is_some_and(|accepted| accepted != fresh.is_some()) {
                    return None;
                }
                let is_last_accepted = next.checked_sub(1).map(SentOtp::Valid) == Some(*sent);
                Some(fresh.map_or((*next, failures.saturating_add(u64::from(!is_last_accepted))), |after| {
                    (after, 0)
                }))
            }
        }
    }
}

pub fn check(record: &Record) -> Report {
    let mut tokens: BTreeMap<&str, Vec<(Call<Operation>, String)>> = BTreeMap::new();
    for attempt in record.attempts.iter().filter(|attempt| attempt.kind == TokenKind::Hotp) {
        if let Some(call) = login(attempt) {
            tokens.entry(&attempt.serial).or_default().push((call, attempt.to_string()));
        }
    }
    for reading in &record.reads {
        // Ignore reads of tokens that have no login attempts.
        if let Some(calls) = tokens.get_mut(reading.serial.as_str()) {
            calls.push((read_call(reading), format!("{reading:?}")));
        }
    }
    let mut report = Report::default();
    for (serial, calls) in tokens {
        let (calls, texts): (Vec<_>, Vec<_>) = calls.into_iter().unzip();
        match linearizability_checker::check(&HotpToken, &calls, STATES_MAX) {
            Verdict::Linearizable => report.linearizable = report.linearizable.saturating_add(1),
            Verdict::Undecided => report.undecided = report.undecided.saturating_add(1),
            Verdict::NotLinearizable(stuck) => {
                report.violations.push(describe(serial, &calls, &texts, stuck));
            }
        }
    }
    report
}

fn login(attempt: &Attempt) -> Option<Call<Operation>> {
    let (accepted, answered) = match attempt.outcome {
        Outcome::Accepted => (Some(true), Some(attempt.ended_at)),
        Outcome::Rejected => (Some(false), Some(attempt.ended_at)),
        Outcome::Unavailable | Outcome::Unanswered(_) | Outcome::Unexpected(_) => (None, None),
        Outcome::NotSent => return None,
    };
    let operation = Operation::Login { sent: attempt.sent, accepted };
    Some(Call { operation, sent_at: attempt.started, answered_at: answered })
}

fn read_call(read: &TokenRead) -> Call<Operation> {
    Call {
        operation: Operation::Read(read.counters),
        sent_at: read.started_at,
        answered_at: Some(read.ended_at),
    }
}

fn describe(serial: &str, calls: &[Call<Operation>], texts: &[String], failed_index: usize) -> String {
    let mut order: Vec<(&Call<Operation>, &String, bool)> = calls
        .iter()
        .zip(texts)
        .enumerate()
        .map(|(at, (call, text))| (call, text, at == failed_index))
        .collect();
    order.sort_by_key(|(call, ..)| call.sent_at);
    let at = order.iter().position(|(.., is_stuck)| *is_stuck).unwrap_or_default();
    let mut text = format!("{serial}: not linearizable at the response marked with >");
    let context = order.iter().skip(at.saturating_sub(CONTEXT_CALLS)).take(2 * CONTEXT_CALLS);
    for (_, line, is_stuck) in context {
        // Writing to a string cannot fail.
        let _ = write!(text, "\n    {} {line}", if *is_stuck { '>' } else { ' ' });
    }
    text
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::invariant::histories::{attempt, record};
    use crate::timeline::Outcome::{Accepted, Rejected, Unavailable};
    use crate::timeline::SentOtp::{Valid, Wrong};

    fn token_read(from: u64, to: u64, next_counter: i64, fail_count: i64) -> TokenRead {
        TokenRead {
            serial: "T".into(),
            started_at: Duration::from_millis(from),
            ended_at: Duration::from_millis(to),
            counters: TokenCounters { next_counter, fail_count },
        }
    }

    #[track_caller]
    fn assert_violation_count(attempts: &[Attempt], readings: &[TokenRead], violations: usize) {
        let record = Record { reads: readings.to_vec(), ..record(attempts) };
        let report = check(&record);
        assert_eq!(report.violations.len(), violations, "{report:?}");
        assert_eq!(report.linearizable + report.violations.len(), 1);
    }

    #[test]
    fn normal_timeline_is_linearizable() {
        let logins = [
            attempt(0, 9, 1, Valid(0), Accepted),
            attempt(10, 19, 2, Valid(0), Rejected),
            attempt(20, 29, 3, Wrong, Rejected),
            attempt(40, 49, 3, Valid(3), Accepted),
        ];
        assert_violation_count(&logins, &[token_read(30, 39, 1, 1), token_read(50, 59, 4, 0)], 0);
    }

    #[test]
    fn detects_otp_accepted_twice() {
        assert_violation_count(
            &[attempt(0, 9, 1, Valid(4), Accepted), attempt(1, 8, 2, Valid(4), Accepted)],
            &[],
            1,
        );
    }

    #[test]
    fn detects_rejected_fresh_otp() {
        assert_violation_count(&[attempt(0, 9, 1, Valid(0), Rejected)], &[], 1);
        let concurrent = [attempt(0, 9, 1, Valid(0), Rejected), attempt(0, 9, 1, Valid(0), Accepted)];
        assert_violation_count(&concurrent, &[], 0);
        let too_late = [attempt(0, 9, 1, Valid(0), Rejected), attempt(10, 19, 1, Valid(0), Accepted)];
        assert_violation_count(&too_late, &[], 1);
    }

    /// Without deduplication of retried proposals, a wrong OTP is correctly rejected but counts as two failures.
    #[test]
    fn detects_rejection_counted_twice() {
        let refused = [attempt(0, 9, 1, Wrong, Rejected)];
        assert_violation_count(&refused, &[token_read(10, 19, 0, 1)], 0);
        assert_violation_count(&refused, &[token_read(10, 19, 0, 2)], 1);
        assert_violation_count(&refused, &[token_read(10, 19, 0, 0)], 1);
        assert_violation_count(&refused, &[token_read(5, 19, 0, 0)], 0);
    }

    /// Each response is valid on its own, but together they imply that the counter decreased.
    #[test]
    fn detects_decreasing_counter() {
        let logins = [attempt(0, 9, 1, Valid(5), Accepted), attempt(20, 29, 2, Valid(7), Accepted)];
        assert_violation_count(&logins, &[token_read(10, 19, 6, 0), token_read(30, 39, 8, 0)], 0);
        assert_violation_count(&logins, &[token_read(10, 19, 8, 0), token_read(30, 39, 6, 0)], 1);
    }

    #[test]
    fn unknown_outcome_accounts_for_at_most_one_accepted_otp() {
        let unknown = attempt(0, 9, 1, Valid(2), Unavailable);
        assert_violation_count(
            &[unknown.clone(), attempt(10, 19, 2, Valid(2), Rejected)],
            &[token_read(20, 29, 3, 0)],
            0,
        );
        assert_violation_count(
            &[unknown.clone(), attempt(10, 19, 2, Valid(2), Accepted)],
            &[token_read(20, 29, 3, 0)],
            0,
        );
        // If the attempt with the unknown outcome was applied second, it was rejected without counting as a failure.
        assert_violation_count(
            &[unknown.clone(), attempt(10, 19, 2, Valid(2), Accepted)],
            &[token_read(20, 29, 3, 1)],
            1,
        );
        assert_violation_count(
            &[unknown, attempt(10, 19, 2, Valid(2), Rejected)],
            &[token_read(20, 29, 0, 1)],
            1,
        );
    }

    #[test]
    fn report_marks_the_violation() {
        let report = check(&record(&[
            attempt(0, 9, 1, Valid(4), Accepted),
            attempt(10, 19, 2, Valid(4), Accepted),
            attempt(20, 29, 3, Wrong, Rejected),
        ]));
        let marked_line =
            report.violations[0].lines().find(|line| line.contains('>') && line.contains("Valid"));
        assert!(marked_line.is_some_and(|line| line.contains("at node 2")), "{report:?}");
    }
}
