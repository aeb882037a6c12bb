//! Replacing a lost token.

use std::num::NonZeroU32;

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::lifecycle::SetActive;
use tessera_core::decide::tokens::losttoken::{LostToken, Replacement, Submission};
use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, TokenType};
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{SEED, add_provider, alice_with_token, check, enroll, init, state_with_token};

fn lost_token_request(serial: &str) -> LostToken {
    LostToken { serial: Some(serial.to_owned()), ..LostToken::default() }
}

#[track_caller]
fn replace_lost_token(state: &mut TestState, serial: &str) -> Replacement {
    state.run(&lost_token_request(serial)).unwrap()
}

/// The test clock is set to 2026-11-21T20:30:00Z.
#[test]
fn password_token_replaces_the_lost_token() {
    let mut state = alice_with_token();
    let replacement = replace_lost_token(&mut state, "A");
    assert_eq!((replacement.serial.as_str(), replacement.token_type), ("lostA", "pw"));
    assert_eq!((replacement.end_date.as_str(), replacement.copies_pin), ("01/12/26 23:59", true));
    let password = replacement.password.expose().to_owned();
    assert!(password.len() == 10 && password.chars().all(|c| c.is_ascii_alphanumeric()), "{password}");
    let (old, new) = (state.token("A"), state.token("lostA"));
    assert!(!old.active && new.active);
    assert_eq!((&new.owner, &new.realms, &new.pin), (&old.owner, &old.realms, &old.pin));
    assert_eq!(&*new.description, "temporary replacement for A");
    assert_eq!(new.info.get("validity_period_end"), Some(&InfoValue::Text("01/12/26 23:59".into())));
    assert!(!check(&mut state, "alice", "pin870581"), "disabled");
    assert!(!check(&mut state, "alice", &password), "the PIN comes first");
    assert!(check(&mut state, "alice", &format!("pin{password}")));
    assert!(check(&mut state, "alice", &format!("pin{password}")), "the password is reusable");
    state.now = state.now.plus_seconds(11 * 86_400);
    assert!(!check(&mut state, "alice", &format!("pin{password}")));
}

#[test]
fn second_replacement_gets_a_new_password() {
    let mut state = alice_with_token();
    let first = replace_lost_token(&mut state, "A").password;
    state.change_usage("lostA", |usage| usage.fail_count = 10);
    state.change_token("lostA", |token| token.active = false);
    let second = replace_lost_token(&mut state, "A").password;
    assert_ne!(first, second);
    assert!(!check(&mut state, "alice", &format!("pin{}", first.expose())));
    assert!(check(&mut state, "alice", &format!("pin{}", second.expose())));
}

#[test]
fn a_repeated_form_repeats_its_password_and_renews_nothing() {
    let mut state = alice_with_token();
    let form = |state: &TestState, secret: &str| LostToken {
        submission: Some(Submission { opened_at: state.now, secret: secret.into() }),
        max_logins: NonZeroU32::new(2),
        ..lost_token_request("A")
    };
    let (first, other_tab) = (form(&state, "first"), form(&state, "other"));
    state.now = state.now.plus_seconds(60);
    let issued = state.run(&first).unwrap();
    let pass = format!("pin{}", issued.password.expose());
    assert!(check(&mut state, "alice", &pass));
    state.now = state.now.plus_seconds(86_400);
    assert_eq!(state.run(&first).as_ref(), Ok(&issued));
    assert!(matches!(state.run(&other_tab), Err(Refusal::Conflict(_))));
    assert_eq!([(); 2].map(|()| check(&mut state, "alice", &pass)), [true, false]);
    assert!(matches!(state.run(&first), Err(Refusal::Conflict(_))), "the password is used up");

    let renewal = form(&state, "renewal");
    assert_ne!(state.run(&renewal).unwrap().password, issued.password);
    assert!(matches!(state.run(&first), Err(Refusal::Conflict(_))), "the form is stale");
}

#[test]
fn reversible_pin_is_sealed_for_the_replacement() {
    let mut state = state_with_token(&Init { encrypt_pin: true, ..init("A", SEED, "pin", "alice") });
    let password = replace_lost_token(&mut state, "A").password;
    assert!(check(&mut state, "alice", &format!("pin{}", password.expose())));
}

#[test]
fn pin_of_a_spass_token_is_not_copied() {
    let spass = Init { token_type: Some("spass".to_owned()), ..init("A", SEED, "pin", "alice") };
    let mut state = state_with_token(&spass);
    let replacement = replace_lost_token(&mut state, "A");
    assert!(!replacement.copies_pin);
    assert!(check(&mut state, "alice", replacement.password.expose()));
}

