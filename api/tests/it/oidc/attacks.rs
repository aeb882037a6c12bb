//! The attacks in section 4 of RFC 9700.
//!
//! | section | attack | case, or why it does not apply |
//! |---|---|---|
//! | 4.1 | lax redirect URIs | [`redirect_uris_match_exactly`], [`only_a_public_loopback_client_may_vary_its_port`] |
//! | 4.2 | leaks by `Referer` | [`pages_leak_nothing_and_cannot_be_framed`], [`a_replay_revokes_what_the_code_obtained`] |
//! | 4.3 | leaks by history | [`a_replay_revokes_what_the_code_obtained`], [`access_tokens_never_travel_in_urls`] |
//! | 4.4 | mix-up | [`responses_name_the_issuer_whatever_the_headers_say`] |
//! | 4.5 | code injection | [`a_code_is_bound_to_its_request`] |
//! | 4.6 | access token injection | [`access_tokens_never_travel_in_urls`] |
//! | 4.7 | CSRF | [`another_site_cannot_submit_the_forms`]; for the client's defence, [`a_code_is_bound_to_its_request`] |
//! | 4.8 | PKCE downgrade | [`pkce_cannot_be_downgraded`] |
//! | 4.9 | leaks at a resource server | Tessera is the only one. `redemption.rs` checks that it stores no token. |
//! | 4.10 | stolen access tokens | [`an_access_token_opens_only_userinfo`]. Tokens are not sender-constrained. |
//! | 4.11 | open redirection | [`redirect_uris_match_exactly`], [`every_step_checks_the_request_again`], `logout.rs` |
//! | 4.12 | status 307 | [`credentials_are_answered_with_status_303`] |
//! | 4.13 | forged proxy headers | [`responses_name_the_issuer_whatever_the_headers_say`], [`a_forged_address_is_ignored`] |
//! | 4.14 | refresh tokens | There are none: [`there_is_no_other_grant`]. |
//! | 4.15 | a client poses as a user | Clients get no tokens of their own: [`there_is_no_other_grant`]. |
//! | 4.16 | clickjacking | [`pages_leak_nothing_and_cannot_be_framed`] |
//! | 4.17 | in-browser messages | Responses are only redirects: [`access_tokens_never_travel_in_urls`]. |
//!
//! Section 4.11.2 would have users sign in before an error is redirected. Tessera redirects at once, as RFC 6749
//! describes, because only administrators can register a URI.

use std::net::Ipv4Addr;

use http::Request;

use super::browser::{ANSWER_FIELD, Form, ISSUER, PASSWORD_FIELD, encode, merge};
use super::client::{CHALLENGE, Client, NONCE, STATE, Tokens, WITHOUT_PKCE, userinfo};
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::{Server, TestResponse};

cases! {
    the_attacks_of_rfc_9700_fail: run_cases(&[Server::with_all_endpoints().await]);
    redirect_uris_match_exactly,
    only_a_public_loopback_client_may_vary_its_port,
    every_step_checks_the_request_again,
    pages_leak_nothing_and_cannot_be_framed,
    a_replay_revokes_what_the_code_obtained,
    access_tokens_never_travel_in_urls,
    responses_name_the_issuer_whatever_the_headers_say,
    a_forged_address_is_ignored,
    a_code_is_bound_to_its_request,
    another_site_cannot_submit_the_forms,
    pkce_cannot_be_downgraded,
    an_access_token_opens_only_userinfo,
    credentials_are_answered_with_status_303,
    there_is_no_other_grant,
}

#[track_caller]
fn assert_error_page(reply: &TestResponse, case: &str) {
    let is_page = reply.status.is_client_error() && reply.header("content-type").starts_with("text/html");
    assert!(
        is_page && reply.header("location").is_empty() && !reply.asks_for_password(),
        "{case}: {}",
        reply.summary()
    );
    assert!(!reply.text().contains("<i>") && !reply.text().contains("href=\"https://evil"), "{case}");
}

