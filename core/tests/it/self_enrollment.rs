//! The self-enrollment switch, tried by someone who knows only a password.

use tessera_core::decide::admins::roles::{RoleHolder, RoleParams, SetRole};
use tessera_core::decide::cluster::bootstrap::Bootstrap;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::selfservice::account::ShowAccount;
use tessera_core::decide::selfservice::enroll::EnrollmentStep;
use tessera_core::decide::selfservice::session::{InSession, SessionCredential};
use tessera_core::decide::selfservice::sign_in::{Credentials, SignIn, SignInFields};
use tessera_core::decide::stored::sessions::SessionKind;
use tessera_core::decide::system::self_enrollment::SetSelfEnrollment;
use tessera_core::record::InfoValue;
use tessera_core::record::{SessionStage, TokenType};
use tessera_core::token::init::{Init, SeedSource};

use crate::state::TestState;

fn totp() -> Init {
    let seed = SeedSource { provided: None, generate: true };
    Init { token_type: Some("totp".into()), seed, pin: Some("1234".into()), ..Init::default() }
}

/// Returns a cluster with the switch on, in which `alice` has the token `A` and `bob` has none. Their resolver is in
/// the realms `corp` and `vpn` and, because of a group role, in the admin realm.
fn cluster() -> TestState {
    let mut state = TestState::with_users();
    state.add_realm("vpn", &["staff"]);
    state
        .run(&Bootstrap { admin: Some(("admin".into(), "long enough".into())), ..Bootstrap::default() })
        .unwrap();
    state
        .run(&SetSelfEnrollment { enabled: true, portal: false, url: Some("https://otp.example.com".into()) })
        .unwrap();
    state.run(&Init { serial: Some("A".into()), user: UserParams::login("alice"), ..totp() }).unwrap();
    state.add_user("staff", "ines", "u8");
    state.directory.last_mut().unwrap().set_groups(&["cn=it"]);
    let holder =
        RoleHolder { resolver: Some("staff".into()), group: Some("cn=it".into()), ..RoleHolder::default() };
    state.run(&SetRole { holder, role: RoleParams { name: Some("auditor".into()), realms: None } }).unwrap();
    state.caller.administrator = None;
    state
}

/// Returns true if the password is enough to enroll a token, in the portal or through LinOTP's API.
fn can_enroll(state: &mut TestState, login: &str, realm: &str) -> bool {
    [SessionKind::Portal, SessionKind::Userservice].into_iter().any(|kind| {
        let password = format!("{login}-password").as_str().into();
        let fields = SignInFields { login: format!("{login}@{realm}"), password, ..SignInFields::default() };
        let request = SignIn { kind, credentials: Credentials::Password(fields) };
        state.run(&request).unwrap().is_some_and(|(session, _)| {
            let credential = SessionCredential { kind, secret: session.secret };
            state.run(&InSession(credential, EnrollmentStep::Enroll(Box::new(totp())))).is_ok()
        })
    })
}

#[test]
fn a_password_enrolls_only_the_first_token() {
    let mut state = cluster();
    assert!(!can_enroll(&mut state, "bob", "linotp_admins"));
    assert!(can_enroll(&mut state, "bob", "corp"));
    assert!(!can_enroll(&mut state, "bob", "corp") && !can_enroll(&mut state, "bob", "vpn"));
}

#[test]
fn a_site_that_only_invites_gets_a_portal_for_its_enrolled_users() {
    let mut state = TestState::with_users();
    let url = Some("https://otp.example.com".into());
    state.run(&SetSelfEnrollment { enabled: false, portal: true, url }).unwrap();
    state.run(&Init { serial: Some("A".into()), user: UserParams::login("alice"), ..totp() }).unwrap();
    state.caller.administrator = None;
    assert!(!can_enroll(&mut state, "bob", "corp") && !can_enroll(&mut state, "alice", "corp"));
    let fields =
        SignInFields { login: "alice".into(), password: "alice-password".into(), ..SignInFields::default() };
    let kind = SessionKind::Portal;
    let (session, stage) =
        state.run(&SignIn { kind, credentials: Credentials::Password(fields) }).unwrap().unwrap();
    assert_eq!(stage, SessionStage::Password);
    let account =
        state.run(&InSession(SessionCredential { kind, secret: session.secret }, ShowAccount)).unwrap();
    assert!(
        [TokenType::Totp, TokenType::Fido2, TokenType::Tan].into_iter().all(|method| account.may_add(method))
    );
    assert!(account.may_replace(&account.tokens[0]));
}

#[test]
fn a_token_in_any_state_prevents_enrollment_with_a_password() {
    let changes: [fn(&mut TestState); 7] = [
        |_| {},
        |state| state.change_token("A", |token| token.active = false),
        |state| state.change_usage("A", |usage| usage.fail_count = 100),
        |state| {
            let end = InfoValue::Text("01/01/20 00:00".into());
            state.change_token("A", |token| drop(token.info.insert("validity_period_end".into(), end)));
        },
        |state| state.change_token("A", |token| token.realms = vec!["lab".into()]),
        |state| state.change_token("A", |token| token.realms = vec!["linotp_admins".into()]),
        |state| {
            state.add_user("replica", "alice", "u1");
            state.add_realm("vpn", &["staff", "replica"]);
            state.unavailable_resolvers.insert(TestState::spec("staff"));
        },
    ];
    for (number, change) in changes.into_iter().enumerate() {
        let mut state = cluster();
        change(&mut state);
        for realm in ["corp", "vpn", "linotp_admins"] {
            assert!(!can_enroll(&mut state, "alice", realm), "case {number} in {realm}");
        }
    }
}
