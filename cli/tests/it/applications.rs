//! Tests `tessera app` against real logins.

use serde_json::{Value, json};
use tessera_client::{CheckRequest, Client, Secret};

use crate::dev_cluster::{DevCluster, otp};
use crate::operator::Operator;
use crate::policies::{SEED, USERS};
use crate::support::WAIT_TIMEOUT;

struct Site<'a>(Operator<'a>);

impl Site<'_> {
    #[track_caller]
    fn run(&self, line: &str) -> String {
        self.0.run_ok(&line.split(' ').collect::<Vec<_>>())
    }

    #[track_caller]
    fn json(&self, line: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{line} --json"))).unwrap()
    }

    fn exit_code(&self, line: &str) -> Option<i32> {
        self.0.run_script(&line.split(' ').collect::<Vec<_>>()).0
    }

    async fn accepts(&self, key: &str, counter: usize) -> bool {
        let client =
            Client::builder().url(self.0.url).timeout(WAIT_TIMEOUT).application_key(Secret::new(key));
        client.build().unwrap().check(&CheckRequest::user("hans", otp(counter))).await.unwrap().is_accepted()
    }
}

#[tokio::test]
async fn applications_are_managed_from_the_command_line() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users");
    std::fs::write(&users, USERS).unwrap();
    let cluster = DevCluster::start(temp.path(), "site", 1);
    let site = Site(Operator { home: temp.path(), url: &cluster.urls[0] });
    site.0.log_in();
    site.0.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    site.run("realm set office --resolver files");
    site.run(&format!("token init --otpkey {SEED} --owner hans --realm office --pin 1234"));

    let old_key = site.run("app add ssh --type pam --realm office --first-factor application");
    assert!(site.accepts(&old_key, 0).await);
    assert!(site.run("app show ssh").contains("hans"));
    for (name, logins) in [("ssh", 1), ("ss", 0)] {
        assert_eq!(site.json(&format!("audit search --app {name}"))["totalRecords"], logins);
    }
    assert!(site.run("app set ssh --methods totp,push --dry-run").contains("hans"));
    site.run("app remove ssh --dry-run");
    let new_key = site.run("app key add ssh");
    assert!(site.accepts(&old_key, 1).await, "neither a dry run nor a second key changes anything");
    site.run("app key revoke ssh");
    assert!(!site.accepts(&old_key, 2).await);
    assert!(site.accepts(&new_key, 2).await);
    site.run("app set ssh --methods totp");
    assert!(!site.accepts(&new_key, 3).await);
    site.run("app set ssh --methods= --everyone");
    assert!(site.accepts(&new_key, 3).await, "the first factor is kept");
    site.run("token init --type tan --owner hans");
    site.run("token init --genkey --serial SPARE --owner hans");
    assert_eq!(site.exit_code("token lost --owner hans"), Some(1), "the lost token is ambiguous");
    site.run("token disable SPARE");
    let replacement = site.json("token lost --owner hans")["serial"].as_str().unwrap().to_owned();
    assert!(!site.accepts(&new_key, 4).await);
    site.run(&format!("token enable {}", replacement.strip_prefix("lost").unwrap()));
    site.run(&format!("token remove {replacement}"));

    for (line, code) in
        [("app add ssh --type pam", 1), ("app set shh --everyone", 1), ("app set ssh --group=", 2)]
    {
        assert_eq!(site.exit_code(line), Some(code), "{line}");
    }
    check_radius_client_adoption(&site);
    check_openid_connect(&site);
    site.run("policy set only_totp --scope authorization --action tokentype=totp --realm office");
    assert!(site.run("app show ssh").contains("policy only_totp applies, it allows only certain tokens"));
    let explain = ["policy", "explain", "otppin", "--scope=authentication", "--owner=hans", "--realm=office"];
    assert!(site.0.run_script(&explain).2.contains("otppin counts only at applications of type linotp"));
}

fn check_radius_client_adoption(site: &Site<'_>) {
    site.run("radius client add gateway --address 192.0.2.10");
    assert_eq!(site.json("app show gateway")["type"], "linotp");
    let added = site.json("app add vpn --type radius --radius-client gateway --realm office");
    assert_eq!(added["secret"], Value::Null, "the client keeps its secret");
    assert_eq!(added["application"]["first_factor"], "password");
    assert!(!site.run("app list").contains("gateway"));
    let (_, _, notes) = site.0.run_script(&["radius", "client", "remove", "gateway"]);
    assert!(notes.contains("application vpn has no RADIUS client left"), "{notes}");
}

fn check_openid_connect(site: &Site<'_>) {
    let add = "app add wiki --type oidc --realm office --redirect-uri https://wiki.example/a,b";
    site.run("config set selfservice.url https://login.example/");
    let added = site.json(add);
    assert_eq!([&added["issuer"], &added["client_id"]], ["https://login.example", "wiki"]);
    assert!(added["secret"].is_string());
    assert_eq!(site.exit_code("app set wiki --public"), Some(1));
    site.run("app set wiki --algorithm ES256 --email-verified --logout-uri https://wiki.example/");
    let expected = json!({
        "issuer": "https://login.example", "client_id": "wiki", "public": false, "algorithm": "ES256",
        "redirect_uris": ["https://wiki.example/a,b"], "logout_uris": ["https://wiki.example/"], "email_verified": true,
        "refresh_tokens": false, "token_lifetime": 3600, "claim_groups": [], "claim_email": false,
    });
    assert_eq!(site.json("app show wiki")["oidc"], expected);
}
