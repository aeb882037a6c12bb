//! RP-Initiated Logout 1.0.

use data_encoding::BASE64URL_NOPAD;
use serde_json::json;

use super::browser::{ANSWER_FIELD, Browser};
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::{self, Server};

const RETURN: &str = "post_logout_redirect_uri=https://wiki.example.com/cb/bye";
const CONFIRMATION: &str = "action=\"/oidc/logout";

cases! {
    a_client_can_sign_its_user_out: run_cases(&[Server::start().await]);
    logout_ends_everything_of_this_browser,
    logout_during_a_new_sign_in_ends_the_old_session,
    without_a_matching_hint_the_user_must_confirm,
    an_invalid_request_neither_redirects_nor_signs_out,
    another_user_ends_the_previous_session,
    a_hint_ends_its_session_without_the_cookie,
    a_desktop_app_may_return_to_any_loopback_port,
    without_a_cookie_or_hint_no_session_is_found,
    signing_out_anywhere_ends_every_session_of_the_browser,
    a_client_ends_the_portal_only_if_the_user_agrees,
    a_sign_in_ends_the_sessions_of_the_previous_user,
    an_administrators_session_ends_when_it_is_replaced_but_not_for_another_site,
}

async fn without_a_cookie_or_hint_no_session_is_found(site: &Site<'_>) {
    let (_, tokens) = site.sign_in("alice").await;
    let text = site.browser().open("/oidc/logout").await.text();
    assert!(text.contains("No session was found") && !text.contains("You are signed out"), "{text}");
    assert!(tokens.are_valid(site.node()).await);
}

async fn logout_ends_everything_of_this_browser(site: &Site<'_>) {
    let (node, shop, (_, elsewhere)) = (site.node(), site.add("shop", "").await, site.sign_in("alice").await);
    for is_post in [false, true] {
        let (mut browser, first) = site.sign_in("alice").await;
        let code = browser.sign_in(&shop.url("prompt=login"), "alice", PASSWORD, &site.otp()).await.code();
        let (second, mut copy) = (shop.tokens(node, &code).await, browser.clone());
        browser.headers = vec![("sec-fetch-site", "cross-site")];
        let query = format!("id_token_hint={}&{RETURN}&state=a%26b", first.id_token);
        let url = if is_post { "/oidc/logout".to_owned() } else { format!("/oidc/logout?{query}") };
        // Section 4: a repeated logout is no error.
        for _ in 0..2 {
            let reply = browser.navigate(&url, is_post.then_some(&query)).await;
            assert_eq!(
                reply.header("location"),
                "https://wiki.example.com/cb/bye?state=a%26b",
                "{}",
                reply.summary()
            );
        }
        assert!(browser.cookies.is_empty() && copy.open(&shop.url("")).await.asks_for_password());
        assert!(!first.are_valid(node).await && !second.are_valid(node).await);
    }
    assert!(elsewhere.are_valid(node).await);
}

async fn logout_during_a_new_sign_in_ends_the_old_session(site: &Site<'_>) {
    // By the later time, the unfinished sign-in has expired.
    for age in [0, 1000] {
        let (mut browser, tokens) = site.sign_in("alice").await;
        browser.enter_password(&site.wiki.url("prompt=login"), "alice", PASSWORD).await;
        site.age_sessions(age).await;
        let page = browser.open(&format!("/oidc/logout?id_token_hint={}", tokens.id_token)).await;
        if let Some(form) = page.find_form(CONFIRMATION) {
            browser.submit(&form, "").await;
        }
        assert!(!tokens.are_valid(site.node()).await, "{age}");
    }
}

