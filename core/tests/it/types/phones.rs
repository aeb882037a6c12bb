//! `qr` and `push`: pairing, challenges, responses and the related policies.

mod pairing;

use std::collections::BTreeMap;

use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::diagnosis::Diagnose;
use tessera_core::decide::directory::user::UserParams;
use tessera_core::decide::login::phone_app::{
    EnrollPhone, LinotpPushResponse, Pair, Poll, PrivacyideaPushResponse, PushResponseResult,
};
use tessera_core::decide::login::transaction::{ChallengeStatus, CheckStatus};
use tessera_core::decide::login::validate::{Check, Verdict};
use tessera_core::decide::rights::token_selection::Selection;
use tessera_core::decide::tokens::unpair::Unpair;
use tessera_core::record::{Key, Record};

use tessera_core::token::init::Init;

use crate::phone::{PUBLIC_KEY, PushPhone, QrPhone, sign_text};
use crate::state::TestState;
use crate::tokens::{
    add_policy, add_provider, answer_request, check_request, pairing_url_of, run, seedless_init, some_string,
    status_request,
};

const URL: &str = "https://otp.example.com/validate/pair";

/// Returns the standard test state with callback URLs configured.
fn state() -> TestState {
    let mut state = TestState::with_users();
    let urls = [
        ("qp", "qrtoken_pairing_callback_url"),
        ("qc", "qrtoken_challenge_callback_url"),
        ("pp", "pushtoken_pairing_callback_url"),
        ("pc", "pushtoken_challenge_callback_url"),
    ];
    for (name, action) in urls {
        set_login_policy(&mut state, name, &format!("{action}={URL}"));
    }
    state
}

fn set_login_policy(state: &mut TestState, name: &str, action: &str) {
    add_policy(state, name, "authentication", action, "*");
}

fn iso_time(state: &TestState) -> String {
    state.now.format("%FT%T")
}

/// Enrolls token P1 and returns its pairing URL.
#[track_caller]
fn pairing_url(state: &mut TestState, token_type: &str) -> String {
    pairing_url_of(state, &seedless_init(token_type, "P1", "pin", "alice"))
}

#[track_caller]
fn pair(state: &mut TestState, response: String) -> Result<(), String> {
    state.run(&Pair { response: Some(response) }).map_err(|refusal| refusal.to_string())
}

#[track_caller]
fn trigger(state: &mut TestState, options: &[(&str, &str)]) -> (String, String) {
    let options = options.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
    let request = Check { options, ..check_request("alice", "pin") };
    let verdict = run(state, &request);
    let Some(ChallengeReply::One(token)) = verdict.challenge else { panic!("{:?}", state.last_audit()) };
    (token.transaction_id.to_string(), token.message)
}

fn answer(state: &mut TestState, transaction: &str, text: &str) -> Verdict {
    run(state, &answer_request("alice", text, transaction))
}

#[track_caller]
fn status(state: &mut TestState, transaction: &str, offline: bool) -> ChallengeStatus {
    let request =
        CheckStatus { user: UserParams::login("alice"), offline, ..status_request(transaction, "pin") };
    state.run(&request).unwrap().challenges.remove(0)
}

/// Sets up a paired `qr` token.
fn with_qr_phone() -> (TestState, QrPhone) {
    let (mut state, phone) = (state(), QrPhone([1; 32]));
    let url = pairing_url(&mut state, "qr");
    pair(&mut state, phone.pair(&url)).unwrap();
    let (transaction, message) = trigger(&mut state, &[]);
    let code = phone.read(&message, 8).2;
    assert!(answer(&mut state, &transaction, &code).accepted());
    (state, phone)
}

#[test]
fn qr_token_activates_on_its_first_response() {
    let (mut state, phone) = (state(), QrPhone([1; 32]));
    let url = pairing_url(&mut state, "qr");
    assert!(!state.token("P1").active);
    assert!(!run(&mut state, &check_request("alice", "pin")).accepted());
    assert_eq!(&*state.last_audit().action_detail, "Token inactive");
    let why = |state: &mut TestState| {
        let alice = Diagnose { user: UserParams::login("alice"), ..Diagnose::default() };
        state.run(&alice).unwrap().reason.name()
    };
    assert_eq!(why(&mut state), "unconnected");
    pair(&mut state, phone.pair(&url)).unwrap();
    assert_eq!(why(&mut state), "ready");
    assert!(pair(&mut state, QrPhone([2; 32]).pair(&url)).unwrap_err().contains("is already paired"));
    let (transaction, message) = trigger(&mut state, &[]);
    let (display_text, signature, code) = phone.read(&message, 8);
    assert_eq!(display_text, "P1", "the first challenge shows the serial number");
    assert!(!answer(&mut state, &transaction, "00000000").accepted());
    assert!(answer(&mut state, &transaction, &signature).accepted());
    assert!(!answer(&mut state, &transaction, &code).accepted(), "already answered");
    assert!(state.token("P1").active);
}

