//! Messages that are written before the reader's language is known.

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Text {
    pub english: String,
    pub german: String,
}

/// A [`format!`] for both languages. Further arguments name the placeholders that are a [`Text`] themselves.
macro_rules! text {
    ($english:literal, $german:literal $(, $part:ident)*) => {
        $crate::text::localized::Text {
            english: format!($english $(, $part = $part.english)*),
            german: format!($german $(, $part = $part.german)*),
        }
    };
}
pub(crate) use text;

/// Formats node IDs, as in "nodes 1, 2 and 3".
#[must_use]
pub fn node_list(nodes: &[u64]) -> Text {
    let mut ids: Vec<String> = nodes.iter().map(u64::to_string).collect();
    let (last, others) = (ids.pop().unwrap_or_default(), ids.join(", "));
    match others.is_empty() {
        true => text!("node {last}", "Knoten {last}"),
        false => text!("nodes {others} and {last}", "Knoten {others} und {last}"),
    }
}
