//! Leaf pages: entries packed contiguously in key order.

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

/// A page above this size is split unless it holds a single entry. Smaller pages are faster to search and modify, but
/// have more memory overhead.
pub(super) const PAGE_BYTES: usize = 1024;
/// Marks a length that does not fit in one byte. A four-byte length follows.
const LONG_LENGTH_MARKER: u8 = u8::MAX;

/// Key and value.
pub(crate) type Entry<'a> = (&'a [u8], &'a [u8]);

/// A leaf page. Clones of a map share it until one of them modifies it.
pub(super) type Page = Arc<[u8]>;

/// A key that is greater than all keys to its left, and less than or equal to all keys to its right.
pub(super) type Separator = Box<[u8]>;

/// Returns the byte range of the value for `key`.
pub(super) fn value_range(page: &[u8], key: &[u8]) -> Option<Range<usize>> {
    let mut entries = Entries(page);
    // Adjacent keys share a prefix, so compare the last byte first.
    let (_, value) = entries.find(|(found, _)| found.last() == key.last() && *found == key)?;
    let end = page.len() - entries.0.len();
    Some(end - value.len()..end)
}

/// Inserts or replaces a value. Returns whether the key is new and, if the page was split, the separator and right
/// page.
pub(super) fn insert(page: &mut Page, key: &[u8], new: &[u8]) -> (bool, Option<(Separator, Page)>) {
    // Fast path: a login almost always replaces a value with one of the same length.
    if let Some(old) = value_range(page, key).filter(|old| old.len() == new.len())
        && let Some(old) = Arc::make_mut(page).get_mut(old)
    {
        old.copy_from_slice(new);
        return (false, None);
    }
    let range = entry_range(page, key);
    // Never split before the new entry, so that sequential inserts produce full pages even in the middle of the map.
    let (is_new, min_offset) = (range.is_empty(), range.start);
    let mut changed = splice(page, range, Some((key, new)));
    let next = split(&mut changed, min_offset);
    *page = changed.into();
    (is_new, next)
}

/// Removes `key`. Returns true if it was present.
pub(super) fn remove(page: &mut Page, key: &[u8]) -> bool {
    let range = entry_range(page, key);
    let existed = !range.is_empty();
    if existed {
        *page = splice(page, range, None).into();
    }
    existed
}

/// Returns the byte range of the entry for `key`, or an empty range at its insertion point.
pub(super) fn entry_range(page: &[u8], key: &[u8]) -> Range<usize> {
    let mut entries = Entries(page);
    loop {
        let start = page.len() - entries.0.len();
        match entries.next().map(|(found, _)| found.cmp(key)) {
            Some(Ordering::Less) => {}
            Some(Ordering::Equal) => return start..page.len() - entries.0.len(),
            Some(Ordering::Greater) | None => return start..start,
        }
    }
}

/// Returns a copy of the page in which `range` is replaced by `entry`, or removed if `entry` is `None`.
fn splice(page: &[u8], range: Range<usize>, entry: Option<Entry<'_>>) -> Vec<u8> {
    let extra = entry.map_or(0, |(key, value)| entry_length(key, value));
    let mut changed = Vec::with_capacity(page.len() + extra);
    changed.extend_from_slice(page.get(..range.start).unwrap_or_default());
    if let Some((key, value)) = entry {
        write_entry(key, value, &mut changed);
    }
    changed.extend_from_slice(page.get(range.end..).unwrap_or_default());
    changed
}

/// Splits an oversized page at its midpoint or at `min_offset`, whichever is later. Returns the separator and right
/// page.
fn split(page: &mut Vec<u8>, min_offset: usize) -> Option<(Separator, Page)> {
    if page.len() <= PAGE_BYTES {
        return None;
    }
    let min_offset = min_offset.max(page.len() / 2);
    let mut entries = Entries(page);
    entries.next()?;
    let (at, first) = loop {
        let at = page.len() - entries.0.len();
        let (first, _) = entries.next()?;
        if at >= min_offset {
            break (at, first.into());
        }
    };
    let next = page.get(at..)?.into();
    page.truncate(at);
    Some((first, next))
}

/// An iterator over the entries of a page.
#[derive(Clone, Copy)]
pub(super) struct Entries<'a>(pub(super) &'a [u8]);

impl<'a> Iterator for Entries<'a> {
    type Item = Entry<'a>;

    #[inline]
    fn next(&mut self) -> Option<Entry<'a>> {
        let (key_length, rest) = read_length(self.0)?;
        let (value_length, rest) = read_length(rest)?;
        let (key, rest) = rest.split_at_checked(key_length)?;
        let (value, rest) = rest.split_at_checked(value_length)?;
        self.0 = rest;
        Some((key, value))
    }
}

/// Returns an upper bound on the encoded size of an entry.
pub(super) const fn entry_length(key: &[u8], value: &[u8]) -> usize {
    let head = if key.len() < LONG_LENGTH_MARKER as usize && value.len() < LONG_LENGTH_MARKER as usize {
        2
    } else {
        10
    };
    head + key.len() + value.len()
}

pub(super) fn write_entry(key: &[u8], value: &[u8], out: &mut Vec<u8>) {
    for part in [key, value] {
        match u8::try_from(part.len()) {
            Ok(short) if short < LONG_LENGTH_MARKER => out.push(short),
            // Commands are far smaller than 4 GiB, so the length fits.
            _ => {
                out.push(LONG_LENGTH_MARKER);
                out.extend(u32::try_from(part.len()).unwrap_or(u32::MAX).to_le_bytes());
            }
        }
    }
    out.extend_from_slice(key);
    out.extend_from_slice(value);
}

#[inline]
fn read_length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    let (short, rest) = bytes.split_first()?;
    if *short < LONG_LENGTH_MARKER {
        return Some((usize::from(*short), rest));
    }
    let (long, rest) = rest.split_first_chunk()?;
    Some((usize::try_from(u32::from_le_bytes(*long)).ok()?, rest))
}
