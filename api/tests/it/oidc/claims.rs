//! What the ID token and `/oidc/userinfo` say about a user (Core, sections 2 and 5).

use serde_json::{Value, json};

use super::browser::parse;
use super::client::{Client, Tokens, userinfo};
use super::site::{Site, run_cases};
use crate::cases::cases;
use crate::server::{Server, form_request};

cases! {
    claims_are_truthful: run_cases(&[Server::start().await]);
    scopes_select_the_claims,
    an_application_chooses_its_claims,
    unknown_parameters_and_form_post_are_accepted,
    a_failed_token_request_is_no_successful_login,
    only_the_operator_vouches_for_addresses,
    userinfo_is_current_and_takes_a_post,
    single_sign_on_keeps_the_time_and_methods_of_the_sign_in,
    the_subject_follows_the_person_and_not_the_login,
}

/// Leaves out the claims that need no scope, and `email_verified` unless it is true.
fn personal(mut claims: Value) -> Value {
    let protocol = ["iss", "sub", "aud", "azp", "exp", "iat", "auth_time", "nonce", "amr", "at_hash", "sid"];
    claims
        .as_object_mut()
        .unwrap()
        .retain(|name, value| !protocol.contains(&name.as_str()) && *value != false);
    claims
}

async fn scopes_select_the_claims(site: &Site<'_>) {
    let profile = json!({ "name": "Alice Adams", "given_name": "Alice", "family_name": "Adams", "preferred_username": "alice" });
    for (user, scope, expected) in [
        ("alice", "", json!({})),
        ("alice@office", "profile", profile),
        ("alice", "email", json!({ "email": "alice@example.com" })),
        ("alice", "groups", json!({ "groups": ["admins", "staff"] })),
        // Section 5.3.2: empty claims are omitted.
        ("bob", "groups email profile", json!({ "preferred_username": "bob", "groups": ["staff"] })),
    ] {
        let code = site.attempt(&site.wiki.url(format!("scope=openid {scope}").trim()), user).await.code();
        let tokens = site.wiki.tokens(site.node(), &code).await;
        assert_eq!(personal(userinfo(site.node(), &tokens.access_token).await.json()), expected);
        assert_eq!(personal(tokens.claims), expected);
    }
}

async fn only_the_operator_vouches_for_addresses(site: &Site<'_>) {
    let shop = site.add("shop", "email_verified=true").await;
    for (user, client, expected) in
        [("alice", &shop, true), ("alice", &site.wiki, false), ("bob", &shop, false)]
    {
        let tokens = site.tokens(&mut site.sign_in(user).await.0, client, "scope=openid email").await;
        assert_eq!(tokens.claims["email_verified"] == true, expected, "{user} at {}", client.id);
    }
}

async fn userinfo_is_current_and_takes_a_post(site: &Site<'_>) {
    let tokens = site.tokens(&mut site.sign_in("alice").await.0, &site.wiki, "scope=openid groups").await;
    site.sql("UPDATE users SET teams = 'staff'").await;
    let request =
        form_request("/oidc/userinfo").header("authorization", format!("bearer {}", tokens.access_token));
    let reply = site.node().send(request.body("".into()).unwrap()).await;
    assert_eq!(reply.json(), json!({ "sub": tokens.claims["sub"], "groups": ["staff"] }));
    // RFC 6750, section 3.1: a request without a token gets no error code.
    let anonymous = site.node().get("/oidc/userinfo").await;
    let challenge = anonymous.header("www-authenticate");
    assert!(anonymous.status == 401 && challenge.starts_with("Bearer") && !challenge.contains("error"));
}

async fn single_sign_on_keeps_the_time_and_methods_of_the_sign_in(site: &Site<'_>) {
    let now = || site.node().node.store().now().seconds();
    let (before, (mut browser, first), after) = (now(), site.sign_in("alice").await, now());
    let [signed_in, issued, expires] =
        ["auth_time", "iat", "exp"].map(|name| first.claims[name].as_u64().unwrap());
    assert!([before, signed_in, issued, after].is_sorted() && expires == issued + 3600, "{first:?}");
    site.age_sessions(1000).await;
    let later = site.tokens(&mut browser, &site.add("shop", "").await, "").await.claims;
    assert_eq!(later["auth_time"], signed_in - 1000);
    assert_eq!([&later["amr"], &later["sub"]], [&first.claims["amr"], &first.claims["sub"]]);
}

