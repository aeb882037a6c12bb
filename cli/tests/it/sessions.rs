//! Sessions for multiple clusters, saved CA certificates, and interactive entry of secrets.

use std::path::Path;
use std::process::{Child, Stdio};

use serde_json::Value;

use crate::dev::run;
use crate::dev_cluster::{DevCluster, PASSWORD, wait_until};
use crate::operator::Operator;
use crate::support::{stderr, stdout, tessera};

#[test]
fn can_switch_between_clusters_and_log_out_of_each() {
    let temp = tempfile::tempdir().unwrap();
    let (live, test) = (DevCluster::start(temp.path(), "live", 2), DevCluster::start(temp.path(), "test", 1));
    let home = temp.path().join("person");
    let [live, other_node] = live.urls.as_slice() else { panic!("{:?}", live.urls) };
    let test = &test.urls[0];
    for url in [live, test] {
        Operator { home: &home, url }.log_in();
    }
    let nodes = |args: &[&str]| {
        let output = run(&[&["cluster", "status", "--json"], args].concat(), &home);
        let status: Value = serde_json::from_str(&stdout(&output)).unwrap_or_default();
        status["nodes"].as_array().map_or(0, Vec::len)
    };
    assert_eq!((nodes(&[]), nodes(&["--url", live]), nodes(&["--url", other_node])), (1, 2, 2));
    let listing = stdout(&run(&["login", "--list"], &home));
    let rows: Vec<Vec<&str>> = listing.lines().skip(1).map(|row| row.split_whitespace().collect()).collect();
    assert_eq!(rows, [vec![test.as_str(), "admin", "yes"], vec![live, "admin"]]);

    assert_eq!(run(&["login", "--use", other_node], &home).status.code(), Some(0));
    assert_eq!(nodes(&[]), 2);
    assert_eq!(run(&["login", "--use", "https://nowhere.example"], &home).status.code(), Some(4));

    assert_eq!(run(&["logout"], &home).status.code(), Some(0));
    let result = run(&["token", "list"], &home);
    assert_eq!(result.status.code(), Some(2));
    assert!(stderr(&result).contains(&format!("you have sessions at {test}; ")), "{}", stderr(&result));
    // With only one saved session, `logout` ends it regardless of TESSERA_URL.
    let logout = tessera(&["logout"]).env("XDG_STATE_HOME", &home).env("TESSERA_URL", live).output().unwrap();
    assert_eq!(logout.status.code(), Some(0), "{}", stderr(&logout));
    assert_eq!(run(&["token", "list", "--url", test], &home).status.code(), Some(4));
}

#[test]
fn a_node_leaves_by_its_id_and_the_session_forgets_it() {
    let temp = tempfile::tempdir().unwrap();
    let (env, home) = (DevCluster::start(temp.path(), "live", 2), temp.path().join("person"));
    Operator { home: &home, url: &env.urls.join(",") }.log_in();
    let unknown = run(&["cluster", "leave", "9"], &home);
    assert!(stderr(&unknown).contains("node 9 is not a member"), "{}", stderr(&unknown));
    let left = run(&["cluster", "leave", "2"], &home);
    assert!(stdout(&left).contains("node 2 removed"), "{}", stderr(&left));
    let sessions: Value = serde_json::from_str(&stdout(&run(&["login", "--list", "--json"], &home))).unwrap();
    assert_eq!(sessions[0]["urls"], serde_json::json!([env.urls[0]]));
}

#[test]
#[ignore = "servers: needs python3"]
fn prompts_for_secrets_and_confirmations() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "live", 2);
    let home = temp.path().join("person");
    let operator = Operator { home: &home, url: "" };
    let (code, output) =
        operator.run_on_terminal(&["login", "--url", &env.urls[0]], &format!("admin|{PASSWORD}"));
    assert_eq!(code, Some(0), "{output}");
    node_removal_asks_for_confirmation(&Operator { home: &home, url: &env.urls[1] });
    prompts_for_secrets(&Operator { home: &home, url: &env.urls[0] });
}

