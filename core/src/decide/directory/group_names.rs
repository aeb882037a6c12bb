//! A user's groups, for an application that grants rights by group name.

use std::collections::{BTreeMap, BTreeSet};

use super::groups::read_groups;
use super::roster_search::{prefetch_rosters, roster};
use super::user::KnownUser;
use crate::context::Context;
use crate::decision::{Refusal, Stop};
use crate::record::GroupV1;
use crate::resolver::resolver_name::name_of;
use crate::resolver::roster::Freshness;
use crate::user::group::Group;
use crate::user::{ResolverSpec, UNIQUE_ID_LENGTH};

/// Returns the sorted names of all the user's groups, and fails rather than return only some.
///
/// A group that shares its name with another in the realm is called `resolver/ID`, unless it is the only one of them
/// that the operator has `chosen`.
pub(crate) fn unambiguous_names(
    cx: &mut Context<'_>,
    user: &KnownUser,
    chosen: &[GroupV1],
) -> Result<Vec<String>, Stop> {
    let mut own = Vec::new();
    for owner in user.owners() {
        let entry = (*owner == user.owner).then_some(&*user.entry);
        let visible = read_groups(cx, owner, entry)?.needed_to("read the user's groups")?;
        let resolver = name_of(&owner.resolver);
        if visible.gap.is_some() {
            return Err(Refusal::Unavailable(format!(
                "resolver {resolver} cannot read all of the user's groups; check its account's permissions"
            ))
            .into());
        }
        own.extend(visible.list.into_iter().map(|group| (resolver, group)));
    }
    if own.is_empty() {
        return Ok(Vec::new());
    }
    let configuration = cx.view.configuration();
    let specs: &[ResolverSpec] = configuration.realms.get(&user.realm).map_or(&[], |realm| &realm.resolvers);
    prefetch_rosters(cx, specs, Freshness::Cached)?;
    let mut rosters = Vec::new();
    for spec in specs {
        rosters.push((name_of(spec), roster(cx, spec, Freshness::Cached)?.needed_to("compare group names")?));
    }
    let mut namesakes: BTreeMap<String, Vec<(&str, &str)>> = BTreeMap::new();
    for (resolver, group) in &own {
        namesakes.entry(fold(&group.name)).or_default().push((*resolver, &*group.id));
    }
    for (resolver, roster) in &rosters {
        for group in roster.member_counts.keys() {
            if let Some(found) = namesakes.get_mut(&fold(&group.name)) {
                found.push((*resolver, &*group.id));
            }
        }
    }
    let has_plain_name = |group: &Group| {
        let name = fold(&group.name);
        // Several resolvers may read one directory.
        let is_global = group.id.len() >= UNIQUE_ID_LENGTH && *group.id != *group.name;
        let is_same = |resolver: &str, id: &str| {
            *id == *group.id && (is_global || user.owners().any(|owner| name_of(&owner.resolver) == resolver))
        };
        // A group that had a namesake when it was chosen is stored with its DN.
        let mut chosen =
            chosen.iter().filter(|other| Group::new(&other.id, &other.name).is_called(&name)).peekable();
        if chosen.peek().is_some() {
            return chosen.all(|other| is_same(other.resolver.as_str(), &other.id));
        }
        let prefix = name.split_once('/').map(|(prefix, _)| prefix);
        let looks_qualified =
            prefix.is_some_and(|prefix| specs.iter().any(|spec| fold(name_of(spec)) == prefix));
        !looks_qualified
            && rosters.iter().all(|(_, roster)| !roster.shared_group_names.contains(&name))
            && namesakes.get(&name).into_iter().flatten().all(|(resolver, id)| is_same(resolver, id))
    };
    let names = own.iter().map(|(resolver, group)| {
        if has_plain_name(group) { group.name.to_string() } else { format!("{resolver}/{}", group.id) }
    });
    Ok(Vec::from_iter(names.collect::<BTreeSet<_>>()))
}

/// Starts listing a large directory early, because a client does not retry a token request that timed out.
pub(crate) fn prepare(cx: &mut Context<'_>, user: &KnownUser) -> Result<(), Stop> {
    let configuration = cx.view.configuration();
    let realm = configuration.realms.get(&user.realm);
    realm.map_or(Ok(()), |realm| prefetch_rosters(cx, &realm.resolvers, Freshness::BestEffort))
}

fn fold(name: &str) -> String {
    name.trim().to_lowercase()
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::context::Request;
    use crate::decide::directory::user::{UserParams, identify_user};
    use crate::decide::test_state::TestState;
    use crate::decision::facts::{Answer, Question};
    use crate::resolver::roster::Roster;
    use crate::user::group::GroupGap;

    struct Names(&'static str, Vec<GroupV1>);

    impl Request for Names {
        type Reply = String;

        fn decide(&self, cx: &mut Context<'_>) -> Result<String, Stop> {
            let user = identify_user(cx, &UserParams::login(self.0))?.into_known_user()?.unwrap();
            Ok(unambiguous_names(cx, &user, &self.1)?.join(" "))
        }
    }

    /// Gives groups to alice and bob of the resolver `staff`, and to carol of `guests`.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        state.add_realm("corp", &["staff", "guests"]);
        for (user, groups) in
            state.directory.iter_mut().zip(["admins,wiki", "Admins,vpn", "vpn,staff/admins"])
        {
            let entry = Arc::make_mut(&mut user.entry);
            entry.attributes.insert("groups".to_owned(), groups.to_owned());
            entry.groups.list = entry.groups_from_field();
            entry.groups.is_complete = true;
        }
        state
    }

    #[test]
    fn no_group_poses_as_another() {
        let admins = GroupV1 { resolver: "staff".into(), id: "admins".into(), name: "admins".into() };
        for (login, chosen, expected) in [
            ("alice", vec![], "staff/admins wiki"),
            ("alice", vec![admins.clone()], "admins wiki"),
            ("bob", vec![admins], "staff/Admins staff/vpn"),
            ("carol", vec![], "guests/staff/admins guests/vpn"),
        ] {
            assert_eq!(state().run(&Names(login, chosen)).unwrap(), expected);
        }
    }

    #[test]
    fn namesakes_that_a_roster_calls_by_dn_are_recognized() {
        let mut state = state();
        state.run(&Names("alice", Vec::new())).unwrap();
        let mut roster = Roster::from_entries(&[]);
        roster.shared_group_names.insert("wiki".to_owned());
        let roster = Arc::new(roster);
        let questions = state.questions.iter().filter(|question| matches!(question, Question::Roster { .. }));
        state.answers =
            questions.map(|question| (question.clone(), Answer::Roster(roster.clone()))).collect();
        assert_eq!(state.run(&Names("alice", Vec::new())).unwrap(), "admins staff/wiki");
        let wiki = GroupV1 { resolver: "staff".into(), id: "wiki".into(), name: "cn=Wiki,ou=it".into() };
        assert_eq!(state.run(&Names("alice", vec![wiki])).unwrap(), "admins wiki");
    }

    #[test]
    fn an_outage_or_a_hidden_group_yields_no_list() {
        let (mut outage, mut hidden) = (state(), state());
        outage.unavailable_resolvers.insert(TestState::spec("guests"));
        Arc::make_mut(&mut hidden.directory[0].entry)
            .groups
            .gaps
            .insert("memberOf".into(), GroupGap::AnyGroups);
        for mut state in [outage, hidden] {
            assert!(matches!(state.run(&Names("alice", Vec::new())), Err(Refusal::Unavailable(_))));
        }
    }
}
