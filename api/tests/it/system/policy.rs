//! Policies.

use http::Method;
use serde_json::json;

use crate::server::{Admin, OTPS, Server, request};

const SET_POLICY_PARAMS: &str = "name=otppin_vpn&scope=authentication&action=otppin%3D2&realm=MyRealm";

async fn upload(admin: &Admin<'_>, server: &Server, file: &str) -> crate::server::TestResponse {
    let body = format!(
        "--xyz\r\nContent-Disposition: form-data; name=\"file\"; filename=\"policy.cfg\"\r\n\
         Content-Type: text/plain\r\n\r\n{file}\r\n--xyz--\r\n"
    );
    let mut upload = request(Method::POST, "/system/importPolicy");
    let headers = upload.headers_mut();
    headers.insert("content-type", "multipart/form-data; boundary=xyz".parse().unwrap());
    headers.insert("cookie", admin.cookie().parse().unwrap());
    headers.insert("x-csrf-token", admin.csrf.parse().unwrap());
    *upload.body_mut() = body.into();
    server.send(upload).await
}

pub(crate) async fn policies_are_set_shown_checked_and_deleted(server: &Server) {
    let admin = server.admin().await;
    let fields = json!({"action": true, "scope": true, "realm": true, "user": true, "time": true, "client": true,
        "active": true});
    let set = admin.post("/system/setPolicy", SET_POLICY_PARAMS).await.value();
    assert_eq!(set, json!({"setPolicy otppin_vpn": fields}));
    let expected = json!({"name": "otppin_vpn", "action": "otppin=2", "scope": "authentication", "realm": "myrealm",
        "user": "*", "client": "*", "time": "* * * * * *;", "active": "True"});
    for path in ["/system/getPolicy", "/system/getPolicy/policy.cfg", "/system/getPolicy?NAME=otppin_vpn&x=1"]
    {
        assert_eq!(admin.get(path).await.value(), json!({"otppin_vpn": expected}), "{path}");
    }
    assert_eq!(admin.get("/system/getPolicy?scope=admin").await.value(), json!({}));
    let check =
        admin.get("/system/checkPolicy?user=&realm=myrealm&scope=authentication&action=otppin&client=").await;
    assert_eq!(check.value(), json!({"allowed": true, "policy": {"otppin_vpn": expected}}));
    let check =
        admin.get("/system/checkPolicy?user=&realm=other&scope=authentication&action=otppin&client=").await;
    assert_eq!(check.value(), json!({"allowed": false, "policy": {}}));
    let unrestricted =
        admin.get("/system/checkPolicy?user=a&realm=&scope=admin&action=x&client=").await.value();
    assert!(unrestricted["allowed"] == true && unrestricted["policy"].is_string(), "{unrestricted}");
    assert_eq!(admin.get("/system/checkPolicy?user=a").await.error().0, 905);
    let flexi = admin.get("/system/policies_flexi?rp=1&page=1").await;
    assert_eq!(flexi.headers["content-type"], "text/html; charset=utf-8");
    let cell = json!([1, "otppin_vpn", "*", "authentication", "otppin=2", "myrealm", "*", "* * * * * *;"]);
    assert_eq!(flexi.json(), json!({"page": 1, "total": 1, "rows": [{"id": "otppin_vpn", "cell": cell}]}));
    let deleted = admin.post("/system/delPolicy", "name=otppin_vpn,nosuch").await.value();
    assert_eq!(deleted["delPolicy"]["result"].as_object().unwrap().len(), 7);
    assert_eq!(deleted["delPolicy"]["result"]["linotp.Policy.otppin_vpn.action"], true);
    assert_eq!(admin.get("/system/getPolicy").await.value(), json!({}));
}

