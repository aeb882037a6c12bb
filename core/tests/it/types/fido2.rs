//! `fido2`: two-step registration, login challenges and clone detection.

use serde_json::Value;
use tessera_core::audit::reason::FailureReason;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::passkey::{BeginPasskey, CheckPasskey, PasskeyVerdict};
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::token::Attribute;
use tessera_core::token::init::{EnrollmentDetail, Init};

use crate::authenticator::{Authenticator, base64url};
use crate::state::TestState;
use crate::tokens::{add_policy, answer_is_accepted, check_request, run, seedless_init};

/// Returns the standard test state with a relying party id configured.
pub(super) fn state() -> TestState {
    let mut state = TestState::with_users();
    add_policy(&mut state, "rp", "enrollment", "fido2_rp_id=example.org", "*");
    state
}

pub(super) fn request(serial: &str, answer: Option<String>) -> Init {
    Init { attestation: answer, ..seedless_init("fido2", serial, "pin", "alice") }
}

/// Starts a registration and returns the options for the browser.
#[track_caller]
pub(super) fn creation_options(state: &mut TestState, serial: &str) -> Value {
    let enrolled = state.run(&request(serial, None)).unwrap();
    match enrolled.detail.as_slice() {
        [("registerrequest", EnrollmentDetail::Json(text))] => serde_json::from_str(text).unwrap(),
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn register(state: &mut TestState, serial: &str, device: &mut Authenticator) {
    let public_key = creation_options(state, serial);
    state.run(&request(serial, Some(device.create(&public_key)))).unwrap();
}

/// Triggers a challenge and returns its transaction id and request options.
#[track_caller]
fn challenge(state: &mut TestState) -> (String, Value) {
    let verdict = run(state, &check_request("alice", "pin"));
    let Some(ChallengeReply::One(token)) = verdict.challenge else { panic!("{:?}", state.last_audit()) };
    assert_eq!(token.message, "FIDO2 authentication challenge");
    let request = token.attributes.iter().find(|(name, _)| name == "signrequest");
    let Some((_, Attribute::Json(text))) = request else { panic!("{token:?}") };
    (token.transaction_id.to_string(), serde_json::from_str(text).unwrap())
}

#[track_caller]
pub(super) fn log_in(state: &mut TestState, device: &mut Authenticator) -> bool {
    let (transaction, options) = challenge(state);
    let signed = device.get(&options);
    answer_is_accepted(state, &transaction, &signed)
}

#[test]
fn a_passkey_is_registered_and_used() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    let public_key = creation_options(&mut state, "F1");
    assert_eq!(public_key["rp"], serde_json::json!({ "id": "example.org", "name": "LinOTP" }));
    assert_eq!((&public_key["user"]["name"], &public_key["timeout"]), (&"alice".into(), &120_000.into()));
    assert!(!state.token("F1").active, "inactive until registered");
    state.run(&request("F1", Some(device.create(&public_key)))).unwrap();
    assert!(state.token("F1").active);

    let (transaction, public_key) = challenge(&mut state);
    let signed = device.get(&public_key);
    assert!(answer_is_accepted(&mut state, &transaction, &signed));
    assert!(!answer_is_accepted(&mut state, &transaction, &signed), "already answered");
    assert!(log_in(&mut state, &mut device));
    assert_eq!(state.usage("F1").next_counter, 4, "one more than the last counter");
}

/// LinOTP's self-service concatenates the PIN and the assertion when testing a token.
#[test]
fn pin_prefix_must_be_correct() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    register(&mut state, "F1", &mut device);
    for (pin, accepted) in [("nip", false), ("pin", true)] {
        let (transaction, options) = challenge(&mut state);
        let signed = device.get(&options);
        assert_eq!(
            answer_is_accepted(&mut state, &transaction, &format!("{pin}{signed}")),
            accepted,
            "{pin}"
        );
    }
}

#[test]
fn invalid_assertions_are_rejected_with_an_audit_reason() {
    let (mut state, mut device, mut other) = (state(), Authenticator::new(1), Authenticator::new(2));
    register(&mut state, "F1", &mut device);
    let expect = |state: &mut TestState, device: &mut Authenticator, reason: &str| {
        assert!(!log_in(state, device));
        assert!(state.last_audit().info.contains(reason), "{:?}", state.last_audit().info);
    };
    expect(&mut state, &mut other, "from a different passkey");
    device.origin = "https://example.net".to_owned();
    expect(&mut state, &mut device, "an origin that is not allowed");
    add_policy(&mut state, "more", "enrollment", "fido2_origins=https://a.example https://example.net", "*");
    assert!(log_in(&mut state, &mut device), "a policy allows the origin");
    device.verifies_user = false;
    assert!(log_in(&mut state, &mut device));
    add_policy(&mut state, "uv", "authentication", "fido2_user_verification_requirement=required", "*");
    expect(&mut state, &mut device, "did not verify the user");
}

