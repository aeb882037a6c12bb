//! Tokens whose OTPs are checked by other servers, on three real nodes: a second cluster for `remote`, FreeRADIUS for `radius`.

use serde_json::{Value, json};
use tessera_client::AuditQuery;
use tokio::task::spawn_blocking;

use crate::freeradius::{FreeRadius, OTP, PASSWORD, SECRET, program};
use crate::policies::{SECOND_OTPS, SECOND_SEED, Site};
use crate::support::Nobody;

/// The token's PIN when it is checked here; the second cluster has a different one.
const PIN: &str = "local";

impl Site {
    /// Replaces hans's token with one whose OTPs another server checks.
    async fn upstream(&self, token_type: &str, parameters: &[(&str, &str)]) {
        let _ = self.post(0, "/admin/remove", &[("serial", "U1")]).await;
        let own = [("type", token_type), ("serial", "U1"), ("pin", PIN), ("user", "hans")];
        self.post(1, "/admin/init", &[&own, parameters].concat()).await.unwrap();
    }

    /// Triggers a challenge from the other server and returns its message; the answer must log in at another node.
    async fn is_asked(&mut self, pass: &str, answer: &str) -> String {
        self.policy("authentication", "challenge_response=*").await;
        let reply = self.ask(&[("user", "hans"), ("pass", pass)]).await;
        let detail = &reply["detail"];
        let id = detail["transactionid"].as_str().unwrap_or_else(|| panic!("{reply}"));
        self.turn += 1;
        self.check_with("hans", "000000", &[("transactionid", id)], false).await;
        self.check_with("hans", answer, &[("transactionid", id)], true).await;
        self.forget("P").await;
        detail["message"].as_str().unwrap().to_owned()
    }

    /// Nobody gets in while the other server does not answer; administrators can read why, and the token is not blamed.
    async fn is_without_server(&self, pass: &str) {
        self.check("hans", pass, false).await;
        let filters = vec![("action".to_owned(), "validate/check".to_owned())];
        let newest = AuditQuery { filters, page_size: 1, ..AuditQuery::default() };
        let row = self.clients[0].audit_log(&newest).await.unwrap().page_records.remove(0);
        assert!(row.info.contains("token U1: the server that checks its OTPs does not answer"), "{row:?}");
        assert_eq!(self.fail_count("U1").await, 0);
    }
}

pub(crate) async fn remote_tokens(site: &mut Site, second: &mut Site) {
    let url = second.cluster.urls[0].clone();
    site.forget("P").await;
    site.post(0, "/admin/remove", &[("serial", "H1")]).await.unwrap();
    let bare = [("serial", "T1"), ("otpkey", SECOND_SEED), ("realm", "r1")];
    second.post(0, "/admin/init", &bare).await.unwrap();
    site.upstream("remote", &[("remote.server", &url), ("remote.serial", "T1")]).await;
    let with_pin = |otp: &str| format!("{PIN}{otp}");
    site.check("hans", &with_pin(SECOND_OTPS[0]), true).await;
    site.turn += 1;
    site.check("hans", &with_pin(SECOND_OTPS[0]), false).await;
    site.check("hans", &with_pin("000000"), false).await;
    // Only the server that checks the OTPs can tell the repeated one from a wrong one.
    assert_eq!((site.fail_count("U1").await, second.fail_count("T1").await), (json!(2), json!(1)));
    site.check("hans", &format!("wrong{}", SECOND_OTPS[1]), false).await;
    assert_eq!(second.fail_count("T1").await, 1, "without the PIN nobody is asked");
    site.check("hans", &with_pin(SECOND_OTPS[1]), true).await;

    // The second cluster checks the PIN as well, which is 1234 there.
    second.fresh("H1", SECOND_SEED, "hans").await;
    let there = [("remote.user", "hans"), ("remote.realm", "r1"), ("remote.local_checkpin", "0")];
    site.upstream("remote", &[&[("remote.server", url.as_str())][..], &there].concat()).await;
    site.check("hans", &with_pin(SECOND_OTPS[0]), false).await;
    let pass = format!("1234{}", SECOND_OTPS[0]);
    let reply = site.ask(&[("user", "hans"), ("pass", &pass), ("auth_info", "true")]).await;
    let lengths: Value = json!([["pin_length", 4], ["otp_length", 6]]);
    assert_eq!(
        (&reply["result"]["value"], &reply["detail"]["auth_info"]),
        (&json!(true), &lengths),
        "{reply}"
    );
    second.policy("authentication", "challenge_response=*").await;
    let message = site.is_asked("1234", SECOND_OTPS[1]).await;
    assert_eq!(message, "Please enter your otp value: ");

    let nobody = Nobody::new();
    let gone = nobody.url();
    site.upstream("remote", &[("remote.server", &gone), ("remote.serial", "T1")]).await;
    site.is_without_server(&with_pin(SECOND_OTPS[2])).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs freeradius"]
async fn freeradius_decides_about_radius_tokens() {
    let radius = spawn_blocking(|| FreeRadius::start(program().unwrap())).await.unwrap();
    let mut site = Site::start(3).await;
    site.post(0, "/admin/remove", &[("serial", "H1")]).await.unwrap();
    let server = format!("127.0.0.1:{}", radius.port);
    let of =
        |user, secret| [("radius.server", server.as_str()), ("radius.user", user), ("radius.secret", secret)];
    site.post(2, "/system/setConfig", &[("RADIUS_NAS_IDENTIFIER", "otp")]).await.unwrap();
    site.upstream("radius", &of("hans", SECRET)).await;
    site.check("hans", PASSWORD, true).await;
    site.check("hans", "wrong", false).await;
    site.upstream("radius", &[&of("max", SECRET)[..], &[("radius.local_checkpin", "1")]].concat()).await;
    for (pass, accepted) in
        [(format!("{PIN}{OTP}"), true), (format!("{PIN}000000"), false), (OTP.to_owned(), false)]
    {
        site.check("hans", &pass, accepted).await;
    }
    site.upstream("radius", &of("eva", SECRET)).await;
    assert_eq!(site.is_asked("anything", "4711").await, "Enter code");

    site.upstream("radius", &of("hans", "another secret")).await;
    site.is_without_server(PASSWORD).await;
    site.upstream("radius", &of("hans", SECRET)).await;
    site.check("hans", PASSWORD, true).await;
    drop(radius);
    site.is_without_server(PASSWORD).await;
    site.cluster.stop();
}
