//! In-memory storage for encoded records and their indexes.
//!
//! A million decoded tokens would take about 2 GB, mostly for pointers, reference counts and spare capacity. Encoded,
//! they take a tenth of that, and snapshots, backups and digests can use the bytes directly. The cost is a decode on
//! every read.

mod bulk_loader;
mod reply_queue;

use std::cell::Cell;
use std::fmt;
use std::iter::Peekable;
use std::ops::{ControlFlow, Deref};

use imbl::OrdSet;
use serde::Deserialize;
use tessera_core::record::key_order::{token_serial, usage_serial};
use tessera_core::record::{IndexKey, Key, RawStr, Record, TokenRecord, UsageRecord, UsageV1};
use tessera_core::state::txn::Revision;
use tessera_core::state::{ScanVisitor, Slot, TokenScanVisitor};
use tessera_core::time::UnixMillis;

pub(crate) use self::bulk_loader::RecordLoader;
use self::reply_queue::{ReplyId, ReplyQueue};
use crate::format::codec::zero_copy::Reader;
use crate::format::codec::{self, CodecError};
use crate::state::btree::PagedMap;

/// Records, indexes and expiries.
#[derive(Clone, Debug, Default)]
pub(super) struct Records {
    /// Maps a key to (revision, creation number, record).
    slots: PagedMap,
    /// Maps an index to (revision, member count, index key).
    index_meta: PagedMap,
    /// The set of (index, key) pairs. Values are empty.
    members: PagedMap,
    expiries: OrdSet<(UnixMillis, Key)>,
    /// The replies of logins. Below the format level that has the queue, they are ordinary records.
    replies: Option<ReplyQueue>,
    /// Cached revision of [`IndexKey::Configuration`], which every node reads for every login.
    configuration: Revision,
}

/// Mirrors the first variants of [`Record`], so that [`Records::replace_usage`] can read just the tag.
#[derive(Deserialize)]
enum RecordTag {
    Token,
    Usage,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct EncodedRecord<'a> {
    key: &'a [u8],
    slot: &'a [u8],
}

impl EncodedRecord<'_> {
    /// Appends the key, revision, creation number and record, in the format used by snapshots, backups and digests.
    pub(crate) fn write(&self, to: &mut Vec<u8>) -> Result<(), CodecError> {
        codec::write_plain(&key(self.key), to)?;
        to.extend_from_slice(self.slot);
        Ok(())
    }

    #[cfg(test)]
    pub(crate) fn decode(&self) -> (Key, Slot) {
        (key(self.key), decode_slot(self.slot))
    }
}

/// Unwraps the result of encoding or decoding this process's own data. Only memory corruption can make that fail.
#[expect(
    clippy::panic,
    reason = "memory is corrupt, and treating the record as absent could allow OTP replay"
)]
fn expect_intact<T, E: fmt::Display>(result: Result<T, E>) -> T {
    match result {
        Ok(value) => value,
        Err(error) => panic!("the in-memory state is corrupt: {error}"),
    }
}

fn read<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> T {
    expect_intact(Reader::new(bytes).next())
}

fn decode_slot(bytes: &[u8]) -> Slot {
    let (revision, created, record) = read(bytes);
    Slot { revision, created, record }
}

fn encode_slot(revision: Revision, created: u64, record: &Record) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(256);
    expect_intact(codec::write_plain(&(revision, created, record), &mut bytes));
    bytes
}

fn key(ordered: &[u8]) -> Key {
    expect_intact(Key::from_ordered_bytes(ordered).ok_or("failed to decode a key"))
}

