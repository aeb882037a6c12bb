//! Reading and decrypting the old database, without a cluster.

use std::fs;

use serde_json::{Value, json};
use tessera_migrate::Plan;
use tessera_migrate::plan::ResolverDefinition;
use tessera_migrate::report::Kind;

use super::fixture::{Sample, sample_file, text};
use crate::dev::run;
use crate::support::{stderr, stdout};

pub(super) fn assert_matches(plan: &Plan, expected: &Value) {
    assert!(plan.tokens.len() >= 35, "{:?}", plan.report.unaccepted_losses(&[]));
    for token in plan.tokens.iter().filter(|token| !["tan", "qr", "fido2"].contains(&&*token.token_type)) {
        let (actual, expected, serial) = (json!(token), &expected["tokens"][&token.serial], &token.serial);
        let secret = ["seed", "seed_text", "password"].iter().find_map(|key| expected[key].as_str());
        if token.token_type == "radius" {
            assert_eq!(actual["seed"], "radius-geheim");
        } else if secret.is_some() && token.password_hash.is_none() {
            assert_eq!(actual["seed"].as_str(), secret, "{serial}");
        }
        if expected["pin_stored"] == "encrypted" {
            assert_eq!(actual["pin"]["plain"], expected["pin"], "{serial}");
        }
        let home = expected["owner"]["realm"].as_str().filter(|_| !plan.source.starts_with("LinOTP"));
        assert_eq!(
            actual["realms"],
            home.map_or_else(|| expected["realms"].clone(), |realm| json!([realm])),
            "{serial}"
        );
        for field in ["device_pin", "description", "active"] {
            assert_eq!(actual[field], expected[field], "{serial} {field}");
        }
        for field in ["resolver", "user_id"] {
            assert_eq!(actual["owner"][field], expected["owner"][field], "{serial}");
        }
        if ["hmac", "totp", "yubikey"].contains(&&*token.token_type) {
            assert_eq!(token.usage.next_counter, expected["counter"], "{serial}");
        }
    }
    for resolver in &plan.resolvers {
        match &resolver.definition {
            ResolverDefinition::Managed(users) => assert!(users.file.expose().contains("Lefèvre")),
            ResolverDefinition::External { parameters, .. } => {
                for key in ["BINDPW", "Password"] {
                    let password = parameters.get(key).map(|value| value.expose());
                    assert_eq!(password, expected["resolvers"][&resolver.name][key].as_str());
                }
            }
        }
    }
    assert!(plan.providers.iter().any(|provider| provider.config.expose().contains("sms-geheim")));
}

#[tokio::test]
async fn all_secrets_are_read_and_the_database_is_unchanged() {
    for name in ["linotp", "linotp/2.12", "privacyidea"] {
        let sample = Sample::copy(name);
        let before = fs::read(sample.path("old.sqlite")).unwrap();
        assert_matches(&sample.read().await, &sample.expected);
        assert!(before == fs::read(sample.path("old.sqlite")).unwrap());
    }
}

#[tokio::test]
async fn pins_that_an_upgrade_left_in_the_old_padding_are_read() {
    let (sample, old) = (Sample::copy("linotp"), Sample::copy("linotp/2.12"));
    let columns = "LinOtpPinHash, LinOtpSeed, LinOtpTokenPinUser, LinOtpTokenPinUserIV";
    let sql = format!(
        "ATTACH '{}' AS old; UPDATE Token AS new SET ({columns}) = (SELECT {columns} FROM old.Token
         WHERE LinOtpTokenSerialnumber = new.LinOtpTokenSerialnumber)",
        old.path("old.sqlite")
    );
    sample.execute(&sql).await;
    let mut plan = sample.read().await;
    assert_matches(&plan, &sample.expected);
    assert!(plan.report.entry(Kind::Token, "LSMO0001").notes[0].contains("works again"));
}

#[tokio::test]
async fn edumfa_is_read_like_privacyidea() {
    let sample = Sample::copy("privacyidea");
    let renames = "ALTER TABLE privacyideaserver RENAME TO edumfaserver; ALTER TABLE policy RENAME pinode TO edumfanode;
                   UPDATE policy SET edumfanode = 'one' WHERE name = 'otppin_user'";
    sample.execute(renames).await;
    let mut plan = sample.read().await;
    assert_matches(&plan, &sample.expected);
    assert!(plan.source.starts_with("eduMFA"));
    assert!(!plan.report.entry(Kind::Token, "PIRE0001").is_loss());
    assert!(plan.report.entry(Kind::Policy, "otppin_user").is_loss());
}

#[tokio::test]
async fn a_privacyidea_token_gets_its_owners_realm_and_no_refill_token() {
    let sample = Sample::copy("privacyidea");
    let id = "(SELECT id FROM token WHERE serial = 'OATH0001')";
    let sql = format!(
        "DELETE FROM tokenrealm WHERE token_id = {id};
         INSERT INTO tokeninfo (token_id, Key, Value) VALUES ({id}, 'refilltoken', 'hunter2')"
    );
    sample.execute(&sql).await;
    let token = sample.read().await.tokens.into_iter().find(|token| token.serial == "OATH0001").unwrap();
    assert_eq!(token.realms, ["hauptsitz"]);
    assert!(!json!(token).to_string().contains("hunter2"));
}

