//! The connection identifies the application.

use std::net::Ipv4Addr;

use axum::body::Body;
use http::Request;

use crate::server::Server;

#[tokio::test(flavor = "multi_thread")]
async fn key_or_address_identifies_the_application_but_no_parameter() {
    let server = Server::start().await;
    server.reject_unknown_callers().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=pin").await;
    admin.post("/system/setConfig", "mayOverwriteClient=192.0.2.7,192.0.2.8").await.value();
    admin
        .post("/system/setApplication", "name=ssh-web&type=api&first_factor=pin&address=192.0.2.7")
        .await
        .value();
    let ssh =
        admin.post("/system/setApplication", "name=ssh&type=pam&first_factor=application").await.value();
    let key = ssh["secret"].as_str().unwrap();
    for (host, keys, query, is_accepted) in [
        (8, vec![], "pass=pin755224&client=192.0.2.7", false),
        (7, vec![""], "pass=pin755224", false),
        (7, vec!["ä"], "pass=pin755224", false),
        (7, vec![key, key], "pass=755224", false),
        (7, vec![], "pass=pin755224&client=192.0.2.8", true),
        (7, vec![key], "pass=287082", true),
    ] {
        let request = Request::get(format!("/validate/check?user=alice&{query}"));
        let request = keys
            .iter()
            .fold(request, |request, key| request.header("x-tessera-application-key", key.as_bytes()));
        let reply =
            server.send_from(Ipv4Addr::new(192, 0, 2, host), request.body(Body::empty()).unwrap()).await;
        assert_eq!(reply.value(), is_accepted, "{host} {keys:?} {query}");
    }
    assert_eq!(admin.get("/audit/search?application=ssh").await.json()["total"], 1);
    assert!(!admin.get("/audit/search").await.text().contains(key));
}
