//! The interface to the replicated state: read access, and the transactions ([`txn`]) that change it.

pub mod txn;

use self::txn::Revision;
use crate::record::{FORMAT_LEVEL, IndexKey, Key, Record, TokenHead, TokenV1, TypedKey, UsageV1, key};
use crate::time::UnixMillis;
use crate::user::Serial;
use std::ops::ControlFlow;
use std::sync::Arc;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Slot {
    pub revision: Revision,
    /// The creation sequence number, which is stable while the key exists.
    pub created: u64,
    pub record: Record,
}

/// Receives the records of a [`StateRead::scan`] in key order and decides when to stop.
pub type ScanVisitor<'a> = &'a mut dyn FnMut(&Key, &Slot) -> ControlFlow<()>;

/// Callback for [`StateRead::tokens`]. It receives each token in serial order, with its creation number and a function
/// that reads its usage, and may stop the scan.
pub type TokenScanVisitor<'a, 's> =
    &'a mut dyn FnMut(&'s str, u64, TokenHead<'s>, ReadUsage<'_>) -> ControlFlow<()>;

/// Reads the current token's usage. May be called only once.
pub type ReadUsage<'a> = &'a mut dyn FnMut() -> UsageV1;

/// A read-only snapshot of the replicated state.
pub trait StateRead {
    fn record(&self, key: &Key) -> Option<Slot>;
    /// Returns an index's revision and its members in key order. An index that was never populated has revision 0.
    fn index(&self, index: &IndexKey) -> (Revision, Vec<Key>);
    fn index_revision(&self, index: &IndexKey) -> Revision;
    fn index_len(&self, index: &IndexKey) -> usize;
    /// Visits records in key order, starting at `from`. The stored replies of logins may be left out.
    fn scan(&self, from: &Key, step: ScanVisitor<'_>);
    /// Visits tokens starting at serial `from`. Much faster than [`Self::scan`], because nothing is copied.
    fn tokens<'s>(&'s self, from: &str, step: TokenScanVisitor<'_, 's>);
    /// Returns the replicated time, which is the latest timestamp of any transaction.
    fn time(&self) -> UnixMillis;

    /// Returns the number of the newest audit log row, or 0 if the state keeps no audit log.
    fn last_audit_row(&self) -> u64 {
        0
    }

    /// Returns a record's revision, or 0 if it does not exist.
    fn record_revision(&self, key: &Key) -> Revision {
        self.record(key).map_or(Revision(0), |slot| slot.revision)
    }

    fn stored_token(&self, serial: &Serial) -> Option<Arc<TokenV1>> {
        key::Token::value(self.record(&Key::Token(serial.clone()))?.record)
    }

    /// Returns a token's usage, or the default if it has never been used.
    fn usage(&self, serial: &Serial) -> Arc<UsageV1> {
        let slot = self.record(&Key::Usage(serial.clone()));
        slot.and_then(|slot| key::Usage::value(slot.record)).unwrap_or_default()
    }
}

impl dyn StateRead + '_ {
    /// Returns a record without its metadata.
    pub fn stored<K: TypedKey>(&self, key: &K) -> Option<K::Value> {
        K::value(self.record(&key.clone().into())?.record)
    }

    /// Visits all tokens, as [`StateRead::tokens`] does.
    pub fn for_each_token<'s>(&'s self, mut visit: impl FnMut(&'s str, &TokenHead<'s>)) {
        self.tokens("", &mut |serial, _, token, _| {
            visit(serial, &token);
            ControlFlow::Continue(())
        });
    }

    /// Returns the records of one kind in key order, starting at `from`. A plain [`Key`] continues with the later kinds.
    pub fn records<K: TypedKey>(&self, from: K) -> impl Iterator<Item = (K, K::Value)> {
        // The batches grow, so that a caller that stops early has not decoded much more than it used.
        const BATCH_LEN_MAX: usize = 256;
        let (mut next, mut batch_len) = (Some(from.into()), 1);
        let batches = std::iter::from_fn(move || {
            let mut batch = Vec::new();
            self.scan(&next.take()?, &mut |key, slot| {
                let Some(key) = K::from_key(key) else { return ControlFlow::Break(()) };
                if batch.len() == batch_len {
                    next = Some(key.into());
                    return ControlFlow::Break(());
                }
                batch.extend(K::value(slot.record.clone()).map(|value| (key, value)));
                ControlFlow::Continue(())
            });
            batch_len = BATCH_LEN_MAX.min(2 * batch_len);
            Some(batch)
        });
        batches.flatten()
    }
}

/// Returns the serials among an index's members.
pub(crate) fn serials(keys: Vec<Key>) -> impl Iterator<Item = Serial> {
    keys.into_iter().filter_map(|key| if let Key::Token(serial) = key { Some(serial) } else { None })
}

/// Loads the tokens among an index's members, one at a time.
pub(crate) fn stored_tokens(
    state: &dyn StateRead,
    keys: Vec<Key>,
) -> impl Iterator<Item = (Serial, Arc<TokenV1>)> {
    serials(keys).filter_map(move |serial| state.stored_token(&serial).map(|token| (serial, token)))
}

/// Returns false during a rolling upgrade, in which a request that writes a new kind of record is refused.
#[must_use]
pub fn is_level_current(state: &dyn StateRead) -> bool {
    level_of(state) >= FORMAT_LEVEL
}

/// Returns the level that all members support.
#[must_use]
pub fn level_of(state: &dyn StateRead) -> u32 {
    state.stored(&key::FormatLevel).unwrap_or(1)
}
