//! Tests `tessera admin role`.

use serde_json::json;

use crate::dev_cluster::DevCluster;
use crate::policies::USERS;

#[test]
fn roles_are_assigned_listed_and_removed() {
    let temp = tempfile::tempdir().unwrap();
    let users = temp.path().join("users");
    std::fs::write(&users, USERS).unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let run = |command: &str| env.run_ok(&command.split(' ').collect::<Vec<_>>());
    env.run_ok(&["resolver", "add-passwd", "files", users.to_str().unwrap()]);
    run("realm set office --resolver files");
    for command in [
        "admin add helen --role helpdesk --realm office --new-password long-enough",
        "admin role set hans --resolver files --role auditor",
        "token invite hans --realm linotp_admins --print",
    ] {
        assert!(run(command).contains(&format!("{}/selfservice/link?key=", env.urls[0])), "{command}");
    }
    run("policy set extra --scope audit --action view --admin helen");

    let roles = env.run_for_json(&["admin", "role", "list"]);
    let columns =
        |row: usize| json!(["username", "role", "realms", "other_policies"].map(|name| &roles[row][name]));
    assert_eq!(columns(0)[1], "owner");
    assert_eq!(columns(1), json!(["helen", "helpdesk", ["office"], ["extra"]]));
    assert_eq!(columns(2), json!(["hans", "auditor", [], []]));

    run("admin role remove helen");
    assert!(!run("admin role list").contains("helen"));
    assert!(env.run_expecting_failure(&["admin", "role", "remove", "helen"]).contains("no role is assigned"));
}
