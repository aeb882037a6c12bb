//! Tests tokens that an upstream server validates: a second cluster for `remote`, and FreeRADIUS for `radius`.

use serde_json::{Value, json};
use tessera_client::AuditQuery;
use tokio::task::spawn_blocking;

use crate::freeradius::{FreeRadius, OTP, PASSWORD, SECRET, find_freeradius_binary};
use crate::policies::{Fixture, SECOND_SEED, SECOND_TOKEN_OTPS};
use crate::support::ClosedPort;

/// The PIN that the local cluster checks; the second cluster uses a different one.
const PIN: &str = "local";

impl Fixture {
    /// Replaces hans's token with one that is validated by an upstream server.
    async fn enroll_upstream_token(&self, token_type: &str, parameters: &[(&str, &str)]) {
        let _ = self.post(0, "/admin/remove", &[("serial", "U1")]).await;
        let own = [("type", token_type), ("serial", "U1"), ("pin", PIN), ("user", "hans")];
        self.post(1, "/admin/init", &[&own, parameters].concat()).await.unwrap();
    }

    /// Triggers an upstream challenge, answers it on a different node, and returns the challenge message.
    async fn answer_challenge(&mut self, pass: &str, answer: &str) -> String {
        self.policy("authentication", "challenge_response=*").await;
        let reply = self.validate(&[("user", "hans"), ("pass", pass)]).await;
        let detail = &reply["detail"];
        let id = detail["transactionid"].as_str().unwrap_or_else(|| panic!("{reply}"));
        self.policy_node += 1;
        self.check_with("hans", "000000", &[("transactionid", id)], false).await;
        self.check_with("hans", answer, &[("transactionid", id)], true).await;
        self.delete_policy("P").await;
        detail["message"].as_str().unwrap().to_owned()
    }

    /// While the upstream server is down, logins fail, the audit log says why, and the fail counter is
    /// unchanged.
    async fn assert_upstream_down(&self, pass: &str) {
        self.check("hans", pass, false).await;
        let filters = vec![("action".to_owned(), "validate/check".to_owned())];
        let newest = AuditQuery { filters, page_size: 1, ..AuditQuery::default() };
        let row = self.clients[0].audit_log(&newest).await.unwrap().page_records.remove(0);
        assert!(row.info.contains("token U1: the remote OTP server did not respond"), "{row:?}");
        assert_eq!(self.fail_count("U1").await, 0);
    }
}

pub(crate) async fn check_remote_tokens(env: &mut Fixture, second: &mut Fixture) {
    let url = second.cluster.urls[0].clone();
    env.delete_policy("P").await;
    env.post(0, "/admin/remove", &[("serial", "H1")]).await.unwrap();
    let bare = [("serial", "T1"), ("otpkey", SECOND_SEED), ("realm", "r1")];
    second.post(0, "/admin/init", &bare).await.unwrap();
    env.enroll_upstream_token("remote", &[("remote.server", &url), ("remote.serial", "T1")]).await;
    let with_pin = |otp: &str| format!("{PIN}{otp}");
    env.check("hans", &with_pin(SECOND_TOKEN_OTPS[0]), true).await;
    env.policy_node += 1;
    env.check("hans", &with_pin(SECOND_TOKEN_OTPS[0]), false).await;
    env.check("hans", &with_pin("000000"), false).await;
    // Only the upstream server can distinguish a replayed OTP from a wrong one.
    assert_eq!((env.fail_count("U1").await, second.fail_count("T1").await), (json!(2), json!(1)));
    env.check("hans", &format!("wrong{}", SECOND_TOKEN_OTPS[1]), false).await;
    assert_eq!(second.fail_count("T1").await, 1, "a wrong PIN must not reach upstream");
    env.check("hans", &with_pin(SECOND_TOKEN_OTPS[1]), true).await;

    // The upstream cluster now also checks the PIN. Its PIN is 1234.
    second.reenroll("H1", SECOND_SEED, "hans").await;
    let remote_user = [("remote.user", "hans"), ("remote.realm", "r1"), ("remote.local_checkpin", "0")];
    env.enroll_upstream_token("remote", &[&[("remote.server", url.as_str())][..], &remote_user].concat())
        .await;
    env.check("hans", &with_pin(SECOND_TOKEN_OTPS[0]), false).await;
    let pass = format!("1234{}", SECOND_TOKEN_OTPS[0]);
    let reply = env.validate(&[("user", "hans"), ("pass", &pass), ("auth_info", "true")]).await;
    let lengths: Value = json!([["pin_length", 4], ["otp_length", 6]]);
    assert_eq!(
        (&reply["result"]["value"], &reply["detail"]["auth_info"]),
        (&json!(true), &lengths),
        "{reply}"
    );
    second.policy("authentication", "challenge_response=*").await;
    let message = env.answer_challenge("1234", SECOND_TOKEN_OTPS[1]).await;
    assert_eq!(message, "Please enter your otp value: ");

    let closed_port = ClosedPort::new();
    let dead_url = closed_port.url();
    env.enroll_upstream_token("remote", &[("remote.server", &dead_url), ("remote.serial", "T1")]).await;
    env.assert_upstream_down(&with_pin(SECOND_TOKEN_OTPS[2])).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs freeradius"]
async fn radius_tokens_are_checked_by_freeradius() {
    let radius = spawn_blocking(|| FreeRadius::start(find_freeradius_binary().unwrap())).await.unwrap();
    let mut env = Fixture::start(3).await;
    env.post(0, "/admin/remove", &[("serial", "H1")]).await.unwrap();
    let server = format!("127.0.0.1:{}", radius.port);
    let params =
        |user, secret| [("radius.server", server.as_str()), ("radius.user", user), ("radius.secret", secret)];
    env.post(2, "/system/setConfig", &[("RADIUS_NAS_IDENTIFIER", "otp")]).await.unwrap();
    env.enroll_upstream_token("radius", &params("hans", SECRET)).await;
    env.check("hans", PASSWORD, true).await;
    env.check("hans", "wrong", false).await;
    env.enroll_upstream_token(
        "radius",
        &[&params("max", SECRET)[..], &[("radius.local_checkpin", "1")]].concat(),
    )
    .await;
    for (pass, accepted) in
        [(format!("{PIN}{OTP}"), true), (format!("{PIN}000000"), false), (OTP.to_owned(), false)]
    {
        env.check("hans", &pass, accepted).await;
    }
    env.enroll_upstream_token("radius", &params("eva", SECRET)).await;
    assert_eq!(env.answer_challenge("anything", "4711").await, "Enter code");

    env.enroll_upstream_token("radius", &params("hans", "another secret")).await;
    env.assert_upstream_down(PASSWORD).await;
    env.enroll_upstream_token("radius", &params("hans", SECRET)).await;
    env.check("hans", PASSWORD, true).await;
    drop(radius);
    env.assert_upstream_down(PASSWORD).await;
    env.cluster.stop();
}
