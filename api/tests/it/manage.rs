//! `/manage`: JSON endpoints for the web interface.

use serde_json::{Value, json};

use crate::server::Server;

pub(crate) async fn check_context_endpoint(server: &Server) {
    let admin = server.admin_with_realm().await;
    let reply = admin.get("/manage/context").await;
    assert_eq!(reply.value(), true);
    let detail = reply.json()["detail"].clone();
    assert!(detail["version"].as_str().unwrap().starts_with("LinOTP "));
    assert_eq!(
        (&detail["user"]["username"], &detail["user"]["realm"], &detail["user"]["resolver"]),
        (&json!("admin"), &json!("linotp_admins"), &json!("LinOTP_local_admins"))
    );
    let has = |list: &Value, right: &str| list.as_array().unwrap().contains(&json!(right));
    let permissions = &detail["permissions"];
    assert!(has(&permissions["inRealm"]["myrealm"], "admin/initHMAC"), "{permissions}");
    assert!(has(&permissions["anyRealm"], "admin/show") && has(&permissions["global"], "system/write"));
    assert_eq!(server.get("/manage/context").await.status, 401);
}

pub(crate) async fn tokenview_flexi(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&description=spare").await;
    admin.enroll("H2", "").await;
    let page = admin.post("/manage/tokenview_flexi", "query=alice&qtype=loginname&rp=15").await.value();
    assert_eq!(
        page,
        json!({"page": 1, "total": 1, "rows": [{"id": "H1", "cell": ["H1", true, "alice", ["myrealm"], "HMAC", 0,
            "spare", 10, 6, 10, 1000, "1001", "pwres"]}]})
    );
    for (query, total) in [("query=spare&qtype=all", 1), ("query=myrealm&qtype=realm", 1), ("", 2)] {
        let page = admin.get(&format!("/manage/tokenview_flexi?{query}")).await.value();
        assert_eq!(page["total"], total, "{query}");
    }
    // Owners are found in any realm, even if the username looks like an email address.
    let file = server.dir.path().join("branch");
    std::fs::write(&file, "renate:x:1:1:\neve@example.com:x:2:1:\n").unwrap();
    let form = format!("name=branchres&type=passwdresolver&fileName={}", file.display());
    assert_eq!(admin.post("/system/setResolver", &form).await.value(), true);
    assert_eq!(
        admin.post("/system/setRealm", "realm=branch&resolvers=passwdresolver.branchres").await.value(),
        true
    );
    admin.enroll("R1", "user=renate&realm=branch").await;
    admin.enroll("E1", "user=eve%40example.com&realm=branch").await;
    for (login, serial) in
        [("renate", "R1"), ("renate%40branch", "R1"), ("eve%40example.com", "E1"), ("ren*", "R1")]
    {
        let page =
            admin.post("/manage/tokenview_flexi", &format!("query={login}&qtype=loginname")).await.value();
        assert_eq!((&page["total"], &page["rows"][0]["id"]), (&json!(1), &json!(serial)), "{login}");
    }
    for serial in ["R1", "E1"] {
        assert_eq!(admin.post("/admin/remove", &format!("serial={serial}")).await.value(), 1);
    }
    let second = "/manage/tokenview_flexi?page=2&rp=1&sortname=TokenSerialnumber&sortorder=desc";
    assert_eq!(admin.get(second).await.value()["rows"][0]["id"], "H1");
    let past_end = admin.get("/manage/tokenview_flexi?page=3&rp=1").await.value();
    assert_eq!(past_end, json!({"page": 3, "total": 2, "rows": []}), "the last row of a page was deleted");
    let info = admin.get("/manage/tokeninfo?serial=H1").await;
    assert!(
        info.text().contains(
            "<td class=tokeninfoOuterTable>LinOtp.TokenDesc</td><td class=tokeninfoOuterTable>spare</td>"
        ),
        "{}",
        info.text()
    );
}

pub(crate) async fn userview_flexi(server: &Server) {
    let admin = server.admin_with_realm().await;
    let page = admin.post("/manage/userview_flexi", "realm=myrealm&rp=1&sortorder=desc").await.value();
    assert_eq!(
        page,
        json!({"page": 1, "total": 2, "rows": [{"id": "bob", "cell": ["bob", "pwres (PasswdIdResolver)", "Brown",
            "Bob", "bob@example.com", "+49-3", "+49-4", "1002"]}]})
    );
    let found = admin.get("/manage/userview_flexi?query=*adams*&qtype=description").await.value();
    assert_eq!((&found["total"], &found["rows"][0]["id"]), (&json!(1), &json!("alice")));
    assert_eq!(admin.get("/manage/userview_flexi?sortname=shoe").await.error().0, -311);
}