async fn redirect_uris_match_exactly(site: &Site<'_>) {
    site.add("shop", "").await;
    site.configure("/system/setApplication", "name=ssh&type=pam").await;
    let uris = [
        "",
        "https://evil.example/<i>",
        "https://shop.example.com/cb",
        "https://wiki.example.com/cb/bye",
        "https://wiki.example.com/cb/",
        "https://wiki.example.com/c",
        "https://wiki.example.com/CB",
        "https://wiki.example.com/%63b",
        "https://wiki.example.com/x/../cb",
        "https://wiki.example.com/cb?next=x",
        "https://wiki.example.com/cb#x",
        "https://wiki.example.com/cb ",
        "https://wiki.example.com/cb\r\nX: y",
        "https://wiki.example.com:443/cb",
        "https://wiki.example.com.evil.example/cb",
        "https://wiki.example.com@evil.example/cb",
        "https://x.wiki.example.com/cb",
        "https://WIKI.example.com/cb",
        "http://wiki.example.com/cb",
    ];
    let mut urls = uris.map(|uri| site.wiki.url(&format!("redirect_uri={}", encode(uri)))).to_vec();
    urls.extend(["", "<i>", "ssh", "shop", "WIKI"].map(|id| site.wiki.url(&format!("client_id={id}"))));
    urls.push(site.wiki.url("") + "&redirect_uri=https://evil.example/");
    for mut browser in [site.browser(), site.sign_in("alice").await.0] {
        for url in &urls {
            // With a valid URI, the last two would redirect an error.
            for extra in ["", "&prompt=none", "&max_age=x"] {
                assert_error_page(&browser.open(&format!("{url}{extra}")).await, url);
            }
        }
    }
}

/// RFC 8252, section 7.3.
async fn only_a_public_loopback_client_may_vary_its_port(site: &Site<'_>) {
    let uris = "redirect_uris=http://127.0.0.1:8000/cb http://[::1]/cb https://app.example.com/cb";
    let (native, web) =
        (site.add("native", &format!("public=true&{uris}")).await, site.add("web", uris).await);
    let (mut browser, _) = site.sign_in("alice").await;
    for (client, uri, is_allowed) in [
        (&native, "http://127.0.0.1:51004/cb", true),
        (&native, "http://[::1]:61023/cb", true),
        (&native, "http://127.0.0.1:51004/other", false),
        (&native, "http://127.0.0.1:1@evil.example/cb", false),
        (&native, "http://127.0.0.1.evil.example/cb", false),
        (&native, "http://127.0.0.11/cb", false),
        (&native, "https://app.example.com:8443/cb", false),
        (&web, "http://127.0.0.1:8000/cb", true),
        (&web, "http://127.0.0.1:51004/cb", false),
    ] {
        let mut reply = browser.open(&client.url(&format!("redirect_uri={uri}"))).await;
        if reply.text().contains("Continue to native") {
            reply = browser.submit(&reply.form("action=\"/oidc/authorize"), "").await;
        }
        assert_eq!(
            reply.header("location").split('?').next(),
            Some(if is_allowed { uri } else { "" }),
            "{uri}"
        );
    }
}

async fn every_step_checks_the_request_again(site: &Site<'_>) {
    let mut browser = site.browser();
    let mut page = browser.open(&site.wiki.url("")).await;
    let typed = [format!("username=alice&password={PASSWORD}"), format!("otp={}", site.otp())];
    for (marker, typed) in [PASSWORD_FIELD, ANSWER_FIELD].into_iter().zip(typed) {
        let form = page.form(marker);
        let forged = Form { action: form.action.replace("wiki.example.com", "evil.example"), ..form.clone() };
        assert_error_page(&browser.clone().submit(&forged, &typed).await, marker);
        page = browser.submit(&form, &format!("{typed}&next=//evil.example")).await;
    }
    assert!(page.header("location").starts_with("https://wiki.example.com/cb?"), "{}", page.summary());
}

async fn pages_leak_nothing_and_cannot_be_framed(site: &Site<'_>) {
    let url = site.wiki.url("");
    for page in [
        site.browser().open(&url).await,
        site.browser().enter_password(&url, "alice", PASSWORD).await,
        site.browser().open(&site.wiki.url("client_id=unknown")).await,
        site.sign_in("alice").await.0.open("/oidc/logout").await,
    ] {
        let policy = page.header("content-security-policy");
        assert!(policy.contains("frame-ancestors 'none'") && policy.contains("default-src '"), "{policy}");
        assert!(
            ["no-referrer", "same-origin"].contains(&page.header("referrer-policy")),
            "{:?}",
            page.headers
        );
        assert!(page.header("cache-control").contains("no-store"));
        assert!(!page.text().contains("src=\"http"));
    }
}

async fn a_replay_revokes_what_the_code_obtained(site: &Site<'_>) {
    let (node, (mut browser, unrelated)) = (site.node(), site.sign_in("alice").await);
    for age in [0, 1000] {
        let code = browser.open(&site.wiki.url("")).await.code();
        let tokens = site.wiki.tokens(node, &code).await;
        site.age_sessions(age).await;
        assert!(tokens.are_valid(node).await);
        for _ in 0..2 {
            site.wiki.redeem(node, &code, "").await.assert_token_error("invalid_grant", "replay");
            assert!(!tokens.are_valid(node).await);
        }
    }
    assert!(unrelated.are_valid(node).await);
}

