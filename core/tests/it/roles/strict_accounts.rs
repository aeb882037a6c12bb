//! The setting `security.strict_admin_accounts`.

use tessera_core::decide::admins::local_accounts::SetAdminPassword;
use tessera_core::decide::admins::own_password::ChangeOwnPassword;

use super::*;

fn with_setting(is_strict: bool) -> TestState {
    let mut state = cluster();
    state.set("security.strict_admin_accounts", &is_strict.to_string());
    state
}

#[test]
fn common_passwords_are_rejected_wherever_one_is_set() {
    for (is_strict, text, is_accepted) in [
        (true, "password", false),
        (true, "QWERTYuiop", false),
        (true, "kettle moss", true),
        (false, "password", true),
    ] {
        let mut state = with_setting(is_strict);
        add(&mut state, "eve", role("auditor", "*")).unwrap();
        let password = || Some(text.into());
        let results = [
            state.run(&AddAdmin { login: Some("new".into()), password: password() }),
            state.run(&SetAdminPassword { login: Some("eve".into()), password: password() }),
            state.run(&ChangeOwnPassword { old_password: Some(LOCAL_PASSWORD.into()), new: password() }),
        ];
        assert_eq!(results.map(|result| result.is_ok()), [is_accepted; 3], "{text}");
    }
}

#[test]
fn changing_ones_own_password_needs_the_current_one() {
    let reset = SetAdminPassword { login: Some(" admin".into()), password: Some("kettle moss".into()) };
    assert_fails(with_setting(true).run(&reset), "requires the current one");
    assert_eq!(with_setting(false).run(&reset), Ok(()));
}

#[test]
fn a_new_administrator_gets_no_implicit_permissions() {
    let mut state = with_setting(true);
    assert_fails(add(&mut state, "eve", RoleParams::default()), "choose a role");
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    add(&mut state, "eve", RoleParams::default()).unwrap();
    assert!(as_local(&mut state, "eve").global_permissions.is_empty());
}
