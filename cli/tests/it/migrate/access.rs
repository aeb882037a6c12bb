//! Whom a migration admits: the old server's clients, and users to the portal.

use serde_json::Value;
use tessera_client::GetPolicy;

use super::fixture::{Migration, USUAL_LOSSES, left_out};

/// Starts a cluster that has what a new one has, and not what `tessera dev` gives it.
async fn on_new_cluster(name: &str) -> Migration {
    let migration = Migration::start_without_servers(name).await;
    migration.cluster.run_ok(&["app", "remove", "linotp", "--yes"]);
    migration
        .client
        .run(&tessera_client::SetSelfEnrollment { portal: true, ..Default::default() })
        .await
        .unwrap();
    migration
}

async fn admitted(migration: &Migration) -> Vec<String> {
    let applications =
        migration.client.run(&tessera_client::ListApplications::default()).await.unwrap().applications;
    applications.into_iter().flat_map(|status| status.application.addresses).collect()
}

fn notes(output: &Value) -> String {
    let mut findings = output["findings"].as_array().unwrap().iter();
    findings.find(|finding| finding["name"] == "clients").unwrap()["notes"].to_string()
}

#[tokio::test]
async fn the_clients_with_a_recent_accepted_login_are_admitted_once() {
    let migration = on_new_cluster("privacyidea").await;
    let log = "INSERT INTO pidea_audit (date, action, success, client) VALUES";
    migration
        .old
        .execute("DELETE FROM pidea_audit; DELETE FROM config WHERE Key = 'OverrideAuthorizationClient'")
        .await;
    let rows = format!(
        "{log} ('2026-06-01 10:00:00', 'POST /validate/check', 1, '192.0.2.1'),
               ('2026-03-03 10:00:00', 'POST /validate/radiuscheck', 1, '192.0.2.2'),
               ('2026-03-02 10:00:00', 'POST /validate/check', 1, '192.0.2.3'),
               ('2026-06-01 10:00:00', 'POST /validate/check', 0, '192.0.2.4'),
               ('2026-06-01 10:00:00', 'POST /auth', 1, '192.0.2.5')"
    );
    migration.old.execute(&rows).await;
    assert!(notes(&migration.migrate_ok(&["check"])).contains("192.0.2.1/32, 192.0.2.2/32\""));
    assert!(admitted(&migration).await.is_empty());
    migration.run();
    let first = admitted(&migration).await;
    assert_eq!(first.len(), 2, "{first:?}");

    migration
        .old
        .execute(&format!("{log} ('2026-06-01 11:00:00', 'GET /validate/check', 1, '192.0.2.6')"))
        .await;
    assert!(notes(&migration.run()).contains("--clients: 192.0.2.6"));
    assert_eq!(admitted(&migration).await, first);
}

#[tokio::test]
async fn without_a_log_the_clients_must_be_named_or_their_loss_accepted() {
    let migration = on_new_cluster("linotp").await;
    assert!(left_out(&migration.migrate_ok(&["check"]), "feature").contains(&"clients"));
    migration.run();
    assert!(!migration.accepts("OATH0012", 304).await);
    migration.migrate_ok(&["run", USUAL_LOSSES, "--clients=127.0.0.1"]);
    assert!(migration.accepts("OATH0012", 304).await);
}

#[tokio::test]
async fn migrated_users_get_no_portal_until_the_operator_opens_it() {
    let migration = on_new_cluster("linotp").await;
    let has_portal = async || migration.client.run(&tessera_client::GetSelfEnrollment).await.unwrap().portal;
    migration.run();
    assert!(!has_portal().await);
    migration
        .client
        .run(&tessera_client::SetSelfEnrollment { portal: true, ..Default::default() })
        .await
        .unwrap();
    migration.run();
    assert!(has_portal().await);
}

#[tokio::test]
async fn the_clusters_own_realms_keep_their_portal() {
    let migration = on_new_cluster("linotp").await;
    migration.cluster.run_ok(&["realm", "set", "own", "--resolver=werkldap"]);
    migration.run();
    let policies = migration.client.list_policies(&GetPolicy::default()).await.unwrap();
    let portal = policies.iter().find(|policy| policy.name == "self_enrollment_portal").unwrap();
    assert!(portal.active && portal.realm.contains("!kunden") && !portal.realm.contains("own"), "{portal:?}");
}
