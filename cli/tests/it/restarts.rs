//! Restarts and scales down real nodes the way an orchestrator does.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Read as _, Write as _};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;
use tessera_test_ports::free_ports;

use crate::dev::{Dev, PASSWORD, generate_node_files, is_ready};
use crate::dev_cluster::wait_until;
use crate::support::{TIMEOUT_ARG, stderr, tessera};

/// Stands in for a DNS record that never changes. Tessera treats it as a host name, and the C library resolves it to
/// [`RESOLVED_IP`] without a DNS query.
const HOST: &str = "127.2";
const RESOLVED_IP: &str = "127.0.0.2";
/// The source address of all loopback connections.
const NEW_IP: &str = "127.0.0.1";

struct Nodes {
    running: BTreeMap<u16, Dev>,
    directory: TempDir,
    first_port: u16,
    count: u16,
}

impl Nodes {
    /// Starts a cluster whose nodes advertise [`HOST`].
    fn start(count: u16) -> Self {
        let (directory, first_port) = (tempfile::tempdir().unwrap(), free_ports(2 * count));
        let mut nodes = Self { running: BTreeMap::new(), directory, first_port, count };
        let options =
            format!("--nodes={count} --http-port={first_port} --cluster-port={}", nodes.cluster_port(1));
        let options: Vec<&str> = options.split(' ').chain(["--admin-password", PASSWORD]).collect();
        generate_node_files(nodes.directory.path(), &options);
        nodes.declare_voters(count);
        for id in 1..=count {
            let config = nodes.path(id, "node.toml");
            let mut text = fs::read_to_string(&config).unwrap();
            for key in ["advertise", "cluster"] {
                text = text.replace(&format!("{key} = \"127.0.0.1"), &format!("{key} = \"{HOST}"));
            }
            fs::write(config, text).unwrap();
            nodes.launch(id, RESOLVED_IP);
        }
        (1..=count).for_each(|id| nodes.wait_ready(id));
        nodes
    }

    fn http_port(&self, id: u16) -> u16 {
        self.first_port + id - 1
    }

    fn cluster_port(&self, id: u16) -> u16 {
        self.http_port(id) + self.count
    }

    fn path(&self, id: u16, name: &str) -> PathBuf {
        self.directory.path().join(format!("node-{id}/{name}"))
    }

    fn declare_voters(&self, count: u16) {
        let text: String = (1..=count).map(|id| format!("{HOST}:{}\n", self.cluster_port(id))).collect();
        fs::write(self.directory.path().join("voters"), text).unwrap();
    }

    fn launch(&mut self, id: u16, ip: &str) {
        let mut server = tessera(&["server", "--config", self.path(id, "node.toml").to_str().unwrap()]);
        server
            .env("TESSERA_CLUSTER_LISTEN", format!("{ip}:{}", self.cluster_port(id)))
            .env("TESSERA_CLUSTER_VOTERS_FILE", self.directory.path().join("voters"))
            .env("TESSERA_NODE_ZONE", "")
            .env("TESSERA_HTTP_DRAIN_SECONDS", "0")
            .stderr(File::options().create(true).append(true).open(self.path(id, "node.log")).unwrap());
        self.running.insert(id, Dev::spawn(server));
    }

    fn wait_ready(&self, id: u16) {
        wait_until("the node is ready", || is_ready(&self.http_port(id).to_string()));
    }

    fn stop(&mut self, id: u16) {
        self.running.remove(&id).unwrap().stop();
    }

    fn log(&self, id: u16) -> String {
        fs::read_to_string(self.path(id, "node.log")).unwrap()
    }

    /// Builds a command that talks to node 1.
    fn command(&self, arguments: &[&str]) -> Command {
        let url = format!("--url=http://127.0.0.1:{}", self.http_port(1));
        tessera(&[arguments, &[&url, "--user=admin", "--password", PASSWORD, "--json", TIMEOUT_ARG]].concat())
    }

    /// Returns the cluster status, or `null` if the cluster is unavailable.
    fn status(&self) -> Value {
        let output = self.command(&["cluster", "status"]).output().unwrap();
        serde_json::from_slice(&output.stdout).unwrap_or_default()
    }

