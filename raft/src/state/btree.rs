//! A compact copy-on-write B+ tree of byte strings, for millions of small entries.
//!
//! Entries are packed in key order into leaf pages, so scans read memory sequentially. A write copies its page and the
//! branches above it only if they are shared, which makes a clone a cheap immutable snapshot.
//!
//! The tree is custom because every login reads and writes it. General-purpose persistent maps allocate to find a key's
//! page, and update a reference count for every key of a copied branch.

mod builder;
mod page;
mod separators;

use std::hint::black_box;
use std::sync::Arc;
use std::{iter, slice};

pub(crate) use self::builder::MapBuilder;
pub(crate) use self::page::Entry;
use self::page::{Entries, PAGE_BYTES, Page, Separator};
use self::separators::Separators;

/// A page below this size is merged with a sibling if the result fits.
const PAGE_BYTES_MIN: usize = PAGE_BYTES / 4;
/// A branch with more children than this is split. Tests use a low limit to produce deep trees.
const CHILDREN_MAX: usize = if cfg!(test) { 8 } else { 24 };
/// A branch with at most this many children is merged with a sibling if the result fits.
const CHILDREN_MIN: usize = CHILDREN_MAX / 4;
/// Maximum number of pages that a scan prefetches.
const PREFETCH_PAGES: usize = 16;
const CACHE_LINE_BYTES: usize = 64;

/// A map ordered lexicographically by key bytes.
#[derive(Clone, Debug, Default)]
pub(crate) struct PagedMap {
    root: Node,
    len: usize,
}

#[derive(Clone, Debug)]
enum Node {
    Page(Page),
    Branch(Arc<Branch>),
}

impl Default for Node {
    fn default() -> Self {
        Self::Page(Page::default())
    }
}

/// An internal node. All children have the same height.
#[derive(Clone, Debug)]
struct Branch {
    /// The keys that separate adjacent children. They have their own `Arc` because they rarely change.
    separators: Arc<Separators>,
    children: Vec<Node>,
}

impl PagedMap {
    pub(crate) const fn len(&self) -> usize {
        self.len
    }

    pub(crate) fn get(&self, key: &[u8]) -> Option<&[u8]> {
        let mut node = &self.root;
        loop {
            match node {
                Node::Branch(branch) => node = branch.children.get(branch.child_index(key))?,
                Node::Page(page) => return page.get(page::value_range(page, key)?),
            }
        }
    }

    /// Returns the value for in-place modification. Copies shared nodes on the path even if the key is absent.
    pub(crate) fn get_mut(&mut self, key: &[u8]) -> Option<&mut [u8]> {
        let mut node = &mut self.root;
        loop {
            match node {
                Node::Branch(branch) => {
                    let at = branch.child_index(key);
                    node = Arc::make_mut(branch).children.get_mut(at)?;
                }
                Node::Page(page) => {
                    let value = page::value_range(page, key)?;
                    return Arc::make_mut(page).get_mut(value);
                }
            }
        }
    }

    /// Iterates over the entries in order, starting at `key`.
    pub(crate) fn iter_from<'a>(&'a self, key: &[u8]) -> impl Iterator<Item = Entry<'a>> + use<'a> {
        let (page, following) = Pages::seek(&self.root, key);
        let first_entries = page.get(page::entry_range(page, key).start..).unwrap_or_default();
        Entries(first_entries).chain(with_prefetch(following).flat_map(Entries))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Entry<'_>> {
        self.iter_from(&[])
    }

    pub(crate) fn insert(&mut self, key: &[u8], value: &[u8]) {
        let (is_new, next) = self.root.insert(key, value);
        self.len += usize::from(is_new);
        if let Some((separator, next)) = next {
            self.root = Node::branch(vec![separator], vec![std::mem::take(&mut self.root), next]);
        }
    }

    pub(crate) fn remove(&mut self, key: &[u8]) {
        self.len -= usize::from(self.root.remove(key));
        while let Node::Branch(branch) = &self.root
            && let [only] = branch.children.as_slice()
        {
            self.root = only.clone();
        }
    }
}

impl Node {
    fn branch(all_separators: Vec<Separator>, children: Vec<Self>) -> Self {
        Self::Branch(Arc::new(Branch { separators: Arc::new(Separators::new(all_separators)), children }))
    }

    /// Returns whether the key is new and, if this node was split, the separator and right sibling.
    fn insert(&mut self, key: &[u8], value: &[u8]) -> (bool, Option<(Separator, Self)>) {
        match self {
            Self::Page(page) => {
                let (is_new, next) = page::insert(page, key, value);
                (is_new, next.map(|(separator, next)| (separator, Self::Page(next))))
            }
            Self::Branch(branch) => {
                let (at, branch) = (branch.child_index(key), Arc::make_mut(branch));
                let Some(child) = branch.children.get_mut(at) else { return (false, None) };
                let (is_new, next) = child.insert(key, value);
                (is_new, next.and_then(|(separator, next)| branch.insert_after(at, separator, next)))
            }
        }
    }

