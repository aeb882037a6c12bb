//! Sessions at two clusters, one of them reached through both its nodes' names; secrets that are typed.

use std::path::Path;
use std::process::{Child, Stdio};

use serde_json::Value;

use crate::dev::run;
use crate::person::Person;
use crate::site::{PASSWORD, Site, until};
use crate::support::{stderr, stdout, tessera};

#[test]
fn sessions_at_several_clusters_are_chosen_and_ended() {
    let place = tempfile::tempdir().unwrap();
    let (live, test) = (Site::start(place.path(), "live", 2), Site::start(place.path(), "test", 1));
    let home = place.path().join("person");
    let [live, other_node] = live.urls.as_slice() else { panic!("{:?}", live.urls) };
    let test = &test.urls[0];
    for url in [live, test] {
        Person { home: &home, url }.logs_in();
    }
    let nodes = |more: &[&str]| {
        let output = run(&[&["cluster", "status", "--json"], more].concat(), &home);
        let status: Value = serde_json::from_str(&stdout(&output)).unwrap_or_default();
        status["nodes"].as_array().map_or(0, Vec::len)
    };
    assert_eq!((nodes(&[]), nodes(&["--url", live]), nodes(&["--url", other_node])), (1, 2, 2));
    let listed = stdout(&run(&["login", "--list"], &home));
    let rows: Vec<Vec<&str>> = listed.lines().skip(1).map(|row| row.split_whitespace().collect()).collect();
    assert_eq!(rows, [vec![test.as_str(), "admin", "yes"], vec![live, "admin"]]);

    assert_eq!(run(&["login", "--use", other_node], &home).status.code(), Some(0));
    assert_eq!(nodes(&[]), 2);
    assert_eq!(run(&["login", "--use", "https://nowhere.example"], &home).status.code(), Some(4));

    assert_eq!(run(&["logout"], &home).status.code(), Some(0));
    let lost = run(&["token", "list"], &home);
    assert_eq!(lost.status.code(), Some(2));
    assert!(stderr(&lost).contains(&format!("there are sessions at {test}; ")), "{}", stderr(&lost));
    // The only session, wherever TESSERA_URL points.
    let logout = tessera(&["logout"]).env("XDG_STATE_HOME", &home).env("TESSERA_URL", live).output().unwrap();
    assert_eq!(logout.status.code(), Some(0), "{}", stderr(&logout));
    assert_eq!(run(&["token", "list", "--url", test], &home).status.code(), Some(4));
}

#[test]
#[ignore = "servers: needs python3"]
fn secrets_and_confirmations_are_typed() {
    let place = tempfile::tempdir().unwrap();
    let site = Site::start(place.path(), "live", 2);
    let home = place.path().join("person");
    let person = Person { home: &home, url: "" };
    let (code, shown) = person.types(&["login", "--url", &site.urls[0]], &format!("admin|{PASSWORD}"));
    assert_eq!(code, Some(0), "{shown}");
    is_asked_before_nodes_go(&Person { home: &home, url: &site.urls[1] });
    types_secrets(&Person { home: &home, url: &site.urls[0] });
}

fn is_asked_before_nodes_go(person: &Person<'_>) {
    let status: Value = serde_json::from_str(&person.reads(&["cluster", "status", "--json"])).unwrap();
    let keep = status["nodes"][0]["raft_addr"].as_str().unwrap();
    for (arguments, question) in [
        (&["cluster", "leave"][..], "Remove node 2 for ever? For maintenance it is enough"),
        (&["cluster", "shrink", "--keep", keep], "Shall these nodes be removed for ever: 2? [y/N] "),
    ] {
        let (code, shown) = person.types(arguments, "n");
        assert_eq!(code, Some(1), "{shown}");
        assert!(shown.contains(question) && shown.contains("nothing was changed"), "{shown}");
    }
}

fn types_secrets(person: &Person<'_>) {
    // A typo is noticed, and the input is not shown.
    let add = ["admin", "add", "eve", "--new-password", "-"];
    let (code, shown) = person.types(&add, "first secret|frist secret|second secret|second secret");
    assert_eq!(code, Some(0), "{shown}");
    assert!(shown.contains("two different ones") && !shown.contains(" secret"), "{shown}");
    let login = ["token", "list", "--user", "eve", "--password"];
    person.reads(&[&login[..], &["second secret"]].concat());
    // An existing secret is asked for only once.
    let (code, shown) = person.types(&[&login[..], &["-"]].concat(), "second secret");
    assert_eq!(code, Some(0), "{shown}");
    for answers in ["^C", "first secret|^C"] {
        let (code, shown) = person.types(&["admin", "set-password", "eve", "--new-password", "-"], answers);
        assert_eq!(code, Some(130), "{shown}");
        assert!(!shown.contains("NO ECHO") && !shown.contains("tessera:"), "{shown}");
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
    /// A site's node on its own, with HTTPS and a certificate from the site's CA.
    fn start(site: &mut Site) -> Self {
        site.stop();
        let config = site.path("node-1/node.toml");
        let tls = "certificate_file = \"node.pem\"\nprivate_key_file = \"node-key.pem\"";
        let text = std::fs::read_to_string(&config).unwrap();
        std::fs::write(&config, text.replace("plain = true", tls).replace("http://", "https://")).unwrap();
        let mut server = tessera(&["server", "--config", &config]);
        Self(server.stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap())
    }
}

#[test]
fn the_authorities_to_trust_are_given_remembered_and_forgotten() {
    let place = tempfile::tempdir().unwrap();
    let mut site = Site::start(place.path(), "cluster", 1);
    let _server = Server::start(&mut site);
    let (home, ca) = (place.path().join("home"), site.path("ca.pem"));
    let url = site.urls[0].replace("http://", "https://");
    let with_ca = |arguments: &[&str], ca: &str| {
        let mut command = tessera(&[arguments, &["--url", &url]].concat());
        command.env("XDG_STATE_HOME", &home).env("TESSERA_CA", ca).output().unwrap()
    };
    let login = ["login", "--user", "admin", "--password", PASSWORD];
    until("a login with TESSERA_CA", || with_ca(&login, &ca).status.success());
    let status = ["cluster", "status", "--url", &url];
    assert!(run(&status, &home).status.success(), "the login remembers them");
    assert_public(&[&status[..], &["--ca", ""]].concat(), &home);
    // An empty variable counts as unset.
    assert!(with_ca(&status[..2], "").status.success());
    // Plain HTTP needs none, so a login can forget them.
    let kept = || std::fs::read_to_string(home.join("tessera/session.json")).unwrap();
    assert!(kept().contains("BEGIN CERTIFICATE"));
    assert_public(&[&login[..], &["--url", &url, "--ca", ""]].concat(), &home);
}

/// No public authority issued the certificate.
#[track_caller]
fn assert_public(arguments: &[&str], home: &Path) {
    let output = run(arguments, home);
    assert_eq!(output.status.code(), Some(3), "{}", stderr(&output));
    assert!(stderr(&output).contains("--ca FILE"), "{}", stderr(&output));
}
