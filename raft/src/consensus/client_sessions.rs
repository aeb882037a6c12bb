//! Client sessions, which ensure that each transaction is applied at most once.
//!
//! The state machine caches the outcomes of each session's transactions. After a leader failure or a lost response, the
//! transaction is retried with the same ID and is either applied or answered from the cache. Every command carries
//! `acked_below`, the lowest pending sequence number. Outcomes below it are discarded, and delayed duplicates below it
//! are rejected.
//!
//! **Expired sessions.** A session and its outcomes expire after ten idle minutes of replicated time. If the first
//! attempt finds the session expired, the transaction is retried in a new session. If an earlier attempt had an unknown
//! outcome, retrying with a new ID could apply the transaction twice, so the commit fails with
//! [`CommitError::OutcomeUnknown`]. This is unlikely in practice, because commits time out after five seconds.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tessera_core::state::txn::{Outcome, Txn, TxnId};
use tokio::time::Instant;

use crate::consensus::proposer::{CommitError, Proposer};
use crate::format::batch::{Command, CommandReply, encode_command};
use crate::format::type_config::NodeId;

/// How far a sequence number may run ahead of the oldest pending one. Only 4,096 outcomes are cached per session.
const MAX_SEQUENCE_SPAN: u64 = 4000;

#[derive(Debug, Default)]
struct Sequences {
    last: u64,
    pending: BTreeSet<u64>,
}

#[derive(Debug)]
struct Session {
    id: u64,
    sequences: Mutex<Sequences>,
}

/// Keeps a sequence number pending until dropped.
struct SequenceGuard {
    session: Arc<Session>,
    number: u64,
}

impl Session {
    fn new(id: u64) -> Self {
        Self { id, sequences: Mutex::default() }
    }

    /// Allocates the next sequence number. Returns `None` if the new number would be too far ahead of the oldest
    /// pending sequence number.
    fn next(self: &Arc<Self>) -> Option<SequenceGuard> {
        let mut numbers = self.sequences.lock();
        let number = numbers.last.saturating_add(1);
        if numbers.pending.first().is_some_and(|oldest| number - oldest >= MAX_SEQUENCE_SPAN) {
            return None;
        }
        numbers.last = number;
        numbers.pending.insert(number);
        Some(SequenceGuard { session: self.clone(), number })
    }

    fn acked_below(&self) -> u64 {
        let numbers = self.sequences.lock();
        numbers.pending.first().copied().unwrap_or_else(|| numbers.last.saturating_add(1))
    }
}

impl Drop for SequenceGuard {
    fn drop(&mut self) {
        self.session.sequences.lock().pending.remove(&self.number);
    }
}

/// Manages this node's client session.
pub(crate) struct Sessions {
    node: NodeId,
    proposer: Proposer,
    current: Mutex<Option<Arc<Session>>>,
    open_lock: tokio::sync::Mutex<()>,
}

impl Sessions {
    pub(crate) fn new(node: NodeId, proposer: Proposer) -> Self {
        Self { node, proposer, current: Mutex::default(), open_lock: tokio::sync::Mutex::default() }
    }

    /// Opens the first session, so that the first request does not have to wait for it.
    pub(crate) async fn open(&self, limit: Duration) -> bool {
        self.session(None, Instant::now() + limit).await.is_ok()
    }

    /// Commits a transaction, retrying until its outcome is known or the deadline passes.
    pub(crate) async fn commit(&self, txn: Txn, deadline: Instant) -> Result<Outcome, CommitError> {
        let (mut unusable, bytes_max) = (None, txn.bytes_max());
        let mut command = Command::Txn { id: TxnId { session: 0, sequence: 0 }, acked_below: 0, txn };
        loop {
            let session = self.session(unusable.take(), deadline).await?;
            let Some(number) = session.next() else {
                unusable = Some(session);
                continue;
            };
            if let Command::Txn { id, acked_below, .. } = &mut command {
                *id = TxnId { session: session.id, sequence: number.number };
                *acked_below = session.acked_below();
            }
            let bytes = encode_command(&command).map_err(|_| CommitError::TooLarge)?;
            if bytes.len() > bytes_max {
                return Err(CommitError::TooLarge);
            }
            match self.proposer.propose(bytes, deadline).await? {
                (CommandReply::Txn(Outcome::UnknownSession), true) => {
                    return Err(CommitError::OutcomeUnknown);
                }
                (CommandReply::Txn(Outcome::UnknownSession), false) => unusable = Some(session),
                (CommandReply::Txn(outcome), _) => return Ok(outcome),
                _ => return Err(CommitError::OutcomeUnknown),
            }
        }
    }

    /// Returns the current session, or opens a new one if there is none or it is `unusable`.
    async fn session(
        &self,
        unusable: Option<Arc<Session>>,
        deadline: Instant,
    ) -> Result<Arc<Session>, CommitError> {
        match self.usable_session(unusable.as_ref()) {
            Some(session) => Ok(session),
            // Boxed to keep the future of every commit small.
            None => Box::pin(self.new_session(unusable, deadline)).await,
        }
    }

    async fn new_session(
        &self,
        unusable: Option<Arc<Session>>,
        deadline: Instant,
    ) -> Result<Arc<Session>, CommitError> {
        let _guard = tokio::time::timeout_at(deadline, self.open_lock.lock())
            .await
            .map_err(|_| CommitError::Unavailable)?;
        if let Some(session) = self.usable_session(unusable.as_ref()) {
            return Ok(session);
        }
        let mut incarnation = [0; 16];
        getrandom::fill(&mut incarnation).map_err(|_| CommitError::Unavailable)?;
        let command = Command::OpenSession { node: self.node, incarnation };
        let bytes = encode_command(&command).map_err(|_| CommitError::Unavailable)?;
        // Opening a session is idempotent and changes no record, so an unknown outcome is harmless.
        match self.proposer.propose(bytes, deadline).await {
            Ok((CommandReply::Session(id), _)) => {
                let session = Arc::new(Session::new(id));
                *self.current.lock() = Some(session.clone());
                Ok(session)
            }
            Ok(_) | Err(CommitError::OutcomeUnknown) => Err(CommitError::Unavailable),
            Err(error) => Err(error),
        }
    }

    fn usable_session(&self, unusable: Option<&Arc<Session>>) -> Option<Arc<Session>> {
        let current = self.current.lock().clone()?;
        if unusable.is_some_and(|unusable| Arc::ptr_eq(unusable, &current)) { None } else { Some(current) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acked_below_tracks_lowest_pending_sequence() {
        let session = Arc::new(Session::new(7));
        assert_eq!(session.acked_below(), 1);
        let numbers: Vec<SequenceGuard> = std::iter::from_fn(|| session.next()).take(3).collect();
        assert_eq!(numbers.iter().map(|n| n.number).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!(session.acked_below(), 1);
        let mut numbers = numbers.into_iter();
        let (first, second, third) = (numbers.next(), numbers.next(), numbers.next());
        drop(second);
        assert_eq!(session.acked_below(), 1);
        drop(first);
        assert_eq!(session.acked_below(), 3);
        drop(third);
        assert_eq!(session.acked_below(), 4);
    }

    #[test]
    fn session_is_full_when_its_oldest_transaction_is_too_far_behind() {
        let session = Arc::new(Session::new(7));
        let oldest = session.next();
        for _ in 1..MAX_SEQUENCE_SPAN {
            assert!(session.next().is_some());
        }
        assert!(session.next().is_none());
        drop(oldest);
        assert!(session.next().is_some());
    }
}
