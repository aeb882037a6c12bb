//! The meaning of privacyIDEA's settings, gateways and token states. The expected values follow the source code of
//! privacyIDEA 3.10 and 3.14, and of eduMFA.

use serde_json::{Value, json};
use tessera_client::Method;
use tessera_migrate::Plan;
use tessera_migrate::report::Direction::{self, Either, MayAccept, MayReject};
use tessera_migrate::report::Kind;

use super::fixture::{Migration, Sample, text};

async fn plan_after(statements: &[&str]) -> Plan {
    let sample = Sample::copy("privacyidea");
    sample.execute(&statements.join(";")).await;
    sample.read().await
}

fn set(key: &str, value: &str) -> String {
    format!("REPLACE INTO config (Key, Value) VALUES ('{key}', '{value}')")
}

fn info(serial: &str, key: &str, value: &str) -> String {
    format!(
        "REPLACE INTO tokeninfo (token_id, Key, Value) SELECT id, '{key}', '{value}' FROM token WHERE serial = '{serial}'"
    )
}

fn token(plan: &Plan, serial: &str) -> Value {
    json!(plan.tokens.iter().find(|token| token.serial == serial).unwrap())
}

fn effects(plan: &mut Plan, kind: Kind, name: &str) -> Vec<Direction> {
    plan.report.entry(kind, name).affects.iter().map(|effect| effect.direction).collect()
}

#[tokio::test]
async fn missing_settings_get_the_old_defaults() {
    let validities = [set("DefaultChallengeValidityTime", "45"), set("WebauthnChallengeValidityTime", "70")];
    let plan = plan_after(&["DELETE FROM config", &validities.join(";")]).await;
    for (key, value) in [
        ("splitAtSign", "True"),
        ("PrependPin", "True"),
        ("AutoResync", "False"),
        ("AutoResyncTimeout", "300"),
        ("SMSBlockingTimeout", "0"),
        ("EmailChallengeValidityTime", "120"),
        ("SmsChallengeValidityTime", "300"),
        ("PushChallengeValidityTime", "45"),
        ("FIDO2ChallengeValidityTime", "70"),
    ] {
        assert_eq!(plan.settings[key].value.expose(), value, "{key}");
    }
}

#[tokio::test]
async fn only_known_settings_and_handlers_are_harmless() {
    let settings = [set("NewRule", "1"), set("SerialLength", "9"), set("IncFailCountOnFalsePin", "0")];
    let mut plan =
        plan_after(&[&settings.join(";"), "UPDATE eventhandler SET event = 'validate_check'"]).await;
    assert_eq!(effects(&mut plan, Kind::Setting, "NewRule"), [Either]);
    assert_eq!(effects(&mut plan, Kind::Setting, "SerialLength"), []);
    assert_eq!(effects(&mut plan, Kind::Setting, "FailCounterIncOnFalsePin"), [MayReject, Either]);
    assert_eq!(effects(&mut plan, Kind::Feature, "eventhandler"), []);
    let mut plan = plan_after(&[
        "UPDATE eventhandler SET event = 'token_init, validate_check', handlermodule = 'Token'",
    ])
    .await;
    assert_eq!(effects(&mut plan, Kind::Feature, "eventhandler"), [Either]);
}

#[tokio::test]
async fn gateways_still_report_their_clients() {
    for (old, new, is_exact) in [
        ("192.0.2.1,192.0.2.8/30>0.0.0.0/0", Some("192.0.2.1, 192.0.2.8/30"), true),
        ("192.0.2.1>198.51.100.0/24", Some("192.0.2.1"), false),
        ("192.0.2.1>192.0.2.2>0.0.0.0/0", Some("192.0.2.1, 192.0.2.2"), false),
        ("192.0.2.1>0.0.0.0/0>0.0.0.0/0", Some("192.0.2.1"), false),
        ("192.0.2.1, gateway", None, false),
    ] {
        let mut plan = plan_after(&[&set("OverrideAuthorizationClient", old)]).await;
        for key in ["mayOverwriteClient", "client.FORWARDED_PROXY"] {
            assert_eq!(plan.settings.get(key).map(|setting| setting.value.expose()), new, "{old}");
        }
        let entry = plan.report.entry(Kind::Setting, "OverrideAuthorizationClient");
        assert_eq!(entry.weakens_security, !is_exact, "{old}");
        assert!(entry.notes.concat().contains("http.trusted_proxies"));
    }
}

