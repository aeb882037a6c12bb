//! The timeline of a run: every request with its node, timing and outcome.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::oracle::TokenKind;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TokenCounters {
    /// `LinOtp.Count`: the next acceptable counter.
    pub next_counter: i64,
    /// `LinOtp.FailCount`.
    pub fail_count: i64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SentOtp {
    /// A valid OTP for this HOTP counter or TOTP time step.
    Valid(u64),
    /// Digits that are not a valid OTP for the token.
    Wrong,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outcome {
    /// The login was accepted: the reply contained `value: true`.
    Accepted,
    /// The login was rejected: the reply contained `value: false`.
    Rejected,
    /// HTTP 503: the outcome is unknown.
    Unavailable,
    /// No complete response: the connection broke or timed out.
    Unanswered(String),
    /// No connection was made, so nothing was sent.
    NotSent,
    /// A response that should never occur in these tests.
    Unexpected(String),
}

impl Outcome {
    /// Returns true if the server accepted or rejected the login.
    pub fn is_definite(&self) -> bool {
        matches!(self, Self::Accepted | Self::Rejected)
    }

    /// Returns true if the request may have been processed without the client knowing.
    pub fn is_unknown(&self) -> bool {
        match self {
            Self::Unavailable | Self::Unanswered(_) | Self::Unexpected(_) => true,
            Self::Accepted | Self::Rejected | Self::NotSent => false,
        }
    }
}

/// One `/validate` request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    pub serial: String,
    pub kind: TokenKind,
    pub sent: SentOtp,
    /// The target node, or `None` if the client picked one itself.
    pub node: Option<u64>,
    /// When the request was sent, relative to the start of the timeline.
    pub started: Duration,
    /// When the request completed or failed.
    pub ended_at: Duration,
    pub outcome: Outcome,
}

impl Attempt {
    /// Returns the counter if a valid OTP was sent.
    pub fn counter(&self) -> Option<u64> {
        match self.sent {
            SentOtp::Valid(counter) => Some(counter),
            SentOtp::Wrong => None,
        }
    }

    /// Returns true if this attempt consumed or may have consumed its OTP.
    pub fn may_have_been_accepted(&self) -> bool {
        self.counter().is_some() && (self.outcome == Outcome::Accepted || self.outcome.is_unknown())
    }
}

impl fmt::Display for Attempt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { serial, kind: _, sent, node, started, ended_at: ended, outcome } = self;
        write!(
            f,
            "{serial} {sent:?} at node {} from {} to {} ms: {outcome:?}",
            node.map_or_else(|| "any".to_owned(), |id| id.to_string()),
            started.as_millis(),
            ended.as_millis()
        )
    }
}

/// One `/admin/init` request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Enrollment {
    pub serial: String,
    pub acknowledged: bool,
}

/// An `/admin/show` request for a single token, and its response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokenRead {
    pub serial: String,
    pub started_at: Duration,
    pub ended_at: Duration,
    pub counters: TokenCounters,
}

/// The point at which quorum was gained or lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct QuorumChange {
    pub from: Duration,
    pub has_quorum: bool,
}

/// A period during which a process was down or frozen.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub node: u64,
    /// When the signal was sent.
    pub from: Duration,
    /// When the node became ready again, or `None` if it is still down.
    pub until: Option<Duration>,
}

/// All requests, outages and faults recorded so far.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Record {
    pub attempts: Vec<Attempt>,
    pub enrollments: Vec<Enrollment>,
    pub reads: Vec<TokenRead>,
    pub outages: Vec<Outage>,
    /// Gains and losses of quorum, in chronological order.
    pub quorum_changes: Vec<QuorumChange>,
    /// Number of times each fault was injected.
    pub fault_counts: BTreeMap<&'static str, usize>,
}

impl Record {
    /// Returns a token's login attempts in order of completion.
    pub fn attempts_of<'a>(&'a self, serial: &'a str) -> impl Iterator<Item = &'a Attempt> {
        self.attempts.iter().filter(move |attempt| attempt.serial == serial)
    }

    pub fn count(&self, outcome: &Outcome) -> usize {
        self.attempts.iter().filter(|attempt| attempt.outcome == *outcome).count()
    }

    pub fn count_unknown(&self) -> usize {
        self.attempts.iter().filter(|attempt| attempt.outcome.is_unknown()).count()
    }
}

