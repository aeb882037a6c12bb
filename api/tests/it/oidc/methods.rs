//! Signs in with each kind of second factor, and compares `amr` with RFC 8176.

use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpListener;

use super::browser::{ANSWER_FIELD, Browser, Form, attribute, encode, parse};
use super::site::{PASSWORD, Site, hotp, run_cases};
use crate::cases::cases;
use crate::json_server::{JsonServer, OK};
use crate::server::{SEED, Server, TEST_TIMEOUT, TestResponse};
use crate::userservice::app::{PUBLIC_KEY, sign_text};
use crate::userservice::authenticator::Authenticator;

cases! {
    every_method_signs_in: run_cases(&[Server::with_all_endpoints().await]);
    totp_steps_up_a_session,
    a_recovery_code_works_once,
    an_sms_code_works_only_in_its_session,
    an_email_code_works,
    a_push_approval_works_only_in_its_session,
    a_passkey_alone_must_verify_its_user,
    a_passkey_can_follow_the_password,
    a_forwarding_token_counts_as_its_target,
    an_upstream_server_can_check_the_code,
}

/// Returns the sorted `amr` of the sign-in to the wiki that `reply` completes.
async fn amr(site: &Site<'_>, reply: &TestResponse) -> String {
    let tokens = site.wiki.tokens(site.node(), &reply.code()).await;
    assert!(tokens.are_valid(site.node()).await);
    let mut methods: Vec<_> =
        tokens.claims["amr"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
    methods.sort_unstable();
    methods.join(" ")
}

/// Gives carol the token `C1`, and returns the enrollment's details.
async fn enroll(site: &Site<'_>, form: &str) -> Value {
    let reply = site.admin.post("/admin/init", &format!("serial=C1&user=carol&{form}")).await;
    assert_eq!(reply.value(), true);
    reply.json()["detail"].take()
}

/// Enters carol's password and asks for a challenge.
async fn challenge<'a>(site: &Site<'a>) -> (Browser<'a>, TestResponse) {
    let mut browser = site.browser();
    let form = browser.enter_password(&site.wiki.url(""), "carol", PASSWORD).await.form("value=\"ask\"");
    let page = browser.submit(&form, "").await;
    (browser, page)
}

/// Tries to answer the challenge of `form` in another sign-in, and at `/validate/check`.
async fn assert_cannot_be_stolen(site: &Site<'_>, form: &Form, otp: &str) {
    let (url, mut thief, id) = (site.wiki.url(""), site.browser(), &parse(&form.fields)["transaction"]);
    let page = thief.enter_password(&url, "carol", PASSWORD).await;
    for transaction in [id, ""] {
        let typed = format!("do=answer&serial=C1&transaction={transaction}&otp={otp}");
        thief.force_step(&url, &page, &typed).await.assert_no_code(&typed);
    }
    let reply =
        site.node().post("/validate/check", &format!("user=carol&transactionid={id}&pass={otp}")).await;
    assert_eq!(reply.value(), false);
}

async fn totp_steps_up_a_session(site: &Site<'_>) {
    let (shop, mut browser) = (site.add("shop", "").await, site.browser());
    site.add("wiki", "methods=totp").await;
    enroll(site, &format!("type=totp&otpkey={SEED}&pin=unused")).await;
    let recovery = site.admin.post("/admin/init", "type=tan&user=carol").await.json();
    browser
        .sign_in(&shop.url(""), "carol", PASSWORD, recovery["detail"]["codes"][0].as_str().unwrap())
        .await
        .code();
    let otp = hotp(site.node().node.store().now().seconds() / 30);
    assert_eq!(
        amr(site, &browser.sign_in(&site.wiki.url(""), "carol", PASSWORD, &otp).await).await,
        "mfa otp pwd"
    );
}

async fn a_recovery_code_works_once(site: &Site<'_>) {
    let (url, detail) = (site.wiki.url(""), enroll(site, "type=tan").await);
    // The session must also outlive the last code.
    for (number, code) in detail["codes"].as_array().unwrap().iter().filter_map(Value::as_str).enumerate() {
        assert_eq!(
            amr(site, &site.browser().sign_in(&url, "carol", PASSWORD, code).await).await,
            "mfa otp pwd"
        );
        if number == 0 {
            site.browser().sign_in(&url, "carol", PASSWORD, code).await.assert_no_code("a used code");
        }
    }
}

