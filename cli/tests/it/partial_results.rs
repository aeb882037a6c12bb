//! Tests commands whose results are incomplete because of missing permissions or a failed resolver search.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;

use crate::dev::run;
use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::operator::Operator;
use crate::support::{stderr, stdout};

#[test]
fn partial_results_are_reported() {
    let temp = tempfile::tempdir().unwrap();
    let env = start_with_realms(temp.path());
    reports_failed_lookups(&env, temp.path());
    reports_hidden_tokens(&env, temp.path());
}

#[test]
#[ignore = "servers: needs python3"]
fn a_prompt_does_not_count_hidden_tokens() {
    let temp = tempfile::tempdir().unwrap();
    let env = start_with_realms(temp.path());
    reports_hidden_tokens(&env, temp.path());
    let eve = Operator { home: &temp.path().join("eve"), url: &env.urls[0] };
    let (_, output) = eve.run_on_terminal(&["realm", "delete", "shop"], "n");
    assert!(
        output.contains("Delete realm shop and disable assigned tokens that have no other realm? [y/N] "),
        "{output}"
    );
}

fn start_with_realms(temp: &Path) -> DevCluster {
    let env = DevCluster::start(temp, "cluster", 1);
    let file = temp.join("users.csv");
    std::fs::write(&file, "alice,1,Smith,Alice,,,,x\nbob,2,Jones,Bob,,,,x\n").unwrap();
    for (resolver, realm) in [("staff", "office"), ("customers", "shop")] {
        let import = ["user", "import", file.to_str().unwrap(), "--resolver", resolver];
        env.run_ok(&[&import[..], &["--plaintext-passwords"]].concat());
        env.run_ok(&["realm", "set", realm, "--resolver", resolver]);
    }
    // A second realm with the same users as `office`.
    env.run_ok(&["realm", "set", "vpn", "--resolver", "staff"]);
    for (serial, owner, realm) in [("O1", "alice", "office"), ("V1", "bob", "vpn"), ("S1", "alice", "shop")] {
        let init = ["token", "init", "--serial", serial, "--owner", owner, "--realm", realm];
        env.run_ok(&[&init[..], &["--description", "spare"]].concat());
    }
    env
}

/// Starts a proxy in front of a node. The proxy fails every token search that filters by part of the owner's login,
/// the list of realms and the preview of lost permissions.
fn start_failing_proxy(node: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let node = node.trim_start_matches("http://").to_owned();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let (client, server) = (client.unwrap(), TcpStream::connect(&node).unwrap());
            let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            std::thread::spawn(move || forward(client, server));
        }
    });
    url
}

fn forward(mut client: TcpStream, mut server: TcpStream) {
    const UNAVAILABLE_RESPONSE: &[u8] =
        b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
    let mut request = vec![0; 65_536];
    while let Ok(length @ 1..) = client.read(&mut request) {
        let text = String::from_utf8_lossy(&request[..length]);
        let is_check =
            ["/system/getRealms", "/system/previewLostRights"].iter().any(|path| text.contains(path));
        if is_check || (text.starts_with("GET /admin/show?") && text.contains("user=*")) {
            client.write_all(UNAVAILABLE_RESPONSE).unwrap();
            break;
        }
        server.write_all(&request[..length]).unwrap();
    }
    let _ = server.shutdown(Shutdown::Both);
}

fn reports_failed_lookups(env: &DevCluster, home: &Path) {
    let url = start_failing_proxy(&env.urls[0]);
    let run_cli = |arguments: &[&str]| {
        let connection = ["--url", &url, "--user", "admin", "--password", PASSWORD];
        let output = run(&[arguments, &connection].concat(), home);
        (output.status.code(), stdout(&output), stderr(&output))
    };
    let (code, listing, messages) = run_cli(&["token", "list", "--filter", "spare"]);
    assert_eq!((code, listing.lines().count()), (Some(0), 4), "{listing}{messages}");
    assert!(messages.starts_with("Failed to search token owners: "), "{messages}");
    assert_eq!(run_cli(&["token", "list", "--filter", "no-such-text"]).0, Some(3));
    let (code, _, messages) = run_cli(&["token", "disable", "--filter", "spare", "--yes"]);
    assert_eq!(code, Some(3), "{messages}");
    let expected = "tessera: nothing was changed: failed to search token owners for 'spare': ";
    assert!(messages.starts_with(expected), "{messages}");
    assert!(!env.run_ok(&["token", "list"]).contains(" no "), "a token was disabled");

    assert_eq!(run_cli(&["token", "set-realms", "O1", "ofice"]).0, Some(3));
    let (code, _, messages) = run_cli(&["policy", "set", "p", "--scope=authentication", "--action=otppin=0"]);
    assert!(code == Some(0) && messages.contains("failed to check whether you would lose"), "{messages}");
}

fn reports_hidden_tokens(env: &DevCluster, temp: &Path) {
    env.run_ok(&["admin", "add", "eve", "--new-password", PASSWORD, "--role=auditor", "--password-only"]);
    let (home, url) = (temp.join("eve"), env.urls[0].as_str());
    let eve = Operator { home: &home, url };
    assert_eq!(eve.run_script(&["login", "--user", "eve", "--password", PASSWORD]).0, Some(0));
    let list = ["user", "list", "--realm", "office", "--without-token"];
    let (_, listing, messages) = eve.run_script(&list);
    assert!(listing.lines().count() == 1 && messages.is_empty(), "{listing}{messages}");
    env.run_ok(&["admin", "role", "remove", "eve"]);
    for (name, administrator, realm, action) in
        [("root", "admin", "*", "*"), ("office", "eve", "office", "enable, userlist")]
    {
        let policy = ["policy", "set", name, "--scope", "admin", "--admin", administrator];
        env.run_ok(&[&policy[..], &["--realm", realm, "--action", action]].concat());
    }
    let (_, listing, messages) = eve.run_script(&list);
    assert!(listing.contains("bob") && !listing.contains("alice"), "{listing}{messages}");
    assert_eq!(messages, "This list includes users whose tokens you are not allowed to see.\n");
}