#[test]
fn qr_response_is_bound_to_its_challenge() {
    let (mut state, phone) = with_qr_phone();
    let (first, one) = trigger(&mut state, &[("data", "Transfer 10 EUR")]);
    let (second, other) = trigger(&mut state, &[]);
    let (display_text, _, code) = phone.read(&one, 8);
    assert_eq!(display_text, "Transfer 10 EUR");
    assert_eq!(phone.read(&other, 8).0, "Login request\nalice");
    assert!(!answer(&mut state, &second, &code).accepted(), "the code belongs to another transaction");
    let grouped = format!("{} {}", &code[..4], &code[4..]);
    assert!(answer(&mut state, &first, &grouped).accepted(), "typed in groups");
    // With the default limit of four, the fifth wrong answer invalidates the challenge.
    for _ in 0..4 {
        assert!(!answer(&mut state, &second, "1").accepted());
    }
    assert!(!answer(&mut state, &second, &phone.read(&other, 8).2).accepted());
}

/// Administrators can see challenges, but must not be able to answer them.
#[test]
fn the_expected_code_is_not_in_the_challenge() {
    let (mut state, phone) = with_qr_phone();
    let (transaction, message) = trigger(&mut state, &[]);
    let (_, signature, code) = phone.read(&message, 8);
    use tessera_core::state::StateRead as _;
    let record = state.record(&Key::Challenge(transaction.as_str().into())).map(|slot| slot.record);
    let Some(Record::Challenge(challenge)) = record else { panic!("{record:?}") };
    assert!(!challenge.data.contains(&signature) && !challenge.data.contains(&code));
}

#[test]
fn a_phone_can_be_replaced() {
    let (mut state, _old) = with_qr_phone();
    let again = state.run(&seedless_init("qr", "P1", "pin", "alice")).unwrap_err();
    assert!(again.to_string().contains("unpair it first"), "{again}");
    state.run(&Unpair { selection: Selection::serial("P1") }).unwrap();
    assert!(!run(&mut state, &check_request("alice", "pin")).accepted());
    let (new, url) = (QrPhone([2; 32]), pairing_url(&mut state, "qr"));
    pair(&mut state, new.pair(&url)).unwrap();
    let (transaction, message) = trigger(&mut state, &[]);
    assert!(answer(&mut state, &transaction, &new.read(&message, 8).2).accepted());
}

#[test]
fn callback_urls_come_from_policies() {
    let refused = |state: &mut TestState, token_type: &str| {
        state.run(&seedless_init(token_type, "P1", "pin", "alice")).unwrap_err().to_string()
    };
    let mut state = TestState::with_users();
    assert!(
        refused(&mut state, "qr").contains("qrtoken_pairing_callback_url or qrtoken_pairing_callback_sms")
    );
    assert!(refused(&mut state, "push").contains("pushtoken_pairing_callback_url"));
    set_login_policy(&mut state, "a", &format!("qrtoken_pairing_callback_url={URL}"));
    assert!(refused(&mut state, "qr").contains("qrtoken_challenge_callback_url"));
    set_login_policy(&mut state, "b", "qrtoken_challenge_callback_sms=+49170111");
    pairing_url(&mut state, "qr");
    // The most specific policy wins.
    add_policy(
        &mut state,
        "c",
        "authentication",
        "qrtoken_pairing_callback_url=https://corp.example/",
        "corp",
    );
    let url = pairing_url(&mut state, "qr");
    let data =
        data_encoding::BASE64URL_NOPAD.decode(url.trim_start_matches("lseqr://pair/").as_bytes()).unwrap();
    assert!(String::from_utf8_lossy(&data).contains("https://corp.example/"));
    set_login_policy(&mut state, "b", &format!("qrtoken_challenge_callback_url=https://{}", "x".repeat(504)));
    assert!(refused(&mut state, "qr").contains("at most 511 bytes"));
}

