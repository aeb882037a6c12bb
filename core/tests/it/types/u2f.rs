//! `u2f`: legacy security keys, used through U2F clients and through browsers.

use serde_json::Value;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::validate::Check;
use tessera_core::record::InfoValue;
use tessera_core::token::Attribute;
use tessera_core::token::init::{EnrollmentDetail, Init, SeedSource};

use crate::state::TestState;
use crate::tokens::{add_policy, answer_request, check_request, run, seedless_init, some_string};
use crate::u2f_key::U2fKey;

const APP_ID: &str = "https://portal.example.org";

fn step(phase: &str, answer: Option<&str>) -> Init {
    let seed = SeedSource { provided: answer.map(Into::into), ..SeedSource::default() };
    Init { phase: some_string(phase), seed, ..seedless_init("u2f", "U1", "pin", "alice") }
}

/// Runs the first registration step and returns the registration request.
fn start_registration() -> (TestState, U2fKey, Value) {
    let mut state = TestState::with_users();
    let missing = state.run(&step("registration1", None)).unwrap_err().to_string();
    assert!(missing.contains("u2f_app_id"), "{missing}");
    add_policy(&mut state, "app", "enrollment", &format!("u2f_app_id={APP_ID}"), "*");
    let enrolled = state.run(&step("registration1", None)).unwrap();
    let [("registerrequest", EnrollmentDetail::Json(text))] = enrolled.detail.as_slice() else {
        panic!("{enrolled:?}")
    };
    (state, U2fKey::new(), serde_json::from_str(text).unwrap())
}

fn with_registered_key() -> (TestState, U2fKey) {
    let (mut state, key, options) = start_registration();
    state.run(&step("registration2", Some(&key.register(&options)))).unwrap();
    (state, key)
}

/// Triggers a challenge and returns the transaction id, the U2F request and the browser request.
#[track_caller]
fn trigger_u2f_challenge(state: &mut TestState) -> (String, Value, Value) {
    let verdict = run(state, &check_request("alice", "pin"));
    let Some(ChallengeReply::One(token)) = verdict.challenge else { panic!("{:?}", state.last_audit()) };
    let request = |key: &str| match token.attributes.iter().find(|(name, _)| *name == key) {
        Some((_, Attribute::Json(text))) => serde_json::from_str(text).unwrap(),
        other => panic!("{other:?}"),
    };
    (token.transaction_id.to_string(), request("signrequest"), request("publicKey"))
}

#[track_caller]
fn answer(state: &mut TestState, transaction: &str, text: &str) -> bool {
    run(state, &answer_request("alice", text, transaction)).accepted()
}

#[track_caller]
fn log_in(state: &mut TestState, key: &mut U2fKey) -> bool {
    let (transaction, options, _) = trigger_u2f_challenge(state);
    answer(state, &transaction, &key.log_in(&options))
}

#[test]
fn registered_key_works_with_u2f_and_webauthn() {
    let (mut state, mut key, options) = start_registration();
    assert_eq!((&options["version"], &options["appId"]), (&"U2F_V2".into(), &APP_ID.into()));
    assert!(!state.token("U1").active);
    state.run(&step("registration2", Some(&key.register(&options)))).unwrap();
    assert!(state.token("U1").active);
    assert!(state.run(&step("registration1", None)).is_err(), "already registered");

    let (transaction, options, _) = trigger_u2f_challenge(&mut state);
    let signed = key.log_in(&options);
    assert!(answer(&mut state, &transaction, &signed));
    assert!(!answer(&mut state, &transaction, &signed), "already answered");
    let (transaction, _, options) = trigger_u2f_challenge(&mut state);
    assert_eq!(options["rpId"], "portal.example.org");
    assert!(answer(&mut state, &transaction, &key.get(&options)));
}

#[test]
fn invalid_registrations_are_rejected() {
    let (mut state, mut key, options) = start_registration();
    let refused = |state: &mut TestState, request: &Init| {
        let refusal = state.run(request).unwrap_err().to_string();
        assert!(!state.token("U1").active);
        refusal
    };
    let response = key.register(&options);
    let other_pin = Init { pin: Some("nip".into()), ..step("registration2", Some(&response)) };
    assert!(refused(&mut state, &other_pin).contains("does not match the PIN"));
    let late = step("registration2", Some(r#"{"errorCode": 5}"#));
    assert!(refused(&mut state, &late).contains("timeout waiting for the user"));
    let mut other_site = options.clone();
    other_site["appId"] = "https://portal.example.com".into();
    let forged = step("registration2", Some(&key.register(&other_site)));
    assert!(refused(&mut state, &forged).contains("invalid signature"));
    key.origin = "https://example.net".to_owned();
    let foreign = step("registration2", Some(&key.register(&options)));
    assert!(refused(&mut state, &foreign).contains("an origin that is not allowed"));
    state.run(&step("registration2", Some(&response))).unwrap();
}

#[test]
fn facets_policy_controls_allowed_origins() {
    let (mut state, mut key) = with_registered_key();
    key.origin = "https://vpn.example.org".to_owned();
    assert!(!log_in(&mut state, &mut key));
    assert!(state.last_audit().info.contains("an origin that is not allowed"));
    let facets = format!("u2f_valid_facets={APP_ID};https://vpn.example.org");
    add_policy(&mut state, "facets", "enrollment", &facets, "*");
    assert!(log_in(&mut state, &mut key));
}

#[test]
fn clone_detection_tolerates_reordered_responses() {
    let (mut state, mut key) = with_registered_key();
    // With two browser tabs open, the second response may arrive first.
    let (first, second) = (trigger_u2f_challenge(&mut state), trigger_u2f_challenge(&mut state));
    let (early, late) = (key.log_in(&first.1), key.log_in(&second.1));
    assert!(answer(&mut state, &second.0, &late));
    assert!(!answer(&mut state, &first.0, &early));
    assert!(state.token("U1").active);
    state.now = state.now.plus_seconds(5);
    key.counter = 1;
    assert!(!log_in(&mut state, &mut key));
    assert!(state.last_audit().info.contains("was cloned, so the token is disabled"));
    assert!(!state.token("U1").active);
}

#[test]
fn counter_wraps_around() {
    let (mut state, mut key) = with_registered_key();
    state.change_usage("U1", |usage| {
        usage.info.insert("counter".into(), InfoValue::Integer((u32::MAX - 3).into()));
    });
    state.now = state.now.plus_seconds(5);
    key.counter = 2;
    assert!(log_in(&mut state, &mut key));
}

#[test]
fn offline_data_reflects_the_last_login() {
    let (mut state, mut key) = with_registered_key();
    add_policy(&mut state, "o", "authentication", "support_offline=u2f", "*");
    let (transaction, sign_request, _) = trigger_u2f_challenge(&mut state);
    let options = [("use_offline".to_owned(), "true".to_owned())].into();
    let signed = key.log_in(&sign_request);
    let verdict = run(&mut state, &Check { options, ..answer_request("alice", &signed, &transaction) });
    let info = verdict.offline.unwrap().info;
    assert_eq!((&info["app_id"], &info["counter"]), (&APP_ID.into(), &1.into()));
    assert_eq!(info["key_handle"], sign_request["keyHandle"]);
    assert_eq!(info["public_key"].as_str().map(str::len), Some(88), "a point on P-256 in base64");
}
