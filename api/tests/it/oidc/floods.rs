//! Floods of well-formed requests. `../floods.rs` sends malformed ones to every route.

use std::net::Ipv4Addr;
use std::time::Instant;

use tessera_core::record::{Record, UserSession};

use super::browser::{ANSWER_FIELD, Browser, PASSWORD_FIELD};
use super::client::Tokens;
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::floods::{CommitMeter, settings};
use crate::server::Server;
use crate::test_cluster::records;

const FAILURES_PER_MINUTE: u64 = 4;

cases! {
    floods_neither_fill_the_log_nor_block_users: run_cases(&[start_with_low_limits().await]);
    anonymous_requests_write_within_the_limit,
    bad_codes_do_not_block_a_client,
    a_session_does_not_grow_without_bound,
    a_password_writes_within_the_limit,
    guesses_are_throttled,
    a_burst_of_guesses_is_throttled,
}

async fn start_with_low_limits() -> Server {
    Server::start_with_settings(settings(FAILURES_PER_MINUTE, FAILURES_PER_MINUTE)).await
}

/// Returns a browser whose address is not exempt from the limits.
fn stranger<'a>(site: &Site<'a>, number: u8) -> Browser<'a> {
    Browser { address: Ipv4Addr::new(192, 0, 2, number), ..site.browser() }
}

async fn anonymous_requests_write_within_the_limit(site: &Site<'_>) {
    site.policy("enrollment", "fido2_rp_id=example.org").await;
    let spa = site.add("spa", "public=true").await;
    let code = site.attempt(&spa.url(""), "alice").await.code();
    let tokens = spa.tokens(site.node(), &code).await;
    let (token, login) = (|| "/oidc/token".to_owned(), spa.url("").replace("authorize", "login"));
    let requests = [
        (spa.url(""), None),
        (spa.url("prompt=none"), None),
        (spa.url("scope=other"), None),
        (spa.url("redirect_uri=https://evil.example/"), None),
        (login.clone(), Some("username=user#&password=wrong".to_owned())),
        (login, Some("transaction=#&otp={}".to_owned())),
        (spa.url("").replace("authorize", "confirm"), Some("do=ask&serial=alice".to_owned())),
        (format!("/oidc/logout?id_token_hint={}", tokens.id_token), None),
        ("/oidc/userinfo".to_owned(), Some(format!("access_token={}", tokens.access_token))),
        ("/oidc/userinfo".to_owned(), Some(format!("access_token={code}#"))),
        (token(), Some(site.wiki.token_form(&code, "client_secret=wrong"))),
        (token(), Some(spa.token_form(&code, "code_verifier"))),
        (token(), Some(spa.token_form(&code, ""))),
    ];
    let before = records(site.node()).await.len();
    for (number, (url, body)) in (1..).zip(requests) {
        let meter = CommitMeter::start(site.node());
        for round in 0..50 {
            let body = body.as_ref().map(|body| body.replace('#', &format!("{round}")));
            stranger(site, number).send(&url, body.as_deref()).await;
        }
        // Failed logins, other audit rows and the spraying count each have an allowance.
        meter.expect_at_most(3 * FAILURES_PER_MINUTE + 1, &format!("{url} {body:?}"));
    }
    assert!(records(site.node()).await.len() < before + 30, "anonymous requests are stored");
}

/// Anyone can make a client's server send bad codes, by visiting its redirect URI.
async fn bad_codes_do_not_block_a_client(site: &Site<'_>) {
    let (mut server, (mut browser, _)) = (stranger(site, 100), site.sign_in("alice").await);
    let code = browser.open(&site.wiki.url("")).await.code();
    for _ in 0..60 {
        let reply = server.send("/oidc/token", Some(&site.wiki.token_form("x.y", ""))).await;
        assert!(reply.status.is_client_error());
    }
    let form = site.wiki.token_form(&code, "");
    let tokens = Tokens::read(&server.send("/oidc/token", Some(&form)).await);
    server.send("/oidc/token", Some(&form)).await.assert_token_error("invalid_grant", "replay");
    assert!(!tokens.are_valid(site.node()).await, "the flood has suppressed the revocation");
}

async fn a_session_does_not_grow_without_bound(site: &Site<'_>) {
    let (shop, (mut browser, tokens)) = (site.add("shop", "").await, site.sign_in("alice").await);
    for _ in 0..60 {
        browser.open(&shop.url("prompt=none")).await.code();
    }
    let count = |record: Record| match record.into_session() {
        Some((UserSession::Oidc(session), _)) => session.authorizations.len(),
        _ => 0,
    };
    assert!(records(site.node()).await.into_values().map(count).sum::<usize>() <= 32);
    assert!(tokens.are_valid(site.node()).await, "one application displaces another's access token");
}

async fn a_password_writes_within_the_limit(site: &Site<'_>) {
    let form = site.browser().open(&site.wiki.url("")).await.form(PASSWORD_FIELD);
    let meter = CommitMeter::start(site.node());
    for _ in 0..200 {
        stranger(site, 101).send(&form.action, Some(&format!("username=bob&password={PASSWORD}"))).await;
    }
    meter.expect_at_most(120, "pending sign-ins");
}

async fn guesses_are_throttled(site: &Site<'_>) {
    let (url, mut browser) = (site.wiki.url(""), site.browser());
    let first = browser.open(&url).await.form(PASSWORD_FIELD);
    let second = browser.enter_password(&url, "alice", PASSWORD).await.form(ANSWER_FIELD);
    for (form, typed) in [(first, "username=carol&password=wrong"), (second, "otp=000000")] {
        // Each guess has its own address, so only the user's limit applies.
        let (began, mut checked) = (Instant::now(), 0);
        for number in 200..215 {
            let mut guesser = Browser { cookies: browser.cookies.clone(), ..stranger(site, number) };
            checked += u64::from(guesser.submit(&form, typed).await.status != 429);
        }
        let allowed = FAILURES_PER_MINUTE + 1 + (began.elapsed().as_secs() + 1) * FAILURES_PER_MINUTE / 60;
        assert!((1..=allowed).contains(&checked), "{typed}: {checked}");
    }
}

async fn a_burst_of_guesses_is_throttled(site: &Site<'_>) {
    let form = site.browser().open(&site.wiki.url("")).await.form(PASSWORD_FIELD);
    for (url, name) in [(form.action.as_str(), "nobody"), ("/selfservice/login", "no-one")] {
        let (began, body) = (Instant::now(), &format!("username={name}&password=wrong"));
        let guess = |number| async move { stranger(site, number).send(url, Some(body)).await.status };
        let statuses = futures::future::join_all((150..180).map(guess)).await;
        let checked: u64 = statuses.into_iter().map(|status| u64::from(status != 429)).sum();
        let allowed = FAILURES_PER_MINUTE + 1 + (began.elapsed().as_secs() + 1) * FAILURES_PER_MINUTE / 60;
        assert!((1..=allowed).contains(&checked), "{url}: {checked}");
    }
}