#[test]
fn replacement_requires_an_existing_owner() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("N", SEED, "", ""));
    assert!(matches!(state.run(&lost_token_request("N")), Err(Refusal::Conflict(_))));
    assert_eq!(state.run(&lost_token_request("X")), Err(Refusal::UnknownSerial("X".to_owned())));
    assert!(
        matches!(state.run(&lost_token_request("")), Err(refusal) if refusal.parameter() == Some("serial"))
    );
    enroll(&mut state, &init("lostA", SEED, "", ""));
    assert!(matches!(state.run(&lost_token_request("A")), Err(Refusal::TokenTypeMismatch { .. })));
    assert!(state.token("A").active);
    assert_eq!(state.token("lostA").token_type, TokenType::Hmac);
    state.directory.clear();
    enroll(&mut TestState::new(), &init("B", SEED, "", ""));
    assert!(matches!(state.run(&lost_token_request("A")), Err(Refusal::Conflict(_))));
}

/// Users with an address or phone number get an email or SMS token. All others get a password.
#[test]
fn email_or_sms_token_replaces_the_lost_token() {
    let (mail, phone) = ("Please check your emails", "Please check your phone");
    for (kind, email, mobile, expected) in [
        ("email", Some("a@example.com"), None, ("email", Some(mail))),
        ("sms", None, Some("030-1"), ("sms", Some(phone))),
        ("email", None, Some("030-1"), ("pw", None)),
        ("sms", Some("a@example.com"), None, ("pw", None)),
        ("something", Some("a@example.com"), Some("030-1"), ("pw", None)),
    ] {
        let mut state = alice_with_token();
        let (email, mobile) = (email.map(str::to_owned), mobile.map(str::to_owned));
        let request = LostToken { kind: Some(kind.to_owned()), email, mobile, ..lost_token_request("A") };
        if expected.1.is_some() {
            let refused = state.run(&request).unwrap_err().to_string();
            assert_eq!(refused, format!("no {kind} provider is configured"));
            assert!(state.token("A").active, "a failed replacement leaves the token active");
            add_provider(&mut state, kind, "A");
        }
        let replacement = state.run(&request).unwrap();
        let displayed = Some(replacement.password.expose()).filter(|text| text.starts_with("Please"));
        assert_eq!((replacement.token_type, displayed), expected, "{request:?}");
        assert_eq!(state.token("lostA").pin, state.token("A").pin);
    }
}

#[test]
fn each_new_password_works_for_the_chosen_number_of_logins() {
    let mut state = alice_with_token();
    let first = LostToken { max_logins: NonZeroU32::new(2), ..lost_token_request("A") };
    let renewal = LostToken { also: vec!["lostA".into()], ..lost_token_request("A") };
    for request in [first, renewal] {
        let pass = format!("pin{}", state.run(&request).unwrap().password.expose());
        assert_eq!([(); 3].map(|()| check(&mut state, "alice", &pass)), [true, true, false]);
    }
}

#[test]
fn validity_can_be_shortened_but_not_extended() {
    for (hours, end) in [(8, "22/11/26 04:30"), (u32::MAX, "01/12/26 23:59")] {
        let request = LostToken { valid_hours: NonZeroU32::new(hours), ..lost_token_request("A") };
        assert_eq!(alice_with_token().run(&request).unwrap().end_date, end);
    }
}

#[test]
fn tokens_of_one_device_are_lost_together_and_enabled_only_by_serial() {
    let mut state = alice_with_token();
    for (serial, digit, user) in [("B", "1", "alice"), ("C", "2", "alice"), ("N", "3", "")] {
        enroll(&mut state, &init(serial, &digit.repeat(40), "pin", user));
    }
    let active = |state: &TestState| ["A", "B", "C"].map(|serial| state.token(serial).active);
    let with = |serial: &str| LostToken { also: vec![serial.into()], ..lost_token_request("A") };
    assert!(matches!(state.run(&with("N")), Err(Refusal::Conflict(_))));
    assert_eq!(active(&state), [true; 3]);
    state.run(&with("B")).unwrap();
    let by_user = Selection { user: UserParams::login("alice"), ..Selection::default() };
    for (selection, is_enabled) in
        [(by_user, false), (Selection::serial("*"), false), (Selection::serial("B"), true)]
    {
        state.run(&SetActive { selection, active: true }).unwrap();
        assert_eq!(active(&state), [false, is_enabled, true]);
    }
}
