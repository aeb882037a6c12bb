//! Tests that terminals get prompts and compact output, while scripts do not.

use std::path::Path;

use serde_json::Value;

use crate::dev::run;
use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::operator::Operator;
use crate::support::{stderr, stdout, tessera};

#[test]
fn scripts_find_and_change_tokens_without_prompts() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 1);
    let home = temp.path().join("person");
    let operator = Operator { home: &home, url: &env.urls[0] };
    saves_the_ca_with_the_session(&operator, temp.path());
    populate(&operator, temp.path());
    finds_tokens_by_owner(&operator);
    finds_owners_across_realms(&operator);
    gets_empty_lists_for_missing_objects(&operator);
    finds_audit_rows_by_displayed_time(&operator);
    reenrolls_a_serial(&operator);
    removes_without_a_prompt(&operator);
    assigns_from_csv(&operator, temp.path());
}

#[test]
#[ignore = "servers: needs python3"]
fn terminals_get_prompts_and_compact_output() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "cluster", 1);
    let home = temp.path().join("person");
    let operator = Operator { home: &home, url: &env.urls[0] };
    let (code, output) = operator.run_on_terminal(&["login"], &format!("admin|{PASSWORD}"));
    assert_eq!(code, Some(0), "{output}");
    assert!(output.contains("Password for admin: ") && !output.contains(PASSWORD), "{output}");
    populate(&operator, temp.path());
    gets_errors_for_missing_objects(&operator);
    prints_compact_output(&operator);
    enrolls_a_phone(&operator);
    confirms_removals(&operator);
}

fn saves_the_ca_with_the_session(operator: &Operator<'_>, temp: &Path) {
    let ca = temp.join("ca.pem");
    std::fs::copy(temp.join("cluster/ca.pem"), &ca).unwrap();
    operator.run_ok(&["login", "--user", "admin", "--password", PASSWORD, "--ca", ca.to_str().unwrap()]);
    // The session stores the CA certificates themselves, not the file path.
    std::fs::remove_file(ca).unwrap();
    let saved = std::fs::read_to_string(operator.home.join("tessera/session.json")).unwrap();
    assert!(saved.contains("BEGIN CERTIFICATE"), "{saved}");
    operator.run_ok(&["cluster", "status"]);
    let output = tessera(&["token", "list"])
        .env("XDG_STATE_HOME", operator.home)
        .env("TESSERA_CA", "/none.pem")
        .output();
    assert!(stderr(&output.unwrap()).contains("cannot read /none.pem"));
}

/// Creates user `alice` in the default realm `office`, and a different user named `alice` with three tokens in realm
/// `shop`.
fn populate(operator: &Operator<'_>, temp: &Path) {
    let file = temp.join("users.csv");
    std::fs::write(&file, "alice,1,Smith,Alice,a@example.com,,,x\nbob,2,Jones,Bob,b@example.com,,,x\n")
        .unwrap();
    for (resolver, realm) in [("staff", "office"), ("customers", "shop")] {
        let import =
            ["user", "import", file.to_str().unwrap(), "--resolver", resolver, "--plaintext-passwords"];
        operator.run_ok(&import);
        operator.run_ok(&["realm", "set", realm, "--resolver", resolver]);
    }
    operator.run_ok(&["realm", "default", "office"]);
    for (serial, owner, realm) in [
        ("O1", "alice", "office"),
        ("B1", "bob", "office"),
        ("S1", "alice", "shop"),
        ("S2", "alice", "shop"),
        ("S3", "alice", "shop"),
    ] {
        operator.run_ok(&["token", "init", "--serial", serial, "--owner", owner, "--realm", realm]);
    }
}