pub(crate) async fn invalid_policies_return_linotp_codes(server: &Server) {
    let admin = server.admin().await;
    for (form, code) in [
        ("scope=authentication&action=autosms&realm=*", 905),
        ("name=&scope=authentication&action=autosms&realm=*", -311),
        ("name=a&scope=authentication&realm=*", 905),
        ("name=a.b&scope=authentication&action=autosms&realm=*", -311),
        ("name=a&scope=authentication&action=nosuch&realm=*", -311),
        ("name=a&scope=nosuch&action=x&realm=*", -311),
        ("name=a&scope=authentication&action=autosms&realm=*&client=10.1", -311),
        ("name=a&scope=system&action=read&realm=*&user=admin", -311),
    ] {
        assert_eq!(admin.post("/system/setPolicy", form).await.error().0, code, "{form}");
    }
    assert_eq!(admin.post("/system/delPolicy", "").await.error().0, -311);
    assert_eq!(admin.post("/system/delPolicy", "name=a.b").await.error().0, 8888);
    assert_eq!(server.get("/system/getPolicy").await.status, 401);
    assert_eq!(server.post("/system/setPolicy", SET_POLICY_PARAMS).await.status, 401);
}

pub(crate) async fn missing_permission_returns_410(server: &Server) {
    let admin = server.admin().await;
    let form = "name=s&scope=system&action=*&realm=*&user=somebody_else";
    admin.post("/system/setPolicy", form).await.value();
    for path in ["/system/getPolicy", "/system/getConfig", "/system/getRealms", "/system/getPolicyDef"] {
        assert_eq!(admin.get(path).await.error().0, 410, "{path}");
    }
    assert_eq!(admin.post("/system/setPolicy", SET_POLICY_PARAMS).await.error().0, 410);
}

pub(crate) async fn policies_round_trip_through_a_file(server: &Server) {
    let admin = server.admin().await;
    admin.post("/system/setPolicy", &format!("{SET_POLICY_PARAMS}&user=hans,eva&active=False")).await.value();
    assert_eq!(admin.get("/system/getPolicy?export=true").await.text(), "");
    let export = admin.get("/system/getPolicy?export=true&display_inactive=0").await;
    assert_eq!(export.headers["content-disposition"], "attachment; filename=policy.cfg");
    let file = export.text();
    assert!(file.contains("[otppin_vpn]\n") && file.contains("user = \"hans,eva\"\n"), "{file}");
    let before = admin.get("/system/getPolicy?display_inactive=1").await.value();
    admin.post("/system/delPolicy", "name=otppin_vpn").await.value();
    let imported = upload(&admin, server, &file).await;
    assert_eq!(imported.headers["content-type"], "text/xml; charset=utf-8");
    assert!(imported.text().contains("<value>1</value>"), "{}", imported.text());
    assert_eq!(admin.get("/system/getPolicy?display_inactive=1").await.value(), before);
    let refused = upload(&admin, server, "[a]\nscope = authentication\n").await.text();
    assert!(refused.contains("<code>-311</code>") && refused.contains("policy a has no action"), "{refused}");
    assert_eq!(admin.post("/system/importPolicy", "").await.error().0, 905);
    // If the file is sent as a plain form field, the reply is JSON.
    let encoded: String = form_urlencoded::byte_serialize(file.as_bytes()).collect();
    assert_eq!(admin.post("/system/importPolicy", &format!("file={encoded}")).await.value(), true);
    assert_eq!(admin.post("/system/importPolicy", "file=%5Ba%5D").await.error().0, -311);
}

pub(crate) async fn definitions_have_type_description_and_values(server: &Server) {
    let admin = server.admin().await;
    let all = admin.get("/system/getPolicyDef").await.value();
    let otppin = &all["authentication"]["otppin"];
    assert_eq!((&otppin["type"], &otppin["value"][0]), (&json!("set"), &json!(0)));
    assert!(otppin["desc"].as_str().unwrap().starts_with("Selects what users enter before the OTP"));
    assert_eq!(
        all["authentication"]["support_offline"]["range"],
        json!(["qr", "u2f", "forward", "fido2", "hmac"])
    );
    let one = admin.get("/system/getPolicyDef?SCOPE=system").await.value();
    assert_eq!(one.as_object().unwrap().keys().collect::<Vec<_>>(), ["read", "write"]);
}

