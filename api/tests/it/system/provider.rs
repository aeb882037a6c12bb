//! Message providers and `/validate/smspin`.

use std::io::Read;
use std::net::{Shutdown, TcpListener};

use serde_json::json;

use crate::server::Server;

const SET_PROVIDER_PARAMS: &str = "type=sms&class=smsprovider.HttpSMSProvider&timeout=3,30&name=";

/// Starts an SMS gateway that closes each connection without replying, and returns its address.
fn broken_gateway() -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    std::thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            // Wait for the request, because the client reports a different error if the connection closes before the
            // request is sent.
            stream.read_exact(&mut [0]).unwrap();
            // Closing a socket with unread data would send a TCP reset.
            stream.shutdown(Shutdown::Write).unwrap();
            std::io::copy(&mut stream, &mut std::io::sink()).ok();
        }
    });
    address
}

#[tokio::test(flavor = "multi_thread")]
async fn providers_are_set_shown_and_deleted() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let set = |extra: &str| format!("{SET_PROVIDER_PARAMS}{extra}");
    let broken = broken_gateway();
    let config = format!("%7B%22URL%22%3A%22http%3A%2F%2F{broken}%2F%22%2C%22PASSWORD%22%3A%22geheim%22%7D");
    assert_eq!(admin.post("/system/setProvider", &set(&format!("one&config={config}"))).await.value(), true);
    assert_eq!(admin.post("/system/setProvider", &set("two&managed=pw")).await.value(), true);
    let listing = admin.get("/system/getProvider?type=sms").await.value();
    let expected = json!({"Class": "smsprovider.HttpSMSProvider", "Timeout": "3,30", "Default": true,
        "Config": format!("{{\"PASSWORD\":\"********\",\"URL\":\"http://{broken}/\"}}")});
    assert_eq!(listing["one"], expected);
    assert_eq!(
        listing["two"],
        json!({"Class": "smsprovider.HttpSMSProvider", "Timeout": "3,30", "Default": false, "Managed": true})
    );
    assert_eq!(admin.get("/system/getProvider?type=sms&name=x").await.value(), json!({}));

    for (form, code) in [
        ("type=sms&name=one&class=HttpSMSProvider", 905),
        ("type=fax&name=one&class=HttpSMSProvider&timeout=1", -311),
        ("type=sms&name=a.b&class=HttpSMSProvider&timeout=1", -311),
        ("type=sms&name=one&class=os.system&timeout=1", -311),
        ("type=sms&name=one&class=HttpSMSProvider&timeout=soon", -311),
        ("type=sms&name=one&class=HttpSMSProvider&timeout=1&config=%7B", -311),
        ("type=sms&name=two&class=HttpSMSProvider&timeout=1&managed=wrong", -311),
    ] {
        assert_eq!(admin.post("/system/setProvider", form).await.error().0, code, "{form}");
    }
    assert_eq!(admin.post("/system/delProvider", "type=sms&name=two").await.error().0, -311);
    let response = admin.post("/system/delProvider", "type=sms&name=one").await;
    assert_eq!(response.value(), false);
    assert!(response.json()["detail"]["message"].as_str().unwrap().contains("default"));
    assert_eq!(admin.post("/system/setDefaultProvider", "type=sms&name=x").await.value(), false);
    assert_eq!(admin.post("/system/setDefaultProvider", "type=sms&name=two").await.value(), true);
    for (form, problem) in
        [("type=sms&name=one", "connection closed"), ("type=sms&name=two&to=555", "URL is missing")]
    {
        let test_reply = admin.post("/system/testProvider", form).await;
        assert_eq!(test_reply.value(), false, "{form}");
        let message = test_reply.json()["detail"]["message"].as_str().unwrap().to_owned();
        assert!(message.contains(problem), "{form}: {message}");
    }
    assert_eq!(admin.post("/system/testProvider", "type=sms&name=x").await.error().0, -311);
    assert_eq!(admin.post("/system/delProvider", "type=sms&name=one").await.value(), true);
    assert_eq!(admin.post("/system/delProvider", "type=sms&name=two&managed=pw").await.value(), true);
}

