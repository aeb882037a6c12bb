//! Every command that saves a policy warns if the policy names a realm that does not exist.

use std::fs::write;

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::policies::USERS;
use crate::support::{TIMEOUT_ARG, stderr, tessera};

#[test]
fn a_policy_for_an_unknown_realm_is_saved_with_a_warning() {
    let temp = tempfile::tempdir().unwrap();
    let env = DevCluster::start(temp.path(), "site", 1);
    let file = |name: &str, text: &str| write(temp.path().join(name), text).unwrap();
    let notes = |line: &str| {
        let mut command = tessera(&line.split(' ').collect::<Vec<_>>());
        command.args([TIMEOUT_ARG, "--url", &env.urls[0]]).current_dir(temp.path());
        let output = command.env("TESSERA_USER", "admin").env("TESSERA_PASSWORD", PASSWORD).output().unwrap();
        assert!(output.status.success(), "{line}: {}", stderr(&output));
        stderr(&output).split_inclusive('\n').filter(|line| line.starts_with("warning")).collect::<String>()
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
            let expected = format!("warning: policy {name} names a realm that does not exist: {realm}\n");
            assert_eq!(notes(command), if is_unknown { &expected } else { "" }, "{command} for {realm}");
            assert_eq!(env.run_for_json(&["policy", "show", name])["realm"], realm.to_lowercase());
        }
    }
}