thread_local! {
    static SCRATCH_BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

/// An encoded key. A login does about 30 lookups, so a thread-local buffer is reused to avoid allocations.
struct KeyBuf(Vec<u8>);

impl KeyBuf {
    fn build(write: impl FnOnce(&mut Vec<u8>)) -> Self {
        let mut bytes = SCRATCH_BUFFER.take();
        bytes.clear();
        write(&mut bytes);
        Self(bytes)
    }
}

impl Deref for KeyBuf {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for KeyBuf {
    fn drop(&mut self) {
        SCRATCH_BUFFER.set(std::mem::take(&mut self.0));
    }
}

fn encode_key(key: &Key) -> KeyBuf {
    KeyBuf::build(|to| key.write_ordered(to))
}

fn encode_index_key(index: &IndexKey) -> KeyBuf {
    KeyBuf::build(|to| index.write_ordered(to))
}

/// Builds the key of an index entry from an encoded record key.
fn member_key(index: &IndexKey, key_bytes: &[u8]) -> KeyBuf {
    let mut member = encode_index_key(index);
    member.0.extend_from_slice(key_bytes);
    member
}

impl Records {
    pub(super) fn len(&self) -> usize {
        self.slots.len() + self.replies.as_ref().map_or(0, |replies| replies.iter().count())
    }

    fn encoded_slot(&self, key: &Key) -> Option<&[u8]> {
        match (&self.replies, ReplyId::of(key)) {
            (Some(replies), Some(id)) => replies.get(id),
            _ => self.slots.get(&encode_key(key)),
        }
    }

    pub(super) fn get(&self, key: &Key) -> Option<Slot> {
        self.encoded_slot(key).map(decode_slot)
    }

    pub(super) fn revision(&self, key: &Key) -> Revision {
        self.encoded_slot(key).map_or(Revision(0), read)
    }

    /// Iterates over the records in key order, and then over the queued replies.
    pub(super) fn iter(&self) -> impl Iterator<Item = EncodedRecord<'_>> {
        let replies = self.replies.iter().flat_map(ReplyQueue::iter);
        self.slots.iter().map(|(key, slot)| EncodedRecord { key, slot }).chain(replies)
    }

    /// Moves the replies of logins into the queue.
    pub(super) fn start_reply_queue(&mut self, now: UnixMillis) {
        let mut replies = self.replies.take().unwrap_or_else(|| ReplyQueue::empty_at(now));
        let stored = self.expiries.iter().filter_map(|(_, key)| Some((ReplyId::of(key)?, key.clone())));
        for (id, key) in stored.collect::<Vec<_>>() {
            let slot = self.get(&key);
            self.replace(&key, slot.as_ref(), None, Revision(0));
            replies.write(id, &key, slot.as_ref());
        }
        self.replies = Some(replies);
    }

    /// Drops the queued replies, and stores later ones as ordinary records.
    pub(super) fn end_reply_queue(&mut self) {
        self.replies = None;
    }

    pub(super) fn set_time(&mut self, now: UnixMillis) {
        if let Some(replies) = &mut self.replies {
            replies.set_time(now);
        }
    }

    /// Replaces `old`, which must be the current value, with `new` and updates the indexes.
    pub(super) fn replace(&mut self, key: &Key, old: Option<&Slot>, new: Option<&Slot>, revision: Revision) {
        if let (Some(replies), Some(id)) = (&mut self.replies, ReplyId::of(key)) {
            return replies.write(id, key, new);
        }
        let indexes = |slot: Option<&Slot>| slot.map(|slot| slot.record.indexes(key)).unwrap_or_default();
        let (old_indexes, new_indexes) = (indexes(old), indexes(new));
        let key_bytes = encode_key(key);
        for index in &old_indexes {
            if !new_indexes.contains(index) {
                self.update_index_meta(index, revision, 0, 1);
                self.members.remove(&member_key(index, &key_bytes));
            } else if index.tracks_content() {
                self.update_index_meta(index, revision, 0, 0);
            }
        }
        for index in &new_indexes {
            if !old_indexes.contains(index) {
                self.update_index_meta(index, revision, 1, 0);
                self.members.insert(&member_key(index, &key_bytes), &[]);
            }
        }
        let expiry = |slot: Option<&Slot>| slot.and_then(|slot| slot.record.expires_at());
        let (old_expiry, new_expiry) = (expiry(old), expiry(new));
        if old_expiry != new_expiry {
            old_expiry.map(|at| self.expiries.remove(&(at, key.clone())));
            new_expiry.map(|at| self.expiries.insert((at, key.clone())));
        }
        match new {
            Some(Slot { revision, created, record }) => {
                self.slots.insert(&key_bytes, &encode_slot(*revision, *created, record));
            }
            None => self.slots.remove(&key_bytes),
        }
    }

    /// Fast path for logins: overwrites an existing usage record. Returns false if there is none to overwrite.
    ///
    /// Usage records are not indexed and do not expire, so the old value need not be decoded.
    pub(super) fn replace_usage(&mut self, key: &Key, record: &Record, revision: Revision) -> bool {
        if !matches!(record, Record::Usage(_)) {
            return false;
        }
        let key_bytes = encode_key(key);
        let Some(old) = self.slots.get_mut(&key_bytes) else { return false };
        let Ok((Revision(_), created, RecordTag::Usage)) = Reader::new(old).next() else { return false };
        let new = encode_slot(revision, created, record);
        if new.len() == old.len() {
            old.copy_from_slice(&new);
        } else {
            self.slots.insert(&key_bytes, &new);
        }
        true
    }

    /// Restores the revision of an index. All its members must already be restored.
    pub(super) fn restore_index(&mut self, index: &IndexKey, revision: Revision) {
        let prefix = encode_index_key(index);
        let members = self.members_of(&prefix).count() as u64;
        self.put_index_meta(&prefix, index, revision, members);
    }

    /// Sets the revision of an index and adjusts its member count.
    fn update_index_meta(&mut self, index: &IndexKey, revision: Revision, added: u64, removed: u64) {
        let prefix = encode_index_key(index);
        let members = self.get_index_meta(&prefix).map_or(0, |(_, members)| members);
        self.put_index_meta(&prefix, index, revision, members.saturating_add(added).saturating_sub(removed));
    }

    /// Stores the metadata of an index. An empty index is removed and reverts to revision 0. This is safe, because a
    /// decision that saw the index empty earlier is still valid.
    fn put_index_meta(&mut self, prefix: &[u8], index: &IndexKey, revision: Revision, members: u64) {
        if matches!(index, IndexKey::Configuration) {
            self.configuration = if members == 0 { Revision(0) } else { revision };
        }
        if members == 0 {
            self.index_meta.remove(prefix);
            return;
        }
        let mut bytes = Vec::with_capacity(128);
        expect_intact(codec::write_plain(&(revision, members, index), &mut bytes));
        self.index_meta.insert(prefix, &bytes);
    }

    fn get_index_meta(&self, prefix: &[u8]) -> Option<(Revision, u64)> {
        self.index_meta.get(prefix).map(read)
    }

    pub(super) fn index_revision(&self, index: &IndexKey) -> Revision {
        if matches!(index, IndexKey::Configuration) {
            return self.configuration;
        }
        self.get_index_meta(&encode_index_key(index)).map_or(Revision(0), |(revision, _)| revision)
    }

    pub(super) fn index_len(&self, index: &IndexKey) -> usize {
        let members = self.get_index_meta(&encode_index_key(index)).map_or(0, |(_, members)| members);
        usize::try_from(members).unwrap_or(usize::MAX)
    }

    pub(super) fn index(&self, index: &IndexKey) -> (Revision, Vec<Key>) {
        let prefix = encode_index_key(index);
        let Some((revision, _)) = self.get_index_meta(&prefix) else { return (Revision(0), Vec::new()) };
        (revision, self.members_of(&prefix).map(key).collect())
    }

    /// Iterates over the encoded keys in an index.
    fn members_of<'a>(&'a self, prefix: &'a [u8]) -> impl Iterator<Item = &'a [u8]> {
        self.members.iter_from(prefix).map_while(move |(member, _)| member.strip_prefix(prefix))
    }

    /// Iterates over the indexes and their revisions in key order.
    pub(super) fn indexes(&self) -> impl Iterator<Item = (IndexKey, Revision)> {
        self.index_meta.iter().map(|(_, head)| {
            let (revision, _, index): (Revision, u64, IndexKey) = read(head);
            (index, revision)
        })
    }

    /// Iterates over the keys of expired records, oldest first.
    pub(super) fn expired_keys(&self, now: UnixMillis) -> impl Iterator<Item = &Key> {
        self.expiries.iter().take_while(move |(at, _)| *at <= now).map(|(_, key)| key)
    }

    /// Leaves out the queued replies, which are only ever read by their IDs.
    pub(super) fn scan(&self, from: &Key, step: ScanVisitor<'_>) {
        let _ = self
            .slots
            .iter_from(&encode_key(from))
            .try_for_each(|(key_bytes, bytes)| step(&key(key_bytes), &decode_slot(bytes)));
    }

    pub(super) fn tokens<'s>(&'s self, from: &str, step: TokenScanVisitor<'_, 's>) {
        let mut usages = None;
        let _ =
            self.slots.iter_from(&encode_key(&Key::Token(from.into()))).try_for_each(|(key_bytes, bytes)| {
                let Some(serial) = token_serial(key_bytes) else { return ControlFlow::Break(()) };
                let (Revision(_), created, TokenRecord::Token(token)) = read(bytes);
                step(serial, created, token, &mut || {
                    let usages = usages.get_or_insert_with(|| self.usages(serial).peekable());
                    seek_usage(usages, serial.into()).unwrap_or_default()
                })
            });
    }

    /// Iterates over serials and encoded usage records, starting at `from`.
    fn usages<'s>(&'s self, from: &str) -> impl Iterator<Item = (RawStr<'s>, &'s [u8])> + use<'s> {
        let slots = self.slots.iter_from(&encode_key(&Key::Usage(from.into())));
        slots.map_while(|(key_bytes, bytes)| Some((usage_serial(key_bytes)?, bytes)))
    }

    /// Returns the counts of records, indexes, index members and expiries.
    pub(super) fn sizes(&self) -> [usize; 4] {
        [self.len(), self.index_meta.len(), self.members.len(), self.expiries.len()]
    }

    /// Feeds the encoded records, index metadata, index members and expiries to the digest, in that order.
    pub(super) fn feed_digest(&self, add: DigestSink<'_>) -> ControlFlow<()> {
        for record in self.iter() {
            add(&mut |to| record.write(to))?;
        }
        for (_, head) in self.index_meta.iter() {
            let (head, index) = split_index_meta(head);
            add(&mut |to| {
                to.extend_from_slice(index);
                codec::write_plain(&head, to)
            })?;
        }
        // Members are sorted by index, so members and indexes can be walked in step.
        let mut heads = self.index_meta.iter();
        let (mut prefix, mut index): (&[u8], &[u8]) = (&[], &[]);
        for (member, _) in self.members.iter() {
            while prefix.is_empty() || !member.starts_with(prefix) {
                let Some((next, head)) = heads.next() else { break };
                (prefix, index) = (next, split_index_meta(head).1);
            }
            add(&mut |to| {
                to.extend_from_slice(index);
                codec::write_plain(&key(member.strip_prefix(prefix).unwrap_or_default()), to)
            })?;
        }
        self.expiries.iter().try_for_each(|expiry| add(&mut |to| codec::write_plain(expiry, to)))
    }
}

