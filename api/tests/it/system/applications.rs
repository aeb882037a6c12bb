//! Managing applications over HTTP.

use std::net::Ipv4Addr;

use http::Method;
use serde_json::json;

use crate::server::{OTPS, PASSWORD, Server, request};

const SSH: &str = "name=ssh&type=pam&first_factor=application";

#[tokio::test(flavor = "multi_thread")]
async fn applications_are_previewed_tested_and_listed_with_their_logins() {
    let server = Server::start().await;
    server.reject_unknown_callers().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    let preview = admin.post("/system/setApplication", &format!("{SSH}&dry_run=true")).await.value();
    assert!(preview["secret"].is_null() && preview["impact"].is_object(), "{preview}");
    assert!(
        admin.post("/system/setApplication", &format!("{SSH}&group=a")).await.error().1.contains("groups")
    );
    assert_eq!(admin.post("/system/setApplication", SSH).await.value()["created"], true);
    for expected in ["Access-Accept", "Access-Reject"] {
        let form = format!("name=ssh&user=alice&pass={}", OTPS[0]);
        assert_eq!(admin.post("/system/testApplication", &form).await.value()["reply"], expected);
    }
    for host in [1, 2, 1] {
        let login = request(Method::GET, "/validate/check?user=alice&pass=x");
        server.send_from(Ipv4Addr::new(192, 0, 2, host), login).await;
    }

    let all = admin.get("/system/getApplications").await.value();
    let callers = all["other_clients"]["recent_callers"].as_array().unwrap().iter();
    let callers: Vec<_> = callers.map(|caller| json!([caller["address"], caller["logins"]])).collect();
    assert_eq!(callers, [json!(["192.0.2.1", 2]), json!(["192.0.2.2", 1])]);
    let command = &all["other_clients"]["recent_callers"][0]["command"];
    assert_eq!(command, "tessera app add linotp-192.0.2.1 --type linotp --address 192.0.2.1");
    admin.post("/system/setApplication", "name=web&type=linotp&address=192.0.2.1").await.value();
    let rest = admin.get("/system/getApplications").await.value();
    assert_eq!(rest["other_clients"]["recent_callers"][0]["address"], "192.0.2.2");
    let one = admin.get("/system/getApplications?name=ssh").await.value();
    let logins = one["applications"][0]["recent_logins"].as_array().unwrap().iter();
    assert_eq!(logins.map(|login| login["result"].clone()).collect::<Vec<_>>(), ["rejected", "accepted"]);
    assert_eq!(one["applications"][0]["enrollment"]["enrolled"], 1);

    // Access to the configuration is not enough to see another realm's users, or to change applications.
    admin
        .post("/system/setRealm", &format!("realm=lab&resolvers={}", super::PASSWD_RESOLVER_SPEC))
        .await
        .value();
    admin
        .post(
            "/admins/roles/add",
            &format!("username=eve&password={PASSWORD}&role=helpdesk&realms=lab&password_only=true"),
        )
        .await
        .value();
    admin.post("/system/setPolicy", "name=eve&scope=system&action=read,write&user=eve&realm=*").await.value();
    let eve = server.login("eve", PASSWORD).await;
    let seen = eve.get("/system/getApplications?name=ssh").await.value();
    assert!(
        seen["applications"][0]["enrollment"].is_null() && seen["applications"][0]["recent_logins"].is_null()
    );
    for path in ["/system/setApplication", "/system/setApplicationKey", "/system/delApplication"] {
        assert!(eve.post(path, "name=ssh").await.error().1.contains("Owner"), "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listing_and_the_page_name_a_forwarding_policy() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let saved = admin.post("/system/setApplication", SSH).await.value();
    let realm = saved["application"]["realm"].as_str().unwrap();
    let note = "another server checks the codes";
    assert!(!admin.get("/manage/applications/ssh").await.text().contains(note));

    let action = "forward_server=https://old.invalid/validate/check";
    let policy = format!("name=old&scope=authentication&user=*&realm={realm}&action={action}");
    admin.post("/system/setPolicy", &policy).await.value();
    let listed = admin.get("/system/getApplications?name=ssh").await.value();
    assert_eq!(listed["applications"][0]["policies"], json!([{ "name": "old", "effect": "forwards" }]));
    assert!(admin.get("/manage/applications/ssh").await.text().contains(note));
}

#[tokio::test(flavor = "multi_thread")]
async fn the_form_rejects_an_unknown_algorithm() {
    let server = Server::start().await;
    server.reject_unknown_callers().await;
    let admin = server.admin_with_realm().await;
    admin.post("/system/setConfig", "selfservice.url=https://otp.example.com").await.value();
    let form = "ask=create&action=save&name=wiki&type=oidc&redirect_uris=https://wiki.example.com/cb&algorithm=HS256";
    let page = admin.post("/manage/applications", &format!("{form}&csrf_token={}", admin.csrf)).await;
    assert!(page.text().contains("expected RS256 or ES256"));
    assert_eq!(admin.get("/system/getApplications").await.value()["applications"], json!([]));
}
