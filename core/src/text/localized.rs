//! Parts that several messages share.

use tessera_texts::{Text, text};

/// Formats node IDs, as in "nodes 1, 2 and 3".
#[must_use]
pub fn node_list(nodes: &[u64]) -> Text {
    let mut ids: Vec<String> = nodes.iter().map(u64::to_string).collect();
    let (last, others) = (ids.pop().unwrap_or_default(), ids.join(", "));
    match others.is_empty() {
        true => text!(common_node_id, last),
        false => text!(common_node_ids, others, last),
    }
}
