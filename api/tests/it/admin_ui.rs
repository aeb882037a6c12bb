//! Admin UI tests that need no browser: access control, forms and secret handling.

use http::header::COOKIE;
use http::{Request, StatusCode};
use tessera_core::record::Key;

use crate::server::{ADMIN, Admin, PASSWORD, SEED, Server, TestResponse, form_request};
use crate::test_cluster::records;

/// Submits a form like a browser, with the CSRF token in a field rather than a header.
async fn form(server: &Server, admin: &Admin<'_>, path: &str, fields: &str) -> TestResponse {
    let request = form_request(path).header("sec-fetch-site", "same-origin").header(COOKIE, admin.cookie());
    let body = format!("csrf_token={}&{fields}", admin.csrf);
    server.send(request.body(body.into()).unwrap()).await
}

/// Returns the redirect URL, without the signature of its flash message.
fn redirect_target(answer: &TestResponse) -> &str {
    assert_eq!(answer.status, StatusCode::SEE_OTHER, "{}", answer.text());
    answer.headers["location"].to_str().unwrap().split("&sig=").next().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn anonymous_users_are_redirected_to_sign_in_and_back() {
    let server = Server::start().await;
    assert_eq!(server.get("/").await.headers["location"], "/manage/");
    let response = server.get("/manage/tokens?q=a%20b").await;
    assert_eq!(redirect_target(&response), "/manage/login?next=%2Fmanage%2Ftokens%3Fq%3Da%2520b");
    let password = PASSWORD.replace(' ', "+");
    for (next, expected) in [("/manage/tokens", "/manage/tokens"), ("https://evil.example/", "/manage/")] {
        let fields = format!("username={ADMIN}&password={password}&next={next}");
        let signed_in = server.post("/manage/login", &fields).await;
        assert_eq!(redirect_target(&signed_in), expected);
        assert!(signed_in.cookie("access_token_cookie").is_some());
    }
    let failed_login = server.post("/manage/login", &format!("username={ADMIN}&password=wrong")).await;
    assert_eq!(failed_login.status, StatusCode::UNAUTHORIZED);
    assert!(
        failed_login.cookie("access_token_cookie").is_none()
            && failed_login.text().contains("Incorrect username or password")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn forms_need_a_csrf_token_and_the_same_origin() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("A1", "").await;
    let bare = |site: &str, fields: String| {
        let request =
            form_request("/manage/tokens/A1").header("sec-fetch-site", site).header(COOKIE, admin.cookie());
        server.send(request.body(fields.into()).unwrap())
    };
    let without = bare("same-origin", "action=remove".to_owned()).await;
    assert!(redirect_target(&without).starts_with("/manage/login"));
    let elsewhere = bare("cross-site", format!("action=remove&csrf_token={}", admin.csrf)).await;
    assert_eq!(elsewhere.status, StatusCode::FORBIDDEN);
    assert_eq!(admin.get("/manage/tokens/A1").await.status, StatusCode::OK, "the token is still there");
    let removed = form(&server, &admin, "/manage/tokens/A1", "action=remove").await;
    assert_eq!(redirect_target(&removed), "/manage/tokens?did=remove&about=A1");
    assert_eq!(admin.get("/manage/tokens/A1").await.status, StatusCode::NOT_FOUND);
}

/// A browser sends the session cookies when it follows a link from another site.
#[tokio::test(flavor = "multi_thread")]
async fn a_link_changes_nothing() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A1", "user=alice").await;
    let stored = async || {
        let mut found = records(&server).await;
        found.retain(|key, _| {
            matches!(
                key,
                Key::Setting(_)
                    | Key::Policy(_)
                    | Key::Token(_)
                    | Key::ApiKey(_)
                    | Key::RadiusClient(_)
                    | Key::Application(_)
            )
        });
        found
    };
    let before = stored().await;
    for link in [
        "/manage/self-service?action=save&enabled=1&url=https://evil.example",
        "/manage/keys?action=create&ask=create&name=planted&scope=admin",
        "/manage/applications?ask=create&action=save&name=planted&type=pam",
        "/manage/applications?ask=client&action=save&name=planted&address=192.0.2.1",
        "/manage/tokens/A1?action=remove",
    ] {
        let request =
            Request::get(link).header("sec-fetch-site", "cross-site").header(COOKIE, admin.cookie());
        let page = server.send(request.body(String::new().into()).unwrap()).await;
        assert_eq!(page.status, StatusCode::OK, "{link}");
        assert!(stored().await == before, "{link} changed a record");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn signing_out_ends_the_session() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let left = form(&server, &admin, "/manage/logout", "").await;
    assert_eq!(
        (redirect_target(&left), left.cookie("access_token_cookie").as_deref()),
        ("/manage/login", Some(""))
    );
    assert!(redirect_target(&admin.get("/manage/tokens").await).starts_with("/manage/login"));
}

#[tokio::test(flavor = "multi_thread")]
async fn pages_have_a_strict_csp_and_are_not_cached() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let page = admin.get("/manage/tokens").await;
    let policy = page.headers["content-security-policy"].to_str().unwrap();
    for rule in ["default-src 'none'", "script-src 'self'", "form-action 'self'", "frame-ancestors 'none'"] {
        assert!(policy.contains(rule), "{policy}");
    }
    assert_eq!(page.headers["cache-control"], "no-store");
    assert_eq!(page.headers["x-frame-options"], "DENY");
    let text = page.text();
    let style = text.split('"').find(|part| part.starts_with("/static/tessera.css?v=")).unwrap();
    let cached = server.get(style).await;
    assert!(cached.headers["cache-control"].to_str().unwrap().contains("immutable"));
    assert_eq!(server.get("/static/tessera.css?v=other").await.headers["cache-control"], "no-store");
}

#[tokio::test(flavor = "multi_thread")]
async fn user_input_is_escaped() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let xss_payload = "%3Cscript%3Ealert(1)%3C%2Fscript%3E%22%27%26";
    for serial in ["A1", "A2"] {
        admin.enroll(serial, &format!("description={xss_payload}")).await;
    }
    for page in [
        "/manage/tokens/A1".to_owned(),
        format!("/manage/tokens?q={xss_payload}"),
        format!("/manage/tokens/{xss_payload}"),
    ] {
        let text = admin.get(&page).await.text();
        assert!(!text.contains("<script>alert") && text.contains("&lt;script&gt;alert(1)"), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn new_token_shows_its_seed_once_and_activates_on_first_code() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    let create = async |fields: &str| {
        let fields = format!("action=create&type=hmac&user=alice&realm=myrealm&{fields}");
        form(&server, &admin, "/manage/tokens/new", &fields).await.text()
    };
    let first = async |serial: &str, code: &str| {
        let fields = format!("action=confirm&serial={serial}&otp={code}&back=/manage/users/myrealm/alice");
        form(&server, &admin, "/manage/tokens/new", &fields).await
    };
    let scan = create("serial=NEW0").await;
    let seed = scan.split("secret=").nth(1).and_then(|rest| rest.get(..32)).unwrap();
    assert!(scan.contains("data:image/svg+xml") && scan.contains(&format!("{} ", &seed[..4])), "{scan}");
    let error_page = first("NEW0", "000000").await.text();
    assert!(error_page.contains("Incorrect code") && !error_page.contains(seed), "{error_page}");
    admin.post("/admin/remove", "serial=NEW0").await;
    // A device that already has its seed needs no QR code. This seed is from RFC 4226.
    let supplied_seed_page = create(&format!("serial=NEW1&otpkey={SEED}")).await;
    assert!(
        supplied_seed_page.contains("code")
            && !supplied_seed_page.contains("GEZD")
            && !supplied_seed_page.contains(SEED),
        "{supplied_seed_page}"
    );
    assert!(admin.get("/manage/users/myrealm/alice").await.text().contains("has not been confirmed"));
    assert_eq!(
        redirect_target(&first("NEW1", "755224").await),
        "/manage/users/myrealm/alice?did=create&about=NEW1"
    );
    let user_page = admin.get("/manage/users/myrealm/alice").await.text();
    assert!(user_page.contains("Alice can log in") && !user_page.contains("GEZD"), "{user_page}");
}

#[tokio::test(flavor = "multi_thread")]
async fn search_by_an_ambiguous_code_says_so() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    for serial in ["A1", "A2"] {
        admin.enroll(serial, "").await;
    }
    assert!(admin.get("/manage/tokens?q=755224").await.text().contains("several tokens match this OTP"));
    assert!(!admin.get("/manage/tokens?q=000000").await.text().contains("search by code failed"));
}

#[tokio::test(flavor = "multi_thread")]
async fn locked_out_user_can_be_found_and_unlocked() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A1", "user=alice&pin=1234").await;
    for _ in 0..10 {
        server.post("/validate/check", "user=alice&pass=1234000000").await;
    }
    assert_eq!(redirect_target(&admin.get("/manage/tokens?q=alice").await), "/manage/users/myrealm/alice");
    let user_page = admin.get("/manage/users/myrealm/alice").await.text();
    assert!(
        user_page.contains("Alice cannot log in") && user_page.contains("locked after too many wrong codes"),
        "{user_page}"
    );
    let unlocked = form(&server, &admin, "/manage/users/myrealm/alice", "action=unlock").await;
    assert_eq!(redirect_target(&unlocked), "/manage/users/myrealm/alice?did=unlock&about=alice");
    // The OTP is a test vector from RFC 4226, appendix D.
    assert_eq!(server.post("/validate/check", "user=alice&pass=1234755224").await.value(), true);
    let audit_log = admin.get("/audit/search?action=admin/reset&outform=json").await.text();
    assert!(audit_log.contains("admin/reset"), "the audit log records the action, not the page");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_first_owner_needs_an_otp_after_enrolling() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin.enroll("ROOT", &format!("user={ADMIN}&realm=linotp_admins")).await;
    let login = format!("username={ADMIN}&password={}", PASSWORD.replace(' ', "+"));
    let refused = server.post("/admin/login", &login).await;
    assert_eq!(refused.status, StatusCode::UNAUTHORIZED);
    assert_eq!(refused.json()["detail"]["reason"], "otp_required");
    assert!(
        refused.text().contains("The OTP of your token is needed")
            && refused.cookie("access_token_cookie").is_none()
    );
    assert_eq!(server.post("/admin/login", &format!("{login}&otp=755224")).await.value(), true);

    let step = server.post("/manage/login", &format!("{login}&next=/manage/tokens")).await;
    assert!(step.cookie("access_token_cookie").is_none());
    let text = step.text();
    let proof = text.split("name=\"proof\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let second = async |code: &str| {
        server.post("/manage/login", &format!("proof={proof}&next=/manage/tokens&code={code}")).await
    };
    assert!(second("755224").await.text().contains("Incorrect code"), "the OTP was already used");
    let signed_in = second("287082").await;
    assert_eq!(redirect_target(&signed_in), "/manage/tokens");
    // The token issued after the first login step (the password) must not work as a session token.
    let request = Request::get("/manage/tokens").header(COOKIE, format!("access_token_cookie={proof}"));
    assert!(
        redirect_target(&server.send(request.body("".into()).unwrap()).await).starts_with("/manage/login")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn notices_appear_only_for_actions_of_the_same_session() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("A1", "").await;
    let disabled = form(&server, &admin, "/manage/tokens/A1", "action=disable").await;
    let link = disabled.headers["location"].to_str().unwrap();
    assert!(admin.get(link).await.text().contains("A1 disabled"));
    assert!(!server.admin().await.get(link).await.text().contains("A1 disabled"));
    for (link, text) in [
        (link.replace("about=A1", "about=HELLO").as_str(), "HELLO"),
        (&link.replace("did=disable", "did=remove"), "A1 deleted"),
        (&format!("{link}&count=9"), "9 tokens disabled"),
        ("/manage/tokens?did=save&about=HELLO", "HELLO"),
        ("/manage/policies?did=remove&about=HELLO", "HELLO"),
        ("/manage/stores/pwres?did=move&about=HELLO", "HELLO"),
        ("/manage/administrators?ask=remove&about=HELLO", "HELLO"),
        ("/manage/keys?ask=revoke&about=HELLO", "HELLO"),
    ] {
        let page = admin.get(link).await;
        assert_eq!((page.status, page.text().contains(text)), (StatusCode::OK, false), "{link}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn enrollment_pages_explain_what_the_app_needs() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.post("/system/setDefault", "DefaultOtpLen=8").await.value();
    for policy in [
        "name=app&scope=enrollment&action=push_app=privacyidea",
        "name=url&scope=authentication&action=pushtoken_pairing_callback_url=https://otp.example.com/ttype/push",
    ] {
        admin.post("/system/setPolicy", &format!("{policy}&realm=*&user=*&client=*")).await.value();
    }
    for (token_type, texts) in [
        ("totp", ["Use Aegis", "SHA-1, 8 digits, 30 seconds", "data-digits=\"8\""]),
        ("push", ["public CA", "pull its list down", "Enable polling"]),
    ] {
        let fields = format!("action=create&type={token_type}&user=alice&realm=myrealm");
        let page = form(&server, &admin, "/manage/tokens/new", &fields).await.text();
        assert!(texts.iter().all(|text| page.contains(text)), "{page}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn policies_that_some_apps_ignore_get_a_warning() {
    let server = Server::start().await;
    let admin = server.admin().await;
    for (action, warns) in [("totp_hashlib=1", false), ("totp_hashlib=2", true)] {
        let reply = admin
            .post("/system/setPolicy", &format!("name=apps&scope=selfservice&realm=*&action={action}"))
            .await;
        for response in [reply, admin.get("/manage/policies/apps").await] {
            assert_eq!(response.text().contains("Microsoft Authenticator"), warns, "{action}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_policy_for_an_unknown_realm_is_rejected_only_on_request() {
    let server = Server::start().await;
    let admin = server.admin().await;
    let policy = "name=limit&scope=enrollment&realm=ofice&action=maxtoken=3";
    let reply = admin.post("/system/setPolicy", &format!("{policy}&strict=true")).await.text();
    assert!(reply.contains("unknown realm 'ofice'"), "{reply}");
    admin.post("/system/setPolicy", policy).await.value();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_help_desk_changes_its_own_password() {
    let server = Server::start().await;
    let admin = server.admin().await;
    admin
        .post("/admins/add", "username=helen&password=first+password&role=helpdesk&password_only=true")
        .await
        .value();
    let helen = server.login("helen", "first password").await;
    let link = "/manage/administrators?ask=own";
    assert!(helen.get("/manage/tokens").await.text().contains(link));
    let page = helen.get(link).await.text();
    assert!(page.contains("Current password") && !page.contains("Local administrators"), "{page}");
    let fields = "action=own&old_password=first+password&password=second+password";
    let changed = form(&server, &helen, "/manage/administrators", fields).await;
    assert_eq!(redirect_target(&changed), "/manage/?did=password&about=helen");
    server.login("helen", "second password").await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_invitation_form_says_when_an_application_accepts_none_of_its_methods() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    for (name, methods, is_stuck) in [("wiki", "totp", false), ("mail", "email", true)] {
        admin
            .post("/system/setApplication", &format!("name={name}&type=api&methods={methods}"))
            .await
            .value();
        let page = admin.get(&format!("/manage/invitations/new?application={name}")).await.text();
        assert_eq!(page.contains("No method can be set up by invitation"), is_stuck, "{name}");
    }
}
