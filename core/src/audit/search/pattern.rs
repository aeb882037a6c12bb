//! Wildcard patterns for searching audit log and report columns.
//!
//! `wildmatch` would replace only the backtracking. A search also needs a pattern's literal parts, to skip rows quickly.

use memchr::memmem::Finder;

use super::Column;
use crate::audit::detail::Detail;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Token {
    /// A literal byte. ASCII letters are stored in lower case.
    Byte(u8),
    AnyChar,
    AnyString,
}

/// A further condition that wildcards cannot express.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Refinement {
    SameCase,
    Word(Box<str>),
    Meaning(Vec<Detail>),
}

/// A wildcard pattern that ignores ASCII case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pattern {
    tokens: Vec<Token>,
    /// The literal string, if the pattern has no wildcards.
    exact: Option<Box<str>>,
    refinement: Option<Refinement>,
}

impl Pattern {
    /// Parses an SQL `LIKE` pattern: `%` matches any string and `_` any character.
    #[must_use]
    pub fn from_like_pattern(text: &str) -> Self {
        Self::new(text, Some(b'%'), Some(b'_'))
    }

    /// Parses a pattern in which `*` matches any string.
    #[must_use]
    pub fn glob(text: &str) -> Self {
        Self::new(text, Some(b'*'), None)
    }

    /// Like [`Self::glob`], and `?` matches any character.
    pub(crate) fn shell(text: &str) -> Self {
        Self::new(text, Some(b'*'), Some(b'?'))
    }

    #[must_use]
    pub fn exactly(text: &str) -> Self {
        Self::new(text, None, None)
    }

    /// Like [`Self::exactly`], but case matters.
    #[must_use]
    pub fn verbatim(text: &str) -> Self {
        Self { refinement: Some(Refinement::SameCase), ..Self::exactly(text) }
    }

    pub(crate) fn ending_with(suffix: &str) -> Self {
        let mut tokens = Self::exactly(suffix).tokens;
        tokens.insert(0, Token::AnyString);
        Self { tokens, exact: None, refinement: None }
    }

    /// Matches a space-separated list that includes `word`. Case matters.
    #[must_use]
    pub fn word(word: &str) -> Self {
        Self { refinement: Some(Refinement::Word(word.into())), ..Self::glob(&format!("*{word}*")) }
    }

    /// Matches an `action_detail` that has one of these meanings.
    #[must_use]
    pub fn meaning(details: Vec<Detail>) -> Self {
        Self { refinement: Some(Refinement::Meaning(details)), ..Self::glob("*") }
    }

    fn new(text: &str, any_string: Option<u8>, any_char: Option<u8>) -> Self {
        let token = |byte: u8| match Some(byte) {
            found if found == any_string => Token::AnyString,
            found if found == any_char => Token::AnyChar,
            _ => Token::Byte(byte.to_ascii_lowercase()),
        };
        let tokens: Vec<Token> = text.bytes().map(token).collect();
        let plain = tokens.iter().all(|token| matches!(token, Token::Byte(_)));
        Self { tokens, exact: plain.then(|| text.into()), refinement: None }
    }

    /// Returns the literal string if the pattern has no wildcards.
    #[must_use]
    pub fn exact(&self) -> Option<&str> {
        self.exact.as_deref()
    }

    /// Returns the prefix length in bytes if the pattern is a plain prefix match.
    pub(super) fn prefix_len(&self) -> Option<usize> {
        let (last, before) = self.tokens.split_last()?;
        let plain = before.iter().all(|token| matches!(token, Token::Byte(_)));
        (*last == Token::AnyString && plain).then_some(before.len())
    }

    fn longest_literal(&self) -> Vec<u8> {
        let parts = self.tokens.split(|token| !matches!(token, Token::Byte(_)));
        let longest = parts.max_by_key(|part| part.len()).unwrap_or_default();
        let byte = |token: &Token| if let Token::Byte(byte) = token { Some(*byte) } else { None };
        longest.iter().filter_map(byte).collect()
    }