/// A policy takes effect at the next login, and `detail_on_fail` reports the failure reason.
pub(crate) async fn logins_follow_policies(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "&user=alice&pin=1234").await;
    let otp_only = format!("user=alice&pass={}", OTPS[0]);
    let plain_reply = server.post("/validate/check", &otp_only).await;
    assert_eq!((plain_reply.value(), plain_reply.json().get("detail")), (json!(false), None));
    admin.post("/system/setPolicy", SET_POLICY_PARAMS).await.value();
    let details = "name=d&scope=authorization&action=detail_on_success,detail_on_fail&realm=*";
    admin.post("/system/setPolicy", details).await.value();
    let accepted = server.post("/validate/check", &otp_only).await.json();
    assert_eq!(accepted["result"]["value"], true);
    assert_eq!(
        (&accepted["detail"]["serial"], &accepted["detail"]["realm"]),
        (&json!("H1"), &json!("myrealm"))
    );
    assert_eq!(accepted["detail"]["user"]["username"], "alice");
    let refused = server.post("/validate/check", &otp_only).await.json();
    assert_eq!(refused["detail"], json!({"error": "wrong otp value", "reason": "wrong_otp"}));
}

/// As in LinOTP, issuing a challenge counts as a failed login, so `detail_on_fail` applies to it.
pub(crate) async fn detail_on_fail_reports_challenge_created(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "&user=alice&pin=1234").await;
    let policies = [("authentication", "challenge_response%3D*"), ("authorization", "detail_on_fail")];
    for (scope, action) in policies {
        let form = format!("name={scope}&scope={scope}&action={action}&realm=*&user=*&client=*&time=");
        admin.post("/system/setPolicy", &form).await.value();
    }
    let challenge = server.post("/validate/check", "user=alice&pass=1234").await.json();
    assert_eq!(
        (&challenge["result"]["value"], &challenge["detail"]["error"]),
        (&json!(false), &json!("challenge created"))
    );
    let transaction = challenge["detail"]["transactionid"].as_str().unwrap();
    let answer = format!("user=alice&transactionid={transaction}&pass={}", OTPS[0]);
    assert_eq!(server.post("/validate/check", &answer).await.value(), true);
}

pub(crate) async fn policies_are_explained(server: &Server) {
    let admin = server.admin().await;
    admin.post("/system/setPolicy", SET_POLICY_PARAMS).await.value();
    admin.post("/system/setPolicy", "name=b&scope=authentication&action=otppin%3D1&realm=*").await.value();
    let path =
        "/system/explainPolicy?scope=authentication&action=otppin&user=alice&realm=myrealm&client=10.0.0.1";
    let explanation = admin.get(path).await.value();
    assert_eq!((&explanation[0]["policy"]["name"], &explanation[0]["counts"]), (&json!("b"), &json!(false)));
    assert_eq!(explanation[0]["reason"], "overridden by a policy with a more specific realm");
    assert_eq!((&explanation[1]["counts"], &explanation[1]["reason"]), (&json!(true), &json!("counts")));
    assert_eq!(admin.get("/system/explainPolicy?scope=authentication").await.error().0, 905);
}

pub(crate) async fn a_draft_is_explained_and_not_stored(server: &Server) {
    let admin = server.admin().await;
    admin.post("/system/setPolicy", "name=b&scope=authentication&action=otppin%3D1&realm=*").await.value();
    let file = "[draft]\nscope = authentication\naction = otppin=2\nrealm = myrealm\n";
    let draft: String = form_urlencoded::byte_serialize(file.as_bytes()).collect();
    let form = format!("scope=authentication&action=otppin&user=alice&realm=myrealm&draft={draft}");
    let explanation = admin.post("/system/explainPolicy", &form).await.value();
    assert_eq!((&explanation[0]["policy"]["name"], &explanation[0]["counts"]), (&json!("b"), &json!(false)));
    assert_eq!(
        (&explanation[1]["policy"]["name"], &explanation[1]["counts"]),
        (&json!("draft"), &json!(true))
    );
    let stored = admin.get("/system/getPolicy?display_inactive=1").await.value();
    assert!(stored.get("b").is_some() && stored.get("draft").is_none(), "{stored}");
    let bad_draft = "scope=authentication&action=otppin&draft=otppin%3D2";
    assert_eq!(admin.post("/system/explainPolicy", bad_draft).await.error().0, -311);
}
