//! The token endpoint (RFC 6749, sections 2.3, 4.1.3 and 5), and where its credentials must not work or appear.

use http::Request;

use super::client::{Client, Tokens, VERIFIER, userinfo};
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::{Server, form_request};
use crate::test_cluster::records;

cases! {
    codes_are_redeemed_only_by_their_client: run_cases(&[Server::with_all_endpoints().await]);
    a_client_must_authenticate,
    malformed_requests_are_rejected,
    secrets_overlap_during_a_rotation,
    a_public_client_can_call_from_a_browser,
    credentials_are_not_interchangeable,
    a_forged_replay_revokes_nothing,
    a_client_secret_is_no_application_key,
    no_secret_is_audited_or_stored,
}

async fn a_client_must_authenticate(site: &Site<'_>) {
    let (node, shop) = (site.node(), site.add("shop", "").await);
    let ssh = site.configure("/system/setApplication", "name=ssh&type=pam").await;
    let code = site.attempt(&site.wiki.url(""), "alice").await.code();
    for (id, secret) in [
        ("wiki", None),
        ("wiki", Some("")),
        ("wiki", Some("wrong")),
        ("wiki", shop.secret.as_deref()),
        ("unknown", site.wiki.secret.as_deref()),
        ("ssh", ssh["secret"].as_str()),
    ] {
        let client = Client { id: id.to_owned(), secret: secret.map(str::to_owned) };
        let reply = client.redeem(node, &code, "").await;
        reply.assert_token_error("invalid_client", id);
        assert!(
            secret.is_none()
                || (reply.status == 401 && reply.header("www-authenticate").starts_with("Basic"))
        );
        node.post("/oidc/token", &client.token_form(&code, ""))
            .await
            .assert_token_error("invalid_client", id);
    }
    let reply = node.post("/oidc/token", &site.wiki.token_form(&code, "")).await;
    assert!(Tokens::read(&reply).are_valid(node).await);
    assert!(reply.json()["token_type"] == "Bearer" && reply.json()["expires_in"] == 3600);
    assert!(reply.header("content-type").starts_with("application/json"));
    assert!(reply.header("cache-control").contains("no-store"));
}

async fn malformed_requests_are_rejected(site: &Site<'_>) {
    let (node, code) = (site.node(), site.attempt(&site.wiki.url(""), "alice").await.code());
    let form = site.wiki.token_form(&code, "");
    // The last one authenticates in two ways at once.
    for changes in ["grant_type", "code", &form] {
        site.wiki.redeem(node, &code, changes).await.assert_token_error("invalid_request", changes);
    }
    node.post("/oidc/token", &format!("code=x&{form}"))
        .await
        .assert_token_error("invalid_request", "repeated");
    node.post("/oidc/token", "code=%FF").await.assert_token_error("invalid_request", "not UTF-8");
    let url = format!("/oidc/token?{form}");
    assert!(
        node.get(&url).await.status.is_client_error() && node.post(&url, "").await.status.is_client_error()
    );
    for code in ["x", ".", "ä.ö", &"x".repeat(5000)] {
        site.wiki.redeem(node, code, "").await.assert_token_error("invalid_grant", code);
    }
    assert_eq!(site.wiki.redeem(node, &code, "client_id=wiki&extra=1").await.status, 200);
}

async fn secrets_overlap_during_a_rotation(site: &Site<'_>) {
    let added = site.configure("/system/setApplicationKey", "name=wiki").await;
    let updated = Client { secret: added["key"].as_str().map(str::to_owned), ..site.wiki.clone() };
    let (mut browser, _) = site.sign_in("alice").await;
    site.tokens(&mut browser, &updated, "").await;
    let code = browser.open(&updated.url("")).await.code();
    site.configure("/system/delApplicationKey", "name=wiki").await;
    site.wiki.redeem(site.node(), &code, "").await.assert_token_error("invalid_client", "old secret");
    updated.tokens(site.node(), &code).await;
}

/// RFC 9700, section 2.6.
async fn a_public_client_can_call_from_a_browser(site: &Site<'_>) {
    let (spa, mut script) = (site.add("spa", "public=true").await, site.browser());
    assert_eq!(spa.secret, None);
    script.headers = vec![("origin", "https://spa.example.com"), ("sec-fetch-site", "cross-site")];
    let code = site.attempt(&spa.url(""), "alice").await.code();
    let preflight = Request::options("/oidc/userinfo")
        .header("origin", "https://spa.example.com")
        .header("access-control-request-method", "GET")
        .header("access-control-request-headers", "authorization");
    let preflight = site.node().send(preflight.body("".into()).unwrap()).await;
    assert!(preflight.header("access-control-allow-headers").to_lowercase().contains("authorization"));
    let redeemed = script.send("/oidc/token", Some(&spa.token_form(&code, ""))).await;
    for reply in [preflight, redeemed, script.open("/oidc/jwks").await] {
        assert!(reply.status.is_success() && reply.header("access-control-allow-origin") == "*", "{reply:?}");
        assert_eq!(reply.header("access-control-allow-credentials"), "");
    }
    assert_eq!(script.open(&spa.url("")).await.header("access-control-allow-origin"), "");
}

