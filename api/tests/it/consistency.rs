//! Tests for state comparison and audit log verification.

use http::StatusCode;
use serde_json::json;
use tessera_core::audit::AuditLogRow;

use crate::server::{Admin, Server};

#[tokio::test(flavor = "multi_thread")]
async fn consistency_checks_require_an_administrator() {
    let server = Server::start().await;
    for path in ["/cluster/states", "/cluster/history"] {
        assert_eq!(server.get(path).await.status, StatusCode::UNAUTHORIZED, "{path}");
        assert_eq!(server.post(path, "").await.status, StatusCode::METHOD_NOT_ALLOWED, "{path}");
    }
    assert_eq!(server.post("/cluster/compare", "").await.status, StatusCode::UNAUTHORIZED);
    assert_eq!(server.get("/cluster/compare").await.status, StatusCode::METHOD_NOT_ALLOWED);
}

#[tokio::test(flavor = "multi_thread")]
async fn states_are_compared_at_a_new_checkpoint() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let comparison = admin.post("/cluster/compare", "").await.value();
    assert_eq!(
        (&comparison["equal"], &comparison["complete"], &comparison["node"]),
        (&json!(true), &json!(true), &json!(1))
    );
    let index = comparison["nodes"][0]["index"].as_u64().unwrap();
    let digest = comparison["nodes"][0]["digest"].as_str().unwrap().to_owned();
    assert_eq!(digest.len(), 64);
    let states = admin.get("/cluster/states").await.value();
    let last_checkpoint = states["checkpoints"].as_array().unwrap().last().unwrap();
    assert_eq!((&last_checkpoint["index"], &last_checkpoint["digest"]), (&json!(index), &json!(digest)));
    // Any commit changes the digest.
    server.get("/validate/ok").await;
    let again = admin.post("/cluster/compare", "").await.value();
    assert_ne!(again["nodes"][0]["digest"], digest);
    let status = admin.get("/cluster/status").await.value();
    let node = &status["nodes"][0];
    assert_eq!((&status["diverged"], &node["diverged_from"]), (&json!(false), &json!([])));
    assert_eq!(status["format_level"], node["supported_level"], "should start at the newest level");
    assert_eq!(node["checkpoint"], again["nodes"][0]["index"]);
}

async fn newest_row(server: &Server) -> u64 {
    server.node.store().view().audit_head().number
}

async fn verify_audit_log(admin: &Admin<'_>) -> serde_json::Value {
    let report = admin.get("/cluster/history").await.value();
    assert_eq!((&report["fault"], &report["complete"]), (&json!(null), &json!(true)), "{report}");
    assert_eq!(report["verified"], report["head"]);
    report
}

#[tokio::test(flavor = "multi_thread")]
async fn audit_log_is_verified_up_to_the_replicated_head() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for _ in 0..5 {
        server.get("/validate/ok").await;
    }
    let report = verify_audit_log(&admin).await;
    let head = report["head"]["row"].as_u64().unwrap();
    assert!(head >= 5);
    let row = admin.get(&format!("/cluster/history?row={head}")).await.value();
    assert_eq!((&row["hash"], &row["row"]), (&report["head"]["hash"], &json!(head)));
    let past_head = admin.get(&format!("/cluster/history?row={}", head + 1)).await.value();
    assert_eq!(past_head["hash"], json!(null));
    let (code, message, _) = admin.get("/cluster/history?from=first").await.error();
    assert_eq!(code, -311);
    assert!(message.contains("positive integer"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn trimmed_audit_log_still_verifies() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for _ in 0..30 {
        server.get("/validate/ok").await;
    }
    assert_eq!(server.node.trim_audit().await.unwrap(), 0, "no limit, nothing is removed");
    let refused = admin.post("/system/setConfig", "key=audit.retention_rows&value=-5").await;
    assert!(refused.error().1.contains("whole number"));
    let set = admin.post("/system/setConfig", "key=audit.retention_rows&value=10").await;
    assert_eq!(set.value()["setConfig audit.retention_rows"], true);
    let before = newest_row(&server).await;
    assert_eq!(server.node.trim_audit().await.unwrap(), before - 10);
    let report = verify_audit_log(&admin).await;
    assert_eq!(report["anchor"]["row"], before - 10);
    assert_eq!(server.node.store().audit_log().range(1, u64::MAX, 1000).unwrap()[0].number, before - 9);
    // Trimming the log is itself audited, and that new row remains.
    server.node.store().flush_audit_log().await.unwrap();
    let Some(AuditLogRow::Audit(row)) = server.node.store().audit_log().row(before + 1).unwrap() else {
        panic!()
    };
    assert_eq!(
        (&*row.action, &*row.info),
        ("audit/retention", &*format!("rows 1 to {} removed", before - 10))
    );
    assert_eq!(server.node.trim_audit().await.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn request_id_is_in_the_reply_and_the_audit_log() {
    let server = Server::start().await;
    let send = async |id: Option<&str>| {
        let mut request = http::Request::get("/validate/ok");
        if let Some(id) = id {
            request = request.header("X-Request-Id", id);
        }
        let answer = server.send(request.body(axum::body::Body::empty()).unwrap()).await;
        let id = answer.headers["x-request-id"].to_str().unwrap().to_owned();
        let head = server.node.store().view().audit_head().number;
        // Recently applied rows may not be on disk yet.
        server.node.store().flush_audit_log().await.unwrap();
        let Some(AuditLogRow::Audit(row)) = server.node.store().audit_log().row(head).unwrap() else {
            panic!()
        };
        assert_eq!((&*row.action, &*row.request_id), ("validate/ok", &*id));
        id
    };
    assert_eq!(send(Some("gateway-7.42")).await, "gateway-7.42");
    let (generated, replaced) = (send(None).await, send(Some("two words")).await);
    assert!(generated.len() == 16 && replaced.len() == 16 && generated != replaced);
    for path in ["/nothing/here", "/healthz"] {
        assert!(server.get(path).await.headers.contains_key("x-request-id"), "{path}");
    }
}
