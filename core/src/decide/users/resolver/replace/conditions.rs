//! Translates references to the old resolver and its groups.

use super::super::application_groups::counterpart;
use crate::decide::directory::roster_search::roster;
use crate::decide::prelude::*;
use crate::policy::condition::split_negation;
use crate::policy::condition::user::with_resolver_renamed;
use crate::policy::condition::user_list::{format_group, parse_group, split_conditions};
use crate::record::GroupV1;
use crate::resolver::roster::{Freshness, MEMBER_OF};
use crate::user::group::{Group, normalize_dn};

pub(super) struct Translator<'a> {
    pub(super) from: &'a ResolverSpec,
    pub(super) to: &'a ResolverSpec,
    /// The groups without a counterpart, and what names them.
    pub(super) unmatched: BTreeSet<(String, String)>,
}

impl<'a> Translator<'a> {
    pub(super) const fn new(from: &'a ResolverSpec, to: &'a ResolverSpec) -> Self {
        Self { from, to, unmatched: BTreeSet::new() }
    }

    fn old_group(
        &self,
        cx: &mut Context<'_>,
        is_wanted: impl Fn(&Group) -> bool,
    ) -> Result<Option<Arc<Group>>, Stop> {
        let roster = roster(cx, self.from, Freshness::Current)?.needed_to("compare groups")?;
        Ok(roster.member_counts.keys().find(|group| is_wanted(group)).cloned())
    }

    /// Records a group that has no counterpart.
    fn counterpart(
        &mut self,
        cx: &mut Context<'_>,
        old: &Group,
        user: &str,
    ) -> Result<Option<(GroupV1, Arc<Group>)>, Stop> {
        let found = counterpart(cx, self.to, old)?;
        self.unmatched.extend(found.is_none().then(|| (old.name.to_string(), user.to_owned())));
        Ok(found)
    }

    /// A group without a counterpart stays. It then admits nobody, and a restriction by it fails closed.
    pub(super) fn group(
        &mut self,
        cx: &mut Context<'_>,
        group: &GroupV1,
        user: &str,
    ) -> Result<GroupV1, Stop> {
        // The stored name is outdated if the group was renamed.
        let old = self.old_group(cx, |old| old.id == group.id)?;
        let old = old.unwrap_or_else(|| Arc::new(Group::new(&group.id, &group.name)));
        Ok(self.counterpart(cx, &old, user)?.map_or_else(|| group.clone(), |(new, _)| new))
    }

    /// Translates a value of `memberOf`. Returns `None` unless it is a group of both resolvers.
    pub(super) fn member_of(
        &mut self,
        cx: &mut Context<'_>,
        value: &str,
        user: &str,
    ) -> Result<Option<String>, Stop> {
        let Some(old) = self.old_group_named(cx, value)? else { return Ok(None) };
        Ok(self.counterpart(cx, &old, user)?.map(|(_, new)| new.full_name.to_string()))
    }

    fn old_group_named(&self, cx: &mut Context<'_>, value: &str) -> Result<Option<Arc<Group>>, Stop> {
        let value = normalize_dn(value);
        self.old_group(cx, |old| normalize_dn(&old.full_name) == value)
    }

    /// Returns a policy's new user column, or `None` if it stays as it is.
    pub(super) fn column(
        &mut self,
        cx: &mut Context<'_>,
        column: &str,
        user: &str,
    ) -> Result<Option<String>, Stop> {
        let (before, mut after) = (split_conditions(column), Vec::new());
        for entry in &before {
            let (is_negated, text) = split_negation(entry);
            for new in self.entry(cx, text, user)? {
                let new = if new == text {
                    (*entry).to_owned()
                } else {
                    format!("{}{new}", if is_negated { "!" } else { "" })
                };
                if new == *entry || (!before.contains(&new.as_str()) && !after.contains(&new)) {
                    after.push(new);
                }
            }
        }
        Ok((after != before).then(|| after.join(", ")))
    }

    fn entry(&mut self, cx: &mut Context<'_>, text: &str, user: &str) -> Result<Vec<String>, Stop> {
        let (from, to) = (name_of(self.from), name_of(self.to));
        if let Some(group) = parse_group(text) {
            let new =
                if group.resolver.as_str() == from { self.group(cx, &group, user)? } else { group.clone() };
            return Ok(vec![format_group(&new).filter(|_| new != group).unwrap_or_else(|| text.to_owned())]);
        }
        let renamed = with_resolver_renamed(text, from, to);
        let entry = renamed.clone().unwrap_or_else(|| text.to_owned());
        let Some((selector, value)) =
            member_of_test(&entry).filter(|(selector, _)| renamed.is_some() || !selector.ends_with(':'))
        else {
            return Ok(vec![entry]);
        };
        let translated = match (self.member_of(cx, value, user)?, self.old_group_named(cx, value)?) {
            (Some(new), _) if normalize_dn(&new) != normalize_dn(value) => {
                Some(format!("{selector}#{MEMBER_OF} == {new}"))
            }
            // The new directory has no such DN, so an exclusion by it would exclude nobody.
            (None, Some(old)) => {
                format_group(&GroupV1 { resolver: from.into(), id: old.id.clone(), name: (*old.name).into() })
            }
            (Some(_) | None, _) => None,
        };
        // Without a resolver, the entry also applies to others that read the old directory.
        let kept = (renamed.is_none() || translated.is_none()).then(|| entry.clone());
        Ok(kept.into_iter().chain(translated).collect())
    }
}

/// Returns the selector and value of `SELECTOR#memberOf == VALUE`.
fn member_of_test(entry: &str) -> Option<(&str, &str)> {
    let (selector, test) = entry.split_once('#')?;
    let (attribute, value) = test.split_once("==")?;
    (attribute.trim() == MEMBER_OF).then(|| (selector.trim(), value.trim()))
}
