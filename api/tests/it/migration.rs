//! `/migration` with real hashes, and `forward_learn` in front of a second server.

use std::sync::Arc;

use http::StatusCode;
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::server::{Admin, OTPS, SEED, Server, TestResponse};
use crate::test_cluster::TestCluster;

/// passlib's hashes of `1234` and `pepperold secret`.
const PIN_HASH: &str =
    "$argon2id$v=19$m=64,t=2,p=4$fI8xZkwpxXgvxVjLWetdKw$jVd7997IYc5djN8aqdxBNdE/ojVCruSyMgY8k/KvSc8";
const ADMIN_HASH: &str =
    "$argon2id$v=19$m=64,t=2,p=4$k7JWau19rxUCYIzRGuMcYw$aOpUohuGr1by/aPA7y1b1s/rQeoOggG3gMwl/l4bZCE";

async fn upload(admin: &Admin<'_>, call: &str, batch: &Value) -> TestResponse {
    let file: String = form_urlencoded::byte_serialize(batch.to_string().as_bytes()).collect();
    admin.post(&format!("/migration/{call}"), &format!("file={file}")).await
}

fn alices_token() -> Value {
    json!([{
        "serial": "M1", "token_type": "hmac", "seed": SEED, "active": true, "realms": ["myrealm"],
        "owner": { "resolver": "pwres", "user_id": "1001" },
        "pin": { "hashed": { "crypt": { "hash": PIN_HASH } } },
    }])
}

async fn log_in(server: &Server, user: &str, counter: usize) -> bool {
    server.post("/validate/check", &format!("user={user}&pass=1234{}", OTPS[counter])).await.value() == true
}

#[tokio::test(flavor = "multi_thread")]
async fn foreign_hashes_are_replaced_at_a_follower() {
    let cluster = TestCluster::start().await;
    let server = cluster.follower().await;
    let admin = server.admin_with_realm().await;
    let admins =
        json!([{ "username": "old", "password": { "crypt": { "hash": ADMIN_HASH, "pepper": "pepper" } } }]);
    assert_eq!(upload(&admin, "admins", &admins).await.value()[0]["outcome"], "created");
    assert_eq!(upload(&admin, "tokens", &alices_token()).await.value()[0]["outcome"], "created");
    admin.enroll("B1", "user=bob").await;
    assert_eq!(admin.post("/admin/copyTokenPin", "from=M1&to=B1").await.value(), true);
    assert_eq!(admin.get("/admin/show?serial=M1").await.value()["data"][0]["User.username"], "alice");
    let foreign_hashes = async |admin: &Admin<'_>| {
        let status = admin.get("/migration/status").await.value();
        json!([status["foreign_pins"], status["foreign_admin_passwords"]])
    };
    assert_eq!(
        server.post("/admin/login", "username=old&password=wrong").await.status,
        StatusCode::UNAUTHORIZED
    );
    assert_eq!(foreign_hashes(&admin).await, json!([2, 1]));

    for counter in 0..2 {
        assert!(log_in(server, "alice", counter).await && log_in(server, "bob", counter).await);
        admin.add_admin_token("old").await;
        assert_eq!(foreign_hashes(&server.login("old", "old+secret").await).await, json!([0, 0]));
    }
    assert_eq!(upload(&admin, "compare", &alices_token()).await.value()[0]["state"], "equal");
    let changes = admin.get("/migration/changes?after=B1").await.value();
    assert_eq!((&changes["tokens"][0]["next_counter"], &changes["next"]), (&json!(2), &Value::Null));

    let (_, message, _) = upload(&admin, "tokens", &json!([{ "pin": "hunter2" }])).await.error();
    assert!(message.contains("column") && !message.contains("hunter2"), "{message}");
    let (_, message, _) = upload(&admin, "tokens", &json!(vec![json!({}); 501])).await.error();
    assert!(message.contains("more than 500"), "{message}");
}

/// The old server uses up the first OTP, but its reply never arrives.
#[tokio::test(flavor = "multi_thread")]
async fn next_otp_works_after_the_old_server_timed_out() {
    let old = Arc::new(Server::start().await);
    old.admin_with_realm().await.enroll("M1", "user=alice&pin=1234").await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let proxy = axum::Router::new().fallback(move |form: String| async move {
        let reply = old.post("/validate/check", &form).await.text();
        if form.contains(OTPS[0]) {
            std::future::pending::<()>().await;
        }
        reply
    });
    tokio::spawn(axum::serve(listener, proxy).into_future());

    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    upload(&admin, "tokens", &alices_token()).await.value();
    for (timeout, counter, is_accepted) in [(1, 0, false), (15, 1, true)] {
        let action = format!("forward_server=http://{address}/, forward_learn, forward_timeout={timeout}");
        let policy = json!([{ "name": "old", "scope": "authentication", "action": action, "realm": "*", "active": true }]);
        assert_eq!(upload(&admin, "policies", &policy).await.value()[0]["error"], Value::Null);
        assert_eq!(log_in(&server, "alice", counter).await, is_accepted);
    }
    let status = admin.get("/migration/status").await.value();
    assert_eq!(
        json!([status["forwarded_logins"], status["matched_logins"], status["foreign_pins"]]),
        json!([1, 1, 0])
    );
    admin.post("/system/delPolicy", "name=old").await.value();
    for counter in 0..3 {
        assert_eq!(log_in(&server, "alice", counter).await, counter == 2);
    }
}

mod long {
    use std::time::Duration;

    use super::*;

    #[tokio::test(flavor = "multi_thread")]
    #[ignore = "long: the other server takes 45 seconds"]
    async fn forwarded_login_outlasts_the_http_timeout() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let old = axum::Router::new().fallback(async || {
            tokio::time::sleep(Duration::from_secs(45)).await;
            json!({ "result": { "status": true, "value": true } }).to_string()
        });
        tokio::spawn(axum::serve(listener, old).into_future());
        let server = Server::start().await;
        let admin = server.admin_with_realm().await;
        let action = format!("forward_server=http://{address}/, forward_timeout=60");
        let policy = json!([{ "name": "old", "scope": "authentication", "action": action, "realm": "*", "active": true }]);
        assert_eq!(upload(&admin, "policies", &policy).await.value()[0]["error"], Value::Null);
        assert!(log_in(&server, "alice", 0).await);
    }
}