async fn an_sms_code_works_only_in_its_session(site: &Site<'_>) {
    let gateway = JsonServer::start(|_| (OK, json!({}))).await;
    let config = json!({ "URL": format!("{}/send", gateway.url) });
    site.configure(
        "/system/setProvider",
        &format!("type=sms&name=sms&class=HttpSMSProvider&timeout=60&config={config}"),
    )
    .await;
    site.policy("authentication", "smstext=<otp>").await;
    enroll(site, "type=sms&pin=1234&phone=12345").await;
    site.sql("UPDATE users SET teams = 'staff' WHERE login = 'carol'").await;
    for (name, rules) in [("shop", "methods=totp"), ("vault", "groups=admins")] {
        let (url, mut browser) = (site.add(name, rules).await.url(""), site.browser());
        let page = browser.enter_password(&site.wiki.url(""), "carol", PASSWORD).await;
        browser.force_step(&url, &page, "do=ask&serial=C1").await;
        assert!(gateway.requests("/send").is_empty(), "{rules}");
    }
    let (mut browser, page) = challenge(site).await;
    let (form, otp) = (page.form(ANSWER_FIELD), gateway.requests("/send")[0].param("sms"));
    assert_cannot_be_stolen(site, &form, &otp).await;
    assert_eq!(amr(site, &browser.submit(&form, &format!("otp={otp}")).await).await, "mfa pwd sms");
}

/// Accepts one message by SMTP, and returns the text after `Code:`.
async fn receive_code(listener: TcpListener) -> String {
    let (reader, mut writer) = listener.accept().await.unwrap().0.into_split();
    let (mut lines, mut reply) = (BufReader::new(reader).lines(), "220 ready\r\n");
    let mut code = None;
    loop {
        writer.write_all(reply.as_bytes()).await.unwrap();
        let line = lines.next_line().await.unwrap().unwrap();
        code = code.or_else(|| line.strip_prefix("Code:").map(str::to_owned));
        reply = match line.as_str() {
            "." => break,
            "DATA" => "354 continue\r\n",
            _ if reply.starts_with('2') => "250 ok\r\n",
            _ => "",
        };
    }
    writer.write_all(b"250 ok\r\n221 bye\r\n").await.unwrap();
    code.unwrap()
}

async fn an_email_code_works(site: &Site<'_>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let config = json!({ "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": listener.local_addr().unwrap().port() });
    enroll(site, "type=email&email_address=carol@example.com").await;
    site.configure(
        "/system/setProvider",
        &format!("type=email&name=mail&class=SMTPEmailProvider&timeout=60&config={config}"),
    )
    .await;
    site.policy("authentication", "emailtext=Code:<otp>").await;
    let mailbox = tokio::spawn(tokio::time::timeout(TEST_TIMEOUT, receive_code(listener)));
    let (mut browser, page) = challenge(site).await;
    let (form, otp) = (page.form(ANSWER_FIELD), mailbox.await.unwrap().unwrap());
    assert_eq!(amr(site, &browser.submit(&form, &format!("otp={otp}")).await).await, "mfa otp pwd");
}

/// Polls and approves as the privacyIDEA Authenticator does.
async fn approve_push(node: &Server) {
    let time = node.node.store().now().format("%Y-%m-%dT%H:%M:%SZ");
    let signature = encode(&sign_text(&format!("C1|{time}")));
    let prompts =
        node.get(&format!("/ttype/push?serial=C1&timestamp={time}&signature={signature}")).await.value();
    let nonce = prompts[0]["nonce"].as_str().unwrap();
    let form = format!("serial=C1&nonce={nonce}&signature={}", sign_text(&format!("{nonce}|C1")));
    assert_eq!(node.post("/ttype/push", &form).await.value(), true);
}

async fn a_push_approval_works_only_in_its_session(site: &Site<'_>) {
    let action =
        "pushtoken_pairing_callback_url=https://portal.example.org/ttype/push, push_confirmation=plain";
    site.policy("authentication", action).await;
    site.policy("enrollment", "push_app=privacyidea").await;
    let (node, detail) = (site.node(), enroll(site, "type=push&pin=1234").await.to_string());
    let credential =
        detail.split(['?', '&', '"']).find(|pair| pair.starts_with("enrollment_credential=")).unwrap();
    node.post("/ttype/push", &format!("serial=C1&fbtoken=x&{credential}&pubkey={}", encode(PUBLIC_KEY)))
        .await
        .value();
    node.post("/validate/check", "serial=C1&pass=1234").await;
    approve_push(node).await;

    let (mut browser, page) = challenge(site).await;
    let (form, status) = (page.form(ANSWER_FIELD), attribute(&page.text(), "data-wait").unwrap());
    browser.submit(&form, "").await.assert_no_code("not yet approved");
    let waiting = browser.open(&status).await;
    approve_push(node).await;
    assert_ne!(browser.open(&status).await.summary(), waiting.summary());
    assert_cannot_be_stolen(site, &form, "").await;
    let mut copy = browser.clone();
    let reply = browser.submit(&form, "").await;
    copy.submit(&form, "").await.assert_no_code("a used approval");
    assert_eq!(amr(site, &reply).await, "mca mfa pwd");
}

