//! Who sees the logins of a user or a token, and what is shown if they cannot be read.

use tessera_api::ApiSettings;

use crate::server::{Admin, OTPS, PASSWORD, Server, wait_until};
use crate::test_cluster::TestCluster;
use crate::userservice::browser::Browser;

const ALICE: &str = "/manage/users/myrealm/alice";
const TOKEN: &str = "/manage/tokens/A1";

async fn assert_page(admin: &Admin<'_>, path: &str, shown: &str, hidden: &[&str]) {
    let page = admin.get(path).await.text();
    assert!(page.contains(shown), "{path} lacks {shown}: {page}");
    assert_eq!(hidden.iter().find(|text| page.contains(**text)), None, "{path}");
}

async fn holder<'a>(server: &'a Server, name: &str, role: &str) -> Admin<'a> {
    let form = format!("username={name}&password={PASSWORD}&role={role}&password_only=true");
    server.admin().await.post("/admins/roles/add", &form).await.value();
    server.login(name, PASSWORD).await
}

#[tokio::test(flavor = "multi_thread")]
async fn the_help_desk_sees_only_the_logins_of_its_users() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin
        .post("/system/setRealm", "realm=lab&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres")
        .await
        .value();
    admin.enroll("A1", "user=alice").await;
    admin.post("/admin/tokenrealm", "serial=A1&realms=myrealm,lab").await.value();
    let desk = holder(&server, "desk", "helpdesk&realms=myrealm").await;
    server.post("/validate/check", "user=alice&pass=000000").await;
    server.post("/validate/check", "user=ALICE&pass=000000").await;
    assert_eq!(
        server.post("/validate/check", &format!("user=alice&realm=lab&pass={}", OTPS[0])).await.value(),
        true
    );

    let foreign = ["Logged in", "Unknown user", "Token enrolled", "/manage/audit", "No problems found"];
    assert_page(&desk, ALICE, "the last code was wrong", &foreign).await;
    assert_page(&desk, TOKEN, "Wrong code", &foreign).await;
    assert_page(&admin, TOKEN, "Logged in", &[]).await;
    assert_eq!(desk.get("/admin/why?user=alice").await.value()["last_login"]["reason"], "wrong_otp");
    for path in ["/admin/why?user=alice&realm=lab", "/audit/search?user=alice", "/audit/status"] {
        assert_eq!(desk.get(path).await.error().0, 410, "{path}");
    }
    server.post("/validate/check_s", &format!("serial=A1&pass={}", OTPS[1])).await;
    assert_page(&desk, ALICE, "The last login succeeded", &[]).await;

    let auditor = holder(&server, "auditor", "auditor&realms=myrealm").await;
    let global_desk = holder(&server, "global", "helpdesk").await;
    admin.enroll("OWN", "user=admin&realm=linotp_admins").await;
    for (viewer, realm, user, serial) in
        [(&auditor, "myrealm", "alice", "A1"), (&global_desk, "linotp_admins", "admin", "OWN")]
    {
        for path in [format!("/manage/users/{realm}/{user}"), format!("/manage/tokens/{serial}")] {
            assert_page(viewer, &path, "You may not see these logins", &foreign).await;
        }
        let why = viewer.get(&format!("/admin/why?user={user}&realm={realm}")).await.value();
        assert!(why["last_login"].is_null() && why["last_login_unknown"]["kind"] == "denied", "{why}");
    }

    std::fs::remove_file(server.dir.path().join("passwd")).unwrap();
    let is_unknown = async || desk.get(ALICE).await.text().contains("Unknown while a resolver");
    wait_until(is_unknown, "the tokens are not shown as unknown").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_gap_that_is_not_recorded_yet_is_named_as_the_cause() {
    let mut cluster = TestCluster::start().await;
    cluster.leader().await.admin_with_realm().await.enroll("A1", "user=alice").await;
    for server in &cluster.servers {
        server.node.store().barrier().await.unwrap();
        server.node.store().snapshot().await.unwrap();
        wait_until(async || server.node.store().status().snapshot_index > 0, "no snapshot").await;
    }
    let mut stopped = Vec::new();
    for Server { node, dir, .. } in std::mem::take(&mut cluster.servers) {
        stopped.push((dir, node.config().clone()));
        node.shutdown().await;
    }
    // The third node stays down and might have the rows, so the others cannot record them as lost.
    let restarts = stopped.drain(..2).map(|(dir, config)| {
        std::fs::remove_dir_all(config.node.data_dir.join("history")).unwrap();
        Server::spawn(dir, config, ApiSettings::default())
    });
    let servers = futures::future::join_all(restarts).await;
    servers[0].wait_until_ready().await;
    servers[0].admit_all_callers().await;
    let admin = servers[0].admin().await;
    assert_eq!(admin.get("/audit/search").await.status, 503);
    for path in [
        "/audit/search",
        "/audit/status",
        "/admin/loginstats",
        "/admin/why?user=alice",
        "/manage/audit",
        ALICE,
        TOKEN,
    ] {
        assert_page(&admin, path, "audit log on this node lacks rows", &["No problems found"]).await;
    }
}

const UNCERTAIN: &str = "may be someone else";

