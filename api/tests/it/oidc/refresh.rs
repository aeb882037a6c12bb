//! Refresh tokens (RFC 6749 section 6, RFC 9700 section 4.14, Core section 12).

use super::client::{Client, Tokens};
use super::site::{Site, run_cases};
use crate::cases::cases;
use crate::server::Server;

cases! {
    refresh_tokens_carry_revocation_to_the_client: run_cases(&[Server::start().await]);
    only_an_application_that_asks_gets_one,
    a_replaced_token_revokes_its_successors,
    a_retry_after_a_lost_reply_signs_nobody_out,
    a_refresh_repeats_the_checks,
    a_replayed_code_revokes_its_refresh_token,
}

async fn start(site: &Site<'_>, id: &str, changes: &str) -> (Client, Tokens) {
    let (client, (mut browser, _)) =
        (site.add(id, &format!("refresh_tokens=true&{changes}")).await, site.sign_in("alice").await);
    let tokens = site.tokens(&mut browser, &client, "scope=openid groups").await;
    (client, tokens)
}

async fn next(site: &Site<'_>, client: &Client, tokens: &Tokens) -> Tokens {
    Tokens::read(&client.refresh(site.node(), &tokens.refresh_token).await)
}

async fn assert_rejected(site: &Site<'_>, client: &Client, tokens: &Tokens, case: &str) {
    client.refresh(site.node(), &tokens.refresh_token).await.assert_token_error("invalid_grant", case);
}

async fn only_an_application_that_asks_gets_one(site: &Site<'_>) {
    assert_eq!(site.sign_in("alice").await.1.refresh_token, "");
    let (shop, first) = start(site, "shop", "token_lifetime=300").await;
    assert_eq!(first.claims["exp"].as_u64().unwrap() - first.claims["iat"].as_u64().unwrap(), 300);
    site.age_sessions(400).await;
    assert!(!first.are_valid(site.node()).await);
    assert_rejected(site, &start(site, "blog", "").await.0, &first, "another client").await;
    let wrong = Client { secret: Some("wrong".to_owned()), ..shop.clone() };
    wrong
        .refresh(site.node(), &first.refresh_token)
        .await
        .assert_token_error("invalid_client", "a wrong secret");
    let second = next(site, &shop, &first).await;
    assert!(second.are_valid(site.node()).await && second.claims.get("nonce").is_none());
    assert_eq!(
        ["sub", "sid", "groups"].map(|name| &second.claims[name]),
        ["sub", "sid", "groups"].map(|name| &first.claims[name])
    );
    site.configure("/system/setApplication", "name=shop&refresh_tokens=false").await;
    assert_rejected(site, &shop, &second, "turned off").await;
}

async fn a_replaced_token_revokes_its_successors(site: &Site<'_>) {
    let (shop, first) = start(site, "shop", "public=true").await;
    let third = next(site, &shop, &next(site, &shop, &first).await).await;
    assert_rejected(site, &shop, &first, "replaced twice").await;
    assert_rejected(site, &shop, &third, "its successor").await;
    assert!(!third.are_valid(site.node()).await);
}

async fn a_retry_after_a_lost_reply_signs_nobody_out(site: &Site<'_>) {
    let (shop, first) = start(site, "shop", "").await;
    let (lost, again) = (next(site, &shop, &first).await, next(site, &shop, &first).await);
    assert_eq!((&lost.refresh_token, &lost.access_token), (&again.refresh_token, &again.access_token));
    site.age_sessions(120).await;
    let late = next(site, &shop, &first).await;
    assert!(late.are_valid(site.node()).await && !lost.are_valid(site.node()).await);
    assert_rejected(site, &shop, &lost, "the reply was not lost, so the retry came from a thief").await;
    assert_rejected(site, &shop, &late, "the thief's token").await;
}

async fn a_refresh_repeats_the_checks(site: &Site<'_>) {
    let (shop, tokens) = start(site, "shop", "groups=staff").await;
    site.sql("UPDATE users SET teams = 'staff' WHERE login = 'alice'").await;
    let tokens = next(site, &shop, &tokens).await;
    assert_eq!(tokens.claims["groups"], serde_json::json!(["staff"]));
    site.sql("UPDATE users SET teams = '' WHERE login = 'alice'").await;
    assert_rejected(site, &shop, &tokens, "no longer in the group").await;

    let (blog, tokens) = start(site, "blog", "").await;
    site.age_sessions(9 * 3600).await;
    assert_rejected(site, &blog, &tokens, "the session has expired").await;
    let (chat, tokens) = start(site, "chat", "").await;
    site.configure("/admin/block", "user=alice").await;
    assert_rejected(site, &chat, &tokens, "blocked").await;
}

async fn a_replayed_code_revokes_its_refresh_token(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    for (id, is_public) in [("shop", false), ("app", true)] {
        let client =
            site.add(id, &format!("refresh_tokens=true&token_lifetime=300&public={is_public}")).await;
        for age in [0, 400] {
            let code = browser.open(&client.url("")).await.code();
            let mut tokens = client.tokens(site.node(), &code).await;
            if is_public {
                client
                    .redeem(site.node(), &code, "code_verifier")
                    .await
                    .assert_token_error("invalid_grant", id);
            }
            tokens = next(site, &client, &tokens).await;
            site.age_sessions(age).await;
            // This saves the session, which forgets what has expired.
            browser.open(&site.wiki.url("")).await.code();
            client.redeem(site.node(), &code, "").await.assert_token_error("invalid_grant", "a used code");
            assert_rejected(site, &client, &tokens, &format!("{id} after {age} s")).await;
        }
    }
}