fn node_removal_asks_for_confirmation(operator: &Operator<'_>) {
    let status: Value = serde_json::from_str(&operator.run_ok(&["cluster", "status", "--json"])).unwrap();
    let keep = status["nodes"][0]["raft_addr"].as_str().unwrap();
    for (arguments, question) in [
        (&["cluster", "leave"][..], "Permanently remove node 2? For maintenance, just stop it"),
        (&["cluster", "shrink", "--keep", keep], "Permanently remove these nodes: 2? [y/N] "),
    ] {
        let (code, output) = operator.run_on_terminal(arguments, "n");
        assert_eq!(code, Some(1), "{output}");
        assert!(output.contains(question) && output.contains("nothing was changed"), "{output}");
    }
}

fn prompts_for_secrets(operator: &Operator<'_>) {
    // A mismatched confirmation is detected, and the input is not echoed.
    let add = ["admin", "add", "eve", "--role=auditor", "--password-only", "--new-password", "-"];
    let (code, output) =
        operator.run_on_terminal(&add, "first secret|frist secret|second secret|second secret");
    assert_eq!(code, Some(0), "{output}");
    assert!(output.contains("do not match") && !output.contains(" secret"), "{output}");
    let login = ["token", "list", "--user", "eve", "--password"];
    operator.run_ok(&[&login[..], &["second secret"]].concat());
    // An existing secret is entered only once, whereas a new secret must be typed twice.
    let (code, output) = operator.run_on_terminal(&[&login[..], &["-"]].concat(), "second secret");
    assert_eq!(code, Some(0), "{output}");
    for answers in ["^C", "first secret|^C"] {
        let (code, output) =
            operator.run_on_terminal(&["admin", "set-password", "eve", "--new-password", "-"], answers);
        assert_eq!(code, Some(130), "{output}");
        assert!(!output.contains("NO ECHO") && !output.contains("tessera:"), "{output}");
    }
}

/// A server that is stopped when dropped.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Server {
    /// Restarts the cluster's node standalone, with HTTPS and a certificate from the cluster CA.
    fn start(env: &mut DevCluster) -> Self {
        env.stop();
        let config = env.path("node-1/node.toml");
        let tls = "certificate_file = \"node.pem\"\nprivate_key_file = \"node-key.pem\"";
        let text = std::fs::read_to_string(&config).unwrap();
        std::fs::write(&config, text.replace("plain = true", tls).replace("http://", "https://")).unwrap();
        let mut server = tessera(&["server", "--config", &config]);
        Self(server.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }
}

#[test]
fn ca_certificates_are_saved_at_login_and_can_be_overridden() {
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "cluster", 1);
    let _server = Server::start(&mut env);
    let (home, ca) = (temp.path().join("home"), env.path("ca.pem"));
    let url = env.urls[0].replace("http://", "https://");
    let with_ca = |arguments: &[&str], ca: &str| {
        let mut command = tessera(&[arguments, &["--url", &url]].concat());
        command.env("XDG_STATE_HOME", &home).env("TESSERA_CA", ca).output().unwrap()
    };
    let login = ["login", "--user", "admin", "--password", PASSWORD];
    wait_until("a login with TESSERA_CA", || with_ca(&login, &ca).status.success());
    let status = ["cluster", "status", "--url", &url];
    assert!(run(&status, &home).status.success(), "the login must save the CA");
    assert_untrusted(&[&status[..], &["--ca", ""]].concat(), &home);
    // An empty variable counts as unset.
    assert!(with_ca(&status[..2], "").status.success());
    // The login saved the CA certificates, and `--ca ''` overrides them.
    let read_session_file = || std::fs::read_to_string(home.join("tessera/session.json")).unwrap();
    assert!(read_session_file().contains("BEGIN CERTIFICATE"));
    assert_untrusted(&[&login[..], &["--url", &url, "--ca", ""]].concat(), &home);
}

/// Asserts that the command trusts only public CAs, and therefore rejects the certificate.
#[track_caller]
fn assert_untrusted(arguments: &[&str], home: &Path) {
    let output = run(arguments, home);
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    assert!(stderr(&output).contains("--ca FILE"), "{}", stderr(&output));
}
