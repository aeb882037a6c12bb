//! Tests for `remote` and `radius` tokens, whose OTPs are verified by an upstream server.

use std::sync::Arc;

use tessera_core::audit::AuditRowV1;
use tessera_core::configuration::Configuration;
use tessera_core::decide::challenge::ChallengeReply;
use tessera_core::decide::decide;
use tessera_core::decide::login::validate::Check;
use tessera_core::decide::tokens::show::ShowTokens;
use tessera_core::decision::facts::{Answer, Facts, ForwardedLogin, Question, RemoteReply, RemoteServer};
use tessera_core::decision::{Refusal, Step};
use tessera_core::record::InfoValue;
use tessera_core::secret::Purpose;
use tessera_core::token::init::{Init, SeedSource, UpstreamParams};
use tessera_core::token::with_sealed_server;
use tessera_core::user::Serial;

use super::{enroll_err, init_for, login};
use crate::policies::site::policy_with_action;
use crate::state::TestState;
use crate::tokens::{
    RFC_OTPS, RFC_SEED, answer_request, check_request, enroll, init, serial_request, set_pin_policy,
    some_string, state_with_token,
};

const ACCEPTED: &str = r#"{"result": {"status": true, "value": true}, "detail": {"x": 1}}"#;
const REJECT_BODY: &str = r#"{"result": {"status": true, "value": false}}"#;
const OTP_LENGTHS_REPLY_BODY: &str = r#"{"result": {"status": true, "value": true},
    "detail": {"auth_info": [["pin_length", 6], ["otp_length", 6]]}}"#;
const CHALLENGE_BODY: &str = r#"{"result": {"status": true, "value": false},
    "detail": {"transactionid": "77", "message": "sms submitted"}}"#;

/// Builds an enrollment request for alice's token `A`, which delegates to token `OATH1` on a remote server.
fn remote_token_init(checks_pin: Option<bool>) -> Init {
    let remote = UpstreamParams {
        server: some_string("https://one.example/, https://two.example"),
        serial: some_string("OATH1"),
        checks_pin,
        ..UpstreamParams::default()
    };
    Init { seed: SeedSource::default(), remote, ..init_for("remote", "") }
}

fn http_forward_question(path: &str, user: &str, pass: &str, parameters: &[(&str, &str)]) -> Question {
    let server = |url: &str| RemoteServer::Http { url: format!("{url}{path}"), verify_tls: true };
    let parameters = parameters.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned())).collect();
    let state = |(name, text): &(String, String)| (name == "state").then(|| text.clone());
    let parameters: Vec<(String, String)> = parameters;
    let transaction = parameters.iter().find_map(state);
    let login = ForwardedLogin {
        client: TestState::new().caller.client.parse().ok(),
        user: user.to_owned(),
        pass: pass.into(),
        transaction,
        parameters,
        timeout_seconds: None,
        http: Default::default(),
    };
    Question::ForwardLogin {
        servers: vec![server("https://one.example"), server("https://two.example")],
        login: Box::new(login),
    }
}

fn serial_query(pass: &str) -> Question {
    http_forward_question("/validate/check_s", "", pass, &[("serial", "OATH1")])
}

fn pin_query(pass: &str) -> Question {
    http_forward_question("/validate/check_s", "", pass, &[("serial", "OATH1"), ("auth_info", "true")])
}

fn mock_reply(state: &mut TestState, question: Question, body: &str) {
    state.answers.push((question, Answer::Remote(RemoteReply::Http(body.to_owned()))));
}

fn query_count(state: &TestState) -> usize {
    state.questions.iter().filter(|question| matches!(question, Question::ForwardLogin { .. })).count()
}

