//! Temporary token locks in a three-node cluster: failures on any node count, and all nodes agree on the expiry time.

use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::server::{Admin, OTPS, Server, TEST_TIMEOUT};
use crate::test_cluster::TestCluster;

async fn log_in(server: &Server, otp: &str) -> Value {
    server.post("/validate/check", &format!("user=alice&pass=mypin{otp}")).await.value()
}

/// Sends ten wrong OTPs, rotating through the nodes.
async fn send_wrong_otps(cluster: &TestCluster) {
    for server in cluster.servers.iter().cycle().take(10) {
        assert_eq!(log_in(server, "000000").await, false);
    }
}

/// Returns each node's lock expiry and fail counter.
async fn lock_states(cluster: &TestCluster, admin: &Admin<'_>) -> Vec<(Value, Value)> {
    let mut responses = Vec::new();
    for server in &cluster.servers {
        let rows = admin.on_node(server).get("/admin/show?serial=H1").await.value();
        let row = &rows["data"][0];
        responses.push((row["LinOtp.LockedUntil"].clone(), row["LinOtp.FailCount"].clone()));
    }
    responses
}

#[tokio::test(flavor = "multi_thread")]
async fn three_nodes_agree_on_lock_expiry() {
    let cluster = TestCluster::start().await;
    let [first, second, third] = cluster.servers.as_slice() else { panic!("three nodes") };
    let admin = first.admin().await;
    first.realm(&admin).await;
    admin.enroll("H1", "user=alice&pin=mypin").await;

    // In a new cluster, locks expire after 15 minutes.
    send_wrong_otps(&cluster).await;
    let states = lock_states(&cluster, &admin).await;
    assert!(states[0].0.as_str().is_some_and(|end| end.ends_with(" GMT")), "{states:?}");
    assert!(states.iter().all(|one| *one == states[0]) && states[0].1 == 10, "{states:?}");
    for server in &cluster.servers {
        assert_eq!(log_in(server, OTPS[0]).await, false);
    }
    let token_info = admin.on_node(second).get("/api/v2/tokens/H1").await.value();
    assert!(token_info["usageData"]["lockedUntil"].is_string(), "{token_info}");

    admin.on_node(second).post("/admin/reset", "serial=H1").await;
    assert_eq!(lock_states(&cluster, &admin).await, vec![(Value::Null, json!(0)); 3]);
    assert_eq!(log_in(third, OTPS[0]).await, true);

    let policy = "name=soon&scope=authentication&action=lock_ends%3D1s&realm=*&user=*";
    assert_eq!(admin.post("/system/setPolicy", policy).await.status, 200);
    send_wrong_otps(&cluster).await;
    let begin = Instant::now();
    let mut nodes = cluster.servers.iter().cycle();
    // While the token is locked, the correct OTP is rejected but not consumed.
    while log_in(nodes.next().unwrap(), OTPS[1]).await != true {
        assert!(
            begin.elapsed() < TEST_TIMEOUT,
            "the lock did not expire: {:?}",
            lock_states(&cluster, &admin).await
        );
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    for server in &cluster.servers {
        assert_eq!(log_in(server, OTPS[1]).await, false, "the OTP is consumed on every node");
    }
    // Replaying the last accepted OTP does not count as a failure.
    assert_eq!(lock_states(&cluster, &admin).await, vec![(Value::Null, json!(0)); 3]);
}
