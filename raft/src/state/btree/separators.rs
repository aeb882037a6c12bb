//! The separator keys of a branch node.

use std::ops::Deref;

use super::page::Separator;

/// Sorted separator keys.
///
/// Each key is a separate allocation, and the keys of a branch share a prefix. A search therefore compares a contiguous
/// array of abbreviated keys, and reads full keys only to break ties.
#[derive(Clone, Debug)]
pub(super) struct Separators {
    keys: Vec<Separator>,
    common_prefix: Box<[u8]>,
    /// For each key, the first eight bytes after the common prefix.
    abbreviated_keys: Box<[u64]>,
}

impl Separators {
    pub(super) fn new(keys: Vec<Separator>) -> Self {
        let ends = keys.first().zip(keys.last()).into_iter().flat_map(|(first, last)| first.iter().zip(last));
        let common_prefix: Box<[u8]> =
            ends.map_while(|(first, last)| (first == last).then_some(*first)).collect();
        let abbreviated = keys
            .iter()
            .map(|separator| abbreviate(separator.get(common_prefix.len()..).unwrap_or_default()))
            .collect();
        Self { keys, common_prefix, abbreviated_keys: abbreviated }
    }

    /// Modifies the keys, which must remain sorted.
    pub(super) fn modify<T>(&mut self, change: impl FnOnce(&mut Vec<Separator>) -> T) -> T {
        let changed = change(&mut self.keys);
        *self = Self::new(std::mem::take(&mut self.keys));
        changed
    }

    /// Returns the number of separators less than or equal to `key`.
    pub(super) fn upper_bound(&self, key: &[u8]) -> usize {
        let Some(rest) = key.strip_prefix(&*self.common_prefix) else {
            return if *key < *self.common_prefix { 0 } else { self.keys.len() };
        };
        let target = abbreviate(rest);
        let end = self.abbreviated_keys.partition_point(|number| *number <= target);
        let start = end
            - self.abbreviated_keys.iter().take(end).rev().take_while(|number| **number == target).count();
        start
            + self
                .keys
                .get(start..end)
                .map_or(0, |ties| ties.partition_point(|separator| **separator <= *key))
    }
}

impl Deref for Separators {
    type Target = [Separator];

    fn deref(&self) -> &[Separator] {
        &self.keys
    }
}

/// Returns the first eight bytes, zero-padded, as an integer that preserves key order.
fn abbreviate(text: &[u8]) -> u64 {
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
    fn any_key() -> impl Strategy<Value = Vec<u8>> {
        vec(prop_oneof![8 => Just(0), 1 => Just(1), 1 => Just(u8::MAX)], 0..20)
    }

    proptest! {
        #[test]
        fn search_matches_full_key_comparison(
            prefix in any_key(),
            suffixes in btree_set(any_key(), 0..30),
            others in vec(any_key(), 10),
        ) {
            let full_key = |suffix: &Vec<u8>| [&*prefix, suffix].concat();
            let separators = Separators::new(suffixes.iter().map(|suffix| full_key(suffix).into()).collect());
            for key in suffixes.iter().chain(&others).map(full_key).chain(others.iter().cloned()) {
                let expected = separators.iter().filter(|separator| ***separator <= *key).count();
                prop_assert_eq!(separators.upper_bound(&key), expected, "{:?}", key);
            }
        }
    }
}
