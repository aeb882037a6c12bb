//! `/validate/check`, `/validate/ok`, `/validate/fail`.

use serde_json::{Value, json};

use crate::server::{OTPS, Server};

#[tokio::test(flavor = "multi_thread")]
async fn an_otp_is_accepted_once_and_the_reply_is_exact() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    let first = server.post("/validate/check", &format!("user=alice&pass=mypin{}", OTPS[0])).await;
    let expected = concat!(
        "{\n   \"jsonrpc\": \"2.0802\",\n   \"result\": {\n      \"status\": true,\n      \
        \"value\": true\n   },\n   \"version\": \"LinOTP 4.0.0 (Tessera ",
        env!("CARGO_PKG_VERSION"),
        ")\",\n   \
        \"versionNumber\": \"4.0.0\",\n   \"id\": 0\n}"
    );
    assert_eq!(first.text(), expected);
    let again = server.post("/validate/check", &format!("user=alice&pass=mypin{}", OTPS[0])).await;
    assert_eq!(again.value(), false);
    let get_reply = server.get(&format!("/validate/check?user=alice@myrealm&pass=mypin{}", OTPS[1])).await;
    assert_eq!(get_reply.value(), true);
    let info = format!("user=alice&pass=mypin{}&auth_info=true", OTPS[2]);
    let answer = server.post("/validate/check", &info).await;
    assert_eq!(answer.value(), true);
    assert_eq!(answer.json()["detail"], json!({"auth_info": [["pin_length", 5], ["otp_length", 6]]}));
}

#[tokio::test(flavor = "multi_thread")]
async fn all_failures_return_false_without_detail() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    for form in [
        "",
        "user=alice",
        "user=alice&pass=",
        "user=alice&pass=mypin000000",
        "user=alice&pass=wrong755224",
        "user=nobody&pass=mypin755224",
        "user=alice&realm=other&pass=mypin755224",
        "user=bob&pass=mypin755224",
        "user=alice&pass=%ff%fe",
        "user=alice&pass=x&httperror=500",
    ] {
        let answer = server.post("/validate/check", form).await;
        assert_eq!((answer.value(), &answer.json()["id"]), (Value::Bool(false), &json!(0)), "{form}");
        assert!(answer.json().get("detail").is_none(), "{form}");
    }
}

/// Old RADIUS modules send Latin-1, in which `ü` is the byte FC. Stored values must be UTF-8.
#[tokio::test(flavor = "multi_thread")]
async fn latin1_logins_are_decoded() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let passwd = server.dir.path().join("passwd");
    std::fs::write(&passwd, "m\u{fc}ller:x:7:7:\n").unwrap();
    server.realm(&admin).await;
    admin.enroll("H1", "user=m%C3%BCller&pin=h%C3%BCh%C3%BC").await;
    let login = |otp: &str| format!("user=m%FCller&pass=h%FCh%FC{otp}");
    assert_eq!(server.post("/validate/check", &login(OTPS[0])).await.value(), true);
    assert_eq!(server.post("/validate/check", &login("000000")).await.value(), false);
    let rows = admin.get("/audit/search?action=validate/check&user=m%C3%BCller").await.json();
    assert_eq!(rows["total"], 2, "{rows}");
    let refused = admin.post("/admin/set", "serial=H1&pin=h%FCh%FC").await.error();
    assert!(refused.1.contains("UTF-8"), "{}", refused.1);
    // The audit log notes that Latin-1 was assumed, because a wrong guess about the encoding makes the PIN fail.
    let rows = admin.get("/audit/search?action=validate/check&info=%25Latin-1%25").await.json();
    assert_eq!(rows["total"], 2, "{rows}");
    // The search matches any Unicode normalisation of the name.
    for path in ["/audit/search?action=validate/check&user=mu%CC%88l%25", "/api/v2/auditlog/?user=mu%CC%88l*"]
    {
        let rows = admin.get(path).await.text();
        assert!(rows.contains("validate/check"), "{path}: {rows}");
    }
    // U+FFFD marks a character that the client failed to decode.
    let lost = format!("user=m%C3%BCller&pass=h%EF%BF%BDh%EF%BF%BD{}", OTPS[1]);
    let before = admin.get("/admin/show?serial=H1").await.value();
    assert_eq!(server.post("/validate/check", &lost).await.value(), false);
    assert_eq!(admin.get("/admin/show?serial=H1").await.value(), before, "no failure is counted");
}

#[tokio::test(flavor = "multi_thread")]
async fn ok_and_fail_endpoints_return_fixed_replies() {
    let server = Server::start().await;
    assert_eq!(server.get("/validate/ok").await.value(), true);
    assert_eq!(server.post("/validate/fail", "").await.value(), false);
}