async fn credentials_are_not_interchangeable(site: &Site<'_>) {
    let (node, (mut browser, tokens)) = (site.node(), site.sign_in("alice").await);
    let code = browser.open(&site.wiki.url("")).await.code();
    let (name, cookie) = browser.cookies.pop_first().unwrap();
    for other in [&code, &cookie, &tokens.id_token] {
        assert_eq!(userinfo(node, other).await.status, 401);
    }
    for other in [&tokens.access_token, &cookie, &tokens.id_token] {
        site.wiki.redeem(node, other, "").await.assert_token_error("invalid_grant", other);
    }
    for other in code.split('.').chain([&*code, &tokens.access_token, &cookie]) {
        browser.cookies.insert(name.clone(), other.to_owned());
        assert_eq!(browser.open(&site.wiki.url("")).await.asks_for_password(), other != cookie);
    }
}

async fn a_forged_replay_revokes_nothing(site: &Site<'_>) {
    let (node, code) = (site.node(), site.attempt(&site.wiki.url(""), "alice").await.code());
    let tokens = site.wiki.tokens(node, &code).await;
    Client::without_secret("wiki").redeem(node, &code, "").await.assert_token_error("invalid_client", "");
    let forge = |secret: &str| format!("{}00000000", &secret[..secret.len() - 8]);
    site.wiki.redeem(node, &forge(&code), "").await.assert_token_error("invalid_grant", "");
    assert_eq!(userinfo(node, &forge(&tokens.access_token)).await.status, 401);
    assert!(tokens.are_valid(node).await);
}

async fn a_client_secret_is_no_application_key(site: &Site<'_>) {
    let api = site.configure("/system/setApplication", "name=api&type=api").await;
    let (key, secret) = (api["secret"].as_str().unwrap(), site.wiki.secret.as_deref().unwrap());
    for path in ["/validate/check", "/validate/simplecheck", "/privacyidea/validate/check"] {
        let otp = site.otp();
        // The OTP alone would do for a caller without a key.
        for (sent, prefix) in [(secret, PASSWORD), (secret, ""), (key, PASSWORD)] {
            let request = form_request(path).header("X-Tessera-Application-Key", sent);
            let request = request.body(format!("user=alice&pass={prefix}{otp}").into()).unwrap();
            let text = site.node().send(request).await.text().replace(' ', "");
            assert_eq!(text == ":-)" || text.contains("\"value\":true"), sent == key, "{path}: {text}");
        }
    }
}

async fn no_secret_is_audited_or_stored(site: &Site<'_>) {
    let (node, mut browser) = (site.node(), site.browser());
    let code = browser.sign_in(&site.wiki.url(""), "alice", PASSWORD, &site.otp()).await.code();
    let (tokens, secret) = (site.wiki.tokens(node, &code).await, site.wiki.secret.clone().unwrap());
    let (cookies, stored) = (browser.cookies.clone(), format!("{:?}", records(node).await));
    assert!(tokens.are_valid(node).await);
    node.post("/oidc/token", &site.wiki.token_form(&code, "")).await;
    assert!(!tokens.are_valid(node).await);
    // An operator has swapped the client ID and the secret.
    let swapped = format!("client_id={secret}&client_secret=wiki");
    node.post("/oidc/token", &site.wiki.token_form(&code, &swapped)).await;
    browser.open(&site.wiki.url(&swapped)).await;
    node.get(&format!("/oidc/userinfo?access_token={}", tokens.access_token)).await;
    browser.open(&format!("/oidc/logout?id_token_hint={}", tokens.id_token)).await;

    node.node.store().wait_for_audit_log().await.unwrap();
    let audit_log = site.admin.get("/audit/trail?from=1").await.text();
    for action in ["oidc/login", "oidc/token", "oidc/logout"] {
        let is_complete = |row: &str| [action, "alice", "wiki"].iter().all(|word| row.contains(word));
        assert!(audit_log.lines().any(is_complete), "{action}");
    }
    assert!(stored.contains("OidcSession"));
    let issued = [&code, &secret, &tokens.access_token, &tokens.id_token].into_iter().chain(cookies.values());
    for secret in issued.map(|secret| &secret[secret.len() - 20..]).chain([PASSWORD, VERIFIER]) {
        assert_eq!(audit_log.lines().find(|row| row.contains(secret)), None);
        assert!(!stored.contains(secret), "{secret}");
    }
}
