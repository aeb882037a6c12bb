//! Text formats and matching: character sets, CSV formulas, base64, percent-encoding, shell words, wildcards and free-text search.

pub mod ascii_json;
pub mod base64url;
pub mod charset;
pub mod csv;
pub mod deserializers;
pub mod localized;
pub mod percent;
pub mod repeated_key;
pub mod shell;
pub(crate) mod suggestion;
pub mod text_search;
pub(crate) mod url;
pub mod wildcard;

/// Removes repetitions and keeps the order. It is for short lists, because it compares every pair.
pub(crate) fn distinct<T: PartialEq>(all: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut kept = Vec::new();
    for element in all {
        if !kept.contains(&element) {
            kept.push(element);
        }
    }
    kept
}
