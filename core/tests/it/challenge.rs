//! Challenge-response for token types that also work in one step. The resolver password replaces the PIN.

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::transaction::{
    ChallengeStatus, CheckStatus, CheckTransaction, TransactionVerdict,
};
use tessera_core::decide::login::validate::Check;
use tessera_core::decision::Refusal;
use tessera_core::secret::SecretText;
use tessera_core::token::init::Init;

use crate::state::TestState;
use crate::tokens::{
    OTPS, RFC_OTPS, RFC_SEED, SEED, add_policy, answer_request, check, check_request, enroll, init, run,
    set_pin_policy, some_string, state_with_token, status_request, transaction_request,
};

const PASSWORD: &str = "alice-password";

/// Alice owns token `A` and optionally `B`, and her password triggers a challenge.
fn state(both: bool) -> TestState {
    let mut state = state_with_token(&init("A", SEED, "", "alice"));
    if both {
        enroll(&mut state, &init("B", RFC_SEED, "", "alice"));
    }
    set_pin_policy(&mut state, "otppin=password, challenge_response=*");
    state
}

fn trigger_challenge(state: &mut TestState) -> ChallengeReply {
    let verdict = run(state, &check_request("alice", PASSWORD));
    assert!(!verdict.accepted());
    assert_eq!(&*state.last_audit().action_detail, "challenge created");
    verdict.challenge.expect("a challenge")
}

fn single_transaction_id(reply: ChallengeReply) -> String {
    match reply {
        ChallengeReply::One(token) => token.transaction_id.as_str().to_owned(),
        several @ ChallengeReply::Several { .. } => panic!("{several:?}"),
    }
}

fn check_t(state: &mut TestState, transaction: &str, otp: &str) -> TransactionVerdict {
    state.run(&transaction_request(transaction, otp)).unwrap()
}

/// Returns `(accepted, serial, fail counter)`.
fn summary(verdict: &TransactionVerdict) -> Option<(bool, &str, u32)> {
    match verdict {
        TransactionVerdict::Unknown(_) | TransactionVerdict::OtherType(_) => None,
        TransactionVerdict::Checked { verdict, token, fail_count } => {
            Some((verdict.accepted(), token.0.as_str(), *fail_count))
        }
    }
}

fn status(state: &mut TestState, transaction: &str) -> Vec<ChallengeStatus> {
    let request = CheckStatus { user: UserParams::login("alice"), ..status_request(transaction, PASSWORD) };
    state.run(&request).unwrap().challenges
}

#[test]
fn password_triggers_a_challenge_answered_by_otp() {
    let mut state = state(false);
    let reply = trigger_challenge(&mut state);
    let ChallengeReply::One(token) = &reply else { panic!("{reply:?}") };
    assert_eq!(token.message, "Please enter your otp value: ");
    assert_eq!((token.serial.as_str(), token.token_type), ("A", "HMAC"));
    assert_eq!(state.usage("A").fail_count, 0);
    let transaction = single_transaction_id(reply);
    assert!(!run(&mut state, &answer_request("alice", "000000", &transaction)).accepted());
    assert!(
        !run(&mut state, &answer_request("alice", &format!("{PASSWORD}{}", OTPS[0]), &transaction))
            .accepted(),
        "the bare OTP"
    );
    assert!(run(&mut state, &answer_request("alice", OTPS[0], &transaction)).accepted());
    assert!(!run(&mut state, &answer_request("alice", OTPS[1], &transaction)).accepted(), "closed");
    assert_eq!(state.usage("A").next_counter, 1);
}

#[test]
fn password_and_otp_together_still_log_in() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    assert!(check(&mut state, "alice", &format!("{PASSWORD}{}", OTPS[0])));
    assert!(!check(&mut state, "alice", &format!("{PASSWORD}{}", OTPS[0])));
    assert!(
        run(&mut state, &answer_request("alice", OTPS[1], &transaction)).accepted(),
        "the challenge is still open"
    );
}

#[test]
fn prompt_comes_from_the_configuration() {
    let mut state = state(false);
    state.set("HMAC_CHALLENGE_PROMPT", "Your OTP, please");
    let ChallengeReply::One(token) = trigger_challenge(&mut state) else { panic!("several") };
    assert_eq!(token.message, "Your OTP, please");
}

#[test]
fn wrong_password_triggers_nothing() {
    let mut state = state(false);
    for wrong in ["alice-passwort", "", "pin"] {
        let verdict = run(&mut state, &check_request("alice", wrong));
        assert_eq!((verdict.accepted(), verdict.challenge), (false, None), "{wrong}");
    }
    assert_eq!(state.usage("A").fail_count, 3);
}

