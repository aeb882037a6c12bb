//! Every command that saves a policy rejects a realm that does not exist, and `policy set` keeps what it is not given.

use std::fs::write;

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::policies::USERS;
use crate::support::{TIMEOUT_ARG, stderr, tessera};

#[test]
fn a_policy_for_an_unknown_realm_is_rejected() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let file = |name: &str, text: &str| write(temp.path().join(name), text).unwrap();
    let run = |line: &str| {
        let mut command = tessera(&line.split(' ').collect::<Vec<_>>());
        command.args([TIMEOUT_ARG, "--url", &env.urls[0]]).current_dir(temp.path());
        let output = command.env("TESSERA_USER", "admin").env("TESSERA_PASSWORD", PASSWORD).output().unwrap();
        if output.status.success() { Ok(()) } else { Err(stderr(&output)) }
    };
    file("users", USERS);
    env.run_ok(&["resolver", "add-passwd", "files", temp.path().join("users").to_str().unwrap()]);
    env.run_ok(&["realm", "set", "office", "--resolver", "files"]);
    env.run_ok(&["realm", "alias", "office", "--add", "corp"]);

    for (realm, is_unknown) in [("ofice", true), ("Office", false), ("corp", true), ("*", false)] {
        file("b.cfg", &format!("[b]\nscope = enrollment\naction = maxtoken=3\nrealm = {realm}\n"));
        file(
            "c.toml",
            &format!("[policies.c]\nscope = 'enrollment'\naction = 'maxtoken=3'\nrealm = '{realm}'\n"),
        );
        let set = format!("policy set a --scope enrollment --action maxtoken=3 --realm {realm}");
        for (name, command) in
            [("a", set.as_str()), ("b", "policy import b.cfg"), ("c", "config apply c.toml")]
        {
            if is_unknown {
                assert!(run(command).unwrap_err().contains(&format!("unknown realm '{realm}'")), "{command}");
            } else {
                run(command).unwrap();
                assert_eq!(env.run_for_json(&["policy", "show", name])["realm"], realm.to_lowercase());
            }
        }
    }

    run("policy set a --owner hans --realm office --inactive").unwrap();
    run("policy set a --action maxtoken=1").unwrap();
    let policy = env.run_for_json(&["policy", "show", "a"]);
    let fields = ["action", "user", "realm", "active"].map(|field| policy[field].to_string());
    assert_eq!(fields.join(" "), r#""maxtoken=1" "hans" "office" false"#);
    run("policy set a --active").unwrap();
    assert_eq!(env.run_for_json(&["policy", "show", "a"])["active"], true);
    assert!(run("policy set new --action maxtoken=1").unwrap_err().contains("needs --scope and --action"));
}
