//! Configuring providers with the CLI, and sharing a busy mail server between nodes.

use serde_json::json;
use tessera_client::Method;
use tokio::task::JoinSet;

use crate::dev_cluster::DevCluster;
use crate::mail_server::MailServer;
use crate::policies::{Fixture, OTPS, SEED};
use crate::support::{ClosedPort, stderr};

/// The mail server accepts only three messages at a time. It keeps the first three in progress until it has temporarily
/// rejected five other delivery attempts.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs aiosmtpd"]
async fn eight_concurrent_logins_on_three_nodes_all_get_a_code() {
    let mut env = Fixture::start(3).await;
    let server = MailServer::start(&json!({"hold": 8}));
    let flags = format!(
        "--type email --plain --from otp@example.org --seconds 60 --server 127.0.0.1:{}",
        server.port
    );
    env.cluster.run_ok(&add("mail", &flags));
    let serials: Vec<String> = (0..8).map(|number| format!("E{number}")).collect();
    for serial in &serials {
        let address = format!("{serial}@example.org");
        let token = [
            ("type", "email"),
            ("serial", serial),
            ("otpkey", SEED),
            ("pin", "1234"),
            ("realm", "r1"),
            ("email_address", &address),
        ];
        env.post(0, "/admin/init", &token).await.unwrap();
    }
    let mut logins = JoinSet::new();
    for (serial, client) in serials.iter().cloned().zip(env.clients.iter().cloned().cycle()) {
        logins.spawn(async move {
            client.call(Method::Post, "/validate/check_s", &[("serial", &serial), ("pass", "1234")]).await
        });
    }
    for reply in logins.join_all().await.into_iter().map(Result::unwrap) {
        assert!(reply["detail"]["transactionid"].is_string(), "{reply}");
    }
    let mails = server.finish();
    for serial in serials {
        let mail = mails.iter().find(|mail| mail["to"] == format!("{serial}@example.org")).unwrap();
        assert!(mail["source"].as_str().unwrap().contains(OTPS[1]), "{mail}");
    }
    env.cluster.stop();
}

fn add<'a>(name: &'a str, flags: &'a str) -> Vec<&'a str> {
    ["provider", "add", name, "--no-test"].into_iter().chain(flags.split(' ')).collect()
}

#[test]
fn presets_oauth_and_certificates_are_configured_with_flags() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "cluster", 1);
    let (secret, pem, closed) = (cluster.path("secret"), cluster.path("client.pem"), ClosedPort::new());
    std::fs::write(&secret, "hunter2").unwrap();
    std::fs::write(&pem, "-----BEGIN PRIVATE KEY-----").unwrap();
    let save = |name: &str, flags: &str| {
        cluster.run_ok(&add(name, flags));
        cluster.run_for_json(&["provider", "show", name])["config"].take()
    };
    let (url, account) = (closed.url(), format!("--account 123 --secret-file {secret}"));
    let twilio = json!({"API_URL": url, "ACCOUNT_SID": "123", "AUTH_TOKEN": "********", "FROM": "555"});
    assert_eq!(save("texts", &format!("--preset twilio --server {url} --set FROM=555 {account}")), twilio);
    let vonage = json!({"API_URL": url, "KEY": "123", "SECRET": "********", "FROM": "555"});
    assert_eq!(save("texts", &format!("--preset vonage {account}")), vonage);

    save("mail", &format!("--type email --server {} --from otp@example.org {account}", closed.address));
    save("mail", &format!("--oauth-url {url} --oauth-client-id app --secret-file {secret}"));
    let expected = json!({
        "SMTP_SERVER": closed.address, "START_TLS": true, "SMTP_USER": "123", "EMAIL_FROM": "otp@example.org",
        "OAUTH_URL": url, "OAUTH_CLIENT_ID": "app", "OAUTH_CLIENT_SECRET": "********",
        "CLIENT_CERTIFICATE_FILE": "********",
    });
    assert_eq!(save("mail", &format!("--client-certificate {pem}")), expected);
    assert!(
        cluster
            .run_expecting_failure(&add("mail", &format!("--oauth-url {url}/other")))
            .contains("entered again")
    );
    let typo = cluster.output(&add("mail", "--set SMTP_PROT=25"));
    assert!(typo.status.success() && stderr(&typo).contains("did you mean SMTP_PORT?"), "{typo:?}");
    assert_eq!(save("mail", "--set timeout=3")["timeout"], 3);
    assert_eq!(save("mail", "--unset=timeout --unset=SMTP_PROT"), expected);
}
