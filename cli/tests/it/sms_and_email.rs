//! SMS and email tokens on three real nodes: policies set on one node apply on the others. The chaos tests
//! cover a node that fails while sending.

use std::path::{Path, PathBuf};
use std::process::Stdio;

use serde_json::json;
use tessera_client::Method;
use tessera_test_ports::free_ports;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::Command;
use tokio::time::timeout;

use crate::dev_cluster::DevCluster;
use crate::policies::{Fixture, OTPS, SEED};
use crate::support::{ClosedPort, WAIT_TIMEOUT};
use crate::tools::require_program;

impl Fixture {
    /// Replaces token `H1` of user `hans` with an SMS token that has the same seed, and configures the given provider.
    async fn with_sms(&self, class: &str, config: &serde_json::Value) {
        let config = config.to_string();
        let provider =
            [("type", "sms"), ("name", "gateway"), ("class", class), ("timeout", "60"), ("config", &config)];
        self.post(0, "/system/setProvider", &provider).await.unwrap();
        self.post(1, "/admin/remove", &[("serial", "H1")]).await.unwrap();
        let init = [
            ("type", "sms"),
            ("serial", "S1"),
            ("otpkey", SEED),
            ("pin", "1234"),
            ("user", "hans"),
            ("phone", "555"),
        ];
        self.post(2, "/admin/init", &init).await.unwrap();
        self.post(2, "/system/setConfig", &[("SMSBlockingTimeout", "0")]).await.unwrap();
    }

