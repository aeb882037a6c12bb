//! Reading the audit trail, checking it elsewhere, and the numbers, against a real node.

use serde_json::{Value, json};

use crate::site::Site;
use crate::support::{stderr, stdout, tessera};

/// The Ed25519 key of RFC 8410 section 10.1.
const OTHER_KEY: &str = "-----BEGIN PUBLIC KEY-----
MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=
-----END PUBLIC KEY-----
";

/// Runs `tessera audit verify` on an exported file, without any server.
fn check(site: &Site, trail: &str) -> (Option<i32>, String) {
    let (trail, key) = (site.path(trail), site.path("audit-key.pem"));
    let output = tessera(&["audit", "verify", "--file", &trail, "--key", &key]).output().unwrap();
    (output.status.code(), stdout(&output) + &stderr(&output))
}

#[test]
fn verification_fails_unless_rows_are_signed_with_the_key() {
    let place = tempfile::tempdir().unwrap();
    let site = Site::start(place.path(), "site", 3);
    // The leader signs by itself only after a minute.
    let report = site.json(&["audit", "verify"]);
    assert!(
        report["nodes"].as_array().unwrap().iter().all(|node| node["signed"].as_u64() > Some(0)),
        "{report}"
    );

    std::fs::write(site.path("audit-key.pem"), site.done(&["audit", "key"])).unwrap();
    site.done(&["audit", "export", &site.path("trail.jsonl")]);
    assert_eq!(check(&site, "trail.jsonl").0, Some(0));
    let trail = std::fs::read_to_string(site.path("trail.jsonl")).unwrap();
    let lines: Vec<Value> = trail.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let seal = lines.iter().position(|line| line["row"]["Seal"].is_object()).unwrap();
    let signed =
        lines.iter().position(|line| line["number"] == lines[seal]["row"]["Seal"]["number"]).unwrap();
    let before = json!({"before": {"number": lines[signed]["number"], "hash": lines[signed]["hash"]}});
    for (name, lines) in [
        ("empty", lines[..1].to_vec()),
        ("stripped", lines[..seal].to_vec()),
        ("signed before its first row", [&[before], &lines[signed + 1..=seal]].concat()),
    ] {
        std::fs::write(site.path(name), lines.iter().map(|line| format!("{line}\n")).collect::<String>())
            .unwrap();
        let (code, text) = check(&site, name);
        assert!(code == Some(1) && text.contains("no row is signed"), "{name}: {text}");
    }
    let (file, key) = (site.path("stripped"), site.path("audit-key.pem"));
    let output = tessera(&["audit", "verify", "--file", &file, "--key", &key, "--json"]).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &report["ok"]), (Some(1), &json!(false)));

    std::fs::write(key, OTHER_KEY).unwrap();
    let (code, text) = check(&site, "trail.jsonl");
    assert!(code == Some(1) && text.contains("another key"), "{text}");
}

#[test]
fn the_trail_is_searched_exported_and_checked_elsewhere() {
    let place = tempfile::tempdir().unwrap();
    let site = Site::start(place.path(), "site", 1);
    site.done(&[
        "policy",
        "set",
        "reports",
        "--scope",
        "reporting",
        "--action",
        "token_total",
        "--realm",
        "*",
    ]);
    for serial in ["A1", "A2", "A3"] {
        site.done(&["token", "init", "--type", "hmac", "--serial", serial, "--genkey"]);
    }
    site.refused(&["token", "disable", "NOPE"]);

    let found = site.json(&["audit", "search", "--serial", "A*", "--action", "admin/init", "-n", "2"]);
    let serials: Vec<_> =
        found["pageRecords"].as_array().unwrap().iter().map(|row| row["serial"].clone()).collect();
    assert_eq!((serials, &found["totalRecords"]), (vec!["A3".into(), "A2".into()], &3.into()));
    let table = site.done(&["audit", "search", "--failed", "--administrator", "admin"]);
    assert!(
        table.starts_with("ROW") && table.lines().count() == 2 && table.contains("admin/disable"),
        "{table}"
    );

    // Anybody can write to the trail, and a login can be any text.
    let login = "eve\n99  2026-01-01 00:00:00\u{1b}[2J";
    let urls = site.urls.join(",");
    tessera(&["token", "check", "--owner", login, "123456", "--url", &urls]).output().unwrap();
    let table = site.done(&["audit", "search", "--where", "user=eve*"]);
    assert!(
        table.lines().count() == 2 && table.contains(r"eve\n99  2026-01-01 00:00:00\u{1b}[2J"),
        "{table}"
    );

    site.done(&["audit", "export", &site.path("trail.jsonl")]);
    std::fs::write(site.path("audit-key.pem"), site.done(&["audit", "key"])).unwrap();
    let (code, text) = check(&site, "trail.jsonl");
    assert!(code == Some(0) && text.contains("good up to row"), "{text}");
    let trail = std::fs::read_to_string(site.path("trail.jsonl")).unwrap();
    std::fs::write(site.path("saved.jsonl"), format!("\u{feff}{trail}\n\n")).unwrap();
    let (code, text) = check(&site, "saved.jsonl");
    assert!(code == Some(0), "an editor saved it without a change: {text}");
    std::fs::write(site.path("changed.jsonl"), trail.replace("\"A2\"", "\"A9\"")).unwrap();
    let (code, text) = check(&site, "changed.jsonl");
    assert!(code == Some(1) && text.contains("was changed"), "{text}");
    site.refused(&["audit", "export", &site.path("trail.jsonl")]);
    assert_eq!(
        std::fs::read_to_string(site.path("trail.jsonl")).unwrap(),
        trail,
        "a file is never overwritten"
    );

    let numbers = site.json(&["monitor", "tokens", "--realm", "*"]);
    assert_eq!(numbers["Summary"]["total"], 3);
    let reports = site.json(&["report", "maximum"]);
    assert_eq!(reports["/:no realm:/"]["total"], 3);
    assert_eq!(site.done(&["report", "delete", "--all"]), "3 reports deleted\n");
    site.done(&["audit", "verify"]);
}
