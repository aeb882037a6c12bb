//! `migrate run`, and logins with the migrated tokens.

use std::process::Stdio;
use std::time::UNIX_EPOCH;

use serde_json::json;
use tessera_client::{Method, ProviderType, ShowRequest};

use super::fixture::{Migration, USUAL_LOSSES, left_out, sample_file};
use crate::backup::empty_cluster;
use crate::dev_cluster::wait_until;

#[tokio::test]
async fn nothing_is_written_with_a_wrong_key_or_an_unaccepted_loss() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.old.update_token("OATH0002", "LinOtpOtpLen = 99").await;
    let key = sample_file("privacyidea/enckey");
    let (_, error) = migration.migrate(&["run", "--accept=all", "--key-file", key.to_str().unwrap()]);
    assert!(error.unwrap().contains("does not belong to this database"));
    let error = migration.migrate(&["run", USUAL_LOSSES, "--accept=token:OATH0003"]).1.unwrap();
    assert!(error.contains("--accept 'token:OATH0002'"), "{error}");
    migration.migrate_ok(&["check"]);
    assert_eq!(migration.client.resolver("personal").await.unwrap(), None);
    assert_eq!(migration.client.show_tokens(&ShowRequest::default()).await.unwrap().tokens, 0);
    assert_eq!(
        migration.migrate_ok(&["run", USUAL_LOSSES, "--accept=token:OATH0002"])["tokens"],
        json!({ "created": 39 })
    );
}

#[tokio::test]
async fn linotp_tokens_behave_as_before() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.old.update_token("TOTP0004", "LinOtpCount = 1").await;
    let output = migration.migrate_ok(&["run", USUAL_LOSSES]);
    assert!(output.to_string().contains("portalsql has no user with the owner's ID 504"), "{output:#}");
    // Without the drift of 400 seconds, this time step would be outside the window.
    assert!(migration.accepts("TOTP0004", (UNIX_EPOCH.elapsed().unwrap().as_secs() + 400) / 30).await);
    assert!(migration.assert_expected_logins().await >= 20);
    assert!(!migration.can_log_in("françois", "kunden", "einmal-gut").await, "used up");
    for (serial, state) in [("OATH0006", "disabled"), ("OATH0007", "locked"), ("OATH0022", "expired")] {
        assert!(!migration.accepts(serial, 1).await, "{state}");
    }
    for (action, serial) in [("/admin/enable", "OATH0006"), ("/admin/reset", "OATH0007")] {
        migration.client.call(Method::Post, action, &[("serial", serial)]).await.unwrap();
        assert!(migration.accepts(serial, 2).await, "{serial}");
    }
}

#[tokio::test]
async fn a_privacyidea_pin_is_rehashed_and_a_revoked_token_is_rejected() {
    let migration = Migration::start_without_servers("privacyidea").await;
    let output = migration.migrate_ok(&["run", "--accept=all", "--audit=audit.csv"]);
    let unsupported = ["4EY0001", "ASPW0001", "DYPW0001", "PIIX0001", "PITQ0001", "QUST0001", "SSHK0001"];
    assert_eq!(left_out(&output, "token"), unsupported, "{output:#}");
    // `cond` applies `contains` to a string, which is an error in privacyIDEA and so admitted no one.
    assert_eq!(left_out(&output, "policy"), ["cond", "register"], "{output:#}");
    // Their gateways do not run.
    assert_eq!(output["counts"]["provider"]["partial"], 3, "{output:#}");
    assert_eq!(std::fs::read_to_string(migration.old.path("audit.csv")).unwrap().lines().count(), 41);

    let old_hashes =
        || migration.cluster.run_for_json(&["migrate", "status"])["foreign_pins"].as_u64().unwrap();
    let before = old_hashes();
    assert!(migration.accepts("OATH0001", 3).await);
    assert_eq!(old_hashes(), before - 1);
    assert!(migration.accepts("OATH0001", 4).await);
    assert!(!migration.accepts("OATH0014", 0).await);
}

#[tokio::test]
async fn a_repeated_run_does_not_undo_deletions() {
    let migration = Migration::start_without_servers("linotp").await;
    migration
        .old
        .execute(
            "UPDATE Config SET Value = Value || ',useridresolver.LDAPIdResolver.IdResolver.werkldap' \
         WHERE Key = 'linotp.useridresolver.group.linotp_admins'",
        )
        .await;
    migration.run();
    let client = &migration.client;
    let mut admins = client.list_realms().await.unwrap().into_iter().find(|realm| realm.is_admin).unwrap();
    assert!(admins.resolvers.pop().unwrap().ends_with("werkldap"));
    client.set_realm(&admins.name, &[&admins.resolvers[0]]).await.unwrap();
    for realm in ["archiv", "kunden"] {
        assert!(client.delete_realm(realm).await.unwrap());
    }
    assert!(client.delete_resolver("kundenimport").await.unwrap());
    client.delete_provider(ProviderType::Sms, "reserve").await.unwrap().unwrap();
    client.delete_config("AutoResync").await.unwrap();
    let configuration = async || {
        let providers = client.list_providers(ProviderType::Sms).await.unwrap();
        (
            client.list_realms().await.unwrap(),
            client.list_resolvers().await.unwrap(),
            providers.len(),
            client.config().await.unwrap(),
        )
    };
    let before = configuration().await;

    // This token is in a deleted realm too, which must not keep its counter from following.
    migration.old.update_token("OATH0008", "LinOtpCount = 5").await;
    migration.migrate_ok(&["sync", "--accept=all"]);
    assert!(!migration.accepts("OATH0008", 4).await && migration.accepts("OATH0008", 5).await);
    assert!(migration.run().to_string().contains("realm:archiv was deleted in Tessera"));
    assert_eq!(configuration().await, before);
}

