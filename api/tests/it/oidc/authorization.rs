//! The parameters of the authorization request (Core, section 3.1.2).

use super::browser::{ANSWER_FIELD, ISSUER, PASSWORD_FIELD, encode, parse};
use super::client::STATE;
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::{Server, TestResponse};

cases! {
    authorization_requests_follow_the_specification: run_cases(&[Server::start().await]);
    the_page_has_the_branding_the_application_and_the_hint,
    errors_return_to_the_client,
    state_and_nonce_are_optional_and_opaque,
    a_post_with_unknown_parameters_works,
    a_redirect_uri_keeps_its_query,
    prompt_none_shows_no_page,
    a_required_sign_in_cannot_be_skipped,
    a_hint_at_another_user_yields_no_code,
    no_parameter_makes_a_huge_redirect,
    an_outdated_tab_says_so_and_keeps_the_code,
}

#[track_caller]
fn assert_error(reply: &TestResponse, error: &str, case: &str) {
    let returned = ["error", "state", "iss", "code"].map(|name| reply.returned(name).unwrap_or_default());
    assert_eq!(returned, [error, STATE, ISSUER, ""], "{case}: {}", reply.summary());
    assert!(reply.header("location").starts_with("https://wiki.example.com/cb?"));
}

async fn the_page_has_the_branding_the_application_and_the_hint(site: &Site<'_>) {
    site.configure("/system/setConfig", "site_name=Initech").await;
    let page = site.browser().open(&site.wiki.url("login_hint=\"><i>al&state=\"><i>")).await;
    assert_eq!(parse(&page.form(PASSWORD_FIELD).fields)["username"], "\"><i>al");
    let html = page.text();
    let visible: String = html.split('<').filter_map(|tag| Some(tag.split_once('>')?.1)).collect();
    assert!(visible.contains("Initech") && visible.contains("wiki") && !html.contains("<i>"), "{html}");
}

async fn errors_return_to_the_client(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    for (changes, error) in [
        ("response_type", "invalid_request"),
        ("response_type=other", "unsupported_response_type"),
        ("scope=profile", "invalid_scope"),
        ("scope=openidx", "invalid_scope"),
        ("prompt=none login", "invalid_request"),
        ("max_age=-1", "invalid_request"),
        ("max_age=soon", "invalid_request"),
        ("code_challenge=short", "invalid_request"),
        ("request=e30.e30.", "request_not_supported"),
        ("request_uri=urn:example:request", "request_uri_not_supported"),
        ("registration={}", "registration_not_supported"),
    ] {
        assert_error(&browser.open(&site.wiki.url(changes)).await, error, changes);
    }
    // RFC 6749, section 3.1.
    for repeated in ["nonce=other", "scope=openid", "state=other", "client_id=wiki"] {
        browser.open(&format!("{}&{repeated}", site.wiki.url(""))).await.assert_no_code(repeated);
    }
    browser.open(&site.wiki.url(&format!("nonce={}", "n".repeat(20_000)))).await.assert_no_code("long nonce");
}

async fn state_and_nonce_are_optional_and_opaque(site: &Site<'_>) {
    // RFC 6749, appendix A.5, allows all of these.
    let printable: String = (' '..='~').collect();
    for value in [Some(printable.as_str()), None] {
        let changes = format!("state={0}&nonce={0}", encode(value.unwrap_or_default()));
        let reply = site.attempt(&site.wiki.url(&changes), "alice").await;
        assert_eq!(reply.returned("state").as_deref(), value);
        let claims = site.wiki.tokens(site.node(), &reply.code()).await.claims;
        assert_eq!(claims.get("nonce").cloned(), value.map(Into::into));
    }
}

async fn a_post_with_unknown_parameters_works(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    browser.headers = vec![("sec-fetch-site", "cross-site"), ("origin", "https://wiki.example.com")];
    let url = site.wiki.url("extra=1&display=popup&ui_locales=se&acr_values=1&scope=other openid");
    let (path, form) = url.split_once('?').unwrap();
    // An empty parameter counts as absent.
    site.wiki
        .tokens(site.node(), &browser.navigate(path, Some(&format!("{form}&max_age="))).await.code())
        .await;
}