#[test]
fn only_the_otp_is_sent_if_the_pin_is_checked_locally() {
    let mut state = TestState::with_users();
    assert_eq!(enroll(&mut state, &remote_token_init(None)).seed_text, None);
    mock_reply(&mut state, serial_query("123456"), ACCEPTED);
    mock_reply(&mut state, serial_query("654321"), REJECT_BODY);
    mock_reply(&mut state, serial_query("000000"), "<html>");
    login(&mut state, "pin123456", true);
    for (pass, reason) in
        [("pin654321", "wrong otp value"), ("pin000000", "no answer from the server that checks the OTP")]
    {
        login(&mut state, pass, false);
        assert_eq!(&*state.last_audit().action_detail, reason);
    }
    assert_eq!((state.usage("A").fail_count, query_count(&state)), (1, 3));
    for wrong in ["nip123456", "123456", "pin", ""] {
        login(&mut state, wrong, false);
    }
    assert_eq!(query_count(&state), 3, "no server is queried without the PIN");
}

#[test]
fn pin_and_otp_are_sent_if_the_pin_is_checked_upstream() {
    let mut state = state_with_token(&remote_token_init(Some(false)));
    mock_reply(&mut state, pin_query("theirs123456"), OTP_LENGTHS_REPLY_BODY);
    mock_reply(&mut state, pin_query("pin123456"), REJECT_BODY);
    login(&mut state, "theirs123456", true);
    let verdict = state.run(&Check { auth_info: true, ..check_request("alice", "theirs123456") }).unwrap();
    let lengths = vec![("pin_length".to_owned(), 6), ("otp_length".to_owned(), 6)];
    assert_eq!(verdict.auth_info, Some(lengths), "the other server knows where the PIN ends");
    login(&mut state, "pin123456", false);
    login(&mut state, "", false);
}

/// An upstream outage must not lock users out.
#[test]
fn unavailable_server_does_not_count_as_a_failure() {
    let mut state = state_with_token(&remote_token_init(None));
    for _ in 0..12 {
        login(&mut state, "pin123456", false);
    }
    assert!(state.last_audit().info.contains("did not respond"), "{}", state.last_audit().info);
    assert_eq!(state.usage("A").fail_count, 0);
}

#[test]
fn upstream_user_is_the_configured_or_submitted_name() {
    let mut state = TestState::with_users();
    let named = |user: Option<&str>| {
        let server = some_string("https://one.example https://two.example");
        let (user, realm) = (user.map(str::to_owned), some_string("theirs"));
        Init {
            remote: UpstreamParams { server, user, realm, ..UpstreamParams::default() },
            ..remote_token_init(None)
        }
    };
    enroll(&mut state, &named(Some("al")));
    mock_reply(
        &mut state,
        http_forward_question("/validate/check", "al", "123456", &[("realm", "theirs")]),
        ACCEPTED,
    );
    login(&mut state, "pin123456", true);
    enroll(&mut state, &named(None));
    mock_reply(&mut state, http_forward_question("", "alice", "123456", &[("realm", "corp")]), ACCEPTED);
    login(&mut state, "pin123456", true);
    // The upstream server has its own users, so it gets the submitted name rather than the canonical one.
    let alice = state.directory.iter_mut().find(|user| user.entry.login == "alice").unwrap();
    Arc::make_mut(&mut alice.entry).ignores_case = true;
    mock_reply(&mut state, http_forward_question("", "ALICE", "123456", &[("realm", "corp")]), ACCEPTED);
    assert!(state.run(&check_request("ALICE", "pin123456")).unwrap().accepted());
    state.set("remote.verify_ssl_certificate", "False");
    login(&mut state, "pin123456", false);
    let last = state.questions.last().unwrap();
    assert!(format!("{last:?}").contains("verify_tls: false"), "{last:?}");
}

