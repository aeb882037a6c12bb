//! `/validate/samlcheck`.

use serde_json::json;

use crate::server::{OTPS, Server};

#[tokio::test(flavor = "multi_thread")]
async fn attributes_are_returned_only_if_enabled() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    let login = |otp: &str| format!("user=alice&pass=mypin{otp}");
    let answer = server.post("/validate/samlcheck", &login(OTPS[0])).await;
    assert_eq!(answer.value(), json!({"auth": true, "attributes": {}}));
    admin.post("/system/setConfig", "allowSamlAttributes=True").await;
    let answer = server.post("/validate/samlcheck", &login(OTPS[1])).await;
    let attributes = &answer.value()["attributes"];
    assert_eq!(attributes["username"], "alice");
    for name in ["surname", "mobile", "phone", "givenname", "email"] {
        let value = attributes.get(name).unwrap_or_else(|| panic!("{name} is missing in {attributes}"));
        assert!(value.is_string(), "{attributes}");
    }
    // A replayed OTP reveals no attributes.
    let answer = server.post("/validate/samlcheck", &login(OTPS[1])).await;
    assert_eq!(answer.value(), json!({"auth": false, "attributes": {}}));
}
