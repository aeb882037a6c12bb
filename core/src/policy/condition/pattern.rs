//! Patterns in user conditions.
//!
//! `*` matches any sequence. The rest is regex syntax for a linear-time engine, so look-around and backreferences are
//! unsupported. Plain names and simple wildcards, which are the common case, bypass the regex engine.

use regex::{Regex, RegexBuilder};
use regex_syntax::ParserBuilder;
use regex_syntax::hir::Hir;
use regex_syntax::hir::literal::{ExtractKind, Extractor};
use tessera_texts::{Text, text};

use crate::text::wildcard::matches_pattern;

/// Memory limit per regex, so that policies cannot exhaust a node's memory.
const EXPRESSION_BYTES_MAX: usize = 256 * 1024;

/// A pattern that must match the entire input.
#[derive(Clone, Debug)]
pub struct Pattern {
    /// The pattern's source text. Input equal to it always matches, even if it contains regex metacharacters.
    literal: Box<str>,
    matcher: Matcher,
}

#[derive(Clone, Debug)]
enum Matcher {
    Literal,
    /// Holds the text before the first wildcard.
    Glob(Box<str>),
    Expression {
        expression: Regex,
        affixes: Affixes,
    },
}

/// The possible prefixes and suffixes of a regex's matches. An empty list allows anything.
///
/// This prefilter rules out most users about ten times faster than the regex engine.
#[derive(Clone, Debug)]
struct Affixes {
    prefixes: Vec<Box<[u8]>>,
    suffixes: Vec<Box<[u8]>>,
}

impl Affixes {
    fn from_hir(expression: &Hir) -> Self {
        let literals = |kind: ExtractKind| -> Vec<Box<[u8]>> {
            let found = Extractor::new().kind(kind).extract(expression);
            let found = found.literals().unwrap_or_default().iter().map(|literal| literal.as_bytes().into());
            found.collect()
        };
        Self { prefixes: literals(ExtractKind::Prefix), suffixes: literals(ExtractKind::Suffix) }
    }

    fn rules_out(&self, text: &str) -> bool {
        let text = text.as_bytes();
        let none_match = |affixes: &[Box<[u8]>], has_affix: fn(&[u8], &[u8]) -> bool| {
            !affixes.is_empty() && !affixes.iter().any(|end| has_affix(text, end))
        };
        none_match(&self.suffixes, <[u8]>::ends_with) || none_match(&self.prefixes, <[u8]>::starts_with)
    }
}

impl Pattern {
    /// Compiles a pattern. With `ignore_case`, callers must lowercase the text that they match.
    pub fn parse(text: &str, ignore_case: bool) -> Result<Self, Text> {
        let literal: Box<str> = if ignore_case { text.to_lowercase().into() } else { text.into() };
        let matcher = if text.contains(['.', '+', '?', '(', ')', '[', ']', '{', '}', '|', '^', '$', '\\']) {
            let inner = expand_wildcards(text);
            let expression = compile(&format!(r"\A(?:{inner})\z"), ignore_case, text)?;
            let syntax = ParserBuilder::new().case_insensitive(ignore_case).build().parse(&inner);
            let ends = Affixes::from_hir(&syntax.map_err(|error| invalid_pattern_error(text, &error))?);
            Matcher::Expression { expression, affixes: ends }
        } else if let Some((prefix, _)) = literal.split_once('*') {
            Matcher::Glob(prefix.into())
        } else {
            Matcher::Literal
        };
        Ok(Self { literal, matcher })
    }

    #[must_use]
    pub const fn is_literal(&self) -> bool {
        matches!(self.matcher, Matcher::Literal)
    }

    pub(crate) fn as_literal(&self) -> Option<&str> {
        self.is_literal().then_some(&self.literal)
    }

    /// Returns true if a cheap check shows that `text` cannot match. If it returns false, a full match is still needed.
    #[must_use]
    pub fn rules_out(&self, text: &str) -> bool {
        *self.literal != *text
            && match &self.matcher {
                Matcher::Literal => true,
                Matcher::Glob(prefix) => !text.starts_with(&**prefix),
                Matcher::Expression { affixes: ends, .. } => ends.rules_out(text),
            }
    }

    /// Returns true if the whole text matches.
    #[must_use]
    pub fn matches(&self, text: &str) -> bool {
        if *self.literal == *text {
            return true;
        }
        match &self.matcher {
            Matcher::Literal => false,
            Matcher::Glob(prefix) => text.starts_with(&**prefix) && matches_pattern(&self.literal, text),
            Matcher::Expression { expression, affixes: ends } => {
                !ends.rules_out(text) && expression.is_match(text)
            }
        }
    }
}

#[derive(Clone, Debug)]
pub struct UnanchoredRegex(Regex);

impl UnanchoredRegex {
    /// Compiles the regex. Here, `*` has its usual regex meaning.
    pub fn parse(text: &str) -> Result<Self, Text> {
        compile(text, false, text).map(Self)
    }