/// Section 2.
async fn without_a_matching_hint_the_user_must_confirm(site: &Site<'_>) {
    let foreign = format!("id_token_hint={}", site.sign_in("bob").await.1.id_token);
    for query in ["", &format!("client_id=wiki&{RETURN}"), &foreign] {
        let (mut browser, tokens) = site.sign_in("alice").await;
        let form = browser.open(&format!("/oidc/logout?{query}")).await.form(CONFIRMATION);
        browser.submit(&form, "csrf_token").await;
        browser.submit(&form, "csrf_token=x").await;
        browser.open(&format!("/oidc/logout?{}", form.fields)).await;
        assert!(tokens.are_valid(site.node()).await, "{query}");
        let reply = browser.submit(&form, "").await;
        assert_eq!(reply.header("location") == "https://wiki.example.com/cb/bye", query.contains(RETURN));
        assert!(!tokens.are_valid(site.node()).await, "{query}");
    }
}

/// Sections 3 and 4.
async fn an_invalid_request_neither_redirects_nor_signs_out(site: &Site<'_>) {
    site.add("shop", "").await;
    let ((browser, tokens), (_, other)) = (site.sign_in("alice").await, site.sign_in("bob").await);
    let (hint, parts) = (&tokens.id_token, Vec::from_iter(tokens.id_token.split('.')));
    let unsigned =
        BASE64URL_NOPAD.encode(json!({ "alg": "none", "kid": tokens.header["kid"] }).to_string().as_bytes());
    let other_signature = other.id_token.rsplit('.').next().unwrap();
    for query in [
        RETURN.to_owned(),
        "client_id=wiki&post_logout_redirect_uri=https://evil.example/".to_owned(),
        format!("id_token_hint={hint}&{RETURN}/x"),
        format!("id_token_hint={hint}&post_logout_redirect_uri=https://wiki.example.com/cb"),
        format!(
            "id_token_hint={hint}&client_id=shop&post_logout_redirect_uri=https://shop.example.com/cb/bye"
        ),
        format!("id_token_hint={unsigned}.{}.&{RETURN}", parts[1]),
        format!("id_token_hint={}.{}.{other_signature}&{RETURN}", parts[0], parts[1]),
    ] {
        for mut browser in [browser.clone(), site.browser()] {
            let reply = browser.open(&format!("/oidc/logout?{query}")).await;
            assert!(reply.header("location").is_empty() && !reply.status.is_server_error(), "{query}");
        }
        assert!(tokens.are_valid(site.node()).await, "{query}");
    }
}

async fn another_user_ends_the_previous_session(site: &Site<'_>) {
    let (mut browser, alice) = site.sign_in("alice").await;
    browser.sign_in(&site.wiki.url("prompt=login"), "bob", PASSWORD, &site.otp()).await.code();
    let bob = site.tokens(&mut browser, &site.wiki, "scope=openid profile").await;
    assert_eq!(bob.claims["preferred_username"], "bob");
    assert!(!alice.are_valid(site.node()).await);
}

async fn a_hint_ends_its_session_without_the_cookie(site: &Site<'_>) {
    let ((mut browser, first), (_, elsewhere)) = (site.sign_in("alice").await, site.sign_in("alice").await);
    browser.sign_in(&site.wiki.url("prompt=login"), "alice", PASSWORD, &site.otp()).await.code();
    assert_eq!(site.node().get(&format!("/oidc/logout?id_token_hint={}", first.id_token)).await.status, 200);
    assert!(browser.open(&site.wiki.url("")).await.asks_for_password());
    assert!(!first.are_valid(site.node()).await && elsewhere.are_valid(site.node()).await);
    site.node().post("/oidc/logout", &format!("id_token_hint={}", elsewhere.id_token)).await;
    assert!(!elsewhere.are_valid(site.node()).await);
}

/// RFC 8252 section 7.3.
async fn a_desktop_app_may_return_to_any_loopback_port(site: &Site<'_>) {
    let uri = "http://127.0.0.1:51004/bye";
    for (id, is_public) in [("desktop", true), ("server", false)] {
        site.add(id, &format!("public={is_public}&logout_uris=http://127.0.0.1/bye")).await;
        let reply =
            site.browser().open(&format!("/oidc/logout?client_id={id}&post_logout_redirect_uri={uri}")).await;
        assert_eq!(reply.header("location") == uri, is_public, "{}", reply.summary());
    }
}

