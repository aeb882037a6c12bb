//! Administrators need a token, apart from the first Owner and exempt accounts.

use tessera_core::decide::admins::stored_session::is_live;
use tessera_core::decide::cluster::restore::Restore;
use tessera_core::decide::rollout::invite_admin::InviteAdmin;
use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::decide::tokens::lifecycle::Remove;
use tessera_core::decision::facts::AdminSession;
use tessera_core::record::Key;

use super::*;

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

fn session_of(state: &mut TestState, login: &str) -> AdminSession {
    state.run(&AdminLogin { login: login.into(), password: LOCAL_PASSWORD.into() }).unwrap().unwrap().session
}

fn password_suffices(state: &mut TestState, login: &str) -> bool {
    matches!(second_step(state, login, ""), SecondFactorResult::NotNeeded(_))
}

fn exemption(users: &str, realm: &str) -> SetPolicy {
    SetPolicy { realm: Some(realm.into()), ..policy("authentication", "mfa_login=false", users) }
}

fn add_plugin(state: &mut TestState, login: &str) {
    let account = AddAdmin { login: Some(login.into()), password: Some(LOCAL_PASSWORD.into()) };
    state.run(&AddAdminWithRole { account, role: role("auditor", "*"), password_only: true }).unwrap();
}

#[test]
fn an_administrator_signs_in_only_after_getting_a_token() {
    for (login, holder) in [("eve", Holder::Local("eve".into())), ("alice", user("alice"))] {
        let mut state = prepared();
        assign(&mut state, &holder, "helpdesk", "*").unwrap();
        let invite = InviteAdmin((&holder).into());
        let invitation = state.run(&invite).unwrap().unwrap();
        assert!(invitation.link.expose().starts_with("/selfservice/link?key="));
        assert_eq!(state.token(invitation.serial.as_str()).realms, ["linotp_admins".into()]);
        assert_eq!(second_step(&mut state, login, ""), SecondFactorResult::NoToken);

        enroll(&mut state, "B", &format!("{login}@linotp_admins")).unwrap();
        assert_eq!(state.run(&invite), Ok(None));
        assert!(matches!(second_step(&mut state, login, ""), SecondFactorResult::Needed { .. }));
        assert!(matches!(second_step(&mut state, login, "1234755224"), SecondFactorResult::Accepted { .. }));
    }
}

#[test]
fn the_first_owner_uses_the_password_until_the_first_token_and_never_again() {
    let mut state = cluster();
    state.now = state.now.plus_seconds(1000 * 86_400);
    state.run(&Restore { origin: String::new(), otps_to_skip: 0 }).unwrap();
    assert!(password_suffices(&mut state, "admin"));
    enroll(&mut state, "A", "admin@linotp_admins").unwrap();
    assert!(!password_suffices(&mut state, "admin"));
    state.delete(Key::Token("A".into()));
    assert_eq!(second_step(&mut state, "admin", ""), SecondFactorResult::NoToken);
}

#[test]
fn only_a_policy_that_names_a_local_account_and_the_realm_exempts_it() {
    for (login, users, realm, is_exempt) in [
        ("eve", "*", "linotp_admins", false),
        ("eve", "e.*", "linotp_admins", false),
        ("eve", "eve", "*", false),
        ("alice", "alice", "linotp_admins", false),
        ("eve", "eve", "linotp_admins", true),
    ] {
        let mut state = prepared();
        assign(&mut state, &group(GROUP), "auditor", "*").unwrap();
        state.run(&exemption(users, realm)).unwrap();
        assert_eq!(password_suffices(&mut state, login), is_exempt, "{users} {realm}");
        let findings = state.run(&CheckConfiguration).unwrap();
        assert_eq!(findings.iter().any(|finding| finding.code == "admin_password_only"), is_exempt);
    }
}

#[test]
fn an_exemption_that_an_old_node_left_behind_does_not_return_with_the_token_s_removal() {
    let mut state = prepared();
    state
        .run(&SetPolicy { name: Some("password_only_eve".into()), ..exemption("eve", "linotp_admins") })
        .unwrap();
    enroll(&mut state, "B", "admin@linotp_admins").unwrap();
    state.change_token("B", |token| token.owner.as_mut().unwrap().user_id = "eve".into());
    state.run(&Remove { serials: vec!["B".to_owned()], ..Remove::default() }).unwrap();
    assert_eq!(second_step(&mut state, "eve", ""), SecondFactorResult::NoToken);
}

#[test]
fn an_exemption_ends_with_the_first_token_or_the_account() {
    let mut state = prepared();
    let count = |state: &TestState| {
        let policies = Configuration::load(state).policies;
        policies.iter().filter(|policy| policy.scope == Some(Scope::Authentication)).count()
    };
    for login in ["vpn.plugin", "vpnplugin"] {
        add_plugin(&mut state, login);
        assert!(password_suffices(&mut state, login));
    }
    remove_admin(&mut state, "vpn.plugin").unwrap();
    assert_eq!(count(&state), 1);
    enroll(&mut state, "P", "vpnplugin@linotp_admins").unwrap();
    assert_eq!(count(&state), 0);
    state.run(&exemption("vpnplugin", "linotp_admins")).unwrap();
    state.change_token("P", |token| token.active = false);
    assert!(!password_suffices(&mut state, "vpnplugin"));
}

#[test]
fn the_last_local_owner_who_can_sign_in_stays() {
    let mut state = prepared();
    let disable = SetActive { selection: Selection::serial("A"), active: false };
    assert_fails(state.run(&disable), "no local Owner could sign in");
    assert_fails(remove_admin(&mut state, "admin"), "no local Owner could sign in");
    assert_fails(assign(&mut state, &Holder::Local("admin".into()), "auditor", "*"), "could sign in");
    state.run(&exemption("eve", "linotp_admins")).unwrap();
    state.run(&disable).unwrap();
    let delete = DelPolicy { name: Some("authentication".into()), enforce: true };
    assert_fails(state.run(&delete), "no local Owner could sign in");
    enroll(&mut state, "E", "eve@linotp_admins").unwrap();
}

#[test]
fn the_first_token_ends_the_other_sessions() {
    let mut state = cluster();
    let [own, other] = [(); 2].map(|()| session_of(&mut state, "admin"));
    state.caller.session = Some(own.clone());
    enroll(&mut state, "A", "admin@linotp_admins").unwrap();
    assert!(!is_live(&state, &other) && is_live(&state, &own));
}

#[test]
fn a_session_ends_when_its_exemption_is_withdrawn_or_narrowed() {
    for (users, client, has_ended) in
        [("eve, bob", "*", false), ("bob", "*", true), ("eve", "192.0.2.1", true)]
    {
        let mut state = prepared();
        state.run(&exemption("eve", "linotp_admins")).unwrap();
        let session = session_of(&mut state, "eve");
        state.run(&SetPolicy { client: Some(client.into()), ..exemption(users, "linotp_admins") }).unwrap();
        assert_eq!(!is_live(&state, &session), has_ended, "{users} {client}");
    }
}

#[test]
fn a_new_account_inherits_no_exemption_unless_it_asks_for_one() {
    let mut state = prepared();
    state.run(&exemption("plugin, other", "linotp_admins")).unwrap();
    let refusal = add(&mut state, "plugin", role("owner", "*")).unwrap_err();
    assert!(refusal.to_string().contains("would let plugin sign in without a token"), "{refusal}");
    add_plugin(&mut state, "plugin");
}
