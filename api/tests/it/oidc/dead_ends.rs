//! Users who know their password but cannot sign in.

use std::net::Ipv4Addr;

use super::browser::{ANSWER_FIELD, Browser, encode};
use super::site::{PASSWORD, Site, run_cases, without_challenge};
use crate::cases::cases;
use crate::floods::settings;
use crate::server::Server;

const NO_METHOD: &str = "You need a sign-in method";

cases! {
    a_dead_end_is_explained_and_harms_nothing_else:
        run_cases(&[Server::start_with_settings(settings(10, 10)).await]);
    a_missing_method_is_a_rejected_login,
    a_temporary_password_is_a_method_until_it_is_spent,
    only_the_password_reveals_a_non_member,
    correct_passwords_do_not_block_an_address,
    an_abandoned_sign_in_keeps_the_session,
    an_invalid_issuer_is_named,
}

async fn assert_audited(site: &Site<'_>, detail: &str) {
    site.node().node.store().wait_for_audit_log().await.unwrap();
    let log = site.admin.get("/audit/trail?from=1").await.text();
    let row = log.lines().rfind(|row| row.contains("oidc/login")).unwrap();
    assert!(row.contains(detail) && !row.contains("second factor needed"), "{detail}: {row}");
}

async fn assert_no_method(site: &Site<'_>, url: &str, user: &str, detail: &str) {
    let page = site.browser().enter_password(url, user, PASSWORD).await;
    assert!(page.text().contains(NO_METHOD), "{detail}: {}", page.summary());
    assert_audited(site, detail).await;
}

async fn a_missing_method_is_a_rejected_login(site: &Site<'_>) {
    let (wiki, shop) = (site.wiki.url(""), site.add("shop", "methods=totp").await.url(""));
    assert_no_method(site, &wiki, "carol", "has no tokens").await;
    assert_no_method(site, &shop, "bob", "does not allow this method").await;
    site.configure("/admin/set", "serial=bob&MaxFailCount=1").await;
    site.browser().sign_in(&wiki, "bob", PASSWORD, "000000").await;
    assert_no_method(site, &wiki, "bob", "Failcounter exceeded").await;
    for (action, detail) in [("tokentype=totp", "tokentype policy"), ("serial=other", "serial policy")] {
        site.policy("authorization", action).await;
        assert_no_method(site, &wiki, "alice", detail).await;
    }
    // No code is entered, so the server is never asked.
    site.policy("authentication", "forward_server=https://old.invalid/validate/check").await;
    assert_no_method(site, &shop, "carol", "does not allow this method").await;
}

async fn a_temporary_password_is_a_method_until_it_is_spent(site: &Site<'_>) {
    site.admin.enroll("spare", "user=bob").await;
    let lost = site.configure("/admin/losttoken", "serial=bob&max_logins=1").await;
    let (url, mut browser) = (site.wiki.url(""), site.browser());
    let choice = browser.enter_password(&url, "bob", PASSWORD).await.form(lost["serial"].as_str().unwrap());
    let form = browser.submit(&choice, "").await.form(ANSWER_FIELD);
    browser.submit(&form, &format!("otp={}", encode(lost["password"].as_str().unwrap()))).await.code();
    site.configure("/admin/disable", "serial=spare").await;
    assert_no_method(site, &url, "bob", "sucess counter exceeded").await;
}

async fn only_the_password_reveals_a_non_member(site: &Site<'_>) {
    let (url, mut browser) = (site.add("vault", "groups=admins").await.url(""), site.browser());
    let page = browser.enter_password(&url, "bob", PASSWORD).await;
    assert!(page.status == 403 && browser.cookies.is_empty(), "{}", page.summary());
    assert_audited(site, "in none of the groups").await;

    let unknown = browser.enter_password(&url, "nobody", PASSWORD).await;
    let wrong = browser.enter_password(&url, "bob", "wrong").await;
    assert_audited(site, "wrong user password").await;
    site.configure(
        "/system/setPolicy",
        "name=lan&scope=authorization&realm=office&user=*&action=authorize&client=192.0.2.9",
    )
    .await;
    for page in [wrong, browser.enter_password(&url, "bob", PASSWORD).await] {
        assert_eq!(
            (page.status, without_challenge(&page).replace("bob", "nobody")),
            (unknown.status, without_challenge(&unknown))
        );
    }
}

async fn correct_passwords_do_not_block_an_address(site: &Site<'_>) {
    site.sql(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n WHERE i < 22)
        INSERT INTO users (id, login, teams) SELECT 2000 + i, 'user' || i, 'staff' FROM n",
    )
    .await;
    let (wiki, vault) = (site.wiki.url(""), site.add("vault", "groups=admins").await.url(""));
    let office = || Browser { address: Ipv4Addr::new(192, 0, 2, 1), ..site.browser() };
    for (url, expected) in [(&vault, "You have no access"), (&wiki, NO_METHOD)] {
        let visits = (1..=22).map(|number| async move {
            office().enter_password(url, &format!("user{number}"), PASSWORD).await
        });
        for page in futures::future::join_all(visits).await {
            assert!(page.text().contains(expected), "{}", page.summary());
        }
    }
    office().sign_in(&vault, "alice", PASSWORD, &site.otp()).await.code();
}

async fn an_abandoned_sign_in_keeps_the_session(site: &Site<'_>) {
    let (wiki, shop) = (site.wiki.url(""), site.add("shop", "methods=totp").await.url(""));
    let ((mut browser, _), mut thief) = (site.sign_in("alice").await, site.browser());
    for age in [0, 1000] {
        browser.enter_password(&shop, "alice", PASSWORD).await;
        site.age_sessions(age).await;
        site.tokens(&mut browser, &site.wiki, "").await;
    }
    assert!(browser.open(&site.wiki.url("max_age=999")).await.asks_for_password());
    thief.enter_password(&shop, "alice", PASSWORD).await;
    assert!(thief.open(&wiki).await.asks_for_password());
    browser.enter_password(&shop, "bob", PASSWORD).await;
    assert!(browser.open(&wiki).await.asks_for_password());
}

async fn an_invalid_issuer_is_named(site: &Site<'_>) {
    site.configure("/system/setConfig", "selfservice.url=http://portal.example.org").await;
    let page = site.browser().open(&site.wiki.url("")).await;
    assert!(page.text().contains("selfservice.url"), "{}", page.summary());
}
