//! Enrollment: parameter validation, stored data and replies.

use tessera_core::decide::directory::user::UserParams;
use tessera_core::decision::Refusal;
use tessera_core::record::{InfoValue, Pin, TokenType};
use tessera_core::secret::{Purpose, SecretText};
use tessera_core::time::UnixMillis;
use tessera_core::token::init::{Init, SeedSource};
use tessera_core::user::Owner;

use crate::state::TestState;
use crate::tokens::{RFC_OTPS, RFC_SEED, SEED, alice_with_token, check, enroll, init, state_with_token};

fn genkey_request(token_type: &str, hashlib: Option<&str>) -> Init {
    Init {
        token_type: Some(token_type.to_owned()),
        seed: SeedSource { provided: None, generate: true },
        hashlib: hashlib.map(str::to_owned),
        ..Init::default()
    }
}

#[track_caller]
fn enroll_err(request: &Init) -> Refusal {
    let mut state = TestState::with_users();
    let refusal = state.run(request).unwrap_err();
    let row = state.last_audit();
    assert!(!row.success);
    assert!(row.info.contains(&refusal.to_string()));
    refusal
}

#[test]
fn new_token_has_the_defaults() {
    let mut state = TestState::with_users();
    state.now = UnixMillis(1_795_293_016_789);
    let enrolled = enroll(&mut state, &init("A", RFC_SEED, "pin", "alice"));
    assert_eq!(enrolled.serial.as_str(), "A");
    assert_eq!(enrolled.seed_text.unwrap().expose(), RFC_SEED);
    assert_eq!(
        enrolled.otpauth_url.unwrap().expose(),
        "otpauth://hotp/LinOTP:alice?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&counter=0&issuer=LinOTP"
    );
    let token = state.token("A");
    assert_eq!(token.token_type, TokenType::Hmac);
    assert_eq!(
        (token.digits, token.count_window, token.sync_window, token.fail_count_max),
        (6, 10, 1000, 10)
    );
    assert_eq!((token.active, &*token.description), (true, ""));
    assert_eq!(token.created_at, UnixMillis::from_seconds(1_795_293_016), "whole seconds");
    assert_eq!(token.realms, ["corp".into()]);
    assert_eq!(token.owner, Some(Owner { resolver: TestState::spec("staff"), user_id: "u1".into() }));
    assert_eq!(token.info.get("hashlib"), Some(&InfoValue::Text("sha1".into())));
    assert_eq!(token.info.len(), 1);
    assert!(matches!(token.pin, Pin::Hashed(_)));
    let row = state.last_audit();
    assert_eq!((row.success, &*row.serial, &*row.token_type), (true, "A", "HMAC"));
    assert_eq!((&*row.user, &*row.realm), ("alice", "corp"));
}

#[test]
fn seed_is_stored_as_typed_and_sealed_for_its_token() {
    let state = state_with_token(&init("A", "31 32-33 aB", "", ""));
    let sealed = state.token("A").seed.clone().unwrap();
    assert_eq!(state.keyring.open(Purpose::Seed, "A", &sealed).unwrap().as_slice(), b"313233aB");
    assert!(state.keyring.open(Purpose::Seed, "B", &sealed).is_err());
}

#[test]
fn new_tokens_use_configured_defaults() {
    let mut state = TestState::with_users();
    for (key, value) in [
        ("DefaultOtpLen", "8"),
        ("DefaultCountWindow", "11"),
        ("DefaultSyncWindow", "12"),
        ("DefaultMaxFailCount", "13"),
        ("totp.timeStep", "60"),
        ("totp.timeWindow", "300"),
        ("totp.timeShift", "-60"),
        ("totp.hashlib", "sha256"),
    ] {
        state.set(key, value);
    }
    let serial = enroll(&mut state, &genkey_request("totp", None)).serial;
    let token = state.token(serial.as_str());
    assert_eq!((token.digits, token.count_window, token.sync_window, token.fail_count_max), (8, 11, 12, 13));
    assert_eq!(token.info.get("timeStep"), Some(&InfoValue::Integer(60)));
    assert_eq!(token.info.get("timeWindow"), Some(&InfoValue::Integer(300)));
    assert_eq!(token.info.get("hashlib"), Some(&InfoValue::Text("sha256".into())));
    assert_eq!(state.usage(serial.as_str()).time_shift, -60);
    let custom = Init {
        otplen: Some(6),
        time_step: Some(30),
        time_window: Some(90),
        time_shift: Some(30),
        ..genkey_request("totp", Some("SHA512"))
    };
    let enrolled = enroll(&mut state, &custom);
    let token = state.token(enrolled.serial.as_str());
    assert_eq!(token.digits, 6);
    assert_eq!(token.info.get("timeStep"), Some(&InfoValue::Integer(30)));
    assert_eq!(token.info.get("timeWindow"), Some(&InfoValue::Integer(90)));
    assert_eq!(token.info.get("hashlib"), Some(&InfoValue::Text("sha512".into())));
    assert_eq!(state.usage(enrolled.serial.as_str()).time_shift, 30);
}