async fn the_subject_follows_the_person_and_not_the_login(site: &Site<'_>) {
    let subject = async |user: &str| site.sign_in(user).await.1.claims["sub"].as_str().unwrap().to_owned();
    let first = subject("alice").await;
    assert!(first.is_ascii() && first.len() <= 255 && first != subject("bob").await);

    site.configure("/admin/remove", "serial=alice").await;
    site.admin.enroll("replacement", "user=alice").await;
    assert_eq!(subject("alice").await, first, "a new token");
    site.sql("UPDATE users SET login = 'alicia' WHERE login = 'alice'").await;
    site.configure("/admin/unblock", "user=alicia&same_as=alice").await;
    assert_eq!(subject("alicia").await, first, "a new login");

    site.sql("DELETE FROM users WHERE id = '1001'; UPDATE users SET login = 'alicia' WHERE id = '1003'")
        .await;
    site.admin.enroll("newcomer", "user=alicia").await;
    assert_ne!(subject("alicia").await, first, "a new holder of the login");
}

async fn an_application_chooses_its_claims(site: &Site<'_>) {
    let (shop, (mut browser, _)) =
        (site.add("shop", "claim_groups=staff&claim_email=false").await, site.sign_in("alice").await);
    for (change, groups) in [
        ("enabled=true", json!(["staff"])),
        ("claim_groups=", json!([])),
        ("claim_groups[]=staff&claim_groups[]=admins,staff", json!(["admins", "staff"])),
        ("claim_groups[]=", json!([])),
        ("claim_groups=*", json!(["admins", "staff"])),
    ] {
        site.configure("/system/setApplication", &format!("name=shop&{change}")).await;
        let tokens = site.tokens(&mut browser, &shop, "scope=openid email groups").await;
        for claims in [userinfo(site.node(), &tokens.access_token).await.json(), tokens.claims] {
            assert_eq!(
                (&claims["groups"], claims.get("email"), claims.get("email_verified")),
                (&groups, None, None)
            );
        }
    }
}

async fn unknown_parameters_and_form_post_are_accepted(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    let page = browser.open(&site.wiki.url("response_mode=form_post")).await;
    assert_eq!(page.headers.get_all("referrer-policy").iter().collect::<Vec<_>>(), ["strict-origin"]);
    let form = page.form(&format!("action=\"{}\"", site.wiki.redirect_uri()));
    let fields = parse(&form.fields);
    let code = fields.iter().find(|(name, _)| name.as_str() == "code").unwrap().1.clone();
    let tokens =
        Tokens::read(&site.node().post("/oidc/token?p=x&p=y", &site.wiki.token_form(&code, "")).await);
    let reply = site
        .node()
        .post("/oidc/userinfo?schema=openid", &format!("access_token={}", tokens.access_token))
        .await;
    assert_eq!(reply.json()["sub"], tokens.claims["sub"]);
}

async fn a_failed_token_request_is_no_successful_login(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    let outdated = Client { secret: Some("outdated".to_owned()), ..site.wiki.clone() };
    let last_login =
        async || site.admin.get("/admin/why?user=alice&application=wiki").await.value()["last_login"].clone();
    outdated.redeem(site.node(), "a guess", "").await.assert_token_error("invalid_client", "no code");
    assert_eq!(last_login().await["result"], "accepted");
    let code = browser.open(&site.wiki.url("")).await.code();
    outdated.redeem(site.node(), &code, "").await.assert_token_error("invalid_client", "a real code");
    assert!(last_login().await["detail"].as_str().unwrap().contains("wrong client secret"));
    let listed = site.admin.get("/system/getApplications?name=wiki").await.value();
    assert_eq!(listed["applications"][0]["recent_logins"][0]["reason"], "token_request_failed");
}