/// Advances the iterator to the given serial and returns its usage, if any. This merge join avoids a lookup per token.
fn seek_usage<'s>(
    usages: &mut Peekable<impl Iterator<Item = (RawStr<'s>, &'s [u8])>>,
    target: RawStr<'_>,
) -> Option<UsageV1> {
    while usages.next_if(|(serial, _)| *serial < target).is_some() {}
    let (_, bytes) = usages.next_if(|(serial, _)| *serial == target)?;
    match read(bytes) {
        (Revision(_), 0_u64.., UsageRecord::Usage(usage)) => Some(usage),
        (_, _, UsageRecord::Token) => None,
    }
}

/// Callback that hashes one item, given a function that writes it to a buffer.
pub(super) type DigestSink<'a> =
    &'a mut dyn FnMut(&mut dyn FnMut(&mut Vec<u8>) -> Result<(), CodecError>) -> ControlFlow<()>;

/// Splits index metadata into (revision, member count) and the encoded index key.
fn split_index_meta(bytes: &[u8]) -> ((Revision, u64), &[u8]) {
    let mut reader = Reader::new(bytes);
    (expect_intact(reader.next()), reader.rest())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;

    #[test]
    fn usage_fast_path_matches_general_path() {
        let key = Key::Usage("T".into());
        let slot = |revision, next_counter| Slot {
            revision: Revision(revision),
            created: 7,
            record: Record::Usage(Arc::new(UsageV1 { next_counter, ..UsageV1::default() })),
        };
        let (old, new) = (slot(1, 5), slot(2, 300));
        let mut general = Records::default();
        assert!(!general.replace_usage(&key, &old.record, old.revision), "no existing usage record");
        general.replace(&key, None, Some(&old), old.revision);
        let mut fast = general.clone();
        general.replace(&key, Some(&old), Some(&new), new.revision);
        assert!(fast.replace_usage(&key, &new.record, new.revision));
        assert_eq!(general.sizes(), [1, 0, 0, 0], "usage records are not indexed and do not expire");
        assert_eq!((fast.get(&key), fast.sizes()), (Some(new), general.sizes()));
    }
}
