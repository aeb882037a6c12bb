//! Tests for `/admin/set` and `/admin/setPin`.

use serde_json::json;

use crate::server::Server;

pub(crate) async fn property_names_are_case_insensitive(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("H1", "").await;
    let answer = admin.post("/admin/set", "SERIAL=H1&otplen=8&PIN=secret&description=d").await;
    assert_eq!(answer.value(), json!({"set pin": 1, "set description": 1, "set OtpLen": 1}));
    let response = admin.get("/admin/show?serial=H1").await.value();
    assert_eq!(
        (&response["data"][0]["LinOtp.OtpLen"], &response["data"][0]["LinOtp.TokenDesc"]),
        (&json!(8), &json!("d"))
    );
    assert_eq!(admin.post("/admin/set", "serial=NOPE&otplen=8").await.value(), json!({"set OtpLen": 0}));
}

pub(crate) async fn property_errors_have_linotp_codes(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("H1", "").await;
    assert_eq!(admin.post("/admin/set", "serial=H1").await.error().0, 77);
    let (code, message, _) = admin.post("/admin/set", "serial=H1&MaxFailCount=<many>").await.error();
    assert_eq!(code, -311);
    assert!(
        message.starts_with("[set] setting MaxFailCount failed: ") && !message.contains(['<', '\'', '"'])
    );
    for form in ["serial=H1", "userpin=1"] {
        let (code, _, id) = admin.post("/admin/setPin", form).await.error();
        assert_eq!((code, id), (905, 0), "{form}");
    }
    let (code, _, id) = admin.post("/admin/setPin", "serial=H1&userpin=1").await.error();
    assert_eq!((code, id), (-311, 0));
}

/// Card PINs are set at enrollment and can be changed later.
#[tokio::test(flavor = "multi_thread")]
async fn smart_card_pins_are_stored_with_the_token() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("H1", "userpin=1234&sopin=987654").await;
    assert_eq!(admin.post("/admin/setPin", "serial=H1&sopin=1").await.value(), json!({"set sopin": 1}));
    let both = admin.post("/admin/setPin", "serial=H1&userpin=1&sopin=2").await.value();
    assert_eq!(both, json!({"set userpin": 1, "set sopin": 1}));
    let response = admin.get("/admin/show?serial=H1").await.text();
    assert!(!response.contains("987654") && !response.contains("userpin"), "{response}");
}
