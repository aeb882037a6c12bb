//! Error kinds, RFC 9457 replies and warnings about parameters.

use axum::body::Body;
use http::Request;
use serde_json::json;

use crate::server::{Admin, Server, TestResponse, form_request};

const PROBLEM: &str = "application/problem+json";

/// Sends `METHOD URL [JSON]`.
async fn send(server: &Server, admin: Option<&Admin<'_>>, accept: &str, line: &str) -> TestResponse {
    let words: Vec<&str> = line.split(' ').collect();
    let mut request = Request::builder().method(words[0]).uri(words[1]).header("accept", accept);
    if let Some(admin) = admin {
        request = request.header("cookie", admin.cookie()).header("x-csrf-token", &admin.csrf);
    }
    let body = words.get(2).copied().unwrap_or_default().to_owned();
    if !body.is_empty() {
        request = request.header("content-type", "application/json");
    }
    server.send(request.body(Body::from(body)).unwrap()).await
}

#[tokio::test]
async fn errors_have_a_kind_and_get_a_real_status_only_on_request() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin_with_realm().await;
    let too_large = format!("POST /admin/init {}", "x".repeat(2 << 20));
    for (line, usual_status, status, kind, parameter) in [
        ("POST /system/delSink?name=x", 200, 404, "not_found", Some("name")),
        ("POST /system/delSink?name=x&httperror=418", 418, 404, "not_found", Some("name")),
        ("POST /system/config/rollback?version=999", 200, 404, "not_found", Some("version")),
        ("POST /system/setSink?name=x&url=bla", 200, 400, "invalid", Some("url")),
        ("POST /system/delResolver?resolver=pwres", 200, 409, "conflict", None),
        ("POST /system/delResolver?resolver=x", 200, 404, "not_found", Some("resolver")),
        ("POST /system/delRealm?realm=x", 200, 404, "not_found", Some("realm")),
        ("POST /system/delRealm?realm=linotp_admins", 200, 403, "denied", None),
        ("POST /system/setDefaultRealm?realm=x", 200, 404, "not_found", Some("realm")),
        ("POST /system/delPolicy?name=x", 200, 404, "not_found", Some("name")),
        ("POST /system/delProvider?type=sms&name=x", 200, 404, "not_found", Some("name")),
        ("POST /cluster/remove?node=9", 200, 404, "not_found", Some("node")),
        ("POST /admin/loadtokens?type=aladdin-xml&file=x", 200, 400, "invalid", Some("file")),
        ("GET /admin/userlist?username=*&page=x", 200, 400, "invalid", Some("page")),
        ("POST /admin/disable?serial=NOPE", 200, 404, "not_found", Some("serial")),
        ("POST /admin/set?serial=NOPE&description=x", 200, 404, "not_found", Some("serial")),
        ("POST /admin/resync?serial=NOPE&otp1=1&otp2=2", 200, 404, "not_found", Some("serial")),
        ("POST /admin/setValidity?tokens=NOPE&countAuthMax=1", 200, 404, "not_found", Some("tokens")),
        ("GET /api/v2/realms/nope/users", 200, 404, "not_found", Some("realm")),
        ("GET /api/v2/tokens/NOPE", 200, 404, "not_found", Some("serial")),
        ("POST /userservice/enable", 401, 401, "unauthenticated", None),
        ("POST /privacyidea/auth?username=x&password=y", 401, 401, "unauthenticated", None),
        ("POST /admin/init {", 400, 400, "invalid", None),
        ("PUT /admin/init", 405, 405, "invalid", None),
        ("GET /nowhere", 404, 404, "not_found", None),
        (&too_large, 413, 413, "too_large", None),
    ] {
        let usual = send(&server, Some(&admin), "*/*", line).await;
        assert_eq!(usual.status, usual_status, "{line:.80}");
        let reply = send(&server, Some(&admin), PROBLEM, line).await;
        let problem = reply.json();
        assert_eq!(reply.status, status, "{line:.80}: {problem}");
        assert_eq!(reply.headers["content-type"], PROBLEM);
        assert_eq!(usual.headers["tessera-error-kind"], kind);
        let found = json!([problem["status"], problem["kind"], problem["parameter"]]);
        assert_eq!(found, json!([status, kind, parameter]), "{line:.80}");
        if usual.text().contains("\"error\"") {
            let error = &usual.json()["result"]["error"];
            assert_eq!(error["message"], problem["detail"]);
            assert!(["code", "kind", "parameter"].iter().all(|key| error[key] == problem[key]), "{error}");
        }
    }
}