fn finds_tokens_by_owner(operator: &Operator<'_>) {
    let (alice, shop) = (["--owner", "alice"], ["--realm", "shop"]);
    assert_eq!(operator.serials(&alice), ["O1"]);
    assert_eq!(operator.serials(&[alice, shop].concat()), ["S1", "S2", "S3"]);
    let dry_run = operator.run_ok(&[&["token", "remove", "--dry-run"], &alice[..], &shop].concat());
    assert_eq!(dry_run, "S1\nS2\nS3\n");
    let exported = operator.run_ok(&[&["token", "export"], &alice[..], &shop].concat());
    assert_eq!(exported.lines().count(), 4, "{exported}");
    assert_eq!(operator.serials(&["--filter", "ALI"]), ["O1", "S1", "S2", "S3"]);
    assert_eq!(operator.serials(&["--filter", "alice", "--page", "2", "--page-size", "3"]), ["S3"]);
    assert_eq!(operator.run_ok(&["token", "disable", "--filter", "bob", "--dry-run"]), "B1\n");
    for term in ["staff", "resolver"] {
        assert_eq!(operator.serials(&["--filter", term]), Vec::<String>::new(), "{term}");
    }
}

/// Covers `login@realm`, a user of the default realm whose token is in another realm, and unassigned tokens.
fn finds_owners_across_realms(operator: &Operator<'_>) {
    assert_eq!(operator.serials(&["--owner", "alice@shop", "--realm", "shop"]), ["S1", "S2", "S3"]);
    let unassign = ["token", "unassign", "--owner", "alice@shop", "--realm", "shop", "--dry-run"];
    assert_eq!(operator.run_ok(&unassign), "S1\nS2\nS3\n");
    operator.run_ok(&["realm", "set", "vpn", "--resolver", "customers"]);
    operator.run_ok(&["token", "set-realms", "B1", "office", "vpn"]);
    assert_eq!(operator.serials(&["--owner", "bob", "--realm", "vpn"]), ["B1"]);
    // Only the exact owner matches: bob in `vpn` has no token.
    let remove = ["token", "remove", "--owner", "bob", "--realm", "vpn"];
    for more in [&["--dry-run"][..], &[]] {
        assert_eq!(operator.run_script(&[&remove[..], more].concat()).0, Some(1), "{more:?}");
    }
    operator.run_ok(&["token", "init", "--serial", "N1", "--realm", "office"]);
    let unassigned = ["token", "remove", "--owner", "''", "--type", "hmac", "--dry-run", "--realm"];
    assert_eq!(operator.run_ok(&[&unassigned[..], &["office"]].concat()), "N1\n");
    assert_eq!(operator.run_script(&[&unassigned[..], &["shop"]].concat()).0, Some(1));
    operator.run_ok(&["token", "remove", "N1"]);
}

fn gets_empty_lists_for_missing_objects(operator: &Operator<'_>) {
    let (realm, resolver) = ("realm new not found\n", "resolver new not found\n");
    for (arguments, result, note) in [
        (&["token", "list", "--realm", "new", "--json"][..], "[]\n", realm),
        (&["user", "list", "--realm", "new", "--json"], "[]\n", realm),
        (&["user", "list", "--resolver", "new", "--json"], "[]\n", resolver),
        (&["policy", "list", "--realm", "new", "--json"], "[]\n", realm),
        (&["token", "challenges", "new", "--json"], "[]\n", "token new not found\n"),
        (&["user", "list", "--realm", "new"], "LOGIN  ID  NAME  EMAIL  RESOLVER\n", realm),
    ] {
        let (code, output, messages) = operator.run_script(arguments);
        assert_eq!((code, output.as_str(), messages.as_str()), (Some(0), result, note), "{arguments:?}");
    }
    let (code, output, messages) = operator.run_script(&["token", "export", "--realm", "new"]);
    assert_eq!((code, output.lines().count(), messages.as_str()), (Some(0), 1, realm));
    // A script that pages through results continues until it gets an error.
    let page = ["token", "list", "--filter", "alice", "--page-size", "3", "--page"];
    assert_eq!(operator.run_script(&[&page[..], &["3"]].concat()).0, Some(1));
    assert_eq!(operator.run_script(&["token", "list", "--filter", "nothing", "--page", "1"]).0, Some(0));
}

