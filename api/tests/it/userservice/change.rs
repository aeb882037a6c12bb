//! Self-service changes to existing tokens.

use serde_json::{Value, json};

use super::browser::Browser;
use crate::server::OTPS;

pub(super) async fn a_change_needs_a_second_factor_unless_a_policy_waives_it(browser: &Browser<'_>) {
    browser.admin.enroll("OWN", "user=alice").await;
    browser.policy("selfservice", "delete, mfa_login=false").await;
    browser.sign_in().await;
    let delete = || browser.post("delete", json!({ "serial": "OWN" }));
    let (code, message, _) = delete().await.error();
    assert!(code == 410 && message.contains("second factor again"), "{message}");
    browser.allow("delete, fresh_factor=0").await;
    assert_eq!(delete().await.value(), json!({ "delete token": 1 }));
}

pub(super) async fn each_change_needs_permission_and_ownership(browser: &Browser<'_>) {
    browser.admin.enroll("OWN", "user=alice").await;
    browser.admin.enroll("BOBS", "user=bob").await;
    browser
        .admin
        .post("/admin/init", "type=motp&serial=APP&user=alice&otpkey=0123456789abcdef&otppin=1111&pin=x")
        .await
        .value();
    assert!(!browser.can_log_in("000000").await);
    browser.policy("selfservice", "mfa_login=false").await;
    browser.sign_in().await;
    let others = browser.token("BOBS").await;
    let changes = [
        ("disable", "disable", "OWN", json!({ "disable token": 1 }), "LinOtp.Isactive", json!(false)),
        ("enable", "enable", "OWN", json!({ "enable token": 1 }), "LinOtp.Isactive", json!(true)),
        ("reset", "reset", "OWN", json!({ "reset Failcounter": 1 }), "LinOtp.FailCount", json!(0)),
        ("resync", "resync", "OWN", json!({ "resync Token": true }), "LinOtp.Count", json!(3)),
        (
            "setdescription",
            "setDescription",
            "OWN",
            json!({ "set description": 1 }),
            "LinOtp.TokenDesc",
            json!("Fob"),
        ),
        ("setpin", "setOTPPIN", "OWN", json!({ "set userpin": 1 }), "User.username", json!("alice")),
        ("setmpin", "setMOTPPIN", "APP", json!({ "set userpin": 1 }), "User.username", json!("alice")),
        ("unassign", "unassign", "APP", json!({ "unassign token": true }), "User.username", json!("")),
        ("delete", "delete", "OWN", json!({ "delete token": 1 }), "User.username", Value::Null),
    ];
    for (call, right, serial, done, field, after) in changes {
        let post = |serial: &str| {
            browser.post(call, json!({ "serial": serial, "otp1": OTPS[1], "otp2": OTPS[2], "description": "Fob", "userpin": "4711", "pin": "2222" }))
        };
        let (code, message, _) = post(serial).await.error();
        assert!(code == 410 && message.contains("policy settings do not allow"), "{call}: {message}");
        browser.allow(right).await;
        assert_eq!(browser.get(call, "serial=OWN").await.status, 405);
        assert_eq!(browser.post(call, json!({})).await.error().0, 905);
        for foreign in ["BOBS", "*"] {
            let result = &post(foreign).await.json()["result"];
            assert_eq!(
                result["value"],
                if call == "setdescription" { Value::Null } else { json!({}) },
                "{call}"
            );
        }
        assert_eq!(post(serial).await.value(), done);
        assert_eq!(browser.token(serial).await[field], after, "{call}");
        match call {
            "resync" => assert_eq!(post(serial).await.value(), json!({ "resync Token": false })),
            "setpin" => assert!(browser.can_log_in(&format!("4711{}", OTPS[3])).await),
            _ => {}
        }
    }
    assert_eq!(browser.token("BOBS").await, others);
}

