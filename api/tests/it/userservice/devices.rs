//! Tokens that are set up in several steps.

use std::num::NonZeroU32;

use data_encoding::HEXLOWER_PERMISSIVE as HEX;
use ring::{hmac, pbkdf2};
use serde_json::{Value, json};

use super::app::QrPhone;
use super::authenticator::Authenticator;
use super::browser::Browser;

const PHONE: QrPhone = QrPhone([1; 32]);

async fn fetch_progress(browser: &Browser<'_>) -> Value {
    browser.get("usertokenlist", "").await.value()[0]["Enrollment"].clone()
}

/// Simulates a phone that scans a challenge and responds online. Returns the displayed text.
async fn scan(browser: &Browser<'_>, transaction: &Value, code: &Value) -> String {
    let (display_text, signature, _) = PHONE.read(code.as_str().unwrap(), 8);
    let form = format!("transactionid={}&pass={signature}", transaction.as_str().unwrap());
    assert_eq!(browser.node().post("/validate/check_t", &form).await.value()["value"], true);
    display_text
}

pub(super) async fn paired_phone_signs_in_by_polling(browser: &Browser<'_>) {
    browser.policy("authentication", "qrtoken_pairing_callback_url=https://a.example/, qrtoken_challenge_callback_url=https://a.example/, support_offline=qr").await;
    browser.allow("enrollQR").await;
    browser.sign_in().await;
    let (_, enrolled) = browser.post("enroll", json!({ "type": "qr" })).await.value_and_detail();
    let token = || json!({ "serial": enrolled["serial"] });
    assert_eq!(
        fetch_progress(browser).await,
        json!({ "status": "not completed", "detail": "pairing_url_sent" })
    );
    assert_eq!(browser.get("context", "").await.value_and_detail().1["tokenArray"], json!([]));
    let response = PHONE.pair(enrolled["lse_qr_url"]["value"].as_str().unwrap());
    browser.node().post("/validate/pair", &format!("pairing_response={response}")).await.value();
    assert_eq!(fetch_progress(browser).await["detail"], "pairing_response_received");
    assert_eq!(browser.post("activate_init", token()).await.error().0, 410);
    browser.allow("activate_QRToken, verify").await;
    let (value, challenge) = browser.post("activate_init", token()).await.value_and_detail();
    assert_eq!(
        json!([value, fetch_progress(browser).await["detail"]]),
        json!([true, "pairing_challenge_sent"])
    );
    let id = &challenge["transactionid"];
    let status = async || {
        browser
            .post("activate_check_status", json!({ "transactionid": id, "use_offline": true }))
            .await
            .value_and_detail()
            .1["transactions"][id.as_str().unwrap()]
        .clone()
    };
    assert_eq!(status().await["status"], "open");
    scan(browser, id, &challenge["message"]).await;
    let final_status = status().await;
    assert_eq!(
        json!([
            final_status["status"],
            final_status["valid_tan"],
            final_status["token"]["offline_info"]["user_token_id"]
        ]),
        json!(["closed", true, 7])
    );
    assert_eq!(fetch_progress(browser).await, json!({ "status": "completed" }));
    for (call, lines) in [("verify", 3), ("login", 2)] {
        if call == "login" {
            browser.allow("verify, mfa_login").await;
            browser.sign_in().await;
        }
        let mut body = token();
        body["data"] = "a text that the phone must not show".into();
        let (_, challenge) = browser.post(call, body).await.value_and_detail();
        assert_eq!(challenge["replyMode"], json!(["offline", "online"]));
        assert!(
            challenge["img_src"].as_str().unwrap().starts_with("data:image/png")
                && !challenge["message"].as_str().unwrap().contains("://")
        );
        let poll = format!("transactionid={}", challenge["transactionId"].as_str().unwrap());
        assert_eq!(browser.get(call, &poll).await.value(), false);
        let display_text = scan(browser, &challenge["transactionId"], &challenge["transactionData"]).await;
        assert!(display_text.lines().count() == lines && display_text.ends_with("alice"), "{display_text}");
        let (value, state) = browser.get(call, &poll).await.value_and_detail();
        assert_eq!(json!([value, state["status"], state["valid_tan"]]), json!([true, "closed", true]));
        assert_eq!(browser.get("context", "").await.value(), true);
    }
    only_the_owning_session_can_poll_a_challenge(browser).await;
}

async fn only_the_owning_session_can_poll_a_challenge(browser: &Browser<'_>) {
    let next_step = async || browser.post("login", json!({})).await.value_and_detail();
    browser.sign_in().await;
    next_step().await;
    let other_session = browser.session();
    browser.sign_in().await;
    let (_, challenge) = next_step().await;
    assert_eq!(next_step().await.1["status"], "open");
    scan(browser, &challenge["transactionId"], &challenge["transactionData"]).await;
    let own_cookie = browser.cookie.replace(("user_selfservice", other_session));
    assert_eq!(next_step().await.0, false);
    browser.get("context", "").await.assert_signed_out();
    browser.cookie.replace(own_cookie);
    assert_eq!(next_step().await.0, true);
    assert_eq!(browser.get("context", "").await.value(), true);
}

pub(super) async fn passkey_options_follow_the_current_policy(browser: &Browser<'_>) {
    browser.policy("enrollment", "fido2_rp_id=example.org").await;
    browser.allow("enrollFIDO2").await;
    browser.sign_in().await;
    let (_, enrolled) = browser.post("enroll", json!({ "type": "fido2" })).await.value_and_detail();
    assert!(enrolled["registerrequest"]["user"]["displayName"].as_str().unwrap().starts_with("Alice"));
    for (label, name) in [("", "alice"), ("<u>", "alice"), ("<u>@<r>", "alice@myrealm")] {
        browser.policy("enrollment", &format!("fido2_rp_id=example.net, tokenlabel={label}")).await;
        let reply =
            browser.post("fido2_activate_begin", json!({ "serial": enrolled["serial"] })).await.json();
        let options = &reply["detail"]["registerrequest"];
        assert_eq!(
            json!([options["rp"]["id"], options["user"]["displayName"]]),
            json!(["example.net", name])
        );
    }
}

