//! Portal tests that need no browser: cookies, CSRF, rate limits, and serving LinOTP's application instead.

use std::net::Ipv4Addr;

use axum::body::Body;
use http::Request;
use tessera_api::{ApiSettings, Limits};

use super::browser::{Browser, PASSWORD};
use crate::server::{OTPS, Server, form_request};

fn form(path: &str, cookie: &str, body: &str) -> Request<Body> {
    let request = form_request(path);
    request.header("cookie", cookie).body(body.to_owned().into()).unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn changes_require_a_csrf_protected_form() {
    let server = Server::start().await;
    let site = Browser::open(vec![&server]).await;
    site.allow("disable").await;
    site.admin.enroll("OWN", "user=alice&description=<i>x").await;
    let answer = server
        .post("/selfservice/login", &format!("username=alice&password={PASSWORD}&next=//other.example/"))
        .await;
    assert_eq!(answer.headers["location"], "/selfservice/");
    assert!(
        answer.headers["set-cookie"].to_str().unwrap().ends_with("; Path=/; HttpOnly; SameSite=Lax; Secure")
    );
    let secret = answer.cookie("__Host-tessera").unwrap();
    let cookie = format!("__Host-tessera={secret}");
    let get =
        |path: String| server.send(Request::get(path).header("cookie", &cookie).body(Body::empty()).unwrap());
    let home = get("/selfservice/".to_owned()).await.text();
    assert!(home.contains("&lt;i&gt;x") && !home.contains("<i>") && !home.contains(&secret));
    let csrf = home.split("name=\"csrf_token\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let (path, block) = ("/selfservice/lost", format!("do=block&old-OWN=true&csrf_token={csrf}"));
    get(format!("{path}?{block}")).await;
    server.send(form(path, &cookie, "do=block&old-OWN=true")).await;
    let mut foreign = form(path, &cookie, &block);
    foreign.headers_mut().insert("sec-fetch-site", "cross-site".parse().unwrap());
    assert_eq!(server.send(foreign).await.status, 403);
    site.cookie.replace(("user_selfservice", secret));
    site.get("context", "").await.assert_signed_out();
    assert_eq!(site.token("OWN").await["LinOtp.Isactive"], true);
    server.send(form(path, &cookie, &block)).await;
    assert_eq!(site.token("OWN").await["LinOtp.Isactive"], false);
}

#[tokio::test(flavor = "multi_thread")]
async fn guessing_reveals_no_usernames_and_does_not_block_validate() {
    let server = Server::start_with_settings(ApiSettings {
        limits: Limits { refusals_per_user: 1, ..Limits::default() },
        ..ApiSettings::default()
    })
    .await;
    Browser::open(vec![&server]).await.admin.enroll("OWN", "user=alice").await;
    let post = |path: &str, body: String| server.send_from(Ipv4Addr::new(10, 0, 0, 9), form(path, "", &body));
    let mut pages = Vec::new();
    for login in ["alice", "nobody"] {
        let answer = post("/selfservice/login", format!("username={login}&password=wrong")).await;
        pages.push((answer.status, answer.text().replace(login, "")));
        assert_eq!(
            post("/userservice/login", format!("login={login}@myrealm&realm=other&password=wrong"))
                .await
                .status,
            429
        );
    }
    assert_eq!(pages[0], pages[1]);
    assert_eq!(post("/validate/check", format!("user=alice&pass={}", OTPS[0])).await.value(), true);
}

#[tokio::test(flavor = "multi_thread")]
async fn linotp_application_is_served_from_a_directory() {
    let dir = tempfile::tempdir().unwrap();
    for name in [
        "outside.txt",
        "en/index.html",
        "en/main.js",
        "en/assets/a.css",
        "custom-assets/a.css",
        "custom-assets/de/a.css",
    ] {
        let path = dir.path().join(name);
        std::fs::create_dir_all(path.parent().unwrap()).unwrap();
        std::fs::write(path, name).unwrap();
    }
    let disabled_controllers = vec!["auth".to_owned()];
    let server = Server::start_with_settings(ApiSettings {
        selfservice_dir: Some(dir.path().into()),
        disabled_controllers,
        ..ApiSettings::default()
    })
    .await;
    let german =
        Request::get("/selfservice/").header("accept-language", "de-AT").body(Body::empty()).unwrap();
    assert_eq!(server.send(german).await.headers["location"], "/selfservice/de/");
    for (path, file) in [
        ("en/", "en/index.html"),
        ("en/history", "en/index.html"),
        ("en/main.js", "en/main.js"),
        ("en/assets/a.css", "custom-assets/a.css"),
        ("de/assets/a.css", "custom-assets/de/a.css"),
    ] {
        assert_eq!(server.get(&format!("/selfservice/{path}")).await.text(), file);
    }
    let absolute = format!("/selfservice/en/{}/outside.txt", dir.path().display());
    for path in [
        "/selfservice/en/../outside.txt",
        "/selfservice/en/%2e%2e%2foutside.txt",
        &absolute,
        "/selfservice/en/none.js",
        "/auth/index",
    ] {
        assert_eq!(server.get(path).await.status, 404, "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn setup_page_names_suitable_apps_and_their_settings() {
    let server = Server::start().await;
    let site = Browser::open(vec![&server]).await;
    site.policy("enrollment", "push_app=privacyidea").await;
    site.policy("authentication", "pushtoken_pairing_callback_url=https://otp.example.com/ttype/push").await;
    let signed_in = server.post("/selfservice/login", &format!("username=alice&password={PASSWORD}")).await;
    let cookie = format!("__Host-tessera={}", signed_in.cookie("__Host-tessera").unwrap());
    let home = Request::get("/selfservice/").header("cookie", &cookie).body(Body::empty()).unwrap();
    let home = server.send(home).await.text();
    let csrf = home.split("name=\"csrf_token\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    for (token_type, actions, text, suits_any_app) in [
        ("totp", "enrollTOTP", "SHA-1, 6 digits, 30 seconds", true),
        ("totp", "enrollTOTP, totp_hashlib=2", "SHA-256, 6 digits, 30 seconds", false),
        ("totp", "enrollTOTP, totp_otplen=8", "SHA-1, 8 digits, 30 seconds", false),
        ("totp", "enrollTOTP, totp_timestep=60", "SHA-1, 6 digits, 60 seconds", false),
        ("hmac", "enrollHMAC", "(HOTP), SHA-1, 6 digits", false),
        ("hmac", "enrollHMAC, hmac_hashlib=3", "(HOTP), SHA-512, 6 digits", false),
        ("push", "enrollPUSH, activate_PushToken", "pull its list down", false),
    ] {
        site.allow(actions).await;
        let request =
            form(&format!("/selfservice/new/{token_type}"), &cookie, &format!("do=begin&csrf_token={csrf}"));
        let page = server.send(request).await.text();
        assert!(page.contains(text), "{actions}: {page}");
        assert_eq!(page.contains("Microsoft Authenticator"), suits_any_app, "{actions}");
    }
}