#[tokio::test]
async fn gateway_replies_are_searched_for_the_literal_text() {
    for key in ["RETURN_SUCCESS", "RETURN_FAIL"] {
        let update = format!(
            "UPDATE smsgatewayoption SET Key = '{key}', Value = 'queued (1)' WHERE Key = 'RETURN_SUCCESS'"
        );
        let plan = plan_after(&[&update]).await;
        let gateway = plan.providers.iter().find(|provider| provider.name == "gateway").unwrap();
        let config: Value = serde_json::from_str(gateway.config.expose()).unwrap();
        let rule = text(&config[format!("{key}_REGEX")]);
        let rule = tessera_core::policy::condition::pattern::UnanchoredRegex::parse(rule).unwrap();
        assert!(rule.is_match(r#"{"id":7,"status":"queued (1)"}"#) && !rule.is_match("queued 1"));
        assert_eq!(config.get(key), None);
    }
}

#[tokio::test]
async fn additional_realms_depend_on_the_old_version() {
    let v3_10 = "DROP TABLE authentication_log; DROP TABLE tokencontainertemplate";
    let pin_policy = |realms| {
        format!(
            "DELETE FROM policy WHERE name != 'otppin_user'; UPDATE policy SET active = 1, realm = '{realms}'"
        )
    };
    for (version, policy_realms, realms, expected) in [
        ("SELECT 1", "", json!(["hauptsitz"]), vec![]),
        ("ALTER TABLE privacyideaserver RENAME TO edumfaserver", "", json!(["hauptsitz"]), vec![]),
        ("DROP TABLE authentication_log", "", json!(["hauptsitz"]), vec![MayReject]),
        (v3_10, "", json!(["archiv", "hauptsitz"]), vec![]),
        (v3_10, "hauptsitz", json!(["hauptsitz"]), vec![MayReject]),
        (v3_10, "*, !archiv", json!(["hauptsitz"]), vec![MayReject]),
    ] {
        let mut plan = plan_after(&["PRAGMA foreign_keys = OFF", version, &pin_policy(policy_realms)]).await;
        assert_eq!(token(&plan, "OATH0008")["realms"], realms, "{version} {policy_realms}");
        assert_eq!(effects(&mut plan, Kind::Token, "OATH0008"), expected, "{version} {policy_realms}");
    }
}

#[tokio::test]
async fn losing_a_token_does_not_waive_the_second_factor() {
    let migration = Migration::start_without_servers("privacyidea").await;
    // Marta's token loses the realm `archiv`, Aylin is its second owner, and Linus has only unsupported tokens.
    let changes =
        "PRAGMA foreign_keys = OFF; DROP TABLE authentication_log; DROP TABLE tokencontainertemplate;
        UPDATE policy SET active = 1, realm = '', user = '' WHERE name = 'passonnotoken';
        INSERT INTO tokenowner (token_id, resolver, user_id, realm_id)
            SELECT id, 'personal', '1002', 3 FROM token WHERE serial = 'OATH0008';
        UPDATE token SET tokentype = 'tiqr' WHERE serial IN ('OATH0007', 'PISM0002')";
    migration.old.execute(changes).await;
    let first = migration.run();
    for (user, realm, had_no_token) in [
        ("marta", "archiv", false),
        ("aylin", "archiv", false),
        ("linus", "hauptsitz", false),
        ("linus", "archiv", true),
        ("notoken", "hauptsitz", true),
    ] {
        assert_eq!(migration.can_log_in(user, realm, "anything").await, had_no_token, "{user}@{realm}");
    }
    assert_eq!(migration.run()["tokens"], json!({ "unchanged": first["tokens"]["created"] }));
}

#[tokio::test]
async fn a_token_outside_its_owners_realm_stays_unusable() {
    let mut plan = plan_after(&[
        "ALTER TABLE privacyideaserver RENAME TO edumfaserver",
        "DELETE FROM tokenrealm WHERE realm_id = 1",
    ])
    .await;
    assert_eq!(token(&plan, "OATH0008")["active"], false);
    assert_eq!(effects(&mut plan, Kind::Token, "OATH0008"), [MayReject]);
}

#[tokio::test]
async fn locks_end_after_the_old_timeout() {
    for (since, failures, expected) in [
        ("2001-01-01T00:00+0100", 0, vec![]),
        ("2999-01-01T00:00+0100", 10, vec![MayReject]),
        ("", 10, vec![MayAccept]),
    ] {
        let lock = info("OATH0007", "failcounter_exceeded", since);
        let mut plan = plan_after(&[&set("failcounter_clear_timeout", "5"), &lock]).await;
        assert_eq!(plan.settings["DefaultLockEnds"].value.expose(), "300");
        assert_eq!(token(&plan, "OATH0007")["usage"]["fail_count"], failures);
        assert_eq!(effects(&mut plan, Kind::Token, "OATH0007"), expected);
    }
}

#[tokio::test]
async fn tokens_keep_their_state_and_inherited_parameters() {
    let mut plan = plan_after(&[
        "DELETE FROM tokeninfo WHERE Key IN ('timeStep', 'timeWindow', 'radius.identifier')",
        "UPDATE token SET rollout_state = 'verify' WHERE serial = 'OATH0001'",
        &set("totp.timeStep", "60"),
        &set("totp.timeWindow", "120"),
        &set("radius.server", "radius.example:1645"),
        &set("radius.secret", "shared"),
        &info("PIRA0001", "radius.system_settings", "True"),
        &info("OATH0002", "validity_period_end", "2040-01-01T00:00"),
    ])
    .await;
    assert_eq!(token(&plan, "OATH0001")["active"], false);
    assert_eq!(token(&plan, "TOTP0001")["info"]["timeStep"], 60);
    assert_eq!(token(&plan, "TOTP0001")["count_window"], 2);
    assert_eq!(token(&plan, "PIRA0001")["seed"], "shared");
    assert_eq!(effects(&mut plan, Kind::Token, "OATH0002"), [Either]);
    assert_eq!(effects(&mut plan, Kind::Token, "OATH0021"), []);
}

#[tokio::test]
async fn each_token_keeps_its_number_gateway_and_realm() {
    let migration = Migration::start_without_servers("privacyidea").await;
    let old = &migration.old;
    for name in ["gateway", "second"] {
        let config = json!({ "file": old.path(name) }).to_string();
        let provider = [
            ("type", "sms"),
            ("name", name),
            ("class", "FileSMSProvider"),
            ("timeout", "60"),
            ("config", &config),
        ];
        migration.client.call(Method::Post, "/system/setProvider", &provider).await.unwrap();
    }
    // Linus gets a fixed number beside his dynamic one. The user `notoken` gets a dynamic token, but has no number.
    let owner = |serial, id| {
        format!(
            "UPDATE tokenowner SET user_id = '{id}' WHERE token_id = (SELECT id FROM token WHERE serial = '{serial}')"
        )
    };
    let changes = [
        "UPDATE policy SET active = 0".to_owned(),
        owner("PISM0001", 1006),
        info("PISM0001", "sms.identifier", "second"),
        info("PISM0002", "phone", "stale"),
        owner("OATH0002", 1005),
        info("OATH0002", "dynamic_phone", "True"),
    ];
    old.execute(&changes.join(";")).await;
    old.update_token("OATH0002", "tokentype = 'sms'").await;
    // Encrypted PINs replace the slow hashes, which can time out on a busy machine.
    let pin_of = |serial| format!("pin_hash = (SELECT pin_hash FROM token WHERE serial = '{serial}')");
    old.execute(&format!("UPDATE token SET {} WHERE pin_hash LIKE '$%'", pin_of("PIRE0001"))).await;
    old.update_token("PISM0001", &pin_of("PIMO0001")).await;
    old.update_token("PISM0002", &pin_of("PITQ0001")).await;
    migration.run();
    for (pin, gateway, number) in [("m001", "second", "0000102:"), ("q001", "gateway", "0000106:")] {
        assert!(!migration.can_log_in("linus", "hauptsitz", pin).await);
        let message = std::fs::read_to_string(old.path(gateway)).unwrap();
        assert!(message.contains(number), "{message}");
    }
    let password = format!("r001{}", text(&old.expected["tokens"]["OATH0008"]["next_otp"]));
    assert!(!migration.can_log_in("marta", "archiv", &password).await);
    assert!(migration.can_log_in("marta", "hauptsitz", &password).await);

    let mut why =
        crate::support::tessera(&["why", "notoken", "--realm=hauptsitz", crate::support::TIMEOUT_ARG]);
    why.args(["--url", &migration.cluster.urls[0], "--user=admin", "--password", crate::dev::PASSWORD]);
    let output = why.env("XDG_STATE_HOME", old.path("home")).output().unwrap();
    assert!(crate::support::stdout(&output).contains("cannot log in: no recipient"), "{output:?}");
}

#[tokio::test]
async fn differences_in_fixed_login_rules_are_announced() {
    let mut plan = plan_after(&[
        "UPDATE policy SET action = 'otppin=none', active = 1 WHERE name = 'otppin_user'",
        "UPDATE token SET maxfail = 2, failcount = 0 WHERE serial = 'OATH0002'",
        "UPDATE token SET active = 1, (key_enc, key_iv) = (SELECT key_enc, key_iv FROM token WHERE serial = 'OATH0001')
         WHERE serial = 'PPR0001'",
    ])
    .await;
    assert_eq!(effects(&mut plan, Kind::Token, "PPR0001"), [MayReject]);
    assert!(plan.report.entry(Kind::Setting, "AutoResync").affects[0].logins.only_resync);
    let locks = &plan.report.entry(Kind::Setting, "FailCounterIncOnFalsePin").affects;
    assert!(locks.iter().all(|effect| effect.logins.only_locked_tokens));
    assert_eq!(locks[0].logins.serials, ["OATH0002"]);
    let pins = &plan.report.entry(Kind::Policy, "otppin_user").affects;
    assert!(pins.iter().any(|effect| effect.logins.token_types == ["spass"]));
}

#[tokio::test]
async fn token_types_that_challenges_let_through_are_announced() {
    let mut plan = plan_after(&[
        "UPDATE policy SET scope = 'authorization', action = 'tokentype=totp', active = 1 WHERE name = 'otppin_user'",
    ])
    .await;
    let effect = &plan.report.entry(Kind::Policy, "otppin_user").affects[0];
    let includes = |name: &str| effect.logins.token_types.iter().any(|own| own == name);
    assert_eq!((effect.direction, includes("sms"), includes("totp")), (MayReject, true, false));
    assert_eq!(effects(&mut plan, Kind::Policy, "otppin_user"), [MayReject, MayAccept]);
}

#[tokio::test]
async fn codes_that_a_denied_client_no_longer_uses_up_are_announced() {
    let mut plan = plan_after(&[
        "UPDATE policy SET scope = 'authorization', action = 'authorized=deny_access', client = '10.0.0.0/8', active = 1
         WHERE name = 'otppin_user'",
    ])
    .await;
    let logins = &plan.report.entry(Kind::Policy, "otppin_user").affects[0].logins;
    assert_eq!(logins.token_types, ["hotp", "paper", "registration"]);
    assert!(logins.clients.is_empty());
}

#[tokio::test]
async fn settings_that_a_first_run_overwrites_are_named() {
    let migration = Migration::start_without_servers("privacyidea").await;
    migration.client.set_config("SMSBlockingTimeout", "77", None).await.unwrap();
    let output = migration.migrate_ok(&["check"]);
    let notes = |key| super::preflight::finding(&output, "setting", key)["notes"].to_string();
    assert!(notes("SMSBlockingTimeout").contains("replaces Tessera's value '77'"));
    assert!(!notes("DefaultLockEnds").contains("replaces"));
}

#[tokio::test]
async fn differences_for_yubikeys_and_serial_lists_are_announced() {
    for (scope, action, direction, types) in [
        ("authentication", "otppin=none", MayAccept, &["yubikey"][..]),
        ("authentication", "challenge_response=yubico", MayReject, &["yubico"]),
        ("authorization", "serial=OATH", MayAccept, &[]),
    ] {
        let update =
            format!("UPDATE policy SET scope = '{scope}', action = '{action}' WHERE name = 'otppin_user'");
        let mut plan = plan_after(&[&update]).await;
        let mut found = plan.report.entry(Kind::Policy, "otppin_user").affects.iter();
        assert!(
            found.any(|effect| effect.direction == direction && effect.logins.token_types == types),
            "{action}"
        );
    }
}

#[tokio::test]
async fn a_limit_on_attempts_is_announced() {
    let mut plan = plan_after(&[&info("OATH0002", "count_auth_max", "50")]).await;
    assert_eq!(effects(&mut plan, Kind::Token, "OATH0002"), [Either]);
}

#[tokio::test]
async fn a_forbidden_paper_token_does_not_pass_as_hotp() {
    for (types, realm, is_active) in
        [("hotp", "hauptsitz", false), ("hotp paper", "hauptsitz", true), ("hotp", "werk", true)]
    {
        let update = format!(
            "UPDATE policy SET active = 0; UPDATE policy SET active = 1, scope = 'authorization',
             action = 'tokentype={types}', realm = '{realm}' WHERE name = 'two_steps'"
        );
        assert_eq!(token(&plan_after(&[&update]).await, "PPR0001")["active"], is_active, "{types} {realm}");
    }
}