async fn enter_portal(site: &Site<'_>, browser: &mut Browser<'_>, user: &str) {
    let form = browser.enter_password("/selfservice/login", user, PASSWORD).await.form(ANSWER_FIELD);
    browser.submit(&form, &format!("otp={}", site.otp())).await;
}

/// Returns whether a copy of the cookies opens the portal, the wiki and the admin UI.
async fn open_parts(site: &Site<'_>, browser: &Browser<'_>) -> Vec<bool> {
    let mut found = Vec::new();
    for url in ["/selfservice/", &site.wiki.url(""), "/manage/tokens"] {
        found.push(!browser.clone().open(url).await.asks_for_password());
    }
    found
}

async fn signing_out_anywhere_ends_every_session_of_the_browser(site: &Site<'_>) {
    for place in ["portal", "admin UI", "client"] {
        let (mut browser, tokens) = site.sign_in("alice").await;
        enter_portal(site, &mut browser, "alice").await;
        browser.enter_password("/manage/login", server::ADMIN, server::PASSWORD).await;
        let copy = browser.clone();
        assert_eq!(open_parts(site, &copy).await, [true; 3], "{place}");
        assert!(browser.open("/selfservice/login").await.text().contains("signed in as alice and admin"));
        // The tab was opened before the last sign-in.
        let stale = Some("csrf_token=stale");
        let page = match place {
            "portal" => browser.navigate("/selfservice/logout", stale).await,
            "admin UI" => browser.navigate("/manage/logout", stale).await,
            _ => browser.open(&format!("/oidc/logout?id_token_hint={}", tokens.id_token)).await,
        };
        assert!(!page.text().contains("signed in as"), "{place}");
        assert_eq!(open_parts(site, &copy).await, [false; 3], "{place}");
        assert!(browser.cookies.is_empty() && !tokens.are_valid(site.node()).await, "{place}");
    }
}

async fn a_client_ends_the_portal_only_if_the_user_agrees(site: &Site<'_>) {
    let mut browser = site.browser();
    enter_portal(site, &mut browser, "alice").await;
    let (copy, form) = (browser.clone(), browser.open("/oidc/logout").await.form(CONFIRMATION));
    browser.submit(&form, "csrf_token=guessed").await;
    assert_eq!(open_parts(site, &copy).await, [true, false, false]);
    assert!(browser.submit(&form, "").await.text().contains("You are signed out"));
    assert_eq!(open_parts(site, &copy).await, [false; 3]);
}

async fn a_sign_in_ends_the_sessions_of_the_previous_user(site: &Site<'_>) {
    let (mut browser, tokens) = site.sign_in("alice").await;
    browser.enter_password("/selfservice/login", "bob", "wrong").await;
    assert!(tokens.are_valid(site.node()).await);
    enter_portal(site, &mut browser, "bob").await;
    assert_eq!(open_parts(site, &browser).await, [true, false, false]);
    assert!(!tokens.are_valid(site.node()).await);
    browser.sign_in(&site.wiki.url(""), "alice", PASSWORD, &site.otp()).await.code();
    assert_eq!(open_parts(site, &browser).await, [false, true, false]);
}

async fn an_administrators_session_ends_when_it_is_replaced_but_not_for_another_site(site: &Site<'_>) {
    let mut browser = site.browser();
    browser.enter_password("/manage/login", server::ADMIN, server::PASSWORD).await;
    let mut first = browser.clone();
    first.headers.push(("sec-fetch-site", "cross-site"));
    first.open("/admin/logout").await;
    assert_eq!(open_parts(site, &browser).await, [false, false, true]);
    browser.enter_password("/manage/login", server::ADMIN, server::PASSWORD).await;
    assert_eq!(open_parts(site, &first).await, [false; 3]);
    assert_eq!(open_parts(site, &browser).await, [false, false, true]);
}