#[test]
fn clone_detection_tolerates_reordered_responses() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    register(&mut state, "F1", &mut device);
    // With two browser tabs open, the second response may arrive first.
    let (first, second) = (challenge(&mut state), challenge(&mut state));
    let early = device.get(&first.1);
    let late = device.get(&second.1);
    assert!(answer_is_accepted(&mut state, &second.0, &late));
    assert!(!answer_is_accepted(&mut state, &first.0, &early));
    assert!(state.token("F1").active);
    // The device stops reporting a signature counter, as password managers do.
    let last_counter = std::mem::replace(&mut device.counter, 0);
    state.now = state.now.plus_seconds(5);
    assert!(!log_in(&mut state, &mut device));
    assert!(state.token("F1").active);
    // Simulate a cloned authenticator, which continues from an earlier counter value.
    device.counter = last_counter - 1;
    assert!(!log_in(&mut state, &mut device));
    assert!(!state.token("F1").active);
    assert!(state.last_audit().info.contains("was cloned"), "{:?}", state.last_audit().info);
}

#[test]
fn only_a_passkey_that_was_registered_as_synced_may_repeat_its_counter() {
    for (was_synced, counter) in [(true, 7), (true, 3), (true, 0), (false, 7), (false, 0)] {
        let (mut state, mut device) = (state(), Authenticator::new(1));
        device.is_synced = was_synced;
        register(&mut state, "F1", &mut device);
        (device.is_synced, device.counter) = (true, 7);
        assert!(log_in(&mut state, &mut device));
        (state.now, device.counter) = (state.now.plus_seconds(5), counter);
        let (transaction, options) = challenge(&mut state);
        let signed = device.get(&options);
        assert_eq!(answer_is_accepted(&mut state, &transaction, &signed), was_synced, "{counter}");
        assert_eq!(
            state.last_audit().failure_reason(),
            (!was_synced).then_some(FailureReason::PasskeyRejected)
        );
        assert!(!answer_is_accepted(&mut state, &transaction, &signed), "a replay");
        assert!(state.token("F1").active);
    }
}

#[test]
fn device_without_a_counter_stays_usable() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    device.counter = 0;
    register(&mut state, "F1", &mut device);
    assert!(log_in(&mut state, &mut device) && log_in(&mut state, &mut device));
}

/// Without the exclusion list, a second passkey on the same device would silently overwrite the first.
#[test]
fn registration_excludes_existing_passkeys() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    let first = creation_options(&mut state, "F1");
    assert_eq!(first["excludeCredentials"], Value::Array(Vec::new()));
    state.run(&request("F1", Some(device.create(&first)))).unwrap();
    let second = creation_options(&mut state, "F2");
    assert_eq!(second["excludeCredentials"][0]["transports"][0], "internal");
    assert_eq!(second["user"]["id"], first["user"]["id"], "it is the same person");
    let answer = device.create(&second);
    let refused = state.run(&request("F2", Some(answer))).unwrap_err();
    assert_eq!(refused.to_string(), "this passkey is already registered to another token");
}

#[test]
fn second_step_preserves_owner_realms_and_pin() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    add_policy(&mut state, "pin", "enrollment", "otp_pin_random=8", "*");
    let public_key = creation_options(&mut state, "F1");
    let before = state.token("F1");
    let bare = Init {
        token_type: Some("fido2".to_owned()),
        serial: Some("F1".to_owned()),
        attestation: Some(device.create(&public_key)),
        ..Init::default()
    };
    state.run(&bare).unwrap();
    let after = state.token("F1");
    assert_eq!((&after.owner, &after.realms, &after.pin), (&before.owner, &before.realms, &before.pin));
    let again = state.run(&request("F1", None)).unwrap_err();
    assert!(again.to_string().contains("already has a passkey"), "{again}");
}

#[test]
fn errors_name_the_missing_prerequisite() {
    let mut state = TestState::with_users();
    let refused = |state: &mut TestState, request: &Init| state.run(request).unwrap_err();
    assert_eq!(refused(&mut state, &request("F1", None)), Refusal::NoRelyingParty);
    add_policy(&mut state, "rp", "enrollment", "fido2_rp_id=192.0.2.1", "*");
    assert!(refused(&mut state, &request("F1", None)).to_string().contains("192.0.2.1"));
    add_policy(&mut state, "rp", "enrollment", "fido2_rp_id=https://Example.org:8443/login", "*");
    let without_user = Init { user: Default::default(), ..request("F1", None) };
    assert_eq!(refused(&mut state, &without_user), Refusal::MissingParameter("user"));
    assert_eq!(
        creation_options(&mut state, "F1")["rp"]["id"],
        "example.org",
        "a full URL is reduced to its domain"
    );
    let wrong = refused(&mut state, &request("F1", Some("{}".to_owned())));
    assert!(wrong.to_string().contains("expected the browser's response"), "{wrong}");
    let early = refused(&mut state, &request("F2", Some("{}".to_owned())));
    assert!(early.to_string().contains("no passkey registration"), "{early}");
}

