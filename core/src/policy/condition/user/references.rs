//! Compares the names in a user column with the users and groups that exist.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{AttributeTest, Entry, LoginPart, Matcher, Selector, UserCondition};
use crate::record::GroupV1;
use crate::resolver::resolver_name::name_of;
use crate::resolver::roster::{MEMBER_OF, Roster};
use crate::user::{ResolverSpec, UserEntry};

impl Entry {
    /// Returns `None` for entries that are not checked. A login is only checked if `with_logins` is set.
    fn matches_anyone(&self, rosters: &[Arc<Roster>], with_logins: bool) -> Option<bool> {
        let mut users = rosters.iter().flat_map(|roster| roster.users());
        match &self.form {
            Matcher::Group(group) => Some(users.any(|user| user.groups.iter().any(|own| own.id == group.id))),
            Matcher::Attribute { attribute, test, .. }
                if **attribute == *MEMBER_OF && !matches!(test, AttributeTest::NotEquals(_)) =>
            {
                Some(rosters.iter().any(|roster| test.matches(&member_of_all_groups(roster), MEMBER_OF)))
            }
            Matcher::Selector(Selector::Login(LoginPart::Like { case_sensitive, .. }))
                if with_logins && case_sensitive.is_literal() =>
            {
                let name = &self.name;
                let folded = || name.lowercase.chars();
                Some(users.any(|user| {
                    user.login == name.original
                        || user.ignores_case && user.login.chars().flat_map(char::to_lowercase).eq(folded())
                }))
            }
            Matcher::Selector(_) | Matcher::Attribute { .. } => None,
        }
    }
}

fn member_of_all_groups(roster: &Roster) -> UserEntry {
    let groups = roster.users().iter().flat_map(|user| &user.member_of);
    let names: BTreeSet<&str> = groups.map(|group| &*group.full_name).collect();
    let mut entry = UserEntry::new("".into(), String::new(), BTreeMap::new());
    entry.ignores_case = roster.users().first().is_some_and(|user| user.ignores_case);
    if !names.is_empty() {
        entry.multi_valued.insert(MEMBER_OF.to_owned(), names.into_iter().map(str::to_owned).collect());
    }
    entry
}

impl UserCondition {
    pub(crate) fn groups(&self) -> impl Iterator<Item = &GroupV1> {
        self.entries
            .iter()
            .filter_map(|entry| if let Matcher::Group(group) = &entry.form { Some(group) } else { None })
    }

    /// Returns the entries for groups, and optionally for logins, that match none of the listed users.
    pub(crate) fn unmatched_entries(&self, rosters: &[Arc<Roster>], with_logins: bool) -> Vec<&str> {
        let unmatched =
            self.entries.iter().filter(|entry| entry.matches_anyone(rosters, with_logins) == Some(false));
        unmatched.map(|entry| &*entry.name.original).collect()
    }

    /// Returns false if the column includes only groups of other resolvers.
    pub(crate) fn may_match_in(&self, resolvers: &[ResolverSpec]) -> bool {
        self.entries.iter().filter(|entry| !entry.negated).any(|entry| match &entry.form {
            Matcher::Group(group) => resolvers.iter().any(|spec| name_of(spec) == group.resolver.as_str()),
            Matcher::Selector(_) | Matcher::Attribute { .. } => true,
        })
    }
}
