//! Roles of groups, by ID and by `memberOf`.

use tessera_core::decision::facts::{Answer, Question};

use super::*;

fn rename(state: &mut TestState, id: &str, name: &str) {
    Arc::make_mut(&mut state.directory[0].entry).groups.list = vec![Group::new(id, name).into()];
}

fn group_roles(state: &mut TestState) -> Vec<(Holder, Role)> {
    as_local(state, "admin");
    let roles = state.run(&ListRoles).unwrap().into_iter();
    roles.filter(|entry| entry.holder.directory().is_some()).map(|entry| (entry.holder, entry.role)).collect()
}

fn signs_in(state: &mut TestState) -> [bool; 2] {
    let found = ["alice", "bob"].map(|login| sign_in(state, login, &format!("{login}-password")).is_some());
    as_local(state, "admin");
    found
}

/// Returns a cluster with a role whose policies match `cn=it,dc=example` by `memberOf`. Both users are in
/// that group, but only `bob` has it in `memberOf`.
fn cluster_with_member_of_role() -> TestState {
    let mut state = cluster();
    assign(&mut state, &Holder::Local("admin".into()), "owner", "*").unwrap();
    let it = Arc::new(Group { full_name: "cn=it,dc=example".into(), ..Group::new("g1", "it") });
    for user in &mut state.directory[..2] {
        Arc::make_mut(&mut user.entry).groups.list = vec![Arc::clone(&it)];
    }
    Arc::make_mut(&mut state.directory[1].entry)
        .multi_valued
        .insert("memberOf".into(), vec![it.full_name.to_string()]);
    state.add_user("staff", "dave", "u4");
    assign(&mut state, &user("dave"), "auditor", "*").unwrap();
    state.run(&RemoveRole { holder: (&user("dave")).into() }).unwrap();
    let name = Some("role_helpdesk_it_admin_63a55dbfe1f9".to_owned());
    state
        .run(&SetPolicy { name, ..policy("admin", "show", "*.staff:#memberOf == cn=it,dc=example") })
        .unwrap();
    state
}

#[test]
fn a_role_follows_the_groups_id() {
    let mut state = cluster();
    assign(&mut state, &group("it, berlin"), "owner", "*").unwrap();
    assert_eq!(signs_in(&mut state), [true, false]);
    rename(&mut state, "g2", "IT, Berlin");
    assert_eq!(signs_in(&mut state), [false, false]);
    rename(&mut state, "g1", "desk");
    assert_eq!(signs_in(&mut state), [true, false]);

    let entry = assign(&mut state, &group("desk"), "helpdesk", "*").unwrap();
    assert_eq!(group_roles(&mut state), [(entry.holder, Role::HelpDesk)]);
}

#[test]
fn a_name_with_a_comma_can_be_the_id() {
    let mut state = cluster();
    state.directory[0].set_groups(&["x, bob"]);
    let entry = assign(&mut state, &group("x, bob"), "auditor", "*").unwrap();
    assert_eq!(group_roles(&mut state), [(entry.holder, Role::Auditor)]);
    assert_eq!(signs_in(&mut state), [true, false]);
}

#[test]
fn a_role_is_removed_by_any_name_of_its_group() {
    for (name, needs_directory) in [("g1", false), ("IT_ Berlin", false), ("IT, Berlin", true), (GROUP, true)]
    {
        let mut state = cluster();
        assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
        let remove = RemoveRole { holder: (&group(name)).into() };
        if needs_directory {
            state.unavailable_resolvers.insert(TestState::spec("staff"));
            assert_fails(state.run(&remove), "failed to look up");
            state.unavailable_resolvers.clear();
        } else {
            state.directory.clear();
        }
        assert_eq!(state.run(&remove), Ok(true), "{name}");
        assert_eq!(group_roles(&mut state), []);
    }
}

#[test]
fn namesakes_with_roles_are_told_apart() {
    let mut state = cluster();
    let holders = ["g1", "g2"].map(|id| {
        rename(&mut state, id, "desk");
        assign(&mut state, &group("desk"), "auditor", "*").unwrap().holder
    });
    assert_fails(state.run(&RemoveRole { holder: (&group("desk")).into() }), "use g1 or g2");
    let [old, new] = holders;
    assert_eq!(state.run(&RemoveRole { holder: (&old).into() }), Ok(true));
    assert_eq!(group_roles(&mut state), [(new, Role::Auditor)]);
}

#[test]
fn a_role_by_member_of_gains_no_members_until_the_group_is_named_again() {
    let mut state = cluster_with_member_of_role();
    let stored = group("cn=it,dc=example");
    assert_eq!(group_roles(&mut state), [(stored.clone(), Role::HelpDesk)]);
    assert_eq!(signs_in(&mut state), [false, true]);
    assign(&mut state, &stored, "owner", "*").unwrap();
    assert_eq!(signs_in(&mut state), [false, true]);

    let entry = assign(&mut state, &group("it"), "auditor", "*").unwrap();
    assert_eq!(group_roles(&mut state), [(entry.holder, Role::Auditor)]);
    assert_eq!(signs_in(&mut state), [true, true]);
}

#[test]
fn other_policies_of_the_group_are_listed() {
    let mut state = cluster();
    assign(&mut state, &group(GROUP), "helpdesk", "*").unwrap();
    state.run(&policy("audit", "view", "group:staff/g1")).unwrap();
    assert_eq!(assign(&mut state, &group(GROUP), "helpdesk", "*").unwrap().other_policies, ["audit".into()]);
}

#[test]
fn unreadable_groups_are_no_role() {
    let mut state = cluster();
    assign(&mut state, &group(GROUP), "owner", "*").unwrap();
    assert_eq!(signs_in(&mut state), [true, false]);
    let asked = state.questions.iter().filter(|asked| matches!(asked, Question::UserGroups { .. }));
    state.answers = asked.map(|asked| (asked.clone(), Answer::Unavailable("busy".to_owned()))).collect();
    let result = state.run(&AdminLogin { login: "bob".into(), password: "bob-password".into() });
    assert!(matches!(result, Err(Refusal::Unavailable(_))), "{result:?}");
}
