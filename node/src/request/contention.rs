//! Keeps a flood of failed logins from delaying other logins or running out of attempts.

use tessera_core::record::{IndexKey, Key};
use tessera_core::state::txn::{Dependency, Txn};
use tokio::time::{Instant, timeout_at};

use crate::request::user_queue::{QueueGuard, UserQueues};

/// The queues that a request holds. It always enters its own before a source's, so requests cannot deadlock.
pub(super) struct HeldQueues<'a> {
    own: Option<QueueGuard<'a>>,
    source: Option<QueueGuard<'a>>,
}

impl<'a> HeldQueues<'a> {
    pub(super) const fn new(own: Option<QueueGuard<'a>>) -> Self {
        Self { own, source: None }
    }

    /// Leaves the queues whose next request cannot conflict with `txn`, so that both can share a log entry.
    pub(super) fn release_unneeded(&mut self, txn: &Txn) {
        let keys = || txn.writes.iter().map(|(key, _)| key);
        if keys().all(|key| matches!(key, Key::LockedAttempts(_) | Key::Reply(_) | Key::SourceFailures(_))) {
            drop(self.own.take());
        }
        if !keys().any(|key| matches!(key, Key::SourceFailures(_))) {
            self.source = None;
        }
    }

    /// Queues by source after a conflict on its failures. Otherwise all of a source's requests would be retried for each
    /// one that commits. Gives up at the deadline.
    pub(super) async fn queue_after(
        &mut self,
        conflict: &Dependency,
        queues: &'a UserQueues,
        deadline: Instant,
    ) {
        if let (Dependency::Record(Key::SourceFailures(bucket)), None) = (conflict, &self.source) {
            let name = format!("source\0{bucket}");
            self.source = timeout_at(deadline, queues.enter(&name)).await.ok();
        }
    }
}

/// Returns true if simultaneous guesses cause this conflict. A login is then retried until its deadline: a follower can
/// lose every round against the leader, but a lock or a block soon ends the conflicts.
pub(super) const fn is_caused_by_guesses(conflict: &Dependency, is_login: bool) -> bool {
    match conflict {
        Dependency::Record(Key::SourceFailures(_)) | Dependency::Index(IndexKey::SourceBlocks) => true,
        Dependency::Record(Key::Usage(_) | Key::UnfamiliarFailures(_)) => is_login,
        Dependency::Record(_) | Dependency::Index(_) => false,
    }
}