#[test]
fn builds_the_totp_uri() {
    let mut state = TestState::with_users();
    let request = Init {
        token_type: Some("totp".to_owned()),
        otplen: Some(8),
        hashlib: Some("sha256".to_owned()),
        time_step: Some(60),
        ..init("T 1", RFC_SEED, "", "")
    };
    assert_eq!(
        enroll(&mut state, &request).otpauth_url.unwrap().expose(),
        "otpauth://totp/LinOTP:T%201?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ\
         &digits=8&algorithm=SHA256&period=60&issuer=LinOTP"
    );
}

#[test]
fn generated_seeds_are_as_long_as_the_hash() {
    let mut state = TestState::with_users();
    for token_type in ["hmac", "totp"] {
        for (hashlib, bytes) in [(None, 20), (Some("sha1"), 20), (Some("sha256"), 32), (Some("sha512"), 64)] {
            let seed = enroll(&mut state, &genkey_request(token_type, hashlib)).seed_text.unwrap();
            assert_eq!(seed.expose().len(), bytes * 2, "{token_type} {hashlib:?}");
            assert!(seed.expose().chars().all(|c| matches!(c, '0'..='9' | 'a'..='f')));
        }
    }
}

#[test]
fn generated_seeds_differ() {
    let mut state = TestState::with_users();
    let first = enroll(&mut state, &genkey_request("hmac", None)).seed_text.unwrap();
    assert_ne!(first, enroll(&mut state, &genkey_request("hmac", None)).seed_text.unwrap());
}

#[test]
fn unknown_hash_falls_back_to_sha1_except_for_generated_totp_seeds() {
    let mut state = TestState::with_users();
    let unknown_hash = Init { hashlib: Some("whirlpool".to_owned()), ..init("A", RFC_SEED, "", "alice") };
    let url = enroll(&mut state, &unknown_hash).otpauth_url.unwrap();
    assert!(!url.expose().contains("algorithm"));
    assert!(check(&mut state, "alice", RFC_OTPS[0]));
    assert_eq!(
        enroll(&mut state, &genkey_request("hmac", Some("whirlpool"))).seed_text.unwrap().expose().len(),
        40
    );
    assert!(matches!(
        enroll_err(&genkey_request("totp", Some("whirlpool"))),
        Refusal::InvalidParameter { .. }
    ));
}

#[test]
fn seed_needs_exactly_one_source() {
    let both = SeedSource { provided: Some(SecretText::from(SEED)), generate: true };
    let build = |token_type: &str, seed: SeedSource| Init {
        token_type: Some(token_type.to_owned()),
        seed,
        ..Init::default()
    };
    assert_eq!(enroll_err(&build("hmac", both.clone())), Refusal::SeedAndGenkey);
    let mut state = TestState::with_users();
    let seed = enroll(&mut state, &build("totp", both)).seed_text.unwrap();
    assert_ne!(seed.expose(), SEED, "generated");
    for token_type in ["hmac", "totp"] {
        assert_eq!(
            enroll_err(&build(token_type, SeedSource::default())),
            Refusal::MissingParameter("otpkey")
        );
        let empty = SeedSource { provided: Some(SecretText::from("")), generate: false };
        assert_eq!(enroll_err(&build(token_type, empty)), Refusal::MissingParameter("otpkey"));
    }
}

