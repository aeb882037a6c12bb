//! The leavers job and security notices, with real nodes, OpenLDAP and a real mail server.

use std::fs;
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::Path;
use std::process::Stdio;

use serde_json::Value;
use tessera_test_ports::free_ports;
use tokio::process::{Child, Command};

use crate::dev_cluster::{DevCluster, wait_until};

const USERS: [&str; 3] = ["anna", "bert", "cleo"];

fn listen(command: &mut Command, port: u16) -> Child {
    let server = command.stderr(Stdio::null()).kill_on_drop(true).spawn().unwrap();
    wait_until("the server listens", || TcpStream::connect(("127.0.0.1", port)).is_ok());
    server
}

fn start_slapd(temp: &Path, port: u16, users: &[&str], size_limit: usize) -> Child {
    let dir = tempfile::tempdir_in(temp).unwrap().keep();
    let schemas =
        ["core", "cosine", "inetorgperson"].map(|name| format!("include /etc/ldap/schema/{name}.schema\n"));
    let database =
        "modulepath /usr/lib/ldap\nmoduleload back_mdb\ndatabase mdb\nsuffix dc=example\ndirectory .";
    fs::write(dir.join("conf"), format!("{}{database}\nsizelimit {size_limit}\n", schemas.concat())).unwrap();
    let mut entries = vec!["dn: dc=example\nobjectClass: domain\n".to_owned()];
    entries.extend(users.iter().map(|uid| {
        format!(
            "dn: uid={uid},dc=example\nobjectClass: inetOrgPerson\nuid: {uid}\ncn: {uid}\nsn: {uid}\n\
             mail: {uid}@example.org\nentryUUID: 0f8fad5b-d9cb-469f-a165-{:012x}\n",
            uid.as_bytes()[0]
        )
    }));
    fs::write(dir.join("ldif"), entries.join("\n")).unwrap();
    let added = std::process::Command::new("slapadd")
        .args(["-f", "conf", "-l", "ldif"])
        .current_dir(&dir)
        .output()
        .unwrap();
    assert!(added.status.success(), "{added:?}");
    let url = format!("ldap://127.0.0.1:{port}");
    listen(Command::new("slapd").args(["-d", "0", "-f", "conf", "-h", &url]).current_dir(dir), port)
}

struct Office(DevCluster);

impl Office {
    /// Gives each user a token whose serial is the user's name.
    fn start(temp: &Path, nodes: u16, ldap_port: u16) -> Self {
        let office = Self(DevCluster::start(temp, "site", nodes));
        office.run(&format!(
            "resolver add staff --type ldap --server ldap://127.0.0.1:{ldap_port} --base dc=example \
             --account= --set EnforceTLS=False"
        ));
        office.run("realm set office --resolver staff");
        office.run("realm default office");
        for user in USERS {
            office.run(&format!("token init --type hmac --genkey --pin 1234 --serial {user} --owner {user}"));
        }
        office
    }

    fn run(&self, command: &str) -> String {
        self.0.run_ok(&Vec::from_iter(command.split(' ')))
    }

    fn query(&self, command: &str) -> Value {
        self.0.run_for_json(&Vec::from_iter(command.split(' ')))
    }

    fn fail(&self, command: &str) -> String {
        self.0.run_expecting_failure(&Vec::from_iter(command.split(' ')))
    }

    fn wait_for_metric(&self, series: &str, is_zero: bool) {
        wait_until(series, || {
            self.0
                .urls
                .iter()
                .filter_map(|url| TcpStream::connect(url.trim_start_matches("http://")).ok())
                .any(|mut node| {
                    let mut reply = String::new();
                    node.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").unwrap();
                    node.read_to_string(&mut reply).unwrap();
                    reply
                        .lines()
                        .filter_map(|line| line.strip_prefix(series))
                        .any(|value| (value == " 0") == is_zero)
                })
        });
    }

