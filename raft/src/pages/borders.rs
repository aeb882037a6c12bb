//! The separator keys of a branch node.

use std::ops::Deref;

use super::page::Border;

/// Sorted separator keys.
///
/// Each key is a separate allocation, and the keys of a branch share a prefix. A search therefore compares a contiguous
/// array of abbreviated keys, and reads full keys only to break ties.
#[derive(Clone, Debug)]
pub(super) struct Borders {
    all: Vec<Border>,
    shared: Box<[u8]>,
    /// The first eight bytes after the common prefix of each key.
    numbers: Box<[u64]>,
}

impl Borders {
    pub(super) fn new(all: Vec<Border>) -> Self {
        let ends = all.first().zip(all.last()).into_iter().flat_map(|(first, last)| first.iter().zip(last));
        let shared: Box<[u8]> = ends.map_while(|(first, last)| (first == last).then_some(*first)).collect();
        let numbers =
            all.iter().map(|border| number(border.get(shared.len()..).unwrap_or_default())).collect();
        Self { all, shared, numbers }
    }

    /// Modifies the keys, which must remain sorted.
    pub(super) fn change<T>(&mut self, change: impl FnOnce(&mut Vec<Border>) -> T) -> T {
        let changed = change(&mut self.all);
        *self = Self::new(std::mem::take(&mut self.all));
        changed
    }

    /// Returns the number of separators less than or equal to `key`.
    pub(super) fn up_to(&self, key: &[u8]) -> usize {
        let Some(rest) = key.strip_prefix(&*self.shared) else {
            return if *key < *self.shared { 0 } else { self.all.len() };
        };
        let wanted = number(rest);
        let end = self.numbers.partition_point(|number| *number <= wanted);
        let start = end - self.numbers.iter().take(end).rev().take_while(|number| **number == wanted).count();
        start + self.all.get(start..end).map_or(0, |alike| alike.partition_point(|border| **border <= *key))
    }
}

impl Deref for Borders {
    type Target = [Border];

    fn deref(&self) -> &[Border] {
        &self.all
    }
}

/// Returns the first eight bytes, zero-padded, as an integer that preserves key order.
fn number(text: &[u8]) -> u64 {
    match text.first_chunk() {
        Some(first) => u64::from_be_bytes(*first),
        None => {
            text.iter().zip((0..8).rev()).fold(0, |number, (byte, at)| number | u64::from(*byte) << (8 * at))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::{btree_set, vec};
    use proptest::prelude::*;

    use super::*;

    /// Generates mostly zeros, so that keys often differ only after the eighth byte or in length.
    fn any_text() -> impl Strategy<Value = Vec<u8>> {
        vec(prop_oneof![8 => Just(0), 1 => Just(1), 1 => Just(u8::MAX)], 0..20)
    }

    proptest! {
        #[test]
        fn the_search_finds_what_comparing_whole_keys_finds(
            shared in any_text(),
            ends in btree_set(any_text(), 0..30),
            others in vec(any_text(), 10),
        ) {
            let whole = |end: &Vec<u8>| [&*shared, end].concat();
            let borders = Borders::new(ends.iter().map(|end| whole(end).into()).collect());
            for key in ends.iter().chain(&others).map(whole).chain(others.iter().cloned()) {
                let expected = borders.iter().filter(|border| ***border <= *key).count();
                prop_assert_eq!(borders.up_to(&key), expected, "{:?}", key);
            }
        }
    }
}