fn gets_errors_for_missing_objects(operator: &Operator<'_>) {
    let (code, output) = operator.run_on_terminal(&["token", "list", "--realm", "new"], "");
    assert_eq!((code, output.as_str()), (Some(1), "tessera: realm new not found\r\n"));
    let (_, output) = operator.run_on_terminal(&["token", "list", "--owner", "nobody"], "");
    assert!(output.contains("user nobody was not found"), "{output}");
}

/// Terminals get the short form, while scripts get the full, stable output.
fn prints_compact_output(operator: &Operator<'_>) {
    for arguments in [&["realm", "list"][..], &["user", "list"]] {
        let (piped, (_, output)) = (operator.run_ok(arguments), operator.run_on_terminal(arguments, ""));
        assert!(piped.contains("useridresolver.") && piped.contains(".staff"), "{piped}");
        assert!(output.contains("staff") && !output.contains("useridresolver"), "{output}");
    }
    operator.run_ok(&["token", "limit", "O1", "--until", "2036-12-31"]);
    let (piped, (_, output)) =
        (operator.run_ok(&["token", "show", "O1"]), operator.run_on_terminal(&["token", "show", "O1"], ""));
    assert!(piped.contains("31/12/36 23:59") && piped.contains(" GMT"), "{piped}");
    assert!(output.contains("2036-12-31 23:59") && !output.contains(" GMT"), "{output}");
    let (piped, (_, output)) =
        (operator.run_ok(&["cluster", "status"]), operator.run_on_terminal(&["cluster", "status"], ""));
    assert!(piped.contains("APPLIED") && !output.contains("APPLIED"), "{piped}{output}");
    assert!(output.contains("REACHABLE") && output.contains("leader"), "{output}");
    let (_, output) = operator.run_on_terminal(&["audit", "search", "--action", "admin/init", "-n", "1"], "");
    let head: Vec<&str> =
        output.lines().next().unwrap().split("  ").filter(|name| !name.is_empty()).collect();
    assert_eq!(head[..3], ["TIME (UTC)", "ACTION", "OK"], "{output}");
    assert!(
        output.contains(" admin") && !output.contains("linotp_admins") && !output.contains("127.0.0.1"),
        "{output}"
    );
}

fn finds_audit_rows_by_displayed_time(operator: &Operator<'_>) {
    let search = ["audit", "search", "--action", "admin/init", "-n", "1"];
    let table = operator.run_ok(&search);
    let row: Vec<&str> = table.lines().nth(1).unwrap().split_whitespace().collect();
    let found = operator.run_ok(&[&search[..], &["--at", &format!("{} {}", row[1], row[2])]].concat());
    assert_eq!(found.lines().nth(1), table.lines().nth(1));
    let invalid = run(&["audit", "search", "--at", "last week", "--url", operator.url], operator.home);
    assert_eq!(invalid.status.code(), Some(2));
}

fn enrolls_a_phone(operator: &Operator<'_>) {
    let (code, output) = operator
        .run_on_terminal(&["token", "init", "--type", "totp", "--owner", "bob", "--serial", "PHONE"], "");
    assert_eq!(code, Some(0), "{output}");
    // The cluster has no domain name to use as the issuer.
    assert!(output.contains("otpauth://totp/Tessera:bob?secret="), "{output}");
    // The top edge of the QR code's upper left finder pattern, after the quiet zone.
    assert!(output.contains("\u{1b}[30;107m    █▀▀▀▀▀█ "), "{output}");
}

