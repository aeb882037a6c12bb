//! Audit log search, export and verification, and the monitoring commands, against real nodes.

use serde_json::{Value, json};

use crate::dev_cluster::{DevCluster, wait_until};
use crate::support::{stderr, stdout, tessera};

/// The Ed25519 key from RFC 8410 section 10.1.
const OTHER_KEY: &str = "-----BEGIN PUBLIC KEY-----
MCowBQYDK2VwAyEAGb9ECWmEzf6FQbrBZ9w7lshQhqowtrbLDFw4rXAxZuE=
-----END PUBLIC KEY-----
";

/// Runs `tessera audit verify` on an exported file, without any server.
fn check(env: &DevCluster, audit_log: &str) -> (Option<i32>, String) {
    let (audit_log, key) = (env.path(audit_log), env.path("audit-key.pem"));
    let output = tessera(&["audit", "verify", "--file", &audit_log, "--key", &key]).output().unwrap();
    (output.status.code(), stdout(&output) + &stderr(&output))
}

#[test]
fn verification_fails_unless_rows_are_signed_with_the_key() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 3);
    // The log is still unsigned here, because the leader does not sign it automatically until a minute has passed.
    let report = env.run_for_json(&["audit", "verify"]);
    assert!(
        report["nodes"].as_array().unwrap().iter().all(|node| node["signed"].as_u64() > Some(0)),
        "{report}"
    );

    std::fs::write(env.path("audit-key.pem"), env.run_ok(&["audit", "key"])).unwrap();
    env.run_ok(&["audit", "export", &env.path("trail.jsonl")]);
    assert_eq!(check(&env, "trail.jsonl").0, Some(0));
    let audit_log = std::fs::read_to_string(env.path("trail.jsonl")).unwrap();
    let lines: Vec<Value> = audit_log.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let seal = lines.iter().position(|line| line["row"]["Seal"].is_object()).unwrap();
    let signed =
        lines.iter().position(|line| line["number"] == lines[seal]["row"]["Seal"]["number"]).unwrap();
    let before = json!({"before": {"number": lines[signed]["number"], "hash": lines[signed]["hash"]}});
    for (name, lines) in [
        ("empty", lines[..1].to_vec()),
        ("stripped", lines[..seal].to_vec()),
        ("signed before its first row", [&[before], &lines[signed + 1..=seal]].concat()),
    ] {
        std::fs::write(env.path(name), lines.iter().map(|line| format!("{line}\n")).collect::<String>())
            .unwrap();
        let (code, text) = check(&env, name);
        assert!(code == Some(1) && text.contains("no signed rows"), "{name}: {text}");
    }
    let last_seal = lines.iter().rposition(|line| line["row"]["Seal"].is_object()).unwrap();
    let old_header = json!({"before": lines[0]["before"]});
    for (lines, expected, code_if_allowed) in [
        (lines[..last_seal].to_vec(), "must end with row", 1),
        (lines[..=seal].to_vec(), "must end with row", 1),
        ([&[old_header], &lines[1..last_seal]].concat(), "are unsigned", 0),
    ] {
        let (file, key) = (env.path("cut"), env.path("audit-key.pem"));
        std::fs::write(&file, lines.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
        let (code, text) = check(&env, "cut");
        assert!(code == Some(1) && text.contains(expected), "{text}");
        let mut lenient =
            tessera(&["audit", "verify", "--file", &file, "--key", &key, "--allow-unsigned-tail"]);
        assert_eq!(lenient.output().unwrap().status.code(), Some(code_if_allowed));
    }
    let (file, key) = (env.path("stripped"), env.path("audit-key.pem"));
    let output = tessera(&["audit", "verify", "--file", &file, "--key", &key, "--json"]).output().unwrap();
    let report: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!((output.status.code(), &report["ok"]), (Some(1), &json!(false)));

    std::fs::write(key, OTHER_KEY).unwrap();
    let (code, text) = check(&env, "trail.jsonl");
    assert!(code == Some(1) && text.contains("different key"), "{text}");
}

