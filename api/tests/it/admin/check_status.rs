//! `/admin/checkstatus`.

use serde_json::json;

use crate::server::{OTPS, Server};

pub(crate) async fn checkstatus(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=p").await;
    let policy = "name=cr&scope=authentication&action=challenge_response=*&realm=*&user=*&client=*";
    admin.post("/system/setPolicy", policy).await.value();
    let challenge_reply = server.post("/validate/check", "user=alice&pass=p").await.json();
    let id = challenge_reply["detail"]["transactionid"].as_str().unwrap().to_owned();
    let found = admin.get(&format!("/admin/checkstatus?transactionid={id}")).await.value();
    let token = &found["values"]["H1"];
    let challenge = &token["challenges"][&id];
    assert_eq!(challenge["transid"], id);
    assert_eq!((&challenge["tokenserial"], &challenge["received_tan"]), (&json!("H1"), &json!(false)));
    assert_eq!(challenge["challenge"], "Please enter your otp value: ");
    assert_eq!(challenge["session"], json!({"status": "open"}));
    let timestamp = challenge["timestamp"].as_str().unwrap();
    assert_eq!((timestamp.len(), &timestamp[10..11]), ("YYYY-MM-DD HH:MM:SS".len(), " "));
    let info = &token["tokeninfo"];
    assert_eq!((&info["type"], &info["token"]["LinOtp.TokenSerialnumber"]), (&json!("HMAC"), &json!("H1")));
    assert!(info["info"].is_object() && info["token"].get("User.username").is_none());
    assert_eq!(admin.get("/admin/checkstatus?user=alice").await.value(), found);

    let answer = format!("state={id}&pass={}", OTPS[0]);
    assert_eq!(server.post("/validate/check_t", &answer).await.value()["value"], true);
    assert_eq!(admin.get("/admin/checkstatus?serial=H1").await.value(), json!({"values": {}}));
    let closed = admin.get("/admin/checkstatus?serial=H1&open=true").await.value();
    assert_eq!(closed["values"]["H1"]["challenges"][&id]["session"]["status"], "closed");
    assert_eq!(closed["values"]["H1"]["challenges"][&id]["valid_tan"], true);
    let (code, _, id) = admin.get("/admin/checkstatus").await.error();
    assert_eq!((code, id), (77, 0));
}
