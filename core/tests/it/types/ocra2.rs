//! OCRA tokens: challenges, responses and rollout. The device is simulated with [`tessera_core::algo::ocra`], which is
//! tested against the RFC 6287 vectors.

use std::collections::BTreeMap;

use tessera_core::algo::ocra::{Input, Suite, code};
use tessera_core::algo::{HashAlgorithm, pbkdf2};
use tessera_core::decide::challenge::{ChallengeReply, ChallengedToken};
use tessera_core::decide::login::transaction::TransactionVerdict;
use tessera_core::decide::login::validate::{Check, CheckSerial};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::resync::Resync;
use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, TokenType};
use tessera_core::secret::SecretText;
use tessera_core::time::UnixMillis;
use tessera_core::token::Attribute;
use tessera_core::token::init::{EnrollmentDetail, Init, OcraParams, SeedSource};

use super::{enroll_err, init_for};
use crate::state::TestState;
use crate::tokens::{
    check_request, enroll, resync_request, run, seedless_init, state_with_token, transaction_request,
};

const KEY: &[u8] = b"12345678901234567890";
const SEED_HEX: &str = "3132333435363738393031323334353637383930";
const QN08: &str = "OCRA-1:HOTP-SHA1-6:QN08";
const COUNTER_SUITE: &str = "OCRA-1:HOTP-SHA256-8:C-QN08";
const TIME_SUITE: &str = "OCRA-1:HOTP-SHA512-8:QA10-T1M";

fn ocra2(suite: &str) -> Init {
    let ocra = OcraParams { suite: Some(suite.to_owned()), ..OcraParams::default() };
    Init { ocra, ..init_for("ocra2", SEED_HEX) }
}

fn state(suite: &str) -> TestState {
    let state = state_with_token(&ocra2(suite));
    assert_eq!(state.token("A").token_type, TokenType::Ocra2);
    state
}

fn options(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect()
}

/// Triggers a challenge by PIN.
#[track_caller]
fn trigger(state: &mut TestState, pairs: &[(&str, &str)]) -> ChallengedToken {
    let verdict = run(state, &Check { options: options(pairs), ..check_request("alice", "pin") });
    assert!(!verdict.accepted());
    assert_eq!(&*state.last_audit().action_detail, "challenge created");
    match verdict.challenge {
        Some(ChallengeReply::One(token)) => token,
        other => panic!("{other:?}"),
    }
}

/// Returns the challenge `Q`.
fn question(token: &ChallengedToken) -> &str {
    match token.attributes.iter().find(|(name, _)| name == "challenge") {
        Some((_, Attribute::Text(question))) => question,
        other => panic!("{other:?}"),
    }
}

/// Computes the device's response.
fn otp(suite: &str, input: Input<'_>) -> String {
    code(&Suite::parse(suite).unwrap(), KEY, &input).unwrap().as_str().to_owned()
}

fn answer_to(suite: &str, question: &str, counter: u64) -> String {
    otp(suite, Input { question, counter, ..Input::default() })
}

/// Responds to the challenge with the given transaction ID.
#[track_caller]
fn answer(state: &mut TestState, transaction: &str, pass: &str) -> bool {
    match state.run(&transaction_request(transaction, pass)).unwrap() {
        TransactionVerdict::Unknown(_) | TransactionVerdict::OtherType(_) => false,
        TransactionVerdict::Checked { verdict, token: (serial, token_type), fail_count } => {
            assert_eq!((serial.as_str(), token_type), ("A", "ocra2"));
            assert_eq!(fail_count, state.usage("A").fail_count);
            verdict.accepted()
        }
    }
}

#[test]
fn challenge_can_be_answered_only_once() {
    let mut state = state(QN08);
    assert_eq!(state.token("A").digits, 6);
    let token = trigger(&mut state, &[("data", "12345678")]);
    let transaction = token.transaction_id.as_str().to_owned();
    assert!(transaction.len() == 17 && !transaction.starts_with('0'), "{transaction}");
    assert_eq!((question(&token), token.serial.as_str(), token.token_type), ("12345678", "A", "ocra2"));
    let url = format!("lseqr://req?tr={transaction}&ch=12345678&me=12345678&si=");
    assert!(token.message.starts_with(&url) && token.message.len() == url.len() + 40, "{}", token.message);
    let right = answer_to(QN08, "12345678", 0);
    assert!(!answer(&mut state, &transaction, "000000"));
    assert_eq!(state.usage("A").fail_count, 1);
    assert!(!answer(&mut state, &transaction[1..], &right), "another transaction");
    assert!(answer(&mut state, &transaction, &right));
    assert_eq!((state.usage("A").fail_count, state.usage("A").next_counter), (0, 1));
    assert!(!answer(&mut state, &transaction, &right), "closed");
}