/// The upstream challenge is wrapped in a local one, and the answer is forwarded with the upstream transaction id.
#[test]
fn upstream_challenges_are_relayed() {
    let mut state = state_with_token(&remote_token_init(Some(false)));
    mock_reply(&mut state, pin_query("theirs"), CHALLENGE_BODY);
    login(&mut state, "theirs", false);
    assert_eq!(state.usage("A").fail_count, 1, "without the policy it is a wrong OTP");
    set_challenge_response(&mut state);
    let issued = state.run(&check_request("alice", "theirs")).unwrap();
    let Some(ChallengeReply::One(issued)) = issued.challenge else { panic!("{issued:?}") };
    assert_eq!(issued.message, "sms submitted");
    let answer = |pass: &str| answer_request("alice", pass, issued.transaction_id.as_str());
    let parameters = [("serial", "OATH1"), ("state", "77"), ("auth_info", "true")];
    let upstream_query = |pass: &str| http_forward_question("/validate/check_s", "", pass, &parameters);
    mock_reply(&mut state, upstream_query("111111"), REJECT_BODY);
    mock_reply(&mut state, upstream_query("222222"), ACCEPTED);
    assert!(!state.run(&answer("111111")).unwrap().accepted());
    assert!(state.run(&answer("222222")).unwrap().accepted());
    assert!(!state.run(&answer("222222")).unwrap().accepted(), "the challenge is closed");
}

/// The answer comes without the password, so the first step must check it.
#[test]
fn an_upstream_challenge_needs_the_directory_password() {
    let challenged = RemoteReply::Challenged { state: "0x00ff".to_owned(), message: "Enter code".to_owned() };
    for (token, question, reply) in [
        (remote_token_init(Some(true)), serial_query("123456"), RemoteReply::Http(CHALLENGE_BODY.to_owned())),
        (radius_token_init(Some(true)), radius_question("123456", None), challenged),
    ] {
        let mut state = state_with_token(&token);
        set_pin_policy(&mut state, "otppin=password, challenge_response=*");
        state.answers.push((question, Answer::Remote(reply)));
        for (pass, is_challenged) in
            [("123456", false), ("wrong123456", false), ("alice-password123456", true)]
        {
            let verdict = state.run(&check_request("alice", pass)).unwrap();
            assert_eq!((verdict.accepted(), verdict.challenge.is_some()), (false, is_challenged), "{pass}");
        }
    }
}

fn set_challenge_response(state: &mut TestState) {
    state.run(&policy_with_action("challenge_response=*").request()).unwrap();
}

#[test]
fn locally_checked_pin_triggers_a_challenge() {
    let mut state = state_with_token(&remote_token_init(None));
    set_challenge_response(&mut state);
    let issued = state.run(&check_request("alice", "pin")).unwrap();
    let Some(ChallengeReply::One(issued)) = issued.challenge else { panic!("{issued:?}") };
    assert_eq!((issued.message.as_str(), query_count(&state)), ("Remote Otp: ", 0));
    mock_reply(&mut state, serial_query("123456"), ACCEPTED);
    let answer = answer_request("alice", "123456", issued.transaction_id.as_str());
    assert!(state.run(&answer).unwrap().accepted());
}

fn radius_token_init(checks_pin: Option<bool>) -> Init {
    let radius = UpstreamParams {
        server: some_string("radius.example:1645"),
        user: some_string("al"),
        secret: Some("geheim".into()),
        checks_pin,
        ..UpstreamParams::default()
    };
    Init { seed: SeedSource::default(), radius, ..init_for("radius", "") }
}

fn radius_question(pass: &str, state: Option<&str>) -> Question {
    let server = RemoteServer::Radius {
        host: "radius.example".to_owned(),
        port: 1645,
        secret: "geheim".into(),
        nas_identifier: "LinOTP".to_owned(),
        require_message_authenticator: true,
    };
    let transaction = state.map(str::to_owned);
    let login = ForwardedLogin {
        client: TestState::new().caller.client.parse().ok(),
        user: "al".to_owned(),
        pass: pass.into(),
        transaction,
        parameters: Vec::new(),
        timeout_seconds: None,
        http: Default::default(),
    };
    Question::ForwardLogin { servers: vec![server], login: Box::new(login) }
}

