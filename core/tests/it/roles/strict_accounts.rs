//! Local administrators need a good password, and nobody gets permissions without a role or a policy.

use tessera_core::decide::admins::local_accounts::SetAdminPassword;
use tessera_core::decide::admins::own_password::ChangeOwnPassword;
use tessera_core::decide::migration::admins::MigrateAdmins;
use tessera_core::decide::users::realm::SetRealm;

use super::*;

#[test]
fn common_passwords_are_rejected_wherever_one_is_set() {
    for (text, is_accepted) in [("password", false), ("QWERTYuiop", false), ("kettle moss", true)] {
        let mut state = cluster();
        add(&mut state, "eve", role("auditor", "*")).unwrap();
        let password = || Some(text.into());
        let results = [
            state.run(&AddAdmin { login: Some("new".into()), password: password() }),
            state.run(&SetAdminPassword { username: "eve".into(), password: password().unwrap() }),
            state.run(&ChangeOwnPassword { old_password: Some(LOCAL_PASSWORD.into()), new: password() }),
        ];
        assert_eq!(results.map(|result| result.is_ok()), [is_accepted; 3], "{text}");
    }
}

#[test]
fn changing_ones_own_password_needs_the_current_one() {
    let reset = SetAdminPassword { username: " admin".into(), password: "kettle moss".into() };
    assert_fails(cluster().run(&reset), "requires the current one");
}

#[test]
fn a_new_administrator_gets_no_implicit_permissions() {
    let mut state = cluster();
    assert_fails(add(&mut state, "eve", RoleParams::default()), "choose a role");
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    add(&mut state, "eve", RoleParams::default()).unwrap();
    assert!(as_local(&mut state, "eve").global_permissions.is_empty());
}

#[test]
fn only_a_migration_lets_a_directory_into_scopes_without_policies() {
    let resolvers = Some(format!("sqlresolver.LinOTP_local_admins,{}", TestState::spec("staff")));
    let request = SetRealm { realm: Some("linotp_admins".into()), resolvers: resolvers.clone() };
    let mut state = cluster();
    assert_fails(state.run(&request), "would open it to all users of resolver staff");
    assign(&mut state, &Holder::Local("admin".into()), "owner", "*").unwrap();
    state.run(&request).unwrap();
    assert_eq!(sign_in(&mut state, "bob", "bob-password"), None);

    let mut state = cluster();
    state.run(&MigrateAdmins { resolvers, ..MigrateAdmins::default() }).unwrap();
    assert!(sign_in(&mut state, "bob", "bob-password").unwrap().has_right_in_any_realm("system/write"));
}

#[test]
fn deleting_a_policy_opens_no_scope_to_a_limited_administrator() {
    let mut state = cluster();
    add_migrated(&mut state, "eve");
    for scope in ["system", "audit"] {
        state.run(&policy(scope, "*", "admin")).unwrap();
    }
    let delete = |name: &str| DelPolicy { name: Some(name.into()), enforce: true };
    for name in ["system", "audit"] {
        assert_fails(state.run(&delete(name)), "would open it to local administrator eve");
    }
    remove_admin(&mut state, "eve").unwrap();
    state.run(&delete("audit")).unwrap();
}