/// RFC 6287 appendix C.1: the same challenge with the RFC's key.
#[test]
fn response_matches_the_rfc_vector() {
    let mut state = state(QN08);
    let token = trigger(&mut state, &[("data", "11111111")]);
    assert!(answer(&mut state, token.transaction_id.as_str(), "243178"));
}

#[test]
fn pin_and_answer_together_need_no_transaction() {
    let mut state = state(QN08);
    let token = trigger(&mut state, &[("challenge", "12345678")]);
    let right = answer_to(QN08, question(&token), 0);
    for wrong in [format!("nip{right}"), right.clone(), "pin000000".to_owned()] {
        assert!(!run(&mut state, &check_request("alice", &wrong)).accepted(), "{wrong}");
    }
    assert!(run(&mut state, &check_request("alice", &format!("pin{right}"))).accepted());
    assert!(!run(&mut state, &check_request("alice", &format!("pin{right}"))).accepted());
}

#[test]
fn pin_alone_triggers_a_new_challenge_each_time() {
    let mut state = state(QN08);
    let [first, second] = [(); 2].map(|()| {
        let verdict = run(&mut state, &check_request("alice", "pin"));
        let message = &verdict.challenges()[0].message;
        assert!(!verdict.accepted() && message.contains("&me=Login+request%0Aalice&"), "{message}");
        message.split('&').find_map(|pair| pair.strip_prefix("ch=")).unwrap().to_owned()
    });
    assert_ne!(first, second);
    let wrong = Check { options: options(&[("data", "1")]), ..check_request("alice", "nip") };
    assert_eq!(run(&mut state, &wrong).challenge, None);
    assert_eq!(state.usage("A").fail_count, 1);
}

#[test]
fn challenge_by_serial_needs_no_pin() {
    let mut state = state(QN08);
    let request = |pairs: &[(&str, &str)]| {
        CheckSerial(Check { serial: Some("A".to_owned()), options: options(pairs), ..Check::default() })
    };
    let verdict = state.run(&request(&[("data", "99999999")])).unwrap();
    let Some(ChallengeReply::One(token)) = verdict.challenge else { panic!("no challenge") };
    assert!(answer(&mut state, token.transaction_id.as_str(), "294470"));
    assert_eq!(state.run(&request(&[])), Err(Refusal::MissingParameter("pass")));
    state.change_token("A", |token| token.active = false);
    assert_eq!(state.run(&request(&[("data", "1")])), Err(Refusal::MissingParameter("pass")));
}

#[test]
fn challenge_expires() {
    let mut state = state(QN08);
    let token = trigger(&mut state, &[("data", "12345678")]);
    let right = answer_to(QN08, "12345678", 0);
    state.set("Ocra2ChallengeValidityTime", "60");
    state.now = state.now.plus_seconds(61);
    assert!(!answer(&mut state, token.transaction_id.as_str(), &right));
    state.set("Ocra2ChallengeValidityTime", "61");
    assert!(answer(&mut state, token.transaction_id.as_str(), &right), "expiry uses the current setting");
}

#[test]
fn answering_the_newest_challenge_closes_older_ones() {
    let mut state = state(QN08);
    let first = trigger(&mut state, &[("data", "11111111")]);
    let second = trigger(&mut state, &[("data", "22222222")]);
    let third = trigger(&mut state, &[("data", "33333333")]);
    assert!(answer(&mut state, second.transaction_id.as_str(), "653583"));
    assert!(!answer(&mut state, first.transaction_id.as_str(), "243178"));
    assert!(answer(&mut state, third.transaction_id.as_str(), "740991"));
}

