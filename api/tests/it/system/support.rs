//! Tests for the subscription and security module endpoints.

use serde_json::json;

use crate::server::Server;

/// Returns a subscription file; its signature is not verified as long as no public key is configured.
fn subscription_file(entries: &str) -> String {
    let lines = format!(
        "comment=a\nissuer=b\nlicensee=c\nlicense-number=1\naddress=d\ncontact-name=e\ncontact-email=f\n\
         contact-phone=g\nversion=2\n{entries}"
    );
    format!(
        "-----BEGIN LICENSE-----\n{lines}\n-----END LICENSE-----\n-----BEGIN LICENSE SIGNATURE-----\nAAEC\n\
         -----END LICENSE SIGNATURE-----\n"
    )
}

fn form(text: &str) -> String {
    let encoded: String = text.bytes().map(|byte| format!("%{byte:02X}")).collect();
    format!("license={encoded}")
}

pub(crate) async fn check_support_endpoints(server: &Server) {
    let admin = server.admin().await;
    assert_eq!(admin.get("/system/getSupportInfo").await.value(), json!({}));
    assert_eq!(admin.get("/system/isSupportValid").await.value(), true);
    assert_eq!(
        admin
            .post("/system/setSupport", &form(&subscription_file("token-num=0\nexpire=never")))
            .await
            .value(),
        true
    );
    let info = admin.get("/system/getSupportInfo").await.value();
    assert_eq!((&info["licensee"], &info["token-num"]), (&json!("c"), &json!("0")));
    for serial in ["H1", "H2", "H3"] {
        admin.enroll(serial, "").await;
    }
    let over_limit = admin.get("/system/isSupportValid").await;
    assert_eq!(over_limit.value(), false);
    assert!(over_limit.json()["detail"]["reason"].as_str().unwrap().contains("3 active tokens"));
    for text in ["", "nonsense", &subscription_file("expire=2020-01-01")] {
        assert_eq!(admin.post("/system/setSupport", &form(text)).await.error().0, -311, "{text}");
    }
    let xml = admin.post("/system/setSupport", "format=xml").await;
    assert!(xml.text().contains("<status>False</status>") && xml.text().contains("<code>-311</code>"));
}

pub(crate) async fn security_module(server: &Server) {
    let admin = server.admin().await;
    let state = json!({"activeSecurityModule": "default", "connected": true});
    let status = admin.post("/system/setupSecurityModule", "").await.value();
    assert_eq!(status, json!({ "setupSecurityModule": state }));
    let unlocked = admin.post("/system/setupSecurityModule", "hsm_id=default&password=x").await.value();
    assert_eq!(unlocked["setupSecurityModule"]["result"], true);
    assert_eq!(admin.post("/system/setupSecurityModule", "hsm_id=other").await.error().0, -311);
}