    /// Like [`Self::parse`], but case-insensitive.
    pub fn parse_ignore_case(text: &str) -> Result<Self, Text> {
        compile(text, true, text).map(Self)
    }

    #[must_use]
    pub fn is_match(&self, text: &str) -> bool {
        self.0.is_match(text)
    }
}

fn compile(expression: &str, ignore_case: bool, source: &str) -> Result<Regex, Text> {
    RegexBuilder::new(expression)
        .case_insensitive(ignore_case)
        .size_limit(EXPRESSION_BYTES_MAX)
        .dfa_size_limit(EXPRESSION_BYTES_MAX)
        .build()
        .map_err(|error| invalid_pattern_error(source, &error))
}

fn invalid_pattern_error(expression: &str, error: &impl std::fmt::Display) -> Text {
    // The last line of the library's message has the cause.
    let message = error.to_string();
    let line = message.lines().rev().find(|line| !line.trim().is_empty()).unwrap_or("compilation failed");
    text!(error_expression_not_valid_regular, expression, problem = line.trim().trim_start_matches("error: "))
}

/// Replaces `*` with `.*`, leaving any existing `.*` unchanged.
fn expand_wildcards(text: &str) -> String {
    let mut expanded = String::with_capacity(text.len() + 4);
    for c in text.chars() {
        if c == '*' && !expanded.ends_with('.') {
            expanded.push('.');
        }
        expanded.push(c);
    }
    expanded
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_are_anchored() {
        for (pattern, text, ignore_case, expected) in [
            ("hans", "hans", false, true),
            ("hans", "Hans", false, false),
            ("hans", "hansi", false, false),
            ("han*", "hans", false, true),
            ("han*", "han", false, true),
            ("*ans", "hans", false, true),
            ("h*n*s", "hans", false, true),
            ("h*n*s", "hsn", false, false),
            ("a*a", "a", false, false),
            ("h.*", "hans", false, true),
            ("h.ns", "hans", false, true),
            ("hans$", "hans", false, true),
            ("h.", "hans", false, false),
            ("a+b", "a+b", false, true),
            ("a+b", "aab", false, true),
            ("a+b", "abb", false, false),
            ("hans|eva", "eva", false, true),
            ("hans|eva", "hansi", false, false),
            ("(ab)*", "abxyz", false, true),
            ("R1", "r1", true, true),
            ("R.*", "r1", true, true),
            ("R*", "r1", true, true),
            ("ü*", "über", false, true),
        ] {
            assert_eq!(
                Pattern::parse(pattern, ignore_case).unwrap().matches(text),
                expected,
                "{pattern} on {text}"
            );
        }
    }

    #[test]
    fn rejects_unsupported_regexes() {
        for expression in ["han[s", "(a", "a(?=b)", r"(a)\1", "[a-", "a{1000000}"] {
            let error = Pattern::parse(expression, false).unwrap_err();
            assert!(error.to_string().contains(expression), "{error}");
        }
        assert!(UnanchoredRegex::parse("*").is_err());
    }

    #[test]
    fn prefilter_agrees_with_regex_engine() {
        let texts = [
            "", "a", "hans", "Hans", "HANS", "eva", "a.name1", "a.name10", "über", "ÜBER", "ſ", "k",
            "\u{212a}",
        ];
        for pattern in [
            "h.ns",
            "hans|eva",
            r"[a-z]+\.name1",
            "hans$",
            "^hans",
            "(hans)?",
            "(h|e).*",
            "[hH]ans",
            "(?i)hans",
            "ü.*",
            "s.*",
            "(s|k)",
            "a{0,2}",
            r"\bhans\b",
            "()",
            "(?i:k)",
            "*.name*0",
            "[^a]*",
        ] {
            for ignore_case in [false, true] {
                let compiled = Pattern::parse(pattern, ignore_case).unwrap();
                let regex = compile(&format!(r"\A(?:{})\z", expand_wildcards(pattern)), ignore_case, pattern)
                    .unwrap();
                for text in texts {
                    assert_eq!(
                        compiled.matches(text),
                        regex.is_match(text),
                        "{pattern} on {text}, {ignore_case}"
                    );
                    assert!(!(compiled.rules_out(text) && regex.is_match(text)), "{pattern} on {text}");
                }
            }
        }
        let compiled = Pattern::parse(r"[a-z]+\.name1", false).unwrap();
        assert!(compiled.rules_out("a.name2") && !compiled.rules_out("a.name1"));
    }

    #[test]
    fn searches_are_not_anchored() {
        assert!(UnanchoredRegex::parse("170").unwrap().is_match("+49 170 1"));
        assert!(UnanchoredRegex::parse(r"^\+49").unwrap().is_match("+49 170 1"));
        assert!(!UnanchoredRegex::parse("^49").unwrap().is_match("+49 170 1"));
    }
}