/// `Ocra2MaxChallengeRequests` defaults to 3, so the fourth wrong answer invalidates the challenge.
#[test]
fn wrong_answers_invalidate_the_challenge() {
    let mut state = state(QN08);
    let token = trigger(&mut state, &[("data", "12345678")]);
    let other = trigger(&mut state, &[("data", "11111111")]);
    for _ in 0..4 {
        assert!(!answer(&mut state, token.transaction_id.as_str(), "000000"));
    }
    assert!(!answer(&mut state, token.transaction_id.as_str(), &answer_to(QN08, "12345678", 0)));
    assert!(
        answer(&mut state, other.transaction_id.as_str(), "243178"),
        "wrong answers count per transaction"
    );
}

#[test]
fn counter_advances_and_older_responses_are_rejected() {
    let mut state = state(COUNTER_SUITE);
    let ask = |state: &mut TestState| {
        let token = trigger(state, &[("data", "12345678")]);
        token.transaction_id.as_str().to_owned()
    };
    // The device generated three responses that never reached the server.
    let transaction = ask(&mut state);
    assert!(answer(&mut state, &transaction, &answer_to(COUNTER_SUITE, "12345678", 3)));
    assert_eq!(state.usage("A").next_counter, 4);
    for (counter, accepted) in [(3, false), (0, false), (14, false), (13, true)] {
        let transaction = ask(&mut state);
        let otp = answer_to(COUNTER_SUITE, "12345678", counter);
        assert_eq!(answer(&mut state, &transaction, &otp), accepted, "{counter}");
    }
    assert_eq!(state.usage("A").next_counter, 14);
}

/// A challenge supplied by the client is accepted only if a counter or timestamp prevents replays.
#[test]
fn client_supplied_challenge_cannot_be_replayed() {
    let log_in = |state: &mut TestState, otp: &str| log_in_with_challenge(state, "12345678", otp);
    let mut counted = state(COUNTER_SUITE);
    let right = answer_to(COUNTER_SUITE, "12345678", 0);
    assert!(log_in(&mut counted, &right));
    assert!(!log_in(&mut counted, &right));
    assert!(log_in(&mut counted, &answer_to(COUNTER_SUITE, "12345678", 1)));
    assert!(!log_in(&mut state(QN08), &answer_to(QN08, "12345678", 0)));
}

#[test]
fn time_step_must_be_within_the_window() {
    let mut state = state(TIME_SUITE);
    let step = |state: &TestState, moved: i64| (state.now.seconds() / 60).saturating_add_signed(moved);
    let otp_at = |step, question: &str| otp(TIME_SUITE, Input { question, step, ..Input::default() });
    for (moved, accepted) in [(-4, false), (-3, true), (3, false), (2, true), (0, true)] {
        let token = trigger(&mut state, &[]);
        let otp = otp_at(step(&state, moved), question(&token));
        assert_eq!(answer(&mut state, token.transaction_id.as_str(), &otp), accepted, "{moved}");
    }
    // Without a transaction ID, the time step must not be earlier than the last one used.
    for (moved, accepted) in [(2, true), (1, false)] {
        let token = trigger(&mut state, &[]);
        let pass = format!("pin{}", otp_at(step(&state, moved), question(&token)));
        assert_eq!(run(&mut state, &check_request("alice", &pass)).accepted(), accepted, "{moved}");
    }
}

/// Computes the response of a device whose clock is `minutes` ahead.
fn timed_answer(state: &TestState, suite: &str, question: &str, minutes: u64) -> String {
    otp(suite, Input { question, step: state.now.seconds() / 60 + minutes, ..Input::default() })
}

fn log_in_with_challenge(state: &mut TestState, challenge: &str, otp: &str) -> bool {
    let options = options(&[("challenge", challenge)]);
    run(state, &Check { options, ..check_request("alice", &format!("pin{otp}")) }).accepted()
}

