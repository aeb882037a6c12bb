//! What a person sees at a terminal, and that scripts without one are not asked anything.

use std::path::Path;

use serde_json::Value;

use crate::dev::run;
use crate::person::Person;
use crate::site::{PASSWORD, Site};
use crate::support::{stderr, stdout, tessera};

#[test]
fn a_script_finds_and_changes_tokens_without_being_asked() {
    let place = tempfile::tempdir().unwrap();
    let site = Site::start(place.path(), "cluster", 1);
    let home = place.path().join("person");
    let person = Person { home: &home, url: &site.urls[0] };
    keeps_the_authorities_with_the_session(&person, place.path());
    fill(&person, place.path());
    finds_the_tokens_of_an_owner(&person);
    finds_owners_as_scripts_name_them(&person);
    gets_empty_lists_for_what_does_not_exist(&person);
    finds_rows_by_the_time_they_show(&person);
    enrolls_a_serial_again(&person);
    removes_without_a_question(&person);
    assigns_a_list(&person, place.path());
}

#[test]
#[ignore = "servers: needs python3"]
fn an_administrator_at_a_terminal_is_asked_and_gets_the_short_form() {
    let place = tempfile::tempdir().unwrap();
    let site = Site::start(place.path(), "cluster", 1);
    let home = place.path().join("person");
    let person = Person { home: &home, url: &site.urls[0] };
    let (code, shown) = person.types(&["login"], &format!("admin|{PASSWORD}"));
    assert_eq!(code, Some(0), "{shown}");
    assert!(shown.contains("Password of admin: ") && !shown.contains(PASSWORD), "{shown}");
    fill(&person, place.path());
    is_told_what_does_not_exist(&person);
    reads_what_scripts_do_not(&person);
    enrols_a_phone(&person);
    is_asked_before_a_removal(&person);
}

fn keeps_the_authorities_with_the_session(person: &Person<'_>, place: &Path) {
    let ca = place.join("ca.pem");
    std::fs::copy(place.join("cluster/ca.pem"), &ca).unwrap();
    person.reads(&["login", "--user", "admin", "--password", PASSWORD, "--ca", ca.to_str().unwrap()]);
    // The certification authorities are saved, not the path of their file.
    std::fs::remove_file(ca).unwrap();
    let kept = std::fs::read_to_string(person.home.join("tessera/session.json")).unwrap();
    assert!(kept.contains("BEGIN CERTIFICATE"), "{kept}");
    person.reads(&["cluster", "status"]);
    let output = tessera(&["token", "list"])
        .env("XDG_STATE_HOME", person.home)
        .env("TESSERA_CA", "/none.pem")
        .output();
    assert!(stderr(&output.unwrap()).contains("cannot read /none.pem"));
}

/// alice in the default realm `office` and another alice in `shop`, who has three tokens.
fn fill(person: &Person<'_>, place: &Path) {
    let file = place.join("users.csv");
    std::fs::write(&file, "alice,1,Smith,Alice,a@example.com,,,x\nbob,2,Jones,Bob,b@example.com,,,x\n")
        .unwrap();
    for (resolver, realm) in [("staff", "office"), ("customers", "shop")] {
        let import =
            ["user", "import", file.to_str().unwrap(), "--resolver", resolver, "--plaintext-passwords"];
        person.reads(&import);
        person.reads(&["realm", "set", realm, "--resolver", resolver]);
    }
    person.reads(&["realm", "default", "office"]);
    for (serial, owner, realm) in [
        ("O1", "alice", "office"),
        ("B1", "bob", "office"),
        ("S1", "alice", "shop"),
        ("S2", "alice", "shop"),
        ("S3", "alice", "shop"),
    ] {
        person.reads(&["token", "init", "--serial", serial, "--owner", owner, "--realm", realm]);
    }
}

fn finds_the_tokens_of_an_owner(person: &Person<'_>) {
    let (alice, shop) = (["--owner", "alice"], ["--realm", "shop"]);
    assert_eq!(person.serials(&alice), ["O1"]);
    assert_eq!(person.serials(&[alice, shop].concat()), ["S1", "S2", "S3"]);
    let dry_run = person.reads(&[&["token", "remove", "--dry-run"], &alice[..], &shop].concat());
    assert_eq!(dry_run, "S1\nS2\nS3\n");
    let exported = person.reads(&[&["token", "export"], &alice[..], &shop].concat());
    assert_eq!(exported.lines().count(), 4, "{exported}");
    assert_eq!(person.serials(&["--filter", "ALI"]), ["O1", "S1", "S2", "S3"]);
    assert_eq!(person.serials(&["--filter", "alice", "--page", "2", "--page-size", "3"]), ["S3"]);
    assert_eq!(person.reads(&["token", "disable", "--filter", "bob", "--dry-run"]), "B1\n");
    for elsewhere in ["staff", "resolver"] {
        assert_eq!(person.serials(&["--filter", elsewhere]), Vec::<String>::new(), "{elsewhere}");
    }
}

