//! Accepted and rejected logins with event-based tokens.

use std::sync::Arc;

use tessera_core::decide::login::validate::{Check, CheckSaml, CheckSerial, FixedResult};
use tessera_core::decision::Refusal;
use tessera_core::decision::facts::Question;
use tessera_core::record::{IndexKey, InfoValue, Key};
use tessera_core::state::txn::Dependency;
use tessera_core::time::UnixMillis;
use tessera_core::token::init::Init;
use tessera_core::user::{Owner, Serial, UserId};

use crate::state::TestState;
use crate::tokens::{
    ALICE_SUCCESS, OTPS, RFC_OTPS, RFC_SEED, SEED, alice_with_token, assert_login_result, check,
    check_request, check_serial, enroll, init, run, set_info, set_pin_policy, state_with_token,
};

fn text(value: &str) -> InfoValue {
    InfoValue::Text(value.into())
}

#[test]
fn pin_and_otp_are_accepted_once() {
    let mut state = alice_with_token();
    assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
    let row = state.last_audit().clone();
    assert_eq!((&*row.serial, &*row.token_type, &*row.user, &*row.realm), ("A", "HMAC", "alice", "corp"));
    assert_eq!((&*row.action, &*row.client, &*row.server), ("validate/check", "192.0.2.7", "node1"));
    assert_eq!(state.usage("A").next_counter, 1);
    assert_login_result(&mut state, "alice", "pin870581", false, "wrong otp value");
    assert_login_result(&mut state, "alice", "pin793334", true, ALICE_SUCCESS);
}

#[test]
fn anything_but_pin_and_otp_is_refused() {
    for (submitted, detail) in [
        ("pin870580", "wrong otp value"),
        ("pin87058", "wrong otp pin -1"),
        ("pin8705811", "wrong otp pin -1"),
        ("pin", "wrong otp pin -1"),
        ("", "wrong otp pin -1"),
        ("870581", "wrong otp pin -1"),
        ("Pin870581", "wrong otp pin -1"),
        ("pin-870581", "wrong otp pin -1"),
        ("pinn870581", "wrong otp pin -1"),
        ("870581pin", "wrong otp pin -1"),
        ("pin８70581", "wrong otp value"),
        ("pin\0\0\0\0\0\0", "wrong otp value"),
    ] {
        let mut state = alice_with_token();
        assert_login_result(&mut state, "alice", submitted, false, detail);
        assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (1, 0), "{submitted}");
        assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
    }
}

#[test]
fn counter_window_is_enforced() {
    for (otp, accepted) in [(OTPS[9], true), (OTPS[10], false)] {
        let mut state = alice_with_token();
        assert_eq!(check(&mut state, "alice", &format!("pin{otp}")), accepted, "{otp}");
    }
    let mut state = alice_with_token();
    assert!(check(&mut state, "alice", &format!("pin{}", OTPS[4])));
    for skipped in &OTPS[..5] {
        assert!(!check(&mut state, "alice", &format!("pin{skipped}")), "{skipped} is below the counter");
    }
}

#[test]
fn empty_pin_matches_only_if_no_pin_is_set() {
    for (pin, encrypt_pin) in [(Some("".into()), false), (Some("".into()), true), (None, false)] {
        let mut state = state_with_token(&Init { pin, encrypt_pin, ..init("A", SEED, "", "alice") });
        assert!(!check(&mut state, "alice", "x870581"));
        assert!(check(&mut state, "alice", "870581"));
    }
}

#[test]
fn reversibly_stored_pin_is_checked() {
    let mut state = state_with_token(&Init { encrypt_pin: true, ..init("A", SEED, "pïn", "alice") });
    assert!(!check(&mut state, "alice", "pin870581"));
    assert!(check(&mut state, "alice", "pïn870581"));
}

#[test]
fn pin_may_follow_the_otp() {
    let mut state = alice_with_token();
    state.set("PrependPin", "False");
    assert!(!check(&mut state, "alice", "pin870581"));
    let verdict = run(&mut state, &Check { auth_info: true, ..check_request("alice", "870581pin") });
    let lengths = vec![("otp_length".to_owned(), 6), ("pin_length".to_owned(), 3)];
    assert_eq!((verdict.accepted(), verdict.auth_info), (true, Some(lengths)));
}