#[test]
fn radius_server_accepts_rejects_and_challenges() {
    let mut state = TestState::with_users();
    assert_eq!(enroll(&mut state, &radius_token_init(None)).seed_text, None, "the secret is not shown");
    let sealed = state.token("A").seed.clone().unwrap();
    assert_eq!(state.keyring.open(Purpose::Seed, "A", &sealed).unwrap().as_slice(), b"67656865696d");
    set_challenge_response(&mut state);
    let challenged = RemoteReply::Challenged { state: "0x00ff".to_owned(), message: "Enter code".to_owned() };
    for (question, reply) in [
        (radius_question("pin123456", None), RemoteReply::Accepted),
        (radius_question("wrong", None), RemoteReply::Rejected),
        (radius_question("ask", None), challenged),
        (radius_question("4711", Some("0x00ff")), RemoteReply::Accepted),
    ] {
        state.answers.push((question, Answer::Remote(reply)));
    }
    login(&mut state, "pin123456", true);
    login(&mut state, "wrong", false);
    let issued = state.run(&check_request("alice", "ask")).unwrap();
    let Some(ChallengeReply::One(issued)) = issued.challenge else { panic!("{issued:?}") };
    assert_eq!(issued.message, "Enter code");
    let transaction_id = some_string(issued.transaction_id.as_str());
    assert!(state.run(&Check { transaction_id, ..check_request("alice", "4711") }).unwrap().accepted());
    enroll(&mut state, &radius_token_init(Some(true)));
    state.answers.push((radius_question("123456", None), Answer::Remote(RemoteReply::Accepted)));
    login(&mut state, "pin123456", true);
    let by_serial = serial_request("A", "pin123456");
    assert!(state.run(&by_serial).unwrap().accepted(), "it needs no user");
}

#[test]
fn upstream_parameters_are_required() {
    let without = |change: fn(&mut UpstreamParams)| {
        let (mut remote, mut radius) = (remote_token_init(None), radius_token_init(None));
        change(&mut remote.remote);
        change(&mut radius.radius);
        (enroll_err(&remote), enroll_err(&radius))
    };
    let (remote, radius) = without(|params| params.server = None);
    assert_eq!(remote, Refusal::MissingParameter("remote.server"));
    assert_eq!(radius, Refusal::MissingParameter("radius.server"));
    let (remote, radius) = without(|params| params.server = Some("ftp://x/y:z".to_owned()));
    assert!(matches!(remote, Refusal::InvalidParameter { .. }), "{remote:?}");
    assert!(matches!(radius, Refusal::InvalidParameter { .. }), "{radius:?}");
    type Change = fn(&mut UpstreamParams);
    let table: [(Change, &str); 2] =
        [(|params| params.user = None, "radius.user"), (|params| params.secret = None, "radius.secret")];
    for (change, name) in table {
        let mut request = radius_token_init(None);
        change(&mut request.radius);
        assert_eq!(enroll_err(&request), Refusal::MissingParameter(name));
    }
}

/// The password in a URL is encrypted, and decrypted only for the upstream request.
#[test]
fn server_password_is_never_exposed() {
    let mut state = TestState::with_users();
    let server = |url: &str| {
        let remote = UpstreamParams {
            server: some_string(url),
            serial: some_string("OATH1"),
            ..UpstreamParams::default()
        };
        Init { seed: SeedSource::default(), remote, ..init_for("remote", "") }
    };
    enroll(&mut state, &server("https://me:geheim@one.example/, https://two.example"));
    let mut question = serial_query("123456");
    let Question::ForwardLogin { servers, .. } = &mut question else { panic!() };
    servers[0] = RemoteServer::Http {
        url: "https://me:geheim@one.example/validate/check_s".to_owned(),
        verify_tls: true,
    };
    mock_reply(&mut state, question, ACCEPTED);
    login(&mut state, "pin123456", true);
    let listing = state.run(&ShowTokens::default()).unwrap().rows[0].info.text();
    assert!(listing.contains("https://me:********@one.example/, https://two.example"), "{listing}");
    let stored = format!("{:?} {listing} {:?}", state.token("A"), state.audit);
    assert!(!stored.contains("geheim"), "{stored}");

    let Err(refusal) = state.run(&server("https://me:********@one.example/")) else {
        panic!("a masked password was accepted")
    };
    assert!(refusal.to_string().contains("enter the real password again"), "{refusal}");
    enroll(&mut state, &server("https://one.example, https://two.example"));
    assert_eq!(state.token("A").seed, None, "the former password is gone");
}

