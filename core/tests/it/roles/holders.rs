//! Roles follow accounts, not names.

use tessera_core::decide::admins::roles::{BindRole, HolderStatus, unbound_roles};
use tessera_core::decide::config::{
    ApplyConfig, ChangeOptions, ExportConfig, RollbackConfig, RollbackTarget,
};
use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::decision::facts::AdminSession;
use tessera_core::user::Owner;

use super::*;

const GUID: &str = "0f8fad5b-d9cb-469f-a165-70867728950e";

/// Returns `None` if the directory user cannot sign in. Afterwards, `admin` is signed in.
fn is_owner(state: &mut TestState, login: &str) -> Option<bool> {
    let rights = sign_in(state, login, &format!("{login}-password"));
    as_local(state, "admin");
    rights.map(|rights| rights.has_right_in_any_realm("system/write"))
}

fn findings(state: &mut TestState) -> Vec<String> {
    state
        .run(&CheckConfiguration)
        .unwrap()
        .into_iter()
        .filter(|finding| finding.code.starts_with("role_"))
        .map(|finding| format!("{} {}", finding.code, finding.names.join(" ")))
        .collect()
}

fn bind_all(state: &mut TestState) -> Vec<bool> {
    let roles = unbound_roles(&Configuration::load(state).policies);
    roles.into_iter().map(|role| state.run(&BindRole(role)).unwrap()).collect()
}

fn export(state: &mut TestState) -> ApplyConfig {
    let document = serde_json::to_string(&state.run(&ExportConfig { short: false }).unwrap()).unwrap();
    ApplyConfig { document: document.as_str().into(), ..ApplyConfig::default() }
}

fn with_owner_alice(id: &str) -> TestState {
    let mut state = cluster();
    replace_user(&mut state, "alice", "alice", id);
    assign(&mut state, &user("alice"), "owner", "*").unwrap();
    state
}

#[test]
fn a_role_does_not_pass_to_the_next_holder_of_a_login_or_of_a_reusable_id() {
    let dn = "cn=A. Smith,dc=example";
    for (old_id, login, id) in
        [(GUID, "alice", "u9"), ("u1", "alice", "u9"), ("u1", "mallory", "u1"), (dn, "adam", dn)]
    {
        let mut state = with_owner_alice(old_id);
        assert_eq!((is_owner(&mut state, "alice"), findings(&mut state)), (Some(true), vec![]));
        replace_user(&mut state, "alice", login, id);
        assert_eq!(is_owner(&mut state, login), None);
        assert_eq!(findings(&mut state), ["role_holder_gone alice"]);
        assign(&mut state, &user(login), "owner", "*").unwrap();
        assert_eq!(is_owner(&mut state, login), Some(true));
        state.unavailable_resolvers.insert(TestState::spec("staff"));
        assert_eq!(findings(&mut state), ["role_holders_unknown staff"]);
    }
}

#[test]
fn a_renamed_user_keeps_the_role_and_is_managed_under_the_new_login() {
    let renamed = || {
        let mut state = with_owner_alice(GUID);
        replace_user(&mut state, "alice", "alicia", GUID);
        state.add_user("staff", "alice", "u9");
        state
    };
    let both = |state: &mut TestState| ["alicia", "alice"].map(|login| is_owner(state, login));
    let mut state = renamed();
    assert_eq!(both(&mut state), [Some(true), None]);
    assert_eq!(state.run(&ListRoles).unwrap()[1].status, HolderStatus::Renamed("alicia".into()));
    assert_eq!(state.run(&RemoveRole { holder: (&user("alicia")).into() }), Ok(true));
    assert_eq!(both(&mut state), [None, None]);
    for (login, expected) in [("alicia", [Some(false), None]), ("alice", [Some(true), Some(false)])] {
        let mut state = renamed();
        assign(&mut state, &user(login), "auditor", "*").unwrap();
        assert_eq!(both(&mut state), expected);
    }
}

#[test]
fn an_open_session_does_not_get_the_role_of_the_logins_next_holder() {
    let mut state = with_owner_alice("u9");
    sign_in(&mut state, "alice", "alice-password").unwrap();
    for (id, is_allowed) in [("u9", true), ("u1", false)] {
        let owner = Owner { resolver: TestState::spec("staff"), user_id: id.into() };
        state.caller.session =
            Some(AdminSession { id: "a".into(), owner, started_at: state.now, token: None });
        assert_eq!(state.run(&ListRoles).is_ok(), is_allowed);
    }
}

