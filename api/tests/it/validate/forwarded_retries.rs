//! Overlapping attempts at a login whose OTP another server consumes.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use axum::Router;
use futures::future::join_all;
use serde_json::json;
use tessera_core::record::Key;
use tokio::net::TcpListener;

use super::idempotency::send;
use crate::test_cluster::{TestCluster, records};

/// Starts a server that accepts the first request slowly, and rejects replays at once. Returns its URL and request count.
async fn start_upstream() -> (String, Arc<AtomicUsize>) {
    let (listener, count) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), Arc::<AtomicUsize>::default());
    let (url, received) = (format!("http://{}", listener.local_addr().unwrap()), count.clone());
    let router = Router::new().fallback(move |_: String| async move {
        let is_first = received.fetch_add(1, Ordering::SeqCst) == 0;
        if is_first {
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
        json!({ "result": { "status": true, "value": is_first } }).to_string()
    });
    tokio::spawn(async move { axum::serve(listener, router).await });
    (url, count)
}

#[tokio::test(flavor = "multi_thread")]
async fn attempts_at_three_nodes_send_the_otp_once() {
    let cluster = TestCluster::start().await;
    let admin = cluster.servers[0].admin_with_realm().await;
    let ((policy_url, by_policy), (token_url, by_token)) = (start_upstream().await, start_upstream().await);
    let policy = format!(
        "name=old&scope=authentication&realm=*&user=alice&action=forward_server%3D{policy_url}/check"
    );
    admin.post("/system/setPolicy", &policy).await.value();
    let token = format!("serial=R&user=bob&type=remote&remote.server={token_url}&remote.serial=X");
    admin.post("/admin/init", &token).await.value();

    for (user, count) in [("alice", by_policy), ("bob", by_token)] {
        let form = format!("user={user}&pass=123456");
        let attempts =
            cluster.servers.iter().map(async |node| send(node, "/validate/check", user, &form).await.value());
        assert_eq!(join_all(attempts).await, [true; 3], "{user}");
        assert_eq!(count.load(Ordering::SeqCst), 1, "{user}");
        let replay = send(&cluster.servers[1], "/validate/check", &format!("{user}-replay"), &form).await;
        assert_eq!(replay.value(), false, "{user}");
    }
    let stored = records(cluster.leader().await).await;
    assert!(!stored.keys().any(|key| matches!(key, Key::Reply(id) if id.starts_with("reserved"))));
}