#[test]
fn lengths_are_reported_only_on_success_and_if_requested() {
    let mut state = alice_with_token();
    let ask = |submitted: &str| Check { auth_info: true, ..check_request("alice", submitted) };
    let lengths = vec![("pin_length".to_owned(), 3), ("otp_length".to_owned(), 6)];
    assert_eq!(run(&mut state, &ask("pin870581")).auth_info, Some(lengths));
    assert_eq!(run(&mut state, &ask("pin870581")).auth_info, None);
    assert_eq!(run(&mut state, &check_request("alice", "pin793334")).auth_info, None);
}

#[test]
fn user_must_exist_in_the_realm() {
    for user in ["mallory", "mallory@lab", "mallory@nowhere", "carol", "Alice"] {
        let mut state = alice_with_token();
        assert_login_result(&mut state, user, "pin870581", false, "User not found");
        state.set("PassOnUserNotFound", "true");
        assert_login_result(&mut state, user, "anything", true, "authenticated by PassOnUserNotFound");
    }
    let mut state = alice_with_token();
    state.set("PassOnUserNotFound", "true");
    assert_login_result(&mut state, "alice", "pin000000", false, "wrong otp value");
    assert_login_result(&mut state, "alice@corp", "pin870581", true, ALICE_SUCCESS);
}

/// A user who appears to be unknown or tokenless may in fact have a token in the unavailable resolver.
#[test]
fn resolver_outage_does_not_trigger_pass_through_settings() {
    for setting in ["PassOnUserNotFound", "PassOnUserNoToken"] {
        let mut state = alice_with_token();
        state.set(setting, "True");
        state.add_realm("both", &["staff", "other"]);
        state.unavailable_resolvers.insert(TestState::spec("other"));
        let text = |state: &mut TestState, user: &str| {
            assert!(!check(state, user, "anything"), "{user}");
            state.last_audit().action_detail.to_string()
        };
        for user in ["mallory@both", "bob@both"] {
            assert!(text(&mut state, user).ends_with("no answer from the user store"), "{setting} {user}");
        }
    }
}

#[test]
fn tokenless_user_is_rejected_by_default() {
    let mut state = alice_with_token();
    assert_login_result(&mut state, "bob", "x", false, "User has no tokens assigned");
    state.set("PassOnUserNoToken", "True");
    assert_login_result(&mut state, "bob", "x", true, "authenticated by PassOnUserNoToken");
    assert_login_result(&mut state, "alice", "x", false, "wrong otp pin -1");
}

/// Naming a nonexistent token must not trigger `PassOnUserNoToken` for a user who does have a token.
#[test]
fn token_filters_do_not_make_a_user_tokenless() {
    let mut state = alice_with_token();
    state.set("PassOnUserNoToken", "True");
    let requests = [
        Check { serial: Some("none".to_owned()), ..check_request("alice", "x") },
        Check { token_type: Some("totp".to_owned()), ..check_request("alice", "x") },
        Check { token_type: Some("nonsense".to_owned()), ..check_request("alice", "x") },
        Check { serial: Some("none".to_owned()), ..check_request("", "x") },
    ];
    for request in requests {
        assert!(!run(&mut state, &request).accepted(), "{request:?}");
        assert_eq!(&*state.last_audit().action_detail, "no token found!");
    }
}

#[test]
fn missing_password_is_treated_as_wrong() {
    let mut state = alice_with_token();
    let request = Check { pass: None, ..check_request("alice", "") };
    assert!(!run(&mut state, &request).accepted());
    assert_eq!(&*state.last_audit().info, "application linotp; Missing parameter: 'pass'");
    assert_eq!(state.usage("A").fail_count, 0);
}

#[test]
fn request_without_user_or_serial_is_rejected() {
    let mut state = alice_with_token();
    assert_login_result(&mut state, "", "pin870581", false, "no token found!");
}

#[test]
fn failure_counts_only_against_tokens_whose_pin_matches() {
    let mut state = TestState::with_users();
    for (serial, seed, pin) in [("A", SEED, "a"), ("B", RFC_SEED, "b"), ("C", "00", "b")] {
        enroll(&mut state, &init(serial, seed, pin, "alice"));
    }
    let counts = |state: &TestState| ["A", "B", "C"].map(|serial| state.usage(serial).fail_count);
    assert_login_result(&mut state, "alice", "b123456", false, "wrong otp value");
    assert_eq!(counts(&state), [0, 1, 1]);
    assert_eq!(&*state.last_audit().serial, "B C");
    assert_login_result(&mut state, "alice", "x123456", false, "wrong otp pin -1");
    assert_eq!(counts(&state), [1, 2, 2]);
    assert_login_result(&mut state, "alice", "b755224", true, ALICE_SUCCESS);
    assert_eq!(counts(&state), [0, 0, 0], "a success resets all checked tokens");
    assert_eq!(&*state.last_audit().serial, "B");
}

