//! Wakes the tasks that wait for certain kinds of change, and no others.

use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::Notify;

use crate::state::topic::Topics;

/// Remembers a change until its task asks. Subscribe before you read the state, and no change can be missed.
#[derive(Debug)]
pub struct Subscription(Arc<Notify>);

impl Subscription {
    /// Waits until something has changed since the subscription began or this last returned. Safe to cancel.
    pub async fn changed(&mut self) {
        self.0.notified().await;
    }
}

#[derive(Debug, Default)]
pub struct Subscribers(Mutex<Vec<(Topics, Weak<Notify>)>>);

impl Subscribers {
    pub fn subscribe(&self, topics: Topics) -> Subscription {
        let (signal, mut all) = (Arc::default(), self.0.lock());
        all.retain(|(_, signal)| signal.strong_count() > 0);
        all.push((topics, Arc::downgrade(&signal)));
        Subscription(signal)
    }

    /// Call this after the change has become visible.
    pub fn notify(&self, changed: Topics) {
        if changed == Topics::NONE {
            return;
        }
        for (_, signal) in self.0.lock().iter().filter(|(topics, _)| topics.overlaps(changed)) {
            if let Some(signal) = signal.upgrade() {
                signal.notify_one();
            }
        }
    }
}
