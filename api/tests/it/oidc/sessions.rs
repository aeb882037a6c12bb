//! Which sessions yield a code, and for which applications.

use super::browser::{ANSWER_FIELD, Browser, Form, PASSWORD_FIELD};
use super::site::{PASSWORD, RESOLVER, Site, run_cases, without_challenge};
use crate::cases::cases;
use crate::server::Server;

cases! {
    only_two_factors_yield_a_code: run_cases(&[Server::start().await]);
    no_policy_lets_a_password_suffice,
    both_factors_must_be_right_and_fresh,
    a_planted_cookie_stays_worthless,
    self_service_sessions_yield_no_code,
    the_session_does_not_open_self_service,
    each_application_checks_its_own_rules,
    a_sign_in_cannot_be_finished_at_a_stricter_application,
    a_desktop_app_needs_a_click_that_no_other_site_can_send,
}

async fn a_desktop_app_needs_a_click_that_no_other_site_can_send(site: &Site<'_>) {
    let client = site.add("desktop", "public=true&redirect_uris=http://127.0.0.1/cb").await;
    let (url, (mut browser, _)) =
        (client.url("redirect_uri=http://127.0.0.1:45678/cb"), site.sign_in("alice").await);
    let page = browser.open(&url).await;
    assert!(page.text().contains("Continue to desktop as alice"), "{}", page.summary());
    assert!(page.header("content-security-policy").contains("frame-ancestors 'none'"));
    for forged in ["do=continue", "do=continue&csrf_token=x"] {
        browser.navigate(&url, Some(forged)).await.assert_no_code(forged);
    }
    let reply = browser.submit(&page.form("action=\"/oidc/authorize"), "").await;
    assert!(reply.header("location").starts_with("http://127.0.0.1:45678/cb?code="), "{}", reply.summary());
}

async fn assert_yields_no_code(site: &Site<'_>, browser: &Browser<'_>, case: &str) {
    let url = site.wiki.url("");
    for step in ["authorize", "login", "confirm", "waiting"] {
        let mut browser = browser.clone();
        let page = browser.open(&url.replace("authorize", step)).await;
        page.assert_no_code(case);
        browser.force_step(&url, &page, "do=answer").await.assert_no_code(case);
    }
    let silent = browser.clone().open(&site.wiki.url("prompt=none")).await;
    assert_eq!(silent.returned("error").as_deref(), Some("login_required"), "{case}");
}

async fn no_policy_lets_a_password_suffice(site: &Site<'_>) {
    site.policy("authentication", "passthru, passOnNoToken, otppin=password").await;
    site.policy("selfservice", "mfa_login, mfa_passOnNoToken, enrollTOTP").await;
    site.policy("enrollment", "autoenrollment=totp, autoassignment").await;
    site.configure("/system/setConfig", "PassOnUserNoToken=True&PassOnUserNotFound=True").await;
    site.configure("/admin/init", &format!("type=spass&user=bob&pin={PASSWORD}")).await;
    site.configure("/admin/init", &format!("type=pw&user=bob&otpkey={PASSWORD}")).await;
    site.admin.enroll("unassigned", "realm=office").await;
    for (user, otp) in
        [("alice", ""), ("bob", PASSWORD), ("carol", PASSWORD), ("carol", &site.otp()), ("nobody", "")]
    {
        let mut browser = site.browser();
        browser.sign_in(&site.wiki.url(""), user, PASSWORD, otp).await.assert_no_code(user);
        assert_yields_no_code(site, &browser, user).await;
    }
}

async fn both_factors_must_be_right_and_fresh(site: &Site<'_>) {
    site.policy("authentication", "otppin=only_otp").await;
    let (url, otp, mut browser) = (site.wiki.url(""), site.otp(), site.browser());
    let (form, mut pages) = (browser.open(&url).await.form(PASSWORD_FIELD), Vec::new());
    for user in ["alice", "nobody"] {
        let page = browser.submit(&form, &format!("username={user}&password=wrong&otp={otp}")).await;
        assert!(page.asks_for_password() && browser.cookies.is_empty());
        pages.push((page.status, without_challenge(&page).replace(user, "")));
    }
    assert_eq!(pages[0], pages[1], "the page reveals which users exist");

    let page = browser.enter_password(&url, "carol", PASSWORD).await;
    let foreign = format!("do=answer&serial=alice&username=alice&otp={otp}");
    browser.force_step(&url, &page, &foreign).await.assert_no_code("another user's token");

    let retry = browser.sign_in(&url, "alice", PASSWORD, "000000").await.form(ANSWER_FIELD);
    assert_eq!(site.admin.get("/admin/show?serial=alice").await.value()["data"][0]["LinOtp.FailCount"], 1);
    browser.submit(&retry, &format!("otp={otp}")).await.code();
    site.browser().sign_in(&url, "alice", PASSWORD, &otp).await.assert_no_code("a used OTP");
    assert_eq!(site.node().post("/validate/check", &format!("user=alice&pass={otp}")).await.value(), false);
}