    async fn findings(&self) -> String {
        self.0
            .client()
            .await
            .call(tessera_client::Method::Get, "/system/doctor", &[])
            .await
            .unwrap()
            .to_string()
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs slapd"]
async fn only_a_complete_directory_and_an_approval_retire_a_token() {
    let (temp, port) = (tempfile::tempdir().unwrap(), free_ports(1));
    let mut slapd = start_slapd(temp.path(), port, &USERS, 500);
    let office = Office::start(temp.path(), 1, port);
    for (users, size_limit, problem) in [(&USERS[..], 1, "truncated"), (&[], 500, "empty")] {
        slapd.kill().await.unwrap();
        slapd = start_slapd(temp.path(), port, users, size_limit);
        assert!(office.fail("token list --orphaned").contains(problem));
        assert!(office.fail("leavers run").contains(problem));
        assert_eq!(office.query("leavers status")["last_run"]["planned"], 0);
    }

    slapd.kill().await.unwrap();
    slapd = start_slapd(temp.path(), port, &USERS[1..], 500);
    office.run("config set leavers.enabled true");
    assert!(office.fail("leavers run").contains("need approval"));
    assert!(office.fail("leavers run --approve 1-2").contains("differ from the approved plan"));
    let is_orphan_active = || {
        let orphans = office.query("token list --orphaned");
        assert_eq!((orphans[0]["serial"].as_str(), orphans.get(1)), (Some("anna"), None));
        orphans[0]["active"] == true
    };
    assert!(is_orphan_active() && office.findings().await.contains("leavers_halted"));
    office.wait_for_metric("tessera_leavers_halted", false);

    let plan = office.query("leavers plan");
    assert!(
        office.run(&format!("leavers run --approve {}", plan["id"].as_str().unwrap())).contains("1 disabled")
    );
    assert!(!is_orphan_active() && !office.findings().await.contains("leavers_"));
    office.wait_for_metric("tessera_leavers_halted", true);
    let audit = office.query("audit search -n 200").to_string();
    assert!(audit.contains("leavers/halt") && audit.contains("leavers/disable"), "{audit}");
    office.run("undo restore --by leavers --since 1h --yes");
    assert!(is_orphan_active());

    slapd.kill().await.unwrap();
    assert!(office.fail("leavers run").contains("unavailable"));
    assert!(office.findings().await.contains("leavers_resolver_skipped"));
    office.run("config set token.last_access false");
    assert!(office.fail("token list --unused 180d").contains("token.last_access"));
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "servers: needs slapd and aiosmtpd"]
async fn notices_outlast_a_mail_outage_and_the_leader() {
    let (temp, ldap_port, mail_port) = (tempfile::tempdir().unwrap(), free_ports(1), free_ports(1));
    let _slapd = start_slapd(temp.path(), ldap_port, &USERS, 500);
    let office = Office::start(temp.path(), 3, ldap_port);
    let address = format!("127.0.0.1:{mail_port}");
    office.run(&format!(
        "provider add mail --no-test --type email --plain --server {address} --from otp@example.org"
    ));
    office.run("token set-pin anna new-secret");
    office.run("token remove bert --yes");
    office.run("token init --type totp --serial second --owner cleo");
    office.wait_for_metric(r#"tessera_notices_total{result="deferred"}"#, false);
    office.0.kill(office.query("cluster status")["leader"].as_u64().unwrap());

    let inbox = temp.path().join("inbox");
    let mut command = Command::new("aiosmtpd");
    command.args(["--nosetuid", "--listen", &address]).env("PYTHONUNBUFFERED", "1");
    let _server = listen(command.stdout(fs::File::create(&inbox).unwrap()), mail_port);
    let mail = || fs::read_to_string(&inbox).unwrap();
    for expected in [
        ["To: anna@example.org", "Subject: Your PIN was changed", "From: an administrator"],
        ["To: bert@example.org", "Subject: A login method was removed", "Account: bert@office"],
        ["To: cleo@example.org", "Subject: A login method was added", "Token: second"],
    ] {
        wait_until(expected[1], || {
            mail().split("END MESSAGE").any(|one| expected.iter().all(|line| one.contains(line)))
        });
    }
    assert!(!mail().contains("new-secret"));
}
