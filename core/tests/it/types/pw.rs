//! Static passwords.

use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, TokenType};
use tessera_core::secret::{Purpose, SecretText};
use tessera_core::token::init::{Init, SeedSource};

use super::{assert_locks_after_failures, enroll_err, init_for, login};
use crate::state::TestState;
use crate::tokens::{enroll, state_with_token};

#[test]
fn password_follows_the_pin_and_can_be_used_again() {
    let mut state = TestState::with_users();
    let enrolled = enroll(&mut state, &init_for("pw", "Grüße!"));
    assert_eq!(enrolled.seed_text.unwrap().expose(), "Grüße!", "shown once");
    assert_eq!(enrolled.otpauth_url, None);
    assert_eq!((state.token("A").token_type, state.token("A").digits), (TokenType::Pw, 6));
    for _ in 0..3 {
        login(&mut state, "pinGrüße!", true);
    }
    for wrong in ["Grüße!", "pinGrüße", "pingrüße!", "pinGrüße!!", "pin", "", "Grüße!pin"] {
        login(&mut state, wrong, false);
    }
    assert_locks_after_failures(&mut state, "pinGruße!", "pinGrüße!");
}

#[test]
fn password_length_overrides_otplen() {
    let mut state = state_with_token(&Init { otplen: Some(6), ..init_for("pw", "a longer one") });
    assert_eq!(state.token("A").digits, 12);
    login(&mut state, "pina longer one", true);
}

#[test]
fn password_is_stored_hashed() {
    let mut state = state_with_token(&init_for("pw", "hunter2"));
    let sealed = state.token("A").seed.clone().unwrap();
    let stored = state.keyring.open(Purpose::Seed, "A", &sealed).unwrap();
    let stored = std::str::from_utf8(&stored).unwrap();
    assert!(stored.starts_with("pin-hash-1:1:") && !stored.contains("hunter2"), "{stored}");
    // The same password has a different hash on another token.
    let mut other = init_for("pw", "hunter2");
    other.serial = Some("B".to_owned());
    enroll(&mut state, &other);
    let sealed = state.token("B").seed.clone().unwrap();
    assert_ne!(state.keyring.open(Purpose::Seed, "B", &sealed).unwrap().as_slice(), stored.as_bytes());
}

#[test]
fn single_use_password_works_once() {
    let once = Init { single_use: true, ..init_for("pw", "secret") };
    let mut state = state_with_token(&once);
    assert_eq!(state.token("A").info.get("count_auth_success_max"), Some(&InfoValue::Integer(1)));
    login(&mut state, "pinwrong!", false);
    login(&mut state, "pinsecret", true);
    login(&mut state, "pinsecret", false);
    assert_eq!(&*state.last_audit().action_detail, "Authentication sucess counter exceeded");
    enroll(&mut state, &once);
    login(&mut state, "pinsecret", true);
}

#[test]
fn password_is_required_and_its_length_is_limited() {
    let without = |generate| Init { seed: SeedSource { provided: None, generate }, ..init_for("pw", "") };
    assert_eq!(enroll_err(&without(false)), Refusal::MissingParameter("otpkey"));
    assert!(matches!(enroll_err(&without(true)), Refusal::InvalidParameter { .. }));
    assert_eq!(enroll_err(&init_for("pw", "")), Refusal::MissingParameter("otpkey"));
    let with_length = |length| {
        let given = Some(SecretText::new("ü".repeat(length)));
        Init { seed: SeedSource { provided: given, generate: false }, ..init_for("pw", "") }
    };
    assert!(matches!(enroll_err(&with_length(256)), Refusal::InvalidParameter { .. }));
    enroll(&mut TestState::with_users(), &with_length(255));
}