#[test]
fn time_based_response_cannot_be_replayed() {
    // The waits put the response in the login window, at its edge, and at the edge of the sync window.
    for wait in [0, 180, 6000] {
        let mut state = state(TIME_SUITE);
        state.set("AutoResync", "True");
        state.now = UnixMillis::from_seconds(30_000_000 * 60 + 30);
        let used = timed_answer(&state, TIME_SUITE, "SIG1000000", 0);
        assert!(log_in_with_challenge(&mut state, "SIG1000000", &used));
        state.now = state.now.plus_seconds(wait);
        for _ in 0..2 {
            assert!(!log_in_with_challenge(&mut state, "SIG1000000", &used), "{wait}");
        }
        let token = trigger(&mut state, &[("data", "SIG1000000")]);
        assert!(!answer(&mut state, token.transaction_id.as_str(), &used), "{wait}");
        assert!(!run(&mut state, &check_request("alice", &format!("pin{used}"))).accepted(), "{wait}");
        let fresh = timed_answer(&state, TIME_SUITE, "SIG1000000", 1);
        assert!(log_in_with_challenge(&mut state, "SIG1000000", &fresh), "{wait}");
    }
}

#[test]
fn used_time_step_stays_open_only_for_unpredictable_challenges() {
    let suite = "OCRA-1:HOTP-SHA1-8:QA16-T1M";
    for (kind, data, stays_open) in [
        ("raw", "", true),
        ("raw", "four", true),
        ("raw", "five5", false),
        ("hash", "four", false),
        ("random", "five5", true),
    ] {
        let mut state = state(suite);
        for accepted in [true, stays_open] {
            let token = trigger(&mut state, &[("challenge_type", kind), ("data", data)]);
            let otp = timed_answer(&state, suite, question(&token), 0);
            assert_eq!(answer(&mut state, token.transaction_id.as_str(), &otp), accepted, "{kind} {data}");
        }
    }
}

#[test]
fn time_based_resync_needs_two_unused_responses_and_consumes_them() {
    let mut state = state(TIME_SUITE);
    let [first, second, third] =
        [50, 51, 52].map(|minutes| timed_answer(&state, TIME_SUITE, "SIG1000000", minutes));
    let challenges = Some(("SIG1000000".to_owned(), "SIG1000000".to_owned()));
    let request =
        |first, second| Resync { challenges: challenges.clone(), ..resync_request("A", first, second) };
    assert_eq!(state.run(&request(&first, &first)), Ok(false));
    assert_eq!(state.run(&request(&first, &second)), Ok(true));
    assert_eq!(state.run(&request(&first, &second)), Ok(false));
    assert_eq!(state.run(&request(&second, &third)), Ok(false));
    assert!(!log_in_with_challenge(&mut state, "SIG1000000", &second));
    assert!(log_in_with_challenge(&mut state, "SIG1000000", &third));
}

#[test]
fn response_used_in_a_resync_does_not_answer_its_open_challenge() {
    let mut state = state(TIME_SUITE);
    let [first, second] = [(); 2].map(|()| trigger(&mut state, &[]));
    let [otp1, otp2] = [&first, &second].map(|token| timed_answer(&state, TIME_SUITE, question(token), 0));
    assert_eq!(state.run(&resync_request("A", &otp1, &otp2)), Ok(true));
    assert!(!answer(&mut state, first.transaction_id.as_str(), &otp1));
    assert!(!answer(&mut state, second.transaction_id.as_str(), &otp2));
    state.now = state.now.plus_seconds(1);
    let later = trigger(&mut state, &[]);
    let otp = timed_answer(&state, TIME_SUITE, question(&later), 0);
    assert!(answer(&mut state, later.transaction_id.as_str(), &otp));
}

#[test]
fn response_used_through_a_forward_token_does_not_answer_its_open_challenge() {
    let mut state = state(TIME_SUITE);
    let forward =
        Init { forward_serial: Some("A".to_owned()), ..seedless_init("forward", "F", "pin", "bob") };
    enroll(&mut state, &forward);
    let open = trigger(&mut state, &[]);
    let otp = timed_answer(&state, TIME_SUITE, question(&open), 0);
    let options = options(&[("challenge", question(&open))]);
    assert!(run(&mut state, &Check { options, ..check_request("bob", &format!("pin{otp}")) }).accepted());
    assert!(!answer(&mut state, open.transaction_id.as_str(), &otp));
}

#[test]
fn time_based_automatic_resync_needs_consecutive_steps() {
    let mut state = state(TIME_SUITE);
    state.set("AutoResync", "True");
    for (minutes, accepted) in [(50, false), (50, false), (52, false), (53, true), (53, false)] {
        let otp = timed_answer(&state, TIME_SUITE, "SIG1000000", minutes);
        assert_eq!(log_in_with_challenge(&mut state, "SIG1000000", &otp), accepted, "{minutes}");
    }
}

