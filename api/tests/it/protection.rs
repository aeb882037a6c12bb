//! Familiar networks and the block on password spraying, under concurrency and together with the rate limits.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use futures::future::try_join_all;
use http::StatusCode;
use serde_json::{Value, json};
use tessera_api::{ApiSettings, Limits};

use crate::server::{Admin, OTPS, Server, TEST_TIMEOUT, TestResponse, form_request};
use crate::test_cluster::TestCluster;

const HOME: &str = "198.51.100.7";
const ATTACKER: &str = "203.0.113.66";

async fn log_in(server: &Server, user: &str, pass: &str, station: &str) -> TestResponse {
    server.post("/validate/check", &format!("user={user}&pass={pass}&calling_station_id={station}")).await
}

/// Trusts the test as a gateway, and lets alice log in from home.
async fn set_up(server: &Server) -> Admin<'_> {
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    admin.post("/system/setConfig", "protection.gateways=127.0.0.1").await.value();
    assert_eq!(log_in(server, "alice", OTPS[0], HOME).await.value(), true);
    admin
}

/// Sends a thousand wrong logins at once, spread over all nodes, while alice logs in at each node.
async fn attack(cluster: &Arc<TestCluster>, user_and_station: fn(usize) -> (String, String)) {
    // Open the resolver first. Requests would wait for that one by one, and time out on a busy machine.
    for server in &cluster.servers {
        server.post("/validate/check_s", "user=nobody&pass=0").await.value();
    }
    let guesses = (0..1000_usize).map(|number| {
        let (user, station) = user_and_station(number);
        let cluster = Arc::clone(cluster);
        tokio::spawn(async move {
            let reply = log_in(&cluster.servers[number % 3], &user, "000000", &station).await;
            assert_eq!(reply.status, StatusCode::OK, "guess {number}");
            assert_eq!(reply.value(), false);
        })
    });
    let owner = async {
        for (server, otp) in cluster.servers.iter().zip(&OTPS[1..]) {
            assert_eq!(log_in(server, "alice", otp, HOME).await.value(), true);
        }
    };
    let (guessed, ()) = tokio::join!(try_join_all(guesses), owner);
    guessed.unwrap();
}