#[test]
fn the_audit_log_is_searched_exported_and_verified_offline() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    env.run_ok(&[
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
        env.run_ok(&["token", "init", "--type", "hmac", "--serial", serial, "--genkey"]);
    }
    env.run_expecting_failure(&["token", "disable", "NOPE"]);

    let found = env.run_for_json(&["audit", "search", "--serial", "A*", "--action", "admin/init", "-n", "2"]);
    let serials: Vec<_> =
        found["pageRecords"].as_array().unwrap().iter().map(|row| row["serial"].clone()).collect();
    assert_eq!((serials, &found["totalRecords"]), (vec!["A3".into(), "A2".into()], &3.into()));
    let table = env.run_ok(&["audit", "search", "--failed", "--administrator", "admin"]);
    assert!(
        table.starts_with("ROW") && table.lines().count() == 2 && table.contains("admin/disable"),
        "{table}"
    );

    // Any client can trigger an audit entry, and its login name may contain arbitrary characters.
    let login = "eve\n99  2026-01-01 00:00:00\u{1b}[2J";
    let urls = env.urls.join(",");
    tessera(&["token", "check", "--owner", login, "123456", "--url", &urls]).output().unwrap();
    let table = env.run_ok(&["audit", "search", "--where", "user=eve*"]);
    assert!(
        table.lines().count() == 2 && table.contains(r"eve\n99  2026-01-01 00:00:00\u{1b}[2J"),
        "{table}"
    );

    env.run_ok(&["audit", "export", &env.path("trail.jsonl")]);
    std::fs::write(env.path("audit-key.pem"), env.run_ok(&["audit", "key"])).unwrap();
    let (code, text) = check(&env, "trail.jsonl");
    assert!(code == Some(0) && text.contains("good up to row"), "{text}");
    let audit_log = std::fs::read_to_string(env.path("trail.jsonl")).unwrap();
    std::fs::write(env.path("saved.jsonl"), format!("\u{feff}{audit_log}\n\n")).unwrap();
    let (code, text) = check(&env, "saved.jsonl");
    assert!(code == Some(0), "an export re-saved by an editor must verify: {text}");
    std::fs::write(env.path("changed.jsonl"), audit_log.replace("\"A2\"", "\"A9\"")).unwrap();
    let (code, text) = check(&env, "changed.jsonl");
    assert!(code == Some(1) && text.contains("was changed"), "{text}");
    env.run_expecting_failure(&["audit", "export", &env.path("trail.jsonl")]);
    assert_eq!(
        std::fs::read_to_string(env.path("trail.jsonl")).unwrap(),
        audit_log,
        "a file is never overwritten"
    );

    let numbers = env.run_for_json(&["monitor", "tokens", "--realm", "*"]);
    assert_eq!(numbers["Summary"]["total"], 3);
    let reports = env.run_for_json(&["report", "maximum"]);
    assert_eq!(reports["/:no realm:/"]["total"], 3);
    assert_eq!(env.run_ok(&["report", "delete", "--all"]), "3 reports deleted\n");
    env.run_ok(&["audit", "verify"]);
}

#[test]
fn lost_rows_become_a_gap_that_verification_keeps_naming() {
    let temp = tempfile::tempdir().unwrap();
    let mut env = DevCluster::start(temp.path(), "site", 1);
    let data = env.directory.join("node-1/data");
    let snapshots = || {
        let files = std::fs::read_dir(data.join("snapshots")).unwrap().map(|file| file.unwrap().path());
        files.filter(|path| path.extension().is_some_and(|extension| extension == "snapshot")).count()
    };
    // The second loss includes the first gap and its audit row.
    for round in 1..=2 {
        env.run_ok(&["cluster", "snapshot"]);
        wait_until("the snapshot is stored", || snapshots() == round);
        env.stop();
        std::fs::remove_dir_all(data.join("history")).unwrap();
        env.resume();
        wait_until("searches work", || {
            stdout(&env.output(&["audit", "search", "--action", "audit/gap"])).contains("are lost")
        });
    }
    let status = env.run_for_json(&["audit", "status"]);
    let last = status["first"].as_u64().unwrap() - 1;
    assert_eq!(
        json!([status["gaps"][0]["first"], status["gaps"][0]["last"], status["gaps"][1]]),
        json!([1, last, null])
    );
    assert!(stdout(&env.output(&["doctor", "--json"])).contains("audit_gap"));

    let (file, key, gap) = (env.path("trail.jsonl"), env.path("audit-key.pem"), format!("1-{last}"));
    std::fs::write(&key, env.run_ok(&["audit", "key"])).unwrap();
    env.run_ok(&["audit", "export", &file]);
    for verify in [&["audit", "verify"][..], &["audit", "verify", "--file", &file, "--key", &key]] {
        let output = env.output(verify);
        assert_eq!(output.status.code(), Some(1));
        assert!(stdout(&output).contains(&format!("rows 1 to {last} are lost")), "{}", stdout(&output));
        env.run_ok(&[verify, &["--allow-gap", &gap]].concat());
    }
    let widened = std::fs::read_to_string(&file).unwrap();
    let mut lines: Vec<Value> = widened.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    lines[0]["gaps"][0]["last"] = lines.remove(1)["number"].clone();
    std::fs::write(&file, lines.iter().map(|line| format!("{line}\n")).collect::<String>()).unwrap();
    assert!(check(&env, "trail.jsonl").1.contains("the record of the gap at row 1"));
}

