//! Parsing and matching of a policy's realm column.

use super::{Specificity, entries, split_negation};
use crate::user::RealmName;

/// Realm names, compared literally and case-insensitively.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RealmCondition {
    matches_all: bool,
    included: Vec<Box<str>>,
    excluded: Vec<Box<str>>,
}

impl RealmCondition {
    /// Parses a policy's realm column. Parsing never fails. An empty column matches nothing.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut condition = Self::default();
        for entry in entries(&text.to_lowercase(), ',') {
            match split_negation(entry) {
                (false, "*") => condition.matches_all = true,
                (false, name) => condition.included.push(name.into()),
                (true, name) => condition.excluded.push(name.into()),
            }
        }
        condition
    }

    /// Matches a lowercase realm name. An exclusion always wins.
    #[must_use]
    pub fn specificity(&self, realm: &str) -> Option<Specificity> {
        let has_realm = |names: &[Box<str>]| names.iter().any(|name| **name == *realm);
        if has_realm(&self.excluded) {
            None
        } else if self.matches_all {
            Some(Specificity::Wildcard)
        } else {
            has_realm(&self.included).then_some(Specificity::Exact)
        }
    }

    /// Returns true if the column matches every realm.
    pub(crate) fn accepts_any(&self) -> bool {
        self.matches_all && self.excluded.is_empty()
    }

    /// Returns the lowercase names, whether included or excluded.
    pub(crate) fn names(&self) -> impl Iterator<Item = &str> {
        self.included.iter().chain(&self.excluded).map(|name| &**name)
    }

    /// Returns the realms that a permission with this column covers, or `*` for all. They need not exist.
    pub(crate) fn covered<'a>(&'a self, existing: impl Iterator<Item = &'a RealmName>) -> Vec<&'a str> {
        if self.accepts_any() {
            return vec!["*"];
        }
        let others = existing.map(RealmName::as_str).filter(|_| self.matches_all);
        self.names().chain(others).filter(|name| self.specificity(name).is_some()).collect()
    }

    /// Returns true for all realms but some, which includes those that do not exist yet.
    pub(crate) fn is_all_except(&self) -> bool {
        self.matches_all && !self.excluded.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn realms_match_by_name_or_star() {
        for (text, realm, expected) in [
            ("R1", "r1", Some(Specificity::Exact)),
            ("r1,r2", "r2", Some(Specificity::Exact)),
            ("*, -r1", "r1", None),
            ("!R1, *", "r1", None),
            ("-r1, *", "r2", Some(Specificity::Wildcard)),
            ("r1, *", "r1", Some(Specificity::Wildcard)),
            ("-r1", "r2", None),
            ("!r1, r2", "r2", Some(Specificity::Exact)),
            ("r1, -r1", "r1", None),
            ("-r1, r1", "r1", None),
            ("r*", "r1", None),
            ("r2, - r2", "r2", Some(Specificity::Exact)),
            ("", "r1", None),
            (" , ,", "r1", None),
            ("r1", "r2", None),
            ("*", "/:no realm:/", Some(Specificity::Wildcard)),
            ("r1", "/:no realm:/", None),
        ] {
            assert_eq!(RealmCondition::parse(text).specificity(realm), expected, "{text} on {realm}");
        }
    }

    #[test]
    fn a_permission_covers_no_excluded_realm() {
        let existing = ["r1", "r2", "r3"].map(RealmName::from);
        for (text, expected) in
            [("R1, *", "*"), ("*, -r2", "r1 r3"), ("r1, r2, -r2, gone", "r1 gone"), ("-r1", "")]
        {
            assert_eq!(RealmCondition::parse(text).covered(existing.iter()).join(" "), expected, "{text}");
        }
    }
}
