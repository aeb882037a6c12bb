//! Tests for the `/maintenance` endpoints.

use http::StatusCode;
use serde_json::json;

use crate::cases::cases;
use crate::server::Server;
use crate::test_cluster::run_cases;

cases! {
    maintenance_cases_pass_on_a_follower: run_cases();
    assert_store_is_available,
    log_levels_are_stored,
}

async fn assert_store_is_available(server: &Server) {
    assert_eq!(server.get("/maintenance/check_status").await.status, StatusCode::UNAUTHORIZED);
    let answer = server.admin().await.get("/maintenance/check_status").await;
    let (value, json) = (answer.value(), answer.json());
    assert_eq!((value, &json["id"]), (json!(true), &json!(0)));
    assert!(json["detail"]["config"]["entries"].as_u64() > Some(10), "{json}");
}

async fn log_levels_are_stored(server: &Server) {
    let admin = server.admin().await;
    let set = async |form: &str| admin.post("/maintenance/setLogLevel", form).await;
    assert_eq!(set("loggerName=tessera_raft&level=10").await.value(), true);
    assert_eq!(set("level=30").await.value(), true);
    let config = admin.get("/system/getConfig").await.value();
    assert_eq!((&config["log_level.tessera_raft"], &config["log_level"]), (&json!("debug"), &json!("warn")));
    assert_eq!(set("loggerName=tessera_raft&level=0").await.value(), true);
    assert_eq!(admin.get("/system/getConfig").await.value().get("log_level.tessera_raft"), None);
    for bad in ["level=loud", "level=-1", "loggerName=a%3Dtrace,b&level=10"] {
        assert_eq!(set(bad).await.error().0, -311, "{bad}");
    }
    assert_eq!(admin.get("/maintenance/setLogLevel").await.status, StatusCode::METHOD_NOT_ALLOWED);
}
