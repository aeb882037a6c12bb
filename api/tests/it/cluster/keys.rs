//! `/cluster/keys` and `/cluster/keys/rotate`.

use http::StatusCode;
use serde_json::json;
use tessera_node::keys::StoredKeys;

use crate::server::{OTPS, Server, wait_until};

#[tokio::test(flavor = "multi_thread")]
async fn key_endpoints_require_an_administrator() {
    let server = Server::start().await;
    assert_eq!(server.get("/cluster/keys").await.status, StatusCode::UNAUTHORIZED);
    assert_eq!(server.post("/cluster/keys/rotate", "").await.status, StatusCode::UNAUTHORIZED);
    let admin = server.admin().await;
    assert_eq!(admin.get("/cluster/keys/rotate").await.status, StatusCode::METHOD_NOT_ALLOWED);
    let status = admin.get("/cluster/keys").await.value();
    assert_eq!((&status["current"], &status["stale"]), (&json!(1), &json!(0)));
    assert_eq!(status["keys"][0]["needed"], true);
    let text = admin.get("/cluster/keys").await.text();
    let file = std::fs::read_to_string(server.dir.path().join("cluster.key")).unwrap();
    let key = file.lines().find_map(|line| line.strip_prefix("key 1 ")).unwrap();
    assert!(!text.contains(key) && !text.contains(&key[..16]), "the key itself must never be shown");
}

#[tokio::test(flavor = "multi_thread")]
async fn rotation_requires_nodes_to_hold_the_key() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("H1", "pin=1234").await;
    let (code, message, _) = admin.post("/cluster/keys/rotate", "key=2").await.error();
    assert_eq!(code, -311);
    assert!(message.contains("does not have key 2"), "{message}");
    assert_eq!(admin.post("/cluster/keys/rotate", "key=two").await.error().0, -311);

    let path = server.dir.path().join("cluster.key");
    let mut keys = StoredKeys::read(&path).unwrap().open(None).unwrap();
    keys.add().unwrap();
    StoredKeys::Plain(keys).replace(&path).unwrap();
    wait_until(
        async || admin.get("/cluster/keys").await.value()["nodes"][0]["keys"] == json!([1, 2]),
        "the new key was not noticed",
    )
    .await;
    assert_eq!(admin.post("/cluster/keys/rotate", "").await.value(), json!({ "from": 1, "to": 2 }));
    wait_until(
        async || admin.get("/cluster/keys").await.value()["stale"] == 0,
        "secrets were not re-encrypted",
    )
    .await;
    let pass = format!("serial=H1&pass=1234{}", OTPS[0]);
    assert_eq!(server.post("/validate/check_s", &pass).await.value(), true);
    assert_eq!(admin.post("/cluster/keys/rotate", "key=2").await.value(), json!({ "from": 2, "to": 2 }));
}
