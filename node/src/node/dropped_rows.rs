//! Counts the audit rows that rate limits drop, until they are summarized in the audit log.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tessera_core::decide::protection::dropped_rows::Sender;
use tokio::sync::Notify;

/// Further senders are counted together.
const SENDERS_MAX: usize = 10_000;

#[derive(Debug, Default)]
pub struct DroppedRows {
    counts: Mutex<BTreeMap<Sender, u64>>,
    counted: Notify,
}

impl DroppedRows {
    pub fn count(&self, sender: Sender) {
        let mut counts = self.counts.lock();
        let has_room = counts.len() < SENDERS_MAX || counts.contains_key(&sender);
        *counts.entry(if has_room { sender } else { Sender::default() }).or_default() += 1;
        self.counted.notify_one();
    }

    pub(crate) async fn wait_for_rows(&self) {
        while self.counts.lock().is_empty() {
            self.counted.notified().await;
        }
    }

    pub(crate) fn pending(&self) -> Vec<(Sender, u64)> {
        self.counts.lock().iter().map(|(sender, count)| (*sender, *count)).collect()
    }

    pub(crate) fn subtract(&self, summarized: &[(Sender, u64)]) {
        let mut counts = self.counts.lock();
        for (sender, done) in summarized {
            counts.entry(*sender).and_modify(|count| *count = count.saturating_sub(*done));
        }
        counts.retain(|_, count| *count > 0);
    }
}