/// Sets up remote token `A` and RADIUS token `R`, whose servers are down, and local token `B` with the RFC 4226 seed.
fn state_with_local_token() -> TestState {
    let mut state = state_with_token(&remote_token_init(None));
    enroll(&mut state, &Init { serial: some_string("R"), ..radius_token_init(Some(true)) });
    enroll(&mut state, &init("B", RFC_SEED, "pin", "alice"));
    let down = Answer::Unavailable("no server can be reached".to_owned());
    for otp in RFC_OTPS.iter().chain(&["000000"]) {
        state.answers.extend([(serial_query(otp), down.clone()), (radius_question(otp, None), down.clone())]);
    }
    state
}

#[test]
fn local_match_skips_upstream_servers() {
    let mut state = state_with_local_token();
    login(&mut state, &format!("pin{}", RFC_OTPS[0]), true);
    assert_eq!((query_count(&state), &*state.last_audit().serial), (0, "B"));
    // This OTP does not match the local token, so the upstream servers must check it.
    login(&mut state, "pin000000", false);
    assert_eq!(
        (query_count(&state), state.max_concurrent_questions),
        (2, 2),
        "servers are queried concurrently"
    );
    let failures = ["A", "R", "B"].map(|serial| state.usage(serial).fail_count);
    assert_eq!(failures, [0, 0, 1], "an outage does not count as a failure");
    mock_reply(&mut state, serial_query("111111"), ACCEPTED);
    state.answers.push((radius_question("111111", None), Answer::Remote(RemoteReply::Rejected)));
    login(&mut state, "pin111111", true);
    assert_eq!((&*state.last_audit().serial, state.usage("B").fail_count), ("A", 0));
}

/// During an upstream outage, valid credentials for one token must not count as a failure against another token.
/// Tokens that share the PIN are the exception, because their OTPs could otherwise be guessed without limit.
#[test]
fn an_outage_counts_only_against_tokens_with_the_same_pin() {
    let mut state = state_with_token(&remote_token_init(None));
    enroll(&mut state, &init("B", RFC_SEED, "other", "alice"));
    login(&mut state, "pin123456", false);
    assert_eq!(["A", "B"].map(|serial| state.usage(serial).fail_count), [0, 0]);
    let AuditRowV1 { serial, action_detail, info, .. } = state.last_audit();
    assert_eq!((&**serial, &**action_detail), ("A", "no answer from the server that checks the OTP"));
    assert!(info.contains("token A: the remote OTP server did not respond"), "{info}");
    enroll(&mut state, &init("C", RFC_SEED, "pin", "alice"));
    login(&mut state, "pin123456", false);
    login(&mut state, "guess123456", false);
    assert_eq!(["A", "B", "C"].map(|serial| state.usage(serial).fail_count), [1, 1, 2]);
    login(&mut state, &format!("other{}", RFC_OTPS[0]), true);

    // Only the upstream server checks this PIN, so its validity is unknown.
    enroll(&mut state, &Init { serial: some_string("R"), ..radius_token_init(None) });
    login(&mut state, "nip123456", false);
    assert_eq!(["A", "B", "C", "R"].map(|serial| state.usage(serial).fail_count), [1, 1, 1, 0]);
}