async fn access_tokens_never_travel_in_urls(site: &Site<'_>) {
    let (mut browser, tokens) = site.sign_in("alice").await;
    let types =
        ["token", "id_token", "code token", "code id_token"].map(|name| format!("response_type={name}"));
    let modes = ["web_message", "fragment"].map(|name| format!("response_mode={name}"));
    for changes in types.iter().chain(&modes) {
        let reply = browser.open(&site.wiki.url(changes)).await;
        reply.assert_no_code(changes);
        assert!(reply.returned("error").is_some() || reply.status == 400, "{changes}");
        assert!(!reply.header("location").contains("_token="), "{changes}");
    }
    let url = format!("/oidc/userinfo?access_token={}", tokens.access_token);
    for body in [None, Some("")] {
        assert!(browser.send(&url, body).await.status.is_client_error());
    }
}

async fn responses_name_the_issuer_whatever_the_headers_say(site: &Site<'_>) {
    let mut browser = site.browser();
    browser.headers = vec![
        ("host", "evil.example"),
        ("x-forwarded-host", "evil.example"),
        ("forwarded", "host=evil.example;proto=http"),
    ];
    let metadata = browser.open("/.well-known/openid-configuration").await;
    assert!(metadata.json()["issuer"] == ISSUER && !metadata.text().contains("evil"));
    assert_eq!(browser.open(&site.wiki.url("prompt=none")).await.returned("iss").unwrap(), ISSUER);
    let reply =
        browser.sign_in(&site.wiki.url("iss=https://evil.example"), "alice", PASSWORD, &site.otp()).await;
    assert_eq!(reply.returned("iss").unwrap(), ISSUER);
    let redeemed = browser.send("/oidc/token", Some(&site.wiki.token_form(&reply.code(), ""))).await;
    assert_eq!(Tokens::read(&redeemed).claims["iss"], ISSUER);
}

async fn a_forged_address_is_ignored(site: &Site<'_>) {
    let policy = "name=inside&scope=authorization&realm=office&user=*&action=authorize&client=192.0.2.1";
    site.configure("/system/setPolicy", policy).await;
    let (url, mut browser) = (site.wiki.url("client=192.0.2.1"), site.browser());
    browser.address = Ipv4Addr::new(192, 0, 2, 1);
    let code = browser.sign_in(&url, "alice", PASSWORD, &site.otp()).await.code();
    // The rule concerns the browser, not the client's server.
    assert!(site.wiki.tokens(site.node(), &code).await.are_valid(site.node()).await);
    browser.address = Ipv4Addr::new(203, 0, 113, 66);
    browser.headers = vec![("x-forwarded-for", "192.0.2.1"), ("forwarded", "for=192.0.2.1")];
    browser.open(&url).await.assert_no_code("single sign-on");
    browser.cookies.clear();
    browser.sign_in(&url, "alice", PASSWORD, &site.otp()).await.assert_no_code("sign-in");
}

async fn a_code_is_bound_to_its_request(site: &Site<'_>) {
    let (shop, spa) = (site.add("shop", "").await, site.add("spa", "public=true").await);
    site.add("wiki", "redirect_uris=https://wiki.example.com/cb https://wiki.example.com/second").await;
    let (mut browser, tokens) = site.sign_in("alice").await;
    assert_eq!(tokens.claims["nonce"], NONCE);
    for (client, changes) in [
        (&shop, "redirect_uri=https://wiki.example.com/cb"),
        (&spa, "redirect_uri=https://wiki.example.com/cb"),
        (&site.wiki, "redirect_uri=https://wiki.example.com/second"),
        (&site.wiki, &format!("code_verifier={CHALLENGE}")),
        (&site.wiki, "code_verifier"),
    ] {
        let reply = browser.open(&site.wiki.url("")).await;
        assert_eq!(reply.returned("state").unwrap(), STATE);
        client.redeem(site.node(), &reply.code(), changes).await.assert_token_error("invalid_grant", changes);
    }
    for (client, changes) in
        [(&site.wiki, "redirect_uri"), (&shop, "client_id=wiki&redirect_uri=https://wiki.example.com/cb")]
    {
        let code = browser.open(&site.wiki.url("")).await.code();
        assert!(client.redeem(site.node(), &code, changes).await.status.is_client_error(), "{changes}");
    }
}