#[test]
fn rejects_invalid_seeds() {
    for token_type in ["hmac", "totp"] {
        let with_seed =
            |seed: &str| Init { token_type: Some(token_type.to_owned()), ..init("A", seed, "", "") };
        assert_eq!(
            enroll_err(&with_seed("31323z")).to_string(),
            "The provided token seed contains non-hexadecimal characters"
        );
        assert!(matches!(enroll_err(&with_seed("313")), Refusal::InvalidSeed(_)), "odd number of digits");
        assert!(matches!(enroll_err(&with_seed(&"ab".repeat(600))), Refusal::InvalidSeed(_)), "too long");
    }
}

#[test]
fn rejects_parameters_that_authenticator_apps_do_not_support() {
    for digits in [0, 5, 7, 9, 10, u32::MAX] {
        let request = Init { otplen: Some(digits), ..init("A", SEED, "", "") };
        assert!(matches!(enroll_err(&request), Refusal::InvalidParameter { .. }), "{digits} digits");
    }
    for step in [0, 1, 29, 45, u64::MAX] {
        let request =
            Init { token_type: Some("totp".to_owned()), time_step: Some(step), ..init("A", SEED, "", "") };
        assert_eq!(enroll_err(&request).kind().name(), "invalid", "{step} s");
    }
}

#[test]
fn rejected_enrollment_writes_nothing() {
    let mut state = TestState::with_users();
    let decision = state.decide(&Init { otplen: Some(7), ..init("A", SEED, "", "") });
    assert!(decision.reply.is_err());
    assert!(decision.txn.writes.is_empty());
}

#[test]
fn type_must_be_known_and_cannot_change() {
    let unknown = Init { token_type: Some("tagespasswort".to_owned()), ..init("A", SEED, "", "") };
    assert_eq!(enroll_err(&unknown), Refusal::UnknownTokenType("tagespasswort".to_owned()));
    let mut state = alice_with_token();
    let other = Init { token_type: Some("totp".to_owned()), ..init("A", SEED, "", "") };
    assert!(matches!(state.run(&other), Err(Refusal::TokenTypeMismatch { .. })));
    let same = Init { token_type: Some("HmAc".to_owned()), ..init("A", SEED, "", "") };
    assert!(state.run(&same).is_ok());
}

#[test]
fn owner_must_exist() {
    let request = init("A", SEED, "", "mallory");
    assert_eq!(
        enroll_err(&request),
        Refusal::UnknownOwner { login: "mallory".to_owned(), realm: "corp".to_owned() }
    );
    let wrong_realm = init("A", SEED, "", "alice@lab");
    assert_eq!(
        enroll_err(&wrong_realm),
        Refusal::UnknownOwner { login: "alice".to_owned(), realm: "lab".to_owned() }
    );
}

#[test]
fn uses_the_requested_or_default_realm() {
    let enrolled = |user: &str, realm: Option<&str>| {
        let mut state = TestState::with_users();
        state.add_realm("second", &["staff"]);
        let user = UserParams { user: user.to_owned(), realm: realm.map(str::to_owned), res_conf: None };
        enroll(&mut state, &Init { user, ..init("A", SEED, "", "") });
        let realms: Vec<String> = state.token("A").realms.iter().map(ToString::to_string).collect();
        realms.join(" ")
    };
    // The token joins one realm only, not every realm that contains the user's resolver.
    assert_eq!(enrolled("alice", None), "corp");
    assert_eq!(enrolled("alice@second", None), "second");
    assert_eq!(enrolled("alice", Some("SECOND")), "second");
    assert_eq!(enrolled("", Some("Lab")), "lab");
    assert_eq!(enrolled("", Some("nowhere")), "");
    assert_eq!(enrolled("", None), "");
}

