//! Tests `tessera user status` and `tessera user invitations`. The browser tests cover delivery through a real SMTP
//! server.

use serde_json::json;

use crate::dev_cluster::DevCluster;

const USERS: &str =
    "username,userid,surname,email\nanna,1,Müller,\nbert,2,Brown,\ncleo,3,Cruz,cleo@example.org\n";

#[test]
fn users_are_listed_by_status_and_invited() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users.csv");
    std::fs::write(&users, USERS).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let words = |command: &'static str| command.split(' ').collect::<Vec<_>>();
    let run = |command| env.run_ok(&words(command));
    let query = |command| env.run_for_json(&words(command));
    let fail = |command| env.run_expecting_failure(&words(command));
    env.run_ok(&["user", "import", users.to_str().unwrap(), "--resolver", "staff"]);
    run("realm set office --resolver staff");
    run("token init --type totp --owner cleo --realm office");

    let counts =
        json!({ "not_enrolled": 2, "invited": 0, "enrolled": 1, "locked": 0, "disabled": 0, "blocked": 0 });
    assert_eq!(query("user status --realm office")["counts"], counts);
    assert!(run("user status --realm office --search muller").contains("anna"));
    let export = run("user status --realm office --status enrolled --csv");
    assert_eq!(
        export.lines().nth(1),
        Some(r#""cleo","office","Cruz","cleo@example.org","enrolled","totp","""#)
    );

    assert_eq!(
        query("user invitations start --realm office --dry-run"),
        json!({ "total": 2, "without_email": 2 })
    );
    run("config set selfservice.url https://otp.example.org");
    assert!(fail("user invitations start --realm office").contains("no email provider"));
    // The provider is never contacted, because the two recipients have no address.
    run("provider add mail --no-test --type email --server 127.0.0.1 --from otp@example.org");
    assert!(fail("user invitations start --realm office --valid-days 31").contains("between 1 and 30"));
    assert!(fail("user invitations start --realm office --wait").contains("no invitation was sent"));
    let details = query("user invitations show 1 --wait");
    assert_eq!(
        details["failures"][1],
        json!({ "username": "bert", "reason": "the user has no email address" })
    );
    assert!(fail("user invitations remind 1").contains("no valid links"));
    run("user invitations cancel 1 --revoke");
    assert_eq!(query("user invitations show 1 --wait")["job"]["phase"], "finished");
    assert!(run("user invitations list").contains("cancelled"));
    assert!(fail("user invitations show 2").contains("not found"));
}