#[test]
fn response_depends_on_pin_and_session() {
    let suite = "OCRA-1:HOTP-SHA256-8:QA08-PSHA1-S064";
    let device_pin = Some(SecretText::from("1234"));
    let mut state = state_with_token(&Init { device_pin, ..ocra2(suite) });
    let pairs = [("data", "SIG10000"), ("ocra_session", "session-1")];
    let input = Input { question: "SIG10000", pin: b"1234", session: "session-1", ..Input::default() };
    for wrong in [Input { pin: b"1235", ..input }, Input { session: "session-2", ..input }] {
        let token = trigger(&mut state, &pairs);
        assert!(!answer(&mut state, token.transaction_id.as_str(), &otp(suite, wrong)), "{wrong:?}");
    }
    let token = trigger(&mut state, &pairs);
    assert!(answer(&mut state, token.transaction_id.as_str(), &otp(suite, input)));
    let long = "s".repeat(65);
    let request = Check {
        options: options(&[("data", "1"), ("ocra_session", &long)]),
        ..check_request("alice", "pin")
    };
    assert!(state.run(&request).is_err());
}

#[test]
fn manual_resync_needs_two_challenges() {
    let otps = |first: u64, second: u64| {
        (answer_to(COUNTER_SUITE, "11111111", first), answer_to(COUNTER_SUITE, "22222222", second))
    };
    let request = |(otp1, otp2): (String, String), challenges: Option<(&str, &str)>| Resync {
        selection: Selection::serial("A"),
        otp1: SecretText::new(otp1),
        otp2: SecretText::new(otp2),
        challenges: challenges.map(|(first, second)| (first.to_owned(), second.to_owned())),
    };
    let mut state = state(COUNTER_SUITE);
    let named = Some(("11111111", "22222222"));
    assert_eq!(state.run(&request(otps(500, 501), None)), Ok(false), "no challenge");
    assert_eq!(state.run(&request(otps(500, 502), named)), Ok(false));
    assert_eq!(state.run(&request(otps(1000, 1001), named)), Ok(false), "beyond the window");
    assert_eq!(state.run(&request(otps(500, 501), named)), Ok(true));
    assert_eq!(state.usage("A").next_counter, 502);
    trigger(&mut state, &[("data", "11111111")]);
    trigger(&mut state, &[("data", "22222222")]);
    assert_eq!(state.run(&request(otps(501, 502), None)), Ok(false), "below the counter");
    assert_eq!(state.run(&request(otps(700, 701), None)), Ok(true), "second newest and newest");
}

/// Computed with Python's `hmac`: the response is 209673 at counters 676 and 1136, and 728731 in minutes 30011067 and
/// 30011110.
#[test]
fn manual_resync_finds_a_response_that_also_occurs_earlier() {
    for (suite, first, second, position) in [
        ("OCRA-1:HOTP-SHA1-6:C-QN08", "926836", "209673", 1136),
        ("OCRA-1:HOTP-SHA1-6:C-QN08", "209673", "786952", 1137),
        ("OCRA-1:HOTP-SHA1-6:QN08-T1M", "582979", "728731", 30_011_110 * 60),
        ("OCRA-1:HOTP-SHA1-6:QN08-T1M", "728731", "443426", 30_011_111 * 60),
    ] {
        let mut state = state(suite);
        state.now = UnixMillis::from_seconds(30_011_090 * 60);
        state.change_usage("A", |usage| usage.next_counter = 600);
        let challenges = Some(("11111111".to_owned(), "11111111".to_owned()));
        let request = Resync { challenges, ..resync_request("A", first, second) };
        assert_eq!(state.run(&request), Ok(true), "{first} {second}");
        assert_eq!(state.usage("A").next_counter, position + 1);
    }
}

