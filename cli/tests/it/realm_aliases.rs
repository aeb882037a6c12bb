//! Tests `tessera realm alias`, and aliases in other commands.

use serde_json::json;

use crate::dev_cluster::DevCluster;
use crate::policies::{OTPS, SEED, USERS};

#[test]
fn aliases_are_added_used_and_removed() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users");
    std::fs::write(&users, USERS).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    env.run_ok(&["realm", "set", "office", "--resolver", "files"]);
    assert_eq!(env.run_ok(&["realm", "alias", "office"]).trim(), "realm office has no aliases");
    let added = env.run_ok(&["realm", "alias", "office", "--add", "CORP", "--add", "corp.example"]);
    assert_eq!(added.trim(), "aliases of realm office: corp, corp.example");
    assert!(env.run_ok(&["realm", "list"]).contains("corp, corp.example"));
    let error = env.run_expecting_failure(&["realm", "alias", "nowhere", "--add", "x"]);
    assert_eq!(error.trim(), "tessera: realm nowhere not found");
    assert!(
        env.run_expecting_failure(&["realm", "set", "corp", "--resolver", "files"])
            .contains("alias of realm office")
    );
    assert!(
        env.run_expecting_failure(&["config", "set", "useridresolver.alias.x", "office"])
            .contains("changeRealmAliases")
    );

    env.run_ok(&[
        "token",
        "init",
        "--type",
        "hmac",
        "--serial",
        "H1",
        "--otpkey",
        SEED,
        "--owner",
        r"CORP\hans",
    ]);
    env.run_ok(&["token", "check", "--owner", "hans@corp.example", OTPS[0]]);
    assert!(env.run_ok(&["why", r"CORP\hans"]).contains("the last login succeeded"));
    assert!(env.run_ok(&["token", "list", "--realm", "corp"]).contains("H1"));
    assert!(env.run_ok(&["user", "list", "--realm", "corp"]).contains("hans"));

    assert_eq!(
        env.run_for_json(&["realm", "alias", "office", "--remove", "Corp"])["aliases"],
        json!(["corp.example"])
    );
    env.run_expecting_failure(&["token", "check", "--owner", r"CORP\hans", OTPS[1]]);
}