async fn a_planted_cookie_stays_worthless(site: &Site<'_>) {
    let mut thief = site.browser();
    let form = thief.enter_password(&site.wiki.url(""), "alice", PASSWORD).await.form(ANSWER_FIELD);
    thief.clone().submit(&form, &format!("otp={}", site.otp())).await.code();
    assert_yields_no_code(site, &thief, "session fixation").await;
}

async fn self_service_sessions_yield_no_code(site: &Site<'_>) {
    let (name, _) = site.sign_in("bob").await.0.cookies.pop_first().unwrap();
    let invitation = site.configure("/admin/invite", "user=carol&realm=office&send=false").await;
    let link = site.browser().open(invitation["link"].as_str().unwrap()).await.form("name=\"key\"");
    let password = format!("username=alice&password={PASSWORD}");
    for (policy, path, form) in [
        ("mfa_login=false", "/selfservice/login", password.clone()),
        ("mfa_login=false", "/userservice/login", password.clone()),
        ("mfa_login", "/selfservice/login", format!("{password}&otp={}", site.otp())),
        ("mfa_login", "/selfservice/link", link.fields),
    ] {
        site.policy("selfservice", policy).await;
        let mut browser = site.browser();
        browser.send(path, Some(&form)).await;
        assert_yields_no_code(site, &browser, path).await;
        let secret = browser.cookies.values().next().unwrap().clone();
        browser.cookies.insert(name.clone(), secret);
        assert_yields_no_code(site, &browser, path).await;
    }
}

async fn the_session_does_not_open_self_service(site: &Site<'_>) {
    site.policy("selfservice", "history, enrollTOTP").await;
    let mut pending = site.browser();
    pending.enter_password(&site.wiki.url(""), "alice", PASSWORD).await;
    for mut browser in [pending, site.sign_in("alice").await.0] {
        let secret = browser.cookies.values().next().unwrap().clone();
        browser
            .cookies
            .extend(["__Host-tessera", "user_selfservice"].map(|name| (name.to_owned(), secret.clone())));
        assert!(browser.clone().open("/selfservice/").await.asks_for_password());
        assert_eq!(browser.open(&format!("/userservice/usertokenlist?session={secret}")).await.status, 401);
    }
}

/// Each of these rules excludes bob and his token.
const STRICTER: [&str; 4] = ["groups=admins", "methods=totp", "realm=lab", "enabled=false"];

async fn each_application_checks_its_own_rules(site: &Site<'_>) {
    site.configure("/system/setRealm", &format!("realm=lab&resolvers={RESOLVER}")).await;
    let (mut browser, _) = site.sign_in("bob").await;
    for (number, rules) in STRICTER.into_iter().enumerate() {
        let client = site.add(&format!("app{number}"), "groups=staff&methods=hmac").await;
        site.tokens(&mut browser, &client, "").await;
        site.configure("/system/setApplication", &format!("name={}&{rules}", client.id)).await;
        for changes in ["", "prompt=none", "realm=office&application=wiki"] {
            browser.open(&client.url(changes)).await.assert_no_code(rules);
        }
    }
    site.tokens(&mut browser, &site.wiki, "").await;
}

async fn a_sign_in_cannot_be_finished_at_a_stricter_application(site: &Site<'_>) {
    site.configure("/system/setRealm", &format!("realm=lab&resolvers={RESOLVER}")).await;
    let (url, otp) = (site.wiki.url(""), site.otp());
    for (number, rules) in STRICTER.into_iter().enumerate() {
        let (client, mut browser) = (site.add(&format!("app{number}"), rules).await, site.browser());
        let form = browser.enter_password(&url, "bob", PASSWORD).await.form(ANSWER_FIELD);
        let moved = Form { action: form.action.replace("wiki", &client.id), ..form };
        browser.submit(&moved, &format!("otp={otp}")).await.assert_no_code(rules);
        let at_once = format!("username=bob@office&realm=office&password={PASSWORD}&otp={otp}");
        browser
            .navigate(&client.url("").replace("authorize", "login"), Some(&at_once))
            .await
            .assert_no_code(rules);
    }
    // None of them has used up the OTP.
    site.browser().sign_in(&url, "bob", PASSWORD, &otp).await.code();
}