#[test]
fn automatic_resync_needs_two_answers_in_a_row() {
    let mut state = state(COUNTER_SUITE);
    state.set("AutoResync", "True");
    let ask = |state: &mut TestState, counter| {
        let token = trigger(state, &[("data", "12345678")]);
        answer(state, token.transaction_id.as_str(), &answer_to(COUNTER_SUITE, "12345678", counter))
    };
    assert!(!ask(&mut state, 100));
    assert!(!ask(&mut state, 102));
    assert!(!ask(&mut state, 102), "the same one again");
    assert!(ask(&mut state, 103));
    assert_eq!(state.usage("A").next_counter, 104);
}

fn rollout(state: &mut TestState) -> BTreeMap<&'static str, String> {
    let ocra = OcraParams { shared_secret: true, ..OcraParams::default() };
    let seed = SeedSource { provided: None, generate: true };
    enroll_detail(state, &Init { ocra, seed, ..init_for("ocra2", "") })
}

fn activation_init(code: &str) -> Init {
    let ocra = OcraParams {
        activation_code: Some(SecretText::from(code)),
        message: Some("TestTA".to_owned()),
        ..OcraParams::default()
    };
    Init { serial: None, ocra, seed: SeedSource { provided: None, generate: true }, ..init_for("ocra2", "") }
}

fn enroll_detail(state: &mut TestState, request: &Init) -> BTreeMap<&'static str, String> {
    let enrolled = enroll(state, request);
    assert_eq!(enrolled.seed_text, None);
    let text = |detail: EnrollmentDetail| match detail {
        EnrollmentDetail::Text(text) | EnrollmentDetail::Code(text) => text.expose().to_owned(),
        EnrollmentDetail::Json(text) | EnrollmentDetail::Pairing(_, _, text) => text,
    };
    enrolled.detail.into_iter().map(|(name, detail)| (name, text(detail))).collect()
}

/// Derives the key as the app does: PBKDF2 over the shared secret, the activation code's content and the nonce.
fn app_key(secret: &str, nonce: &str) -> Vec<u8> {
    let bytes = |hex: &str| data_encoding::HEXLOWER.decode(hex.as_bytes()).unwrap();
    let nonce = bytes(nonce);
    let password = [bytes(secret), b"1234567890".to_vec(), nonce[..56].to_vec()].concat();
    pbkdf2::derive(HashAlgorithm::Sha256, &password, &nonce[56..], 10_000, 32).to_vec()
}

const ACTIVATION_CODE: &str = "GEZDGNBVGY3TQOJQ01";

#[test]
fn rollout_completes_when_its_challenge_is_answered() {
    let mut state = TestState::with_users();
    let started = rollout(&mut state);
    let secret = &started["sharedsecret"];
    let import = format!("lseqr://init?sh={secret}&os=OCRA-1%3AHOTP-SHA256-6%3AC-QA64&se=A");
    assert_eq!((secret.len(), &started["app_import"], &started["ocraurl"]), (40, &import, &import));
    assert!(!state.token("A").active);
    assert_eq!(state.token("A").info.get("rollout"), Some(&InfoValue::Text("1".into())));
    assert!(!format!("{:?}", state.token("A").info).contains(secret.as_str()), "sealed");

    let active = enroll_detail(&mut state, &activation_init(ACTIVATION_CODE));
    assert!(state.token("A").active);
    let (nonce, transaction) = (&active["nonce"], &active["transactionid"]);
    let challenge = &active["challenge"];
    assert!(nonce.len() == 128 && challenge.starts_with("TestTA0000") && challenge.len() == 64);
    let import = format!(
        "lseqr://nonce?se=A&no={nonce}&tr={transaction}&ch={challenge}&me=TestTA&si={}",
        active["signature"]
    );
    assert_eq!((&active["app_import"], active["signature"].len()), (&import, 64));

    let key = app_key(secret, nonce);
    let suite = Suite::parse("OCRA-1:HOTP-SHA256-6:C-QA64").unwrap();
    let input = Input { question: challenge, ..Input::default() };
    let otp = code(&suite, &key, &input).unwrap().as_str().to_owned();
    assert!(answer(&mut state, transaction, &otp));
    let info = &state.token("A").info;
    assert!(["rollout", "sharedSecret", "nonce"].iter().all(|key| !info.contains_key(*key)), "{info:?}");
    assert!(
        state.run(&Init { serial: Some("A".to_owned()), ..activation_init(ACTIVATION_CODE) }).is_err(),
        "the rollout is already complete"
    );
}