pub(super) async fn passkey_is_registered_and_used(browser: &Browser<'_>) {
    browser.policy("enrollment", "fido2_rp_id=example.org").await;
    browser.allow("enrollFIDO2, setOTPPIN, verify, mfa_login, mfa_passOnNoToken").await;
    browser.sign_in().await;
    let (_, enrolled) =
        browser.post("enroll", json!({ "type": "fido2", "pin": "1234" })).await.value_and_detail();
    let (serial, mut key) = (&enrolled["serial"], Authenticator::new(1));
    assert_eq!(fetch_progress(browser).await, json!({ "status": "unpaired" }));
    assert!(browser.sign_in().await.is_accepted(), "the passkey is not active yet");
    let token_list = browser.get("usertokenlist", "").await;
    assert_eq!(token_list.value()[0]["LinOtp.TokenInfo"]["rp_id"], "example.org");
    assert!(!token_list.text().contains(enrolled["registerrequest"]["challenge"].as_str().unwrap()));
    let (_, again) = browser
        .post("fido2_activate_begin", json!({ "serial": serial, "type": "fido2" }))
        .await
        .value_and_detail();
    for (options, is_newest) in [(&enrolled, false), (&again, true)] {
        let answer: Value = serde_json::from_str(&key.create(&options["registerrequest"])).unwrap();
        let finished = browser
            .post("fido2_activate_finish", json!({ "serial": serial, "attestationResponse": answer }))
            .await;
        assert_eq!(finished.json()["result"]["status"], is_newest);
    }
    assert_eq!(browser.post("fido2_activate_begin", json!({ "serial": serial })).await.error().0, 905);
    let (_, challenge) = browser.post("verify", json!({ "serial": serial })).await.value_and_detail();
    let otp = format!("1234{}", key.get(&challenge["signrequest"]));
    assert!(
        browser
            .post(
                "verify",
                json!({ "serial": serial, "transactionid": challenge["transactionId"], "otp": otp })
            )
            .await
            .is_accepted()
    );
    assert_eq!(browser.sign_in().await.value(), false);
    let (_, challenge) = browser.post("login", json!({})).await.value_and_detail();
    assert!(browser.post("login", json!({ "otp": key.get(&challenge["signrequest"]) })).await.is_accepted());
}

pub(super) async fn an_ocra_app_is_rolled_out(browser: &Browser<'_>) {
    const SUITE: &str = "OCRA-1:HOTP-SHA256-8:QA64";
    browser.allow("enrollOCRA2").await;
    browser.sign_in().await;
    let (_, enrolled) = browser
        .post("enroll", json!({ "type": "ocra2", "genkey": 1, "sharedsecret": 1, "ocrasuite": SUITE }))
        .await
        .value_and_detail();
    assert_eq!(fetch_progress(browser).await, json!({ "status": "not completed", "rollout": "1" }));
    // The activation code is the base32 encoding of "foobar" (RFC 4648 section 10), followed by a checksum, which is
    // the XOR of the bytes of "foobar".
    let activate = || {
        browser.post("activateocratoken", json!({ "type": "ocra2", "serial": enrolled["serial"], "genkey": 1, "activationcode": "mzxw6ytboi17" }))
    };
    assert_eq!(activate().await.error().0, 410);
    browser.allow("enrollOCRA2, activateQR2").await;
    let value = activate().await.value();
    let token = &value["ocratoken"];
    assert_eq!(
        json!([value["activate"], token["label"], token["serial"]]),
        json!([true, "alice@myrealm", enrolled["serial"]])
    );
    let url_param = |name: &str| {
        token["url"]
            .as_str()
            .unwrap()
            .split(['?', '&'])
            .find_map(|pair| pair.strip_prefix(name))
            .unwrap()
            .as_bytes()
    };
    let (nonce, mut key) = (HEX.decode(url_param("no=")).unwrap(), [0; 32]);
    let secret = [
        &HEX.decode(enrolled["sharedsecret"].as_str().unwrap().as_bytes()).unwrap(),
        &b"foobar"[..],
        &nonce[..56],
    ]
    .concat();
    pbkdf2::derive(
        pbkdf2::PBKDF2_HMAC_SHA256,
        NonZeroU32::new(10_000).unwrap(),
        &nonce[56..],
        &secret,
        &mut key,
    );
    // RFC 6287 section 5.
    let mut input = [SUITE.as_bytes(), &[0], url_param("ch=")].concat();
    input.resize(SUITE.len() + 1 + 128, 0);
    let mac = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &key), &input);
    let number =
        u32::from_be_bytes(*mac.as_ref()[usize::from(mac.as_ref()[31] & 15)..].first_chunk().unwrap())
            & 0x7fff_ffff;
    for (number, reply) in [
        (number ^ 1, json!({ "value": false, "failcount": 1 })),
        (number, json!({ "value": true, "failcount": 0 })),
    ] {
        let body = json!({ "type": "ocra2", "state": token["transaction"], "pass": format!("{:08}", number % 100_000_000) });
        assert_eq!(browser.post("finishocra2token", body).await.value(), reply);
    }
    assert_eq!(fetch_progress(browser).await, json!({ "status": "completed" }));
}
