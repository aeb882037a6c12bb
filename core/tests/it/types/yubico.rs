//! Yubikeys verified by a validation server. Signatures were generated with
//! `printf 'nonce=…&otp=…&status=…&t=…' | openssl dgst -sha1 -hmac secret -binary | base64`.

use tessera_core::decision::Refusal;
use tessera_core::decision::facts::{Answer, Question};
use tessera_core::secret::SecretText;
use tessera_core::token::init::{Init, SeedSource};

use super::{enroll_err, init_for, login};
use crate::state::TestState;
use crate::tokens::{RFC_SEED, enroll, init};

const OTP: &str = "vvincredibletrerdegkkrkkneieultcjdghrejjbckh";

fn yubico_init_request(id: Option<&str>) -> Init {
    Init { seed: SeedSource::default(), yubico_id: id.map(str::to_owned), ..init_for("yubico", "") }
}

fn question(otp: &str) -> Question {
    Question::ValidateYubico {
        urls: vec!["https://one.example/verify".to_owned(), "https://two.example/verify".to_owned()],
        client_id: "87".to_owned(),
        secret: SecretText::from("c2VjcmV0"),
        otp: SecretText::from(otp),
    }
}

/// Mocks a server that returns this status and signature.
fn state(status: &str, signature: &str) -> TestState {
    let mut state = TestState::with_users();
    let enrolled = enroll(&mut state, &yubico_init_request(Some("vvincrediblexxxx")));
    assert_eq!(enrolled.seed_text, None);
    assert_eq!(state.token("A").digits, 44);
    state.set("yubico.url", "https://one.example/verify, https://two.example/verify");
    state.set("yubico.id", "87");
    // The Base64 encoding of `secret`.
    state.set("yubico.secret", "c2VjcmV0");
    let body = match status {
        // Yubico's server omits the OTP and nonce for this status.
        "BAD_OTP" => format!("h={signature}\r\nt=2026-11-22T02:00:00Z0123\r\nstatus={status}\r\n\r\n"),
        _ => format!("h={signature}\r\notp={OTP}\r\nnonce=n0\r\nstatus={status}\r\n"),
    };
    state.answers.push((question(OTP), Answer::Yubico { nonce: "n0".to_owned(), body }));
    state
}

#[test]
fn signed_ok_is_accepted() {
    let mut state = state("OK", OK_MAC);
    login(&mut state, &format!("pin{OTP}"), true);
    assert_eq!(state.questions.iter().filter(|recorded| **recorded == question(OTP)).count(), 1);
}

/// Server errors must not lock users out.
#[test]
fn only_a_signed_rejection_counts_as_a_failure() {
    for (status, signature, failures) in [
        ("BAD_OTP", "iJyGYI5YLUnEXRqqrZghnug6q4I=", 1),
        ("REPLAYED_OTP", REPLAYED_MAC, 1),
        ("BACKEND_ERROR", "KibbHSEtPP2AGHHo/eC6hU8B+e0=", 0),
        ("REPLAYED_REQUEST", "SrbVzm7lLALCxIN5yROuTRRFhiw=", 0),
        ("NO_SUCH_CLIENT", "", 0),
        ("OK", REPLAYED_MAC, 0),
        ("BAD_OTP", "", 0),
    ] {
        let mut state = state(status, signature);
        login(&mut state, &format!("pin{OTP}"), false);
        assert_eq!(state.usage("A").fail_count, failures, "{status}");
    }
}

/// With Caps Lock on, a Yubikey types its OTP in uppercase.
#[test]
fn otp_is_case_insensitive() {
    let mut state = state("OK", OK_MAC);
    login(&mut state, &format!("pin{}", OTP.to_uppercase()), true);
}

#[test]
fn server_is_queried_only_if_pin_and_public_id_match() {
    let mut state = state("OK", OK_MAC);
    for wrong in [format!("nip{OTP}"), format!("pin{}", OTP.replace("vvin", "vvit")), "pin".to_owned()] {
        login(&mut state, &wrong, false);
    }
    // This is not valid modhex, so it is rejected without querying the server.
    let failures = state.usage("A").fail_count;
    login(&mut state, &format!("pin{}", OTP.replace("trer", "trea")), false);
    assert_eq!(state.usage("A").fail_count, failures + 1);
    assert!(!state.questions.iter().any(|question| matches!(question, Question::ValidateYubico { .. })));
}

/// Anyone impersonating the server can sign with an empty key. The signature comes from Python's `hmac.new(b"", …)`.
#[test]
fn empty_secret_is_treated_as_missing() {
    let mut state = state("OK", "kdqT8QS4rSxZecfuK0SrOxaWBhA=");
    state.set("yubico.secret", " ");
    login(&mut state, &format!("pin{OTP}"), false);
    assert!(state.last_audit().info.contains("yubico.id and yubico.secret"));
}

/// If failures were counted, ten logins during an outage would lock the other token.
#[test]
fn outage_does_not_count_against_a_token_with_another_pin() {
    let mut state = state("BACKEND_ERROR", "KibbHSEtPP2AGHHo/eC6hU8B+e0=");
    enroll(&mut state, &init("B", RFC_SEED, "other", "alice"));
    for _ in 0..2 {
        login(&mut state, &format!("pin{OTP}"), false);
        state.answers.clear();
    }
    assert_eq!(["A", "B"].map(|serial| state.usage(serial).fail_count), [0, 0]);
}

/// A missing server or configuration is not the user's fault, so it does not count as a failed attempt.
#[test]
fn token_is_skipped_without_a_server_or_configuration() {
    let mut state = state("OK", OK_MAC);
    state.answers.clear();
    login(&mut state, &format!("pin{OTP}"), false);
    assert!(state.last_audit().info.contains("no Yubico validation server"), "{}", state.last_audit().info);
    state.set("yubico.id", "");
    login(&mut state, &format!("pin{OTP}"), false);
    assert!(state.last_audit().info.contains("yubico.id and yubico.secret"));
    state.set("yubico.id", "87");
    state.set("yubico.url", "http://api.yubico.com/wsapi/verify");
    login(&mut state, &format!("pin{OTP}"), false);
    assert!(state.last_audit().info.contains("require https"));
    assert_eq!(state.usage("A").fail_count, 0);
}

#[test]
fn public_id_is_required() {
    assert_eq!(enroll_err(&yubico_init_request(None)), Refusal::MissingParameter("yubico.tokenid"));
    for id in ["", "vvincredibl"] {
        assert!(
            matches!(enroll_err(&yubico_init_request(Some(id))), Refusal::InvalidParameter { .. }),
            "{id:?}"
        );
    }
}

const OK_MAC: &str = "VHkQet05qvUjKZQBgwUZu0IyK2k=";
const REPLAYED_MAC: &str = "fKbEyGzWyBkS7fWEABdrcCZLFRo=";
