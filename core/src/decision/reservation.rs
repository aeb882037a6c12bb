//! The exclusive right of one attempt at an idempotent login to send its OTP to another server.
//!
//! That server consumes the OTP before our reply is stored. If a retry on another node sent it again, the rejection of
//! the replay could become the reply to both attempts.

use std::sync::Arc;

use crate::record::{Key, Record, ReplyV1};
use crate::secret::PinHash;
use crate::state::StateRead;
use crate::state::txn::{Dependency, Expectation, Txn};
use crate::time::UnixMillis;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reservation {
    /// The ID of the reply that the login is going to store.
    pub reply_id: Arc<str>,
    pub request: PinHash,
}

impl Reservation {
    /// The IDs of real replies are hexadecimal, so no client can ask for this one.
    fn key(&self) -> Key {
        Key::Reply(format!("reserved {}", self.reply_id).into())
    }

    /// Returns when the stored reservation expires, which may be in the past.
    #[must_use]
    pub fn expiry(&self, state: &dyn StateRead) -> Option<UnixMillis> {
        state.record(&self.key())?.record.expires_at()
    }

    /// Returns a transaction that conflicts if another attempt has started or finished since `state`.
    #[must_use]
    pub fn acquire(&self, state: &dyn StateRead, now: UnixMillis, expires_at: UnixMillis) -> Txn {
        let expects = [Key::Reply(self.reply_id.clone()), self.key()].map(|key| Expectation {
            revision: state.record_revision(&key),
            dependency: Dependency::Record(key),
        });
        let marker = Record::Reply(Arc::new(ReplyV1::marker(self.request.clone(), expires_at)));
        Txn { now, expects: expects.into(), writes: vec![(self.key(), Some(marker))], audit_rows: Vec::new() }
    }

    /// Ends the reservation with the login's own transaction.
    pub fn release(&self, txn: &mut Txn) {
        txn.writes.push((self.key(), None));
    }
}