    /// Returns true if the key was present.
    fn remove(&mut self, key: &[u8]) -> bool {
        match self {
            Self::Page(page) => page::remove(page, key),
            Self::Branch(branch) => {
                let (at, branch) = (branch.child_index(key), Arc::make_mut(branch));
                let Some(child) = branch.children.get_mut(at) else { return false };
                let existed = child.remove(key);
                if child.is_underfull() && !at.checked_sub(1).is_some_and(|before| branch.try_merge(before)) {
                    branch.try_merge(at);
                }
                existed
            }
        }
    }

    fn is_underfull(&self) -> bool {
        match self {
            Self::Page(page) => page.len() < PAGE_BYTES_MIN,
            Self::Branch(branch) => branch.children.len() <= CHILDREN_MIN,
        }
    }

    /// Returns this node merged with `next`, if the result fits.
    fn merged_with(&self, separator: &Separator, next: &Self) -> Option<Self> {
        match (self, next) {
            (Self::Page(page), Self::Page(next)) => {
                let either_empty = page.is_empty() || next.is_empty();
                let fits = either_empty || page.len() + next.len() <= PAGE_BYTES - PAGE_BYTES_MIN;
                fits.then(|| Self::Page([&**page, &**next].concat().into()))
            }
            (Self::Branch(branch), Self::Branch(next)) => {
                (branch.children.len() + next.children.len() <= CHILDREN_MAX).then(|| {
                    let separators =
                        [&branch.separators, slice::from_ref(separator), &next.separators].concat();
                    Self::branch(separators, [&*branch.children, &*next.children].concat())
                })
            }
            (Self::Page(_), Self::Branch(_)) | (Self::Branch(_), Self::Page(_)) => None,
        }
    }
}

impl Branch {
    /// Returns the index of the child that covers `key`.
    fn child_index(&self, key: &[u8]) -> usize {
        self.separators.upper_bound(key)
    }

    /// Inserts a child after index `at`. Returns the right half if the branch had to be split.
    fn insert_after(&mut self, at: usize, separator: Separator, child: Node) -> Option<(Separator, Node)> {
        self.children.insert(at + 1, child);
        let half = self.children.len() / 2;
        let children = (self.children.len() > CHILDREN_MAX).then(|| self.children.split_off(half));
        Arc::make_mut(&mut self.separators).modify(|separators| {
            separators.insert(at, separator);
            let next = children.map(|children| Node::branch(separators.split_off(half), children))?;
            Some((separators.pop()?, next))
        })
    }

    /// Merges child `at` with its right sibling. Returns false if their contents do not fit in one node.
    fn try_merge(&mut self, at: usize) -> bool {
        let (Some([child, next]), Some(separator)) = (self.children.get(at..at + 2), self.separators.get(at))
        else {
            return false;
        };
        let Some(joined) = child.merged_with(separator, next) else { return false };
        self.children.splice(at..at + 2, [joined]);
        Arc::make_mut(&mut self.separators).modify(|separators| separators.remove(at));
        true
    }
}

/// Iterates over pages, using a stack of the remaining children at each level.
struct Pages<'a>(Vec<slice::Iter<'a, Node>>);

impl<'a> Pages<'a> {
    /// Returns the page that covers `key` and an iterator over the following pages.
    fn seek(root: &'a Node, key: &[u8]) -> (&'a [u8], Self) {
        let mut following = Self(Vec::new());
        (following.descend(root, |branch| branch.child_index(key)).unwrap_or_default(), following)
    }

    fn descend(&mut self, mut node: &'a Node, child_index: impl Fn(&Branch) -> usize) -> Option<&'a [u8]> {
        loop {
            match node {
                Node::Page(page) => return Some(page),
                Node::Branch(branch) => {
                    let mut children = branch.children.iter();
                    node = children.nth(child_index(branch))?;
                    self.0.push(children);
                }
            }
        }
    }
}

impl<'a> Iterator for Pages<'a> {
    type Item = &'a [u8];

    fn next(&mut self) -> Option<&'a [u8]> {
        loop {
            if let Some(node) = self.0.last_mut()?.next() {
                return self.descend(node, |_| 0);
            }
            self.0.pop();
        }
    }
}

