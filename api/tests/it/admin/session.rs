//! Administrator login, sessions and logout.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use axum::body::Body;
use data_encoding::BASE64URL_NOPAD;
use http::header::{CONTENT_TYPE, COOKIE, SET_COOKIE};
use http::{Request, StatusCode};
use serde_json::{Value, json};
use tessera_api::ApiSettings;
use tessera_core::decide::admins::session::signing_key;
use tessera_core::secret::hmac_sha256;

use crate::server::{ADMIN, Admin, Server, TestResponse, form_request, wait_until};

#[track_caller]
pub(super) fn assert_unauthenticated(answer: &TestResponse) {
    assert_eq!(answer.status, StatusCode::UNAUTHORIZED);
    let expected = json!({"status": false, "error": {"code": -311, "message": "Not authenticated", "kind": "unauthenticated"}});
    assert_eq!(answer.json()["result"], expected);
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_logins_are_401_with_a_success_envelope() {
    let server = Server::start().await;
    for form in
        ["", "username=admin", "username=admin&password=wrong", "username=nobody&password=correct+horse"]
    {
        let answer = server.post("/admin/login", form).await;
        assert_eq!(answer.status, StatusCode::UNAUTHORIZED, "{form}");
        assert_eq!(answer.json()["result"], json!({"status": true, "value": false}), "{form}");
        assert_eq!(
            answer.json()["detail"],
            json!({"message": "Bad username or password", "reason": "bad_credentials"}),
            "{form}"
        );
        assert!(answer.headers.get(SET_COOKIE).is_none(), "{form}");
    }
    assert_eq!(server.get("/admin/login").await.status, StatusCode::METHOD_NOT_ALLOWED);
}

#[tokio::test(flavor = "multi_thread")]
async fn json_login_sets_both_cookies() {
    let server = Server::start().await;
    let body = json!({"username": ADMIN, "password": "correct horse"}).to_string();
    let request = Request::post("/admin/login").header(CONTENT_TYPE, "application/json");
    let answer = server.send(request.body(Body::from(body)).unwrap()).await;
    assert_eq!(answer.value(), true);
    let lines: Vec<&str> =
        answer.headers.get_all(SET_COOKIE).iter().map(|line| line.to_str().unwrap()).collect();
    assert!(lines[0].starts_with("access_token_cookie=ey") && lines[0].contains("HttpOnly"), "{lines:?}");
    assert!(lines[1].starts_with("csrf_access_token=") && !lines[1].contains("HttpOnly"), "{lines:?}");
    let attributes = ["Path=/", "Secure", "SameSite=Lax"];
    assert!(lines.iter().all(|line| attributes.iter().all(|name| line.contains(name))), "{lines:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn only_posts_need_the_csrf_token() {
    let server = Server::start().await;
    let admin = server.admin().await;
    assert_eq!(admin.get("/admin/show").await.status, StatusCode::OK);
    let post = |csrf: Option<&str>, form: &str| {
        let mut request = form_request("/admin/show").header(COOKIE, admin.cookie());
        if let Some(csrf) = csrf {
            request = request.header("X-CSRF-TOKEN", csrf);
        }
        server.send(request.body(Body::from(form.to_owned())).unwrap())
    };
    assert_unauthenticated(&post(None, "").await);
    assert_unauthenticated(&post(Some("wrong"), "").await);
    assert_eq!(post(Some(&admin.csrf), "").await.status, StatusCode::OK);
    assert_eq!(post(None, &format!("csrf_token={}", admin.csrf)).await.status, StatusCode::OK);
    assert_unauthenticated(&server.get("/admin/show").await);
}

#[tokio::test(flavor = "multi_thread")]
async fn httperror_does_not_change_the_status_of_a_missing_session() {
    let server = Server::start().await;
    let answer = server.get("/system/getConfig?httperror=403").await;
    assert_eq!(answer.status, StatusCode::UNAUTHORIZED);
    assert!(answer.text().contains("<title>403 403 Forbidden</title>"));
}

#[tokio::test(flavor = "multi_thread")]
async fn logout_ends_the_session() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let other = server.admin().await;
    let answer = admin.get("/admin/logout").await;
    assert_eq!(answer.value(), true);
    assert!(answer.json()["detail"]["message"].is_string());
    assert_eq!(answer.cookie("access_token_cookie").as_deref(), Some(""));
    assert_eq!(answer.headers.get_all(SET_COOKIE).iter().count(), 6);
    assert_unauthenticated(&admin.get("/admin/logout").await);
    assert_unauthenticated(&admin.get("/admin/show").await);
    assert_eq!(other.get("/admin/show").await.status, StatusCode::OK);
}

/// Returns settings that renew the session on every call.
pub(super) fn always_renew() -> ApiSettings {
    ApiSettings {
        session_lifetime: Duration::from_secs(100),
        session_refresh: Duration::from_secs(101),
        ..ApiSettings::default()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn session_is_renewed_near_expiry() {
    let server = Server::start_with_settings(always_renew()).await;
    let admin = server.admin().await;
    let answer = admin.get("/admin/show").await;
    let csrf = answer.cookie("csrf_access_token").unwrap();
    assert_ne!(csrf, admin.csrf);
    assert_ne!(answer.cookie("access_token_cookie").unwrap(), admin.token);
    let fresh = Server::start().await;
    let admin = fresh.admin().await;
    assert_eq!(admin.get("/admin/show").await.cookie("access_token_cookie"), None::<String>);
    assert_eq!(admin.get("/admin/show").await.json()["result"]["status"], Value::Bool(true));
}

/// Every request renews the session. Logging out with the old or the renewed cookie invalidates both.
#[tokio::test(flavor = "multi_thread")]
async fn logout_invalidates_old_and_renewed_cookies() {
    let server = Server::start_with_settings(always_renew()).await;
    for ends_the_copy in [true, false] {
        let first = server.admin().await;
        let answer = first.get("/admin/show").await;
        let token = answer.cookie("access_token_cookie").unwrap();
        let renewed = first.with_cookies(token, answer.cookie("csrf_access_token").unwrap());
        assert_eq!(renewed.get("/admin/show").await.status, StatusCode::OK);
        let (logged_out, other_copy) = if ends_the_copy { (&renewed, &first) } else { (&first, &renewed) };
        assert_eq!(logged_out.get("/admin/logout").await.value(), true);
        assert_unauthenticated(&other_copy.get("/admin/show").await);
        assert_unauthenticated(&logged_out.get("/admin/show").await);
    }
}

/// Hashes of `geheim` and `anders`, generated with `openssl passwd -6 -salt abcdefgh`.
pub(super) const HASHES: [&str; 2] = [
    "$6$abcdefgh$msgktWxVAbjjh3X7lA5LaM7dS/ZfABJL6T4qcRsnjcOTj0kptUvZcrvrXIoO5fgPA9xz6UnF2To2Y7jGc/IZY/",
    "$6$abcdefgh$6N6wLxJQ4ceodtRDpVWrNAgGiHJFHl7EvHZ/7Ftj4ROlkS2waXQE3bYQwlCYiiKK9.uxzBcR/Nmm32RViQSk./",
];

/// Starts a server whose administrators come from a passwd file. Their sessions are revalidated on every call.
async fn with_file_administrators(lines: &str) -> (Server, PathBuf) {
    with_settings_and_administrators(ApiSettings::default(), lines).await
}

pub(super) async fn with_settings_and_administrators(
    settings: ApiSettings,
    lines: &str,
) -> (Server, PathBuf) {
    let settings = ApiSettings { revalidation_ttl: Duration::ZERO, ..settings };
    let server = Server::start_with_settings(settings).await;
    let file = server.dir.path().join("administrators");
    std::fs::write(&file, lines).unwrap();
    let admin = server.admin().await;
    let form = format!("name=chiefs&type=passwdresolver&fileName={}", file.display());
    assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
    admin.post("/admins/roles/set", "resolver=chiefs&username=*&role=owner").await.value();
    admin.add_admin_token("eve").await;
    (server, file)
}

async fn wait_for_session_end(session: &Admin<'_>) {
    wait_until(
        async || session.get("/admin/show").await.status != StatusCode::OK,
        "the session is still valid",
    )
    .await;
    assert_unauthenticated(&session.get("/admin/show").await);
}

/// Removes the credential fingerprint, as if the resolver had failed to report it at login.
fn without_credential(server: &Server, token: &str) -> String {
    with_modified_claims(server, token, |claims| {
        assert!(claims.as_object_mut().unwrap().remove("credential").is_some(), "{claims}");
    })
}

/// Modifies a session token's claims and signs it again with the cluster's key.
pub(super) fn with_modified_claims(server: &Server, token: &str, change: impl FnOnce(&mut Value)) -> String {
    let (head, rest) = token.split_once('.').unwrap();
    let payload = BASE64URL_NOPAD.decode(rest.split_once('.').unwrap().0.as_bytes()).unwrap();
    let mut claims: Value = serde_json::from_slice(&payload).unwrap();
    change(&mut claims);
    let signed = format!("{head}.{}", BASE64URL_NOPAD.encode(claims.to_string().as_bytes()));
    let key = signing_key(&*server.node.store().view(), &server.node.keyring()).unwrap().unwrap();
    format!("{signed}.{}", BASE64URL_NOPAD.encode(&hmac_sha256(&key, &[signed.as_bytes()])))
}

#[tokio::test(flavor = "multi_thread")]
async fn password_change_ends_a_session_that_began_without_a_fingerprint() {
    let eve = |hash: &str| format!("eve:{hash}:1:1:Eve::\n");
    let (server, file) = with_file_administrators(&eve(HASHES[0])).await;
    let session = server.login("eve", "geheim").await;
    assert_eq!(session.get("/admin/show").await.cookie("access_token_cookie"), None);
    let bare = session.with_cookies(without_credential(&server, &session.token), session.csrf.clone());
    let answer = bare.get("/admin/show").await;
    let cookie = |name: &str| answer.cookie(name).unwrap();
    assert_eq!(cookie("csrf_access_token"), session.csrf, "open pages keep their CSRF token");
    let session = bare.with_cookies(cookie("access_token_cookie"), cookie("csrf_access_token"));
    let answer = session.post("/admin/show", "").await;
    assert_eq!((answer.status, answer.cookie("access_token_cookie")), (StatusCode::OK, None));
    std::fs::write(&file, eve(HASHES[1])).unwrap();
    wait_for_session_end(&session).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_session_waits_while_its_resolver_is_down() {
    let (server, file) = with_file_administrators(&format!("eve:{}:1:1:Eve::\n", HASHES[0])).await;
    let (session, leaving) = (server.login("eve", "geheim").await, server.login("eve", "geheim").await);
    let (local, moved) = (server.admin().await, file.with_extension("moved"));
    std::fs::rename(&file, &moved).unwrap();
    let status = async || session.get("/admin/show").await.status;
    wait_until(async || status().await == StatusCode::SERVICE_UNAVAILABLE, "the session still works").await;
    assert_eq!(local.get("/admin/show").await.status, StatusCode::OK);
    assert_eq!(leaving.post("/admin/logout", "").await.status, StatusCode::OK);
    std::fs::rename(&moved, &file).unwrap();
    wait_until(async || status().await == StatusCode::OK, "the session has not returned").await;
    assert_unauthenticated(&leaving.get("/admin/show").await);
}

/// Endpoints that work without quorum skip revalidation. If they renewed sessions, a deleted user could stay logged in.
#[tokio::test(flavor = "multi_thread")]
async fn resolver_sessions_are_renewed_only_after_revalidation() {
    let (server, _) =
        with_settings_and_administrators(always_renew(), &format!("eve:{}:1:1:Eve::\n", HASHES[0])).await;
    for (session, is_local) in [(server.login("eve", "geheim").await, false), (server.admin().await, true)] {
        for (path, renews) in [("/cluster/status", is_local), ("/admin/show", true)] {
            let answer = session.get(path).await;
            assert_eq!(answer.status, StatusCode::OK, "{path}");
            assert_eq!(answer.cookie("access_token_cookie").is_some(), renews, "{path}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn resolver_session_ends_on_password_change_or_deletion() {
    let lines = |line: &str| format!("zoe:x:9:9:Zoe::\n{line}");
    let eve = |hash: &str| format!("eve:{hash}:1:1:Eve::\n");
    let (server, file) = with_file_administrators(&lines(&eve(HASHES[0]))).await;
    let write = |line: &str| std::fs::write(&file, lines(line)).unwrap();

    for replacement in [eve(HASHES[1]), String::new()] {
        write(&eve(HASHES[0]));
        // The resolver detects file changes after a short delay.
        wait_until(
            async || {
                server
                    .post(
                        "/admin/login",
                        &format!("username=eve&password=geheim&otp={}", crate::server::ADMIN_CODE),
                    )
                    .await
                    .status
                    == StatusCode::OK
            },
            "eve cannot log in",
        )
        .await;
        let session = server.login("eve", "geheim").await;
        assert_eq!(session.get("/admin/show").await.status, StatusCode::OK);
        write(&replacement);
        wait_for_session_end(&session).await;
    }
}

/// A cookie jar. Like a browser, it distinguishes cookies from two servers on one host only by name.
#[derive(Default)]
struct Browser(BTreeMap<String, String>);

impl Browser {
    async fn send(&mut self, server: &Server, request: http::request::Builder, form: &str) -> TestResponse {
        let cookies: Vec<String> = self.0.iter().map(|(name, value)| format!("{name}={value}")).collect();
        let mut request = request
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(COOKIE, cookies.join("; "));
        if let Some(csrf) = self.0.get("csrf_access_token") {
            request = request.header("X-CSRF-TOKEN", csrf);
        }
        let answer = server.send(request.body(Body::from(form.to_owned())).unwrap()).await;
        for line in answer.headers.get_all(SET_COOKIE) {
            let (name, value) = line.to_str().unwrap().split_once(';').unwrap().0.split_once('=').unwrap();
            if value.is_empty() {
                self.0.remove(name);
            } else {
                self.0.insert(name.to_owned(), value.to_owned());
            }
        }
        answer
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn clusters_on_the_same_host_keep_separate_sessions() {
    let (one, other) = (Server::start().await, Server::start().await);
    let mut browser = Browser::default();
    let form = "username=admin&password=correct+horse";
    for server in [&one, &other] {
        assert_eq!(browser.send(server, Request::post("/admin/login"), form).await.value(), true);
    }
    for server in [&one, &other, &one] {
        assert_eq!(browser.send(server, Request::get("/admin/show"), "").await.status, StatusCode::OK);
        assert_eq!(browser.send(server, Request::post("/admin/show"), "").await.status, StatusCode::OK);
    }
    assert_eq!(browser.send(&one, Request::get("/admin/logout"), "").await.value(), true);
    assert_unauthenticated(&browser.send(&one, Request::get("/admin/show"), "").await);
    assert_eq!(browser.send(&other, Request::post("/admin/show"), "").await.status, StatusCode::OK);
}
