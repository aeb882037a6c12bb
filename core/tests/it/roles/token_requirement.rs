//! The setting `security.admin_token_required`.

use tessera_core::decide::admins::end_all_sessions::is_signed_out;
use tessera_core::decide::system::doctor::{CheckConfiguration, Finding};
use tessera_core::decision::facts::AdminSession;
use tessera_core::user::Owner;

use super::*;

fn set_mode(state: &mut TestState, value: &str) -> Result<(), Refusal> {
    state
        .run(&SetConfig::Bulk([("security.admin_token_required".to_owned(), value.to_owned())].into()))
        .map(drop)
}

/// `admin` has the token `A`, and the Owner `eve` has none.
fn prepared() -> TestState {
    let mut state = cluster();
    add(&mut state, "eve", role("owner", "*")).unwrap();
    enroll(&mut state, "A", "admin@linotp_admins").unwrap();
    state
}

fn second_step(state: &mut TestState, login: &str, otp: &str) -> SecondFactorResult {
    sign_in(state, login, if login == "alice" { "alice-password" } else { LOCAL_PASSWORD }).unwrap();
    let administrator = state.caller.administrator.take().unwrap();
    let result =
        state.run(&SecondFactor { administrator, otp: Some(otp.into()), transaction: None }).unwrap();
    as_local(state, "admin");
    result
}

fn admin_findings(state: &mut TestState) -> Vec<&'static str> {
    state
        .run(&CheckConfiguration)
        .unwrap()
        .iter()
        .map(Finding::code)
        .filter(|code| code.starts_with("admin_"))
        .collect()
}

#[test]
fn an_administrator_signs_in_only_after_getting_a_token() {
    for (login, owner) in [("eve", "eve@linotp_admins"), ("alice", "alice@corp")] {
        let mut state = prepared();
        assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
        set_mode(&mut state, "True").unwrap();
        assert_eq!(second_step(&mut state, login, ""), SecondFactorResult::NoToken);
        enroll(&mut state, "B", owner).unwrap();
        assert!(matches!(second_step(&mut state, login, ""), SecondFactorResult::Needed { .. }));
        assert!(matches!(second_step(&mut state, login, "1234755224"), SecondFactorResult::Accepted { .. }));
    }
}

#[test]
fn only_a_policy_that_names_a_local_account_and_the_realm_exempts_it() {
    for (users, realm, is_exempt) in
        [("*", "linotp_admins", false), ("eve", "*", false), ("eve", "linotp_admins", true)]
    {
        let mut state = prepared();
        set_mode(&mut state, "True").unwrap();
        assert_eq!(admin_findings(&mut state), ["admin_without_token"]);
        state
            .run(&SetPolicy {
                realm: Some(realm.into()),
                ..policy("authentication", "mfa_login=false", users)
            })
            .unwrap();
        assert_eq!(
            matches!(second_step(&mut state, "eve", ""), SecondFactorResult::NotNeeded { .. }),
            is_exempt
        );
        assert_eq!(admin_findings(&mut state).contains(&"admin_mfa_overridden"), is_exempt);
    }
}

#[test]
fn turning_it_on_needs_a_local_owner_with_a_token() {
    let mut state = prepared();
    add(&mut state, "helen", role("helpdesk", "*")).unwrap();
    enroll(&mut state, "H", "helen@linotp_admins").unwrap();
    state.change_token("A", |token| token.active = false);
    assert_fails(set_mode(&mut state, "True"), "would lock out");
    assert_fails(set_mode(&mut state, "Ture"), "True or False");
}

#[test]
fn the_last_local_owner_with_a_token_stays() {
    let mut state = prepared();
    set_mode(&mut state, "True").unwrap();
    let disable = SetActive { selection: Selection::serial("A"), active: false };
    assert_fails(state.run(&disable), "would remain");
    assert_fails(remove_admin(&mut state, "admin"), "would remain");
    assert_fails(assign(&mut state, &Holder::Local("admin".into()), "auditor", "*"), "would remain");
    enroll(&mut state, "E", "eve@linotp_admins").unwrap();
    state.run(&disable).unwrap();
}

#[test]
fn turning_it_on_ends_the_other_sessions() {
    let mut state = prepared();
    let resolver = state.caller.administrator.clone().unwrap().resolver;
    let [own, other] = ["admin", "eve"].map(|login| AdminSession {
        id: login.into(),
        owner: Owner { resolver: resolver.clone(), user_id: login.into() },
        started_at: state.now,
    });
    state.caller.session = Some(own.clone());
    set_mode(&mut state, "True").unwrap();
    assert!(is_signed_out(&state, &other) && !is_signed_out(&state, &own));
}