/// Prefetches pages by touching each cache line, so that cache misses overlap.
///
/// Without this, a scan spends a third of its time stalled on memory. The prefetch window starts at one page because
/// most scans are short.
fn with_prefetch<'a>(mut pages: impl Iterator<Item = &'a [u8]>) -> impl Iterator<Item = &'a [u8]> {
    let mut window = Vec::new().into_iter();
    let mut window_size = 1;
    iter::from_fn(move || {
        if window.len() == 0 {
            let next: Vec<&[u8]> = pages.by_ref().take(window_size).collect();
            let lines = next.iter().flat_map(|page| page.iter().step_by(CACHE_LINE_BYTES));
            black_box(lines.fold(0, |all, byte| all ^ byte));
            window = next.into_iter();
            window_size = PREFETCH_PAGES.min(2 * window_size);
        }
        window.next()
    })
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    /// Generates a change to one of a few keys. Values cover both length encodings, and some exceed the page size.
    fn any_change() -> impl Strategy<Value = (Vec<u8>, Option<Vec<u8>>)> {
        let key = proptest::collection::vec(0..4u8, 0..5);
        let length = prop_oneof![4 => 0..100usize, 2 => 240..270usize, 1 => 1000..3000usize];
        let value = (length, any::<u8>()).prop_map(|(length, byte)| vec![byte; length]);
        (key, proptest::option::weighted(0.6, value))
    }

    fn check(map: &PagedMap, model: &BTreeMap<Vec<u8>, Vec<u8>>) {
        let expected: Vec<Entry<'_>> = model.iter().map(|(key, value)| (&**key, &**value)).collect();
        assert_eq!(map.iter().collect::<Vec<_>>(), expected);
        assert_eq!(map.len(), model.len());
        depth(&map.root, &[], None);
    }

    /// Returns the tree depth, checking node sizes and that all keys lie between their separators.
    fn depth(node: &Node, first: &[u8], end: Option<&[u8]>) -> usize {
        match node {
            Node::Page(page) => {
                // A split can leave a page oversized if the largest entries are near the middle.
                assert!(page.len() < PAGE_BYTES + 2 * 3010, "a page of {} bytes", page.len());
                assert!(Entries(page).all(|(key, _)| key >= first && end.is_none_or(|end| key < end)));
                0
            }
            Node::Branch(branch) => {
                assert!(
                    branch.children.len() == branch.separators.len() + 1
                        && branch.children.len() <= CHILDREN_MAX
                );
                let separators = || branch.separators.iter().map(|separator| &**separator);
                let bounds = iter::once(first).chain(separators()).zip(separators().map(Some).chain([end]));
                let depths: Vec<_> = branch
                    .children
                    .iter()
                    .zip(bounds)
                    .map(|(child, (first, end))| depth(child, first, end))
                    .collect();
                assert!(depths.iter().all(|depth| *depth == depths[0]));
                depths[0] + 1
            }
        }
    }

    fn page_count(map: &PagedMap) -> usize {
        Pages::seek(&map.root, &[]).1.count() + 1
    }

    proptest! {
        #[test]
        fn a_bulk_loaded_map_matches_a_btree_map(
            mut entries in proptest::collection::vec(any_change(), 0..600),
            sorted in any::<bool>(),
        ) {
            if sorted {
                entries.sort();
            }
            let (mut builder, mut model) = (MapBuilder::default(), BTreeMap::new());
            for (key, value) in entries.iter().filter_map(|(key, value)| Some((key, value.as_ref()?))) {
                builder.push(key, value);
                model.insert(key.clone(), value.clone());
            }
            let mut map = builder.finish();
            check(&map, &model);
            for (key, _) in entries.iter().step_by(2) {
                prop_assert_eq!(map.get(key).map(Vec::from), model.remove(key));
                map.remove(key);
            }
            check(&map, &model);
        }

        #[test]
        fn matches_btree_map(changes in proptest::collection::vec(any_change(), 0..300)) {
            let (mut map, mut model) = (PagedMap::default(), BTreeMap::new());
            let mut pinned = None;
            for (at, (key, value)) in changes.iter().enumerate() {
                match value {
                    Some(value) => {
                        map.insert(key, value);
                        model.insert(key.clone(), value.clone());
                    }
                    None => {
                        map.remove(key);
                        model.remove(key);
                    }
                }
                prop_assert_eq!(map.get(key), model.get(key).map(Vec::as_slice));
                if at == changes.len() / 2 {
                    pinned = Some((map.clone(), model.clone()));
                }
            }
            check(&map, &model);
            if let Some((map, model)) = pinned {
                check(&map, &model);
            }
            for (key, _) in &changes {
                prop_assert_eq!(map.get(key), model.get(key).map(Vec::as_slice));
                let actual: Vec<_> = map.iter_from(key).map(|(key, _)| key).collect();
                let expected: Vec<_> = model.range(key.clone()..).map(|(key, _)| &**key).collect();
                prop_assert_eq!(actual, expected);
            }
        }
    }

    #[test]
    fn sequential_inserts_fill_pages_and_removals_merge_them() {
        let mut map = PagedMap::default();
        let key = |number: u32| number.to_be_bytes();
        for number in 0..10_000 {
            map.insert(&key(number), &[7; 94]);
        }
        // Each page holds ten 100-byte entries.
        assert_eq!(page_count(&map), 1000);
        for number in (0..10_000).filter(|number| number % 50 != 0) {
            map.remove(&key(number));
        }
        assert_eq!(map.len(), 200);
        assert!(page_count(&map) < 80, "{} pages for 200 entries", page_count(&map));
        for number in 0..10_000 {
            map.remove(&key(number));
        }
        assert_eq!((map.len(), map.iter().count()), (0, 0));
        assert_eq!((page_count(&map), depth(&map.root, &[], None)), (1, 0));
    }
}
