//! Tests for the `/gettoken` endpoints.

use http::StatusCode;
use serde_json::{Value, json};
use tessera_api::ApiSettings;

use crate::server::{Admin, OTPS, SEED, Server};

/// Creates the realm and the tokens H1 (hmac), T1 (totp) and P1 (pw).
async fn prepare(server: &Server, admin: &Admin<'_>) {
    server.realm(admin).await;
    for form in [
        format!("type=hmac&serial=H1&otpkey={SEED}&pin=geheim&encryptpin=true&user=alice"),
        format!("type=totp&serial=T1&otpkey={SEED}&user=bob&timeStep=60"),
        "type=pw&serial=P1&otpkey=geheim&user=bob".to_owned(),
    ] {
        assert_eq!(admin.post("/admin/init", &form).await.value(), true, "{form}");
    }
}

async fn allow_gettoken(admin: &Admin<'_>) {
    let policy = "name=lists&scope=gettoken&action=max_count_hotp%3D2,max_count_totp%3D2&realm=myrealm&user=*&client=*";
    assert!(admin.post("/system/setPolicy", policy).await.value().is_object());
}

#[tokio::test(flavor = "multi_thread")]
async fn gettoken_must_be_enabled_on_the_node_and_in_the_config() {
    let server = Server::start().await;
    let admin = server.admin().await;
    assert_eq!(admin.get("/gettoken/getotp?serial=H1").await.status, StatusCode::NOT_FOUND);
    let all_enabled = ApiSettings { disabled_controllers: Vec::new(), ..ApiSettings::default() };
    let server = Server::start_with_settings(all_enabled).await;
    let admin = server.admin().await;
    prepare(&server, &admin).await;
    assert_eq!(server.get("/gettoken/getotp?serial=H1").await.status, StatusCode::UNAUTHORIZED);
    let (code, text, id) = admin.get("/gettoken/getotp?serial=H1").await.error();
    assert_eq!((code, id), (-311, 0), "{text}");
    assert!(text.starts_with("gettoken/getotp failed:"), "{text}");
    assert_eq!(
        admin.post("/system/setConfig", "linotpGetotp.active=True").await.json()["result"]["status"],
        true
    );
    let (code, _, id) = admin.get("/gettoken/getotp?serial=H1").await.error();
    assert_eq!((code, id), (-311, 1), "no policy");
    allow_gettoken(&admin).await;

    let answer = admin.get("/gettoken/getotp?serial=H1").await;
    assert_eq!(answer.headers["cache-control"], "no-store");
    let entry =
        json!({"result": true, "otpval": OTPS[0], "pin": "geheim", "pass": format!("geheim{}", OTPS[0])});
    assert_eq!((answer.value(), answer.json()["id"].clone()), (entry, json!(0)));
    let several = admin.post("/gettoken/getotp", "user=bob").await.value();
    assert_eq!(
        several,
        json!({"result": false, "description": "Multiple tokens found", "serials": ["P1", "T1"]})
    );
    assert_eq!(admin.get("/gettoken/getotp?serial=P1").await.error().0, 410);

    let otp_list = admin.get("/gettoken/getmultiotp?serial=H1&count=5").await.value();
    let otp = json!({"0": OTPS[0], "1": OTPS[1]});
    assert_eq!(otp_list, json!({"type": "HMAC", "otp": otp, "result": true, "serial": "H1"}));
    let otp_list = admin.get("/gettoken/getmultiotp?serial=T1&count=2").await.value();
    assert_eq!((&otp_list["shift"], &otp_list["timeStepping"]), (&json!(0), &json!(60)));
    for (step, entry) in otp_list["otp"].as_object().unwrap() {
        let seconds = step.parse::<u64>().unwrap() * 60;
        let minute = tessera_core::time::UnixMillis::from_seconds(seconds).format("%F %H:%M:00");
        assert_eq!(entry["time"], Value::from(minute));
        assert_eq!(entry["otpval"].as_str().unwrap().len(), 6);
    }
    let page = admin.get("/gettoken/getmultiotp?serial=H1&count=2&view=1").await;
    assert_eq!(page.headers["content-type"], "text/html; charset=utf-8");
    assert!(page.text().contains(&format!("<tr><td>1</td><td>{}</td></tr>", OTPS[1])), "{}", page.text());
    for bad_query in
        ["serial=H1", "serial=H1&count=0", "serial=H1&count=many", "serial=H9&count=1", "count=1"]
    {
        let (code, text, id) = admin.get(&format!("/gettoken/getmultiotp?{bad_query}")).await.error();
        assert_eq!((code, id), (-311, 0), "{bad_query}");
        assert!(text.starts_with("gettoken/getmultiotp failed:"), "{text}");
    }
}