    fn wait_for_metric(&self, line: &str) {
        wait_until(line, || {
            let mut node = TcpStream::connect(("127.0.0.1", self.http_port(1))).unwrap();
            node.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
            let mut metrics = String::new();
            node.read_to_string(&mut metrics).unwrap();
            metrics.contains(line)
        });
    }
}

#[test]
fn a_rolling_restart_onto_new_ips_needs_no_dns_update_and_logs_no_errors() {
    let mut nodes = Nodes::start(3);
    for id in 1..=3 {
        wait_until("the node has saved its peers' addresses", || {
            fs::read_to_string(nodes.path(id, "data/peer-ips")).is_ok_and(|text| text.lines().count() == 2)
        });
        // Discard what was logged while the cluster formed.
        File::create(nodes.path(id, "node.log")).unwrap();
    }
    for id in 1..=3 {
        nodes.stop(id);
        if id == 3 {
            wait_until("the outage is logged", || nodes.log(1).contains("a peer is unreachable node=3"));
        }
        nodes.launch(id, NEW_IP);
        nodes.wait_ready(id);
    }
    wait_until("the return is logged", || {
        nodes.log(1).contains(r#"a peer is reachable again node=3 name="node-3""#)
    });
    for log in (1..=3).map(|id| nodes.log(id)) {
        assert!(!log.contains("ERROR") && !log.contains("openraft"), "{log}");
    }
}

#[test]
fn stopped_voters_are_reported_and_removed_once_they_are_no_longer_declared() {
    let mut nodes = Nodes::start(5);
    wait_until("the name is known", || nodes.status()["nodes"][4]["name"] == "node-5");
    nodes.stop(5);
    nodes.stop(4);
    nodes.wait_for_metric("tessera_cluster_unreachable_voters 2");
    wait_until("the stopped node keeps its name", || nodes.status()["nodes"][4]["name"] == "node-5");

    nodes.declare_voters(3);
    nodes.wait_for_metric("tessera_cluster_unreachable_voters 0");
    wait_until("a voter may fail again", || nodes.status()["tolerates"] == 1);
    assert!((1..=3).any(|id| nodes.log(id).contains("removing an unreachable voter node=5")));

    nodes.declare_voters(4);
    nodes.wait_for_metric("tessera_cluster_missing_voters 1");
    wait_until("the missing voter is reported", || nodes.status().to_string().contains("is not a voter"));
    fs::remove_file(nodes.directory.path().join("voters")).unwrap();
    wait_until("the missing file is reported", || nodes.status().to_string().contains("is ignored"));
}

#[test]
fn a_job_waits_until_it_can_connect() {
    let mut nodes = Nodes::start(1);
    nodes.stop(1);
    let mut job = nodes.command(&["cluster", "status"]);
    job.env("TESSERA_CONNECT_RETRY", "120").stdout(Stdio::null()).stderr(Stdio::piped());
    let job = job.spawn().unwrap();
    let without_retry = nodes.command(&["cluster", "status"]).output().unwrap();
    nodes.launch(1, RESOLVED_IP);
    let with_retry = job.wait_with_output().unwrap();
    assert_eq!(without_retry.status.code(), Some(3));
    assert!(with_retry.status.success(), "{}", stderr(&with_retry));
}

#[test]
fn nodes_that_leave_on_stop_keep_voting_until_they_are_stopped() {
    let mut nodes = Nodes::start(3);
    let keep = format!("--keep={HOST}:{}", nodes.cluster_port(1));
    wait_until("both nodes have agreed to leave", || {
        let output = nodes.command(&["cluster", "shrink", &keep, "--on-stop"]).output().unwrap();
        let result: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        result["leaving_on_stop"].as_array().is_some_and(|ids| ids.len() == 2)
    });
    wait_until("all three nodes still vote", || nodes.status()["tolerates"] == 1);

    // The remaining node restarts at the same time, as it does when an upgrade also changes the image.
    nodes.stop(1);
    std::thread::scope(|scope| {
        for node in std::mem::take(&mut nodes.running).into_values() {
            scope.spawn(|| node.stop());
        }
        nodes.launch(1, RESOLVED_IP);
    });
    wait_until("one node remains", || nodes.status()["nodes"].as_array().is_some_and(|all| all.len() == 1));
    nodes.wait_ready(1);
    for id in [2, 3] {
        assert!(nodes.path(id, "data/removed").exists(), "{}", nodes.log(id));
    }
}
