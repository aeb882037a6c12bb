//! A linearizability checker.
//!
//! A timeline is *linearizable* (Herlihy and Wing, "Linearizability: a correctness condition for concurrent objects",
//! 1990) if each request can be assigned an instant between its invocation and response such that all responses match
//! those of a sequential object. The search is Wing and Gong's ("Testing and verifying concurrent objects", 1993) with
//! Lowe's improvement ("Testing for linearizability", 2017): a branch is pruned when it reaches a combination of
//! linearized requests and object state that was already visited.
//!
//! A request with an unknown outcome may have taken effect at any time after it was sent, or never.

use std::collections::{HashMap, HashSet};
use std::hash::Hash;
use std::time::Duration;

/// The sequential model that a timeline is checked against.
pub trait Specification {
    type State: Clone + Eq + Hash;
    /// A request and its response, if any.
    type Operation: PartialEq;

    fn initial(&self) -> Self::State;

    /// Returns the next state, or `None` if the operation's response is impossible in `state`.
    fn apply(&self, state: &Self::State, operation: &Self::Operation) -> Option<Self::State>;
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Call<O> {
    pub operation: O,
    pub sent_at: Duration,
    /// When the response arrived; `None` if the outcome is unknown.
    pub answered_at: Option<Duration>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Linearizable,
    /// Contains the index of the first call that cannot be linearized.
    NotLinearizable(usize),
    /// The search gave up.
    Undecided,
}

/// Searches for a linearization, giving up after `limit` distinct states.
pub fn check<S: Specification>(object: &S, calls: &[Call<S::Operation>], limit: usize) -> Verdict {
    let mut search = Search::new(object, calls);
    search.run(limit)
}

/// Sentinel index for both ends of the event list.
const NONE: usize = usize::MAX;

/// An invocation or response, in a linked list that supports removal and reinsertion.
#[derive(Debug, Clone, Copy)]
struct Event {
    call: usize,
    is_response: bool,
    previous: usize,
    next: usize,
}

struct Search<'a, S: Specification> {
    object: &'a S,
    calls: &'a [Call<S::Operation>],
    events: Vec<Event>,
    head: usize,
    /// For each call, the index of its invocation event. `answered_at` holds the index of its response event.
    sent_at: Vec<usize>,
    answered_at: Vec<usize>,
    /// For each call with an unknown outcome, the previous identical call. Such calls are interchangeable, so trying
    /// them only in the order they were sent avoids searching all their subsets.
    previous_identical_operation: HashMap<usize, usize>,
    linearized: Vec<u64>,
    state: S::State,
    seen: HashSet<(Vec<u64>, S::State)>,
    /// The calls linearized so far, each paired with the state before that call.
    path: Vec<(usize, S::State)>,
}

impl<'a, S: Specification> Search<'a, S> {
    fn new(object: &'a S, calls: &'a [Call<S::Operation>]) -> Self {
        // At equal times, invocations sort before responses, so that the calls count as concurrent.
        let mut order: Vec<(Duration, bool, usize)> = Vec::new();
        for (number, call) in calls.iter().enumerate() {
            order.push((call.sent_at, false, number));
            order.extend(call.answered_at.map(|answered| (answered, true, number)));
        }
        order.sort_unstable();
        let (mut sent_at, mut answered_at) = (vec![NONE; calls.len()], vec![NONE; calls.len()]);
        let last = order.len().wrapping_sub(1);
        let mut events = Vec::with_capacity(order.len());
        for (index, (_, is_answer, call)) in order.into_iter().enumerate() {
            let indexes = if is_answer { &mut answered_at } else { &mut sent_at };
            if let Some(slot) = indexes.get_mut(call) {
                *slot = index;
            }
            let next = if index == last { NONE } else { index.wrapping_add(1) };
            events.push(Event { call, is_response: is_answer, previous: index.wrapping_sub(1), next });
        }
        let head = if events.is_empty() { NONE } else { 0 };
        let linearized = vec![0; calls.len().div_ceil(64)];
        let (state, seen, path) = (object.initial(), HashSet::new(), Vec::new());
        let mut unanswered: Vec<_> =
            calls.iter().enumerate().filter(|(_, call)| call.answered_at.is_none()).collect();
        unanswered.sort_by_key(|(_, call)| call.sent_at);
        let mut previous_identical = HashMap::new();
        while let Some((number, call)) = unanswered.pop() {
            let previous = unanswered.iter().rfind(|(_, other)| other.operation == call.operation);
            previous_identical.extend(previous.map(|(previous, _)| (number, *previous)));
        }
        Self {
            object,
            calls,
            events,
            head,
            sent_at,
            answered_at,
            previous_identical_operation: previous_identical,
            linearized,
            state,
            seen,
            path,
        }
    }

