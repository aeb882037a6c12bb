//! Invalid values and unknown keys, whether new or already stored.

use std::sync::Arc;

use serde_json::json;
use tessera_core::configuration::Configuration;
use tessera_core::decide::config::RollbackTarget;
use tessera_core::decide::system::doctor::CheckConfiguration;
use tessera_core::decide::system::settings::{DelConfig, SetConfig};
use tessera_core::record::{Key, Record, SettingV1, SettingValue};
use tessera_core::secret::Purpose;
use tessera_core::settings::{self, Settings};

use super::typed_settings::{NONSENSE, typed_keys};
use super::{apply, cluster, export, roll_back, set, setting};
use crate::state::TestState;

const VERIFY: &str = "remote.verify_ssl_certificate";

/// A key, a value and what must be true while it is stored.
type Case = (&'static str, &'static str, fn(&Settings) -> bool);

fn form(entries: &[(&str, &str)]) -> SetConfig {
    SetConfig::Bulk(entries.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect())
}

fn unreadable(state: &mut TestState) -> Vec<String> {
    let findings = state.run(&CheckConfiguration).unwrap().into_iter();
    findings
        .filter(|finding| finding.code == "setting_unreadable")
        .flat_map(|finding| finding.names)
        .collect()
}

#[test]
fn a_safeguard_has_no_setting() {
    let mut state = cluster();
    for key in ["security.userservice_factor", "linotp.security.passkey_origins", "protection.block_spraying"]
    {
        let stored = key.trim_start_matches("linotp.");
        state.set(stored, "True");
        for result in [
            state.run(&form(&[(key, "False")])).map(drop),
            state.run(&DelConfig { key: Some(key.into()) }).map(drop),
        ] {
            assert!(result.unwrap_err().to_string().contains("no longer exists"), "{key}");
        }
        let exported = export(&mut state);
        assert!(exported["settings"].get(stored).is_none(), "{key}");
        apply(&mut state, &exported).unwrap();
    }
    let refusal = state.run(&form(&[("DefaultLockEnds", "0")])).unwrap_err();
    assert!(refusal.to_string().contains("at least '1s'"), "{refusal}");
}

#[test]
fn nonsense_is_rejected_for_every_setting() {
    let mut state = cluster();
    let before = export(&mut state);
    for key in typed_keys() {
        for name in [key, &format!("linotp.{key}")] {
            let single = |kind: Option<&str>| SetConfig::Single {
                key: name.to_owned(),
                value: Some(NONSENSE.to_owned()),
                kind: kind.map(str::to_owned),
                description: None,
            };
            for result in [
                state.run(&single(None)).map(drop),
                state.run(&single(Some("password"))).map(drop),
                state.run(&form(&[("A.valid", "1"), (name, NONSENSE)])).map(drop),
                apply(&mut state, &json!({ "settings": { name: NONSENSE } })).map(drop),
            ] {
                let message = result.expect_err(name).to_string();
                assert!(message.contains(key) && message.contains("expected"), "{name}: {message}");
            }
        }
    }
    assert_eq!(export(&mut state), before);
}

#[test]
fn misread_value_is_rejected_and_if_stored_is_safe_and_reported() {
    let cases: &[Case] = &[
        (VERIFY, "enabled", Settings::verifies_remote_certificates),
        ("DefaultLockEnds", "0", |read| read.lock_duration() == Some(900)),
        ("PassOnUserNoToken", "yes", |read| !read.allows_users_without_token()),
        ("PassOnUserNotFound", "1", |read| !read.accepts_unknown_users()),
        ("allowSamlAttributes", "true", |read| !read.returns_saml_attributes()),
        ("splitAtSign", "yes", |read| !read.split_at_sign()),
        ("PrependPin", "after", |read| !read.prepends_pin()),
        ("totp.hashlib", "SHA-256", |read| read.totp_hash() == "sha1"),
        ("DefaultChallengeValidityTime", "5m", |read| read.challenge_validity_seconds("Hmac") == 120),
        ("smsChallengeValidityTime", "5m", |read| read.challenge_validity_seconds("Sms") == 120),
        ("audit.retention_rows", "1m", |read| read.audit_retention().rows.is_none()),
        ("leavers.remove_after", "6m", |read| read.remove_leavers_after().is_none()),
        ("security.max_messages", "5000", |read| read.messages_max() == 1000),
        ("mayOverwriteClient", "::1, vpn", |read| read.client_overriding_hosts() == Some("::1")),
        ("yubico.url", "otp.example", |read| read.yubico_urls() == Some("otp.example")),
    ];
    let mut state = cluster();
    for (key, value, is_safe) in cases {
        assert!(state.run(&form(&[(key, value)])).is_err(), "{key}");
        state.set(key, value);
        assert!(is_safe(&Configuration::load(&state).settings), "{key}");
        assert_eq!(unreadable(&mut state), [*key]);
        state.delete(Key::Setting((*key).into()));
    }
}

