//! Tests for `/validate/check_s`.

use serde_json::json;

use crate::server::{OTPS, Server};

#[tokio::test(flavor = "multi_thread")]
async fn tokens_are_checked_by_serial() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice&pin=mypin").await;
    let check = async |form: String| server.post("/validate/check_s", &form).await.json()["result"].clone();
    let plain = |status: bool, value: bool| json!({"status": status, "value": value});
    assert_eq!(check(format!("serial=H1&pass=mypin{}", OTPS[0])).await, plain(true, true));
    assert_eq!(check(format!("serial=H1&pass=mypin{}", OTPS[0])).await, plain(true, false));
    assert_eq!(check(format!("user=alice&pass=mypin{}", OTPS[1])).await, plain(true, true));
    assert_eq!(check("serial=NOPE&pass=1".to_owned()).await, plain(true, false));
    // A user without a token gets the same reply as an unknown user.
    for form in ["user=bob&pass=1", "user=nobody&pass=1"] {
        assert_eq!(check(form.to_owned()).await, plain(true, false), "{form}");
    }
    // Missing parameters set `status` to false.
    for form in ["serial=NOPE", ""] {
        assert_eq!(check(form.to_owned()).await, plain(false, false), "{form}");
    }
}
