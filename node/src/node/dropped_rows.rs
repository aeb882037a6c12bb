//! Counts the audit rows that rate limits drop, until they are summarized in the audit log.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tessera_core::decide::protection::dropped_rows::Sender;

/// Further senders are counted together.
const SENDERS_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub struct DroppedRows(Mutex<BTreeMap<Sender, u64>>);

impl DroppedRows {
    pub fn count(&self, sender: Sender) {
        let mut counts = self.0.lock();
        let has_room = counts.len() < SENDERS_MAX || counts.contains_key(&sender);
        *counts.entry(if has_room { sender } else { Sender::default() }).or_default() += 1;
    }

    pub(crate) fn pending(&self) -> Vec<(Sender, u64)> {
        self.0.lock().iter().map(|(sender, count)| (*sender, *count)).collect()
    }

    pub(crate) fn subtract(&self, summarized: &[(Sender, u64)]) {
        let mut counts = self.0.lock();
        for (sender, done) in summarized {
            counts.entry(*sender).and_modify(|count| *count = count.saturating_sub(*done));
        }
        counts.retain(|_, count| *count > 0);
    }
}
