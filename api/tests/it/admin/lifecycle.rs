//! Tests for the token lifecycle.

use serde_json::json;

use crate::server::{OTPS, Server};

pub(crate) async fn tokens_are_removed(server: &Server) {
    let admin = server.admin_with_realm().await;
    for (serial, user) in [("H1", "alice"), ("H2", "bob"), ("H3", "bob")] {
        admin.enroll(serial, &format!("user={user}")).await;
    }
    assert_eq!(admin.post("/admin/remove", "").await.error().0, 905);
    assert_eq!(admin.post("/admin/remove", "serial=NOPE").await.error().0, 1102);
    assert_eq!(admin.post("/admin/remove", "serial[]=H1&serial[]=NOPE").await.error().0, 1102);
    assert_eq!(admin.post("/admin/remove", "serial[]=H1&user=bob").await.value(), 3);
    let none = admin.post("/admin/remove", "user=bob").await;
    assert_eq!(none.value(), 0);
    assert!(none.json()["detail"]["message"].is_string());
}

pub(crate) async fn tokens_are_disabled_and_enabled(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    admin.enroll("H2", "user=alice").await;
    assert_eq!(admin.post("/admin/disable", "serial=H*").await.value(), 2);
    assert_eq!(admin.post("/admin/disable", "serial=H1&user=alice").await.value(), 2);
    assert_eq!(server.post("/validate/check", &format!("user=alice&pass={}", OTPS[0])).await.value(), false);
    assert_eq!(admin.post("/admin/enable", "user=alice").await.value(), 2);
    assert_eq!(admin.post("/admin/enable", "serial=NOPE").await.error().0, 1102);
    let none = admin.post("/admin/disable", "serial=NOPE").await;
    assert_eq!(none.value(), 0);
    assert!(none.json()["detail"]["message"].is_string());
    let no_params = admin.post("/admin/disable", "").await;
    assert_eq!((no_params.value(), no_params.json().get("detail")), (json!(0), None));
}

pub(crate) async fn tokens_are_assigned_and_unassigned(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "").await;
    admin.enroll("H2", "").await;
    let answer = admin.post("/admin/assign", "serial[]=H1&serial[]=H2&user=alice&pin=p").await;
    assert_eq!((answer.value(), &answer.json()["id"]), (json!(true), &json!(2)));
    // Both tokens have the same seed, so the login must specify a serial.
    let login = format!("user=alice&serial=H1&pass=p{}", OTPS[0]);
    assert_eq!(server.post("/validate/check", &login).await.value(), true);
    let (code, _, id) = admin.post("/admin/assign", "serial=NOPE&user=alice").await.error();
    assert_eq!((code, id), (1102, 0));
    let (code, _, id) = admin.post("/admin/assign", "serial=H1&user=nobody").await.error();
    assert_eq!((code, id), (1112, 0));
    let no_serial = admin.post("/admin/assign", "user=alice").await;
    assert_eq!((no_serial.value(), &no_serial.json()["id"]), (json!(true), &json!(0)));
    assert_eq!(admin.post("/admin/unassign", "").await.error().0, 905);
    assert_eq!(admin.post("/admin/unassign", "serial=NOPE").await.error().0, 1102);
    assert_eq!(admin.post("/admin/unassign", "serial=H1").await.value(), true);
}

pub(crate) async fn fail_counters_are_reset(server: &Server) {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    server.post("/validate/check", "user=alice&pass=000000").await;
    let fail_count = async || {
        let response = admin.get("/admin/show?serial=H1").await.value();
        response["data"][0]["LinOtp.FailCount"].clone()
    };
    assert_eq!(fail_count().await, 1);
    assert_eq!(admin.post("/admin/reset", "serial=H1").await.value(), 1);
    assert_eq!(fail_count().await, 0);
    assert_eq!(admin.post("/admin/reset", "").await.value(), 0);
}

pub(crate) async fn tokens_are_resynchronised(server: &Server) {
    let admin = server.admin().await;
    admin.enroll("H1", "").await;
    assert_eq!(admin.post("/admin/resync", "serial=H1&otp1=1").await.error().0, 905);
    let form = format!("serial=H1&otp1={}&otp2={}", OTPS[2], OTPS[3]);
    assert_eq!(admin.post("/admin/resync", &form).await.value(), true);
    assert_eq!(admin.post("/admin/resync", &form).await.value(), false);
    assert_eq!(admin.post("/admin/resync", "serial=NOPE&otp1=1&otp2=2").await.value(), false);
}
