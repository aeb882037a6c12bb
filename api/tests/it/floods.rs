//! Write limits for clients without a verified credential, and refunds of failed logins.

use std::net::{Ipv4Addr, UdpSocket};
use std::time::{Duration, Instant};

use axum::body::Body;
use futures::future::join_all;
use http::header::COOKIE;
use http::{Request, StatusCode};
use tessera_api::{Api, ApiSettings, Limits, ServerState, services};
use tessera_core::algo::radius::dictionary::USER_NAME;
use tessera_core::algo::radius::{ACCESS_REJECT, ACCESS_REQUEST, PacketBuilder};
use tokio::sync::watch;

use crate::metrics::raft_metric;
use crate::oidc::client::Client;
use crate::server::{Admin, OTPS, Server, TEST_TIMEOUT, TestResponse, form_request};

/// The hash of `demo`, generated with `openssl passwd -5 -salt tessera demo`.
const HASH: &str = "$5$tessera$7zEXYkOjTZ43cj7Gin3YmG6lcswLeZoO9xmqIbMIf/4";
const CLIENT: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

/// Returns settings with these limits. Loopback stays trusted so that the test's admin requests are not throttled.
pub(crate) fn settings(client_refusals: u64, user_refusals: u64) -> ApiSettings {
    ApiSettings {
        limits: Limits { client_refusals, refusals_per_user: user_refusals, ..Limits::default() },
        disabled_controllers: Vec::new(),
        serves_getsession: true,
        serves_privacyidea: true,
        ..ApiSettings::default()
    }
}

/// Gives Alice the token `H1`; Bob has no token. Both use the password `demo`.
async fn set_up(server: &Server) -> Admin<'_> {
    let file = server.dir.path().join("passwd");
    let users = std::fs::read_to_string(&file).unwrap().replace(":x:", &format!(":{HASH}:"));
    std::fs::write(file, users).unwrap();
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    policy(&admin, "enrollment", "fido2_rp_id=example.org").await;
    admin
}

async fn policy(admin: &Admin<'_>, scope: &str, action: &str) {
    admin
        .post("/system/setPolicy", &format!("name={scope}&scope={scope}&realm=*&user=*&action={action}"))
        .await
        .value();
}

async fn post(server: &Server, from: Ipv4Addr, path: &str, form: &str, cookie: &str) -> TestResponse {
    let request = form_request(path);
    server.send_from(from, request.header(COOKIE, cookie).body(Body::from(form.to_owned())).unwrap()).await
}

/// Checks that a node's commit count stays within a rate limit, given how long the test has been running.
pub(crate) struct CommitMeter<'a> {
    server: &'a Server,
    baseline: u64,
    started_at: Instant,
}

impl<'a> CommitMeter<'a> {
    pub(crate) fn start(server: &'a Server) -> Self {
        Self { server, baseline: Self::commits(server), started_at: Instant::now() }
    }

    fn commits(server: &Server) -> u64 {
        raft_metric(server, "commits_total")
    }

    #[track_caller]
    pub(crate) fn expect_at_most(&self, per_minute: u64, description: &str) {
        // Allow for occasional commits by background jobs.
        let allowed = per_minute + (self.started_at.elapsed().as_secs() + 1) * (per_minute + 60) / 60 + 2;
        let written = Self::commits(self.server) - self.baseline;
        assert!(written <= allowed, "{description}: {written} transactions, {allowed} allowed");
    }
}