/// Replaces the directory's users. In the original, alice is 1001 and bob is 1002.
async fn set_users(server: &Server, admin: &Admin<'_>, users: &[(&str, u32)]) {
    let marker: String = users.iter().map(|(login, _)| *login).chain(["marker"]).collect();
    let users = users.iter().copied().chain([(marker.as_str(), 9999)]);
    let lines: Vec<String> = users.map(|(login, id)| format!("{login}:x:{id}:{id}:::\n")).collect();
    std::fs::write(server.dir.path().join("passwd"), lines.concat()).unwrap();
    let path = format!("/admin/why?user={marker}");
    wait_until(async || admin.get(&path).await.value()["reason"] == "no_token", "the file is not reloaded")
        .await;
}

/// Returns the reason or result of the last login, followed by `?` if it is uncertain.
async fn last_login(admin: &Admin<'_>, user: &str) -> String {
    let why = admin.get(&format!("/admin/why?user={user}")).await.value();
    let login = &why["last_login"];
    let outcome = login["reason"].as_str().or_else(|| login["result"].as_str()).unwrap_or("none");
    [outcome, if login["uncertain"] == true { "?" } else { "" }].concat()
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_follow_people_through_swaps_renames_and_reused_names() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin
        .post("/system/setRealm", "realm=lab&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres")
        .await
        .value();
    admin.enroll("A1", "user=alice").await;
    admin.post("/admin/tokenrealm", "serial=A1&realms=myrealm,lab").await.value();
    let desk = holder(&server, "desk", "helpdesk&realms=myrealm").await;
    server.post("/validate/check", "user=alice&pass=000000").await;
    server.post("/validate/check", "user=bob&pass=000000").await;
    server.post("/validate/check", &format!("user=alice&realm=lab&pass={}", OTPS[0])).await;

    for [with_token, without_token, newcomer] in
        [["bob", "alice", "carol"], ["alicia", "robert", "bob"], ["alicia", "robert", "alice"]]
    {
        set_users(&server, &admin, &[(with_token, 1001), (without_token, 1002), (newcomer, 7777)]).await;
        admin.post("/admin/unblock", &format!("user={with_token}&same_as=alice")).await.value();
        for viewer in [&admin, &desk] {
            assert_eq!(last_login(viewer, with_token).await, "wrong_otp");
            assert_eq!(last_login(viewer, without_token).await, "user_has_no_token");
            assert_eq!(last_login(viewer, newcomer).await, "none");
        }
        assert_eq!(last_login(&admin, &format!("{with_token}@lab")).await, "accepted");
    }
    let alicia = "/manage/users/myrealm/alicia";
    assert_page(&desk, alicia, "the last code was wrong", &["Logged in", UNCERTAIN]).await;
    assert_page(&desk, ALICE, "None in the audit log", &["Wrong code"]).await;
    server.post("/validate/check", &format!("user=alicia&pass={}", OTPS[1])).await;
    assert_page(&desk, alicia, "Wrong code", &[UNCERTAIN]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_login_by_serial_stays_with_the_owner_at_the_time() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A1", "user=alice").await;
    server.post("/validate/check_s", "serial=A1&pass=000000").await;
    admin.post("/admin/unassign", "serial=A1").await.value();
    admin.post("/admin/assign", "serial=A1&user=bob").await.value();
    assert_eq!(last_login(&admin, "alice").await, "wrong_otp");
    assert_eq!(last_login(&admin, "bob").await, "none");
}

#[tokio::test(flavor = "multi_thread")]
async fn logins_without_a_comparable_account_are_uncertain() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A1", "user=alice").await;
    server.post("/validate/check", &format!("user=alice&pass={}", OTPS[0])).await;
    // The row of an unknown user has no account.
    server.post("/validate/check", "user=carol&pass=000000").await;
    set_users(&server, &admin, &[("alicia", 1001), ("carol", 7777)]).await;
    assert_eq!(last_login(&admin, "carol").await, "unknown_user?");

    let file = server.dir.path().join("passwd");
    let rename = format!("name=staff&previous_name=pwres&type=passwdresolver&fileName={}", file.display());
    admin.post("/system/setResolver", &rename).await.value();
    assert_eq!(last_login(&admin, "alicia").await, "accepted?");
    let verdicts = ["The last login succeeded", "No problems found"];
    assert_page(&admin, "/manage/users/myrealm/alicia", UNCERTAIN, &verdicts).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn user_ids_still_count_after_the_resolver_is_renamed() {
    let server = Server::start().await;
    let browser = Browser::open(vec![&server]).await;
    browser.allow("history").await;
    let admin = server.admin().await;
    server.post("/validate/check", "user=alice&pass=000000").await;
    // Someone else gets her name and password.
    let (old, new) = (server.dir.path().join("passwd"), server.dir.path().join("new"));
    let users = std::fs::read_to_string(old).unwrap().replace(":1001:", ":7777:");
    std::fs::write(&new, format!("amy:x:1001:1001:::\n{users}")).unwrap();
    let rename = format!("name=staff&previous_name=pwres&type=passwdresolver&fileName={}", new.display());
    admin.post("/system/setResolver", &rename).await.value();

    assert_eq!(last_login(&admin, "amy").await, "user_has_no_token?");
    browser.sign_in().await;
    let history = browser.get("history", "").await.text();
    assert!(history.contains("userservice/login") && !history.contains("validate/check"), "{history}");
}
