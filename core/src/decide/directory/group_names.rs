//! A user's groups, for an application that grants rights by group name.

use super::groups::{groups_of, is_member};
use super::user::KnownUser;
use crate::decide::prelude::*;
use crate::record::GroupV1;
use crate::user::group::Group;
use crate::user::id_class::IdClass;

/// Returns the sorted names of all the user's groups, and fails rather than return only some.
///
/// A name among the `chosen` groups is reserved for that group, and its namesakes are called `resolver/ID`. Other names
/// are passed on as they are: finding their namesakes would make every sign-in depend on a listing of the whole realm.
pub(crate) fn claimed_names(
    cx: &mut Context<'_>,
    user: &KnownUser,
    chosen: &[GroupV1],
) -> Result<Vec<String>, Stop> {
    let own = groups_of(cx, user)?.needed_to("read the user's groups")?;
    let configuration = cx.view.configuration();
    let specs = configuration.resolvers_of(&user.realm);
    let has_plain_name = |group: &Group| {
        let name = fold(&group.name);
        // Several resolvers may read one directory.
        let is_global = IdClass::of(&group.id).is_unique && *group.id != *group.name;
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
        prefix.is_none_or(|prefix| specs.iter().all(|spec| fold(name_of(spec)) != prefix))
    };
    let names = own.iter().map(|(resolver, group)| {
        if has_plain_name(group) { group.name.to_string() } else { format!("{resolver}/{}", group.id) }
    });
    Ok(Vec::from_iter(names.collect::<BTreeSet<_>>()))
}

/// Returns the sorted names of those `chosen` groups that the user is in. No other group needs to be readable.
pub(crate) fn chosen_names(
    cx: &mut Context<'_>,
    user: &KnownUser,
    chosen: &[GroupV1],
) -> Result<Vec<String>, Stop> {
    let mut names = BTreeSet::new();
    for group in chosen {
        if is_member(cx, user, std::slice::from_ref(group))?.needed_to("read the user's groups")? {
            names.insert(group.name.to_string());
        }
    }
    Ok(Vec::from_iter(names))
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
    use crate::decision::Refusal;
    use crate::decision::facts::Question;
    use crate::user::group::GroupGap;

    struct Names(&'static str, Vec<GroupV1>);

    impl Request for Names {
        type Reply = String;

        fn decide(&self, cx: &mut Context<'_>) -> Result<String, Stop> {
            let user = identify_user(cx, &UserParams::login(self.0))?.into_known_user()?.unwrap();
            Ok(claimed_names(cx, &user, &self.1)?.join(" "))
        }
    }

    /// Gives groups to alice and bob of the resolver `staff`, and to carol of `guests`.
    fn state() -> TestState {
        let mut state = TestState::with_users();
        state.add_realm("corp", &["staff", "guests"]);
        for (user, groups) in
            state.directory.iter_mut().zip([["admins", "wiki"], ["Admins", "vpn"], ["vpn", "staff/admins"]])
        {
            user.set_groups(&groups);
        }
        state
    }

    #[test]
    fn no_group_poses_as_a_chosen_one() {
        let group = |id: &str, name: &str| {
            vec![GroupV1 { resolver: "staff".into(), id: id.into(), name: name.into() }]
        };
        for (login, chosen, expected) in [
            ("alice", vec![], "admins wiki"),
            ("alice", group("admins", "admins"), "admins wiki"),
            ("alice", group("wiki", "cn=Wiki,ou=it"), "admins wiki"),
            ("alice", group("other", "cn=Wiki,ou=it"), "admins staff/wiki"),
            ("bob", group("admins", "admins"), "staff/Admins vpn"),
            ("carol", group("vpn", "vpn"), "guests/staff/admins guests/vpn"),
        ] {
            assert_eq!(state().run(&Names(login, chosen)).unwrap(), expected);
        }
    }

    #[test]
    fn no_directory_is_listed() {
        let mut state = state();
        assert_eq!(state.run(&Names("alice", Vec::new())).unwrap(), "admins wiki");
        assert!(!state.questions.iter().any(|question| matches!(question, Question::Roster { .. })));
    }

    #[test]
    fn a_hidden_group_yields_no_list() {
        let mut state = state();
        Arc::make_mut(&mut state.directory[0].entry)
            .groups
            .gaps
            .insert("memberOf".into(), GroupGap::AnyGroups);
        assert!(matches!(state.run(&Names("alice", Vec::new())), Err(Refusal::Unavailable(_))));
    }
}