/// An empty attribute, as in a passwd file, stays an empty string, because portals copy it unchanged.
#[test]
fn saml_attributes_are_returned_unchanged() {
    let mut state = alice_with_token();
    state.set("allowSamlAttributes", "True");
    let alice = state.directory.iter_mut().find(|user| user.entry.login == "alice").unwrap();
    let attributes = &mut Arc::make_mut(&mut alice.entry).attributes;
    attributes.extend([("email", ""), ("surname", "Smith")].map(|(name, text)| (name.into(), text.into())));
    let actual = state.run(&CheckSaml(check_request("alice", "pin870581"))).unwrap();
    let actual: Vec<_> = actual.attributes.iter().map(|(name, text)| (*name, text.as_deref())).collect();
    let expected = [
        ("email", Some("")),
        ("givenname", None),
        ("mobile", None),
        ("phone", None),
        ("surname", Some("Smith")),
        ("username", Some("alice")),
    ];
    assert_eq!(actual, expected);
}

#[test]
fn long_lists_are_truncated_in_the_audit_row() {
    let mut state = TestState::with_users();
    for number in 0..9 {
        enroll(&mut state, &init(&format!("SERIAL-{number}"), SEED, "a", "alice"));
    }
    assert_login_result(&mut state, "alice", "x123456", false, "wrong otp pin -1");
    assert_eq!(&*state.last_audit().serial, "SERIAL-0 SERIAL-1 SERIAL-2 SE");
    assert_eq!(&*state.last_audit().token_type, "HMAC");
}

#[test]
fn locked_token_rejects_logins_and_still_counts_failures() {
    let mut state = alice_with_token();
    for _ in 0..10 {
        assert_login_result(&mut state, "alice", "pin000000", false, "wrong otp value");
    }
    assert_login_result(&mut state, "alice", "pin870581", false, "Failcounter exceeded");
    assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (11, 0));
    state.change_usage("A", |usage| usage.fail_count = 9);
    assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
    state.change_usage("A", |usage| usage.fail_count = u32::MAX);
    assert_login_result(&mut state, "alice", "pin793334", false, "Failcounter exceeded");
    assert_eq!(state.usage("A").fail_count, u32::MAX);
}