#[test]
fn paired_token_is_not_challenged_without_a_callback_url() {
    let (mut state, _phone) = with_qr_phone();
    state.delete(Key::Policy("qc".into()));
    assert!(state.run(&check_request("alice", "pin")).is_err());
}

#[test]
fn offline_data_needs_a_policy_and_a_client_request() {
    let (mut state, phone) = with_qr_phone();
    let log_in = |state: &mut TestState, use_offline: Option<&str>| {
        let (transaction, message) = trigger(state, &[]);
        let options: BTreeMap<String, String> = use_offline
            .map(|use_offline| ("use_offline".to_owned(), use_offline.to_owned()))
            .into_iter()
            .collect();
        let code = phone.read(&message, 8).2;
        let request =
            Check { transaction_id: Some(transaction.clone()), options, ..check_request("alice", &code) };
        let verdict = run(state, &request);
        assert!(verdict.accepted());
        (transaction, verdict.offline)
    };
    assert_eq!(log_in(&mut state, Some("true")).1, None);
    set_login_policy(&mut state, "o", "support_offline=u2f");
    assert_eq!(log_in(&mut state, Some("true")).1, None, "another type");
    set_login_policy(&mut state, "o", "support_offline=qr");
    for use_offline in [None, Some("1")] {
        assert_eq!(log_in(&mut state, use_offline).1, None, "{use_offline:?}");
    }
    let (transaction, offline) = log_in(&mut state, Some("True"));
    let offline = offline.unwrap();
    assert_eq!((offline.serial.as_str(), offline.token_type), ("P1", "qr"));
    assert_eq!(offline.info["user_token_id"], 7);
    assert_eq!(status(&mut state, &transaction, true).offline_data, Some(offline.info));
    assert_eq!(status(&mut state, &transaction, false).offline_data, None);
    let (open, _) = trigger(&mut state, &[]);
    assert_eq!(status(&mut state, &open, true).offline_data, None, "not answered yet");
    add_policy(&mut state, "o", "authentication", "support_offline=qr", "lab");
    assert_eq!(log_in(&mut state, Some("true")).1, None, "another realm");
}

/// Bob has no phone, so his token forwards to alice's.
#[test]
fn forward_token_returns_its_targets_offline_data() {
    let (mut state, phone) = with_qr_phone();
    let forward =
        Init { forward_serial: some_string("P1"), ..seedless_init("forward", "F1", "bob-pin", "bob") };
    state.run(&forward).unwrap();
    let log_in = |state: &mut TestState, allowed: &str| {
        set_login_policy(state, "o", &format!("support_offline={allowed}"));
        let verdict = run(state, &check_request("bob", "bob-pin"));
        let Some(ChallengeReply::One(token)) = verdict.challenge else { panic!("{:?}", state.last_audit()) };
        let code = phone.read(&token.message, 8).2;
        let options = BTreeMap::from([("use_offline".to_owned(), "true".to_owned())]);
        let transaction_id = Some(token.transaction_id.to_string());
        let verdict = run(state, &Check { transaction_id, options, ..check_request("bob", &code) });
        assert!(verdict.accepted());
        verdict.offline.map(|offline| (offline.token_type, offline.info))
    };
    assert_eq!(log_in(&mut state, "qr"), None);
    for allowed in ["forward", "qr forward"] {
        let (token_type, info) = log_in(&mut state, allowed).unwrap();
        assert_eq!((token_type, &info["linotp_forward_tokenserial"]), ("forward", &"P1".into()));
        assert_eq!((&info["linotp_forward_tokentype"], &info["user_token_id"]), (&"qr".into(), &7.into()));
    }
}

/// Sets up a provider and a `push` token paired with LinOTP's app.
fn with_push_phone() -> (TestState, PushPhone) {
    let (mut state, phone) = (state(), PushPhone([3; 32]));
    add_provider(&mut state, "push", "vendor");
    let url = pairing_url(&mut state, "push");
    pair(&mut state, phone.pair(&url, "DEADBEEF")).unwrap();
    let (transaction, _) = trigger(&mut state, &[]);
    assert!(decide(&mut state, &phone, &transaction, true));
    (state, phone)
}

