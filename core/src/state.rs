//! Reading the replicated state.

use crate::record::{IndexKey, Key, Record, TokenHead, UsageV1};
use crate::time::UnixMillis;
use crate::txn::Revision;
use crate::user::Serial;
use std::ops::ControlFlow;
use std::sync::Arc;

/// A record as the state holds it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Slot {
    /// When it was last written.
    pub revision: Revision,
    /// Counts created records; stays the same while the key exists.
    pub created: u64,
    /// The record.
    pub record: Record,
}

/// Receives the records of a [`StateRead::scan`] in key order and decides when to stop.
pub type ScanStep<'a> = &'a mut dyn FnMut(&Key, &Slot) -> ControlFlow<()>;

/// Receives the tokens of a [`StateRead::tokens`] in the order of their serials, each with its creation number and a
/// function that reads its usage, and decides when to stop.
pub type TokenStep<'a, 's> = &'a mut dyn FnMut(&'s str, u64, TokenHead<'s>, ReadUsage<'_>) -> ControlFlow<()>;

/// Reads the usage of the current token, once.
pub type ReadUsage<'a> = &'a mut dyn FnMut() -> UsageV1;

/// A pinned version of the replicated state.
pub trait StateRead {
    /// The record under a key.
    fn record(&self, key: &Key) -> Option<Slot>;
    /// Revision and members of an index, in key order; revision 0 and no members if it has always been empty.
    fn index(&self, index: &IndexKey) -> (Revision, Vec<Key>);
    /// Revision of an index.
    fn index_revision(&self, index: &IndexKey) -> Revision;
    /// Number of members of an index.
    fn index_len(&self, index: &IndexKey) -> usize;
    /// Visits the records from `from` on in key order.
    fn scan(&self, from: &Key, step: ScanStep<'_>);
    /// Visits the tokens from the serial `from` on. For lists: much faster than [`Self::scan`], because nothing is copied.
    fn tokens<'s>(&'s self, from: &str, step: TokenStep<'_, 's>);
    /// The replicated time: the latest time stamp of any transaction.
    fn time(&self) -> UnixMillis;

    /// Revision of the record under a key; 0 if there is none.
    fn record_revision(&self, key: &Key) -> Revision {
        self.record(key).map_or(Revision(0), |slot| slot.revision)
    }

    /// A token's usage; a token without one has never been used.
    fn usage(&self, serial: &Serial) -> Arc<UsageV1> {
        match self.record(&Key::Usage(serial.clone())).map(|slot| slot.record) {
            Some(Record::Usage(usage)) => usage,
            _ => Arc::default(),
        }
    }
}