#[test]
fn unusable_tokens_are_skipped() {
    let assert_skipped = |change: &dyn Fn(&mut TestState), detail: &str, failures: u32| {
        let mut state = alice_with_token();
        state.change_usage("A", |usage| (usage.count_auth, usage.count_auth_success) = (Some(1), Some(1)));
        change(&mut state);
        assert_login_result(&mut state, "alice", "pin870581", false, detail);
        assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (failures, 0), "{detail}");
    };
    assert_skipped(&|state| state.change_token("A", |token| token.active = false), "Token inactive", 0);
    assert_skipped(&|state| state.change_token("A", |token| token.seed = None), "no token found!", 0);
    for (key, value, detail, failures) in [
        ("validity_period_start", text("21/11/26 20:31"), "Authentication validity period mismatch!", 1),
        ("validity_period_end", text("21/11/26 20:29"), "Authentication validity period exceeded", 1),
        ("count_auth_max", InfoValue::Integer(1), "Authentication counter exceeded", 1),
        ("count_auth_success_max", text("1"), "Authentication sucess counter exceeded", 1),
        ("scope", InfoValue::Json(r#"{"path":["userservice"]}"#.into()), "no token found!", 0),
        ("validity_period_end", text("soon"), "no token found!", 0),
        ("count_auth_max", text("many"), "no token found!", 0),
    ] {
        assert_skipped(&|state| set_info(state, "A", key, value.clone()), detail, failures);
    }
}

#[test]
fn token_works_until_a_limit_is_reached() {
    let mut state = alice_with_token();
    for (key, value) in [
        ("validity_period_start", text("21/11/26 20:30")),
        ("validity_period_end", text("21/11/26 20:30")),
        ("count_auth_max", InfoValue::Integer(2)),
        ("count_auth_success_max", text("2")),
        ("scope", InfoValue::Json(r#"{"path":["validate"]}"#.into())),
    ] {
        set_info(&mut state, "A", key, value);
    }
    assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
    let usage = state.usage("A");
    assert_eq!((usage.count_auth, usage.count_auth_success), (Some(1), Some(1)));
    assert_login_result(&mut state, "alice", "pin793334", true, ALICE_SUCCESS);
    assert_login_result(&mut state, "alice", "pin088491", false, "Authentication counter exceeded");
}

#[test]
fn empty_and_zero_limits_mean_unlimited() {
    let mut state = alice_with_token();
    for key in ["count_auth_max", "count_auth_success_max", "validity_period_start", "validity_period_end"] {
        set_info(&mut state, "A", key, text(""));
    }
    assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
    set_info(&mut state, "A", "count_auth_max", InfoValue::Integer(0));
    assert_login_result(&mut state, "alice", "pin793334", true, ALICE_SUCCESS);
    let usage = state.usage("A");
    assert_eq!(
        (usage.count_auth, usage.count_auth_success),
        (None, None),
        "nothing is counted without a limit"
    );
}

/// As in LinOTP, a wrong OTP with a correct PIN is counted whether or not a limit is set.
#[test]
fn wrong_answers_are_counted() {
    let mut state = alice_with_token();
    assert_login_result(&mut state, "alice", "pin000000", false, "wrong otp value");
    assert_eq!(state.usage("A").count_auth, Some(1));
    assert_login_result(&mut state, "alice", "x000000", false, "wrong otp pin -1");
    assert_eq!(state.usage("A").count_auth, Some(1));
    set_info(&mut state, "A", "count_auth_max", InfoValue::Integer(9));
    assert_login_result(&mut state, "alice", "x000000", false, "wrong otp pin -1");
    assert_eq!(state.usage("A").count_auth, Some(2));
}

/// A serial or wildcard can only select the user's own tokens.
#[test]
fn a_serial_picks_one_of_the_users_own_tokens() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("B", RFC_SEED, "pin", "bob"));
    let request_for = |user: &str, serial: &str| Check {
        serial: Some(serial.to_owned()),
        ..check_request(user, "pin870581")
    };
    for (user, serial) in [("carol@lab", "A"), ("bob", "A"), ("bob", "*"), ("alice", "*"), ("alice", "B")] {
        assert!(!run(&mut state, &request_for(user, serial)).accepted(), "{user} {serial}");
        assert_eq!((state.usage("A").fail_count, state.usage("B").fail_count), (0, 0));
    }
    assert!(run(&mut state, &request_for("alice", "A")).accepted());
}

#[test]
fn token_in_another_realm_is_ignored() {
    let mut state = alice_with_token();
    state.change_token("A", |token| token.realms = vec!["lab".into()]);
    assert_login_result(&mut state, "alice", "pin870581", false, "User has no tokens assigned");
    state.change_token("A", |token| token.realms = Vec::new());
    assert_login_result(&mut state, "alice", "pin870581", true, ALICE_SUCCESS);
}

/// The OTP is consumed on every token it matches, and nothing else changes.
#[test]
fn otp_matching_several_tokens_is_rejected_and_consumed() {
    let mut state = TestState::with_users();
    for serial in ["A", "B"] {
        enroll(&mut state, &init(serial, SEED, "pin", "alice"));
    }
    enroll(&mut state, &init("C", RFC_SEED, "pin", "alice"));
    state.change_usage("A", |usage| usage.fail_count = 3);
    assert_login_result(&mut state, "alice", "pin793334", false, "Multiple valid tokens found!");
    assert_eq!(&*state.last_audit().serial, "A B");
    let usage = ["A", "B", "C"].map(|serial| state.usage(serial));
    assert_eq!(usage.each_ref().map(|usage| usage.next_counter), [2, 2, 0]);
    assert_eq!(usage.each_ref().map(|usage| usage.fail_count), [3, 0, 0]);
    assert_login_result(&mut state, "alice", "pin793334", false, "wrong otp value");
}

#[test]
fn type_parameter_filters_tokens() {
    let mut state = alice_with_token();
    for (requested, accepted) in [("totp", false), ("HMAC", true)] {
        let request = Check { token_type: Some(requested.to_owned()), ..check_request("alice", "pin870581") };
        assert_eq!(run(&mut state, &request).accepted(), accepted, "{requested}");
    }
}

#[test]
fn corrupt_token_does_not_block_other_tokens() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("B", RFC_SEED, "pin", "alice"));
    let foreign = state.token("B").seed.clone();
    state.change_token("A", |token| token.seed = foreign);
    assert_login_result(&mut state, "alice", "pin755224", true, ALICE_SUCCESS);
    let info = state.last_audit().info.clone();
    assert_eq!(
        &*info,
        "application linotp; token A: secret is corrupt or was not encrypted with cluster key 1"
    );
}

