//! Tests for the `/monitoring` endpoints.

use serde_json::{Value, json};

use crate::audit::set_policy;
use crate::cases::cases;
use crate::server::{Admin, Server};
use crate::test_cluster::run_cases;

cases! {
    monitoring_cases_pass_on_a_follower: run_cases();
    tokens_are_counted_by_state_and_realm,
    users_are_counted_by_resolver,
    config_entries_are_counted,
    permissions_limit_the_results,
}

/// Creates three tokens in myrealm (one disabled, one unassigned) and one without a realm.
async fn create_tokens(server: &Server, admin: &Admin<'_>) {
    server.realm(admin).await;
    admin.enroll("M1", "user=alice").await;
    admin.enroll("M2", "user=alice").await;
    admin.enroll("M3", "realm=myrealm").await;
    admin.enroll("M4", "").await;
    assert_eq!(admin.post("/admin/disable", "serial=M2").await.value(), 1);
}

async fn tokens_are_counted_by_state_and_realm(server: &Server) {
    let admin = server.admin().await;
    create_tokens(server, &admin).await;
    let value = admin
        .get("/monitoring/tokens?realms=myrealm,nowhere&status=unassigned%26active,inactive")
        .await
        .value();
    let counts = json!({"unassigned&active": 1, "inactive": 1, "total": 3, "total users": 1});
    assert_eq!(value, json!({"Summary": counts, "Realms": {"myrealm": counts}}));
    let all = admin.post("/monitoring/tokens", "realms=*").await.value();
    assert_eq!(all["Summary"], json!({"total": 4, "total users": 1}));
    assert_eq!(all["Realms"]["/:no realm:/"], json!({"total": 1, "total users": 0}));
    let without = admin.get("/monitoring/tokens").await.value();
    assert_eq!((&without["Summary"]["total"], without["Realms"].get("/:no realm:/")), (&json!(3), None));
    // Check LinOTP's field order in the raw text, because parsing the JSON loses the order.
    let text =
        admin.get("/monitoring/tokens?realms=myrealm&status=active,assigned%26unassigned").await.text();
    let summary: String = text.split_whitespace().collect();
    let expected = "\"Summary\":{\"total\":3,\"totalusers\":1,\"active\":2,\"assigned&unassigned\":0}";
    assert!(summary.contains(expected), "{summary}");
    assert_eq!(admin.get("/monitoring/tokens?status=lost").await.error().0, -311);
    assert_eq!(admin.get("/monitoring/tokens?realms=nowhere").await.error().0, 410);
}

async fn users_are_counted_by_resolver(server: &Server) {
    let admin = server.admin().await;
    create_tokens(server, &admin).await;
    let realms = |count| json!({"myrealm": {"pwres": count}});
    assert_eq!(admin.get("/monitoring/userinfo?realms=myrealm").await.value(), json!({"Realms": realms(2)}));
    let active = admin.get("/monitoring/activeUsers?realms=myrealm").await.value();
    assert_eq!(active, json!({"Realms": realms(1), "total": 1}));
}

async fn config_entries_are_counted(server: &Server) {
    let admin = server.admin_with_realm().await;
    let value = admin.get("/monitoring/config").await.value();
    assert_eq!(value["sync"], Value::Bool(true));
    let counts = ["ldapresolver", "sqlresolver", "passwdresolver", "policies", "realms"]
        .map(|name| value[name].clone());
    // Local administrators count as one SQL resolver and one realm.
    assert_eq!(counts, [0, 1, 1, 0, 2].map(Value::from));
    let entry_count = admin.get("/system/getConfig").await.value().as_object().unwrap().len();
    assert_eq!(value["total"], entry_count);
    let encryption = admin.get("/monitoring/storageEncryption").await.value();
    let expected =
        json!({"cryptmodul_type": "DefaultSecurityModule", "cryptmodul_name": "Default", "encryption": true});
    assert_eq!(encryption, expected);
    let none = json!({"valid": false, "message": "license file is empty!"});
    assert_eq!(admin.get("/monitoring/license").await.value(), none);
}

async fn permissions_limit_the_results(server: &Server) {
    let admin = server.admin().await;
    create_tokens(server, &admin).await;
    let form =
        "name=numbers&scope=monitoring&action=tokens&user=admin&realm=myrealm&client=*&time=&active=True";
    assert_eq!(admin.post("/system/setPolicy", form).await.json()["result"]["status"], Value::Bool(true));
    let value = admin.get("/monitoring/tokens").await.value();
    assert_eq!(value["Realms"].as_object().unwrap().keys().collect::<Vec<_>>(), ["myrealm"]);
    assert_eq!(admin.get("/monitoring/tokens?realms=linotp_admins").await.error().0, 410);
    assert_eq!(admin.get("/monitoring/config").await.error().0, 410);
    set_policy(&admin, "numbers", "monitoring", "*", "somebody").await;
    assert_eq!(admin.get("/monitoring/tokens").await.error().0, 410);
}