/// Sends the phone's response to the latest push request.
fn decide(state: &mut TestState, phone: &PushPhone, transaction: &str, accepts: bool) -> bool {
    let message = state.messages.last().unwrap().content.clone();
    assert_eq!((message.to.as_str(), message.transaction.as_str()), ("DEADBEEF", transaction));
    let signature = phone.decide(message.otp.expose(), if accepts { "ACCEPT" } else { "DENY" });
    let transaction_id = Some(transaction.to_owned());
    state.run(&LinotpPushResponse { transaction_id, signature: Some(signature), accepts }).unwrap()
}

#[test]
fn confirmed_push_completes_the_login_once() {
    let (mut state, phone) = with_push_phone();
    assert!(state.token("P1").active);
    let (transaction, message) = trigger(&mut state, &[]);
    assert_eq!(message, "Please confirm on your phone");
    let early = answer(&mut state, &transaction, "");
    assert!(!early.accepted() && early.challenge.is_some(), "the client can poll again");
    assert_eq!(state.usage("P1").fail_count, 0);
    assert!(decide(&mut state, &phone, &transaction, true));
    assert!(!decide(&mut state, &phone, &transaction, true), "closed");
    let poll_result = status(&mut state, &transaction, false);
    assert_eq!((poll_result.open, poll_result.valid, poll_result.confirmed), (false, true, Some(true)));
    assert!(answer(&mut state, &transaction, "anything").accepted());
    assert!(!answer(&mut state, &transaction, "anything").accepted(), "once");
}

#[test]
fn declined_push_rejects_the_login_without_counting_a_failure() {
    let (mut state, phone) = with_push_phone();
    let (transaction, _) = trigger(&mut state, &[]);
    let wrong = PushPhone([4; 32]);
    let message = state.messages.last().unwrap().content.otp.clone();
    let foreign = std::panic::catch_unwind(|| wrong.decide(message.expose(), "ACCEPT")).unwrap();
    let forged = LinotpPushResponse {
        transaction_id: Some(transaction.clone()),
        signature: Some(foreign),
        accepts: true,
    };
    assert!(!state.run(&forged).unwrap());
    assert_eq!(state.usage("P1").fail_count, 1);
    assert!(decide(&mut state, &phone, &transaction, false), "the decline is valid");
    let seen = status(&mut state, &transaction, false);
    assert_eq!((seen.open, seen.valid, seen.confirmed), (false, false, Some(false)));
    assert!(!answer(&mut state, &transaction, "").accepted());
    assert_eq!(state.usage("P1").fail_count, 1);
}

/// A client that gets no reply retries with the same idempotency key. Requests without a key are separate logins.
#[test]
fn only_idempotent_retries_share_a_push() {
    let (mut state, phone) = with_push_phone();
    let before = state.messages.len();
    let with_key = Check { idempotency_key: Some("key".to_owned()), ..check_request("alice", "pin") };
    let (first, again) = (run(&mut state, &with_key), run(&mut state, &with_key));
    assert_eq!((&first, state.messages.len()), (&again, before + 1));
    let transaction = first.challenges()[0].transaction_id.to_string();
    assert!(decide(&mut state, &phone, &transaction, true));
    assert!(answer(&mut state, &transaction, "").accepted());
    assert!(!answer(&mut state, &transaction, "").accepted());
    assert_ne!(trigger(&mut state, &[]).0, trigger(&mut state, &[]).0);
    assert_eq!(state.messages.len(), before + 3);
}

#[test]
fn a_declined_pairing_does_not_enable_the_token() {
    let (mut state, phone) = with_push_phone();
    state.run(&Unpair { selection: Selection::serial("P1") }).unwrap();
    let url = pairing_url(&mut state, "push");
    pair(&mut state, phone.pair(&url, "DEADBEEF")).unwrap();
    let (transaction, _) = trigger(&mut state, &[]);
    assert!(decide(&mut state, &phone, &transaction, false));
    assert!(!state.token("P1").active);
}

fn privacyidea_state() -> TestState {
    let mut state = state();
    add_policy(&mut state, "app", "enrollment", "push_app=privacyidea", "*");
    set_login_policy(&mut state, "pp", "pushtoken_pairing_callback_url=https://otp.example.com/ttype/push");
    state
}