#[test]
fn authenticator_models_can_be_restricted() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    let model = "07070707-0707-0707-0707-070707070707";
    let other = "fido2_allowed_authenticators=00000000-0000-0000-0000-000000000000";
    add_policy(&mut state, "a", "enrollment", other, "*");
    let options = creation_options(&mut state, "F1");
    let refused = state.run(&request("F1", Some(device.create(&options)))).unwrap_err();
    assert!(refused.to_string().contains(model), "{refused}");
    add_policy(&mut state, "b", "enrollment", &format!("fido2_allowed_authenticators={model}"), "corp");
    state.run(&request("F1", Some(device.create(&options)))).unwrap();
    assert!(log_in(&mut state, &mut device), "lists from several policies are merged");
    add_policy(&mut state, "c", "authorization", "fido2_allowed_authenticators=x", "*");
    assert!(state.run(&check_request("alice", "pin")).is_err(), "a disallowed model is not challenged");
}

/// Logs in without a user name or PIN.
pub(super) fn log_in_usernameless(
    state: &mut TestState,
    device: &mut Authenticator,
) -> (String, PasskeyVerdict) {
    let issued = state.run(&BeginPasskey::default()).unwrap();
    let options = serde_json::json!({ "rpId": issued.rp_id, "challenge": issued.challenge });
    let answer = SecretText::new(device.get(&options));
    let request = CheckPasskey { transaction_id: Some(issued.challenge), answer, ..CheckPasskey::default() };
    let first = state.run(&request).unwrap();
    let again = state.run(&request).unwrap();
    assert!(!again.verdict.accepted(), "a challenge is answered once");
    (state.last_audit().action_detail.to_string(), first)
}

#[test]
fn passkey_identifies_its_owner() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    register(&mut state, "F1", &mut device);
    let (reason, first) = log_in_usernameless(&mut state, &mut device);
    let user = first.user.unwrap();
    assert_eq!((user.login.as_str(), user.realm.as_str(), user.serial.as_str()), ("alice", "corp", "F1"));
    assert_eq!(reason, "the challenge was answered before");
    device.verifies_user = false;
    assert_eq!(log_in_usernameless(&mut state, &mut device).1.user, None, "user verification is required");
    device.verifies_user = true;
    assert_eq!(log_in_usernameless(&mut state, &mut Authenticator::new(2)).1.user, None);
}

#[test]
fn forged_and_expired_challenges_are_rejected() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    register(&mut state, "F1", &mut device);
    let issued = state.run(&BeginPasskey::default()).unwrap();
    let options = serde_json::json!({ "rpId": issued.rp_id, "challenge": issued.challenge });
    let answer = SecretText::new(device.get(&options));
    let mut foreign = issued.challenge.clone();
    foreign.replace_range(0..1, if foreign.starts_with('A') { "B" } else { "A" });
    for (transaction, reason) in [(foreign.as_str(), "found"), ("", "found"), ("ü", "found")] {
        let request = CheckPasskey {
            transaction_id: Some(transaction.to_owned()),
            answer: answer.clone(),
            ..CheckPasskey::default()
        };
        assert!(!state.run(&request).unwrap().verdict.accepted());
        assert!(state.last_audit().action_detail.contains(reason), "{:?}", state.last_audit());
    }
    state.now = state.now.plus_seconds(121);
    let request = CheckPasskey { transaction_id: Some(issued.challenge), answer, ..CheckPasskey::default() };
    assert!(!state.run(&request).unwrap().verdict.accepted());
    assert_eq!(&*state.last_audit().action_detail, "the challenge has expired");
}

#[test]
fn user_handle_is_required_only_without_a_username() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    register(&mut state, "F1", &mut device);
    for handle in [Some(base64url(b"another user")), Some(String::new()), None] {
        device.user_handle = handle;
        assert_eq!(log_in_usernameless(&mut state, &mut device).1.user, None, "{:?}", device.user_handle);
    }
    assert!(log_in(&mut state, &mut device));
}

#[test]
fn client_data_may_start_with_one_byte_order_mark() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    device.prefix = "\u{feff}";
    register(&mut state, "F1", &mut device);
    assert!(log_in(&mut state, &mut device));
    device.prefix = "\u{feff}\u{feff}";
    assert!(!log_in(&mut state, &mut device));
}

#[test]
fn registration_accepts_only_the_current_challenge_in_encoded_form() {
    let (mut state, mut device) = (state(), Authenticator::new(1));
    let [outdated, current] = [(); 2].map(|()| {
        let mut options = creation_options(&mut state, "F1");
        options["challenge"] = base64url(options["challenge"].as_str().unwrap().as_bytes()).into();
        request("F1", Some(device.create(&options)))
    });
    assert!(state.run(&outdated).unwrap_err().to_string().contains("different challenge"));
    state.run(&current).unwrap();
    assert!(log_in(&mut state, &mut device));
}
