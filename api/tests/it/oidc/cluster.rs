//! Any node continues what another began, and each secret works once.

use futures::future::join_all;

use super::browser::ANSWER_FIELD;
use super::client::{Tokens, is_signed};
use super::saml;
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::form_request;
use crate::test_cluster::TestCluster;

cases! {
    three_nodes_act_as_one_provider: run_cases(&TestCluster::start_with_long_timeouts().await.servers);
    every_step_runs_on_another_node,
    every_step_of_saml_runs_on_another_node,
    one_code_sent_to_three_nodes_yields_one_token,
    one_refresh_token_sent_to_three_nodes_yields_one_successor,
    one_otp_sent_to_three_nodes_yields_one_code,
    simultaneous_requests_of_one_session_lose_nothing,
    an_idempotency_key_yields_no_second_token,
}

async fn every_step_runs_on_another_node(site: &Site<'_>) {
    for first in 0..3 {
        let (client, mut browser) = (site.add(&format!("app{first}"), "").await, site.browser());
        browser.requests = first;
        let code = browser.sign_in(&client.url(""), "alice", PASSWORD, &site.otp()).await.code();
        let tokens = client.tokens(&site.nodes[(browser.requests + 1) % 3], &code).await;
        for node in site.nodes {
            assert!(
                tokens.are_valid(node).await
                    && is_signed(&tokens.id_token, &node.get("/oidc/jwks").await.json())
            );
        }
        site.tokens(&mut browser, &site.wiki, "prompt=none").await;
        browser.open(&format!("/oidc/logout?id_token_hint={}", tokens.id_token)).await;
        assert_eq!(join_all(site.nodes.iter().map(|node| tokens.are_valid(node))).await, [false; 3]);
    }
}

async fn every_step_of_saml_runs_on_another_node(site: &Site<'_>) {
    saml::add(site, "name_id=login").await;
    for first in 0..3 {
        let mut browser = site.browser();
        browser.requests = first;
        let response = saml::sign_in(site, &mut browser, &saml::request(""), "alice").await;
        assert_eq!(response.text("saml:NameID"), ["alice"]);
        for node in site.nodes {
            let metadata = saml::Xml(node.get("/saml/metadata").await.text());
            assert_eq!(metadata.text("ds:X509Certificate"), response.text("ds:X509Certificate")[..1]);
        }
    }
}

async fn one_code_sent_to_three_nodes_yields_one_token(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    for _ in 0..15 {
        let code = browser.open(&site.wiki.url("")).await.code();
        let mut replies = join_all(site.nodes.iter().map(|node| site.wiki.redeem(node, &code, ""))).await;
        replies.sort_by_key(|reply| reply.status);
        for reply in &replies[1..] {
            reply.assert_token_error("invalid_grant", "a second redemption");
        }
        assert!(
            !Tokens::read(&replies[0]).are_valid(site.node()).await,
            "the other attempts revoke the token"
        );
    }
}

async fn one_otp_sent_to_three_nodes_yields_one_code(site: &Site<'_>) {
    let (typed, mut pending) = (format!("otp={}", site.otp()), Vec::new());
    for first in 0..3 {
        let mut browser = site.browser();
        browser.requests = first;
        pending.push((
            browser.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD),
            browser,
        ));
    }
    let replies = join_all(pending.iter_mut().map(|(form, browser)| browser.submit(form, &typed))).await;
    assert_eq!(replies.iter().filter_map(|reply| reply.returned("code")).count(), 1);
}

/// A browser restores its tabs.
async fn simultaneous_requests_of_one_session_lose_nothing(site: &Site<'_>) {
    let (browser, _) = site.sign_in("alice").await;
    let tabs = (0..6).map(async |first| {
        let mut tab = browser.clone();
        tab.requests = first;
        site.tokens(&mut tab, &site.wiki, "").await
    });
    for tokens in join_all(tabs).await {
        assert!(tokens.are_valid(site.node()).await);
    }
}

async fn an_idempotency_key_yields_no_second_token(site: &Site<'_>) {
    let code = site.attempt(&site.wiki.url(""), "alice").await.code();
    for status in [200, 400] {
        let request = form_request("/oidc/token").header("Idempotency-Key", "0123456789abcdef");
        let reply = site.node().send(request.body(site.wiki.token_form(&code, "").into()).unwrap()).await;
        assert_eq!(reply.status, status);
    }
}

async fn one_refresh_token_sent_to_three_nodes_yields_one_successor(site: &Site<'_>) {
    let (shop, (mut browser, _)) =
        (site.add("shop", "refresh_tokens=true").await, site.sign_in("alice").await);
    let mut token = site.tokens(&mut browser, &shop, "").await.refresh_token;
    for _ in 0..3 {
        let replies = join_all(site.nodes.iter().map(|node| shop.refresh(node, &token))).await;
        let successors: Vec<_> = replies.iter().map(|reply| Tokens::read(reply).refresh_token).collect();
        assert!(successors.iter().all(|successor| *successor == successors[0] && *successor != token));
        token.clone_from(&successors[0]);
    }
}
