//! `migrate check` predicts `run`, and the commands say what they could not verify.

use serde_json::{Value, json};

use super::fixture::{Migration, left_out, sample_file};

/// A user table in the old server's own database. Other programs computed the first four hashes of `Pass-word1`.
const USER_STORE: &str = r#"
CREATE TABLE members (login TEXT, hash TEXT);
INSERT INTO members VALUES
    ('argon2id', '$argon2id$v=19$m=65536,t=4,p=1$NUZHOEd2Vi5rQ0ZDc1hCUw$6/kLC+MjNv+ic8k6PXBMwm2NwN5cgh4UouxnmDErB+4'),
    ('owncloud', '1|$2y$10$jXXFtVz7rShZKNHqI3BaSe7PYhxF.5hnWWqPnSfcNWXtWHL5XLrVa'),
    ('ssha', '{SSHA}JKxO2HHZZQ2NOyepS2ZwhcjL4cWltBai'),
    ('ssha256', '{SSHA256}LIoowBQldjgXfFOByBL+cAs1k/JiETYrFYM+UJAzs2iKMUYIYQzB2A=='),
    ('yves', '$y$j9T$salt$checksum'), ('plain', '{hunter}two'), ('none', NULL);
INSERT INTO resolver (id, name, rtype) VALUES (90, 'members', 'sqlresolver');
INSERT INTO resolverconfig (resolver_id, Key, Value) VALUES
    (90, 'Driver', 'sqlite'), (90, 'Database', 'DATABASE'), (90, 'Table', 'members'),
    (90, 'Map', '{"userid": "login", "username": "login", "password": "hash"}');
INSERT INTO realm (id, name, "default") VALUES (90, 'club', 0);
INSERT INTO resolverrealm (resolver_id, realm_id) VALUES (90, 90);
PRAGMA foreign_keys = OFF;
DELETE FROM policy;
"#;

async fn with_user_store() -> Migration {
    let migration = Migration::start_without_servers("privacyidea").await;
    migration.old.execute(&USER_STORE.replace("DATABASE", &migration.old.path("old.sqlite"))).await;
    migration
}

pub(super) fn finding<'a>(output: &'a Value, kind: &str, name: &str) -> &'a Value {
    let mut findings = output["findings"].as_array().unwrap().iter();
    findings.find(|item| item["kind"] == kind && item["name"] == name).unwrap()
}

#[tokio::test]
async fn hashes_are_verified_or_named() {
    let migration = with_user_store().await;
    let (cluster, output) = (&migration.cluster, migration.migrate_ok(&["check"]));
    let members = finding(&output, "resolver", "members");
    assert_eq!(members["outcome"], "partial");
    let effect = members["affects"].as_array().unwrap().last().unwrap();
    assert_eq!((&effect["direction"], &effect["users"]), (&json!("may_reject"), &json!(["plain", "yves"])));

    migration.run();
    // The hash is mentioned, but is not the obstacle, as long as logins do not need the password.
    let why = |user| cluster.run_for_json(&["why", user, "--realm=club"]);
    assert_eq!(why("yves")["reason"], "no_token");
    assert_eq!(why("yves")["password_problem"], "unverifiable_password");
    cluster.run_ok(&["policy", "set", "club", "--scope=authentication", "--realm=club", "--action=passthru"]);
    for user in ["argon2id", "owncloud", "ssha", "ssha256"] {
        assert!(migration.can_log_in(user, "club", "Pass-word1").await, "{user}");
        assert!(!migration.can_log_in(user, "club", "Pass-word2").await, "{user}");
    }
    assert!(!migration.can_log_in("plain", "club", "{hunter}two").await);
    assert_eq!(why("yves")["reason"], "unverifiable_password");
    assert_eq!(why("ssha256")["password_problem"], Value::Null);
    for reply in [members, &why("yves"), &cluster.run_for_json(&["resolver", "test", "members"])] {
        let text = reply.to_string();
        assert!(text.contains("unsupported hash scheme (yescrypt)"), "{text}");
        assert!(!text.contains("hunter") && !text.contains("j9T"), "{text}");
    }
}

#[tokio::test]
async fn check_names_everything_that_stops_a_run() {
    let migration = with_user_store().await;
    let old = &migration.old;
    old.replace(sample_file("stores/users.passwd").to_str().unwrap(), &old.path("missing")).await;
    old.execute("DROP TABLE members").await;
    let before = migration.client.run(&tessera_client::ExportConfig { short: false }).await.unwrap();
    for command in ["check", "run"] {
        let (output, error) = migration.migrate(&[command, "--accept=all"]);
        let error = error.unwrap();
        for name in ["personal", "members"] {
            assert!(error.contains(&format!("the resolver {name} does not work")), "{error}");
            assert!(left_out(&output, "resolver").contains(&name), "{output:#}");
        }
        assert_eq!(
            migration.client.run(&tessera_client::ExportConfig { short: false }).await.unwrap(),
            before
        );
    }
    std::fs::write(old.path("missing"), "yves:$y$j9T$salt$checksum:1:1:\nroot:x:0:0:\n").unwrap();
    let (output, _) = migration.migrate(&["check"]);
    assert_eq!(finding(&output, "resolver", "personal")["affects"][0]["users"], json!(["yves"]));
    migration.migrate_ok(&["run", "--accept=all", "--no-resolver-test"]);
    let error = migration.migrate(&["check"]).1.unwrap();
    assert!(error.contains("the resolver members does not work"), "existing resolvers count too: {error}");
}

#[tokio::test]
async fn check_finds_the_realms_and_providers_that_the_server_rejects() {
    let migration = with_user_store().await;
    migration.old.execute("UPDATE smsgatewayoption SET Value = '9999' WHERE Key = 'TIMEOUT'").await;
    let taken =
        json!({ "realms": { "own": { "resolvers": "werkldap" } }, "realm_aliases": { "club": "own" } });
    let options = tessera_client::ChangeOptions::default();
    migration
        .client
        .run_with_file(&tessera_client::ApplyConfig { prune: false, options }, &taken)
        .await
        .unwrap();
    let error = migration.migrate(&["check"]).1.unwrap();
    assert!(error.contains("the realm club does not work"), "{error}");

    assert!(migration.client.delete_realm("own").await.unwrap());
    let (predicted, actual) = (migration.migrate_ok(&["check"]), migration.run());
    let notes = finding(&predicted, "provider", "sms/gateway")["notes"].to_string();
    assert!(notes.contains("sms_providers.gateway"), "{notes}");
    assert_eq!(predicted["counts"], actual["counts"]);

    let comparison = migration.migrate_ok(&["compare"]);
    assert!(comparison["compared_token_fields"].as_array().unwrap().contains(&json!("seed")));
    assert!(comparison["not_compared"].as_array().unwrap().contains(&json!("logins")));
}

#[tokio::test]
async fn a_missing_password_column_is_a_loss() {
    let migration = with_user_store().await;
    migration.old.execute("ALTER TABLE members DROP COLUMN hash").await;
    let output = migration.migrate_ok(&["check"]);
    let effect = finding(&output, "resolver", "members")["affects"].as_array().unwrap().last().unwrap();
    assert_eq!((&effect["direction"], &effect["users"]), (&json!("may_reject"), &json!([])));
}