#[tokio::test(flavor = "multi_thread")]
async fn config_api_shows_providers_but_cannot_change_them() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let config = "%7B%22PASSWORD%22%3A%22geheim%22%7D";
    assert_eq!(
        admin
            .post("/system/setProvider", &format!("{SET_PROVIDER_PARAMS}smsA&config={config}"))
            .await
            .value(),
        true
    );
    let class = json!({"getConfig SMSProvider.smsA": "smsprovider.HttpSMSProvider"});
    assert_eq!(admin.get("/system/getConfig?key=SMSProvider.smsA").await.value(), class);
    let all = admin.get("/system/getConfig").await.value();
    assert_eq!(all["SMSProvider.smsA.Timeout"], "3,30");
    let sealed = all["SMSProvider.smsA.Config"].as_str().unwrap();
    assert!(sealed.bytes().all(|byte| byte == b':' || byte.is_ascii_hexdigit()), "{sealed}");
    for (path, form) in [
        ("/system/setConfig", "key=SMSProvider.smsB&value=HttpSMSProvider"),
        ("/system/setConfig", "SMSProvider.smsA.Timeout=5"),
        ("/system/delConfig", "key=SMSProvider.smsA"),
    ] {
        let (code, message, _) = admin.post(path, form).await.error();
        assert!(code == -311 && message.contains("system/setProvider"), "{form}: {code} {message}");
    }
    for (path, form) in [
        ("/system/setConfig", "key=sql_data_model_version&value=5"),
        ("/system/delConfig", "key=sql_data_model_version"),
    ] {
        assert_eq!(admin.post(path, form).await.error().0, -311, "{form}");
    }
    assert_eq!(admin.get("/system/getConfig").await.value(), all);
}

#[tokio::test(flavor = "multi_thread")]
async fn smspin_sends_an_sms_if_the_pin_is_correct() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("sms");
    let config = format!("%7B%22file%22%3A%22{}%22%7D", file.display());
    let provider = format!("type=sms&name=file&class=FileSMSProvider&timeout=60&config={config}");
    assert_eq!(admin.post("/system/setProvider", &provider).await.value(), true);
    let init = "type=sms&serial=S1&pin=mypin&user=alice&phone=555";
    let enrolled = admin.post("/admin/init", init).await;
    assert!(enrolled.json()["detail"].get("otpkey").is_none(), "the seed must not be returned");
    assert_eq!(server.post("/validate/smspin", "user=alice&pass=wrong").await.value(), false);
    let sms_reply = server.post("/validate/smspin", "user=alice&pass=mypin").await;
    assert_eq!(
        (sms_reply.value(), &sms_reply.json()["detail"]["message"]),
        (json!(true), &json!("sms submitted"))
    );
    let again = server.post("/validate/smspin", "user=alice&pass=mypin").await;
    assert_eq!(again.value(), true);
    assert_ne!(again.json()["detail"]["transactionid"], sms_reply.json()["detail"]["transactionid"]);
    let text = std::fs::read_to_string(&file).unwrap();
    let otp = text.strip_prefix("555:").unwrap();
    assert_eq!(server.post("/validate/check", &format!("user=alice&pass=mypin{otp}")).await.value(), true);
}

/// Uses the provider configuration format of LinOTP before 2.9.
#[tokio::test(flavor = "multi_thread")]
async fn legacy_provider_settings_still_work() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("sms");
    let config = format!("key=SMSProviderConfig&value=%7B%22file%22%3A%22{}%22%7D", file.display());
    for (form, key) in
        [("key=SMSProvider&value=FileSMSProvider", "SMSProvider"), (&config, "SMSProviderConfig")]
    {
        let set = json!({ (format!("setConfig {key}")): true });
        assert_eq!(admin.post("/system/setConfig", form).await.value(), set);
    }
    let response = admin.get("/system/getProvider?type=sms&name=imported_default").await.value();
    let expected = json!({"Class": "FileSMSProvider", "Timeout": "10", "Default": true,
        "Config": format!("{{\"file\":\"{}\"}}", file.display())});
    assert_eq!(response, json!({ "imported_default": expected }));
    admin.post("/admin/init", "type=sms&serial=S1&pin=mypin&user=alice&phone=555").await.value();
    assert_eq!(server.post("/validate/smspin", "user=alice&pass=mypin").await.value(), true);
    assert!(std::fs::read_to_string(&file).unwrap().starts_with("555:"));
}

#[tokio::test(flavor = "multi_thread")]
async fn config_is_returned_as_sent_unless_it_may_hold_a_secret() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (sent, rewritten) in [
        (r#"{"USERNAME": "me",  "URL": "https://a.example/"}"#, None),
        (r#"{"URL": "https://me:pw@a.example/"}"#, Some(r#"{"URL":"https://me:********@a.example/"}"#)),
        (
            r#"{"URL": "https://me:pw@a.example/", "URL": "https://a.example/"}"#,
            Some(r#"{"URL":"https://a.example/"}"#),
        ),
    ] {
        admin.post("/system/setProvider", &format!("{SET_PROVIDER_PARAMS}one&config={sent}")).await.value();
        assert_eq!(
            admin.get("/system/getProvider?type=sms").await.value()["one"]["Config"],
            rewritten.unwrap_or(sent)
        );
    }
}
