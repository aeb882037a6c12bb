//! The stored replies of logins, in the order in which they were written.
//!
//! Every RADIUS login stores a reply under a random ID for a minute. In the B-tree, that would copy a path on every node,
//! and a transaction would later copy it again to delete the reply. Here a write appends, and a reply is gone as soon as
//! the replicated time reaches its expiry. When its memory is freed makes no difference to the state.

use std::collections::{BTreeSet, HashMap};
use std::ops::Range;
use std::sync::Arc;

use data_encoding::HEXLOWER;
use parking_lot::RwLock;
use tessera_core::decide::login::idempotency::REPLY_TTL_SECONDS;
use tessera_core::record::{Key, Record};
use tessera_core::state::Slot;
use tessera_core::time::UnixMillis;

use super::{EncodedRecord, encode_key, encode_slot};

/// A reply from a node whose clock is far ahead would keep everything behind it in memory.
const LIFETIME_MAX_SECONDS: u64 = 2 * REPLY_TTL_SECONDS as u64;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) struct ReplyId([u8; 16]);

impl ReplyId {
    /// Returns `None` for other keys, including markers and receipts, which share the kind but not the lifetime.
    pub(super) fn of(key: &Key) -> Option<Self> {
        let Key::Reply(text) = key else { return None };
        let mut id = [0; 16];
        (text.len() == 2 * id.len() && HEXLOWER.decode_mut(text.as_bytes(), &mut id).is_ok())
            .then_some(Self(id))
    }
}

/// One write. It hides earlier items with the same ID, and a deletion is an item that has already expired.
#[derive(Clone, derive_more::Debug)]
#[debug("Item({id:?})")]
struct Item {
    id: ReplyId,
    expires_at: UnixMillis,
    /// The encoded key, followed by the encoded slot.
    bytes: Arc<[u8]>,
    key_len: usize,
}

impl Item {
    fn encoded(&self) -> EncodedRecord<'_> {
        let (key, slot) = self.bytes.split_at(self.key_len);
        EncodedRecord { key, slot }
    }
}

/// Finds the items of the newest version of a queue. Earlier versions share it, because copying it is the cost to avoid.
#[derive(Debug, Default)]
struct Index {
    positions: Range<usize>,
    items: BTreeSet<(ReplyId, usize)>,
}

/// A clone is a cheap, immutable version, like that of the other maps.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplyQueue {
    items: imbl::Vector<Item>,
    /// The position of the first item, which is the number of items that have been dropped.
    first: usize,
    index: Arc<RwLock<Index>>,
    now: UnixMillis,
}

impl ReplyQueue {
    pub(super) fn empty_at(now: UnixMillis) -> Self {
        Self { now, ..Self::default() }
    }

    fn positions(&self) -> Range<usize> {
        self.first..self.first + self.items.len()
    }

    /// Returns the encoded slot.
    pub(super) fn get(&self, id: ReplyId) -> Option<&[u8]> {
        let Range { start, end } = self.positions();
        let index = self.index.read();
        let position = index.items.range((id, start)..(id, end)).next_back().map(|(_, position)| *position);
        // A newer version may have dropped items that this one still has.
        let unindexed = index.positions.start.saturating_sub(start);
        drop(index);
        let item = match position {
            Some(position) => self.items.get(position - start),
            None if unindexed == 0 => None,
            None => self.items.iter().take(unindexed).filter(|item| item.id == id).last(),
        };
        item.filter(|item| item.expires_at > self.now).map(|item| item.encoded().slot)
    }

