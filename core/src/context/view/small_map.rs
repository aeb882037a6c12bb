//! An ordered map for a decision's reads and writes. It usually has only a few entries but can grow to thousands.

use std::collections::BTreeMap;

/// The size above which the map switches to a tree.
const LIST_MAX: usize = 16;

/// Uses a sorted vector while small, because a `BTreeMap` allocates kilobytes up front and is slow to drop.
#[derive(Clone)]
pub(super) struct SmallMap<K, V> {
    /// The sorted entries. Empty after the map has switched to a tree.
    list: Vec<(K, V)>,
    tree: Option<BTreeMap<K, V>>,
}

impl<K: Ord, V> SmallMap<K, V> {
    pub(super) const fn new() -> Self {
        Self { list: Vec::new(), tree: None }
    }

    pub(super) fn get(&self, key: &K) -> Option<&V> {
        match &self.tree {
            Some(tree) => tree.get(key),
            None => self.list.iter().find(|(known, _)| known == key).map(|(_, value)| value),
        }
    }

    pub(super) fn insert(&mut self, key: K, value: V) {
        if self.tree.is_some() || self.list.len() == LIST_MAX {
            self.tree.get_or_insert_with(|| self.list.drain(..).collect()).insert(key, value);
            return;
        }
        let index = self.list.partition_point(|(known, _)| *known < key);
        match self.list.get_mut(index).filter(|(known, _)| *known == key) {
            Some((_, existing)) => *existing = value,
            None => self.list.insert(index, (key, value)),
        }
    }

    pub(super) fn remove(&mut self, key: &K) {
        self.list.retain(|(known, _)| known != key);
        if let Some(tree) = &mut self.tree {
            tree.remove(key);
        }
    }

    /// Iterates in key order.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&K, &V)> {
        self.list.iter().map(|(key, value)| (key, value)).chain(self.tree.iter().flatten())
    }

    /// Returns the entries in key order.
    pub(super) fn into_list(self) -> Vec<(K, V)> {
        self.tree.map_or(self.list, Vec::from_iter)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn behaves_like_btreemap_at_every_size() {
        for count in 0..4 * LIST_MAX {
            let (mut map, mut tree) = (SmallMap::new(), BTreeMap::new());
            for step in 0..count {
                // Keys arrive out of order and repeat, both before and after the switch to a tree.
                let key = step * step * 7 % 47 + step / 5;
                for value in [step, step + 100] {
                    map.insert(key, value);
                    tree.insert(key, value);
                }
            }
            assert!((0..100).all(|key| map.get(&key) == tree.get(&key)), "{count}");
            assert!(map.iter().eq(&tree), "{count}");
            assert_eq!(map.into_list(), Vec::from_iter(tree));
        }
    }
}