    fn run(&mut self, limit: usize) -> Verdict {
        let mut waiting = self.calls.iter().filter(|call| call.answered_at.is_some()).count();
        // Remember the call at which the deepest search path got stuck, to report it as the violation.
        let (mut fewest, mut unexplained) = (usize::MAX, 0);
        let mut at = self.head;
        while waiting > 0 {
            match self.events.get(at).copied() {
                Some(event) if !event.is_response => {
                    if self.try_linearize(event.call) {
                        waiting = waiting.saturating_sub(usize::from(self.is_answered(event.call)));
                        at = self.head;
                        if self.seen.len() > limit {
                            return Verdict::Undecided;
                        }
                    } else {
                        at = event.next;
                    }
                }
                stuck => {
                    if let Some(event) = stuck
                        && waiting < fewest
                    {
                        (fewest, unexplained) = (waiting, event.call);
                    }
                    let Some(call) = self.backtrack() else { return Verdict::NotLinearizable(unexplained) };
                    waiting = waiting.saturating_add(usize::from(self.is_answered(call)));
                    at = self
                        .sent_at
                        .get(call)
                        .and_then(|index| self.events.get(*index))
                        .map_or(NONE, |event| event.next);
                }
            }
        }
        Verdict::Linearizable
    }

    fn is_answered(&self, call: usize) -> bool {
        self.calls.get(call).is_some_and(|call| call.answered_at.is_some())
    }

    /// Linearizes `call` next, if that is valid and leads to an unvisited state.
    fn try_linearize(&mut self, call: usize) -> bool {
        if self.previous_identical_operation.get(&call).is_some_and(|previous| !self.is_linearized(*previous))
        {
            return false;
        }
        let Some(operation) = self.calls.get(call).map(|call| &call.operation) else { return false };
        let Some(next) = self.object.apply(&self.state, operation) else { return false };
        self.toggle_linearized(call);
        if !self.seen.insert((self.linearized.clone(), next.clone())) {
            self.toggle_linearized(call);
            return false;
        }
        self.path.push((call, std::mem::replace(&mut self.state, next)));
        self.unlink(self.sent_at.get(call).copied());
        self.unlink(self.answered_at.get(call).copied());
        true
    }

    fn backtrack(&mut self) -> Option<usize> {
        let (call, state) = self.path.pop()?;
        self.state = state;
        self.toggle_linearized(call);
        // Relink in reverse order, so that each event's neighbours are the same as when it was unlinked.
        self.relink(self.answered_at.get(call).copied());
        self.relink(self.sent_at.get(call).copied());
        Some(call)
    }

    fn is_linearized(&self, call: usize) -> bool {
        self.linearized.get(call / 64).is_some_and(|word| word & (1 << (call % 64)) != 0)
    }

    fn toggle_linearized(&mut self, call: usize) {
        if let Some(word) = self.linearized.get_mut(call / 64) {
            *word ^= 1 << (call % 64);
        }
    }

    fn unlink(&mut self, index: Option<usize>) {
        let Some(Event { previous, next, .. }) = index.and_then(|index| self.events.get(index)).copied()
        else {
            return;
        };
        self.set_links(previous, next, next, previous);
    }

    fn relink(&mut self, index: Option<usize>) {
        let Some((index, Event { previous, next, .. })) =
            index.and_then(|index| Some((index, *self.events.get(index)?)))
        else {
            return;
        };
        self.set_links(previous, index, next, index);
    }

