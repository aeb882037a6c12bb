//! Group membership, and groups by name. Membership is read from the directory; names and counts come from rosters.

use super::roster_search::{check_length, prefetch_rosters, roster};
use super::user::KnownUser;
use super::{LoginMatch, UserLookup, match_login, outage, resolver_ref};
use crate::decide::prelude::*;
use crate::decision::availability::{Outage, unknown_membership};
use crate::decision::facts::Answer;
use crate::record::GroupV1;
use crate::resolver::resolver_name::ResolverRef;
use crate::resolver::roster::{Freshness, RosterUser};
use crate::user::ResolverName;
use crate::user::group::{Group, GroupGap, GroupKey, MatchEffect, VisibleGroups};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedGroup {
    pub group: GroupV1,
    /// In LDAP, the DN.
    pub full_name: Box<str>,
    /// The text that selects this group: its name, or `resolver/…` if the name is ambiguous.
    pub reference: String,
    pub members: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupList {
    /// Sorted by name.
    pub groups: Vec<ListedGroup>,
    pub unavailable_resolvers: Vec<ResolverName>,
    /// The resolvers that listed only some users or groups. Their member counts are lower bounds.
    pub truncated_resolvers: Vec<ResolverName>,
}

impl GroupList {
    /// Finds a stored group, which may have been renamed since.
    #[must_use]
    pub fn get(&self, group: &GroupV1) -> Option<&ListedGroup> {
        self.groups
            .iter()
            .find(|listed| listed.group.id == group.id && listed.group.resolver == group.resolver)
    }

    /// Returns true if all users and groups of the resolver were listed.
    #[must_use]
    pub fn is_complete_for(&self, resolver: &ResolverName) -> bool {
        !self.unavailable_resolvers.contains(resolver) && !self.truncated_resolvers.contains(resolver)
    }
}

fn stored(spec: &ResolverSpec, group: &Group) -> GroupV1 {
    GroupV1 { resolver: spec.resolver(), id: group.id.clone(), name: (*group.name).into() }
}

fn includes(spec: &ResolverSpec, own: &[Arc<Group>], groups: &[GroupV1]) -> bool {
    let mut groups = groups.iter().filter(|group| group.resolver.as_str() == name_of(spec));
    groups.any(|group| own.iter().any(|own| own.id == group.id))
}

/// Returns true if a user from the roster of `spec` is in one of the groups.
#[must_use]
pub fn is_listed_member(spec: &ResolverSpec, user: &RosterUser, groups: &[GroupV1]) -> bool {
    includes(spec, &user.groups, groups)
}

/// Returns whether the user is in at least one of the groups. That is false for an empty list.
pub fn is_member(
    cx: &mut Context<'_>,
    user: &KnownUser,
    groups: &[GroupV1],
) -> Result<Availability<bool>, Stop> {
    let mut result = Availability::Available(false);
    for owner in user.owners() {
        match has_member(cx, owner, (*owner == user.owner).then_some(&*user.entry), groups)? {
            Availability::Available(true) => return Ok(Availability::Available(true)),
            Availability::Available(false) => {}
            unavailable @ Availability::Unavailable(_) => result = unavailable,
        }
    }
    Ok(unavailable_alias(cx, user, groups)?.map_or(result, Availability::Unavailable))
}

/// Returns the outage of a resolver that has one of the groups, and may have another account of this user.
fn unavailable_alias(
    cx: &mut Context<'_>,
    user: &KnownUser,
    groups: &[GroupV1],
) -> Result<Option<Outage>, Stop> {
    if !cx.resolver_unavailable {
        return Ok(None);
    }
    let configuration = cx.view.configuration();
    for spec in configuration.resolvers_of(&user.realm) {
        if groups.iter().any(|group| group.resolver.as_str() == name_of(spec))
            && user.owners().all(|owner| owner.resolver != *spec)
            && !user.precedes(&configuration, spec)
            && let LoginMatch::One(UserLookup::Unavailable(outage)) =
                match_login(cx, spec, &user.submitted_login)?
        {
            return Ok(Some(outage));
        }
    }
    Ok(None)
}

/// Like [`is_member`], for one account. Its entry may save the query.
fn has_member(
    cx: &mut Context<'_>,
    owner: &Owner,
    entry: Option<&UserEntry>,
    groups: &[GroupV1],
) -> Result<Availability<bool>, Stop> {
    let spec = &owner.resolver;
    let is_proven = entry.is_some_and(|entry| includes(spec, &entry.groups.list, groups));
    if is_proven || groups.iter().all(|group| group.resolver.as_str() != name_of(spec)) {
        return Ok(Availability::Available(is_proven));
    }
    let own = match read_groups(cx, owner, entry)?.map(|own| own.list) {
        Availability::Available(own) if !includes(spec, &own, groups) => own,
        other @ (Availability::Available(_) | Availability::Unavailable(_)) => return Ok(other.map(|_| true)),
    };
    let hidden =
        groups.iter().find(|group| own.iter().any(|own| own.is_hidden && own.is_called(&group.name)));
    Ok(hidden.map_or(Availability::Available(false), |group| Availability::Unavailable(unreadable(group))))
}

/// Evaluates a policy's group condition; see [`crate::policy::Directory::is_in_group`].
pub(crate) fn matches_condition(
    cx: &mut Context<'_>,
    resolver: ResolverSpec,
    entry: &UserEntry,
    group: &GroupV1,
    effect: MatchEffect,
) -> Result<bool, Stop> {
    let owner = Owner { resolver, user_id: entry.user_id.clone() };
    let is_member = has_member(cx, &owner, Some(entry), std::slice::from_ref(group))?
        .needed_to("read the user's groups")?;
    if is_member || !effect.needs_proof(false) {
        return Ok(is_member);
    }
    if effect.excludes && !is_readable(cx, group)? {
        return Err(
            Refusal::Conflict(text!(error_failed_apply_policy_group, group = unreadable(group))).into()
        );
    }
    if may_hide(cx, &owner, entry, group)? {
        return Err(unknown_membership(group.resolver.as_str(), &group.name).into());
    }
    Ok(false)
}

/// Returns true if the account may be in the group, although its list lacks it.
pub(crate) fn may_hide(
    cx: &mut Context<'_>,
    owner: &Owner,
    entry: &UserEntry,
    group: &GroupV1,
) -> Result<bool, Stop> {
    let resolver = group.resolver.as_str();
    if resolver != name_of(&owner.resolver) {
        return Ok(false);
    }
    let gap = read_groups(cx, owner, Some(entry))?.needed_to("read the user's groups")?.gap;
    gap.map_or(Ok(false), |gap| is_hidden(cx, resolver, GroupKey::Id(group.id.clone()), gap))
}

/// Returns true if the gap may hide a membership in the group.
pub(crate) fn is_hidden(
    cx: &mut Context<'_>,
    resolver: &str,
    group: GroupKey,
    gap: GroupGap,
) -> Result<bool, Stop> {
    ask_about_group(cx, resolver, |resolver| Question::GroupIsHidden { resolver, group, gap })
}

fn is_readable(cx: &mut Context<'_>, group: &GroupV1) -> Result<bool, Stop> {
    ask_about_group(cx, group.resolver.as_str(), |resolver| Question::GroupIsReadable {
        resolver,
        id: group.id.clone(),
    })
}

/// Returns the resolver's verdict, or true if it has no group objects.
fn ask_about_group(
    cx: &mut Context<'_>,
    resolver: &str,
    question: impl FnOnce(ResolverRef) -> Question,
) -> Result<bool, Stop> {
    let configuration = cx.view.configuration();
    let source = configuration.sources.values().find(|source| name_of(&source.spec) == resolver);
    let Some(source) =
        source.filter(|source| !matches!(source.definition.kind, ResolverKind::Passwd | ResolverKind::Sql))
    else {
        return Ok(true);
    };
    let answer = cx.ask(question(source.clone()))?;
    let Answer::Verdict(verdict) = answer else {
        return Err(outage::record(cx, &source.spec, answer.resolver_failure())
            .refusal("read a group")
            .into());
    };
    Ok(*verdict)
}

fn unreadable(group: &GroupV1) -> Outage {
    Outage(format!("group {} of resolver {} is missing or unreadable", group.name, group.resolver))
}

fn read_groups(
    cx: &mut Context<'_>,
    owner: &Owner,
    entry: Option<&UserEntry>,
) -> Result<Availability<VisibleGroups>, Stop> {
    if is_local_admin_resolver(&owner.resolver) {
        return Ok(Availability::Available(VisibleGroups::default()));
    }
    let Some(resolver) = resolver_ref(cx, &owner.resolver) else {
        return Ok(Availability::Unavailable(outage::record(cx, &owner.resolver, None)));
    };
    if let Some(known) = entry.map(|entry| &entry.groups).filter(|known| known.is_complete) {
        let gap = known.gaps.values().next().copied();
        return Ok(Availability::Available(VisibleGroups { list: known.list.clone(), gap }));
    }
    let answer = cx.ask(Question::UserGroups { resolver, user_id: owner.user_id.clone() })?;
    let Answer::Groups(groups) = answer else {
        return Ok(Availability::Unavailable(outage::record(cx, &owner.resolver, answer.resolver_failure())));
    };
    Ok(Availability::Available(groups.clone()))
}

type ResolverGroup = (ResolverName, Arc<Group>);

/// Returns the groups of all of a user's accounts. A list that may lack a group counts as unavailable.
pub(crate) fn groups_of(
    cx: &mut Context<'_>,
    user: &KnownUser,
) -> Result<Availability<Vec<ResolverGroup>>, Stop> {
    let mut all = Vec::new();
    for owner in user.owners() {
        let resolver = owner.resolver.resolver();
        match read_groups(cx, owner, (*owner == user.owner).then_some(&*user.entry))? {
            Availability::Available(VisibleGroups { list, gap: None }) => {
                all.extend(list.into_iter().map(|group| (resolver.clone(), group)));
            }
            Availability::Available(_) => {
                return Ok(Availability::Unavailable(Outage(format!(
                    "resolver {resolver} cannot read all of the user's groups; check its account's permissions"
                ))));
            }
            Availability::Unavailable(outage) => return Ok(Availability::Unavailable(outage)),
        }
    }
    Ok(Availability::Available(all))
}

/// Lists the groups of these resolvers. The caller checks permissions.
pub fn list(cx: &mut Context<'_>, specs: &[ResolverSpec], freshness: Freshness) -> Result<GroupList, Stop> {
    prefetch_rosters(cx, specs, freshness)?;
    let mut list = GroupList::default();
    for spec in specs {
        let Availability::Available(roster) = roster(cx, spec, freshness)? else {
            list.unavailable_resolvers.push(spec.resolver());
            continue;
        };
        if roster.is_truncated || roster.lacks_groups {
            list.truncated_resolvers.push(spec.resolver());
        }
        list.groups.extend(roster.member_counts.iter().map(|(group, members)| ListedGroup {
            group: stored(spec, group),
            full_name: group.full_name.clone(),
            reference: group.name.to_string(),
            members: *members,
        }));
    }
    let key = |listed: &ListedGroup| listed.group.name.to_lowercase();
    list.groups.sort_by_cached_key(key);
    for namesakes in list.groups.chunk_by_mut(|a, b| key(a) == key(b)).filter(|all| all.len() > 1) {
        let needs_id =
            namesakes.chunk_by(|a, b| a.group.resolver == b.group.resolver).any(|all| all.len() > 1);
        for ListedGroup { group, reference, .. } in namesakes {
            *reference = format!("{}/{}", group.resolver, if needs_id { &group.id } else { &group.name });
        }
    }
    Ok(list)
}

/// Finds a realm's group by its name, DN or ID, each with an optional `resolver/` prefix.
///
/// Fails unless exactly one group matches. The caller checks permissions.
pub fn find(cx: &mut Context<'_>, realm: &RealmName, name: &str) -> Result<GroupV1, Stop> {
    let configuration = cx.view.configuration();
    find_in(cx, configuration.resolvers_of(realm), name, Freshness::Current).map(|(group, _)| group)
}

/// Like [`find_in`], for requests that may not have the time to list a large directory. Lists it only if the cached
/// roster lacks the name, or has a group that was deleted or renamed since.
pub(crate) fn find_existing(
    cx: &mut Context<'_>,
    specs: &[ResolverSpec],
    name: &str,
) -> Result<(GroupV1, Arc<Group>), Stop> {
    match find_in(cx, specs, name, Freshness::Cached) {
        Ok(found) if is_readable(cx, &found.0)? && has_kept_name(cx, &found.0)? => Ok(found),
        ask @ Err(Stop::Ask(_)) => ask,
        Ok(_) | Err(_) => find_in(cx, specs, name, Freshness::Current),
    }
}

/// Asks for the groups of one member, because a name that has passed to another group must not select this one.
fn has_kept_name(cx: &mut Context<'_>, group: &GroupV1) -> Result<bool, Stop> {
    let Some(resolver) = cx.view.configuration().resolver_spec(group.resolver.as_str()) else {
        return Ok(false);
    };
    let roster = roster(cx, &resolver, Freshness::Cached)?.needed_to("read a group")?;
    let is_member = |user: &&RosterUser| user.groups.iter().any(|own| own.id == group.id);
    let Some(member) = roster.users().iter().find(is_member) else { return Ok(true) };
    let owner = Owner { resolver, user_id: member.user_id.clone() };
    let own = read_groups(cx, &owner, None)?.needed_to("read a group")?;
    Ok(own.list.iter().any(|own| own.id == group.id && *own.name == *group.name))
}

/// Like [`find`], in these resolvers.
pub(crate) fn find_in(
    cx: &mut Context<'_>,
    specs: &[ResolverSpec],
    name: &str,
    freshness: Freshness,
) -> Result<(GroupV1, Arc<Group>), Stop> {
    check_length("group", name)?;
    let name = name.trim();
    let qualified = specs.iter().find_map(|spec| {
        Some((std::slice::from_ref(spec), name.strip_prefix(name_of(spec))?.strip_prefix('/')?))
    });
    let (specs, name) = qualified.unwrap_or((specs, name));
    prefetch_rosters(cx, specs, freshness)?;
    let (mut found, mut incomplete) = (Vec::new(), None);
    for spec in specs {
        let roster = roster(cx, spec, freshness)?.needed_to(&format!("look up group {name}"))?;
        incomplete = incomplete.or(roster.lacks_groups.then_some(spec));
        let usable = roster.member_counts.keys().filter(|group| !(group.is_hidden && roster.lacks_groups));
        let matching = usable.filter(|group| *group.id == *name || group.is_called(name));
        found.extend(matching.map(|group| (stored(spec, group), Arc::clone(group))));
    }
    // Where names are IDs, `vpn` and `VPN` differ in nothing else.
    if let Some(exact) = found.iter().find(|(group, _)| qualified.is_some() && *group.id == *name) {
        return Ok(exact.clone());
    }
    let refusal = match (found.as_slice(), incomplete) {
        ([only], _) => return Ok(only.clone()),
        ([], Some(spec)) => {
            Refusal::Unavailable(text!(error_failed_look_up_group, name, spec = name_of(spec)))
        }
        ([], None) => Refusal::invalid("group", text!(error_group_name_not_found, name)),
        (several, _) => {
            let choices = several.iter().take(5).map(|(stored, group)| {
                let unique = if group.full_name.contains('=') { &group.full_name } else { &group.id };
                format!("{}/{unique}", stored.resolver)
            });
            let choices = choices.collect::<Vec<_>>().join(" or ");
            Refusal::invalid("group", text!(error_several_groups_called_name_use, name, choices))
        }
    };
    Err(refusal.into())
}
