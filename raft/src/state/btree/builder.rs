//! Bulk loading: builds a map from sorted entries, avoiding a tree search and a page copy per entry.

use super::page::{Entries, PAGE_BYTES, Separator, entry_length, write_entry};
use super::{CHILDREN_MAX, Node, PagedMap};

/// Collects the entries of a new [`PagedMap`]. Any order works, but only ascending order is fast.
#[derive(Default)]
pub(crate) struct MapBuilder {
    /// The finished pages, each with its first key.
    pages: Vec<(Separator, Node)>,
    current_page: Vec<u8>,
    last_key: Vec<u8>,
    len: usize,
    /// Entries that arrived out of order, in page format. They are inserted individually at the end.
    out_of_order: Vec<u8>,
}

impl MapBuilder {
    pub(crate) fn push(&mut self, key: &[u8], value: &[u8]) {
        if *key <= *self.last_key {
            return write_entry(key, value, &mut self.out_of_order);
        }
        if self.current_page.len() + entry_length(key, value) > PAGE_BYTES {
            self.finish_page();
        }
        write_entry(key, value, &mut self.current_page);
        key.clone_into(&mut self.last_key);
        self.len += 1;
    }

    fn finish_page(&mut self) {
        if let Some((first_key, _)) = Entries(&self.current_page).next() {
            self.pages.push((first_key.into(), Node::Page(self.current_page.as_slice().into())));
            self.current_page.clear();
        }
    }

    pub(crate) fn finish(mut self) -> PagedMap {
        self.finish_page();
        let mut level = self.pages;
        while level.len() > 1 {
            let mut nodes = level.into_iter();
            // Distribute the children evenly, so that the last branch is not left with a single child.
            let remaining_branches = (1..=nodes.len().div_ceil(CHILDREN_MAX)).rev();
            level = remaining_branches
                .map(|remaining| {
                    let share = nodes.len() / remaining;
                    let (mut first_keys, children): (Vec<_>, _) = nodes.by_ref().take(share).unzip();
                    (first_keys.remove(0), Node::branch(first_keys, children))
                })
                .collect();
        }
        let mut map = PagedMap { root: level.pop().unwrap_or_default().1, len: self.len };
        Entries(&self.out_of_order).for_each(|(key, value)| map.insert(key, value));
        map
    }
}
