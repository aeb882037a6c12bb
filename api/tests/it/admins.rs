//! Local administrators and API keys (`/admins`).

use axum::body::Body;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Request, StatusCode};
use serde_json::json;

use crate::server::{ADMIN, Admin, Server, TestResponse};

/// Sends a request with only an API key.
async fn send_with_key(server: &Server, key: &str, method: &str, path: &str, form: &str) -> TestResponse {
    let request = Request::builder()
        .method(method)
        .uri(path)
        .header(AUTHORIZATION, format!("Bearer {key}"))
        .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
    server.send(request.body(Body::from(form.to_owned())).unwrap()).await
}

async fn login(server: &Server, user: &str, password: &str) -> StatusCode {
    server.post("/admin/login", &format!("username={user}&password={password}")).await.status
}

#[tokio::test(flavor = "multi_thread")]
async fn sessions_end_on_password_change_or_removal() {
    let server = Server::start().await;
    let admin = server.admin().await;
    assert_eq!(
        admin
            .post("/admins/add", "username=eve&password=first+password&role=auditor&password_only=true")
            .await
            .value(),
        true
    );
    assert_eq!(admin.post("/admins/add", "username=eve&password=first+password").await.error().0, -311);
    assert_eq!(
        admin.get("/admins/list").await.value(),
        json!([{ "username": ADMIN }, { "username": "eve" }])
    );
    let eve = server.login("eve", "first+password").await;
    assert_eq!(eve.get("/admin/show").await.status, StatusCode::OK);
    admin.post("/admins/password", "username=eve&password=second+password").await.value();
    assert_eq!(eve.get("/admin/show").await.status, StatusCode::UNAUTHORIZED);
    assert_eq!(login(&server, "eve", "first+password").await, StatusCode::UNAUTHORIZED);
    let eve = server.login("eve", "second+password").await;
    assert_eq!(admin.post("/admins/remove", "username=eve").await.value(), true);
    assert_eq!(eve.get("/admin/show").await.status, StatusCode::UNAUTHORIZED);
    let (_, problem, _) = admin.post("/admins/remove", &format!("username={ADMIN}")).await.error();
    assert!(problem.contains("the last local administrator"), "{problem}");
    assert_eq!(admin.get("/admin/show").await.status, StatusCode::OK);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_administrator_gets_a_link_and_is_told_so_only_after_the_password() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (path, form) in
        [("/admins/add", "password=first+password&role=helpdesk"), ("/admins/roles/set", "role=auditor")]
    {
        let reply = admin.post(path, &format!("username=eve&{form}")).await.json();
        let page = server.get(reply["detail"]["link"].as_str().unwrap()).await.text();
        assert!(page.contains("This link is for the account eve"), "{page}");
    }
    for (password, reason) in [("first+password", "token_required"), ("wrong", "bad_credentials")] {
        let reply = server.post("/admin/login", &format!("username=eve&password={password}")).await;
        assert_eq!(reply.json()["detail"]["reason"], reason);
    }
}

async fn create_api_key(admin: &Admin<'_>, name: &str, scope: &str) -> String {
    let new = admin.post("/admins/keys/create", &format!("name={name}&scope={scope}")).await.value();
    new["key"].as_str().unwrap().to_owned()
}

#[tokio::test(flavor = "multi_thread")]
async fn api_key_is_limited_to_its_scopes() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let key = create_api_key(&admin, "deploy", "admin,system:read").await;
    let enroll = "type=hmac&serial=K1&genkey=1";
    for (method, path, form, status) in [
        ("POST", "/admin/init", enroll, StatusCode::OK),
        ("GET", "/admin/show", "", StatusCode::OK),
        ("GET", "/system/getConfig", "", StatusCode::OK),
        ("POST", "/system/getConfig", "", StatusCode::OK),
        ("POST", "/system/setConfig", "key=a&value=b", StatusCode::FORBIDDEN),
        ("GET", "/cluster/status", "", StatusCode::FORBIDDEN),
        ("GET", "/admins/list", "", StatusCode::FORBIDDEN),
        ("POST", "/admins/keys/create", "name=x&scope=admin", StatusCode::FORBIDDEN),
    ] {
        let answer = send_with_key(&server, &key, method, path, form).await;
        assert_eq!(answer.status, status, "{method} {path}: {}", answer.text());
        let expected = if status == StatusCode::OK { json!(null) } else { json!(410) };
        assert_eq!(answer.json()["result"]["error"]["code"], expected, "{method} {path}");
    }
    assert_eq!(admin.get("/system/getConfig?key=a").await.value(), json!({ "getConfig a": null }));
    let key_list = admin.get("/admins/keys").await.value();
    assert_eq!(
        (&key_list[0]["name"], &key_list[0]["scopes"]),
        (&json!("deploy"), &json!(["admin", "system:read"]))
    );
    assert!(!key_list.to_string().contains(key.rsplit('.').next().unwrap()));
    // Policies match an API key by its name, as if it were an administrator.
    let admin_only_policy = "name=p&scope=system&action=read,write&realm=*&user=admin&client=*";
    admin.post("/system/setPolicy", admin_only_policy).await.value();
    assert_eq!(send_with_key(&server, &key, "GET", "/system/getConfig", "").await.error().0, 410);
    assert_eq!(admin.post("/admins/keys/revoke", "name=deploy").await.value(), true);
    for key in [key.as_str(), "", "tsk.deploy.x"] {
        assert_eq!(
            send_with_key(&server, key, "GET", "/admin/show", "").await.status,
            StatusCode::UNAUTHORIZED
        );
    }
}