async fn another_site_cannot_submit_the_forms(site: &Site<'_>) {
    let mut browser = site.browser();
    let mut page = browser.open(&site.wiki.url("")).await;
    let typed = [format!("username=alice&password={PASSWORD}"), format!("otp={}", site.otp())];
    for (marker, typed) in [PASSWORD_FIELD, ANSWER_FIELD].into_iter().zip(typed) {
        let (form, mut lured) = (page.form(marker), browser.clone());
        for header in [("sec-fetch-site", "cross-site"), ("sec-fetch-site", "same-site")] {
            lured.headers = vec![header];
            assert_eq!(lured.submit(&form, &typed).await.status, 403, "{header:?}");
        }
        lured.open(&format!("{}&{}", form.action, merge(&form.fields, &typed))).await.assert_no_code("GET");
        assert_eq!(lured.cookies, browser.cookies);
        for token in ["csrf_token", "csrf_token=x"].into_iter().filter(|_| marker == ANSWER_FIELD) {
            browser.clone().submit(&form, &format!("{typed}&{token}")).await.assert_no_code(token);
        }
        page = browser.submit(&form, &typed).await;
    }
    page.code();
}

async fn pkce_cannot_be_downgraded(site: &Site<'_>) {
    let (spa, (mut browser, _)) = (site.add("spa", "public=true").await, site.sign_in("alice").await);
    // Without a method, RFC 7636 means `plain`.
    for (client, changes) in [
        (&spa, WITHOUT_PKCE),
        (&spa, "code_challenge"),
        (&site.wiki, "code_challenge_method=plain"),
        (&site.wiki, "code_challenge_method"),
    ] {
        let error = browser.open(&client.url(changes)).await.returned("error");
        assert_eq!(error.as_deref(), Some("invalid_request"), "{changes}");
    }
    let (node, url) = (site.node(), site.wiki.url(WITHOUT_PKCE));
    let codes =
        [browser.open(&url).await.code(), browser.open(&url).await.code(), browser.open(&url).await.code()];
    site.wiki
        .redeem(node, &codes[0], "")
        .await
        .assert_token_error("invalid_grant", "the challenge was stripped");
    assert_eq!(site.wiki.redeem(node, &codes[1], "code_verifier").await.status, 200);
    // The second call revokes the original secret, and the third its replacement.
    let added = site.configure("/system/setApplicationKey", "name=wiki").await;
    site.configure("/system/delApplicationKey", "name=wiki").await;
    site.configure("/system/delApplicationKey", &format!("name=wiki&id={}", added["id"].as_str().unwrap()))
        .await;
    let reply = Client::without_secret("wiki").redeem(node, &codes[2], "code_verifier").await;
    reply.assert_token_error("invalid_client", "all secrets are revoked");
    let public = site.add("wiki", "public=true").await;
    public.redeem(node, &codes[2], "code_verifier").await.assert_token_error("invalid_grant", "now public");
}

async fn an_access_token_opens_only_userinfo(site: &Site<'_>) {
    let code = site.attempt(&site.wiki.url(""), "alice").await.code();
    let tokens = Tokens::read(&site.wiki.redeem(site.node(), &code, "scope=openid email").await);
    assert_eq!(userinfo(site.node(), &tokens.access_token).await.json().as_object().unwrap().len(), 1);
    for token in [&tokens.access_token, &tokens.id_token, site.wiki.secret.as_ref().unwrap()] {
        for path in ["/admin/show", "/privacyidea/token/", "/userservice/usertokenlist"] {
            for (name, value) in [
                ("authorization", format!("Bearer {token}")),
                ("authorization", token.clone()),
                ("cookie", format!("access_token_cookie={token}; user_selfservice={token}")),
            ] {
                let request = Request::get(format!("{path}?session={token}")).header(name, value);
                assert_eq!(
                    site.node().send(request.body("".into()).unwrap()).await.status,
                    401,
                    "{path} {name}"
                );
            }
        }
    }
}

async fn credentials_are_answered_with_status_303(site: &Site<'_>) {
    let mut browser = site.browser();
    let form = browser.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD);
    let reply = browser.send(&form.action, Some(&merge(&form.fields, &format!("otp={}", site.otp())))).await;
    assert!(reply.status == 303 && reply.returned("code").is_some(), "{reply:?}");
    for part in ["__Host-", "; Secure", "; HttpOnly", "; SameSite=Lax"] {
        assert!(reply.header("set-cookie").contains(part), "{reply:?}");
    }
}

async fn there_is_no_other_grant(site: &Site<'_>) {
    let code = site.attempt(&site.wiki.url("scope=openid offline_access"), "alice").await.code();
    let unsupported = "unsupported_grant_type";
    for (grant, error) in
        [("client_credentials", unsupported), ("password", unsupported), ("refresh_token", "invalid_grant")]
    {
        let form = format!("code&grant_type={grant}&username=alice&password={PASSWORD}&refresh_token={code}");
        site.wiki.redeem(site.node(), "", &form).await.assert_token_error(error, grant);
    }
    let reply = site.wiki.redeem(site.node(), &code, "").await.json();
    assert!(reply["scope"] == "openid" && reply.get("refresh_token").is_none(), "{reply}");
}
