//! `tessera admin recover` against real nodes.

use crate::dev_cluster::{DevCluster, PASSWORD};
use crate::support::{TIMEOUT_ARG, stderr, stdout, tessera};

const NEW_PASSWORD: &str = "kettle-moss";

#[test]
fn only_the_cluster_key_gets_an_owner_back_in() {
    let temp = tempfile::tempdir().unwrap();
    let cluster = DevCluster::start(temp.path(), "site", 2);
    let command = |line: &str| {
        let mut command = tessera(&line.split(' ').collect::<Vec<_>>());
        command.arg(TIMEOUT_ARG).env("HOME", cluster.path("operator")).env("TESSERA_URL", &cluster.urls[0]);
        command.env("TESSERA_NEW_PASSWORD", NEW_PASSWORD).current_dir(&cluster.directory);
        command
    };
    let run = |line: &str, code: i32| {
        let output = command(line).output().unwrap();
        assert_eq!(output.status.code(), Some(code), "{line}: {}", stderr(&output));
        stdout(&output)
    };
    assert!(command("login --user admin").args(["--password", PASSWORD]).output().unwrap().status.success());
    run("token init --type totp --serial PHONE --owner admin --realm linotp_admins", 0);

    let (recover, log_in) = (
        "admin recover admin --config node-2/node.toml",
        format!("login --user admin --password {NEW_PASSWORD}"),
    );
    run("key new other.key", 0);
    let output =
        command(recover).env("TESSERA_CLUSTER_KEY_FILE", cluster.path("other.key")).output().unwrap();
    assert!(stderr(&output).contains("does not match the cluster key"), "{}", stderr(&output));
    run(&log_in, 4);
    run("admin list", 0);

    assert!(run(recover, 0).contains("token PHONE disabled"));
    run("admin list", 4);
    run(&log_in, 0);
    let rows = run("audit search --action admins/recover --json", 0);
    assert!(rows.contains("token PHONE disabled") && !rows.contains(NEW_PASSWORD), "{rows}");
}