#[test]
fn caller_can_supply_the_shared_secret() {
    let begin = |given: Option<&str>, generate| {
        let ocra = OcraParams { shared_secret: true, ..OcraParams::default() };
        Init {
            ocra,
            seed: SeedSource { provided: given.map(SecretText::from), generate },
            ..init_for("ocra2", "")
        }
    };
    let mut state = TestState::with_users();
    assert_eq!(enroll_detail(&mut state, &begin(Some(SEED_HEX), false))["sharedsecret"], SEED_HEX);
    let nonce = &enroll_detail(&mut state, &activation_init(ACTIVATION_CODE))["nonce"];
    assert_eq!(app_key(SEED_HEX, nonce).len(), 32);
    assert_eq!(enroll_err(&begin(Some(SEED_HEX), true)), Refusal::SeedAndGenkey);
    assert!(matches!(enroll_err(&begin(None, false)), Refusal::InvalidParameter { .. }));
}

#[test]
fn activation_is_reset_after_too_many_wrong_answers() {
    let mut state = TestState::with_users();
    let secret = rollout(&mut state)["sharedsecret"].clone();
    let first = enroll_detail(&mut state, &activation_init(ACTIVATION_CODE));
    for _ in 0..3 {
        assert!(!answer(&mut state, &first["transactionid"], "000000"));
    }
    assert_eq!(state.token("A").info.get("rollout"), Some(&InfoValue::Text("1".into())));
    let suite = Suite::parse("OCRA-1:HOTP-SHA256-6:C-QA64").unwrap();
    let otp = |active: &BTreeMap<&'static str, String>| {
        let input = Input { question: &active["challenge"], ..Input::default() };
        code(&suite, &app_key(&secret, &active["nonce"]), &input).unwrap().as_str().to_owned()
    };
    assert!(!answer(&mut state, &first["transactionid"], &otp(&first)), "the token must be activated again");
    let second = enroll_detail(&mut state, &activation_init(ACTIVATION_CODE));
    assert!(answer(&mut state, &second["transactionid"], &otp(&second)));
}

#[test]
fn activation_needs_a_pending_rollout_and_a_valid_code() {
    let mut state = TestState::with_users();
    let by_serial = Init { serial: Some("A".to_owned()), ..activation_init(ACTIVATION_CODE) };
    assert!(state.run(&activation_init(ACTIVATION_CODE)).is_err(), "alice has none");
    assert!(state.run(&by_serial).is_err(), "no such token");
    rollout(&mut state);
    let before = state.token("A");
    for bad in ["", "GEZDGNBVGY3TQOJQ02", "GEZDGNBVGY3TQOJ001", "!!"] {
        let ocra = OcraParams { activation_code: Some(bad.into()), ..OcraParams::default() };
        assert!(state.run(&Init { ocra, ..by_serial.clone() }).is_err(), "{bad}");
    }
    assert_eq!(state.token("A"), before);
    assert!(state.run(&by_serial).is_ok());
}

#[test]
fn suites_seeds_and_digits_are_checked() {
    for suite in ["OCRA-1:HOTP-MD5-6:QN08", "nonsense"] {
        assert!(matches!(enroll_err(&ocra2(suite)), Refusal::InvalidParameter { .. }), "{suite}");
    }
    let with_seed = |hex: Option<&str>, generate| Init {
        seed: SeedSource { provided: hex.map(SecretText::from), generate },
        ..ocra2(QN08)
    };
    assert_eq!(enroll_err(&with_seed(None, false)), Refusal::MissingParameter("otpkey"));
    assert_eq!(enroll_err(&with_seed(Some(SEED_HEX), true)), Refusal::SeedAndGenkey);
    assert!(matches!(enroll_err(&with_seed(Some("313"), false)), Refusal::InvalidSeed(_)));
    let mut state = state_with_token(&Init { ocra: OcraParams::default(), ..init_for("ocra2", SEED_HEX) });
    let suite = state.token("A").info.get("ocrasuite").cloned();
    assert_eq!(suite, Some(InfoValue::Text("OCRA-1:HOTP-SHA256-8:C-QN08".into())));
    enroll(&mut state, &ocra2(QN08));
    assert_eq!(state.token("A").info.get("ocrasuite").cloned(), suite, "the existing suite is kept");
}
