//! `tessera cluster provision` and `shrink` when no node is reachable.

use std::path::Path;
use std::process::Output;

use crate::support::{ClosedPort, stderr, stdout, tessera};

const CLUSTER: &str = "7c9e6679-7425-40de-944b-e07fc1f90ae7";

fn run(arguments: &[&str]) -> Output {
    tessera(arguments).output().unwrap()
}

/// Runs a command as an administrator.
fn run_as_admin(closed_port: &ClosedPort, arguments: &[&str]) -> Output {
    let url = closed_port.url();
    run(&[arguments, &["--url", &url, "--user", "admin", "--password", "x"]].concat())
}

/// Sets up a machine whose data directory belongs to node 3 of a cluster.
fn set_up_machine(directory: &Path) {
    let path = |name: &str| directory.join(name).to_str().unwrap().to_owned();
    assert!(run(&["key", "new", &path("cluster.key")]).status.success());
    let ca =
        ["cert", "ca", "--cluster-id", CLUSTER, "--out", &path("ca.pem"), "--key-out", &path("ca-key.pem")];
    assert!(run(&ca).status.success());
    let text = format!(
        "[node]\nid_file = \"node-id\"\ndata_dir = \"data\"\n[cluster]\nid = \"{CLUSTER}\"\n\
         advertise = \"otp3:7580\"\njoin = [\"otp1:7580\", \"otp2:7580\"]\nkey_file = \"cluster.key\"\n\
         ca_file = \"ca.pem\"\ncertificate_file = \"node.pem\"\nprivate_key_file = \"node-key.pem\"\n\
         [http]\nplain = true\n"
    );
    std::fs::write(directory.join("node.toml"), text).unwrap();
    std::fs::write(directory.join("node-id"), "3\n").unwrap();
    std::fs::create_dir(directory.join("data")).unwrap();
    std::fs::write(directory.join("data/identity"), "tessera-identity 1\ngenesis 00\n").unwrap();
}

#[test]
fn a_removed_node_discards_its_identity_even_if_the_cluster_is_down() {
    let (closed_port, directory) = (ClosedPort::new(), tempfile::tempdir().unwrap());
    set_up_machine(directory.path());
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let (config, ca_key) = (path("node.toml"), path("ca-key.pem"));
    let provision = ["cluster", "provision", "--config", &config, "--ca-key", &ca_key, "--wait", "1"];
    let output = run_as_admin(&closed_port, &provision);
    assert!(stdout(&output).contains("node 3 keeps its place"), "{}", stderr(&output));

    // Create the marker file that a node writes when it is removed from the cluster.
    std::fs::write(directory.path().join("data/removed"), "").unwrap();
    let rerun = run_as_admin(&closed_port, &provision);
    assert!(stderr(&rerun).contains("node 3 was removed from the cluster"), "{}", stderr(&rerun));
    assert!(stderr(&rerun).contains("no cluster found"), "must try to rejoin: {}", stderr(&rerun));
    assert!(
        directory.path().join("data.removed/identity").exists() && !directory.path().join("data").exists()
    );
}

#[test]
fn shrinking_a_stopped_cluster_fails_only_if_members_are_dropped() {
    let (closed_port, directory) = (ClosedPort::new(), tempfile::tempdir().unwrap());
    let config = directory.path().join("node.toml");
    let file = config.to_str().unwrap();
    let shrink = ["cluster", "shrink", "--keep", "otp1:7580,otp2:7580", "--wait", "0"];
    let with_file = [shrink.as_slice(), &["--until-now", file]].concat();
    let unknown = run_as_admin(&closed_port, &shrink);
    assert_eq!(unknown.status.code(), Some(3), "{}", stdout(&unknown));
    for (join, error) in [
        (None, None),
        (Some(r#"["otp1:7580", "otp2:7580"]"#), None),
        (Some(r#"["otp1:7580"]"#), None),
        (Some(r#"["otp1:7580", "otp2:7580", "otp3:7580"]"#), Some("otp3:7580 would still count")),
    ] {
        if let Some(join) = join {
            std::fs::write(&config, format!("[cluster]\njoin = {join}\n")).unwrap();
        }
        let output = run_as_admin(&closed_port, &with_file);
        let text = stdout(&output) + &stderr(&output);
        assert_eq!(output.status.code(), Some(if error.is_some() { 3 } else { 0 }), "{join:?}: {text}");
        assert!(text.replace('\n', " ").contains(error.unwrap_or("no nodes removed")), "{join:?}: {text}");
    }
}

#[test]
fn shrink_succeeds_before_the_first_installation() {
    let (closed_port, directory) = (ClosedPort::new(), tempfile::tempdir().unwrap());
    let path = |name: &str| directory.path().join(name).to_str().unwrap().to_owned();
    let (config, ca) = (path("node.toml"), path("ca.pem"));
    let shrink = ["cluster", "shrink", "--keep", "otp1:7580", "--wait", "0", "--until-now", &config, "--ca"];
    let first = run_as_admin(&closed_port, &[shrink.as_slice(), &[&ca]].concat());
    assert!(first.status.success() && stdout(&first).contains("no nodes removed"), "{}", stderr(&first));
    // A mistyped directory name or a single missing file must not be mistaken for a fresh installation.
    let bad_path_output =
        run_as_admin(&closed_port, &[shrink.as_slice(), &[&path("nowhere/ca.pem")]].concat());
    assert!(!bad_path_output.status.success(), "{}", stdout(&bad_path_output));
    std::fs::write(&config, "[cluster]\njoin = [\"otp1:7580\"]\n").unwrap();
    let running = run_as_admin(&closed_port, &[shrink.as_slice(), &[&ca]].concat());
    assert!(!running.status.success() && stderr(&running).contains("ca.pem"), "{}", stderr(&running));
}
