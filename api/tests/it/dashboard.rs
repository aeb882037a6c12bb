//! The dashboard, its login statistics and its checklist.

use serde_json::json;

use crate::server::{Admin, OTPS, Server};
use crate::test_cluster::TestCluster;

/// Returns the HTML of a card, or an empty string if the dashboard does not show the card.
pub(crate) async fn card(admin: &Admin<'_>, id: &str) -> String {
    let page = admin.get("/manage/?wait=true").await;
    assert_eq!(page.status, 200);
    let text = page.text();
    let rest = text.split_once(&format!("id=\"{id}\"")).unwrap_or_default().1;
    rest.split("</section>").next().unwrap().to_owned()
}

/// Follows the first link in a card and returns the number of audit rows listed there.
pub(crate) async fn linked_rows(admin: &Admin<'_>, id: &str) -> u64 {
    let card = card(admin, id).await;
    let query = card.split_once("/manage/audit?").unwrap().1.split('"').next().unwrap().replace("&amp;", "&");
    admin.get(&format!("/audit/search?{query}")).await.json()["total"].as_u64().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn every_node_counts_all_logins_in_the_viewers_realms() {
    let cluster = TestCluster::start().await;
    let admin = cluster.leader().await.admin_with_realm().await;
    admin
        .post("/system/setRealm", "realm=lab&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres")
        .await
        .value();
    admin.enroll("A1", "user=alice&realm=myrealm").await;
    admin.enroll("B1", "user=bob&realm=lab").await;
    for (server, otp) in cluster.servers.iter().zip(OTPS) {
        for is_accepted in [true, false] {
            assert_eq!(
                server.post("/validate/check", &format!("user=alice&pass={otp}")).await.value(),
                is_accepted
            );
        }
    }
    let login = format!("user=bob&realm=lab&pass={}", OTPS[0]);
    assert_eq!(cluster.servers[0].post("/validate/check", &login).await.value(), true);
    for server in &cluster.servers {
        let stats = admin.on_node(server).get("/admin/loginstats").await.value();
        assert_eq!([&stats["accepted"], &stats["rejected"]], [4, 3]);
        assert_eq!(stats["reasons"], json!([{ "reason": "wrong_otp", "count": 3 }]));
        assert_eq!(stats["hours"].as_array().unwrap().len(), 24);
    }
    for (id, rows) in [("accepted", 4), ("rejected", 3), ("reasons", 3)] {
        assert_eq!(linked_rows(&admin, id).await, rows, "{id}");
    }
    for hours in ["0", "745", "many"] {
        assert!(admin.get(&format!("/admin/loginstats?hours={hours}")).await.error().1.contains("hours"));
    }

    admin
        .post("/system/setPolicy", "name=lab&scope=admin&action=*&realm=lab&user=*&enforce=true")
        .await
        .value();
    assert!(
        card(&admin, "accepted").await.contains(">1</a>")
            && card(&admin, "rejected").await.contains(">0</a>")
    );
    assert_eq!(linked_rows(&admin, "accepted").await, 1);
    assert!(card(&admin, "token-types").await.contains("<b>1</b>"));
    let coverage = card(&admin, "coverage").await;
    assert!(coverage.contains("realm=lab") && !coverage.contains("myrealm"), "{coverage}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_checklist_disappears_after_the_last_step() {
    let server = Server::start().await;
    server.reject_unknown_callers().await;
    let admin = server.admin().await;
    assert!(card(&admin, "checklist").await.contains("0 of 8 done"));
    server.realm(&admin).await;
    admin.enroll("A1", "user=alice").await;
    admin.post("/admins/add", "username=olga&password=another+long+password&role=owner").await.value();
    admin.enroll("OLGA", "user=olga&realm=linotp_admins").await;
    assert!(card(&admin, "checklist").await.contains("1 of 8 done"), "her token protects only her account");
    admin.enroll("OWN", "user=admin&realm=linotp_admins").await;
    let mail = r#"name=mail&type=email&class=SMTPEmailProvider&timeout=5&config={"SMTP_SERVER":"127.0.0.1"}"#;
    for (path, form, done) in [
        ("/system/setSelfEnrollment", "enabled=false&url=https://otp.example.com", 3),
        ("/system/setProvider", mail, 4),
        ("/system/setSelfEnrollment", "enabled=true", 5),
        ("/system/setRadiusClient", "name=vpn&address=192.0.2.1", 6),
        ("/system/setApplication", "name=plugins&type=linotp&address=0.0.0.0/0", 6),
        ("/validate/check", "user=alice&pass=000000", 6),
        ("/validate/check", &format!("user=alice&pass={}", OTPS[0]), 7),
    ] {
        let reply = admin.post(path, form).await.text();
        assert!(card(&admin, "checklist").await.contains(&format!("{done} of 8 done")), "{path}: {reply}");
    }
    admin.post("/cluster/backup/verified", "").await.value();
    assert_eq!(card(&admin, "checklist").await, "");
}

#[tokio::test(flavor = "multi_thread")]
async fn pins_are_offered_only_while_a_caller_asks_for_them() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let offers_pin = async || admin.get("/manage/tokens/new?user=alice").await.text().contains("PIN");
    assert!(offers_pin().await);
    server.reject_unknown_callers().await;
    assert!(!offers_pin().await);
    admin.post("/system/setRadiusClient", "name=vpn&address=192.0.2.1").await.value();
    assert!(offers_pin().await);
    admin.post("/system/setApplication", "name=vpn&type=radius&radius_clients=vpn").await.value();
    assert!(!offers_pin().await);
}

#[tokio::test(flavor = "multi_thread")]
async fn forms_put_what_no_application_needs_under_more() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let is_main = async |path: &str, text: &str| {
        let page = admin.get(path).await.text();
        let (main, more) = page.split_once(">More</summary>").unwrap_or((&page, ""));
        assert!(main.contains(text) || more.contains(text), "{path} lacks {text}");
        main.contains(text)
    };
    let new_token =
        async |method| is_main("/manage/tokens/new?user=alice", &format!("?type={method}&")).await;
    let leftovers = [
        ("/manage/applications/vpn?ask=edit", r#"value="motp""#),
        ("/manage/messages", "LinOTP app"),
        ("/manage/settings", "LinOTP compatibility"),
        ("/manage/settings", "PassOnUserNoToken"),
    ];
    admin.post("/system/setApplication", "name=vpn&type=radius&address=192.0.2.1").await.value();
    for has_linotp_callers in [true, false] {
        for (path, text) in leftovers {
            assert_eq!(is_main(path, text).await, has_linotp_callers, "{path}");
        }
        assert!(new_token("totp").await && new_token("sms").await && !new_token("motp").await);
        server.reject_unknown_callers().await;
    }
    admin.post("/system/setApplication", "name=vpn&methods=motp,push").await.value();
    for (method, expected) in
        [("motp", true), ("fido2", true), ("totp", false), ("sms", false), ("stock", false)]
    {
        assert_eq!(new_token(method).await, expected, "{method}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn provider_health_reflects_the_last_delivery() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    for (user, file, state) in
        [("alice", "messages", "Delivering"), ("bob", "missing/messages", "Last delivery failed")]
    {
        admin.post("/admin/init", &format!("type=sms&user={user}&phone=123&pin=1234")).await.value();
        let config = json!({ "file": server.dir.path().join(file) });
        admin
            .post(
                "/system/setProvider",
                &format!("name=sms&type=sms&class=FileSMSProvider&timeout=60&config={config}"),
            )
            .await
            .value();
        assert!(card(&admin, "health").await.contains("Not used here yet"));
        server.post("/validate/check", &format!("user={user}&pass=1234")).await;
        assert!(card(&admin, "health").await.contains(state), "{state}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_invitation_is_neither_an_enrolled_user_nor_a_disabled_token() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.post("/system/setSelfEnrollment", "enabled=true&url=https://otp.example.com").await.value();
    assert!(!admin.get("/manage/reports").await.text().contains("Export CSV"), "nothing is recorded");
    admin.post("/system/setPolicy", "name=r&scope=reporting&realm=*&action=token_user_total").await.value();
    admin.enroll("A1", "user=alice").await;
    admin.post("/admin/invite", "user=bob").await.value();
    let report = async || {
        let page = admin.get("/manage/reports").await.text();
        let row = page.split_once(">myrealm</th>").unwrap().1.split("</tr>").next().unwrap();
        row.replace("<td class=\"end\">", "").replace("</td>", "|")
    };
    assert!(card(&admin, "enrolled").await.contains("1 of 2 users"));
    // Tokens, enabled, disabled, incomplete, assigned, unassigned, owners, users with a token.
    assert_eq!(report().await, "2|1|0|1|2|0|1|1|");
    assert_eq!(admin.get("/monitoring/tokens").await.value()["Summary"]["total users"], 1);
    assert_eq!(admin.get("/reporting/maximum?status=total+users").await.value()["myrealm"]["total users"], 1);
    for (filter, is_listed) in [("disabled", false), ("pending", true)] {
        assert_eq!(
            admin.get(&format!("/manage/tokens?show={filter}")).await.text().contains("Bob Brown"),
            is_listed
        );
    }
    let page = admin.get("/manage/users/myrealm/bob").await.text();
    assert!(page.contains("Its link expires on") && page.contains("Send a new link"), "{page}");
    admin.post("/admin/invite", "user=bob&pin=1234").await.value();
    let page = admin.get("/manage/users/myrealm/bob").await.text();
    assert!(page.contains("Its link expires on"), "{page}");
    assert!(!page.contains("Send a new link"), "the new token would have no PIN");
}