fn phone_enrollment(url: &str) -> EnrollPhone {
    let credential = url.split('&').find_map(|pair| pair.strip_prefix("enrollment_credential=")).unwrap();
    EnrollPhone { serial: "P1".to_owned(), credential: credential.into(), public_key: PUBLIC_KEY.to_owned() }
}

/// Sets up a token paired with the privacyIDEA Authenticator, using this confirmation mode.
fn state_with_privacyidea_phone(mode: &str) -> TestState {
    let mut state = privacyidea_state();
    set_login_policy(&mut state, "mode", &format!("push_confirmation={mode}"));
    let url = pairing_url(&mut state, "push");
    assert!(url.starts_with("otpauth://pipush/alice?url=https%3A%2F%2Fotp%2Eexample%2Ecom"), "{url}");
    assert!(state.run(&phone_enrollment(&url)).unwrap().starts_with("MIIB"));
    state
}

#[track_caller]
fn poll_requests(state: &mut TestState) -> Vec<BTreeMap<&'static str, String>> {
    let timestamp = format!("{}.123456Z", iso_time(state));
    let signature = sign_text(&format!("P1|{timestamp}"));
    state.run(&Poll { serial: "P1".to_owned(), timestamp, signature }).unwrap()
}

fn approve(state: &mut TestState, nonce: &str, answer: Option<&str>) -> PushResponseResult {
    let text = answer.map_or(format!("{nonce}|P1"), |answer| format!("{nonce}|P1|{answer}"));
    let (serial, nonce, answer) = ("P1".to_owned(), nonce.to_owned(), answer.map(str::to_owned));
    let request = PrivacyideaPushResponse {
        serial,
        nonce,
        answer,
        signature: sign_text(&text),
        ..PrivacyideaPushResponse::default()
    };
    state.run(&request).unwrap()
}

#[test]
fn correct_button_confirms_the_login() {
    let mut state = state_with_privacyidea_phone("presence");
    let (transaction, message) = trigger(&mut state, &[]);
    let right = message
        .strip_prefix("Open the app, or pull down to refresh it. Please confirm on your phone: press ")
        .unwrap()
        .to_owned();
    let open = poll_requests(&mut state);
    let [request] = open.as_slice() else { panic!("{open:?}") };
    assert!(request["question"].contains("alice"), "{request:?}");
    let buttons: Vec<&str> = request["require_presence"].split(',').collect();
    assert_eq!(buttons.len(), 3);
    assert!(approve(&mut state, &request["nonce"], Some(&right)).is_accepted);
    assert!(approve(&mut state, &request["nonce"], Some(&right)).is_accepted, "the phone may retry");
    assert!(poll_requests(&mut state).is_empty());
    assert!(state.token("P1").active);
    assert!(answer(&mut state, &transaction, "").accepted());
}

/// The app never shows a request twice, so the next login needs a new push request.
#[test]
fn wrong_or_missing_button_choice_fails_the_login() {
    let mut state = state_with_privacyidea_phone("presence");
    for presses_button in [true, false] {
        let (transaction, message) = trigger(&mut state, &[]);
        let right = message.rsplit(' ').next().unwrap();
        let [request] = poll_requests(&mut state).try_into().unwrap();
        let wrong =
            request["require_presence"].split(',').find(|button| *button != right).filter(|_| presses_button);
        assert!(!approve(&mut state, &request["nonce"], wrong).is_accepted);
        let row = state.last_audit();
        assert_eq!(
            (&*row.action_detail, &*row.user, row.success),
            ("declined on the phone: wrong button", "alice", false)
        );
        assert!(!approve(&mut state, &request["nonce"], Some(right)).is_accepted);
        assert!(!answer(&mut state, &transaction, "").accepted());
        assert!(poll_requests(&mut state).is_empty());
    }
}

#[test]
fn login_waits_for_the_phone_only_in_tap_mode() {
    for (mode, wait) in [("presence", None), ("code", None), ("plain", Some(6))] {
        let mut state = state_with_privacyidea_phone(mode);
        set_login_policy(&mut state, "wait", "push_wait=6");
        let verdict = run(&mut state, &check_request("alice", "pin"));
        assert_eq!((verdict.challenges().len(), verdict.wait), (1, wait), "{mode}");
    }
}