/// A login with its realm; a user of the default realm whose token is in another realm; nobody.
fn finds_owners_as_scripts_name_them(person: &Person<'_>) {
    assert_eq!(person.serials(&["--owner", "alice@shop", "--realm", "shop"]), ["S1", "S2", "S3"]);
    let unassign = ["token", "unassign", "--owner", "alice@shop", "--realm", "shop", "--dry-run"];
    assert_eq!(person.reads(&unassign), "S1\nS2\nS3\n");
    person.reads(&["realm", "set", "vpn", "--resolver", "customers"]);
    person.reads(&["token", "set-realms", "B1", "office", "vpn"]);
    assert_eq!(person.serials(&["--owner", "bob", "--realm", "vpn"]), ["B1"]);
    // Only the owner named here counts: bob of vpn has no token.
    let remove = ["token", "remove", "--owner", "bob", "--realm", "vpn"];
    for more in [&["--dry-run"][..], &[]] {
        assert_eq!(person.gets(&[&remove[..], more].concat()).0, Some(1), "{more:?}");
    }
    person.reads(&["token", "init", "--serial", "N1", "--realm", "office"]);
    let unassigned = ["token", "remove", "--owner", "''", "--type", "hmac", "--dry-run", "--realm"];
    assert_eq!(person.reads(&[&unassigned[..], &["office"]].concat()), "N1\n");
    assert_eq!(person.gets(&[&unassigned[..], &["shop"]].concat()).0, Some(1));
    person.reads(&["token", "remove", "N1"]);
}

fn gets_empty_lists_for_what_does_not_exist(person: &Person<'_>) {
    let (realm, resolver) = ("there is no realm new\n", "there is no resolver new\n");
    for (arguments, result, note) in [
        (&["token", "list", "--realm", "new", "--json"][..], "[]\n", realm),
        (&["user", "list", "--realm", "new", "--json"], "[]\n", realm),
        (&["user", "list", "--resolver", "new", "--json"], "[]\n", resolver),
        (&["policy", "list", "--realm", "new", "--json"], "[]\n", realm),
        (&["token", "challenges", "new", "--json"], "[]\n", "there is no token new\n"),
        (&["user", "list", "--realm", "new"], "LOGIN  ID  NAME  EMAIL  RESOLVER\n", realm),
    ] {
        let (code, shown, said) = person.gets(arguments);
        assert_eq!((code, shown.as_str(), said.as_str()), (Some(0), result, note), "{arguments:?}");
    }
    let (code, shown, said) = person.gets(&["token", "export", "--realm", "new"]);
    assert_eq!((code, shown.lines().count(), said.as_str()), (Some(0), 1, realm));
    // A script that reads page by page continues until a page is refused.
    let page = ["token", "list", "--filter", "alice", "--page-size", "3", "--page"];
    assert_eq!(person.gets(&[&page[..], &["3"]].concat()).0, Some(1));
    assert_eq!(person.gets(&["token", "list", "--filter", "nothing", "--page", "1"]).0, Some(0));
}

fn is_told_what_does_not_exist(person: &Person<'_>) {
    let (code, shown) = person.types(&["token", "list", "--realm", "new"], "");
    assert_eq!((code, shown.as_str()), (Some(1), "tessera: there is no realm new\r\n"));
    let (_, shown) = person.types(&["token", "list", "--owner", "nobody"], "");
    assert!(shown.contains("the user stores list no user nobody"), "{shown}");
}

/// People get the short form, and scripts the same output as ever.
fn reads_what_scripts_do_not(person: &Person<'_>) {
    for arguments in [&["realm", "list"][..], &["user", "list"]] {
        let (read, (_, shown)) = (person.reads(arguments), person.types(arguments, ""));
        assert!(read.contains("useridresolver.") && read.contains(".staff"), "{read}");
        assert!(shown.contains("staff") && !shown.contains("useridresolver"), "{shown}");
    }
    person.reads(&["token", "limit", "O1", "--until", "2036-12-31"]);
    let (read, (_, shown)) =
        (person.reads(&["token", "show", "O1"]), person.types(&["token", "show", "O1"], ""));
    assert!(read.contains("31/12/36 23:59") && read.contains(" GMT"), "{read}");
    assert!(shown.contains("2036-12-31 23:59") && !shown.contains(" GMT"), "{shown}");
    let (read, (_, shown)) = (person.reads(&["cluster", "status"]), person.types(&["cluster", "status"], ""));
    assert!(read.contains("APPLIED") && !shown.contains("APPLIED"), "{read}{shown}");
    assert!(shown.contains("REACHABLE") && shown.contains("leader"), "{shown}");
    let (_, shown) = person.types(&["audit", "search", "--action", "admin/init", "-n", "1"], "");
    let head: Vec<&str> = shown.lines().next().unwrap().split("  ").filter(|name| !name.is_empty()).collect();
    assert_eq!(head[..3], ["TIME (UTC)", "ACTION", "OK"], "{shown}");
    assert!(
        shown.contains(" admin") && !shown.contains("linotp_admins") && !shown.contains("127.0.0.1"),
        "{shown}"
    );
}