#[test]
fn unreachable_resolver_is_noted() {
    let mut state = alice_with_token();
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    let spec = TestState::spec("staff");
    assert_login_result(
        &mut state,
        "alice",
        "pin870581",
        false,
        &format!("Failed to connect to:{spec}, no answer from the user store"),
    );
}

#[test]
fn check_by_serial_needs_no_user() {
    let mut state = alice_with_token();
    assert_eq!(check_serial(&mut state, "A", "pin870580"), Ok(false));
    assert_eq!(check_serial(&mut state, "A", "pin870581"), Ok(true));
    assert_eq!(&*state.last_audit().action_detail, "serial 'A' successfully authenticated.");
    assert_eq!(check_serial(&mut state, "A", "pin870581"), Ok(false));
    assert_eq!(check_serial(&mut state, "a", "pin793334"), Ok(false), "serials are case-sensitive");
    assert_eq!(check_serial(&mut state, "none", "pin793334"), Ok(false));
    assert_eq!(&*state.last_audit().action_detail, "no token found!");
}

#[test]
fn serial_can_be_looked_up_from_the_user() {
    let mut state = alice_with_token();
    let by_user = |user: &str, submitted: &str| CheckSerial(check_request(user, submitted));
    assert!(state.run(&by_user("alice", "pin870581")).unwrap().accepted());
    assert!(!state.run(&by_user("bob", "pin793334")).unwrap().accepted(), "no token");
    assert!(!state.run(&by_user("mallory", "x")).unwrap().accepted());
    assert_eq!(state.run(&by_user("", "x")), Err(Refusal::NoSelection));
    enroll(&mut state, &init("B", RFC_SEED, "pin", "alice"));
    assert!(!state.run(&by_user("alice", "pin793334")).unwrap().accepted(), "two tokens");
    assert_eq!(state.usage("A").next_counter, 1);
}

#[test]
fn check_by_serial_rejects_a_user_who_cannot_be_resolved() {
    let mut state = alice_with_token();
    let named =
        |user| CheckSerial(Check { serial: Some("A".to_owned()), ..check_request(user, "pin870581") });
    assert!(!state.run(&named("mallory")).unwrap().accepted());
    state.unavailable_resolvers.insert(TestState::spec("staff"));
    assert!(!state.run(&named("bob")).unwrap().accepted());
    state.unavailable_resolvers.clear();
    assert!(state.run(&named("alice")).unwrap().accepted());
}

#[test]
fn check_by_serial_needs_a_password() {
    let mut state = alice_with_token();
    for serial in ["A", "none"] {
        let request = CheckSerial(Check { serial: Some(serial.to_owned()), ..Check::default() });
        assert_eq!(state.run(&request), Err(Refusal::MissingParameter("pass")), "{serial}");
    }
}

/// A single request must not be checked against tokens that belong to different users.
#[test]
fn serial_wildcard_may_only_match_one_owners_tokens() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("A2", RFC_SEED, "pin", "alice"));
    assert_eq!(check_serial(&mut state, "A*", "pin755224"), Ok(true));
    assert_eq!(&*state.last_audit().serial, "A2");
    assert_eq!(check_serial(&mut state, "*", "pin870581"), Ok(true));
    enroll(&mut state, &init("A3", "00", "pin", "bob"));
    for pattern in ["A*", "*"] {
        assert_eq!(check_serial(&mut state, pattern, "pin793334"), Ok(false), "{pattern}");
    }
    assert_eq!(state.usage("A").fail_count, 0, "none of them was checked");
    assert_eq!(check_serial(&mut state, "*2", "pin287082"), Ok(true));
    assert_eq!(check_serial(&mut state, "X*", "pin287082"), Ok(false));
}

#[test]
fn wildcard_does_not_match_several_unassigned_tokens() {
    let mut state = state_with_token(&init("N1", SEED, "pin", ""));
    assert_eq!(check_serial(&mut state, "N*", "pin870581"), Ok(true));
    enroll(&mut state, &init("N2", RFC_SEED, "pin", ""));
    assert_eq!(check_serial(&mut state, "N*", "pin793334"), Ok(false));
}