#[test]
fn custom_prompt_gets_no_refresh_hint() {
    let mut state = state_with_privacyidea_phone("plain");
    state.set("PUSH_CHALLENGE_PROMPT", "Bitte bestätigen");
    assert_eq!(trigger(&mut state, &[]).1, "Bitte bestätigen");
}

#[test]
fn phone_code_cannot_be_brute_forced() {
    let mut state = state_with_privacyidea_phone("code");
    let (transaction, _) = trigger(&mut state, &[]);
    let nonce = poll_requests(&mut state)[0]["nonce"].clone();
    let code = approve(&mut state, &nonce, None).code.unwrap();
    for _ in 0..5 {
        assert!(!answer(&mut state, &transaction, "x").accepted());
    }
    assert!(!answer(&mut state, &transaction, &code).accepted());
}

#[test]
fn a_code_ties_the_phone_to_the_login() {
    let mut state = state_with_privacyidea_phone("code");
    let (transaction, _) = trigger(&mut state, &[]);
    let nonce = poll_requests(&mut state)[0]["nonce"].clone();
    assert!(!answer(&mut state, &transaction, "77").accepted());
    let code = approve(&mut state, &nonce, None).code.unwrap();
    assert_eq!(approve(&mut state, &nonce, None).code.as_ref(), Some(&code), "no second code");
    let wrong = if code == "00" { "01" } else { "00" };
    assert!(!answer(&mut state, &transaction, wrong).accepted());
    assert_eq!(state.usage("P1").fail_count, 1);
    assert!(answer(&mut state, &transaction, &code).accepted());
    assert!(!answer(&mut state, &transaction, &code).accepted());
}

#[test]
fn fraud_report_can_disable_the_token() {
    for disables in [false, true] {
        let mut state = state_with_privacyidea_phone("plain");
        let (transaction, _) = trigger(&mut state, &[]);
        let nonce = poll_requests(&mut state)[0]["nonce"].clone();
        assert!(approve(&mut state, &nonce, None).is_accepted);
        if disables {
            set_login_policy(&mut state, "alarm", "push_alarm");
        }
        state.now = state.now.plus_seconds(1);
        let (second, _) = trigger(&mut state, &[("data", "another login")]);
        assert_ne!(transaction, second);
        let nonce = poll_requests(&mut state)[0]["nonce"].clone();
        let request = PrivacyideaPushResponse {
            signature: sign_text(&format!("{nonce}|P1|decline|unknown_trigger")),
            serial: "P1".to_owned(),
            is_declined: true,
            reason: Some("unknown_trigger".to_owned()),
            nonce,
            answer: None,
        };
        assert!(state.run(&request).unwrap().is_accepted);
        assert_eq!(
            &*state.last_audit().action_detail,
            "declined on the phone: the user did not start this login"
        );
        assert_eq!(state.token("P1").active, !disables);
    }
}

#[test]
fn new_phone_replaces_the_old_one_after_registering_its_key() {
    let mut state = state_with_privacyidea_phone("plain");
    trigger(&mut state, &[]);
    let nonce = poll_requests(&mut state)[0]["nonce"].clone();
    approve(&mut state, &nonce, None);
    pairing_url(&mut state, "push");
    state.now = state.now.plus_seconds(1);
    trigger(&mut state, &[("data", "x")]);
    assert_eq!(poll_requests(&mut state).len(), 1, "the old phone keeps working");
}

#[test]
fn unauthenticated_polls_get_the_same_error() {
    let mut state = state_with_privacyidea_phone("plain");
    let poll = |serial: &str, timestamp: &str, signature: String| Poll {
        serial: serial.to_owned(),
        timestamp: timestamp.to_owned(),
        signature,
    };
    let now = "2001-01-01T00:00:00Z";
    assert!(
        state
            .run(&poll("P1", now, sign_text(&format!("P1|{now}"))))
            .unwrap_err()
            .to_string()
            .contains("clock")
    );
    let now = iso_time(&state);
    let texts = [("P1", sign_text("x")), ("P1", "x".to_owned()), ("NONE", sign_text(&format!("NONE|{now}")))]
        .map(|(serial, signature)| state.run(&poll(serial, &now, signature)).unwrap_err().to_string());
    assert!(texts.iter().all(|text| text == "Could not verify signature!"), "{texts:?}");
}
