//! Tests for `/admin/why`.

use serde_json::json;

use crate::server::{OTPS, Server};

pub(crate) async fn explains_why_a_user_cannot_log_in(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=p&description=phone").await;
    let failed_login = server.post("/validate/check", "user=alice&pass=x000000").await.value();
    assert_eq!(failed_login, false);
    let found = admin.get("/admin/why?user=alice").await.value();
    assert_eq!((&found["reason"], &found["realm"]), (&json!("ready"), &json!("myrealm")));
    let last = &found["last_login"];
    assert_eq!((&last["result"], &last["detail"]), (&json!("rejected"), &json!("wrong otp pin -1")));
    assert_eq!(last["reason"], "wrong_pin");

    let right = format!("user=alice&pass=p{}", OTPS[0]);
    assert_eq!(server.post("/validate/check", &right).await.value(), true);
    admin.post("/admin/disable", "serial=H1").await.value();
    let found = admin.get("/admin/why?user=alice@MyRealm&client=192.0.2.1").await.value();
    assert_eq!((&found["reason"], &found["last_login"]["result"]), (&json!("disabled"), &json!("accepted")));
    let token = json!({
        "serial": "H1", "type": "HMAC", "description": "phone", "state": "disabled", "reason": "disabled",
        "locked_until": null,
    });
    assert_eq!(found["tokens"], json!([token]));

    let found = admin.get("/admin/why?user=nobody").await.value();
    assert_eq!((&found["reason"], &found["tokens"]), (&json!("unknown_user"), &json!([])));
    assert_eq!(admin.get("/admin/why").await.error().0, 905);
    assert_eq!(admin.get("/admin/why?user=alice&client=vpn").await.error().0, -311);

    admin.post("/admin/enable", "serial=H1").await.value();
    admin.post("/system/setApplication", "name=ssh&type=pam&methods=totp").await.value();
    let found = admin.get("/admin/why?user=alice").await.value();
    assert_eq!(
        (&found["reason"], &found["applications"][0]["result"]),
        (&json!("ready"), &json!("rejected"))
    );
    let found = admin.get("/admin/why?user=alice&application=ssh").await.value();
    assert_eq!(
        (&found["reason"], &found["failure"]),
        (&json!("token_forbidden"), &json!("method_not_allowed"))
    );
}