fn reenrolls_a_serial(operator: &Operator<'_>) {
    operator.run_ok(&["token", "init", "--type", "totp", "--owner", "bob", "--serial", "PHONE"]);
    let init =
        |arguments: &[&str]| operator.run_script(&[&["token", "init", "--type"], arguments].concat()).0;
    assert_eq!(init(&["totp", "--serial", "PHONE"]), Some(2), "a new seed requires --genkey");
    // In the second step of an OCRA2 rollout, the server checks the activation code.
    let app = ["ocra2", "--serial", "APP"];
    assert_eq!(init(&[&app[..], &["--genkey", "--shared-secret"]].concat()), Some(0));
    assert_eq!(init(&[&app[..], &["--param", "activationcode=wrong"]].concat()), Some(1));
}

fn confirms_removals(operator: &Operator<'_>) {
    let remove = ["token", "remove", "--owner", "alice", "--realm", "shop"];
    let provider = ["provider", "add", "gateway", "--type", "sms", "--class", "FileSMSProvider"];
    operator.run_ok(&[&provider[..], &["--set", "file=/dev/null"]].concat());
    for (arguments, question) in [
        (&["resolver", "delete", "customers"][..], "Delete resolver customers, including its imported users"),
        (&["provider", "remove", "gateway"], "Remove provider gateway and its stored password? [y/N] "),
        (&["report", "delete", "--all"], "Delete these reports? [y/N] "),
        (&["realm", "delete", "shop"], "3 tokens will be removed from it. [y/N] "),
        (&remove, "3 tokens will be removed. Continue? [y/N] "),
        (&["cluster", "remove", "1"], "Permanently remove node 1?"),
    ] {
        let (code, output) = operator.run_on_terminal(arguments, "n");
        assert_eq!(code, Some(1), "{output}");
        let output = output.lines().collect::<Vec<_>>().join(" ");
        assert!(output.contains(question) && output.contains("nothing was changed"), "{output}");
    }
    assert_eq!(operator.serials(&["--realm", "shop"]), ["S1", "S2", "S3"]);
}

fn removes_without_a_prompt(operator: &Operator<'_>) {
    let remove = ["token", "remove", "--owner", "alice", "--realm", "shop"];
    assert_eq!(operator.run_ok(&remove), "3 tokens removed\n");
    for (realm, logins) in [("office", &["LOGIN"][..]), ("shop", &["LOGIN", "alice", "bob"])] {
        let without_token = operator.run_ok(&["user", "list", "--realm", realm, "--without-token"]);
        let output: Vec<&str> = without_token.lines().filter_map(|line| line.split(' ').next()).collect();
        assert_eq!(output, logins, "{realm}");
    }
    assert_eq!(operator.run_ok(&["realm", "delete", "shop"]), "realm shop deleted\n");
}

fn assigns_from_csv(operator: &Operator<'_>, temp: &Path) {
    for serial in ["L1", "L2"] {
        operator.run_ok(&["token", "init", "--serial", serial]);
    }
    let file = temp.join("owners.csv");
    let assign = ["token", "assign", "--file", file.to_str().unwrap()];
    std::fs::write(&file, "serial,login,pin\nL1,alice,\nL2,bob,99\n").unwrap();
    assert_eq!(operator.run_ok(&assign), "2 tokens assigned\n");
    assert_eq!(operator.serials(&["--owner", "alice"]), ["L1", "O1"]);
    std::fs::write(&file, "L1,alice\nL3,alice\n").unwrap();
    let output = run(&[&assign[..], &["--url", operator.url]].concat(), operator.home);
    assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(1), "1 token assigned\n"));
    let failed = "L3: the server reported error 1102: ";
    assert!(stderr(&output).contains(failed) && !stderr(&output).contains("ERR"), "{}", stderr(&output));
    let report: Value =
        serde_json::from_str(&operator.run_script(&[&assign[..], &["--json"]].concat()).1).unwrap();
    let reason = report["failed"][0]["reason"].as_str().unwrap();
    assert!(reason.starts_with("the server reported error 1102: ERR1102: "), "{reason}");
}
