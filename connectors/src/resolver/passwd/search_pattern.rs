//! Search patterns for the passwd resolver.

/// A case-insensitive pattern. A leading or trailing `*` is a wildcard; any other `*` is literal, as are `%` and `_`.
#[derive(Debug)]
pub(super) struct TextPattern {
    /// Lower-case text between the wildcards.
    text: String,
    leading_wildcard: bool,
    trailing_wildcard: bool,
}

impl TextPattern {
    pub(super) fn parse(pattern: &str) -> Self {
        let rest = pattern.strip_prefix('*').unwrap_or(pattern);
        let text = rest.strip_suffix('*').unwrap_or(rest).to_lowercase();
        Self { text, leading_wildcard: pattern.starts_with('*'), trailing_wildcard: rest.ends_with('*') }
    }

    pub(super) fn matches(&self, value: &str) -> bool {
        let value = value.to_lowercase();
        match (self.leading_wildcard, self.trailing_wildcard) {
            (true, true) => value.contains(&self.text),
            (true, false) => value.ends_with(&self.text),
            (false, true) => value.starts_with(&self.text),
            (false, false) => value == self.text,
        }
    }
}

/// A condition on a numeric user id: `>=`, `<=`, `>`, `<` or `=` and a number, `between a,b` (inclusive, in
/// either order), a bare number (as `=`), or `*` for any.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NumberPattern {
    Any,
    /// Both bounds are inclusive.
    Between(i64, i64),
}

impl NumberPattern {
    /// Parses a pattern. Returns `None` if it is not a numeric condition, in which case no user matches.
    pub(super) fn parse(pattern: &str) -> Option<Self> {
        let pattern = pattern.trim();
        if pattern == "*" {
            return Some(Self::Any);
        }
        if let Some(bounds) = pattern.strip_prefix("between") {
            let (one, other) = bounds.split_once(',')?;
            let (one, other) = (number(one)?, number(other)?);
            return Some(Self::Between(one.min(other), one.max(other)));
        }
        let operand = pattern.trim_start_matches(['<', '>', '=']);
        let bound = number(operand)?;
        Some(match pattern.strip_suffix(operand)? {
            ">=" => Self::Between(bound, i64::MAX),
            "<=" => Self::Between(i64::MIN, bound),
            ">" => Self::Between(bound.checked_add(1)?, i64::MAX),
            "<" => Self::Between(i64::MIN, bound.checked_sub(1)?),
            "=" | "" => Self::Between(bound, bound),
            _ => return None,
        })
    }

    /// A user id that is not a number matches only [`NumberPattern::Any`].
    pub(super) fn matches(&self, value: &str) -> bool {
        match *self {
            Self::Any => true,
            Self::Between(low, high) => number(value).is_some_and(|value| (low..=high).contains(&value)),
        }
    }
}

fn number(text: &str) -> Option<i64> {
    text.trim().parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_text_patterns() {
        for (pattern, value, expected) in [
            ("alice", "alice", true),
            ("ALICE", "alice", true),
            ("ärger", "ÄRGER", true),
            ("alice", "alice2", false),
            ("al*", "alice", true),
            ("al*", "malice", false),
            ("*ice", "alice", true),
            ("*ice", "alices", false),
            ("*lic*", "alice", true),
            ("*", "alice", true),
            ("*", "", true),
            ("**", "alice", true),
            ("", "", true),
            ("", "alice", false),
            // A `*` in the middle of a pattern is literal.
            ("a*e", "alice", false),
            ("a*e", "a*e", true),
            // SQL wildcard characters are matched literally.
            ("a%", "alice", false),
            ("a_ice", "alice", false),
            ("al.ce", "alice", false),
        ] {
            assert_eq!(TextPattern::parse(pattern).matches(value), expected, "{pattern:?} on {value:?}");
        }
    }

    #[test]
    fn matches_number_patterns() {
        for (pattern, value, expected) in [
            (">=1000", "1000", true),
            (">=1000", "999", false),
            // Unlike Tessera, LinOTP treats `<=` as `<`.
            ("<=1000", "1000", true),
            ("<=1000", "1001", false),
            (">1000", "1001", true),
            (">1000", "1000", false),
            ("<1000", "999", true),
            ("<1000", "1000", false),
            ("=1000", "1000", true),
            ("=1000", "1001", false),
            ("= 1000 ", "1000", true),
            // Unlike Tessera, LinOTP fails on a bare number.
            ("1000", "1000", true),
            ("1000", "10000", false),
            ("between 1000,1002", "1000", true),
            ("between 1000, 1002", "1002", true),
            ("between 1002,1000", "1001", true),
            ("between 1000,1002", "999", false),
            ("between 1000,1002", "1003", false),
            ("*", "1000", true),
            ("*", "s-1-5", true),
            (">=0", "s-1-5", false),
        ] {
            assert_eq!(
                NumberPattern::parse(pattern).unwrap().matches(value),
                expected,
                "{pattern:?} on {value:?}"
            );
        }
    }

    #[test]
    fn rejects_invalid_number_patterns() {
        for pattern in [
            "",
            "alice",
            "10*",
            ">",
            "=>5",
            "between 5",
            "between 5,",
            "between 1,2,3",
            "99999999999999999999",
        ] {
            assert_eq!(NumberPattern::parse(pattern), None, "{pattern:?}");
        }
    }
}