#[test]
fn resolver_password_can_replace_the_pin() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("B", RFC_SEED, "pin", "alice"));
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    assert_login_result(&mut state, "alice", "pin870581", false, "wrong user password -1");
    assert_login_result(&mut state, "alice", "alice-password000000", false, "wrong user password -1");
    assert_eq!(state.usage("A").fail_count, 2, "the failure counts against every token in this mode");
    assert_eq!(state.usage("A").next_counter, 0, "a wrong password does not consume the OTP");
    state.questions.clear();
    assert_login_result(&mut state, "alice", "alice-password000000", false, "wrong user password -1");
    let checked_password = |state: &TestState| {
        state.questions.iter().filter(|question| matches!(question, Question::CheckPassword { .. })).count()
    };
    assert_eq!(
        checked_password(&state),
        1,
        "the full input is checked once, as a possible challenge trigger"
    );
    assert_login_result(&mut state, "alice", "alice-password870581", true, ALICE_SUCCESS);
    assert_eq!(checked_password(&state), 2);
    assert_eq!(state.usage("A").fail_count, 0);
}

#[test]
fn a_policy_can_ignore_the_pin() {
    let mut state = alice_with_token();
    set_pin_policy(&mut state, "otppin=ignore_pin");
    assert_login_result(&mut state, "alice", "anything000000", false, "wrong otp value");
    assert_login_result(&mut state, "alice", "anything870581", true, ALICE_SUCCESS);
    assert_login_result(&mut state, "alice", "793334", true, ALICE_SUCCESS);
}

#[test]
fn last_use_is_recorded_unless_turned_off() {
    let at = |seconds| Some(UnixMillis::from_seconds(seconds));
    let times = |state: &TestState| (state.usage("A").last_match_at, state.usage("A").last_success_at);
    let mut state = alice_with_token();
    state.set("token.last_access", "false");
    assert!(check(&mut state, "alice", "pin870581"));
    assert_eq!(times(&state), (None, None));
    state.delete(Key::Setting("token.last_access".into()));
    set_info(&mut state, "A", "last_access", text("an older program wrote this"));
    assert!(!check(&mut state, "alice", "pin000000"));
    assert_eq!(times(&state), (at(1_795_293_000), None));
    assert!(!state.token("A").info.contains_key("last_access"));
    state.set("token.last_access", "%Y-%m-%d");
    assert!(check(&mut state, "alice", "pin793334"));
    assert_eq!(times(&state), (at(1_795_219_200), at(1_795_219_200)));
}

/// Each additional record that a login reads would be another source of transaction conflicts and retries.
#[test]
fn login_from_a_familiar_network_has_exactly_four_dependencies() {
    let mut state = alice_with_token();
    assert!(check(&mut state, "alice", &format!("pin{}", OTPS[0])));
    let decision = state.decide(&check_request("alice", &format!("pin{}", OTPS[1])));
    let dependencies: Vec<Dependency> =
        decision.txn.expects.into_iter().map(|expected| expected.dependency).collect();
    let serial = Serial::from("A");
    let owner = Owner { resolver: TestState::spec("staff"), user_id: UserId::from("u1") };
    assert_eq!(
        dependencies,
        [
            Dependency::Record(Key::Token(serial.clone())),
            Dependency::Record(Key::Usage(serial.clone())),
            Dependency::Index(IndexKey::Configuration),
            Dependency::Index(IndexKey::TokensOfOwner(owner)),
        ]
    );
    let written: Vec<Key> = decision.txn.writes.into_iter().map(|(key, _)| key).collect();
    assert_eq!(written, [Key::Usage(serial)]);
}

#[test]
fn otp_of_one_token_is_invalid_for_another() {
    let mut state = alice_with_token();
    enroll(&mut state, &init("B", RFC_SEED, "pin", "bob"));
    for otp in RFC_OTPS {
        assert!(!check(&mut state, "alice", &format!("pin{otp}")));
    }
    assert!(check(&mut state, "bob", "pin755224"));
}

#[test]
fn ok_and_fail_endpoints_return_fixed_results() {
    let mut state = TestState::new();
    for answer in [true, false] {
        assert_eq!(state.run(&FixedResult(answer)).unwrap(), answer);
        assert_eq!(state.last_audit().success, answer);
    }
}