async fn a_redirect_uri_keeps_its_query(site: &Site<'_>) {
    let uri = "https://shop.example.com/cb?tenant=a,b%20c";
    let shop = site.add("shop", &format!("redirect_uris={}", encode(uri))).await;
    let changes = format!("redirect_uri={}", encode(uri));
    let reply = site.attempt(&shop.url(&changes), "alice").await;
    assert!(reply.header("location").starts_with(&format!("{uri}&")), "{reply:?}");
    assert_eq!(shop.redeem(site.node(), &reply.code(), &changes).await.status, 200);
}

async fn prompt_none_shows_no_page(site: &Site<'_>) {
    assert_error(&site.browser().open(&site.wiki.url("prompt=none")).await, "login_required", "anonymous");
    let (mut browser, _) = site.sign_in("alice").await;
    site.age_sessions(1000).await;
    site.tokens(&mut browser, &site.wiki, "prompt=none&max_age=2000").await;
    site.tokens(&mut browser, &site.wiki, "prompt=none&max_age=4294967296").await;
    assert_error(&browser.open(&site.wiki.url("prompt=none&max_age=999")).await, "login_required", "too old");
}

async fn a_required_sign_in_cannot_be_skipped(site: &Site<'_>) {
    let (mut browser, first) = site.sign_in("alice").await;
    for (changes, age) in [("max_age=0", 0), ("prompt=login", 1000), ("max_age=999", 1000)] {
        site.age_sessions(age).await;
        let (url, mut passerby) = (site.wiki.url(changes), browser.clone());
        let with_csrf_token = passerby.open("/oidc/logout").await;
        for step in ["login", "confirm", "waiting"] {
            passerby.open(&url.replace("authorize", step)).await.assert_no_code(step);
        }
        let otp_alone = format!("do=answer&otp={}", site.otp());
        passerby.force_step(&url, &with_csrf_token, &otp_alone).await.assert_no_code(changes);
        passerby.sign_in(&url, "alice", PASSWORD, "").await.assert_no_code(changes);

        let code = browser.sign_in(&url, "alice", PASSWORD, &site.otp()).await.code();
        let claims = site.wiki.tokens(site.node(), &code).await.claims;
        assert!(claims["auth_time"].as_u64() >= first.claims["auth_time"].as_u64(), "{changes}");
    }
    assert!(first.are_valid(site.node()).await);
}

/// Core, section 3.1.2.2.
async fn a_hint_at_another_user_yields_no_code(site: &Site<'_>) {
    let ((mut browser, own), (_, other)) = (site.sign_in("alice").await, site.sign_in("bob").await);
    site.tokens(&mut browser, &site.wiki, &format!("prompt=none&id_token_hint={}", own.id_token)).await;
    let url = site.wiki.url(&format!("id_token_hint={}", other.id_token));
    assert_error(&browser.open(&format!("{url}&prompt=none")).await, "login_required", "another user");
    site.attempt(&url, "alice").await.assert_no_code("another user signs in");
}

async fn no_parameter_makes_a_huge_redirect(site: &Site<'_>) {
    for name in ["state", "id_token_hint", "request", "request_uri", "registration"] {
        let url = site.wiki.url(&format!("{name}={}", "x".repeat(900_000)));
        let body = url.split_once('?').map(|(_, query)| query);
        for path in ["/oidc/authorize", "/oidc/login", "/oidc/confirm", "/oidc/logout"] {
            let reply = site.browser().send(path, body).await;
            assert!(reply.header("location").len() + reply.text().len() < 65_536, "{name} at {path}");
            assert!(
                reply.status == 400
                    || path == "/oidc/confirm"
                    || (path, name != "state") == ("/oidc/logout", true),
                "{name} at {path}"
            );
        }
    }
}

async fn an_outdated_tab_says_so_and_keeps_the_code(site: &Site<'_>) {
    let (mut browser, url, otp) = (site.browser(), site.wiki.url(""), format!("otp={}", site.otp()));
    let first = browser.enter_password(&url, "alice", PASSWORD).await.form(ANSWER_FIELD);
    browser.enter_password(&url, "alice", PASSWORD).await;
    let page = browser.submit(&first, &otp).await;
    assert!(page.text().contains("in another tab"), "{}", page.summary());
    browser.submit(&page.form(ANSWER_FIELD), &otp).await.code();
}
