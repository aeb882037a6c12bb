//! Rate limits and feature switches for RADIUS and the compatibility APIs. `cli/tests/system` tests real
//! clients.

use std::net::UdpSocket;
use std::time::Duration;

use http::StatusCode;
use tessera_api::{Api, ApiSettings, Limits, ServerState, services};
use tessera_core::algo::radius::dictionary::{CALLING_STATION_ID, NAS_IP_ADDRESS, USER_NAME};
use tessera_core::algo::radius::{
    ACCESS_ACCEPT, ACCESS_REJECT, ACCESS_REQUEST, PacketBuilder, STATUS_SERVER,
};
use tokio::sync::watch;

use crate::server::{OTPS, Server, TEST_TIMEOUT};
use crate::test_cluster::TestCluster;

const SECRET: &str = "sixteen-letters!";

fn rate_limited_settings() -> ApiSettings {
    let limits = Limits { client_refusals: 3, refusals_per_user: 3, trusted_networks: Vec::new() };
    ApiSettings { limits, serves_privacyidea: true, serves_getsession: true, ..ApiSettings::default() }
}

#[tokio::test(flavor = "multi_thread")]
async fn radius_guessing_throttles_the_user_not_the_client() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    admin.enroll("H2", "user=bob").await;
    admin
        .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={SECRET}"))
        .await
        .value();
    let (_, mut radius) =
        services(Api { node: server.node.clone(), settings: rate_limited_settings() }).unwrap();
    let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    client.connect(radius.listen(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap()).await.unwrap();
    let (phase, serving) = watch::channel(ServerState::Normal);
    let radius_task = tokio::spawn(radius.serve(Duration::from_secs(10), serving));

    let guesses = [("alice", "000000", ACCESS_REJECT); 5];
    let right = [("alice", OTPS[0], ACCESS_REJECT), ("bob", OTPS[0], ACCESS_ACCEPT)];
    for (number, (user, otp, code)) in (0..).zip(guesses.into_iter().chain(right)) {
        let mut request = PacketBuilder::new(ACCESS_REQUEST, number, [number; 16], SECRET.as_bytes());
        request.add(USER_NAME, user.as_bytes()).unwrap();
        request.add_password(otp.as_bytes()).unwrap();
        client.send(&request.finish()).await.unwrap();
        let mut reply = [0; 2];
        tokio::time::timeout(TEST_TIMEOUT, client.recv(&mut reply)).await.unwrap().unwrap();
        assert_eq!(reply, [code, number]);
    }
    assert_eq!(admin.get("/admin/show?serial=H1").await.value()["data"][0]["LinOtp.FailCount"], 3);
    assert!(admin.get("/manage/audit").await.text().contains("vpn (127.0.0.1)"));
    phase.send_replace(ServerState::Stopped);
    radius_task.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn radius_guessing_affects_neither_the_owners_network_nor_the_nas() {
    let server = Server::start().await;
    let admin = server.admin_with_realm().await;
    admin.enroll("H1", "user=alice").await;
    admin
        .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={SECRET}"))
        .await
        .value();
    admin.post("/system/setConfig", "protection.spraying_users=2").await.value();
    let (_, mut radius) =
        services(Api { node: server.node.clone(), settings: rate_limited_settings() }).unwrap();
    let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    client.connect(radius.listen(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap()).await.unwrap();
    let (phase, serving) = watch::channel(ServerState::Normal);
    let radius_task = tokio::spawn(radius.serve(Duration::from_secs(10), serving));

    let (home, attacker, nas) = ("198.51.100.7", "203.0.113.66", "192.0.2.9");
    let mut logins = vec![("alice", OTPS[0], home), ("a", "x", nas), ("b", "x", nas), ("a", "x", attacker)];
    logins.extend([("alice", "000000", attacker); 5]);
    logins.push(("alice", OTPS[1], home));
    for (number, (user, otp, station)) in (0..).zip(logins) {
        let mut request = PacketBuilder::new(ACCESS_REQUEST, number, [number; 16], SECRET.as_bytes());
        request.add(USER_NAME, user.as_bytes()).unwrap();
        request.add(CALLING_STATION_ID, station.as_bytes()).unwrap();
        request.add(NAS_IP_ADDRESS, &[192, 0, 2, 9]).unwrap();
        request.add_password(otp.as_bytes()).unwrap();
        client.send(&request.finish()).await.unwrap();
        let mut reply = [0; 2];
        tokio::time::timeout(TEST_TIMEOUT, client.recv(&mut reply)).await.unwrap().unwrap();
        assert_eq!(reply, [if station == home { ACCESS_ACCEPT } else { ACCESS_REJECT }, number]);
    }
    let sources = &admin.get("/system/getBlockedSources").await.value()["sources"];
    assert!(sources[0]["source"] == attacker && sources[1].is_null(), "{sources}");
    phase.send_replace(ServerState::Stopped);
    radius_task.await.unwrap();
}

/// A follower confirms a change before it has applied it, and not every device resends a dropped packet.
#[tokio::test(flavor = "multi_thread")]
async fn the_first_packet_with_a_new_secret_is_answered() {
    let cluster = TestCluster::start().await;
    let follower = cluster.follower().await;
    let admin = follower.admin().await;
    let (_, mut radius) =
        services(Api { node: follower.node.clone(), settings: ApiSettings::default() }).unwrap();
    let client = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    client.connect(radius.listen(UdpSocket::bind("127.0.0.1:0").unwrap()).unwrap()).await.unwrap();
    let (phase, serving) = watch::channel(ServerState::Normal);
    let radius_task = tokio::spawn(radius.serve(Duration::from_secs(10), serving));

    for number in 0..40 {
        let secret = format!("{SECRET}{number}");
        let packet = PacketBuilder::new(STATUS_SERVER, number, [number; 16], secret.as_bytes()).finish();
        admin
            .post("/system/setRadiusClient", &format!("name=vpn&address=127.0.0.1&secret={secret}"))
            .await
            .value();
        client.send(&packet).await.unwrap();
        let mut reply = [0; 2];
        tokio::time::timeout(TEST_TIMEOUT, client.recv(&mut reply)).await.unwrap().unwrap();
        assert_eq!(reply, [ACCESS_ACCEPT, number]);
    }
    phase.send_replace(ServerState::Stopped);
    radius_task.await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn login_endpoints_share_a_limit_and_polls_earn_no_refund() {
    let server = Server::start_with_settings(rate_limited_settings()).await;
    let admin = server.admin_with_realm().await;
    admin
        .post("/system/setPolicy", "name=p&scope=enrollment&realm=*&user=*&action=fido2_rp_id=example.org")
        .await
        .value();
    let login_paths = ["/privacyidea/validate/check", "/privacyidea/auth", "/admin/getsession"];
    for is_throttled in [false, true] {
        for path in login_paths {
            let status = server.post(path, "user=alice&username=admin").await.status;
            assert_eq!(status == StatusCode::TOO_MANY_REQUESTS, is_throttled, "{path}");
            for free in ["/validate/initialize", "/privacyidea/validate/polltransaction"] {
                assert_eq!(server.get(free).await.value(), false);
            }
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn compatibility_apis_are_opt_in_and_respect_disabled_controllers() {
    let without_admin =
        ApiSettings { disabled_controllers: vec!["admin".to_owned()], ..rate_limited_settings() };
    for (settings, checks) in [(ApiSettings::default(), false), (without_admin, true)] {
        let server = Server::start_with_settings(settings).await;
        for path in [
            "/admin/getsession",
            "/privacyidea/auth",
            "/privacyidea/token/init",
            "/privacyidea/validate/triggerchallenge",
        ] {
            assert_eq!(server.post(path, "").await.status, StatusCode::NOT_FOUND, "{path}");
        }
        assert_eq!(server.post("/privacyidea/validate/check", "").await.status == StatusCode::OK, checks);
    }
}
