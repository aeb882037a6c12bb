//! `/admin/getTokenOwner`, `/admin/tokenrealm` and `/admin/unpair`.

use serde_json::json;

use crate::server::{Admin, Server};

pub(crate) async fn get_token_owner(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    admin.enroll("H2", "").await;
    let owner = admin.get("/admin/getTokenOwner?serial=H1").await.value();
    for (name, value) in
        [("username", "alice"), ("userid", "1001"), ("email", "alice@example.com"), ("surname", "Adams")]
    {
        assert_eq!(owner[name], value, "{owner}");
    }
    assert!(owner.get("cryptpass").is_none());
    assert_eq!(admin.post("/admin/getTokenOwner", "serial=H2").await.value(), json!({}));
    assert_eq!(admin.get("/admin/getTokenOwner?serial=NOPE").await.error().0, 1102);
    assert_eq!(admin.get("/admin/getTokenOwner").await.error().0, -311);
}

pub(crate) async fn tokenrealm(server: &Server) {
    let admin = server.admin_with_realm().await;
    let other = "realm=other&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres";
    assert_eq!(admin.post("/system/setRealm", other).await.value(), true);
    admin.enroll("H1", "user=bob").await;
    let realms = async |admin: &Admin<'_>| {
        let response = admin.get("/admin/show?serial=H1").await.value();
        response["data"][0]["LinOtp.RealmNames"].clone()
    };
    assert_eq!(admin.post("/admin/tokenrealm", "serial=H1&realms=Other,nowhere").await.value(), 1);
    assert_eq!(realms(&admin).await, json!(["other"]));
    assert_eq!(admin.post("/admin/tokenrealm", "serial=H1&realms=").await.value(), 1);
    assert_eq!(realms(&admin).await, json!([]));
    assert_eq!(admin.post("/admin/tokenrealm", "serial=NOPE&realms=other").await.error().0, 1102);
    assert_eq!(admin.post("/admin/tokenrealm", "serial=H1").await.error().0, 905);
    assert_eq!(admin.post("/admin/tokenrealm", "realms=other").await.error().0, 905);
}

/// Every failure has `status` and `value` set to false.
pub(crate) async fn unpair(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("H1", "").await;
    for form in ["serial=H1", "serial=NOPE", ""] {
        let reply = admin.post("/admin/unpair", form).await.json();
        assert_eq!((&reply["result"], &reply["id"]), (&json!({"status": false, "value": false}), &json!(0)));
    }
}