fn finds_rows_by_the_time_they_show(person: &Person<'_>) {
    let search = ["audit", "search", "--action", "admin/init", "-n", "1"];
    let table = person.reads(&search);
    let row: Vec<&str> = table.lines().nth(1).unwrap().split_whitespace().collect();
    let found = person.reads(&[&search[..], &["--at", &format!("{} {}", row[1], row[2])]].concat());
    assert_eq!(found.lines().nth(1), table.lines().nth(1));
    let nonsense = run(&["audit", "search", "--at", "last week", "--url", person.url], person.home);
    assert_eq!(nonsense.status.code(), Some(2));
}

fn enrols_a_phone(person: &Person<'_>) {
    let (code, shown) =
        person.types(&["token", "init", "--type", "totp", "--owner", "bob", "--serial", "PHONE"], "");
    assert_eq!(code, Some(0), "{shown}");
    // The site has no domain of its own.
    assert!(shown.contains("otpauth://totp/Tessera:bob?secret="), "{shown}");
    // The dark border of the QR code's upper left corner, after the light one.
    assert!(shown.contains("\u{1b}[30;107m    █▀▀▀▀▀█ "), "{shown}");
}

fn enrolls_a_serial_again(person: &Person<'_>) {
    person.reads(&["token", "init", "--type", "totp", "--owner", "bob", "--serial", "PHONE"]);
    let again = |arguments: &[&str]| person.gets(&[&["token", "init", "--type"], arguments].concat()).0;
    assert_eq!(again(&["totp", "--serial", "PHONE"]), Some(2), "the phone would show wrong OTPs");
    // The second step of a rollout: the server checks the code.
    let app = ["ocra2", "--serial", "APP"];
    assert_eq!(again(&[&app[..], &["--genkey", "--shared-secret"]].concat()), Some(0));
    assert_eq!(again(&[&app[..], &["--param", "activationcode=wrong"]].concat()), Some(1));
}

fn is_asked_before_a_removal(person: &Person<'_>) {
    let remove = ["token", "remove", "--owner", "alice", "--realm", "shop"];
    let provider = ["provider", "add", "gateway", "--type", "sms", "--class", "FileSMSProvider"];
    person.reads(&[&provider[..], &["--set", "file=/dev/null"]].concat());
    for (arguments, question) in [
        (&["resolver", "delete", "customers"][..], "Shall resolver customers be deleted, with its users"),
        (&["provider", "remove", "gateway"], "Shall provider gateway be removed, with its password? [y/N] "),
        (&["report", "delete", "--all"], "Shall these reports be deleted? [y/N] "),
        (&["realm", "delete", "shop"], "3 tokens leave it. [y/N] "),
        (&remove, "Shall 3 tokens be removed? [y/N] "),
        (&["cluster", "remove", "1"], "Remove node 1 for ever?"),
    ] {
        let (code, shown) = person.types(arguments, "n");
        assert_eq!(code, Some(1), "{shown}");
        assert!(shown.contains(question) && shown.contains("nothing was changed"), "{shown}");
    }
    assert_eq!(person.serials(&["--realm", "shop"]), ["S1", "S2", "S3"]);
}

fn removes_without_a_question(person: &Person<'_>) {
    let remove = ["token", "remove", "--owner", "alice", "--realm", "shop"];
    assert_eq!(person.reads(&remove), "3 tokens removed\n");
    for (realm, logins) in [("office", &["LOGIN"][..]), ("shop", &["LOGIN", "alice", "bob"])] {
        let without_token = person.reads(&["user", "list", "--realm", realm, "--without-token"]);
        let shown: Vec<&str> = without_token.lines().filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(shown, logins, "{realm}");
    }
    assert_eq!(person.reads(&["realm", "delete", "shop"]), "realm shop deleted\n");
}

fn assigns_a_list(person: &Person<'_>, place: &Path) {
    for serial in ["L1", "L2"] {
        person.reads(&["token", "init", "--serial", serial]);
    }
    let file = place.join("owners.csv");
    let assign = ["token", "assign", "--file", file.to_str().unwrap()];
    std::fs::write(&file, "serial,login,pin\nL1,alice\nL2,bob,99\n").unwrap();
    assert_eq!(person.reads(&assign), "2 tokens assigned\n");
    assert_eq!(person.serials(&["--owner", "alice"]), ["L1", "O1"]);
    std::fs::write(&file, "L1,alice\nL3,alice\n").unwrap();
    let output = run(&[&assign[..], &["--url", person.url]].concat(), person.home);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(1), "1 token assigned\n"));
    let failed = "L3: the server reported error 1102: ";
    assert!(stderr(&output).contains(failed) && !stderr(&output).contains("ERR"), "{}", stderr(&output));
    let told: Value = serde_json::from_str(&person.gets(&[&assign[..], &["--json"]].concat()).1).unwrap();
    let reason = told["failed"][0]["reason"].as_str().unwrap();
    assert!(reason.starts_with("the server reported error 1102: ERR1102: "), "{reason}");
}