async fn register_passkey(site: &Site<'_>) -> Authenticator {
    site.policy("enrollment", "fido2_rp_id=example.org").await;
    let mut passkey = Authenticator::new(1);
    // Like a synced passkey, it has no counter that would reveal a replay.
    passkey.counter = 0;
    let attestation = passkey.create(&enroll(site, "type=fido2").await["registerrequest"]);
    enroll(site, &format!("type=fido2&attestationResponse={}", encode(&attestation))).await;
    passkey
}

fn sign(passkey: &mut Authenticator, page: &TestResponse) -> (Form, String) {
    let form = page.form("data-sign");
    let options = serde_json::from_str(&attribute(&page.text(), "data-sign").unwrap()).unwrap();
    (form, format!("otp={}", encode(&passkey.get(&options))))
}

async fn a_passkey_alone_must_verify_its_user(site: &Site<'_>) {
    let (mut passkey, url) = (register_passkey(site).await, site.wiki.url(""));
    let (form, typed) = sign(&mut passkey, &site.browser().open(&url).await);
    let first = site.browser().submit(&form, &typed).await;
    first.assert_no_code("an administrator registered the passkey");
    assert!(first.text().contains("The first time, enter your username and password"));
    let (mut browser, page) = challenge(site).await;
    let (form, typed) = sign(&mut passkey, &page);
    assert_eq!(amr(site, &browser.submit(&form, &typed).await).await, "mfa pwd user");

    let (form, typed) = sign(&mut passkey, &site.browser().open(&url).await);
    assert_eq!(amr(site, &site.browser().submit(&form, &typed).await).await, "mfa user");
    site.browser().submit(&form, &typed).await.assert_no_code("a replay");

    let (portal, typed) = sign(&mut passkey, &site.browser().open("/selfservice/login").await);
    site.browser()
        .submit(&Form { action: form.action, ..portal }, &typed)
        .await
        .assert_no_code("the portal's");
    for (verifies_user, origin) in [(true, "https://evil.example"), (false, "https://portal.example.org")] {
        (passkey.verifies_user, passkey.origin) = (verifies_user, origin.to_owned());
        let (form, typed) = sign(&mut passkey, &site.browser().open(&url).await);
        site.browser().submit(&form, &typed).await.assert_no_code(origin);
    }
    passkey.verifies_user = true;
    site.sql("UPDATE users SET teams = 'staff' WHERE login = 'carol'").await;
    for rules in ["groups=admins", "groups=staff&methods=totp"] {
        let (form, typed) = sign(&mut passkey, &site.browser().open(&url).await);
        site.add("wiki", rules).await;
        site.browser().submit(&form, &typed).await.assert_no_code(rules);
    }
}

async fn a_passkey_can_follow_the_password(site: &Site<'_>) {
    let mut passkey = register_passkey(site).await;
    passkey.verifies_user = false;
    let (mut browser, page) = challenge(site).await;
    let (form, typed) = sign(&mut passkey, &page);
    assert_eq!(amr(site, &browser.submit(&form, &typed).await).await, "mfa pwd user");
}

async fn a_forwarding_token_counts_as_its_target(site: &Site<'_>) {
    enroll(site, "type=forward&forward.serial=bob").await;
    assert_eq!(amr(site, &site.attempt(&site.wiki.url(""), "carol").await).await, "mfa otp pwd");
    let (mut browser, tokens) = site.sign_in("carol").await;
    browser.open(&site.add("shop", "methods=totp").await.url("")).await.assert_no_code("another method");
    site.configure("/admin/disable", "serial=bob").await;
    assert!(!tokens.are_valid(site.node()).await);
}

async fn an_upstream_server_can_check_the_code(site: &Site<'_>) {
    // The old server has `passthru`, so it also accepts the password.
    let upstream = JsonServer::start(|request| {
        let is_accepted = ["123456", PASSWORD].contains(&request.param("pass").as_str());
        (OK, json!({ "result": { "status": true, "value": is_accepted } }))
    })
    .await;
    site.policy(
        "authentication",
        &format!("forward_server={}/validate/check, forward_timeout=15", upstream.url),
    )
    .await;
    let (url, vault) = (site.wiki.url(""), site.add("vault", "groups=admins").await);
    site.browser().sign_in(&vault.url(""), "bob", PASSWORD, "123456").await.assert_no_code("not a member");
    assert!(upstream.requests("/check").is_empty());

    let mut browser = site.browser();
    // Tessera cannot know what the other server has checked.
    assert_eq!(amr(site, &browser.sign_in(&url, "carol", PASSWORD, "123456").await).await, "pwd");
    for otp in ["", "654321", PASSWORD] {
        site.browser().sign_in(&url, "carol", PASSWORD, otp).await.assert_no_code(otp);
    }
    site.configure("/system/delPolicy", "name=authentication").await;
    browser.open(&url).await.assert_no_code("the server is no longer trusted");
}
