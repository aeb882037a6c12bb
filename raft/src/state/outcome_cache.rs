//! Per-session outcome cache, used to deduplicate transactions.

use std::collections::VecDeque;
use std::sync::Arc;

use tessera_core::state::txn::Outcome;
use tessera_core::time::UnixMillis;

pub(super) const MAX_OUTCOMES: usize = 4096;

/// A node's session: which of its transactions were applied, and with what outcome.
/// Stored in snapshots, so the fields and their order must not change.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Session {
    pub node: u64,
    /// Random value chosen by the node when it opened the session.
    pub incarnation: [u8; 16],
    /// Outcomes below this sequence number have been discarded.
    pub floor: u64,
    /// Cached outcomes, sorted by sequence number. There are typically a few dozen, added and removed in FIFO order, so
    /// copying the queue once per log entry is cheaper than maintaining a persistent tree.
    pub outcomes: Arc<VecDeque<(u64, Outcome)>>,
    /// Replicated time of the last transaction.
    pub last_used: UnixMillis,
}

impl Session {
    /// Returns the cached outcome of a transaction.
    pub(super) fn outcome(&self, sequence: u64) -> Option<&Outcome> {
        self.outcomes.get(self.position(sequence).ok()?).map(|(_, outcome)| outcome)
    }

    pub(super) fn record_outcome(
        &mut self,
        sequence: u64,
        outcome: Outcome,
        acked_below: u64,
        time: UnixMillis,
    ) {
        let position = self.position(sequence);
        let outcomes = Arc::make_mut(&mut self.outcomes);
        if let Ok(index) = position {
            outcomes.remove(index);
        }
        let (Ok(at) | Err(at)) = position;
        outcomes.insert(at, (sequence, outcome));
        self.last_used = time;
        // Discard outcomes that are acknowledged or exceed the cache limit. Raise `floor` so that retries of the
        // corresponding transactions are rejected rather than applied twice.
        self.floor = self.floor.max(acked_below);
        while let Some(&(oldest, _)) = outcomes.front()
            && (oldest < self.floor || outcomes.len() > MAX_OUTCOMES)
        {
            outcomes.pop_front();
            self.floor = self.floor.max(oldest.saturating_add(1));
        }
    }

    /// Returns the position of `sequence`, or its insertion point.
    fn position(&self, sequence: u64) -> Result<usize, usize> {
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
    use tessera_core::state::txn::Revision;

    use super::*;

    proptest! {
        /// A node's transactions can be reordered, and are retried after a leader change.
        #[test]
        fn outcomes_are_found_regardless_of_arrival_order(
            applied in proptest::collection::vec((0..60u64, 0..30u64), 0..80),
        ) {
            let time = UnixMillis(0);
            let mut session = Session { node: 1, incarnation: [0; 16], floor: 0, outcomes: Arc::default(), last_used: time };
            let (mut expected, mut floor) = (BTreeMap::new(), 0);
            for (revision, (sequence, acked_below)) in (0..).zip(applied) {
                let (outcome, pinned) = (Outcome::Committed(Revision(revision)), session.clone());
                let before: Vec<_> = pinned.outcomes.iter().cloned().collect();
                session.record_outcome(sequence, outcome.clone(), acked_below, time);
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
