//! Rate limits, request size limits and security headers.

use std::net::Ipv4Addr;

use axum::body::Body;
use http::{Request, StatusCode};
use serde_json::json;
use tessera_api::{ApiSettings, Limits};

use crate::server::Server;

fn with_limits(client_refusals: u64, user_refusals: u64) -> ApiSettings {
    let limits = Limits { client_refusals, refusals_per_user: user_refusals, trusted_networks: Vec::new() };
    ApiSettings { limits, ..ApiSettings::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn repeated_guesses_are_throttled() {
    let server = Server::start_with_settings(with_limits(0, 3)).await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    for _ in 0..3 {
        assert_eq!(server.post("/validate/check", "user=alice&pass=000000").await.value(), false);
    }
    let answer = server.post("/validate/check", "user=alice&pass=755224").await;
    assert_eq!(answer.status, StatusCode::TOO_MANY_REQUESTS);
    let seconds: u64 = answer.headers["retry-after"].to_str().unwrap().parse().unwrap();
    assert!((1..=21).contains(&seconds) && answer.text().contains("for this user"), "{}", answer.text());
    // Other users are not throttled, and the throttled request did not run.
    assert_eq!(server.post("/validate/check", "user=bob&pass=1").await.value(), false);
    assert_eq!(admin.get("/admin/show?serial=H1").await.value()["data"][0]["LinOtp.FailCount"], 3);
    let metrics = server.get("/metrics").await.text();
    assert!(metrics.contains("tessera_api_turned_away_total{limit=\"user\"} 1"), "{metrics}");
}

/// Many different wildcard patterns can match the same token, so the rate limit must apply to the matched token rather
/// than to the pattern.
#[tokio::test(flavor = "multi_thread")]
async fn wildcard_serials_do_not_bypass_the_limit() {
    let server = Server::start_with_settings(with_limits(0, 3)).await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    for serial in ["H1", "H*", "*1"] {
        let form = format!("serial={serial}&pass=000000");
        assert_eq!(server.post("/validate/check_s", &form).await.value(), false);
    }
    for serial in ["*H1", "H1*", "*H1*"] {
        let form = format!("serial={serial}&pass=755224");
        assert_eq!(server.post("/validate/check_s", &form).await.status, StatusCode::TOO_MANY_REQUESTS);
    }
    // The token belongs to alice, so logins by name are throttled too.
    let answer = server.post("/validate/check", "user=alice&pass=755224").await;
    assert_eq!(answer.status, StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(server.post("/validate/check", "user=bob&pass=1").await.value(), false);
}

/// An attacker guesses OTPs for alice's token, addressing it by serial, while she logs in by name through another
/// server.
#[tokio::test(flavor = "multi_thread")]
async fn throttled_login_keeps_its_otp_and_does_not_block_its_server() {
    let server = Server::start_with_settings(with_limits(5, 3)).await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    let check = async |from: u8, path: &str| {
        let request = Request::get(path).body(Body::empty()).unwrap();
        server.send_from(Ipv4Addr::new(192, 0, 2, from), request).await
    };
    for _ in 0..3 {
        assert_eq!(check(1, "/validate/check_s?serial=H1&pass=000000").await.value(), false);
    }
    for _ in 0..10 {
        let answer = check(2, "/validate/check?user=alice&pass=755224").await;
        assert_eq!(answer.status, StatusCode::TOO_MANY_REQUESTS);
        assert!(answer.text().contains("for this user"), "{}", answer.text());
    }
    let token = &admin.get("/admin/show?serial=H1").await.value()["data"][0];
    assert_eq!((&token["LinOtp.Count"], &token["LinOtp.FailCount"]), (&json!(0), &json!(3)));
    assert_eq!(check(2, "/validate/check?user=bob&pass=1").await.value(), false);
}

/// A portal may forward its user's IP address, but forwarding a trusted address does not make the portal itself
/// trusted.
#[tokio::test(flavor = "multi_thread")]
async fn passing_a_trusted_address_does_not_bypass_limits() {
    let limits = Limits { refusals_per_user: 3, ..Limits::default() };
    let server = Server::start_with_settings(ApiSettings { limits, ..ApiSettings::default() }).await;
    let portal = Ipv4Addr::new(192, 0, 2, 7);
    let form = format!("mayOverwriteClient={portal}");
    server.admin().await.post("/system/setConfig", &form).await.value();
    let check = async || {
        let request = Request::get("/validate/simplecheck?user=nobody&pass=1&client=127.0.0.1");
        server.send_from(portal, request.body(Body::empty()).unwrap()).await.status
    };
    for _ in 0..3 {
        assert_eq!(check().await, StatusCode::OK);
    }
    assert_eq!(check().await, StatusCode::TOO_MANY_REQUESTS);
}

#[tokio::test(flavor = "multi_thread")]
async fn guessing_the_old_password_is_rate_limited() {
    let server = Server::start_with_settings(with_limits(0, 3)).await;
    let admin = server.admin().await;
    let change = async |old: &str| {
        admin.post("/tools/setPassword", &format!("old_password={old}&new_password=long+enough")).await
    };
    for _ in 0..3 {
        assert!(change("wrong").await.error().1.contains("old password"));
    }
    assert_eq!(change("correct+horse").await.status, StatusCode::TOO_MANY_REQUESTS);
    assert_eq!(admin.get("/admin/show").await.status, StatusCode::OK, "the password was not changed");
}

#[tokio::test(flavor = "multi_thread")]
async fn localhost_is_not_throttled_by_default() {
    let server = Server::start().await;
    for _ in 0..700 {
        assert_eq!(server.get("/validate/simplecheck?user=nobody&pass=1").await.text(), ":-(");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn every_reply_has_security_headers() {
    let server = Server::start_with_settings(ApiSettings { https: true, ..ApiSettings::default() }).await;
    for path in ["/validate/ok", "/nothing", "/admin/login", "/admin/show", "/validate/simplecheck"] {
        let answer = server.get(path).await;
        for (name, value) in [
            ("x-content-type-options", "nosniff"),
            ("cache-control", "no-store"),
            ("strict-transport-security", "max-age=31536000"),
        ] {
            assert_eq!(answer.headers[name], value, "{path}");
        }
        let is_page = answer.headers["content-type"].to_str().unwrap().starts_with("text/html");
        assert_eq!(answer.headers.contains_key("content-security-policy"), is_page, "{path}");
    }
}
