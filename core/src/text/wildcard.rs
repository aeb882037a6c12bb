//! Patterns with `*`, for filtering lists and matching policies.
//!
//! `wildmatch` would save almost nothing, and allocates for each pattern.

/// Matches `text` against a pattern in which `*` is the only wildcard.
#[must_use]
pub fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((first, rest)) = pattern.split_once('*') else { return pattern == text };
    let Some(mut text) = text.strip_prefix(first) else { return false };
    let (middle, last) = rest.rsplit_once('*').unwrap_or(("", rest));
    for piece in middle.split_terminator('*') {
        let Some((_, after)) = text.split_once(piece) else { return false };
        text = after;
    }
    text.ends_with(last)
}

/// Like [`matches_pattern`], but case-insensitive.
#[must_use]
pub fn matches_ignore_case(pattern: &str, text: &str) -> bool {
    matches_pattern(&pattern.to_lowercase(), &text.to_lowercase())
}