/// The routes are taken from the permissions table. A separate test checks that the table is complete.
#[tokio::test(flavor = "multi_thread")]
async fn every_route_limits_unauthenticated_writes() {
    let server = Server::start_with_settings(settings(2, 2)).await;
    Client::register(&set_up(&server).await, "wiki", "").await;
    let lines = include_str!("rights/table.txt").lines().filter(|line| line.starts_with(['G', 'P']));
    for (number, line) in (0x0a00_0001_u32..).zip(lines) {
        let columns: Vec<&str> = line.split_whitespace().collect();
        let (method, path, sent) = (columns[0], columns[1].replace(['{', '}'], ""), columns[7]);
        let meter = CommitMeter::start(&server);
        // Send three variants: the parameters from the test table, no parameters, and a fake session that contains
        // invalid UTF-8.
        let fake_session =
            ("session=x&csrf_token=x&key=x&serial=%FF", "user_selfservice=x; access_token_cookie=x");
        // These endpoints delay each rejection by half a second.
        let concurrency =
            if matches!(path.as_str(), "/userservice/auth" | "/userservice/login" | "/oidc/login") {
                6
            } else {
                1
            };
        for forms in [(sent, ""), ("", ""), fake_session].repeat(12).chunks(concurrency) {
            let requests = forms.iter().filter_map(|(form, cookie)| {
                let request = Request::builder().method(method).uri(format!("{path}?{form}"));
                request.header(COOKIE, *cookie).body(Body::empty()).ok()
            });
            join_all(requests.map(|request| server.send_from(Ipv4Addr::from(number), request))).await;
        }
        meter.expect_at_most(4 + 1, line);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn flood_neither_blocks_logins_nor_hides_failures() {
    let server = Server::start_with_settings(settings(10, 60)).await;
    let admin = set_up(&server).await;
    let meter = CommitMeter::start(&server);
    for _ in 0..50 {
        assert_eq!(post(&server, CLIENT, "/validate/ok", "", "").await.value(), true);
        assert_eq!(post(&server, CLIENT, "/admin/show", "", "").await.status, StatusCode::UNAUTHORIZED);
    }
    meter.expect_at_most(2, "probes");
    for (user, otp, accepted) in [("mallory", "1", false), ("alice", OTPS[0], true)] {
        let answer = post(&server, CLIENT, "/validate/check", &format!("user={user}&pass={otp}"), "").await;
        assert_eq!(answer.value(), accepted);
        let rows = admin.get(&format!("/audit/search?user={user}&action=validate/check")).await.json();
        assert_eq!(rows["total"], 1, "{rows}");
    }
    let metrics = server.get("/metrics").await.text();
    assert!(metrics.contains("limit=\"audit\"}") && !metrics.contains("limit=\"audit\"} 0"), "{metrics}");
}

#[tokio::test(flavor = "multi_thread")]
async fn verified_logins_are_unlimited_and_waived_logins_skip_auditing() {
    let server = Server::start_with_settings(settings(2, 2)).await;
    let admin = set_up(&server).await;
    admin.post("/admin/init", "type=spass&user=alice&pin=secret").await.value();
    policy(&admin, "authentication", "passOnNoToken").await;
    let log_in = async |form: &str| {
        for _ in 0..400 {
            assert_eq!(post(&server, CLIENT, "/validate/check", form, "").await.value(), true);
        }
    };
    let before = CommitMeter::commits(&server);
    log_in("user=alice&pass=secret").await;
    assert!(CommitMeter::commits(&server) - before >= 400, "every login should be audited");
    let meter = CommitMeter::start(&server);
    log_in("user=bob&pass=anything").await;
    meter.expect_at_most(120, "waived logins");
}

#[tokio::test(flavor = "multi_thread")]
async fn password_only_session_is_subject_to_the_user_write_limit() {
    let server = Server::start_with_settings(settings(600, 60)).await;
    let admin = set_up(&server).await;
    let cases = [
        ("mfa_login", "/userservice/usertokenlist"),
        ("mfa_login", "/userservice/login"),
        ("setDescription", "/userservice/usertokenlist"),
        ("enrollHMAC", "/userservice/enroll"),
    ];
    for (last, (rights, path)) in (1..).zip(cases) {
        let from = Ipv4Addr::new(192, 0, 2, last);
        policy(&admin, "selfservice", rights).await;
        let login = if path.ends_with("enroll") { "bob" } else { "alice" };
        let login_reply =
            post(&server, from, "/userservice/login", &format!("login={login}&password=demo"), "").await;
        let session = login_reply.cookie("user_selfservice").unwrap();
        let (form, cookie) = (format!("session={session}&type=hmac"), format!("user_selfservice={session}"));
        let meter = CommitMeter::start(&server);
        for _ in 0..500 {
            post(&server, from, path, &form, &cookie).await;
        }
        // State changes and audit-only writes have separate rate limits.
        meter.expect_at_most(2 * 120, path);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn portal_limits_password_only_challenges_and_sessions() {
    let server = Server::start_with_settings(settings(600, 60)).await;
    let admin = set_up(&server).await;
    admin.post("/admin/init", "type=sms&serial=S1&user=alice&phone=12345").await.value();
    policy(&admin, "selfservice", "mfa_login").await;
    let sign_in =
        async |from| post(&server, from, "/selfservice/login", "username=alice&password=demo", "").await;
    let cookie = format!("__Host-tessera={}", sign_in(CLIENT).await.cookie("__Host-tessera").unwrap());
    let request = Request::get("/selfservice/confirm").header(COOKIE, &cookie).body(Body::empty()).unwrap();
    let page = server.send_from(CLIENT, request).await.text();
    let csrf = page.split("name=\"csrf_token\" value=\"").nth(1).unwrap().split('"').next().unwrap();
    let (ask, meter) = (format!("do=ask&serial=S1&csrf_token={csrf}"), CommitMeter::start(&server));
    for _ in 0..500 {
        post(&server, CLIENT, "/selfservice/confirm", &ask, &cookie).await;
    }
    assert!(CommitMeter::commits(&server) - meter.baseline >= 100, "the requests were processed");
    meter.expect_at_most(2 * 120, "challenges");

    policy(&admin, "selfservice", "history").await;
    let (other, meter) = (Ipv4Addr::new(192, 0, 2, 2), CommitMeter::start(&server));
    for _ in 0..600 {
        if sign_in(other).await.status == StatusCode::TOO_MANY_REQUESTS {
            return;
        }
    }
    meter.expect_at_most(120, "sessions");
}

#[tokio::test(flavor = "multi_thread")]
async fn unknown_radius_users_are_subject_to_the_write_limit() {
    const SECRET: &str = "sixteen-letters!";
    let server = Server::start().await;
    let admin = set_up(&server).await;
    admin
        .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={SECRET}"))
        .await
        .value();
    let mut settings = settings(2, 2);
    settings.limits.trusted_networks.clear();
    let (_, mut radius) = services(Api { node: server.node.clone(), settings }).unwrap();
    let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    client.connect(radius.listen(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap()).await.unwrap();
    let (phase, serving) = watch::channel(ServerState::Normal);
    let radius_task = tokio::spawn(radius.serve(Duration::from_secs(10), serving));
    let meter = CommitMeter::start(&server);
    for number in 0..100 {
        let mut request = PacketBuilder::new(ACCESS_REQUEST, number, [number; 16], SECRET.as_bytes());
        request.add(USER_NAME, format!("user{number}").as_bytes()).unwrap();
        request.add_password(b"000000").unwrap();
        client.send(&request.finish()).await.unwrap();
        let mut reply = [0; 2];
        tokio::time::timeout(TEST_TIMEOUT, client.recv(&mut reply)).await.unwrap().unwrap();
        assert_eq!(reply, [ACCESS_REJECT, number]);
    }
    meter.expect_at_most(4, "RADIUS");
    phase.send_replace(ServerState::Stopped);
    radius_task.await.unwrap();
}

/// Sends 20 guesses, each followed by the `between` request, and asserts that only about `allowed` get through.
async fn assert_guesses_are_limited(server: &Server, allowed: u64, guess: [&str; 2], between: [&str; 2]) {
    let (began, mut checked) = (Instant::now(), 0);
    for round in 0..20 {
        for [path, form] in [guess, between] {
            let answer = post(server, CLIENT, path, &form.replace('#', &round.to_string()), "").await;
            checked += u64::from([path, form] == guess && answer.status != StatusCode::TOO_MANY_REQUESTS);
        }
    }
    let limit = allowed + 1 + (began.elapsed().as_secs() + 1) * (allowed + 1) / 60;
    assert!(checked <= limit, "{checked} guesses at {guess:?} with {between:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn unverified_requests_do_not_restore_rate_limit_budget() {
    let server = Server::start_with_settings(settings(0, 3)).await;
    let guess = ["/manage/login", "username=admin&password=wrong"];
    assert_guesses_are_limited(&server, 3, guess, ["/manage/login", "username=admin"]).await;

    let server = Server::start_with_settings(settings(3, 0)).await;
    policy(&set_up(&server).await, "authentication", "passOnNoToken").await;
    let guess = ["/validate/check", "user=alice&pass=#"];
    assert_guesses_are_limited(&server, 3, guess, ["/validate/check", "user=bob&pass=1"]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn login_refunds_only_failures_of_the_same_user() {
    let server = Server::start_with_settings(settings(3, 3)).await;
    set_up(&server).await.post("/admin/init", "type=spass&user=bob&pin=secret").await.value();
    let own_login = ["/validate/check", "user=bob&pass=secret"];
    for _ in 0..10 {
        assert_eq!(post(&server, CLIENT, own_login[0], "user=bob&pass=typo", "").await.value(), false);
        assert_eq!(post(&server, CLIENT, own_login[0], own_login[1], "").await.value(), true);
        let sign_in = async |password| {
            post(&server, CLIENT, "/admin/login", &format!("username=admin&password={password}"), "")
                .await
                .status
        };
        assert_eq!(sign_in("typo").await, StatusCode::UNAUTHORIZED);
        assert_eq!(sign_in("correct+horse").await, StatusCode::OK);
    }
    assert_guesses_are_limited(&server, 3, ["/validate/check", "user=user#&pass=1"], own_login).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn challenges_do_not_throttle_a_login_server() {
    let server = Server::start_with_settings(settings(3, 60)).await;
    let admin = set_up(&server).await;
    admin.enroll("H2", "user=bob&pin=secret").await;
    policy(&admin, "authentication", "challenge_response=hmac").await;
    for _ in 0..6 {
        let answer = post(&server, CLIENT, "/validate/check", "user=bob&pass=secret", "").await.json();
        assert!(answer["detail"]["transactionid"].is_string(), "{answer}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rejection_time_does_not_reveal_unknown_users() {
    let server = Server::start().await;
    let admin = set_up(&server).await;
    for action in ["passthru", "otppin=1"] {
        policy(&admin, "authentication", action).await;
        for (user, length, min) in [("nobody", 8, 100), ("alice", 8, 100), ("nobody", 500, 300)] {
            let began = Instant::now();
            let answer =
                server.post("/validate/check", &format!("user={user}&pass={}", "x".repeat(length))).await;
            assert_eq!(answer.value(), false);
            assert!(began.elapsed() >= Duration::from_millis(min), "{action} {user} {length}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_guesses_stop_at_the_limit() {
    let server = &Server::start_with_settings(settings(4, 2)).await;
    set_up(server).await;
    let bursts = [
        ("/validate/check", "user=alice&pass=wrong#", 2),
        ("/validate/check_s", "serial=NONE&pass=wrong#", 2),
        ("/privacyidea/validate/check", "user=bob&pass=wrong#", 2),
        ("/admin/login", "username=nobody&password=wrong#", 2),
    ];
    for (host, (path, form, limit)) in (1..).zip(bursts) {
        let (began, from) = (Instant::now(), Ipv4Addr::new(192, 0, 2, host));
        let guess = |number: u8| async move {
            let reply = post(server, from, path, &form.replace('#', &number.to_string()), "").await;
            u64::from(reply.status != StatusCode::TOO_MANY_REQUESTS)
        };
        let checked: u64 = join_all((0..40).map(guess)).await.into_iter().sum();
        let allowed = limit + (began.elapsed().as_secs() + 1) * limit / 60;
        assert!((limit..=allowed).contains(&checked), "{path} {form}: {checked}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn simultaneous_valid_logins_are_not_limited() {
    let server = Server::start_with_settings(settings(4, 2)).await;
    set_up(&server).await.post("/admin/init", "type=pw&otpkey=secret&user=bob").await.value();
    let logins = (0..40).map(|_| post(&server, CLIENT, "/validate/check", "user=bob&pass=secret", ""));
    for reply in join_all(logins).await {
        assert_eq!(reply.value(), true);
    }
}
