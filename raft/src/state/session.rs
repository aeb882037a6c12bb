//! What the state remembers of a node's transactions, so that none is applied twice.

use std::collections::VecDeque;
use std::sync::Arc;

use tessera_core::time::UnixMillis;
use tessera_core::txn::Outcome;

/// Number of outcomes a session remembers at most.
pub(super) const OUTCOMES_MAX: usize = 4096;

/// A node's session: which of its transactions were applied, and with what outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Session {
    /// The node.
    pub node: u64,
    /// The random value the node drew when it opened the session.
    pub incarnation: [u8; 16],
    /// Transactions below this number are settled and forgotten.
    pub floor: u64,
    /// Outcomes of the remembered transactions, in the order of their numbers. They are some dozen, come at the end and go at the
    /// beginning, so a queue that is copied once for each log entry costs less than a tree.
    pub outcomes: Arc<VecDeque<(u64, Outcome)>>,
    /// Replicated time of the last transaction.
    pub last_used: UnixMillis,
}

impl Session {
    /// The outcome of a transaction, if it is remembered.
    pub(super) fn outcome(&self, sequence: u64) -> Option<&Outcome> {
        self.outcomes.get(self.place(sequence).ok()?).map(|(_, outcome)| outcome)
    }

    pub(super) fn remember(&mut self, sequence: u64, outcome: Outcome, acked_below: u64, time: UnixMillis) {
        let place = self.place(sequence);
        let outcomes = Arc::make_mut(&mut self.outcomes);
        if let Ok(known) = place {
            outcomes.remove(known);
        }
        let (Ok(at) | Err(at)) = place;
        outcomes.insert(at, (sequence, outcome));
        self.last_used = time;
        // Forgets what the node no longer awaits, and what exceeds the limit: that cannot be retried safely.
        self.floor = self.floor.max(acked_below);
        while let Some(&(oldest, _)) = outcomes.front()
            && (oldest < self.floor || outcomes.len() > OUTCOMES_MAX)
        {
            outcomes.pop_front();
            self.floor = self.floor.max(oldest.saturating_add(1));
        }
    }

    /// Where the outcome of a transaction is, or else where it belongs.
    fn place(&self, sequence: u64) -> Result<usize, usize> {
        if self.outcomes.back().is_none_or(|(last, _)| *last < sequence) {
            return Err(self.outcomes.len());
        }
        self.outcomes.binary_search_by_key(&sequence, |(known, _)| *known)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;
    use tessera_core::txn::Revision;

    use super::*;

    proptest! {
        /// Transactions of one node overtake each other, and come again after a change of the leader.
        #[test]
        fn outcomes_are_found_in_whatever_order_they_came(
            applied in proptest::collection::vec((0..60u64, 0..30u64), 0..80),
        ) {
            let time = UnixMillis(0);
            let mut session = Session { node: 1, incarnation: [0; 16], floor: 0, outcomes: Arc::default(), last_used: time };
            let (mut expected, mut floor) = (BTreeMap::new(), 0);
            for (revision, (sequence, acked_below)) in (0..).zip(applied) {
                let (outcome, pinned) = (Outcome::Committed(Revision(revision)), session.clone());
                let before: Vec<_> = pinned.outcomes.iter().cloned().collect();
                session.remember(sequence, outcome.clone(), acked_below, time);
                floor = acked_below.max(floor);
                expected.insert(sequence, outcome);
                expected = expected.split_off(&floor);
                prop_assert_eq!(session.floor, floor);
                prop_assert!(session.outcomes.iter().cloned().eq(expected.clone()));
                prop_assert!((0..60).all(|sequence| session.outcome(sequence) == expected.get(&sequence)));
                prop_assert!(pinned.outcomes.iter().eq(&before));
            }
        }
    }
}
