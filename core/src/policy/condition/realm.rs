//! Parsing and matching of a policy's realm column.

use super::{Specificity, entries, split_negation};

/// Realm names, compared literally and case-insensitively.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RealmCondition {
    matches_all: bool,
    /// Lowercase realm names, each paired with a flag that is true if the realm is excluded.
    names: Vec<(bool, Box<str>)>,
    /// Lowercase entries, including any negation sign.
    raw_entries: Vec<Box<str>>,
}

impl RealmCondition {
    /// Parses a policy's realm column. Parsing never fails. An empty column matches nothing.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut condition = Self::default();
        for entry in entries(text, ',') {
            let lowercase = entry.to_lowercase();
            let (negated, name) = split_negation(&lowercase);
            condition.matches_all |= lowercase == "*";
            condition.names.push((negated, name.into()));
            condition.raw_entries.push(lowercase.into());
        }
        condition
    }

    /// Matches a lowercase realm name. A `*` takes priority over exclusions.
    #[must_use]
    pub fn specificity(&self, realm: &str) -> Option<Specificity> {
        if self.matches_all {
            return Some(Specificity::Wildcard);
        }
        let mut class = None;
        for (negated, name) in &self.names {
            if **name != *realm {
                continue;
            }
            if *negated {
                return None;
            }
            class = Some(Specificity::Exact);
        }
        class
    }

    /// Returns the lowercase names, whether included or excluded.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.names.iter().map(|(_, name)| &**name)
    }

    /// Returns the unparsed entries. An administrator may access the realms listed in any applicable policy.
    pub fn raw_entries(&self) -> impl Iterator<Item = &str> {
        self.raw_entries.iter().map(|entry| &**entry)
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
            ("*, -r1", "r1", Some(Specificity::Wildcard)),
            ("-r1, *", "r1", Some(Specificity::Wildcard)),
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
    fn raw_entries_keep_negation_prefix() {
        let condition = RealmCondition::parse("R1, -r2,, *");
        assert_eq!(condition.raw_entries().collect::<Vec<_>>(), ["r1", "-r2", "*"]);
    }
}