    /// Iterates over the replies in the order of their last write, which is the same on every node.
    pub(super) fn iter(&self) -> impl Iterator<Item = EncodedRecord<'_>> {
        let newest: HashMap<ReplyId, usize> = self.items.iter().map(|item| item.id).zip(0..).collect();
        let items = self.items.iter().zip(0..);
        items
            .filter(move |(item, at)| item.expires_at > self.now && newest.get(&item.id) == Some(at))
            .map(|(item, _)| item.encoded())
    }

    /// Stores a reply, or deletes it if there is no slot.
    pub(super) fn write(&mut self, id: ReplyId, key: &Key, slot: Option<&Slot>) {
        let Some(Slot { revision, created, record: Record::Reply(reply) }) = slot else {
            return self.push(id, UnixMillis(0), &[], &[]);
        };
        let (mut reply, limit) = (Arc::clone(reply), self.now.plus_seconds(LIFETIME_MAX_SECONDS));
        if reply.expires_at > limit {
            Arc::make_mut(&mut reply).expires_at = limit;
        }
        let expires_at = reply.expires_at;
        self.push(id, expires_at, &encode_key(key), &encode_slot(*revision, *created, &Record::Reply(reply)));
    }

    pub(super) fn push(&mut self, id: ReplyId, expires_at: UnixMillis, key: &[u8], slot: &[u8]) {
        self.own_index();
        let bytes = key.iter().chain(slot).copied().collect();
        self.items.push_back(Item { id, expires_at, bytes, key_len: key.len() });
        let mut index = self.index.write();
        index.positions = self.positions();
        index.items.insert((id, self.positions().end - 1));
    }

    /// Follows the replicated time. If that goes back, all replies end, or they would outlast their minute.
    pub(super) fn set_time(&mut self, now: UnixMillis) {
        if now < self.now {
            *self = Self::default();
        }
        self.now = now;
        while let Some(id) = self.items.front().filter(|item| item.expires_at <= now).map(|item| item.id) {
            self.own_index();
            let mut index = self.index.write();
            index.items.remove(&(id, self.first));
            self.items.pop_front();
            self.first += 1;
            index.positions = self.positions();
        }
    }

    /// Builds a separate index if another version has moved on with the shared one.
    fn own_index(&mut self) {
        if self.index.read().positions != self.positions() {
            let items = self.items.iter().map(|item| item.id).zip(self.first..).collect();
            self.index = Arc::new(RwLock::new(Index { positions: self.positions(), items }));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    /// The expiry and the content of each ID's last write.
    type Model = BTreeMap<u8, (u64, u8)>;

    fn check(queue: &ReplyQueue, model: &Model) {
        let live =
            |id| model.get(&id).filter(|(expiry, _)| *expiry > queue.now.0).map(|(_, content)| *content);
        for id in 0..6 {
            assert_eq!(queue.get(ReplyId([id; 16])).map(|slot| slot[0]), live(id), "{id}");
        }
        let mut listed: Vec<_> = queue.iter().map(|record| (record.key[0], record.slot[0])).collect();
        listed.sort_unstable();
        assert_eq!(listed, (0..6).filter_map(|id| Some((id, live(id)?))).collect::<Vec<_>>());
    }

    proptest! {
        /// Most steps continue the newest version, and some branch off an earlier one.
        #[test]
        fn every_version_keeps_its_own_replies(
            steps in proptest::collection::vec((0..6u8, 0..8u64, 0..3u64, 0..12usize), 1..60),
        ) {
            let mut versions = vec![(ReplyQueue::default(), Model::new())];
            for ((id, lifetime, elapsed, back), content) in steps.into_iter().zip(0..) {
                let from = versions.len().saturating_sub(1 + back.saturating_sub(8));
                let (mut queue, mut model) = versions[from].clone();
                let now = queue.now.0 + elapsed;
                queue.set_time(UnixMillis(now));
                queue.push(ReplyId([id; 16]), UnixMillis(now + lifetime), &[id], &[content]);
                model.insert(id, (now + lifetime, content));
                versions.push((queue, model));
            }
            for (queue, model) in &mut versions {
                check(queue, model);
                queue.set_time(UnixMillis(queue.now.0 + 8));
                let index = queue.index.read();
                prop_assert!(queue.items.is_empty() && index.items.len() == index.positions.len());
            }
        }
    }
}
