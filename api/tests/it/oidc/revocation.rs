//! What ends a session, its codes and its access tokens, and what must not.

use super::browser::{ANSWER_FIELD, Browser};
use super::client::{Client, Tokens, userinfo};
use super::site::{PASSWORD, Site, run_cases};
use crate::cases::cases;
use crate::server::Server;
use crate::test_cluster::{records, restore_records};

cases! {
    access_ends_with_its_grounds: run_cases(&[Server::start().await]);
    revocation_ends_access,
    policies_stop_new_codes,
    enabling_a_token_revives_nothing,
    directory_changes_end_access,
    a_new_application_of_the_same_name_inherits_nothing,
    everything_expires,
    an_outage_uses_nothing_up,
    guesses_by_a_stranger_end_nothing,
}

/// An access token, an unused code and their session.
struct Access<'a> {
    tokens: Tokens,
    code: String,
    browser: Browser<'a>,
}

impl<'a> Access<'a> {
    async fn obtain(site: &Site<'a>, user: &str) -> Self {
        let (mut browser, tokens) = site.sign_in(user).await;
        Self { tokens, code: browser.open(&site.wiki.url("")).await.code(), browser }
    }

    /// Returns which of the three still work.
    async fn check(mut self, site: &Site<'_>, client: &Client) -> [bool; 3] {
        let is_valid = self.tokens.are_valid(site.node()).await;
        let redeemed = client.redeem(site.node(), &self.code, "").await;
        let authorized = self.browser.open(&client.url("")).await;
        assert!(!redeemed.status.is_server_error() && !authorized.status.is_server_error());
        [is_valid, redeemed.status == 200, authorized.returned("code").is_some()]
    }
}

async fn revocation_ends_access(site: &Site<'_>) {
    // Otherwise she would be rejected merely for having no token.
    site.configure("/admin/init", "type=totp&user=alice&genkey=1").await;
    let initial = records(site.node()).await;
    for (path, form, affects_bob) in [
        ("/admin/disable", "serial=alice", false),
        ("/admin/disable", "user=alice", false),
        ("/admin/remove", "serial=alice", false),
        ("/admin/unassign", "serial=alice", false),
        ("/admin/losttoken", "serial=alice", false),
        ("/admin/init", "serial=alice&genkey=1", false),
        ("/admin/tokenrealm", "serial=alice&realms=linotp_admins", false),
        ("/admin/setValidity", "tokens=alice&validityPeriodEnd=1000000000", false),
        ("/admin/endsessions", "user=alice&realm=office", false),
        ("/system/setApplication", "name=wiki&methods=totp", true),
        ("/system/setApplication", "name=wiki&enabled=false", true),
    ] {
        let (alice, bob) = (Access::obtain(site, "alice").await, Access::obtain(site, "bob").await);
        site.configure(path, form).await;
        assert_eq!(alice.check(site, &site.wiki).await, [false; 3], "{path} {form}");
        assert_eq!(bob.check(site, &site.wiki).await, [!affects_bob; 3], "{path} {form}");
        restore_records(site.node(), &initial).await;
    }
}

/// Policies may depend on the browser's address, so they do not apply to the client's requests.
async fn policies_stop_new_codes(site: &Site<'_>) {
    let (mut browser, _) = site.sign_in("alice").await;
    for rule in
        ["user=alice&action=tokentype=totp", "user=alice&action=serial=other", "user=bob&action=authorize"]
    {
        site.configure("/system/setPolicy", &format!("name=p&scope=authorization&realm=office&{rule}")).await;
        browser.open(&site.wiki.url("")).await.assert_no_code(rule);
    }
}

async fn enabling_a_token_revives_nothing(site: &Site<'_>) {
    let (access, mut pending) = (Access::obtain(site, "alice").await, site.browser());
    let form = pending.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD);
    site.configure("/admin/disable", "serial=alice").await;
    site.configure("/admin/enable", "serial=alice").await;
    assert_eq!(access.check(site, &site.wiki).await, [false; 3]);
    assert!(pending.submit(&form, &format!("otp={}", site.otp())).await.asks_for_password());
}

async fn directory_changes_end_access(site: &Site<'_>) {
    site.add("wiki", "groups=admins").await;
    for change in [
        "UPDATE users SET active = 0 WHERE login = 'alice'",
        "UPDATE users SET teams = 'staff' WHERE login = 'alice'",
        "UPDATE users SET id = '2001' WHERE login = 'alice'",
        "DELETE FROM users WHERE login = 'alice'",
    ] {
        let (access, mut pending) = (Access::obtain(site, "alice").await, site.browser());
        let form = pending.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD);
        site.sql(change).await;
        assert_eq!(access.check(site, &site.wiki).await, [false; 3], "{change}");
        pending.submit(&form, &format!("otp={}", site.otp())).await.assert_no_code(change);
        site.sql("UPDATE users SET active = 1, teams = 'admins', id = '1001' WHERE login = 'alice'").await;
    }
}

async fn a_new_application_of_the_same_name_inherits_nothing(site: &Site<'_>) {
    let access = Access::obtain(site, "alice").await;
    site.configure("/system/delApplication", "name=wiki").await;
    assert_eq!(access.check(site, &site.add("wiki", "").await).await, [false, false, true]);
}

async fn everything_expires(site: &Site<'_>) {
    for (seconds, expected) in [
        (60, [true, false, true]),
        (3000, [true, false, true]),
        (3600, [false, false, true]),
        (7 * 3600, [false, false, true]),
        (8 * 3600, [false; 3]),
    ] {
        let access = Access::obtain(site, "alice").await;
        site.age_sessions(seconds).await;
        assert_eq!(access.check(site, &site.wiki).await, expected, "{seconds}");
    }
    let mut pending = site.browser();
    let form = pending.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD);
    site.age_sessions(600).await;
    assert!(pending.submit(&form, &format!("otp={}", site.otp())).await.asks_for_password());
}

async fn an_outage_uses_nothing_up(site: &Site<'_>) {
    let mut access = Access::obtain(site, "alice").await;
    site.sql("ALTER TABLE users RENAME TO away").await;
    assert_eq!(site.wiki.redeem(site.node(), &access.code, "").await.status, 503);
    assert_eq!(userinfo(site.node(), &access.tokens.access_token).await.status, 503);
    assert_eq!(site.attempt(&site.wiki.url(""), "alice").await.status, 503);
    let silent = access.browser.open(&site.wiki.url("prompt=none")).await;
    assert_eq!(silent.returned("error").as_deref(), Some("temporarily_unavailable"), "{}", silent.summary());
    site.sql("ALTER TABLE away RENAME TO users").await;
    assert_eq!(access.check(site, &site.wiki).await, [true; 3]);
}

/// The stranger has the password, starts many sign-ins and locks the token.
async fn guesses_by_a_stranger_end_nothing(site: &Site<'_>) {
    site.configure("/admin/set", "serial=alice&MaxFailCount=2").await;
    let (access, url) = (Access::obtain(site, "alice").await, site.wiki.url(""));
    for _ in 0..40 {
        site.browser().enter_password(&url, "alice", PASSWORD).await;
    }
    for otp in ["000000", "000001", &site.otp()] {
        site.browser().sign_in(&url, "alice", PASSWORD, otp).await.assert_no_code(otp);
    }
    assert_eq!(access.check(site, &site.wiki).await, [true; 3]);
}