/// Matching an empty PIN proves nothing about the caller.
#[test]
fn guesses_still_count_during_an_outage() {
    let mut state = state_with_token(&Init { pin: None, ..remote_token_init(None) });
    enroll(&mut state, &init("B", RFC_SEED, "other", "alice"));
    enroll(&mut state, &Init { serial: some_string("S"), pin: Some("word".into()), ..init_for("spass", "") });
    login(&mut state, "123456", false);
    login(&mut state, "guess", false);
    assert_eq!(["B", "S"].map(|serial| state.usage(serial).fail_count), [2, 2]);
}

/// Returns the result of alice's login while one query is outstanding, or `None` if the login has to wait for it.
fn result_while_pending(state: &TestState, pass: &str, slow_query: &Question) -> Option<bool> {
    let configuration = Arc::new(Configuration::load(state));
    let alice = state.directory.iter().find(|user| user.entry.login == "alice").unwrap();
    let mut answers: Vec<(Question, Answer)> = Vec::new();
    loop {
        let TestState { now, keyring, caller, .. } = state;
        let facts = Facts { now: *now, entropy: &[7; 32], keyring, caller, answers: &answers };
        match decide(state, configuration.clone(), facts, &check_request("alice", pass)) {
            Step::Done(decision) => return Some(decision.reply.unwrap().accepted()),
            Step::Ask(questions) if questions == [slow_query.clone()] => return None,
            Step::Ask(questions) => {
                for question in questions.into_iter().filter(|question| question != slow_query) {
                    let prepared = state.answers.iter().find(|(prepared, _)| *prepared == question);
                    let answer = prepared
                        .map_or(Answer::User(Some(alice.entry.clone())), |(_, answer)| answer.clone());
                    answers.push((question, answer));
                }
            }
            Step::Defect(defect) => panic!("{defect}"),
        }
    }
}

#[test]
fn one_accepting_server_is_enough() {
    let mut state = state_with_token(&remote_token_init(None));
    enroll(&mut state, &Init { serial: some_string("R"), ..radius_token_init(Some(true)) });
    mock_reply(&mut state, serial_query("123456"), ACCEPTED);
    mock_reply(&mut state, serial_query("654321"), REJECT_BODY);
    assert_eq!(result_while_pending(&state, "pin123456", &radius_question("123456", None)), Some(true));
    assert_eq!(result_while_pending(&state, "pin654321", &radius_question("654321", None)), None);
    // It does not matter which server responds first.
    state.answers.push((radius_question("123456", None), Answer::Remote(RemoteReply::Accepted)));
    assert_eq!(result_while_pending(&state, "pin123456", &serial_query("123456")), Some(true));
    login(&mut state, "pin123456", true);
}

#[test]
fn a_stored_plaintext_password_works_and_can_be_encrypted() {
    let mut state = TestState::with_users();
    let url = "http://me:geheim@one.example";
    enroll(&mut state, &remote_token_init(None));
    state.change_token("A", |token| {
        token.info.insert("remote.server".into(), InfoValue::Text(url.into()));
    });
    let mut question = serial_query("123456");
    let Question::ForwardLogin { servers, .. } = &mut question else { panic!() };
    *servers = vec![RemoteServer::Http { url: format!("{url}/validate/check_s"), verify_tls: true }];
    mock_reply(&mut state, question, ACCEPTED);
    login(&mut state, "pin123456", true);
    let listing = state.run(&ShowTokens::default()).unwrap().rows[0].info.text();
    assert!(listing.contains("me:********@one") && !listing.contains("geheim"), "{listing}");

    let (serial, before) = (Serial::from("A"), state.token("A"));
    let sealed = with_sealed_server(&state.keyring, &serial, &before, [5; 12]).unwrap().unwrap();
    assert!(!format!("{sealed:?}").contains("geheim"));
    assert_eq!(with_sealed_server(&state.keyring, &serial, &sealed, [6; 12]), Ok(None));
    state.change_token("A", |token| *token = sealed.clone());
    login(&mut state, "pin123456", true);
}