#[test]
fn unwritable_audit_log_is_reported_until_the_node_has_recovered() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let (segments, moved) = (env.directory.join("node-1/data/history/segments"), temp.path().join("moved"));
    std::fs::rename(&segments, &moved).unwrap();
    std::fs::write(&segments, b"").unwrap();
    // A verification stores the rows that would otherwise wait in memory for a minute.
    assert!(!env.output(&["audit", "verify"]).status.success());
    let says = |command: &[&str], text| {
        let output = env.output(command);
        (stdout(&output) + &stderr(&output)).contains(text)
    };
    wait_until("the doctor reports it", || says(&["doctor", "--json"], "audit_log_unwritable"));
    assert!(says(&["cluster", "status"], "cannot be written"));
    std::fs::remove_file(&segments).unwrap();
    std::fs::rename(moved, segments).unwrap();
    wait_until("the node recovers", || !says(&["cluster", "status"], "cannot be written"));
    env.run_ok(&["audit", "verify"]);
}

#[test]
fn rows_can_be_limited_to_one_user_and_to_days() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    for login in ["ali", "alice", "natali"] {
        tessera(&["token", "check", "--owner", login, "123456", "--url", &env.urls[0]]).output().unwrap();
    }
    for (number, (days, expected)) in [
        (&["--since", "yesterday"][..], 1),
        (&["--since", "2020-01-01", "--until", "2060-12-31"], 1),
        (&["--until", "2020-01-01"], 0),
        (&["--since", "2060-01-01"], 0),
    ]
    .into_iter()
    .enumerate()
    {
        let found = env.run_for_json(&[&["audit", "search", "--owner", "ali"], days].concat());
        assert_eq!(found["totalRecords"], expected, "{days:?}");
        let file = env.path(&format!("{number}.csv"));
        env.run_ok(&[&["audit", "export", &file, "--csv", "--owner", "ali"], days].concat());
        let csv = std::fs::read_to_string(&file).unwrap();
        assert_eq!(csv.trim_end().lines().skip(1).count(), expected, "{days:?}: {csv}");
    }
    for wrong in [
        &["search", "--since", "2026-02-02", "--until", "2026-02-01"][..],
        &["search", "--since", "2026-02-02 10:00"],
        &["export", &env.path("partial.jsonl"), "--since", "2026-02-02"],
    ] {
        assert_eq!(env.output(&[&["audit"], wrong].concat()).status.code(), Some(2), "{wrong:?}");
    }
}

#[test]
fn an_export_for_one_user_leaves_out_their_namesakes() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    for (realm, users) in [("office", "ali:x:1:1::/:/\nAli:x:2:2::/:/\n"), ("lab", "ali:x:3:3::/:/\n")] {
        std::fs::write(env.path(realm), users).unwrap();
        let resolver = format!("{realm}-users");
        env.run_ok(&["resolver", "add-passwd", &resolver, &env.path(realm)]);
        env.run_ok(&["realm", "set", realm, "--resolver", &resolver]);
    }
    env.run_ok(&["realm", "alias", "lab", "--add", "research"]);
    for login in ["ali@office", "Ali@office", "ali@lab", "gone@lab"] {
        tessera(&["token", "check", "--owner", login, "123456", "--url", &env.urls[0]]).output().unwrap();
    }
    for (owner, columns) in [
        ("ali", r#""ali","office""#),
        ("Ali@office", r#""Ali","office""#),
        ("ali@research", r#""ali","lab""#),
        ("gone@lab", r#""gone","lab""#),
    ] {
        let file = env.path(&format!("{owner}.csv"));
        env.run_ok(&["audit", "export", &file, "--csv", "--owner", owner]);
        let csv = std::fs::read_to_string(&file).unwrap();
        assert!(csv.trim_end().lines().count() == 2 && csv.contains(columns), "{owner}: {csv}");
    }
    env.run_expecting_failure(&[
        "audit",
        "export",
        &env.path("x.csv"),
        "--csv",
        "--owner",
        "ali",
        "--realm",
        "typo",
    ]);
}