#[test]
fn other_spellings_keep_their_meaning() {
    let cases: &[Case] = &[
        ("AutoResync", " ON ", Settings::auto_resync_enabled),
        ("DefaultResetFailCount", "yes", Settings::resets_fail_count),
        (VERIFY, "disabled", |read| !read.verifies_remote_certificates()),
        ("PrependPin", "", |read| !read.prepends_pin()),
        ("splitAtSign", "0", |read| !read.split_at_sign()),
        ("DefaultOtpLen", "7", |read| read.default_digits() == 7),
        ("totp.timeStep", "+45", |read| read.totp_time_step_seconds() == 45),
        ("totp.hashlib", "SHA256", |read| read.totp_hash() == "SHA256"),
        ("selfservice.auth_expiry", "0s", |read| read.selfservice_session_seconds() == 3600),
        ("mayOverwriteClient", "[::1]:1812,", |read| read.client_overriding_hosts().is_some()),
    ];
    let mut state = cluster();
    for (key, value, is_kept) in cases {
        set(&mut state, key, value);
        assert!(is_kept(&Configuration::load(&state).settings), "{key}");
    }
    assert_eq!(unreadable(&mut state), [""; 0]);
}

#[test]
fn a_form_of_empty_values_is_accepted_and_keeps_certificate_checks() {
    let mut state = cluster();
    let entries: Vec<_> = settings::all().map(|spec| (spec.key, "")).collect();
    assert_eq!(state.run(&form(&entries)).unwrap().warnings, [""; 0]);
    let settings = Configuration::load(&state).settings;
    assert!(settings.verifies_remote_certificates());
    assert_eq!((settings.totp_hash(), settings.remove_leavers_after()), ("sha1", None));
}

#[test]
fn stored_invalid_value_blocks_neither_forms_nor_exports_nor_rollbacks() {
    let mut state = cluster();
    state.set(VERIFY, "enabled");
    let warning = [format!("{VERIFY} has an invalid value: expected True or False")];
    assert_eq!(state.run(&form(&[(VERIFY, "enabled"), ("pagesize", "9")])).unwrap().warnings, warning);
    let exported = export(&mut state);
    assert_eq!(apply(&mut state, &exported).unwrap().items, []);
    let repaired = apply(&mut state, &json!({ "settings": { VERIFY: true } })).unwrap().version;
    assert_eq!(roll_back(&mut state, RollbackTarget::Undo(repaired)).unwrap().warnings, warning);
    assert_eq!(setting(&state, VERIFY).as_deref(), Some("enabled"));
}

#[test]
fn encrypting_a_typed_setting_is_rejected_and_can_be_repaired() {
    let mut state = cluster();
    let refusal = state.run(&form(&[("PrependPin", "True"), ("PrependPin.type", "password")])).unwrap_err();
    assert!(refusal.to_string().contains("cannot be stored encrypted"), "{refusal}");
    let sealed = state.keyring.seal(Purpose::Setting, "PrependPin", b"False", [1; 12]).unwrap();
    let entry = SettingV1 { value: SettingValue::Secret(sealed), kind: "".into(), description: "".into() };
    state.put(Key::Setting("PrependPin".into()), Record::Setting(Arc::new(entry)));
    assert!(Configuration::load(&state).settings.prepends_pin());
    assert_eq!(unreadable(&mut state), ["PrependPin"]);
    set(&mut state, "PrependPin", "False");
    assert!(!Configuration::load(&state).settings.prepends_pin());
}

#[test]
fn token_default_that_apps_do_not_support_gets_a_warning() {
    let reply = cluster().run(&form(&[("DefaultOtpLen", "8"), ("totp.timeStep", "45")])).unwrap();
    assert_eq!(reply.warnings, ["totp.timeStep must be 30 or 60 to enroll authenticator apps"]);
}

#[test]
fn misspelled_key_of_a_legacy_provider_gets_a_warning() {
    let reply = cluster().run(&form(&[("SMSProviderConfig", r#"{"PASWORD":"hush"}"#)])).unwrap();
    assert_eq!(reply.warnings, ["'PASWORD' is unknown (did you mean PASSWORD?)"]);
}

#[test]
fn unknown_key_is_stored_with_a_warning() {
    let mut state = cluster();
    for (key, end) in [
        ("audit.retention_day", "(did you mean audit.retention_days?)"),
        ("retention_rows", "(did you mean audit.retention_rows?)"),
        ("defaultotplen", "(did you mean DefaultOtpLen?)"),
        ("linotp.linotp.pagesize", "(did you mean pagesize?)"),
        ("DefualtChallengeValidityTime", "(did you mean DefaultChallengeValidityTime?)"),
        ("welcome_screen.version", "is not a Tessera setting"),
        ("DefaultRealm", "names a realm that does not exist"),
    ] {
        let warnings = state.run(&form(&[(key, "x")])).unwrap().warnings;
        assert!(matches!(&warnings[..], [only] if only.ends_with(end)), "{warnings:?}");
        assert_eq!(setting(&state, key).as_deref(), Some("x"));
    }
    let exported = export(&mut state);
    assert_eq!(apply(&mut state, &exported).unwrap().items, []);
}
