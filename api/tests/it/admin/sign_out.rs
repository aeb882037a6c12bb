//! Administrator sessions end when their maximum lifetime is reached, when a token is removed, or when
//! `/admin/endsessions` is called.

use axum::body::Body;
use http::{Request, StatusCode};
use serde_json::json;
use tessera_api::ApiSettings;

use super::session::{
    HASHES, always_renew, assert_unauthenticated, with_modified_claims, with_settings_and_administrators,
};
use crate::server::{Admin, Server};

/// Starts a server with the administrator `eve` from a passwd file.
async fn start_server(settings: ApiSettings) -> Server {
    let (server, _) =
        with_settings_and_administrators(settings, &format!("eve:{}:1:1:Eve::\n", HASHES[0])).await;
    server
}

async fn is_active(session: &Admin<'_>) -> bool {
    session.get("/admin/show").await.status == StatusCode::OK
}

#[tokio::test(flavor = "multi_thread")]
async fn endsessions_revokes_cookies_and_privacyidea_tokens() {
    let server = start_server(ApiSettings { serves_privacyidea: true, ..ApiSettings::default() }).await;
    let (admin, account) = (server.admin().await, "username=plugin&password=long+enough");
    admin.post("/admins/add", &format!("{account}&role=auditor&password_only=true")).await.value();
    let (eve, plugin) = (server.login("eve", "geheim").await, server.login("plugin", "long+enough").await);
    let privacyidea_auth = server.post("/privacyidea/auth", account).await.value();
    let list = || {
        let request = Request::get("/privacyidea/token/?user=eve&realm=linotp_admins");
        server.send(
            request
                .header("Authorization", privacyidea_auth["token"].as_str().unwrap())
                .body(Body::empty())
                .unwrap(),
        )
    };
    assert!(is_active(&eve).await);
    assert_eq!(list().await.status, StatusCode::OK);

    for (login, session) in [("eve", &eve), ("plugin", &plugin)] {
        let summary =
            admin.post("/admin/endsessions", &format!("user={login}&realm=linotp_admins")).await.value();
        assert_eq!(summary, json!({"sessions": 0, "links": 0, "administrator": true}));
        assert_unauthenticated(&session.get("/admin/show").await);
    }
    assert_eq!(list().await.status, StatusCode::UNAUTHORIZED);
    assert!(is_active(&admin).await && is_active(&server.login("eve", "geheim").await).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn removing_own_token_ends_other_sessions() {
    let server = start_server(ApiSettings::default()).await;
    server.admin().await.add_admin_token("admin").await;
    let (own, other) = (server.admin().await, server.admin().await);
    own.enroll("A1", "user=admin&realm=linotp_admins").await;
    assert!(is_active(&other).await);
    assert_eq!(own.post("/admin/remove", "serial=A1").await.value(), 1);
    assert_unauthenticated(&other.get("/admin/show").await);
    assert!(is_active(&own).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn session_expires_twelve_hours_after_sign_in() {
    let server = Server::start_with_settings(always_renew()).await;
    let admin = server.admin().await;
    for (hours, is_valid) in [(11, true), (12, false)] {
        let began = server.node.store().now().seconds() - hours * 3600;
        let token = with_modified_claims(&server, &admin.token, |claims| {
            claims["began_at"] = json!(began * 1000);
        });
        let answer = admin.with_cookies(token, admin.csrf.clone()).get("/admin/show").await;
        assert_eq!(answer.status == StatusCode::OK, is_valid, "{hours}");
        if is_valid {
            let renewed = answer.cookie("access_token_cookie").unwrap();
            with_modified_claims(&server, &renewed, |claims| {
                assert_eq!(claims["began_at"], began * 1000);
            });
        }
    }
}