pub(super) async fn users_can_claim_unassigned_tokens(browser: &Browser<'_>) {
    browser
        .admin
        .post("/system/setRealm", "realm=lab&resolvers=useridresolver.PasswdIdResolver.IdResolver.pwres")
        .await
        .value();
    for (serial, more) in [("STOCK", "realm=myrealm"), ("LABS", "realm=lab"), ("BOBS", "user=bob")] {
        browser.admin.enroll(serial, more).await;
    }
    browser.sign_in().await;
    let assign = |serial: &str| {
        browser.post("assign", json!({ "serial": serial, "description": "Mine", "pin": "4711" }))
    };
    let code = format!("otp={}", OTPS[1]);
    assert_eq!(
        (assign("STOCK").await.error().0, browser.get("getSerialByOtp", &code).await.error().0),
        (410, 410)
    );
    browser.allow("assign, getserial, setOTPPIN").await;
    assert_eq!(browser.get("getSerialByOtp", &code).await.value(), json!({ "serial": "STOCK" }));
    assert_eq!(browser.get("getSerialByOtp", "otp=000000").await.value(), json!({ "serial": "" }));
    assert_eq!(assign("BOBS").await.error().1, "The token is already assigned to another user.");
    assert_eq!(
        assign("LABS").await.error().1,
        "The token you want to assign is not contained in your realm!"
    );
    assert_eq!(assign("STOCK").await.value(), json!({ "assign token": true }));
    assert_eq!(browser.token("STOCK").await["LinOtp.TokenDesc"], "Mine");
    assert!(browser.can_log_in(&format!("4711{}", OTPS[0])).await, "the lookup must not consume an OTP");
}

pub(super) async fn tokens_are_listed_verified_and_audited(browser: &Browser<'_>) {
    for (serial, more) in
        [("OWN", "user=alice&pin=1234"), ("OFF", "user=alice&enable=0"), ("ONLYBOBS", "user=bob")]
    {
        browser.admin.enroll(serial, more).await;
    }
    browser.policy("selfservice", "mfa_login=false").await;
    browser.sign_in().await;
    let token_list = browser.get("usertokenlist", "active=false").await.value();
    let [token] = token_list.as_array().unwrap().as_slice() else { panic!("{token_list}") };
    let fields = ["LinOtp.TokenSerialnumber", "LinOtp.RealmNames", "LinOtp.LastAuthSuccess", "Enrollment"]
        .map(|name| &token[name]);
    assert_eq!(json!(fields), json!(["OFF", ["myrealm"], "", { "status": "completed" }]));
    assert_eq!(
        (token.as_object().unwrap().len(), &token["LinOtp.CreationDate"].as_str().unwrap()[10..11]),
        (20, "T")
    );
    let verify = |otp: &str| browser.post("verify", json!({ "serial": "OWN", "otp": otp }));
    assert_eq!((verify(OTPS[0]).await.error().0, browser.get("history", "").await.error().0), (410, 410));
    browser.allow("verify, history").await;
    browser.policy("authentication", "challenge_response=*").await;
    let prompt = json!({ "message": "Please enter your otp", "replyMode": ["offline"] });
    assert_eq!(
        browser.post("verify", json!({ "serial": "OWN" })).await.value_and_detail(),
        (json!(false), prompt)
    );
    for refused in [
        json!({}),
        json!({ "serial": "O*" }),
        json!({ "transactionid": "1" }),
        json!({ "transactionid": "1", "otp": "1" }),
    ] {
        browser.post("verify", refused).await.error();
    }
    assert!(!verify("000000").await.is_accepted());
    assert_eq!(browser.token("OWN").await["LinOtp.FailCount"], 1);
    assert!(verify(OTPS[0]).await.is_accepted() && verify(&format!("1234{}", OTPS[1])).await.is_accepted());
    let grid = browser
        .get("history", "page=1&rp=2&sortname=date&sortorder=desc&qtype=action&query=userservice/v%25")
        .await
        .json();
    let cell = grid["rows"][0]["cell"].as_array().unwrap();
    assert_eq!(json!(cell[1..6]), json!(["userservice/verify", "1", "OWN", "HMAC", ""]));
    let shape: String = cell[0].as_str().unwrap().replace(|c: char| c.is_ascii_digit(), "0");
    assert_eq!(
        (shape.as_str(), cell.len(), grid["rows"].as_array().unwrap().len()),
        ("0000-00-00 00:00:00.000000", 8, 2)
    );
    for others in ["qtype=user&query=bob", "user=bob&serial=ONLYBOBS&or=true&page=2"] {
        assert_eq!(browser.get("history", others).await.json(), json!({ "page": 1, "total": 0, "rows": [] }));
    }
}

pub(super) async fn pin_rule_without_character_classes_rejects_every_pin(browser: &Browser<'_>) {
    browser.admin.enroll("OWN", "user=alice").await;
    browser.allow("setOTPPIN").await;
    browser.sign_in().await;
    for (contents, accepted) in [("%2B", false), ("-", false), ("%2Bn", true), ("", true)] {
        browser.allow(&format!("setOTPPIN, otp_pin_contents={contents}")).await;
        let reply = browser.post("setpin", json!({ "serial": "OWN", "userpin": "1" })).await;
        assert_eq!(reply.json()["result"]["status"], accepted, "{contents}");
    }
}