/// The root transaction ID is three characters shorter than a full ID, to leave room for a suffix such as `.01`.
#[test]
fn several_tokens_share_a_root_transaction() {
    let mut state = state(true);
    let ChallengeReply::Several { transaction_id, challenges } = trigger_challenge(&mut state) else {
        panic!("one")
    };
    let root = transaction_id.as_str();
    assert_eq!(root.len(), 14);
    let ids: Vec<&str> = challenges.iter().map(|token| token.transaction_id.as_str()).collect();
    assert_eq!(ids, [format!("{root}.01"), format!("{root}.02")]);
    assert_eq!(challenges[1].serial.as_str(), "B");
    // A sub-transaction ID resolves to the root transaction, so answering with either token closes both challenges.
    assert!(run(&mut state, &answer_request("alice", RFC_OTPS[0], ids[0])).accepted());
    assert_eq!((state.usage("A").next_counter, state.usage("B").next_counter), (0, 1));
    let views: Vec<(String, bool, bool)> = status(&mut state, root)
        .iter()
        .map(|views| (views.serial.as_str().to_owned(), views.open, views.valid))
        .collect();
    assert_eq!(views, [("B".to_owned(), false, true), ("A".to_owned(), false, false)]);
    assert!(!run(&mut state, &answer_request("alice", OTPS[0], root)).accepted());
}

/// LinOTP also counts a failure for the tokens it tries before the right one; we do not.
#[test]
fn tokens_of_a_transaction_are_checked_together() {
    let mut state = state(true);
    let ChallengeReply::Several { transaction_id, .. } = trigger_challenge(&mut state) else { panic!("one") };
    let root = transaction_id.as_str().to_owned();
    assert_eq!(summary(&check_t(&mut state, &root, "000000")), Some((false, "A", 1)));
    assert_eq!(state.usage("B").fail_count, 1);
    assert_eq!(summary(&check_t(&mut state, &root, OTPS[0])), Some((true, "A", 0)));
    assert_eq!(state.usage("B").fail_count, 0);
    assert_eq!(summary(&check_t(&mut state, &root, OTPS[1])), Some((false, "A", 1)), "closed");
    assert_eq!(check_t(&mut state, "12345678901234", OTPS[1]), TransactionVerdict::Unknown(None));
    let no_pass = CheckTransaction(Check { transaction_id: Some(root), ..Check::default() });
    assert_eq!(state.run(&no_pass), Err(Refusal::MissingParameter("pass")));
}

#[test]
fn type_filter_excludes_other_challenges() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    let request = CheckTransaction(Check {
        token_type: some_string("ocra2"),
        ..transaction_request(&transaction, OTPS[0]).0
    });
    assert_eq!(state.run(&request), Ok(TransactionVerdict::OtherType(None)));
    assert_eq!(state.usage("A").fail_count, 0);
    let matching = CheckTransaction(Check { token_type: Some("HMAC".to_owned()), ..request.0 });
    assert_eq!(summary(&state.run(&matching).unwrap()), Some((true, "A", 0)));
}

/// A one-step login ignores a transaction ID that has no challenge for the token. If the transaction does have one, the
/// OTP must be sent without the PIN.
#[test]
fn unrelated_transaction_id_is_ignored() {
    let mut state = state(false);
    enroll(&mut state, &init("A", SEED, "pin", "alice"));
    set_pin_policy(&mut state, "otppin=token_pin");
    add_policy(&mut state, "prompt", "authentication", "challenge_response=*", "*");
    let transaction =
        single_transaction_id(run(&mut state, &check_request("alice", "pin")).challenge.unwrap());
    add_policy(&mut state, "prompt", "authentication", "challenge_response=sms", "*");
    let stale = "98765432101234567";
    assert!(run(&mut state, &answer_request("alice", &format!("pin{}", OTPS[0]), stale)).accepted());
    assert!(!run(&mut state, &answer_request("alice", OTPS[1], stale)).accepted());
    assert!(!run(&mut state, &answer_request("alice", &format!("pin{}", OTPS[2]), &transaction)).accepted());
    assert!(run(&mut state, &answer_request("alice", OTPS[3], &transaction)).accepted());
}

/// Only a full-length ID identifies a single challenge. IDs of any other length are treated as root transaction IDs.
#[test]
fn truncated_transaction_ids_do_not_match() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    for other in [&transaction[..16], &format!("{transaction}.01"), "*", ""] {
        assert!(!run(&mut state, &answer_request("alice", OTPS[0], other)).accepted(), "{other}");
    }
    assert!(run(&mut state, &answer_request("alice", OTPS[0], &transaction)).accepted());
}

#[test]
fn id_length_is_configurable() {
    for (length, expected) in [("11", 17), ("12", 12), ("17", 17), ("18", 17)] {
        let mut state = state(false);
        state.set("TransactionIdLength", length);
        let verdict = state.run(&check_request("alice", PASSWORD)).unwrap();
        assert_eq!(single_transaction_id(verdict.challenge.unwrap()).len(), expected, "{length}");
    }
}