impl Record {
    /// Returns the longest gap between consecutive successful logins since `from`.
    pub fn longest_gap(&self, from: Duration) -> Duration {
        let mut successes: Vec<Duration> =
            self.attempts_accepted_since(from).map(|attempt| attempt.ended_at).collect();
        successes.push(from);
        successes.sort();
        let gaps =
            successes.iter().zip(successes.iter().skip(1)).map(|(one, next)| next.saturating_sub(*one));
        gaps.max().unwrap_or(Duration::MAX)
    }

    /// Returns the highest latency of a successful login since `from`.
    pub fn slowest_login(&self, from: Duration) -> Duration {
        let latencies = self
            .attempts_accepted_since(from)
            .map(|attempt| attempt.ended_at.saturating_sub(attempt.started));
        latencies.max().unwrap_or_default()
    }

    fn attempts_accepted_since(&self, from: Duration) -> impl Iterator<Item = &Attempt> {
        let accepted = self.attempts.iter().filter(|attempt| attempt.outcome == Outcome::Accepted);
        accepted.filter(move |attempt| attempt.ended_at >= from)
    }
}

/// The timeline being recorded, shared by all clients and fault injectors.
#[derive(Debug)]
pub struct Timeline {
    start: Instant,
    record: Mutex<Record>,
}

impl Default for Timeline {
    fn default() -> Self {
        Self { start: Instant::now(), record: Mutex::new(Record::default()) }
    }
}

impl Timeline {
    /// Returns the time since the start of the timeline.
    pub fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Returns a snapshot of the timeline.
    pub fn record(&self) -> Record {
        self.lock().clone()
    }

    pub fn add_attempt(&self, attempt: Attempt) {
        self.lock().attempts.push(attempt);
    }

    pub fn add_enrollment(&self, enrollment: Enrollment) {
        self.lock().enrollments.push(enrollment);
    }

    pub fn add_read(&self, read: TokenRead) {
        self.lock().reads.push(read);
    }

    /// Records whether the cluster currently has a quorum.
    pub fn set_quorum(&self, exists: bool) {
        let from = self.now();
        let changes = &mut self.lock().quorum_changes;
        if changes.last().is_none_or(|last| last.has_quorum != exists) {
            changes.push(QuorumChange { from, has_quorum: exists });
        }
    }

    pub fn count_fault(&self, name: &'static str) {
        let mut record = self.lock();
        let count = record.fault_counts.entry(name).or_default();
        *count = count.saturating_add(1);
    }

    /// Returns the number of logins accepted so far.
    pub fn accepted(&self) -> usize {
        self.lock().count(&Outcome::Accepted)
    }

    /// Returns true if a login sent after `since` was accepted.
    pub fn accepted_since(&self, since: Duration) -> bool {
        self.any_accepted(since, |_| true)
    }

    /// Like `accepted_since`, but ignores logins sent to `node`.
    pub fn accepted_elsewhere_since(&self, since: Duration, node: u64) -> bool {
        self.any_accepted(since, |attempt| attempt.node != Some(node))
    }

    fn any_accepted(&self, since: Duration, condition: impl Fn(&Attempt) -> bool) -> bool {
        let record = self.lock();
        let recent = record.attempts.iter().rev().take_while(|attempt| attempt.ended_at >= since);
        let mut accepted = recent.filter(|attempt| attempt.outcome == Outcome::Accepted);
        accepted.any(|attempt| attempt.started > since && condition(attempt))
    }

    pub fn mark_down(&self, node: u64) {
        let from = self.now();
        self.lock().outages.push(Outage { node, from, until: None });
    }

    pub fn mark_node_up(&self, node: u64) {
        let now = self.now();
        for outage in self.lock().outages.iter_mut().filter(|outage| outage.node == node) {
            outage.until.get_or_insert(now);
        }
    }

    fn lock(&self) -> MutexGuard<'_, Record> {
        self.record.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::invariant::histories::{attempt, record};

    #[test]
    fn longest_gap_counts_only_successes_after_the_start() {
        let logins = [
            attempt(0, 10, 1, SentOtp::Valid(0), Outcome::Accepted),
            attempt(900, 1_000, 1, SentOtp::Valid(1), Outcome::Accepted),
            attempt(1_000, 1_900, 1, SentOtp::Valid(2), Outcome::Rejected),
            attempt(1_100, 2_500, 1, SentOtp::Valid(3), Outcome::Accepted),
        ];
        let timeline = record(&logins);
        assert_eq!(timeline.longest_gap(Duration::from_millis(900)), Duration::from_millis(1_500));
        assert_eq!(timeline.slowest_login(Duration::from_millis(900)), Duration::from_millis(1_400));
        assert_eq!(record(&[]).longest_gap(Duration::ZERO), Duration::MAX);
    }
}