    /// Triggers an SMS and returns the transaction ID and the recorded `number:text`.
    async fn trigger(&self, extra: &[(&str, &str)], file: &Path) -> (String, String) {
        let reply = self.validate(&[&[("user", "hans"), ("pass", "1234")], extra].concat()).await;
        assert_eq!(reply["result"]["value"], false, "{reply}");
        let transaction = reply["detail"]["transactionid"].as_str().unwrap_or_else(|| panic!("{reply}"));
        (transaction.to_owned(), std::fs::read_to_string(file).unwrap())
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn sms_policies_apply_across_nodes() {
    let mut env = Fixture::start(3).await;
    let temp = tempfile::tempdir().unwrap();
    let file: PathBuf = temp.path().join("sms");
    env.with_sms("FileSMSProvider", &json!({ "file": file })).await;
    let (first, text) = env.trigger(&[], &file).await;
    assert_eq!(text, format!("555:{}", OTPS[1]));
    env.policy_node += 1;
    env.check_with("hans", OTPS[1], &[("transactionid", &first)], true).await;
    env.policy_node += 1;
    env.check_with("hans", OTPS[1], &[("transactionid", &first)], false).await;

    // Nothing is sent if the provider is unknown. An unreachable provider is skipped. A provider that a policy uses
    // cannot be deleted.
    let closed_port = ClosedPort::new();
    let config = json!({ "URL": closed_port.url() }).to_string();
    let dead = [
        ("type", "sms"),
        ("name", "dead"),
        ("class", "HttpSMSProvider"),
        ("timeout", "3"),
        ("config", &config),
    ];
    env.post(1, "/system/setProvider", &dead).await.unwrap();
    env.policy("authentication", "sms_provider=nosuch").await;
    let reply = env.validate(&[("user", "hans"), ("pass", "1234")]).await;
    assert!(reply["detail"]["transactionid"].is_null(), "{reply}");
    env.policy("authentication", "sms_provider=nosuch dead gateway, smstext=\"Code <otp> of <serial>\"")
        .await;
    let response = env.post(2, "/system/delProvider", &[("type", "sms"), ("name", "gateway")]).await.unwrap();
    assert_eq!(response["result"]["value"], false);
    assert!(response["detail"]["message"].as_str().unwrap().contains("policies: P"), "{response}");

    // The resolver has no number for the user, so the token's number is used.
    assert_eq!(env.trigger(&[], &file).await.1, format!("555:Code {} of S1", OTPS[3]));
    assert_eq!(env.trigger(&[("data", "Pay <otp>")], &file).await.1, format!("555:Pay {}", OTPS[4]));
    env.policy("authentication", "enforce_smstext, sms_dynamic_mobile_number").await;
    let (last, text) = env.trigger(&[("data", "x")], &file).await;
    assert_eq!(text, format!("555:{}", OTPS[5]));

    // The leader sends the next OTP automatically.
    env.policy("authentication", "autosms").await;
    env.check_with("hans", OTPS[5], &[("state", &last)], true).await;
    let next = async {
        loop {
            let now = std::fs::read_to_string(&file).unwrap();
            // The file is briefly empty while it is being written.
            if !now.is_empty() && now != text {
                break;
            }
            tokio::task::yield_now().await;
        }
    };
    timeout(WAIT_TIMEOUT, next).await.unwrap();
    // The expected OTP was computed with `oathtool -c 6`.
    assert_eq!(std::fs::read_to_string(&file).unwrap(), "555:287922");
    let listing = env.clients[1].call(Method::Get, "/system/getProvider", &[("type", "sms")]).await.unwrap();
    assert_eq!(listing["result"]["value"]["gateway"]["Default"], true);
    env.cluster.stop();
}

/// Sends an email to a real mail server, using the provider, address, subject and text from a policy that was set on
/// another node.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs aiosmtpd"]
async fn email_policies_apply_across_nodes() {
    require_program("aiosmtpd", &["--version"]);
    let mut env = Fixture::start(3).await;
    let port = free_ports(1);
    let mut server = Command::new("aiosmtpd")
        .args(["--nosetuid", "--listen", &format!("127.0.0.1:{port}")])
        .env("PYTHONUNBUFFERED", "1")
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(server.stdout.take().unwrap()).lines();
    let wait_for_listener = async { while TcpStream::connect(("127.0.0.1", port)).await.is_err() {} };
    timeout(WAIT_TIMEOUT, wait_for_listener).await.unwrap();

    env.post(0, "/system/setConfig", &[("notifications.events", "none")]).await.unwrap();
    add_providers_via_cli(&env.cluster, port);
    env.post(0, "/admin/remove", &[("serial", "H1")]).await.unwrap();
    let address = ("email_address", "former@example.org");
    let init =
        [("type", "email"), ("serial", "E1"), ("otpkey", SEED), ("pin", "1234"), ("user", "hans"), address];
    env.post(1, "/admin/init", &init).await.unwrap();
    let action = "email_provider=mail, dynamic_email_address, emailsubject=\"For <serial>\", \
                  emailtext=\"Dear ${givenname}: <otp>\"";
    env.policy("authentication", action).await;
    let reply = env.validate(&[("user", "hans"), ("pass", "1234")]).await;
    let transaction = reply["detail"]["transactionid"].as_str().unwrap_or_else(|| panic!("{reply}"));
    let mut mail = String::new();
    while !mail.contains("END MESSAGE") {
        mail += &timeout(WAIT_TIMEOUT, lines.next_line()).await.unwrap().unwrap().unwrap();
        mail.push('\n');
    }
    assert!(mail.contains("\nSubject: For E1\n") && mail.contains("\nTo: hans@example.org\n"), "{mail}");
    assert!(mail.contains(&format!("Dear Hans: {}", OTPS[1])), "{mail}");
    env.policy_node += 1;
    env.check_with("hans", OTPS[1], &[("transactionid", transaction)], true).await;
    env.cluster.stop();
}

/// Adds the mail provider `mail` through the CLI, and an unreachable one as the default.
fn add_providers_via_cli(cluster: &DevCluster, port: u16) {
    let (closed_port, server) = (ClosedPort::new(), format!("127.0.0.1:{port}"));
    let add = |name: &str, server: &str| {
        let flags = ["--type", "email", "--server", server, "--from", "otp@example.org", "--plain"];
        [&["provider", "add", name][..], &flags].concat().into_iter().map(str::to_owned).collect::<Vec<_>>()
    };
    let (dead, mail) = (add("dead", &closed_port.address), add("mail", &server));
    let problem = cluster.run_expecting_failure(&dead.iter().map(String::as_str).collect::<Vec<_>>());
    assert!(problem.contains("test failed for provider dead") && problem.contains("refused"), "{problem}");
    let messages = cluster.run_ok(&mail.iter().map(String::as_str).collect::<Vec<_>>());
    assert_eq!(messages, "provider mail set\nprovider mail is reachable\n");

    // Omitted settings are left unchanged.
    cluster.run_ok(&["provider", "add", "mail", "--seconds", "59", "--set", "EMAIL_SUBJECT=Code"]);
    let output = cluster.run_for_json(&["provider", "show", "mail"]);
    let config = json!({"SMTP_SERVER": server, "EMAIL_FROM": "otp@example.org", "EMAIL_SUBJECT": "Code", "START_TLS": false});
    assert_eq!((&output["config"], &output["timeout"]), (&config, &json!("59")));

    assert!(cluster.run_expecting_failure(&["provider", "remove", "dead"]).contains("is the default;"));
    cluster.run_ok(&["provider", "set-default", "mail"]);
    let providers = cluster.run_for_json(&["provider", "list"]);
    let default: Vec<_> =
        providers.as_array().unwrap().iter().map(|one| (&one["name"], &one["default"])).collect();
    assert_eq!(default, [(&json!("dead"), &json!(false)), (&json!("mail"), &json!(true))]);
    cluster.run_ok(&["provider", "set-default", "dead"]);
    assert!(
        cluster.run_expecting_failure(&["provider", "test", "nosuch"]).contains("provider nosuch not found")
    );
}

#[test]
fn provider_flags_map_to_the_keys_of_each_class() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 1);
    let (secret, server) = (cluster.path("secret"), ClosedPort::new());
    std::fs::write(&secret, "geheim").unwrap();
    for (kind, class, key, expected) in [
        ("sms", "HttpSMSProvider", "/USERNAME", "otp"),
        ("sms", "RestSMSProvider", "/SMS_TEXT_KEY", "sms"),
        ("sms", "SMPPSMSProvider", "/source_addr", "555"),
        ("voice", "CustomVoiceProvider", "/twilioConfig/accountSid", "otp"),
    ] {
        let name = class.to_lowercase();
        let add = ["provider", "add", &name, "--no-test", "--type", kind, "--class", class];
        let flags =
            ["--server", &server.url(), "--account", "otp", "--from", "555", "--secret-file", &secret];
        cluster.run_ok(&[add, flags].concat());
        // The flags do not have to be repeated for an update.
        cluster.run_ok(&add);
        let output = cluster.run_for_json(&["provider", "show", &name]);
        assert_eq!(output["config"].pointer(key), Some(&json!(expected)), "{output}");
    }
}
