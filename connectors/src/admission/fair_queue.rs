//! A queue for each sender, served in turns.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::Instant;

use super::ticket::Sender;

/// A burst that clears within this time is served in order. It is half of a request's default waiting time.
const BURST_TIME: Duration = Duration::from_millis(1250);

#[derive(Clone, Copy, Debug)]
pub(super) struct Grant {
    pub(super) at: Instant,
    /// How many permits were held, including this one.
    pub(super) concurrency: usize,
    /// Whether the work found nothing running or waiting.
    pub(super) found_idle: bool,
}

/// Dropping a waiter turns it away.
#[derive(Debug)]
pub(super) struct Waiter {
    pub(super) since: Instant,
    pub(super) until: Instant,
    pub(super) grant: oneshot::Sender<Grant>,
}

impl Waiter {
    fn is_overdue(&self, now: Instant) -> bool {
        now.saturating_duration_since(self.since) >= BURST_TIME.min(self.until.saturating_duration_since(now))
    }
}

#[derive(Debug, Default)]
pub(super) struct FairQueue {
    /// The waiters by ascending ID. A sender is here exactly if it is in `turns`, so it may have none.
    waiters: BTreeMap<Sender, BTreeMap<u64, Waiter>>,
    turns: VecDeque<Sender>,
}

impl FairQueue {
    pub(super) fn push(&mut self, sender: Sender, id: u64, waiter: Waiter, waiters_max: usize) {
        let waiters = self.waiters.entry(sender).or_insert_with(|| {
            self.turns.push_back(sender);
            BTreeMap::new()
        });
        waiters.insert(id, waiter);
        if waiters.len() > waiters_max {
            waiters.pop_first();
        }
    }

    pub(super) fn remove(&mut self, sender: Sender, id: u64) {
        if let Some(waiters) = self.waiters.get_mut(&sender) {
            waiters.remove(&id);
        }
    }

    pub(super) fn pop(&mut self, now: Instant) -> Option<(Sender, Waiter)> {
        loop {
            let sender = self.turns.pop_front()?;
            let Entry::Occupied(mut entry) = self.waiters.entry(sender) else { continue };
            let waiters = entry.get_mut();
            let has_backlog = waiters.first_key_value().is_some_and(|(_, oldest)| oldest.is_overdue(now));
            let next = if has_backlog { waiters.pop_last() } else { waiters.pop_first() };
            if waiters.is_empty() {
                entry.remove();
            } else {
                self.turns.push_back(sender);
            }
            if let Some((_, waiter)) = next {
                return Some((sender, waiter));
            }
        }
    }
}