#[test]
fn reenrollment_keeps_unspecified_fields() {
    let mut state = alice_with_token();
    state.change_token("A", |token| {
        token.description = "blue one".into();
        (token.count_window, token.sync_window, token.fail_count_max) = (3, 4, 5);
        token.info.insert("colour".into(), InfoValue::Text("blue".into()));
        token.active = false;
    });
    state.change_usage("A", |usage| {
        (usage.next_counter, usage.fail_count, usage.count_auth) = (9, 2, Some(7));
    });
    let before = state.token("A");
    state.now = state.now.plus_seconds(1000);
    enroll(&mut state, &Init { pin: None, ..init("A", RFC_SEED, "", "") });
    let token = state.token("A");
    assert_eq!((&token.pin, &token.owner, token.created_at), (&before.pin, &before.owner, before.created_at));
    assert_eq!((&*token.description, token.active), ("blue one", false));
    assert_eq!((token.count_window, token.sync_window, token.fail_count_max), (3, 4, 5));
    assert_eq!(token.info.get("colour"), Some(&InfoValue::Text("blue".into())));
    assert_eq!(token.realms, ["corp".into()], "an assigned token keeps its realms");
    let usage = state.usage("A");
    assert_eq!((usage.next_counter, usage.fail_count, usage.count_auth), (0, 0, Some(7)));
    enroll(&mut state, &Init { pin: None, enable: Some(true), ..init("A", RFC_SEED, "", "bob") });
    assert!(check(&mut state, "bob", "pin755224"));
    assert!(!check(&mut state, "alice", "pin287082"));
}

#[test]
fn pin_is_reversible_on_request_only() {
    let mut state = state_with_token(&Init { encrypt_pin: true, ..init("A", SEED, "pin", "") });
    let Pin::Reversible(sealed) = state.token("A").pin.clone() else { panic!("hashed") };
    assert_eq!(state.keyring.open(Purpose::UserPin, "A", &sealed).unwrap().as_slice(), b"pin");
    enroll(&mut state, &Init { pin: None, ..init("B", SEED, "", "") });
    assert_eq!(state.token("B").pin, Pin::Unset);
}

#[test]
fn token_may_be_enrolled_disabled() {
    let mut state = state_with_token(&Init { enable: Some(false), ..init("A", SEED, "", "alice") });
    assert!(!check(&mut state, "alice", "870581"));
    assert_eq!(&*state.last_audit().action_detail, "Token inactive");
}

#[test]
fn description_is_truncated_to_eighty_characters() {
    let state = state_with_token(&Init { description: Some("ü".repeat(81)), ..init("A", SEED, "", "") });
    assert_eq!(&*state.token("A").description, "ü".repeat(80));
}

#[test]
fn scope_is_stored_and_sets_the_default_description() {
    let path = |list: &str| Some(format!(r#"{{"path":[{list}]}}"#));
    for (scope, rollout, description, stored, expected) in [
        (None, false, None, None, ""),
        (None, true, None, path(r#""userservice""#), "rollout token"),
        (path(r#""validate""#), true, None, path(r#""validate""#), "rollout token"),
        (path(r#""userservice""#), false, Some("mine"), path(r#""userservice""#), "mine"),
        (path(r#""elsewhere""#), false, None, path(r#""elsewhere""#), ""),
        (path(""), false, None, path(""), ""),
    ] {
        let request = Init {
            scope: scope.clone(),
            rollout,
            description: description.map(str::to_owned),
            ..init("A", SEED, "", "")
        };
        let state = state_with_token(&request);
        let token = state.token("A");
        assert_eq!(token.info.get("scope"), stored.map(|json| InfoValue::Json(json.into())).as_ref());
        assert_eq!(&*token.description, expected, "{scope:?}");
    }
    for malformed in ["{", r#"{"path":"validate"}"#, "validate", "[1]"] {
        let request = Init { scope: Some(malformed.to_owned()), ..init("A", SEED, "", "") };
        assert!(
            matches!(enroll_err(&request), refusal if refusal.parameter() == Some("scope")),
            "{malformed}"
        );
    }
}

#[test]
fn secrets_are_not_in_debug_output() {
    let mut state = TestState::with_users();
    let request = init("A", SEED, "geheim", "");
    let enrolled = enroll(&mut state, &request);
    let output = format!("{request:?} {enrolled:?} {:?} {:?}", state.token("A"), state.last_audit());
    for secret in [SEED, "geheim", "secret="] {
        assert!(!output.contains(secret), "{output}");
    }
}
