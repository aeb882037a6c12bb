//! User input handling: spaces in login names and OTPs, and Unicode normalization.

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::tokens::find_by_otp::SerialByOtp;
use tessera_core::decision::facts::Question;

use crate::state::TestState;
use crate::tokens::{
    ALICE_SUCCESS, OTPS, SEED, alice_with_token, assert_login_result, check, check_request, enroll, init,
    resync_request, run, set_pin_policy, state_with_token,
};

fn with_spaces(otp: &str) -> String {
    format!("{} {}", &otp[..3], &otp[3..])
}

#[test]
fn spaces_in_and_around_an_otp_are_ignored() {
    for submitted in
        ["pin870 581", "pin870581 ", "pin 870581", "pin 870 581\n", "pin870\u{a0}581", "pin8 7 0 5 8 1"]
    {
        let mut state = alice_with_token();
        assert_login_result(&mut state, "alice", submitted, true, ALICE_SUCCESS);
        for again in [submitted, "pin870581", "pin870 581"] {
            assert_login_result(&mut state, "alice", again, false, "wrong otp value");
        }
    }
    let mut state = alice_with_token();
    state.set("PrependPin", "False");
    assert!(check(&mut state, "alice", " 870 581 pin"));
    assert!(!check(&mut state, "alice", "870581pin"));
}

#[test]
fn spaces_do_not_make_a_wrong_otp_valid() {
    for submitted in
        ["pin870 580", "pin87 058", "pin 87058", "pin870 5811", "p in870581", "pi n870581", "870 581"]
    {
        let mut state = alice_with_token();
        assert!(!check(&mut state, "alice", submitted), "{submitted}");
        assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (1, 0), "{submitted}");
    }
}

#[test]
fn spaces_in_a_pin_are_significant() {
    let mut state = state_with_token(&init("A", SEED, "my pin ", "alice"));
    for wrong in ["mypin 870581", "my pin870581", "my pin870 581"] {
        assert!(!check(&mut state, "alice", wrong), "{wrong}");
    }
    assert!(check(&mut state, "alice", "my pin 870 581"));
}

/// Only the directory knows whether spaces in a password matter, and trying several variants could lock the account.
#[test]
fn passwords_are_checked_verbatim() {
    let mut state = state_with_token(&init("A", SEED, "", "alice"));
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    assert!(!check(&mut state, "alice", "alice-password 870581"));
    let mut passwords = Vec::new();
    for question in &state.questions {
        if let Question::CheckPassword { password, .. } = question {
            passwords.push(password.expose());
        }
    }
    assert_eq!(passwords.first(), Some(&"alice-password "));
    assert!(!passwords.contains(&"alice-password"), "{passwords:?}");
    assert!(check(&mut state, "alice", "alice-password793 334"));
}

#[test]
fn challenge_responses_may_contain_spaces() {
    for input in ["870 581", " 870581", "870581 "] {
        let mut state = state_with_token(&init("A", SEED, "", "alice"));
        set_pin_policy(&mut state, "otppin=password, challenge_response=*");
        let challenge = run(&mut state, &check_request("alice", "alice-password")).challenge;
        let Some(ChallengeReply::One(token)) = challenge else { panic!("{challenge:?}") };
        let transaction_id = Some(token.transaction_id.to_string());
        let answer = Check { transaction_id, ..check_request("alice", input) };
        assert!(run(&mut state, &answer).accepted(), "{input}");
        assert!(!run(&mut state, &answer).accepted(), "{input} again");
    }
}

#[test]
fn administrators_may_enter_otps_with_spaces() {
    let mut state = alice_with_token();
    let search = SerialByOtp { otp: Some(with_spaces(OTPS[3]).as_str().into()), ..SerialByOtp::default() };
    assert_eq!(state.run(&search).unwrap().unwrap().serial, "A".into());
    let pair = resync_request("A", &with_spaces(OTPS[4]), &with_spaces(OTPS[5]));
    assert_eq!(state.run(&pair), Ok(true));
}

#[test]
fn spaces_around_a_login_name_are_ignored() {
    for user in ["alice ", " alice", "alice @corp", "alice@corp ", "corp\\alice "] {
        assert_login_result(&mut alice_with_token(), user, "pin870581", true, ALICE_SUCCESS);
    }
}