#[tokio::test]
async fn a_repeated_run_adds_managed_users_unless_some_were_deleted() {
    let migration = Migration::start_without_servers("linotp").await;
    migration.old.execute("DELETE FROM imported_user WHERE groupid = 'kundenimport'").await;
    for (user, is_created) in [("a", true), ("b", true), ("c", false)] {
        if !is_created {
            migration
                .client
                .import_users(&[("resolver", "kundenimport")], "users.csv", b"a,a,,,,,,\n")
                .await
                .unwrap();
        }
        let sql = format!(
            "INSERT INTO imported_user (groupid, userid, username) VALUES ('kundenimport', '{user}', '{user}')"
        );
        migration.old.execute(&sql).await;
        assert_eq!(left_out(&migration.run(), "resolver").contains(&"kundenimport"), !is_created, "{user}");
    }
}

#[tokio::test]
async fn foreign_hashes_survive_a_key_rotation_and_a_restore() {
    let mut migration = Migration::start_without_servers("linotp").await;
    migration.run();
    let (source, status) = (
        &migration.cluster,
        migration.client.run(&tessera_client::migration::GetMigrationStatus).await.unwrap(),
    );
    let [keys, backup_key, backup] = ["cluster.key", "backup.key", "backup"].map(|name| source.path(name));
    source.run_ok(&["key", "add", &keys]);
    wait_until("the node has the new key", || {
        source.run_for_json(&["key", "status"])["nodes"][0]["keys"] == json!([1, 2])
    });
    source.run_ok(&["key", "rotate", "--to", "2"]);
    source.run_ok(&["key", "remove", &keys, "1"]);
    source.run_ok(&["backup", "new-key", &backup_key]);
    source.run_ok(&["backup", "create", &backup, "--backup-key", &backup_key]);
    let mut target = empty_cluster(source.directory.parent().unwrap(), "target", 1, source);
    target.run_ok(&[
        "backup",
        "restore",
        &backup,
        "--backup-key",
        &backup_key,
        "--config",
        &target.path("node-1/node.toml"),
        "--advance-counters=0",
    ]);
    target.resume();
    (migration.client, migration.cluster) = (target.client().await, target);

    assert_eq!(migration.client.run(&tessera_client::migration::GetMigrationStatus).await.unwrap(), status);
    assert!(migration.accepts("OATH0001", 4).await);
    migration.admin("zoltan", "Zweiter-Admin-2").await;
    let after = migration.client.run(&tessera_client::migration::GetMigrationStatus).await.unwrap();
    assert_eq!(
        (after.foreign_pins + 1, after.foreign_admin_passwords + 1),
        (status.foreign_pins, status.foreign_admin_passwords)
    );
    assert_eq!(migration.migrate_ok(&["compare"])["equal"], 40);
}

/// Adds `extra` tokens to the source, kills the migration once it has started writing, and then reruns it twice.
async fn interrupt_and_repeat(extra: u64) {
    let migration = Migration::start_without_servers("linotp").await;
    let columns = "LinOtpKeyEnc, LinOtpKeyIV, LinOtpIsactive";
    let sql = format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {extra})
         INSERT INTO Token (LinOtpTokenSerialnumber, {columns})
         SELECT 'BULK' || i, {columns} FROM n, Token WHERE LinOtpTokenId = 1"
    );
    migration.old.execute(&sql).await;
    let mut child = migration.command(&["run", "--accept=all"]).stdout(Stdio::null()).spawn().unwrap();
    while child.try_wait().unwrap().is_none()
        && migration.client.run(&tessera_client::migration::GetMigrationStatus).await.unwrap().tokens == 0
    {
    }
    child.kill().unwrap();
    child.wait().unwrap();
    migration.run();

    migration.client.set_config("AutoResync", "False", None).await.unwrap();
    let before = migration.client.config().await.unwrap();
    let output = migration.migrate_ok(&["run", USUAL_LOSSES, "--accept=setting:AutoResync"]);
    assert_eq!(output["tokens"], json!({ "unchanged": extra + 40 }));
    assert_eq!(migration.client.config().await.unwrap(), before);
    assert_eq!(migration.migrate_ok(&["compare"])["equal"], extra + 40);
}

#[tokio::test]
async fn an_interrupted_run_can_be_repeated() {
    interrupt_and_repeat(400).await;
}

mod soak {
    #[tokio::test]
    #[ignore = "soak: migrates 10,000 tokens"]
    async fn ten_thousand_tokens_are_migrated() {
        super::interrupt_and_repeat(10_000).await;
    }
}
