//! Details of requests and replies that existing clients depend on.

use axum::body::Body;
use serde_json::json;

use crate::server::{OTPS, Server, form_request};

async fn is_accepted(server: &Server, agent: &str, path: &str, form: String) -> bool {
    let request = form_request(&format!("/privacyidea/{path}")).header("User-Agent", agent);
    server.send(request.body(Body::from(form)).unwrap()).await.json()["result"]["authentication"] == "ACCEPT"
}

#[tokio::test(flavor = "multi_thread")]
async fn pins_work_whether_they_are_encoded_once_or_twice() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin_with_realm().await;
    for (number, agent) in ["my-portal/1.0", "Java/17", "privacyIDEA-Keycloak"].into_iter().enumerate() {
        for (name, once, twice) in
            [("A", "x%2521y", "x%252521y"), ("B", "x%21", "x%2521"), ("C", "x+y", "x%2By")]
        {
            let serial = format!("{name}{number}");
            admin.enroll(&serial, &format!("pin={once}")).await;
            for (pin, otp) in [once, twice].into_iter().zip(OTPS) {
                let form = format!("serial={serial}&pass={pin}{otp}");
                assert!(is_accepted(&server, agent, "validate/check", form).await, "{agent} {pin}");
            }
        }
    }
    admin
        .post("/admins/add", "username=service&password=long-enough%2521&role=auditor&password_only=true")
        .await
        .value();
    let form = "username=service&password=long-enough%2521".to_owned();
    assert!(is_accepted(&server, "my-portal/1.0", "auth", form).await);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_ambiguously_encoded_password_is_one_guess() {
    let server = Server::with_all_endpoints().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A", "pin=x%2521y&user=alice").await;
    let fail = async |pass: &str| {
        assert!(!is_accepted(&server, "portal", "validate/check", format!("user=alice&pass={pass}")).await);
        admin.get("/admin/show?serial=A").await.value()["data"][0]["LinOtp.FailCount"].clone()
    };
    assert_eq!(fail("z%2521y755224").await, 1);
    assert_eq!(fail("x%2521y000000").await, 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn detail_realm_keeps_its_spelling_only_without_a_token() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    for (scope, action) in [("authentication", "passOnNoToken"), ("authorization", "detail_on_success")] {
        let policy = format!("name={scope}&scope={scope}&action={action}&realm=*&user=*&client=*");
        admin.post("/system/setPolicy", &policy).await.value();
    }
    let log_in = async || server.post("/validate/check", "user=alice@myRealm&pass=755224").await.json();
    assert_eq!(log_in().await["detail"]["realm"], "myRealm");
    admin.enroll("A", "user=alice").await;
    assert_eq!(log_in().await["detail"]["realm"], "myrealm");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_provider_with_an_extra_key_is_saved_with_a_warning() {
    let server = Server::start().await;
    let form = r#"type=sms&name=a&class=FileSMSProvider&timeout=5&config={"file":"a","COMMENT":"b"}"#;
    let reply = server.admin().await.post("/system/setProvider", form).await;
    assert_eq!(reply.value(), true);
    assert_eq!(
        reply.json()["detail"]["warnings"],
        json!(["'COMMENT' is not a setting of this provider class"])
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_audit_row_of_a_lost_token_names_the_replacement() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A", "user=alice").await;
    admin.post("/admin/losttoken", "serial=A").await.value();
    let rows = admin.get("/audit/search?action=admin/losttoken&serial=A").await.text();
    assert!(rows.contains("replaced by lostA"), "{rows}");
}