#[test]
fn a_file_or_a_rollback_restores_a_role_only_for_its_original_holder() {
    for (id, expected) in [("u1", true), ("u9", false)] {
        let mut state = with_owner_alice("u1");
        let file = export(&mut state);
        let version = state.run(&file).unwrap().version;
        replace_user(&mut state, "alice", "alice", id);
        assign(&mut state, &user("alice"), "auditor", "*").unwrap();
        state
            .run(&RollbackConfig {
                target: RollbackTarget::Version(version),
                options: ChangeOptions::default(),
            })
            .unwrap();
        assert_eq!(is_owner(&mut state, "alice"), expected.then_some(true));
        state.run(&RemoveRole { holder: (&user("alice")).into() }).unwrap();
        state.run(&file).unwrap();
        assert!(bind_all(&mut state).is_empty());
        assert_eq!(is_owner(&mut state, "alice"), expected.then_some(true));
    }
}

#[test]
fn a_renamed_resolver_keeps_its_bindings() {
    let mut state = with_owner_alice("u1");
    let [name, previous_name, kind] = ["people", "staff", "passwdresolver"].map(|text| Some(text.to_owned()));
    let parameters = [("fileName".to_owned(), "/users".to_owned())].into();
    state.run(&SetResolver { name, previous_name, kind, parameters, readonly: None }).unwrap();
    for (id, expected) in [("u9", None), ("u1", Some(true))] {
        state.directory.clear();
        state.add_user("people", "alice", id);
        assert_eq!(is_owner(&mut state, "alice"), expected);
    }
}

#[test]
fn recreated_administrators_and_api_keys_inherit_nothing() {
    let mut state = cluster();
    let create = CreateApiKey { name: "robot".into(), scope: vec!["admin".into()], lifetime: None };
    add(&mut state, "eve", role("owner", "*")).unwrap();
    enroll(&mut state, "E", "eve@linotp_admins").unwrap();
    state.run(&create).unwrap();
    assign(&mut state, &Holder::ApiKey("robot".into()), "owner", "*").unwrap();
    let file = export(&mut state);

    remove_admin(&mut state, "eve").unwrap();
    state.run(&RevokeApiKey { name: create.name.clone() }).unwrap();
    add(&mut state, "eve", RoleParams::default()).unwrap();
    let key = state.run(&create).unwrap().key;
    assert_eq!(state.run(&file).unwrap().warnings.len(), 2);
    assert_eq!(findings(&mut state).len(), 2);
    assert!(state.token("E").owner.is_none() && !state.token("E").active);
    assert_fails(remove_admin(&mut state, "admin"), "last local Owner");

    assert!(as_local(&mut state, "eve").global_permissions.is_empty());
    state.caller.administrator =
        VerifiedApiKey::verify(&state, key.expose(), state.now).map(|key| key.administrator);
    let rights = state.run(&GetOwnRights).unwrap();
    assert!(rights.has_right_in_any_realm("admin/show") && !rights.has_right_in_any_realm("system/write"));
    as_local(&mut state, "admin");
    assign(&mut state, &Holder::Local("eve".into()), "owner", "*").unwrap();
    assert!(as_local(&mut state, "eve").has_right_in_any_realm("system/write"));
}

#[test]
fn unbound_roles_are_bound_once_the_directory_answers() {
    let mut state = cluster();
    state.add_user("staff", "leaver", "u4");
    for login in ["alice", "bob", "leaver"] {
        assign(&mut state, &user(login), "owner", "*").unwrap();
    }
    state.directory.pop();
    state.delete(tessera_core::record::Key::RoleBindings);
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert_eq!(bind_all(&mut state), [false; 3]);

    state.unavailable_resolvers.clear();
    assert_eq!(is_owner(&mut state, "alice"), Some(true));
    assert_eq!(bind_all(&mut state), [true; 2], "the sign-in has bound the third");
    assert_eq!(is_owner(&mut state, "bob"), Some(true));
    for login in ["alice", "bob", "leaver"] {
        replace_user(&mut state, login, login, &format!("new-{login}"));
        assert_eq!(is_owner(&mut state, login), None, "{login}");
    }
}