/// `ü` is U+00FC, or U+0075 and U+0308 (Unicode Standard Annex 15).
#[test]
fn logins_and_pins_match_in_any_unicode_normalization() {
    let texts = ["h\u{fc}h\u{fc}", "hu\u{308}hu\u{308}", "hu\u{308}h\u{fc}"];
    for reversible in [false, true] {
        for stored in &texts[..2] {
            for input in texts {
                let mut state = TestState::with_users();
                state.add_user("staff", stored, "u7");
                let mut request = init("A", SEED, stored, stored);
                request.encrypt_pin = reversible;
                enroll(&mut state, &request);
                assert!(!check(&mut state, input, "huhu870581"));
                assert!(check(&mut state, input, &format!("{input}870581")), "{stored:?} {input:?}");
            }
        }
    }
}

/// A database may contain two users whose names differ only in Unicode normalization. They must not be confused.
#[test]
fn name_shared_by_two_users_is_rejected() {
    let (one, two) = ("m\u{fc}ller", "mu\u{308}ller");
    for (other_id, accepted) in [("u8", false), ("u7", true)] {
        for typed in [one, two] {
            let mut state = TestState::with_users();
            state.add_user("staff", one, "u7");
            enroll(&mut state, &init("A", SEED, "pin", one));
            state.add_user("staff", two, other_id);
            let verdict = state.run(&check_request(typed, "pin870581")).map(|verdict| verdict.accepted());
            let row = state.last_audit();
            assert_eq!((verdict.unwrap_or(false), &*row.user), (accepted, one), "{typed:?}");
            assert_eq!(row.info.contains("several users"), !accepted, "{}", row.info);
            assert_eq!(state.usage("A").fail_count, 0);
        }
    }
}

/// Some RADIUS modules replace undecodable characters with U+FFFD. Such input cannot be used to guess a password, so it
/// does not count as a failure.
#[test]
fn garbled_password_does_not_count_as_a_failure() {
    let garbled = |otp: &str| format!("h\u{fffd}h\u{fffd}{otp}");
    let mut state = state_with_token(&init("A", SEED, "h\u{fc}h\u{fc}", "alice"));
    for _ in 0..3 {
        assert!(!check(&mut state, "alice", &garbled("870581")));
        let row = state.last_audit();
        assert!(row.info.contains("U+FFFD") && !row.success, "{}", row.info);
        assert_eq!(row.info.matches("U+FFFD").count(), 1);
        assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (0, 0));
    }
    assert!(check(&mut state, "alice", "h\u{fc}h\u{fc}870581"));
    // The resolver is not queried either, because it may count failed attempts.
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    assert!(!check(&mut state, "alice", &garbled("793334")));
    assert!(!state.questions.iter().any(|question| matches!(question, Question::CheckPassword { .. })));
    assert_eq!(state.usage("A").fail_count, 0);
    // If the PIN is ignored, so are encoding errors in it.
    set_pin_policy(&mut state, "otppin=ignore_pin");
    assert!(check(&mut state, "alice", &garbled("793334")));
    assert!(!check(&mut state, "alice", &garbled("000000")));
    assert_eq!(state.usage("A").fail_count, 1);
}

#[test]
fn non_utf8_request_is_noted_in_the_audit_log() {
    let mut state = alice_with_token();
    for (latin1, user) in [(true, "alice"), (true, "nobody"), (false, "alice")] {
        state.caller.latin1 = latin1;
        assert!(!check(&mut state, user, "wrong"));
        assert_eq!(state.last_audit().info.contains("read as Latin-1"), latin1);
    }
}

/// Each lookup may require a directory search, so the two lookups run concurrently.
#[test]
fn only_accented_names_need_a_second_lookup() {
    for (login, questions) in [("alice ", 1), ("nobody", 1), ("corp\\alice ", 1), ("m\u{fc}ller", 2)] {
        let mut state = TestState::with_users();
        assert!(!check(&mut state, login, "870 581"));
        let lookups =
            state.questions.iter().filter(|question| matches!(question, Question::UserByLogin { .. }));
        assert_eq!((lookups.count(), state.max_concurrent_questions), (questions, questions), "{login}");
    }
}
