//! Tests for `/api/v2/auditlog/`.

use http::StatusCode;
use http::header::LOCATION;
use serde_json::{Value, json};

use super::set_policy;
use crate::server::Server;

pub(super) async fn records_have_all_fields(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("V1", "user=alice").await;
    let value = admin.get("/api/v2/auditlog/?serial=V*&action=admin/init&pageSize=1").await.value();
    let total = value["totalRecords"].as_u64().unwrap();
    let head = json!([value["page"], value["pageSize"], value["totalPages"]]);
    assert_eq!(head, json!([0, 1, total]));
    let mut record = value["pageRecords"][0].clone();
    let (id, timestamp) = (record["id"].take(), record["timestamp"].take());
    assert!(id.is_u64() && timestamp.as_str().unwrap().ends_with("+00:00"));
    assert_eq!(
        record,
        json!({
            "id": null, "timestamp": null, "serial": "V1", "action": "admin/init", "actionDetail": "tokennum = 1",
            "success": true, "tokenType": "HMAC", "user": "alice", "realm": "myrealm",
            "administrator": "'admin@linotp_admins (LinOTP_local_admins)'", "info": null,
            "linotpServer": server.node.name(), "client": "127.0.0.1", "logLevel": "INFO", "clearanceLevel": 0,
            "signatureCheck": true
        })
    );
}

pub(super) async fn records_are_filtered_and_sorted(server: &Server) {
    let admin = server.admin().await;
    for serial in ["W1", "W2", "W3"] {
        admin.enroll(serial, "").await;
    }
    let serials = async |query: &str| {
        let value =
            admin.get(&format!("/api/v2/auditlog/?action=admin/init&pageSize=3&{query}")).await.value();
        let records = value["pageRecords"].as_array().unwrap();
        records.iter().map(|record| record["serial"].as_str().unwrap().to_owned()).collect::<Vec<_>>()
    };
    assert_eq!(serials("").await, ["W3", "W2", "W1"]);
    assert_eq!(serials("sortBy=nothing&sortOrder=down").await, ["W3", "W2", "W1"]);
    assert_eq!(serials("serial=W*&sortBy=serial&sortOrder=asc").await[0], "W1");
    assert_eq!(serials("success=false&serial=W1").await, Vec::<String>::new());
    let bare = admin.get("/api/v2/auditlog?page=1").await;
    assert_eq!(
        (bare.status, &bare.headers[LOCATION]),
        (StatusCode::PERMANENT_REDIRECT, &"/api/v2/auditlog/?page=1".parse().unwrap())
    );
    assert_eq!(admin.get("/api/v2/auditlog/?pageSize=x").await.error().0, -311);
    set_policy(&admin, "viewer", "audit", "view", "somebody").await;
    let refused = admin.get("/api/v2/auditlog/").await;
    assert_eq!(
        (refused.status, &refused.json()["result"]["error"]["code"]),
        (StatusCode::FORBIDDEN, &json!(410))
    );
    assert_eq!(refused.json()["result"]["status"], Value::Bool(false));
}
