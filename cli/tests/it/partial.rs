//! Answers that cannot be complete: an administrator may not see everything, or user stores cannot be searched.

use std::io::{Read as _, Write as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::path::Path;

use crate::dev::run;
use crate::person::Person;
use crate::site::{PASSWORD, Site};
use crate::support::{stderr, stdout};

#[test]
fn what_is_missing_is_said() {
    let place = tempfile::tempdir().unwrap();
    let site = with_three_realms(place.path());
    searches_without_owners(&site, place.path());
    sees_one_realm(&site, place.path());
}

#[test]
#[ignore = "servers: needs python3"]
fn a_question_does_not_count_tokens_that_the_administrator_may_not_see() {
    let place = tempfile::tempdir().unwrap();
    let site = with_three_realms(place.path());
    sees_one_realm(&site, place.path());
    let eve = Person { home: &place.path().join("eve"), url: &site.urls[0] };
    let (_, shown) = eve.types(&["realm", "delete", "shop"], "n");
    assert!(shown.contains("Shall realm shop be deleted? [y/N] "), "{shown}");
}

fn with_three_realms(place: &Path) -> Site {
    let site = Site::start(place, "cluster", 1);
    let file = place.join("users.csv");
    std::fs::write(&file, "alice,1,Smith,Alice,,,,x\nbob,2,Jones,Bob,,,,x\n").unwrap();
    for (resolver, realm) in [("staff", "office"), ("customers", "shop")] {
        let import = ["user", "import", file.to_str().unwrap(), "--resolver", resolver];
        site.done(&[&import[..], &["--plaintext-passwords"]].concat());
        site.done(&["realm", "set", realm, "--resolver", resolver]);
    }
    // The office's users, under another name.
    site.done(&["realm", "set", "vpn", "--resolver", "staff"]);
    for (serial, owner, realm) in [("O1", "alice", "office"), ("V1", "bob", "vpn"), ("S1", "alice", "shop")] {
        let init = ["token", "init", "--serial", serial, "--owner", owner, "--realm", realm];
        site.done(&[&init[..], &["--description", "spare"]].concat());
    }
    site
}

/// A proxy for a node that does not answer searches for tokens by part of their owner's login.
fn without_owners(node: &str) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let node = node.trim_start_matches("http://").to_owned();
    std::thread::spawn(move || {
        for client in listener.incoming() {
            let (client, server) = (client.unwrap(), TcpStream::connect(&node).unwrap());
            let (mut from, mut to) = (server.try_clone().unwrap(), client.try_clone().unwrap());
            std::thread::spawn(move || std::io::copy(&mut from, &mut to));
            std::thread::spawn(move || pass_on(client, server));
        }
    });
    url
}

fn pass_on(mut client: TcpStream, mut server: TcpStream) {
    const NO_ANSWER: &[u8] =
        b"HTTP/1.1 503 Service Unavailable\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";
    let mut request = vec![0; 65_536];
    while let Ok(length @ 1..) = client.read(&mut request) {
        let text = String::from_utf8_lossy(&request[..length]);
        if text.starts_with("GET /admin/show?") && text.contains("user=*") {
            client.write_all(NO_ANSWER).unwrap();
            break;
        }
        server.write_all(&request[..length]).unwrap();
    }
    let _ = server.shutdown(Shutdown::Both);
}

fn searches_without_owners(site: &Site, home: &Path) {
    let url = without_owners(&site.urls[0]);
    let asked = |arguments: &[&str]| {
        let connection = ["--url", &url, "--user", "admin", "--password", PASSWORD];
        let output = run(&[arguments, &connection].concat(), home);
        (output.status.code(), stdout(&output), stderr(&output))
    };
    let (code, listed, said) = asked(&["token", "list", "--filter", "spare"]);
    assert_eq!((code, listed.lines().count()), (Some(0), 4), "{listed}{said}");
    assert!(said.starts_with("Not looked for in the logins of owners: "), "{said}");
    let (code, _, said) = asked(&["token", "disable", "--filter", "spare", "--yes"]);
    assert_eq!(code, Some(3), "{said}");
    let expected = "tessera: nothing was changed: the logins of owners could not be searched for 'spare': ";
    assert!(said.starts_with(expected), "{said}");
    assert!(!site.done(&["token", "list"]).contains(" no "), "a token was disabled");
}

fn sees_one_realm(site: &Site, place: &Path) {
    site.done(&["admin", "add", "eve", "--new-password", PASSWORD]);
    let (home, url) = (place.join("eve"), site.urls[0].as_str());
    let eve = Person { home: &home, url };
    assert_eq!(eve.gets(&["login", "--user", "eve", "--password", PASSWORD]).0, Some(0));
    let list = ["user", "list", "--realm", "office", "--without-token"];
    let (_, listed, said) = eve.gets(&list);
    assert!(listed.lines().count() == 1 && said.is_empty(), "{listed}{said}");
    for (name, administrator, realm, action) in
        [("root", "admin", "*", "*"), ("office", "eve", "office", "enable, userlist")]
    {
        let policy = ["policy", "set", name, "--scope", "admin", "--admin", administrator];
        site.done(&[&policy[..], &["--realm", realm, "--action", action]].concat());
    }
    let (_, listed, said) = eve.gets(&list);
    assert!(listed.contains("bob") && !listed.contains("alice"), "{listed}{said}");
    assert_eq!(said, "Users whose tokens you may not see are listed too, as if they had none.\n");
}
