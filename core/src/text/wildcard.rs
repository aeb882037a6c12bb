//! Patterns with `*`, for filtering lists and matching policies.
//!
//! `wildmatch` would save almost nothing, and allocates for each pattern.

/// Matches `text` against a pattern in which `*` is the only wildcard.
#[must_use]
pub fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let Some(mut text) = text.strip_prefix(first) else { return false };
    let mut pieces = rest.split('*').peekable();
    while let Some(piece) = pieces.next() {
        if pieces.peek().is_none() {
            return text.ends_with(piece);
        }
        match text.find(piece) {
            Some(at) => text = text.get(at + piece.len()..).unwrap_or_default(),
            None => return false,
        }
    }
    true
}

/// Like [`matches_pattern`], but case-insensitive.
#[must_use]
pub fn matches_ignore_case(pattern: &str, text: &str) -> bool {
    matches_pattern(&pattern.to_lowercase(), &text.to_lowercase())
}
