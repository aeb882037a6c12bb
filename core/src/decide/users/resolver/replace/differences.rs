//! Finds the users to whom a rule would apply differently, because their groups or attributes differ in the new directory.

use tessera_proto::RuleDifference;

use super::super::migrate_tokens::MoveRequest;
use crate::decide::directory::roster_search::roster;
use crate::decide::directory::search_resolver;
use crate::decide::prelude::*;
use crate::decide::users::resolver::migrate_tokens::UserIdMap;
use crate::policy::condition::user::UserCondition;
use crate::policy::{Directory, Identity};
use crate::record::GroupV1;
use crate::resolver::resolver_name::ResolverRef;
use crate::resolver::roster::Freshness;
use crate::user::group::MatchEffect;

const EXAMPLES_MAX: usize = 10;

/// Whom an application, policy or role applies to, as user columns.
pub(super) struct Restriction {
    pub(super) subject: String,
    pub(super) before: String,
    pub(super) after: String,
    /// A new user may well match any other rule, but must not become an administrator unnoticed.
    pub(super) is_for_administrators: bool,
}

impl Restriction {
    /// Returns `None` if only logins count, which are the same on both sides.
    fn conditions(&self) -> Option<(UserCondition, UserCondition)> {
        let (before, after) =
            (UserCondition::parse(&self.before).ok()?, UserCondition::parse(&self.after).ok()?);
        (before.groups().next().is_some() || before.attributes().next().is_some()).then_some((before, after))
    }
}

/// Each matched user's old and new entry.
pub(super) struct Comparison<'a> {
    resolvers: [&'a str; 2],
    users: Vec<[Arc<UserEntry>; 2]>,
    /// The users that only the new resolver has.
    newcomers: Vec<Arc<UserEntry>>,
}

impl<'a> Comparison<'a> {
    pub(super) fn load(
        cx: &mut Context<'_>,
        MoveRequest { from, to, .. }: &'a MoveRequest,
        ids: &UserIdMap,
        restrictions: &[Restriction],
    ) -> Result<Self, Stop> {
        let (mut users, mut newcomers) = (Vec::new(), Vec::new());
        if restrictions.iter().any(|restriction| restriction.conditions().is_some()) {
            let (old, mut new) = (entries_with_groups(cx, from)?, entries_with_groups(cx, to)?);
            users.extend(
                ids.iter().filter_map(|(one, other)| Some([old.get(one)?.clone(), new.get(other)?.clone()])),
            );
            for id in ids.values() {
                new.remove(id);
            }
            newcomers.extend(new.into_values());
        }
        Ok(Self { resolvers: [name_of(&from.spec), name_of(&to.spec)], users, newcomers })
    }

    /// A condition can name a realm, so it is evaluated in each of `realms`.
    pub(super) fn differences(
        &self,
        restrictions: &[Restriction],
        realms: &[String],
    ) -> Result<Vec<RuleDifference>, Stop> {
        let mut found = Vec::new();
        for restriction in restrictions {
            let Some((before, after)) = restriction.conditions() else { continue };
            let (mut logins, [from, to]) = (Vec::new(), self.resolvers);
            for new in self.newcomers.iter().filter(|_| restriction.is_for_administrators) {
                let mut directory =
                    BothEntries { resolvers: [to, to], entries: &[new.clone(), new.clone()], realms };
                logins.extend(directory.matches(&after, to, new)?.contains(&true).then(|| new.login.clone()));
            }
            for entries @ [old, new] in &self.users {
                let mut directory = BothEntries { resolvers: self.resolvers, entries, realms };
                if directory.matches(&before, from, old)? != directory.matches(&after, to, new)? {
                    logins.push(old.login.clone());
                }
            }
            if !logins.is_empty() {
                logins.sort_unstable();
                let users = logins.len();
                logins.truncate(EXAMPLES_MAX);
                found.push(RuleDifference { subject: restriction.subject.clone(), users, examples: logins });
            }
        }
        Ok(found)
    }
}

/// A listing has the attributes, and a roster the groups.
fn entries_with_groups(
    cx: &mut Context<'_>,
    resolver: &ResolverRef,
) -> Result<BTreeMap<UserId, Arc<UserEntry>>, Stop> {
    let roster = roster(cx, &resolver.spec, Freshness::Current)?.needed_to("compare groups")?;
    if roster.lacks_groups {
        let name = name_of(&resolver.spec);
        let text = text!(error_failed_compare_groups_resolver, name);
        return Err(Refusal::Unavailable(text).into());
    }
    let mut entries = BTreeMap::new();
    for mut entry in search_resolver(cx, resolver, &[])?.needed_to("compare users")? {
        if let Some((_, listed)) = roster.find(entry.user_id.as_str()) {
            listed.add_groups_to(Arc::make_mut(&mut entry));
        }
        entries.insert(entry.user_id.clone(), entry);
    }
    Ok(entries)
}

/// Answers a condition's lookups for one user. A group that has no counterpart is judged by the old entry.
struct BothEntries<'a> {
    resolvers: [&'a str; 2],
    entries: &'a [Arc<UserEntry>; 2],
    realms: &'a [String],
}

impl BothEntries<'_> {
    /// Returns whether the condition matches in each realm.
    fn matches(
        &mut self,
        condition: &UserCondition,
        resolver: &str,
        entry: &UserEntry,
    ) -> Result<Vec<bool>, Stop> {
        let user = Identity {
            login: &entry.login,
            resolver: Some(resolver),
            entry: Some(entry),
            ..Identity::default()
        };
        let realms = self.realms.iter();
        realms
            .map(|realm| {
                Ok(condition.specificity(&Identity { realm: Some(realm.as_str()), ..user }, self)?.is_some())
            })
            .collect()
    }
}

impl Directory for BothEntries<'_> {
    fn find(&mut self, resolver: &str, _: &str) -> Result<Option<Arc<UserEntry>>, Stop> {
        Ok(self
            .resolvers
            .iter()
            .zip(self.entries)
            .find(|(name, _)| **name == resolver)
            .map(|(_, entry)| entry.clone()))
    }

    fn is_in_group(&mut self, user: &Identity<'_>, group: &GroupV1, _: MatchEffect) -> Result<bool, Stop> {
        let [from, _] = self.resolvers;
        let counts = [Some(from), user.resolver].contains(&Some(group.resolver.as_str()));
        let entry = self.find(group.resolver.as_str(), user.login)?.filter(|_| counts);
        Ok(entry.is_some_and(|entry| entry.groups.contains(&group.id)))
    }
}
