//! Token commands report what they change for a user who has no token.

use std::path::Path;

use crate::dev_cluster::DevCluster;
use crate::support::stderr;

/// Bob and Eva are in the realms `office` and `wifi`.
fn start(temp: &Path) -> DevCluster {
    let users = temp.join("users");
    std::fs::write(&users, "bob:*:1:1::/:/\neva:*:2:1::/:/\n").unwrap();
    let env = DevCluster::start(temp, "site", 1);
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    for realm in ["office", "wifi"] {
        env.run_ok(&["realm", "set", realm, "--resolver", "files"]);
    }
    env
}

/// Checks the exit status, and returns the command's notes.
#[track_caller]
fn run(env: &DevCluster, command: &str, succeeds: bool) -> String {
    let output = env.output(&Vec::from_iter(command.split(' ')));
    assert_eq!(output.status.success(), succeeds, "{command}: {output:?}");
    stderr(&output)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_removal_reports_each_realm_that_it_reopens() {
    let temp = tempfile::tempdir().unwrap();
    let env = start(temp.path());
    for command in [
        "policy set open --scope authentication --action passOnNoToken --realm office",
        "token init --type hmac --genkey --serial B1 --owner bob --realm office",
        "token set-realms B1 office wifi",
    ] {
        run(&env, command, true);
    }
    let eva = tessera_client::UserRef::new("eva@office");
    env.client().await.assign_token("B1", &eva, None).await.unwrap();
    run(&env, "token check --owner bob@office x", false);
    for (realm, is_lifted, remains) in
        [("office", true, true), ("office", false, true), ("wifi", true, false)]
    {
        let notes = run(&env, &format!("token remove --owner bob --realm {realm}"), is_lifted);
        assert_eq!(notes.contains("no longer counts in this realm"), is_lifted, "{notes}");
        assert_eq!(notes.contains("still limits"), remains, "{notes}");
        run(&env, "token check --owner bob@office x", true);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn blocking_forwarded_logins_is_reported() {
    let temp = tempfile::tempdir().unwrap();
    let env = start(temp.path());
    let action = format!("forward_server={}/validate/check", env.urls[0]);
    run(&env, &format!("policy set old --scope authentication --action {action} --realm office"), true);
    let notes = run(&env, "token disable --owner bob@office", true);
    assert!(notes.contains("logins are blocked") && notes.contains("still apply"), "{notes}");
    assert!(run(&env, "token enable --owner bob@office", true).contains("no longer blocked"));
    assert!(run(&env, "token enable --owner bob@office", false).contains("no token enabled"));
}

#[tokio::test(flavor = "multi_thread")]
async fn disabling_warns_if_exemptions_still_apply() {
    let temp = tempfile::tempdir().unwrap();
    let env = start(temp.path());
    run(&env, "policy set open --scope authentication --action passOnNoToken", true);
    run(&env, "config set selfservice.url https://mfa.example.org", true);
    for (enroll, is_exempt) in
        [("token invite bob --print", true), ("token init --type hmac --genkey --owner bob", false)]
    {
        run(&env, &format!("{enroll} --realm office"), true);
        let notes = run(&env, "token disable --owner bob --realm office", true);
        assert_eq!(notes.contains("still apply"), is_exempt, "{notes}");
        run(&env, "token check --owner bob@office x", is_exempt);
    }
}
