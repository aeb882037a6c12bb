//! A token without a realm is valid in all realms, so removing its last realm requires permission for all realms.

use tessera_core::context::Request;
use tessera_core::decide::tokens::lifecycle::Assign;
use tessera_core::decide::tokens::token_realm::SetTokenRealms;
use tessera_core::decide::users::realm::DelRealm;
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Administrator;
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{SEED, add_policy, alice_with_token, init};

/// Returns a state in which Alice has token `A` in `corp`, and the caller has all permissions in `realms`.
fn helpdesk_state(realms: &str) -> TestState {
    let mut state = alice_with_token();
    add_policy(&mut state, "helpdesk", "admin", "*", realms);
    let (login, realm) = ("eve".to_owned(), "linotp_admins".to_owned());
    state.caller.administrator =
        Some(Administrator { login, lowercase_login: None, realm, resolver: TestState::spec("staff") });
    state
}

#[track_caller]
fn assert_requires_all_realms(request: &impl Request) {
    let mut state = helpdesk_state("corp, lab");
    let refusal = state.run(request).err();
    assert!(
        matches!(&refusal, Some(Refusal::NotAllowed(text)) if text.to_string().contains("(*)")),
        "{refusal:?}"
    );
    assert_eq!(state.token("A").realms.len(), 1);
    let mut state = helpdesk_state("*");
    assert!(state.run(request).is_ok());
    assert!(state.token("A").realms.is_empty());
}

#[test]
fn clearing_realms_requires_global_permission() {
    for realms in ["", " , ", "*"] {
        assert_requires_all_realms(&SetTokenRealms {
            serial: Some("A".to_owned()),
            realms: Some(realms.to_owned()),
        });
    }
}

#[test]
fn assigning_to_no_user_requires_global_permission() {
    assert_requires_all_realms(&Assign { serials: vec!["A".to_owned()], ..Assign::default() });
}

#[test]
fn deleting_the_only_realm_of_a_token_requires_global_permission() {
    let delete = DelRealm { realm: Some("corp".to_owned()) };
    assert!(matches!(helpdesk_state("corp, lab").run(&delete), Err(Refusal::NotAllowed(_))));
    assert_eq!(helpdesk_state("*").run(&delete), Ok(true));
    let mut state = helpdesk_state("corp, lab");
    let both = SetTokenRealms { serial: Some("A".to_owned()), realms: Some("corp,lab".to_owned()) };
    state.run(&both).unwrap();
    assert_eq!(state.run(&delete), Ok(true), "the token keeps a realm");
}

#[test]
fn permission_in_a_deleted_realm_does_not_allow_enrolling_a_token_without_a_realm() {
    let unowned = Init { user: Default::default(), ..init("B", SEED, "pin", "") };
    assert!(matches!(helpdesk_state("gone").run(&unowned).err(), Some(Refusal::NotAllowed(_))));
    let mut state = helpdesk_state("corp");
    state.run(&unowned).unwrap();
    assert_eq!(state.token("B").realms.len(), 1);
}
