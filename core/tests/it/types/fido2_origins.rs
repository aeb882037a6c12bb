//! `fido2`: the origins at which passkeys are accepted, and the policies that apply to every kind of login.

use tessera_core::record::InfoValue;

use super::fido2::{creation_options, log_in, log_in_usernameless, request, state};
use crate::authenticator::Authenticator;
use crate::state::TestState;
use crate::tokens::add_policy;

const OTP_SERVER_ORIGIN: &str = "https://otp.example.org";
const WIKI_ORIGIN: &str = "https://wiki.example.org";

fn set_origins(state: &mut TestState, origins: &str) {
    add_policy(state, "origins", "enrollment", &format!("fido2_origins={origins}"), "*");
}

/// Registers a device at this origin. Returns `None` if the registration is rejected.
fn register(state: &mut TestState, origin: &str) -> Option<Authenticator> {
    let mut device = Authenticator::new(1);
    origin.clone_into(&mut device.origin);
    let public_key = creation_options(state, "F1");
    state.run(&request("F1", Some(device.create(&public_key)))).ok().map(|_| device)
}

/// Logs in with and without a user name at each origin.
#[track_caller]
fn assert_origin_results(state: &mut TestState, device: &mut Authenticator, cases: &[(&str, bool)]) {
    for (origin, accepted) in cases {
        (*origin).clone_into(&mut device.origin);
        state.change_usage("F1", |usage| usage.fail_count = 0);
        assert_eq!(log_in(state, device), *accepted, "{origin}");
        assert_eq!(
            log_in_usernameless(state, device).1.verdict.accepted(),
            *accepted,
            "{origin} without a name"
        );
    }
}

#[test]
fn passkey_defaults_to_its_registration_origin() {
    let mut state = state();
    set_origins(&mut state, "https://portal.example.net");
    let mut device = register(&mut state, OTP_SERVER_ORIGIN).unwrap();
    let others = [("https://otp.example.org:8443", false), ("https://a.otp.example.org", false)];
    assert_origin_results(
        &mut state,
        &mut device,
        &[(OTP_SERVER_ORIGIN, true), (WIKI_ORIGIN, false), ("https://example.org", true)],
    );
    assert_origin_results(&mut state, &mut device, &others);
    assert_origin_results(
        &mut state,
        &mut device,
        &[("https://portal.example.net", true), ("https://example.org:8443", false)],
    );
}

#[test]
fn a_migrated_passkey_works_only_at_configured_origins() {
    let mut state = state();
    let mut device = register(&mut state, OTP_SERVER_ORIGIN).unwrap();
    // The old server has not recorded the origin of the registration.
    state.change_token("F1", |token| {
        let Some(InfoValue::Text(credential)) = token.info.get_mut("fido2_credential") else {
            panic!("not registered")
        };
        *credential =
            credential.replace(&format!("\"origin\":\"{OTP_SERVER_ORIGIN}\""), "\"migrated\":true").into();
    });
    assert_origin_results(
        &mut state,
        &mut device,
        &[(OTP_SERVER_ORIGIN, false), (WIKI_ORIGIN, false), ("https://example.org", true)],
    );
    set_origins(&mut state, OTP_SERVER_ORIGIN);
    assert_origin_results(&mut state, &mut device, &[(OTP_SERVER_ORIGIN, true), (WIKI_ORIGIN, false)]);
}

#[test]
fn configured_origins_replace_the_default() {
    let by_policy: fn(&mut TestState) = |state| set_origins(state, "https://OTP.example.org:443/");
    let by_setting: fn(&mut TestState) = |state| state.set("selfservice.url", "https://otp.example.org/mfa");
    for name in [by_policy, by_setting] {
        let mut state = state();
        let mut device = register(&mut state, WIKI_ORIGIN).unwrap();
        name(&mut state);
        assert_origin_results(
            &mut state,
            &mut device,
            &[(OTP_SERVER_ORIGIN, true), (WIKI_ORIGIN, false), ("https://example.org", true)],
        );

        state = self::state();
        name(&mut state);
        assert!(register(&mut state, WIKI_ORIGIN).is_none());
        assert!(register(&mut state, OTP_SERVER_ORIGIN).is_some());
    }
}

#[test]
fn other_origin_is_accepted_only_while_configured() {
    let mut state = state();
    set_origins(&mut state, "https://portal.example.net");
    let mut device = register(&mut state, "https://portal.example.net").unwrap();
    set_origins(&mut state, "https://other.example.net");
    assert_origin_results(
        &mut state,
        &mut device,
        &[("https://portal.example.net", false), (WIKI_ORIGIN, false)],
    );
}

#[test]
fn bare_host_name_from_windows_is_accepted() {
    let mut state = state();
    set_origins(&mut state, OTP_SERVER_ORIGIN);
    let foreign = [
        "",
        "null",
        "NULL",
        "http://example.org",
        "http://LAPTOP-7",
        "https://example.net",
        "https://example.org:x@example.net",
        "android:apk-key-hash:AAAA",
        "chrome-extension://abc",
        "file://",
        "//example.org",
    ];
    for origin in foreign {
        assert!(register(&mut state, origin).is_none(), "{origin}");
    }
    let mut device = register(&mut state, "example.org").unwrap();
    assert_origin_results(
        &mut state,
        &mut device,
        &[("LAPTOP-7", true), ("BÜRO_2", true), (OTP_SERVER_ORIGIN, true)],
    );
    assert_origin_results(&mut state, &mut device, &foreign.map(|origin| (origin, false)));
}

#[test]
fn authenticator_allowlist_applies_to_usernameless_logins() {
    let mut state = state();
    let mut device = register(&mut state, OTP_SERVER_ORIGIN).unwrap();
    for (model, accepted) in [("x", false), ("07070707-0707-0707-0707-070707070707", true)] {
        add_policy(&mut state, "m", "authorization", &format!("fido2_allowed_authenticators={model}"), "*");
        assert_eq!(log_in_usernameless(&mut state, &mut device).1.verdict.accepted(), accepted);
    }
}
