//! Self-service cookies, login steps and context.

use std::net::Ipv4Addr;

use axum::body::Body;
use data_encoding::BASE32;
use serde_json::{Value, json};

use super::browser::{Browser, PASSWORD};
use crate::server::OTPS;

pub(super) async fn login_starts_a_session_and_logout_ends_it(browser: &Browser<'_>) {
    browser.get("context", "").await.assert_signed_out();
    let refused = [
        json!({ "username": "alice", "password": "wrong" }),
        json!({ "username": "nobody", "password": PASSWORD }),
        json!({ "username": "alice" }),
        json!({ "username": "admin", "realm": "linotp_admins", "password": crate::server::PASSWORD }),
    ];
    let refused = futures::future::join_all(refused.map(|body| browser.post_raw("login", body))).await;
    assert!(refused.iter().all(|answer| !answer.is_accepted()
        && answer.body == refused[0].body
        && !answer.headers.contains_key("set-cookie")));
    for (login, realm) in
        [("alice", "MyRealm"), ("alice", "unknown"), ("alice@myrealm", ""), ("myrealm\\alice", "")]
    {
        assert!(
            browser
                .post_raw("login", json!({ "login": login, "realm": realm, "password": PASSWORD }))
                .await
                .is_accepted(),
            "{login}"
        );
    }
    let answer = browser.sign_in().await;
    let (line, session) = (answer.headers["set-cookie"].to_str().unwrap(), browser.session());
    assert!(session.len() == 64 && session.bytes().all(|byte| byte.is_ascii_hexdigit()));
    assert!(
        ["Path=/;", "Expires=", "SameSite=Strict", "Secure"].iter().all(|part| line.contains(part))
            && !line.contains("HttpOnly"),
        "{line}"
    );
    assert_eq!(answer.json()["id"], 0);
    assert_eq!(browser.get("userinfo", "").await.value()["username"], "alice");
    browser.post_raw("userinfo", json!({})).await.assert_signed_out();
    browser.post_raw("userinfo", json!({ "session": "0".repeat(64) })).await.assert_signed_out();
    let other_ip_request =
        browser.request("GET", &format!("userinfo?session={session}")).body(Body::empty()).unwrap();
    browser.node().send_from(Ipv4Addr::new(10, 0, 0, 9), other_ip_request).await.assert_signed_out();
    assert!(
        !browser.post("login", json!({ "username": "alice", "password": PASSWORD })).await.is_accepted(),
        "already signed in"
    );
    for removed in ["webprovision", "getmultiotp", "finishocratoken"] {
        assert_eq!(browser.post(removed, json!({})).await.status, 404);
    }
    assert!(browser.post_raw("logout", json!({})).await.is_accepted());
    assert_eq!(browser.session(), "");
    browser.cookie.replace(("user_selfservice", session));
    browser.get("userinfo", "").await.assert_signed_out();
    assert!(!browser.post("login", json!({ "otp": OTPS[0] })).await.is_accepted());
    assert_eq!(browser.session(), "", "a stale cookie is cleared");
}

pub(super) async fn mfa_login_works_in_one_or_three_requests(browser: &Browser<'_>) {
    browser.policy("authorization", "detail_on_success, detail_on_fail").await;
    browser.allow("mfa_login").await;
    assert_eq!(browser.sign_in().await.value_and_detail().1["tokenList"], json!([]));
    assert!(!browser.post("login", json!({})).await.is_accepted());
    browser.allow("mfa_login, mfa_passOnNoToken, delete").await;
    assert!(browser.sign_in().await.is_accepted());
    for (serial, more) in
        [("OWN", "user=alice&pin=1234&description=Fob"), ("OFF", "user=alice&enable=0"), ("BOBS", "user=bob")]
    {
        browser.admin.enroll(serial, more).await;
    }
    let (value, detail) = browser.sign_in().await.value_and_detail();
    assert_eq!((value, detail["tokenList"].as_array().unwrap().len()), (json!(false), 1));
    assert!(detail["message"].as_str().unwrap().ends_with("additional authentication parameter required"));
    assert_eq!(browser.get("usertokenlist", "active=true").await.value(), detail["tokenList"]);
    assert_eq!(detail["tokenList"][0]["LinOtp.IdResolver"], "pwres");
    browser.get("userinfo", "").await.assert_signed_out();
    browser.get("context", "").await.assert_signed_out();
    browser.post("delete", json!({ "serial": "OWN" })).await.assert_signed_out();
    assert!(!browser.post("login", json!({ "serial": "BOBS" })).await.is_accepted());
    assert!(!browser.post("login", json!({ "serial": "BOBS", "otp": OTPS[0] })).await.is_accepted());
    let first = browser.session();
    let (_, challenge) = browser.post("login", json!({ "serial": "OWN" })).await.value_and_detail();
    let fields =
        ["replyMode", "linotp_tokenserial", "linotp_tokentype", "linotp_tokendescription", "transactionid"]
            .map(|name| &challenge[name]);
    assert_eq!(json!(fields), json!([["offline"], "OWN", "HMAC", "Fob", null]));
    let poll = format!("transactionid={}", challenge["transactionId"].as_str().unwrap());
    let open_status = json!({ "received_count": 0, "received_tan": false, "valid_tan": false, "message": challenge["message"], "status": "open", "accept": false, "reject": false });
    assert_eq!(browser.get("login", &poll).await.value_and_detail(), (json!(false), open_status));
    assert!(!browser.get("login", "transactionid=12345678901234567").await.is_accepted());
    assert!(!browser.post("login", json!({ "otp": "000000" })).await.is_accepted());
    assert_eq!(browser.token("OWN").await["LinOtp.FailCount"], 1);
    let second = browser.session();
    assert!(browser.post("login", json!({ "otp": OTPS[0] })).await.is_accepted());
    assert_eq!(browser.get("context", "").await.value(), true);
    for previous in [first, second] {
        browser.cookie.replace(("user_selfservice", previous));
        browser.get("usertokenlist", "").await.assert_signed_out();
    }
    browser.sign_in().await;
    assert!(!browser.post("login", json!({ "serial": "OWN", "otp": OTPS[0] })).await.is_accepted(), "used");
    assert!(browser.post("login", json!({ "serial": "OWN", "otp": OTPS[1] })).await.is_accepted());
    for (password, accepted) in [("wrong", false), (PASSWORD, true)] {
        let body = json!({ "username": "alice", "password": password, "otp": OTPS[2] });
        assert_eq!(browser.post_raw("login", body).await.is_accepted(), accepted);
    }
}

