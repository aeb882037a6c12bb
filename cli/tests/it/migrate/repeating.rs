//! A repeated run announces the differences that it leaves between the cluster and the old server.

use serde_json::{Value, json};

use super::fixture::Migration;
use super::linotp_meaning::{add_policy, set};
use super::preflight::finding;

fn losses(output: &Value) -> Vec<[&Value; 3]> {
    let findings = output["findings"].as_array().unwrap().iter();
    let losses = findings.filter(|item| item["outcome"] == "left out" || item["outcome"] == "partial");
    losses.map(|item| ["name", "outcome", "affects"].map(|field| &item[field])).collect()
}

#[tokio::test]
async fn without_a_change_there_is_no_new_loss() {
    for product in ["linotp", "privacyidea"] {
        let migration = Migration::start_without_servers(product).await;
        let first = migration.migrate_ok(&["check"]);
        migration.run();
        migration.client.set_config("PrependPin", "true", None).await.unwrap();
        let action = "--action=forward_server=https://old.example/validate/check, forward_learn";
        migration.cluster.run_ok(&[
            "policy",
            "set",
            "old_server",
            "--scope=authentication",
            "--realm=*",
            action,
        ]);
        assert_eq!(losses(&migration.migrate_ok(&["check"])), losses(&first), "{product}");
        assert_needs_run(&migration, &[]);
    }
}

#[tokio::test]
async fn changes_on_either_side_need_acceptance() {
    let migration = Migration::start_without_servers("linotp").await;
    let (old, cluster) = (&migration.old, &migration.cluster);
    for name in ["gone", "dropped"] {
        add_policy(old, name, "passOnNoToken", &[("time", "* 8-17 * * * *")]).await;
    }
    add_policy(old, "gone_split", "autosms", &[("time", "* 8-17 * * * *")]).await;
    set(old, "PrependPin", "True").await;
    migration.client.set_config("policy_time_zone", "UTC", None).await.unwrap();
    migration.run();

    set(old, "PrependPin", "False").await;
    set(old, "Policy.dropped.time", "").await;
    set(old, "SMSProvider.reserve.Timeout", "7").await;
    old.execute(
        "DELETE FROM Config WHERE Key LIKE '%Policy.gone%' OR Key LIKE '%.AutoResync' OR Key LIKE '%.archiv'
            OR Key LIKE '%resolver.%.kundenimport'; DELETE FROM imported_user WHERE username = 'zoltan'",
    )
    .await;
    cluster.run_ok(&["policy", "delete", "dropped"]);
    cluster.run_ok(&[
        "policy",
        "set",
        "own",
        "--scope=authentication",
        "--realm=kunden",
        "--action=passthru",
    ]);

    let (predicted, (actual, error)) = (migration.migrate_ok(&["check"]), migration.migrate(&["run"]));
    assert!(error.unwrap().contains("nothing was written"));
    let review = migration.migrate(&["compare"]).0["configuration"]["needs_review"].take();
    assert!(review.as_array().unwrap().contains(&json!("policy:gone")), "{review}");
    assert_eq!(predicted["findings"], actual["findings"]);
    for (kind, name) in [
        ("setting", "PrependPin"),
        ("setting", "AutoResync"),
        ("policy", "gone"),
        ("policy", "gone_split_autosms"),
        ("policy", "dropped"),
        ("policy", "own"),
        ("realm", "archiv"),
        ("resolver", "kundenimport"),
        ("provider", "sms/reserve"),
    ] {
        assert_ne!(finding(&actual, kind, name)["affects"], json!([]), "{kind}:{name}");
    }
    assert_eq!(finding(&actual, "policy", "own")["affects"][0]["realms"], json!(["kunden"]));
    assert_eq!(finding(&actual, "administrator", "zoltan")["weakens_security"], true);
}

#[tokio::test]
async fn a_policy_that_is_deactivated_on_the_old_server_stops_applying() {
    let migration = Migration::start_without_servers("privacyidea").await;
    let sql = "PRAGMA foreign_keys = OFF; DELETE FROM policy; INSERT INTO policy (id, name, active, scope, action, priority)
        VALUES (900, 'open', 1, 'authentication', 'passthru=userstore', 1)";
    let active = async || migration.client.config_entry("Policy.open.active").await.unwrap().unwrap();
    migration.old.execute(sql).await;
    migration.run();
    assert_eq!(active().await, "True");
    migration.old.execute("UPDATE policy SET active = 0").await;
    assert_needs_run(&migration, &["policy:open"]);
    assert_eq!(active().await, "True");
    migration.run();
    assert_eq!(active().await, "False");
}

#[track_caller]
fn assert_needs_run(migration: &Migration, items: &[&str]) {
    for command in [&["check"][..], &["sync", "--accept=all"], &["compare"]] {
        assert_eq!(migration.migrate_ok(command)["configuration"]["needs_run"], json!(items), "{command:?}");
    }
}

fn assert_stops(migration: &Migration, cause: &str) {
    for command in ["check", "sync", "run"] {
        let (output, error) = migration.migrate(&[command, "--accept=all"]);
        let error = error.unwrap();
        assert!(error.contains(cause), "{error}");
        assert_eq!(error.contains("the policy added cannot be written"), command != "sync", "{error}");
        assert!(!output.to_string().contains("token remove"), "{output:#}");
    }
    let errors = migration.migrate(&["compare"]).0["errors"].to_string();
    assert!(errors.contains(cause) && !errors.contains("unreadable"), "{errors}");
}

#[tokio::test]
async fn a_renamed_resolver_stops_the_migration_until_it_has_its_name_back() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.run();
    let file = super::fixture::sample_file("stores/users.passwd");
    let (client, parameters) = (&migration.client, [("fileName", file.to_str().unwrap())]);
    client.set_resolver("staff", "passwdresolver", Some("personal"), &parameters).await.unwrap();
    add_policy(&migration.old, "added", "passthru", &[("user", "personal:")]).await;
    assert_stops(&migration, "the resolver personal was renamed");
    client.set_resolver("personal", "passwdresolver", Some("staff"), &parameters).await.unwrap();
    assert_needs_run(&migration, &["policy:added"]);
}

#[tokio::test]
async fn a_replaced_realm_stops_the_migration_until_it_is_restored() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.run();
    let client = &migration.client;
    let realm = client.list_realms().await.unwrap().into_iter().find(|realm| realm.name == "kunden").unwrap();
    let specs: Vec<&str> = realm.resolvers.iter().map(String::as_str).collect();
    client.set_realm("customers", &specs).await.unwrap();
    client.set_token_realms("KIPW0001", &["customers"]).await.unwrap();
    assert!(client.delete_realm("kunden").await.unwrap());
    add_policy(&migration.old, "added", "passthru", &[("realm", "kunden")]).await;
    assert_stops(&migration, "the realm kunden was replaced");
    client.set_realm("kunden", &specs).await.unwrap();
    migration.run();
}