    /// Marks the strings that match; see [`Condition::select`]. `lowercase` is `texts` in ASCII lower case.
    fn select_matching(&self, texts: &str, lowercase: &str, ends: &[u32], selected: &mut [bool]) {
        let part = self.longest_literal();
        let finder = Finder::new(&part);
        let find = |from| Some(from + finder.find(lowercase.as_bytes().get(from..)?)?);
        // For a `%literal%` pattern, finding the literal is sufficient.
        let has_surrounding_wildcards = self.refinement.is_none()
            && self.tokens.len() == part.len() + 2
            && matches!(self.tokens.as_slice(), [Token::AnyString, .., Token::AnyString]);
        let mut begin = 0;
        let mut next = find(0);
        for (end, selected) in ends.iter().zip(selected) {
            let end = usize::try_from(*end).unwrap_or(usize::MAX);
            if next.is_some_and(|at| at < begin) {
                next = find(begin);
            }
            if next.is_some_and(|at| at + part.len() <= end) {
                *selected |=
                    has_surrounding_wildcards || texts.get(begin..end).is_some_and(|text| self.matches(text));
            }
            begin = end;
        }
    }

    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        match &self.refinement {
            None => self.matches_wildcards(text),
            Some(Refinement::SameCase) => self.exact() == Some(text),
            Some(Refinement::Word(word)) => {
                text == &**word || text.split(' ').any(|listed| listed == &**word)
            }
            Some(Refinement::Meaning(details)) => details.contains(&Detail::parse(text)),
        }
    }

    fn matches_wildcards(&self, text: &str) -> bool {
        if let Some(exact) = &self.exact {
            return exact.eq_ignore_ascii_case(text);
        }
        let text = text.as_bytes();
        let (mut token, mut at) = (0, 0);
        // Backtracking point: if the rest does not match, the last `AnyString` consumes one more character.
        let mut backtrack = None;
        loop {
            let byte = text.get(at);
            match (self.tokens.get(token), byte) {
                (None, None) => return true,
                (Some(Token::AnyString), _) => {
                    token += 1;
                    if token == self.tokens.len() {
                        return true;
                    }
                    backtrack = Some((token, at));
                    continue;
                }
                (Some(Token::AnyChar), Some(_)) => {
                    token += 1;
                    at = next_character(text, at);
                    continue;
                }
                (Some(Token::Byte(expected)), Some(byte)) if *expected == byte.to_ascii_lowercase() => {
                    token += 1;
                    at += 1;
                    continue;
                }
                (Some(Token::AnyChar | Token::Byte(_)) | None, _) => {}
            }
            match backtrack {
                Some((resume_token, start)) if start < text.len() => {
                    (token, at) = (resume_token, next_character(text, start));
                    backtrack = Some((token, at));
                }
                _ => return false,
            }
        }
    }
}

/// Returns the position after the character at `at`.
fn next_character(text: &[u8], at: usize) -> usize {
    let is_continuation = |byte: &&u8| **byte & 0xc0 == 0x80;
    at + 1 + text.iter().skip(at + 1).take_while(is_continuation).count()
}

/// Requires a column to match one of several patterns.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    pub column: Column,
    pub any_of: Vec<Pattern>,
}

impl Condition {
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        self.any_of.iter().any(|pattern| pattern.matches(text))
    }
    /// Returns a match flag for each string. `texts` holds the strings back to back, and `ends` their end offsets.
    ///
    /// Scans the whole buffer for each pattern's longest literal, then checks only the strings that contain it.
    #[must_use]
    pub fn select(&self, texts: &str, ends: &[u32]) -> Vec<bool> {
        let lowercase = texts.to_ascii_lowercase();
        let mut selected = vec![false; ends.len()];
        for pattern in &self.any_of {
            pattern.select_matching(texts, &lowercase, ends, &mut selected);
        }
        selected
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    /// Expected values from `SELECT text LIKE pattern` in sqlite3 3.40.
    #[test]
    fn like_patterns_behave_as_in_sqlite() {
        for (pattern, text, expected) in [
            ("alice", "alice", true),
            ("alice", "ALICE", true),
            ("alice", "alice2", false),
            ("al%", "alice", true),
            ("al%", "al", true),
            ("%ice", "alice", true),
            ("%ice", "alices", false),
            ("%li%", "alice", true),
            ("a%i%e", "alice", true),
            ("a%x%e", "alice", false),
            ("a____", "alice", true),
            ("a___", "alice", false),
            ("%aab", "aaab", true),
            ("m_ller", "m\u{fc}ller", true),
            ("m%_ller", "m\u{fc}ller", true),
            ("%", "", true),
            ("_", "", false),
            ("", "", true),
            ("", "a", false),
            ("a*", "alice", false),
        ] {
            assert_eq!(Pattern::from_like_pattern(pattern).matches(text), expected, "{text} LIKE {pattern}");
        }
        assert!(Pattern::glob("a*e").matches("alice"));
        assert!(!Pattern::glob("a%").matches("alice"));
        assert!(Pattern::exactly("50%_*").matches("50%_*") && !Pattern::exactly("50%").matches("505"));
    }

    proptest! {
        /// A small alphabet makes matches frequent, including across string boundaries.
        #[test]
        fn bulk_select_agrees_with_single_matches(
            texts in proptest::collection::vec("[aAb\u{e4}]{0,6}", 0..20),
            patterns in proptest::collection::vec("[ab\u{e4}%_]{0,5}", 0..3),
        ) {
            let condition = Condition {
                column: Column::ActionDetail,
                any_of: patterns.iter().map(|pattern| Pattern::from_like_pattern(pattern)).collect(),
            };
            let mut end = 0;
            let next = |text: &String| { end += u32::try_from(text.len()).unwrap(); end };
            let ends: Vec<u32> = texts.iter().map(next).collect();
            let expected: Vec<bool> = texts.iter().map(|text| condition.matches(text)).collect();
            prop_assert_eq!(condition.select(&texts.concat(), &ends), expected);
        }
    }
}
