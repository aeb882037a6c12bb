//! Tests for `/admin/setValidity`.

use serde_json::json;

use crate::server::{OTPS, Server};

pub(crate) async fn set_validity(server: &Server) {
    let admin = server.admin().await;
    for serial in ["H1", "H2"] {
        admin.enroll(serial, "").await;
    }
    // Computed with `date -u -d '2020-12-31 23:59' +%s`.
    let past = 1_609_459_140;
    let form = format!("tokens[]=H1&tokens[]=NOPE&countAuthSuccessMax=1&validityperiodend={past}");
    assert_eq!(admin.post("/admin/setValidity", &form).await.value(), json!(["H1", "NOPE"]));
    let info = async || {
        let response = admin.get("/admin/show?serial=H1&tokeninfo_format=json").await.value();
        response["data"][0]["LinOtp.TokenInfo"].clone()
    };
    assert_eq!(info().await["validity_period_end"], "2020-12-31T23:59:00");
    assert_eq!(info().await["count_auth_success_max"], 1);
    let login = |otp: &str| format!("serial=H1&pass={otp}");
    assert_eq!(server.post("/validate/check_s", &login(OTPS[0])).await.value(), false);
    // A value that is not a list is treated as a single serial.
    let unlimited = "tokens=H1&validityPeriodEnd=unlimited&countAuthSuccessMax=unlimited";
    assert_eq!(admin.post("/admin/setValidity", unlimited).await.value(), json!(["H1"]));
    assert!(info().await.get("validity_period_end").is_none());
    assert_eq!(server.post("/validate/check_s", &login(OTPS[1])).await.value(), true);
    for (form, code) in [("countAuthMax=1", 905), ("tokens=H1&countAuthMax=many", -311)] {
        let (found, _, id) = admin.post("/admin/setValidity", form).await.error();
        assert_eq!((found, id), (code, 0), "{form}");
    }
}