#[tokio::test]
async fn only_corrupt_rows_are_left_out() {
    let sample = Sample::copy("linotp");
    sample.update_token("OATH0002", "LinOtpKeyEnc = 'zz'").await;
    sample.update_token("OATH0003", "LinOtpTokenInfo = '{'").await;
    let plan = sample.read().await;
    assert_eq!(
        plan.report.unaccepted_losses(&[]),
        [
            "feature:day-passwords",
            "feature:logins-by-serial",
            "feature:side-by-side",
            "token:OATH0002",
            "token:OATH0003"
        ]
    );
    assert_eq!(plan.tokens.len(), 38);
    let policy = plan.policies.to_request().into_iter().find(|policy| policy.name == "long_text").unwrap();
    assert_eq!(policy.action, sample.expected["policies"]["long_text"]["action"]);
}

#[tokio::test]
async fn a_users_only_token_under_passthru_is_replaced_or_weakens_security() {
    let sample = Sample::copy("linotp");
    sample.replace("otppin=1", "passthru").await;
    for serial in ["OATH0001", "OATH0012"] {
        sample.update_token(serial, "LinOtpTokenType = 'vasco'").await;
    }
    sample.update_token("OATH0012", "LinOtpUserid = '999'").await;
    let mut plan = sample.read().await;
    plan.report_tokenless_owners();
    assert!(!plan.report.entry(Kind::Token, "OATH0012").weakens_security);
    plan.reject_tokens(|token, _| token.serial.starts_with("HOLD").then(|| "rejected".to_owned()));
    plan.report_tokenless_owners();
    assert!(plan.report.entry(Kind::Token, "OATH0012").weakens_security);
    assert!(!plan.report.entry(Kind::Token, "OATH0001").weakens_security);
}

fn check(sample: &Sample, from: &str, options: &[&str]) -> std::process::Output {
    let report = sample.path("report.csv");
    run(
        &[&["migrate", "check", "--from", from, "--report", &report], options].concat(),
        sample.path("home").as_ref(),
    )
}

#[test]
fn unusable_keys_and_sources_are_explained() {
    let sample = Sample::copy("privacyidea");
    let [config, database, right, wrong] =
        ["old.cfg", "old.sqlite", "right", "wrong"].map(|name| sample.path(name));
    fs::write(&right, "Schlüssel-Passwort\r\n").unwrap();
    fs::write(&wrong, "wrong").unwrap();
    let [encrypted, foreign, dump] =
        ["privacyidea/enckey.encrypted", "linotp/encKey", "linotp/linotp.mariadb.sql"]
            .map(|name| sample_file(name).to_str().unwrap().to_owned());
    assert!(
        check(&sample, &config, &["--key-file", &encrypted, "--key-password-file", &right]).status.success()
    );
    let cases: [(&str, &[&str], &str); 8] = [
        (
            &config,
            &["--key-file", &encrypted, "--key-password-file", &wrong],
            "password of the key file is wrong",
        ),
        (&config, &["--key-file", &encrypted], "pass --key-password-file"),
        (&config, &["--key-file", &foreign], "does not belong to this database"),
        (&config, &["--key-file", &wrong], "5 bytes instead of 96"),
        (&database, &[], "--key-file"),
        (&dump, &[], "restore it into a database"),
        ("oracle://reader@/linotp", &[], "expected postgresql://"),
        ("oracle://reader:geheim@/linotp", &[], "use --db-password-file"),
    ];
    for (from, options, message) in cases {
        let output = check(&sample, from, options);
        assert!(
            !output.status.success() && stderr(&output).contains(message),
            "{message}: {}",
            stderr(&output)
        );
    }
}

#[test]
fn the_report_lists_protective_policies_first_and_has_no_secrets() {
    let sample = Sample::copy("privacyidea");
    let output = check(&sample, &sample.path("old.cfg"), &[]);
    let report = fs::read_to_string(sample.path("report.csv")).unwrap();
    let first: String = report.lines().take(3).collect();
    assert!(first.contains("no equivalent for auth_max_fail, last_auth"), "{report}");
    assert!(report.contains(r#""PITQ0001","left out","","","Tessera has no token type tiqr""#), "{report}");
    assert!(report.contains(r#""register","left out""#), "{report}");
    let everything = report + &stdout(&output) + &stderr(&output);
    for (serial, token) in sample.expected["tokens"].as_object().unwrap() {
        assert!(everything.contains(serial));
        let mut secrets = ["seed", "password"].into_iter().map(|key| text(&token[key]));
        assert!(secrets.all(|secret| secret.is_empty() || !everything.contains(secret)), "{serial}");
    }
    assert!(!everything.contains("geheim") && !everything.contains("Pfeffer"));
}

#[tokio::test]
async fn policies_with_a_client_condition_warn_about_forwarding() {
    for (name, sql, setting) in [
        (
            "linotp",
            "UPDATE Config SET Value = 'CLIENTS' WHERE Key LIKE '%Policy.%.client'",
            "mayOverwriteClient",
        ),
        ("privacyidea", "UPDATE policy SET client = 'CLIENTS'", "OverrideAuthorizationClient"),
    ] {
        for (clients, is_warned) in [("", false), ("10.0.0.0/8", true)] {
            let sample = Sample::copy(name);
            sample.execute(&sql.replace("CLIENTS", clients)).await;
            let mut plan = sample.read().await;
            let entry = plan.report.entry(Kind::Feature, "side-by-side");
            assert_eq!(entry.is_loss(), is_warned, "{name} {clients}");
            assert_eq!(entry.notes.concat().contains(setting), is_warned, "{name} {clients}");
        }
    }
}
