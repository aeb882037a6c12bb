//! `/userservice/enroll`.

use serde_json::json;

use super::browser::Browser;
use crate::server::{OTPS, SEED};

pub(super) async fn reply_depends_on_the_token_type(browser: &Browser<'_>) {
    browser.admin.enroll("BOBS", "user=bob").await;
    browser.sign_in().await;
    let enroll = |body| browser.post("enroll", body);
    assert_eq!(
        (enroll(json!({ "type": "totp" })).await.error().0, enroll(json!({})).await.error().0),
        (410, 905)
    );
    let types =
        "enrollHMAC, enrollTOTP, enrollMOTP, enrollPW, enrollSMS, enrollEMAIL, enrollYUBICO, enrollFORWARD";
    browser.allow(&format!("{types}, totp_otplen=8, totp_hashlib=2, totp_timestep=60, hmac_otplen=8, hmac_hashlib=3, edit_sms=0, edit_email=0")).await;
    for (body, parts) in [
        (
            json!({ "type": "totp", "otplen": 6, "hashlib": "sha1" }),
            &["otpauth://totp/", "digits=8", "SHA256", "period=60"][..],
        ),
        (json!({ "type": "hmac" }), &["otpauth://hotp/", "digits=8", "SHA512"]),
        (json!({ "type": "hmac", "hashlib": "sha256" }), &["SHA256"]),
    ] {
        let (_, detail) = enroll(body).await.value_and_detail();
        let text = |name: &str, part: &str| detail[name][part].as_str().unwrap();
        assert!(
            parts.iter().all(|part| text("googleurl", "value").contains(part)),
            "{}",
            text("googleurl", "value")
        );
        assert!(
            text("otpkey", "value").starts_with("seed://")
                && text("otpkey", "img").starts_with("<img")
                && text("googleurl", "img").starts_with("<img")
        );
    }
    assert_eq!(enroll(json!({ "type": "totp", "qr": "png" })).await.headers["content-type"], "image/png");
    for (body, is_bare) in [
        (json!({ "type": "motp", "otpkey": "0123456789abcdef", "otppin": "1111" }), false),
        (json!({ "type": "pw", "otpkey": "secret", "serial": "WORD", "user": "bob", "enable": false }), true),
        (json!({ "type": "sms", "phone": "+49-1" }), true),
        (json!({ "type": "email", "email_address": "alice@example.com" }), true),
        (json!({ "type": "yubico", "yubico.tokenid": "vvincredible", "otplen": 44 }), true),
        (json!({ "type": "forward", "forward.serial": "WORD" }), true),
    ] {
        let (_, detail) = enroll(body).await.value_and_detail();
        assert!(!is_bare || detail.as_object().unwrap().len() == 1, "{detail}");
        let token = browser.token(detail["serial"].as_str().unwrap()).await;
        assert_eq!(json!([token["User.username"], token["LinOtp.Isactive"]]), json!(["alice", true]));
    }
    for refused in [
        json!({ "type": "sms", "phone": "+49-9" }),
        json!({ "type": "email", "email_address": "eve@example.com" }),
        json!({ "type": "hmac", "serial": "BOBS" }),
        json!({ "type": "forward", "forward.serial": "BOBS" }),
    ] {
        enroll(refused).await.error();
    }
}

pub(super) async fn pin_and_limit_errors_have_linotp_codes(browser: &Browser<'_>) {
    browser.sign_in().await;
    let enroll = |pin: &str| browser.post("enroll", json!({ "type": "hmac", "otpkey": SEED, "pin": pin }));
    browser.allow("enrollHMAC").await;
    assert_eq!(enroll("1234").await.error().0, 410);
    browser.allow("enrollHMAC, setOTPPIN, otp_pin_minlength=4").await;
    assert_eq!(browser.post("enroll", json!({ "type": "hmac" })).await.error().0, 410);
    assert!(enroll("123").await.error().1.starts_with("Error: "));
    browser.policy("enrollment", "maxtoken=1, otp_pin_random=8").await;
    let concurrent = futures::future::join_all([(); 3].map(|()| enroll("1234"))).await;
    assert_eq!(concurrent.iter().filter(|answer| answer.json()["result"]["status"] == true).count(), 1);
    assert!(browser.can_log_in(&format!("1234{}", OTPS[0])).await);
    for (limit, code) in [("maxtoken=1", 411), ("maxtokenHMAC=1", 412), ("tokencount=1", 413)] {
        browser.policy("enrollment", limit).await;
        assert_eq!(enroll("1234").await.error().0, code);
    }
}