#[tokio::test]
async fn only_an_explicit_accept_header_selects_problems() {
    let server = Server::start().await;
    for (accept, expected) in [
        ("application/json, Application/Problem+JSON ; q=0.1", true),
        ("application/problem+json;charset=utf-8,*/*;q=0", true),
        ("application/problem+json; Q=0.0, */*", false),
        ("*/*, application/*, application/*+json", false),
    ] {
        let reply = send(&server, None, accept, "GET /admin/show").await;
        assert_eq!(reply.headers["content-type"] == PROBLEM, expected, "{accept}");
    }
}

#[tokio::test]
async fn rejected_logins_stay_values_and_reveal_nothing_new() {
    let server = Server::with_all_endpoints().await;
    server.admin_with_realm().await.enroll("T1", "user=alice").await;
    for (start, known) in [
        ("/validate/check?pass=1&user", "alice"),
        ("/validate/check_s?pass=1&serial", "T1"),
        ("/privacyidea/validate/check?pass=1&user", "alice"),
        ("/userservice/login?password=1&login", "alice"),
        ("/admin/login?password=1&username", "admin"),
    ] {
        let mut seen = Vec::new();
        for name in [known, "unknown"] {
            let reply = send(&server, None, PROBLEM, &format!("POST {start}={name}")).await;
            assert_eq!(reply.json()["result"]["value"], false, "{start}={name}");
            seen.push((reply.status, reply.headers.get("tessera-error-kind").cloned()));
        }
        assert_eq!(seen[0], seen[1], "{start}");
    }
}

#[tokio::test]
async fn a_misspelled_parameter_is_ignored_with_a_warning() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let detail = &admin.post("/admin/init", "genkey=1&serial=T1&username=alice").await.json()["detail"];
    assert_eq!(detail["serial"], "T1");
    assert_eq!(detail["warnings"], json!(["unknown parameter 'username' was ignored; did you mean 'user'?"]));
    let reply = admin.post("/admin/init", "genkey=1&user=alice&username=alice&session=x&_=1").await;
    assert_eq!((reply.value(), reply.json()["detail"].get("warnings")), (json!(true), None));
}

#[tokio::test]
async fn clearing_the_default_realm_is_not_an_error() {
    let server = Server::start().await;
    let admin = server.admin().await;
    assert_eq!(send(&server, Some(&admin), PROBLEM, "POST /system/setDefaultRealm").await.value(), false);
}

#[tokio::test(flavor = "multi_thread")]
async fn every_policy_call_warns_if_it_bars_the_owner() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let allow =
        |user| format!("name={user}&user={user}&scope=authorization&action=authorize&realm=linotp_admins");
    let file =
        "file=[eve]%0Auser=eve%0Ascope=authorization%0Aaction=authorize%0Arealm=linotp_admins%0Aactive=True";
    let refused = admin.post("/system/setPolicy", &allow("eve")).await.json();
    assert!(refused["result"]["error"]["message"].to_string().contains("your own session"), "{refused}");
    // A job has no session to lose.
    let key = admin.post("/admins/keys/create", "name=job&scope=system").await.value();
    let key = format!("Bearer {}", key["key"].as_str().unwrap());
    for (call, form, warns) in [
        ("setPolicy", allow("eve").as_str(), true),
        ("setPolicy", allow("admin").as_str(), false),
        ("delPolicy", "name=admin", true),
        ("delPolicy", "name=eve", false),
        ("importPolicy", file, true),
    ] {
        let request = form_request(&format!("/system/{call}")).header("authorization", &key);
        let reply = server.send(request.body(Body::from(form.to_owned())).unwrap()).await.json();
        assert_eq!(
            reply["detail"]["warnings"].to_string().contains("from signing in"),
            warns,
            "{call}: {reply}"
        );
        let is_signed_in = admin.get("/system/getRealms").await.status.is_success();
        assert_eq!(is_signed_in, !warns, "the open session after {call} {form}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_token_realm_gets_a_warning() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    for (call, form) in [("/admin/init", "type=spass&pin=x&realm"), ("/admin/tokenrealm", "realms")] {
        for (realm, warns) in [("MyRealm", false), ("nope", true)] {
            let reply = admin.post(call, &format!("serial=S1&{form}={realm}")).await.json();
            assert_eq!(reply["detail"]["warnings"].is_array(), warns, "{call}: {reply}");
        }
    }
}