/// Unlike LinOTP, Tessera does not count wrong answers to closed challenges.
#[test]
fn status_tracks_challenge_progress() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    let progress = |state: &mut TestState| {
        let challenge_status = status(state, &transaction);
        assert_eq!(challenge_status.len(), 1);
        (
            challenge_status[0].received_count,
            challenge_status[0].received,
            challenge_status[0].valid,
            challenge_status[0].open,
        )
    };
    assert_eq!(progress(&mut state), (0, false, false, true));
    assert!(!run(&mut state, &answer_request("alice", "000000", &transaction)).accepted());
    assert_eq!(progress(&mut state), (1, true, false, true));
    assert!(run(&mut state, &answer_request("alice", OTPS[0], &transaction)).accepted());
    assert_eq!(progress(&mut state), (2, true, true, false));
    assert!(!run(&mut state, &answer_request("alice", "000000", &transaction)).accepted());
    assert_eq!(progress(&mut state), (2, true, true, false));
    state.now = state.now.plus_seconds(121);
    assert_eq!(status(&mut state, &transaction), []);
}

#[test]
fn status_finds_a_token_owned_through_a_mirrored_resolver() {
    let mut state = state(false);
    state.add_realm("corp", &["staff", "mirror"]);
    state.add_user("mirror", "alice", "u1");
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    assert_eq!(status(&mut state, &transaction).len(), 1);
}

#[test]
fn status_requires_the_pin() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    let request = |user: &str, pass: &str, serial: Option<&str>| CheckStatus {
        user: UserParams::login(user),
        serial: serial.map(str::to_owned),
        ..status_request(&transaction, pass)
    };
    let table = [
        ("alice", PASSWORD, None, 1),
        ("alice", PASSWORD, Some("A"), 1),
        ("alice", PASSWORD, Some("B"), 0),
        ("alice", "wrong", None, 0),
        ("bob", "bob-password", None, 0),
        ("nobody", PASSWORD, None, 0),
    ];
    for (user, pass, serial, expected) in table {
        let found = state.run(&request(user, pass, serial)).unwrap().challenges;
        assert_eq!(found.len(), expected, "{user} {pass} {serial:?}");
    }
    assert_eq!(state.usage("A").fail_count, 0);
}

#[test]
fn concurrent_answers_conflict() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    let decisions = [OTPS[0], OTPS[1]].map(|otp| state.decide(&answer_request("alice", otp, &transaction)));
    let [winner, loser] = decisions;
    assert!(winner.reply.unwrap().accepted() && loser.reply.unwrap().accepted());
    assert!(matches!(state.apply(winner.txn), tessera_core::state::txn::Outcome::Committed(_)));
    assert!(matches!(state.apply(loser.txn), tessera_core::state::txn::Outcome::Conflict(..)));
    assert!(!run(&mut state, &answer_request("alice", OTPS[1], &transaction)).accepted());
}

/// See `types/yubikey.rs` for the source of this OTP.
#[test]
fn yubikey_otp_identifies_its_token() {
    use tessera_core::decide::login::yubikey::CheckYubikey;
    let key = "9163508031b20d2fbb1868954e041729";
    let request =
        Init { token_type: Some("yubikey".to_owned()), ..init("UBAM01382015_1", key, "pin", "alice") };
    let mut state = state_with_token(&request);
    let mut check = |pass: &str| {
        let request = CheckYubikey(Check { pass: Some(SecretText::from(pass)), ..Check::default() });
        let verdict = state.run(&request).unwrap();
        (verdict.accepted, verdict.owner)
    };
    let otp = "ecebeeejedecebegfcniufvgvjturjgvinhebbbertjnihit";
    assert_eq!(check(otp), (false, None), "no PIN");
    let owner = Some(("alice".to_owned(), "corp".to_owned()));
    assert_eq!(check(&format!("pin{otp}")), (true, owner));
    assert_eq!(check(&format!("pin{otp}")), (false, None));
    assert_eq!(check("pinccccccccfcniufvgvjturjgvinhebbbertjnihit"), (false, None));
}

/// PAM omits the realm from the second request.
#[test]
fn answer_without_realm_uses_the_realm_of_the_challenged_user() {
    let mut state = state(false);
    state.add_user("guests", "alice", "g1");
    let lab_user = UserParams { user: "alice".to_owned(), realm: Some("lab".to_owned()), res_conf: None };
    enroll(&mut state, &Init { user: lab_user.clone(), ..init("L", RFC_SEED, "", "") });
    let verdict = run(&mut state, &Check { user: lab_user, ..check_request("", PASSWORD) });
    let transaction = single_transaction_id(verdict.challenge.expect("a challenge"));
    assert!(!run(&mut state, &answer_request("alice", "000000", &transaction)).accepted());
    assert_eq!(
        (state.usage("L").fail_count, state.usage("A").fail_count),
        (1, 0),
        "the other alice is unaffected"
    );
    assert!(run(&mut state, &answer_request("alice", RFC_OTPS[0], &transaction)).accepted());
    let audit = state.last_audit();
    assert_eq!((&*audit.user, &*audit.realm, &*audit.serial), ("alice", "lab", "L"));
}

#[test]
fn expired_challenge_does_not_count_as_a_failure() {
    let mut state = state(false);
    let transaction = single_transaction_id(trigger_challenge(&mut state));
    state.now = state.now.plus_seconds(3600);
    assert_eq!(summary(&check_t(&mut state, &transaction, "000000")), None);
    assert_eq!(state.usage("A").fail_count, 0);
}
