//! Message providers, upstream servers and event sinks that answer late or not at all.

use futures::future::join_all;
use serde_json::json;

use super::{Fault, FaultyServer, GUESSES_MAX, encode, fail_count, mismatch, set_policy, start_node};
use crate::server::{Server, wait_until};

const FAULTS: [Fault; 2] = [Fault::Down, Fault::Slow];

/// Repeats the login beyond the rate limit, unless each attempt has to time out.
async fn expect_outage(server: &Server, fault: Fault, form: &str, reason: &str) {
    for _ in 0..if fault == Fault::Down { GUESSES_MAX + 1 } else { 1 } {
        let reply = server.post("/validate/check", form).await;
        assert_eq!(mismatch(form, &reply, 200, reason), None, "{fault:?}");
        assert_eq!(reply.value(), false);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_provider_is_reported_and_counts_no_guess() {
    join_all(FAULTS.map(async |fault| {
        let (server, faulty) = (start_node().await, FaultyServer::start(fault).await);
        let admin = server.admin_with_realm().await;
        set_policy(&admin, "authorization", "*", "detail_on_fail").await;
        let (port, url) = (faulty.tcp_port, format!("http://127.0.0.1:{}", faulty.tcp_port));
        let providers = [
            ("sms", "HttpSMSProvider", json!({ "URL": url }), "555", Some("alice")),
            (
                "email",
                "SMTPEmailProvider",
                json!({ "SMTP_SERVER": "127.0.0.1", "SMTP_PORT": port }),
                "bob@example.com",
                Some("bob"),
            ),
            ("push", "DefaultPushProvider", json!({ "push_url": url }), "phone", None),
        ];
        join_all(providers.map(async |(channel, class, config, to, user)| {
            let (provider, config) = (format!("type={channel}&name=faulty"), encode(&config.to_string()));
            admin
                .post("/system/setProvider", &format!("{provider}&class={class}&timeout=1&config={config}"))
                .await
                .value();
            let test = admin.post("/system/testProvider", &format!("{provider}&to={to}")).await;
            assert_eq!(test.value(), false, "{channel} {fault:?}");
            let Some(user) = user else { return };
            let token =
                format!("type={channel}&serial={channel}&user={user}&pin=pin&phone={to}&email_address={to}");
            admin.post("/admin/init", &token).await.value();
            expect_outage(&server, fault, &format!("user={user}&pass=pin"), "could not be sent").await;
            assert_eq!(fail_count(&admin, channel).await, 0);
            let why = admin.get(&format!("/admin/why?user={user}")).await.value();
            assert_eq!(why["last_login"]["reason"], "message_not_sent");
        }))
        .await;
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_upstream_server_is_reported_and_counts_no_guess() {
    join_all(FAULTS.map(async |fault| {
        let (server, faulty) = (start_node().await, FaultyServer::start(fault).await);
        let admin = server.admin_with_realm().await;
        set_policy(&admin, "authorization", "*", "detail_on_fail").await;
        let (http, radius) =
            (format!("http://127.0.0.1:{}", faulty.tcp_port), format!("127.0.0.1:{}", faulty.udp_port));
        set_policy(&admin, "authentication", "alice", &format!("forward_server={http}/validate/check")).await;
        set_policy(
            &admin,
            "authentication",
            "bob",
            &format!("forward_server=radius://{radius}/?secret=shared"),
        )
        .await;
        for token in [
            format!(
                "serial=H&type=remote&remote.server={http}&remote.serial=X&remote.local_checkpin=1&pin=pin"
            ),
            format!("serial=R&type=radius&radius.server={radius}&radius.user=x&radius.secret=shared"),
        ] {
            admin.post("/admin/init", &token).await.value();
        }
        join_all(["user=alice", "user=bob", "serial=H", "serial=R"].map(async |subject| {
            expect_outage(&server, fault, &format!("{subject}&pass=pin123456"), "no answer from the server")
                .await;
        }))
        .await;
        assert_eq!([fail_count(&admin, "H").await, fail_count(&admin, "R").await], [0, 0]);
    }))
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_sink_is_reported() {
    let cases = [("http", Fault::Down), ("http", Fault::Slow), ("tcp", Fault::Down), ("tls", Fault::Slow)];
    join_all(cases.map(async |(scheme, fault)| {
        let (server, faulty) = (start_node().await, FaultyServer::start(fault).await);
        let admin = server.admin().await;
        admin
            .post("/system/setSink", &format!("name=siem&url={scheme}://127.0.0.1:{}", faulty.tcp_port))
            .await
            .value();
        server.post("/validate/check", "user=alice&pass=1").await;
        let test = admin.post("/system/testSink", "name=siem").await;
        assert_eq!(test.value()["delivered"], false, "{scheme} {fault:?}: {}", test.text());
        let has_error = async || admin.get("/system/getSinks").await.value()[0]["error"].is_string();
        wait_until(has_error, "the sink shows no error").await;
    }))
    .await;
}