pub(super) async fn legacy_auth_takes_all_credentials_in_one_request(browser: &Browser<'_>) {
    let auth = async |otp: &str| {
        let password = format!("{}:{}", BASE32.encode(otp.as_bytes()), BASE32.encode(PASSWORD.as_bytes()));
        browser.post_raw("auth", json!({ "login": "alice", "password": password })).await.is_accepted()
    };
    assert_eq!(
        browser.post_raw("auth", json!({ "login": "alice", "password": "nocolon" })).await.error().0,
        -311
    );
    assert!(auth("").await);
    assert_eq!(browser.cookie.borrow().0, "userauthcookie");
    assert_eq!(browser.get("context", "").await.value(), true);
    let both = browser
        .request("GET", &format!("context?session={}", browser.session()))
        .header("cookie", "user_selfservice=stale");
    browser.node().send(both.body(Body::empty()).unwrap()).await.assert_signed_out();
    browser.allow("mfa_login").await;
    browser.policy("enrollment", "autoassignment").await;
    browser.admin.enroll("STOCK", "realm=myrealm").await;
    assert!(auth(OTPS[0]).await);
    assert_eq!(browser.token("STOCK").await["User.username"], "alice");
    assert!(!auth(OTPS[1]).await, "the password has become its PIN");
    assert!(auth(&format!("{PASSWORD}{}", OTPS[1])).await);
}

pub(super) async fn context_reflects_policies(browser: &Browser<'_>) {
    browser
        .admin
        .post("/system/setRealm", "realm=lab&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres")
        .await
        .value();
    let (_, context) = browser.get("pre_context", "").await.value_and_detail();
    assert!(
        context["version"].as_str().unwrap().starts_with("LinOTP 4.") && context["copyright"].is_string()
    );
    assert_eq!(context["realms"], json!({ "myrealm": { "realmname": "myrealm", "default": true } }));
    let mut settings = json!({
        "default_realm": "myrealm", "realm_box": false, "mfa_login": true, "mfa_3_fields": false, "autoassign": false,
        "autoenroll": false, "footer_text": null, "imprint_url": null, "privacy_notice_url": null,
    });
    assert_eq!(context["settings"], settings);
    browser.admin.post("/system/setConfig", "selfservice.realmbox=True&token.last_access=true").await.value();
    browser.allow("enrollTOTP, !reset, mfa_3_fields, otp_pin_minlength=4, otp_pin_contents=n, footer_text=Ltd, imprint_url=/i, privacy_notice_url=/p").await;
    browser.policy("enrollment", "maxtoken=3, maxtokenHMAC=2").await;
    browser.admin.enroll("OWN", "user=alice").await;
    browser.sign_in().await;
    let (_, context) = browser.get("context", "").await.value_and_detail();
    let Value::Object(more) = json!({
        "realm_box": true, "mfa_login": false, "mfa_3_fields": true, "footer_text": "Ltd", "imprint_url": "/i", "privacy_notice_url": "/p",
        "otp_pin_minlength": 4, "otp_pin_contents": "n", "last_access": true, "fresh_factor": "0",
        "token_limits": { "all_token": 3, "token_types": [{ "token_type": "hmac", "max_token": 2 }] },
    }) else {
        panic!()
    };
    settings.as_object_mut().unwrap().extend(more);
    assert_eq!(
        (&context["settings"], &context["actions"]),
        (&settings, &json!(["enrollTOTP", "mfa_3_fields"]))
    );
    assert_eq!(context["realms"]["lab"], json!({ "realmname": "lab", "default": false }));
    assert_eq!(context["tokenArray"][0]["LinOtp.TokenSerialnumber"], "OWN");
    assert_eq!(
        json!(["username", "userid", "givenname", "email"].map(|name| &context["user"][name])),
        json!(["alice", "1001", "Alice", "alice@example.com"])
    );
    assert!(!context.to_string().contains("$5$"));
}

pub(super) async fn polling_or_an_empty_otp_keeps_the_challenge(browser: &Browser<'_>) {
    browser.allow("mfa_login").await;
    browser.admin.enroll("OWN", "user=alice").await;
    browser.sign_in().await;
    let (_, challenge) = browser.post("login", json!({})).await.value_and_detail();
    let session = browser.session();
    for body in [json!({}), json!({ "otp": "", "transactionid": challenge["transactionId"] })] {
        let (value, state) = browser.post("login", body).await.value_and_detail();
        assert_eq!(json!([value, state["status"]]), json!([false, "open"]));
    }
    assert!(!browser.post("login", json!({ "otp": "" })).await.is_accepted());
    assert_eq!(browser.session(), session);
    browser.get("context", "").await.assert_signed_out();
    assert!(browser.post("login", json!({ "otp": OTPS[0] })).await.is_accepted());
}