    /// Sets the successor of `previous` and the predecessor of `next`.
    fn set_links(&mut self, previous: usize, successor: usize, next: usize, predecessor: usize) {
        match self.events.get_mut(previous) {
            Some(event) => event.next = successor,
            None => self.head = successor,
        }
        if let Some(event) = self.events.get_mut(next) {
            event.previous = predecessor;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// An integer register, initially 0.
    struct Register;

    #[derive(Debug, Clone, PartialEq)]
    enum RegisterOperation {
        Write(u64),
        Read(u64),
        /// Compare-and-swap, with its result if known.
        CompareAndSwap(u64, u64, Option<bool>),
    }
    use RegisterOperation::{CompareAndSwap, Read, Write};

    impl Specification for Register {
        type State = u64;
        type Operation = RegisterOperation;

        fn initial(&self) -> u64 {
            0
        }

        fn apply(&self, state: &u64, access: &RegisterOperation) -> Option<u64> {
            match access {
                Write(value) => Some(*value),
                Read(value) => (value == state).then_some(*state),
                CompareAndSwap(expected, value, answer) => {
                    let done = expected == state;
                    let after = if done { *value } else { *state };
                    answer.is_none_or(|answer| answer == done).then_some(after)
                }
            }
        }
    }

    fn call(sent: u64, answered: u64, operation: RegisterOperation) -> Call<RegisterOperation> {
        let answered = Some(Duration::from_millis(answered));
        Call { operation, sent_at: Duration::from_millis(sent), answered_at: answered }
    }

    fn unanswered_call(sent: u64, operation: RegisterOperation) -> Call<RegisterOperation> {
        Call { operation, sent_at: Duration::from_millis(sent), answered_at: None }
    }

    #[track_caller]
    fn assert_verdict(calls: &[Call<RegisterOperation>], expected: Verdict) {
        assert_eq!(check(&Register, calls, 1_000_000), expected);
    }

    #[test]
    fn checks_sequential_timelines() {
        assert_verdict(&[], Verdict::Linearizable);
        assert_verdict(&[call(0, 1, Write(5)), call(2, 3, Read(5))], Verdict::Linearizable);
        assert_verdict(&[call(0, 1, Write(5)), call(2, 3, Read(0))], Verdict::NotLinearizable(1));
        let stale = [call(0, 1, Write(5)), call(2, 3, Read(5)), call(4, 5, Read(6)), call(6, 7, Read(5))];
        assert_verdict(&stale, Verdict::NotLinearizable(2));
    }

    /// The register example from Herlihy and Wing: a read concurrent with a write may see the old or the new value.
    #[test]
    fn concurrent_requests_may_take_effect_in_any_order() {
        for seen in [0, 5] {
            assert_verdict(&[call(0, 10, Write(5)), call(1, 9, Read(seen))], Verdict::Linearizable);
        }
        assert_verdict(&[call(0, 10, Write(5)), call(1, 9, Read(7))], Verdict::NotLinearizable(1));
        // A request sent exactly when another one completes counts as concurrent.
        assert_verdict(&[call(0, 10, Write(5)), call(10, 12, Read(0))], Verdict::Linearizable);
    }

    /// Each read is valid on its own, but reading the old value after the new one is not linearizable.
    #[test]
    fn stale_read_is_not_linearizable() {
        let new_then_old = [call(0, 100, Write(5)), call(10, 20, Read(5)), call(30, 40, Read(0))];
        assert_verdict(&new_then_old, Verdict::NotLinearizable(2));
        let old_then_new = [call(0, 100, Write(5)), call(10, 20, Read(0)), call(30, 40, Read(5))];
        assert_verdict(&old_then_new, Verdict::Linearizable);
    }

    /// Two readers that disagree about the order of two writes.
    #[test]
    fn readers_must_agree_on_one_order() {
        let calls = |third, fourth| {
            [
                call(0, 100, Write(1)),
                call(0, 100, Write(2)),
                call(10, 20, Read(1)),
                call(30, 40, Read(2)),
                call(10, 21, Read(third)),
                call(30, 41, Read(fourth)),
            ]
        };
        assert_verdict(&calls(1, 2), Verdict::Linearizable);
        assert!(matches!(check(&Register, &calls(2, 1), 1_000_000), Verdict::NotLinearizable(_)));
    }

    #[test]
    fn only_one_concurrent_swap_succeeds() {
        let both =
            [call(0, 10, CompareAndSwap(0, 1, Some(true))), call(0, 10, CompareAndSwap(0, 2, Some(true)))];
        assert!(matches!(check(&Register, &both, 1_000_000), Verdict::NotLinearizable(_)));
        let one =
            [call(0, 10, CompareAndSwap(0, 1, Some(true))), call(0, 10, CompareAndSwap(0, 2, Some(false)))];
        assert_verdict(&one, Verdict::Linearizable);
    }

    #[test]
    fn unknown_outcome_may_take_effect_later_or_never() {
        let seen = |value| [unanswered_call(0, Write(5)), call(10, 20, Read(0)), call(30, 40, Read(value))];
        assert_verdict(&seen(0), Verdict::Linearizable);
        assert_verdict(&seen(5), Verdict::Linearizable);
        assert_verdict(&seen(6), Verdict::NotLinearizable(2));
        // A request with an unknown outcome cannot take effect before it was sent, or more than once.
        assert_verdict(&[call(0, 10, Read(5)), unanswered_call(20, Write(5))], Verdict::NotLinearizable(0));
        let applied_twice = [
            unanswered_call(0, CompareAndSwap(0, 5, None)),
            call(10, 20, Read(5)),
            call(30, 40, Write(0)),
            call(50, 60, Read(0)),
            call(70, 80, Read(5)),
        ];
        assert_verdict(&applied_twice, Verdict::NotLinearizable(4));
        assert_verdict(&[unanswered_call(0, Write(5)), unanswered_call(1, Write(6))], Verdict::Linearizable);
    }

    #[test]
    fn search_gives_up_at_the_limit() {
        let mut calls: Vec<_> = (0..20).map(|value| unanswered_call(0, Write(value + 1))).collect();
        calls.push(call(10, 20, Read(99)));
        assert_eq!(check(&Register, &calls, 1_000), Verdict::Undecided);
    }

    #[test]
    fn identical_unanswered_calls_do_not_exhaust_the_limit() {
        let mut calls = vec![unanswered_call(0, Write(5)); 20];
        calls.push(call(10, 20, Read(99)));
        assert_eq!(check(&Register, &calls, 1_000), Verdict::NotLinearizable(20));
    }

    /// Compares the search with a brute-force check of every possible ordering, on small random timelines.
    #[test]
    fn search_agrees_with_brute_force() {
        let mut rng = crate::environment::SeededRng::new(20_261_122);
        let (mut yes, mut no) = (0, 0);
        for _ in 0..3_000 {
            let count = rng.between(1, 5);
            let calls: Vec<Call<RegisterOperation>> = (0..count)
                .map(|_| {
                    let sent = rng.between(0, 20);
                    let value = rng.between(0, 2);
                    let other = rng.between(0, 2);
                    let done = rng.between(0, 1) == 1;
                    let known = rng.between(0, 3) > 0;
                    let operation = match rng.between(0, 2) {
                        0 => Write(value),
                        1 if known => Read(value),
                        _ => CompareAndSwap(value, other, known.then_some(done)),
                    };
                    let answered = sent + rng.between(1, 12);
                    if known { call(sent, answered, operation) } else { unanswered_call(sent, operation) }
                })
                .collect();
            let expected = has_valid_ordering(&calls, &mut vec![false; calls.len()], 0);
            let found = check(&Register, &calls, 1_000_000) == Verdict::Linearizable;
            assert_eq!(found, expected, "{calls:?}");
            if expected { yes += 1 } else { no += 1 }
        }
        assert!(yes > 500 && no > 500, "too few cases of one kind: {yes} linearizable, {no} not");
    }

    /// Returns true if a valid linearization exists, by trying every ordering.
    fn has_valid_ordering(calls: &[Call<RegisterOperation>], linearized: &mut Vec<bool>, state: u64) -> bool {
        if calls
            .iter()
            .zip(linearized.iter())
            .all(|(call, linearized)| *linearized || call.answered_at.is_none())
        {
            return true;
        }
        for next in 0..calls.len() {
            let must_precede = |other: usize| {
                !linearized[other]
                    && calls[other].answered_at.is_some_and(|answered| answered < calls[next].sent_at)
            };
            if linearized[next] || (0..calls.len()).any(must_precede) {
                continue;
            }
            if let Some(after) = Register.apply(&state, &calls[next].operation) {
                linearized[next] = true;
                if has_valid_ordering(calls, linearized, after) {
                    return true;
                }
                linearized[next] = false;
            }
        }
        false
    }
}