async fn audit_count(admin: &Admin<'_>, filter: &str) -> Value {
    admin.get(&format!("/audit/search?rp=1&{filter}")).await.json()["total"].clone()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_thousand_simultaneous_guesses_count_as_a_thousand_while_the_owner_logs_in() {
    let cluster = Arc::new(TestCluster::start_with_long_timeouts().await);
    let admin = set_up(&cluster.servers[0]).await;
    attack(&cluster, |number| ("alice".to_owned(), format!("2001:db8:{}::1", number % 100))).await;
    for server in &cluster.servers {
        let why = admin.on_node(server).get("/admin/why?user=alice").await.value();
        let failures = &why["unfamiliar_failures"][0];
        assert_eq!(
            json!([why["reason"], failures["attempts"], failures["checked"]]),
            json!(["ready", 1000, 10])
        );
    }
    assert_eq!(audit_count(&admin, "action=validate/check&success=0").await, 1000);
    assert_eq!(admin.get("/admin/show?serial=H1").await.value()["data"][0]["LinOtp.FailCount"], 0);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: a second burst is too slow for the cluster tier"]
async fn simultaneous_spraying_is_blocked_once_after_exactly_twenty_users() {
    let cluster = Arc::new(TestCluster::start_with_long_timeouts().await);
    let admin = set_up(&cluster.servers[0]).await;
    attack(&cluster, |number| (format!("user{number}"), ATTACKER.to_owned())).await;
    assert_eq!(audit_count(&admin, "action_detail=%25spraying").await, 980);
    assert_eq!(audit_count(&admin, "action=protection/block").await, 1);
    assert_eq!(admin.get("/system/getBlockedSources").await.value()["sources"][0]["source"], ATTACKER);

    admin.enroll("H2", "user=bob").await;
    assert_eq!(log_in(&cluster.servers[1], "bob", OTPS[0], ATTACKER).await.value(), false);
    assert_eq!(admin.post("/system/unblockSource", &format!("source={ATTACKER}")).await.value(), true);
    assert_eq!(log_in(&cluster.servers[2], "bob", OTPS[0], ATTACKER).await.value(), true);
    assert_eq!(audit_count(&admin, "action=protection/unblock").await, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn throttling_the_attacker_throttles_neither_the_owner_nor_the_gateway() {
    let limits = Limits { client_refusals: 1, refusals_per_user: 1, trusted_networks: Vec::new() };
    let server = Server::start_with_settings(ApiSettings { limits, ..ApiSettings::default() }).await;
    set_up(&server).await;
    assert_eq!(log_in(&server, "alice", "000000", ATTACKER).await.value(), false);
    for otp in &OTPS[1..] {
        assert_eq!(log_in(&server, "alice", otp, ATTACKER).await.status, StatusCode::TOO_MANY_REQUESTS);
        assert_eq!(log_in(&server, "alice", otp, HOME).await.value(), true);
    }
    assert_eq!(log_in(&server, "alice", "000000", HOME).await.value(), false);
    assert_eq!(log_in(&server, "alice", "000000", HOME).await.status, StatusCode::TOO_MANY_REQUESTS);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_is_never_blocked_but_its_client_is() {
    let proxy = Ipv4Addr::new(192, 0, 2, 1);
    let trusted_proxies = vec![proxy.to_string().parse().unwrap()];
    let server = Server::start_with_settings(ApiSettings { trusted_proxies, ..ApiSettings::default() }).await;
    let admin = server.admin().await;
    admin.post("/system/setConfig", "protection.spraying_users=2").await.value();
    for (user, client) in [("a", "unknown"), ("b", "unknown"), ("a", "10.0.0.1"), ("b", "10.0.0.1")] {
        let request = form_request("/admin/login").header("x-forwarded-for", client);
        server
            .send_from(proxy, request.body(Body::from(format!("username={user}&password=wrong"))).unwrap())
            .await;
    }
    let list = admin.get("/system/getBlockedSources").await.value();
    assert_eq!(json!([list["sources"][0]["source"], list["sources"][1]]), json!(["10.0.0.1", null]));
}

const APPLICATION: Ipv4Addr = Ipv4Addr::new(192, 0, 2, 1);

async fn start_with_client_limit(client_refusals: u64) -> Server {
    let limits = Limits { client_refusals, ..Limits::default() };
    Server::start_with_settings(ApiSettings { limits, ..ApiSettings::default() }).await
}

async fn log_in_at_application(server: &Server, user: &str, pass: &str, station: &str) -> TestResponse {
    let form = format!("user={user}&pass={pass}&calling_station_id={station}");
    server.send_from(APPLICATION, form_request("/validate/check").body(Body::from(form)).unwrap()).await
}

#[tokio::test(flavor = "multi_thread")]
async fn made_up_names_do_not_shut_out_an_applications_familiar_users() {
    let server = start_with_client_limit(1).await;
    let admin = set_up(&server).await;
    admin.enroll("H2", "user=bob").await;
    assert_eq!(log_in(&server, "alice", OTPS[1], &APPLICATION.to_string()).await.value(), true);
    assert_eq!(log_in_at_application(&server, "nobody", "1", "").await.value(), false);
    assert_eq!(log_in_at_application(&server, "alice", "000000", "").await.value(), false);
    assert_eq!(log_in_at_application(&server, "alice", OTPS[2], "").await.value(), true);
    for (user, pass) in [("somebody", "1"), ("bob", "000000"), ("bob", OTPS[2])] {
        assert_eq!(
            log_in_at_application(&server, user, pass, "").await.status,
            StatusCode::TOO_MANY_REQUESTS
        );
    }
    assert_eq!(audit_count(&admin, "action=validate/check&success=0").await, 2);
    assert_eq!(admin.get("/admin/show?serial=H2").await.value()["data"][0]["LinOtp.FailCount"], 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn noise_at_a_gateway_hides_no_spraying_and_leaves_a_summary() {
    let server = start_with_client_limit(1).await;
    let admin = server.admin_with_realm().await;
    admin.post("/system/setConfig", &format!("protection.gateways={APPLICATION}")).await.value();
    for (name, source) in [("noise", ATTACKER), ("sprayed", HOME)] {
        for number in 0..30 {
            assert_eq!(
                log_in_at_application(&server, &format!("{name}{number}"), "1", source).await.value(),
                false
            );
        }
        assert_eq!(audit_count(&admin, &format!("user={name}0")).await, 1);
        assert_eq!(audit_count(&admin, &format!("action=protection/block&client={source}")).await, 1);
    }
    for host in 0..60 {
        log_in_at_application(&server, &format!("user{host}"), "1", &format!("2001:db8:{host}::1")).await;
    }
    // The allowances add up to ten rows, and ten more per minute.
    assert!(audit_count(&admin, "action=validate/check").await.as_u64().unwrap() < 30);
    let summary = async {
        while audit_count(&admin, &format!("action=protection/dropped&action_detail={ATTACKER}")).await == 0 {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT, summary).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_proxy_on_the_same_machine_does_not_lift_the_limits() {
    for header in [None, Some("x-forwarded-for"), Some("forwarded"), Some("x-real-ip")] {
        let limits = Limits { refusals_per_user: 1, ..Limits::default() };
        let server = Server::start_with_settings(ApiSettings { limits, ..ApiSettings::default() }).await;
        let mut is_limited = false;
        for _ in 0..5 {
            let request =
                header.into_iter().fold(form_request("/admin/login"), |to, name| to.header(name, ATTACKER));
            let request = request.body(Body::from("username=admin&password=guess")).unwrap();
            is_limited |=
                server.send_from(Ipv4Addr::LOCALHOST, request).await.status == StatusCode::TOO_MANY_REQUESTS;
        }
        assert_eq!(is_limited, header.is_some(), "{header:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn failures_beyond_the_daily_allowance_count_without_a_row_and_hide_no_other_user() {
    let server = start_with_client_limit(1).await;
    let admin = server.admin_with_realm().await;
    admin
        .post("/system/setConfig", &format!("protection.gateways={APPLICATION}&DefaultMaxFailCount=25"))
        .await
        .value();
    admin.enroll("H1", "user=alice").await;
    admin.enroll("H2", "user=bob").await;
    for user in ["alice"; 25].into_iter().chain(["bob"]) {
        assert_eq!(log_in_at_application(&server, user, "000000", "").await.value(), false);
    }
    assert_eq!(admin.get("/admin/show?serial=H1").await.value()["data"][0]["LinOtp.FailCount"], 25);
    for (query, rows) in
        [("validate/check&user=alice", 20), ("validate/check&user=bob", 1), ("token/lock", 1)]
    {
        assert_eq!(audit_count(&admin, &format!("action={query}")).await, rows, "{query}");
    }
}
