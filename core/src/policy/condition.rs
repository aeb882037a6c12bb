//! Policy conditions, with one module per column.

pub mod client;
pub mod pattern;
pub mod realm;
pub mod time;
pub mod user;
pub mod user_list;

/// How specifically a condition matches, in ascending order of precedence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Specificity {
    /// Only `*` matched.
    Wildcard,
    /// A pattern, resolver or attribute matched. Applies only to user conditions.
    Pattern,
    /// The value is listed explicitly.
    Exact,
    /// The NAS-Identifier is listed. Applies only to client conditions.
    NasIdentifier,
}

/// Strips a leading `-` or `!` and returns whether there was one. A space after it is kept.
pub(crate) fn split_negation(entry: &str) -> (bool, &str) {
    match entry.strip_prefix(['-', '!']) {
        Some(rest) => (true, rest),
        None => (false, entry),
    }
}

/// Splits a list into trimmed, non-empty entries.
fn entries(list: &str, separator: char) -> impl Iterator<Item = &str> {
    list.split(separator).map(str::trim).filter(|entry| !entry.is_empty())
}
